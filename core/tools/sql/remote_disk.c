/* remote_disk.c - see remote_disk.h. Each file keeps one block. Blocks grow
 * while a reader moves forward, so a scan needs few round trips. */
#include "tools/sql/remote_disk.h"

#include "base/base64.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/must.h"

enum { REMOTE_BLOCK_MIN = 8 << 10, REMOTE_BLOCK_MAX = 512 << 10 };

struct remote_file {
    struct file file;
    uint64_t size; /* when it was opened */
    int64_t inode;
    bool is_open;
    struct arena arena; /* of the block */
    struct str block;   /* null: the file is gone */
    uint64_t position;  /* of the block */
};

struct remote_list {
    disk_list_cb each;
    void *arg;
    bool is_found;
};

/* Asks about DATA/log/FOLDER[/FILE]. */
static enum err remote_ask(struct disk *disk, const char *path,
                           struct json_member more,
                           void (*row)(void *arg, const struct jsontree *row),
                           void *arg, struct why *why)
{
    const struct remote_disk *remote =
        container_of(disk, struct remote_disk, disk);
    const struct sql_source *source = remote->source;
    const char *folder = path + strlen(source->data_folder) + strlen("/log/");
    struct arena arena = {0};
    struct str request = JSON_PRINT(
        &arena, JSON_WORD("verb", "log.files"),
        JSON_NUMBER_OR_NULL("broker", MAX(remote->broker_id, -1)),
        JSON_TEXT("folder", str_sub(folder, strcspn(folder, "/"))), more);
    enum err err = source->ask(source->arg, request, row, arg, why);

    arena_reset(&arena);
    return err ? ERR_DISK : ERR_NONE;
}

static void remote_take_block(void *arg, const struct jsontree *row)
{
    struct remote_file *f = arg;
    int64_t inode = jsontree_number(row, "inode");

    if (!f->is_open) {
        f->is_open = true;
        f->inode = inode;
        f->size = (uint64_t)jsontree_number(row, "size");
    }
    if (inode != f->inode || !base64_read(jsontree_member(row, "base64")->text,
                                          &f->arena, &f->block)) {
        f->block = STR_NULL;
    }
}

static enum err remote_load(struct remote_file *f, uint64_t position,
                            struct why *why)
{
    size_t grown = MIN(2 * f->block.len, (size_t)REMOTE_BLOCK_MAX);
    bool is_near = position >= f->position &&
                   position <= f->position + 2 * (uint64_t)f->block.len;
    size_t bytes = MAX(is_near ? grown : 0, (size_t)REMOTE_BLOCK_MIN);

    arena_reset(&f->arena);
    f->block = STR_NULL;
    f->position = position;
    return remote_ask(
        f->file.disk, f->file.path,
        JSON_GROUP(JSON_WORD("file", strrchr(f->file.path, '/') + 1),
                   JSON_NUMBER("position", position),
                   JSON_NUMBER("bytes", bytes)),
        remote_take_block, f, why);
}

static enum err remote_close(struct file *file, struct why *why)
{
    struct remote_file *f = container_of(file, struct remote_file, file);

    (void)why;
    arena_reset(&f->arena);
    mem_free(file->path);
    mem_free(f);
    return ERR_NONE;
}

static enum err remote_open(struct disk *disk, const char *path,
                            enum file_mode mode, struct file **out,
                            struct why *why)
{
    struct remote_file *f = MEM_NEW(struct remote_file);
    enum err err;

    must(mode == FILE_READ);
    f->file = (struct file){.disk = disk, .fd = -1, .path = mem_dupz(path)};
    err = remote_load(f, 0, why);
    if (!err && !f->is_open) {
        err = why_set(why, ERR_NOT_FOUND, "the leader has no \"%s\"", path);
    }
    if (err) {
        file_close(&f->file);
    } else {
        *out = &f->file;
    }
    return err;
}

static enum err remote_read(struct file *file, uint64_t position, void *into,
                            size_t bytes, size_t *got, struct why *why)
{
    struct remote_file *f = container_of(file, struct remote_file, file);

    for (*got = 0; *got < bytes && position < f->size;) {
        size_t count;

        if ((position < f->position ||
             position >= f->position + f->block.len) &&
            remote_load(f, position, why) != ERR_NONE) {
            return ERR_DISK;
        }
        if (f->block.len == 0) {
            return why_set(why, ERR_DISK,
                           "the leader deleted or replaced \"%s\" during the "
                           "query: run it again",
                           file->path);
        }
        count = MIN(bytes - *got, f->block.len - (position - f->position));
        memcpy((char *)into + *got, f->block.ptr + (position - f->position),
               count);
        *got += count;
        position += count;
    }
    return ERR_NONE;
}

static enum err remote_size(struct file *file, uint64_t *bytes, struct why *why)
{
    (void)why;
    *bytes = container_of(file, struct remote_file, file)->size;
    return ERR_NONE;
}

static void remote_take_names(void *arg, const struct jsontree *row)
{
    struct remote_list *list = arg;

    list->is_found = true;
    for (const struct jsontree *at = jsontree_member(row, "files")->first;
         at != NULL; at = at->next) {
        list->each(list->arg, at->text.ptr, false);
    }
}

static enum err remote_list(struct disk *disk, const char *path,
                            disk_list_cb each, void *arg, struct why *why)
{
    struct remote_list list = {each, arg, false};
    enum err err =
        remote_ask(disk, path, JSON_NONE, remote_take_names, &list, why);

    return err || list.is_found
               ? err
               : why_set(why, ERR_DISK,
                         "\"%s\" was moved or deleted during the query: run it "
                         "again",
                         path);
}

struct remote_disk remote_disk_of(const struct sql_source *source,
                                  int64_t broker_id)
{
    static const struct disk_ops ops = {.open = remote_open,
                                        .close = remote_close,
                                        .read = remote_read,
                                        .size = remote_size,
                                        .list = remote_list};

    return (struct remote_disk){{&ops}, source, broker_id};
}
