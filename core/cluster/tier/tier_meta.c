/* tier_meta.c - see tier_meta.h. */
#include "cluster/tier/tier_meta.h"

#include "base/mem.h"
#include "metadata/db/db_copy.h"

#include <stdio.h>

enum { META_PART_BYTES = 256 << 10 };

struct meta_body {
    struct store_body body;
    struct file *file;
    char *part;
};

struct meta_sink {
    struct store_sink sink;
    struct file *file;
    uint64_t position;
};

static const char *meta_object_name(const struct owner *owner,
                                    char into[TIER_NAME_BYTES])
{
    (void)snprintf(into, TIER_NAME_BYTES, "meta/%s", owner->cluster_id);
    return into;
}

/* Also removes the journal that a crash may have left. */
static void meta_remove_scratch(const char *path)
{
    char *journal = mem_printf("%s-journal", path);

    (void)!disk_remove(disk_real(), journal, NULL);
    (void)!disk_remove(disk_real(), path, NULL);
    mem_free(journal);
}

/* Loads the copy, so that damaged tables never replace good ones. */
enum err tier_take_meta(const char *folder, const char *scratch,
                        struct tier_meta *out, struct store_failure *failure)
{
    char *from = mem_printf("%s/meta.db", folder);
    char *to = mem_printf("%s/%s", folder, scratch);
    struct state *state = MEM_NEW(struct state);
    struct why *why = &failure->why;
    enum err err;

    *out = (struct tier_meta){0};
    meta_remove_scratch(to);
    err = db_copy_file(disk_real(), from, to, why);
    err = err ? err : db_read_state(to, state, why);
    if (!err) {
        out->index = state->index;
        state_fini(state);
        err = file_open(disk_real(), to, FILE_READ, &out->file, why);
    }
    if (err) {
        (void)snprintf(failure->code, sizeof(failure->code), "NoMetadata");
        (void)why_wrap(why, err, "could not copy the metadata");
    }
    meta_remove_scratch(to);
    mem_free(state);
    mem_free(to);
    mem_free(from);
    return err;
}

static enum err meta_body_read(struct store_body *body, uint64_t position,
                               struct str *out, struct why *why)
{
    struct meta_body *meta = container_of(body, struct meta_body, body);

    *out = str_sub(meta->part, (size_t)MIN(body->bytes - position,
                                           (uint64_t)META_PART_BYTES));
    return file_read_whole(meta->file, position, meta->part, out->len, why);
}

enum err tier_put_meta(struct store_client *client, const struct owner *own,
                       const struct tier_meta *meta,
                       struct store_failure *failure)
{
    struct meta_body body = {.body.read = meta_body_read,
                             .file = meta->file,
                             .part = mem_alloc(META_PART_BYTES)};
    char name[TIER_NAME_BYTES];
    enum err err = file_size(meta->file, &body.body.bytes, &failure->why);

    (void)meta_object_name(own, name);
    err = err ? err : store_put(client, name, &body.body, failure);
    mem_free(body.part);
    return err ? why_wrap(&failure->why, err,
                          "could not copy the metadata to \"%s\"", name)
               : ERR_NONE;
}

static enum err meta_sink_write(struct store_sink *sink, struct str bytes,
                                struct why *why)
{
    struct meta_sink *meta = container_of(sink, struct meta_sink, sink);
    struct iovec part = {(void *)(uintptr_t)bytes.ptr, bytes.len};

    meta->position += bytes.len;
    return file_write(meta->file, meta->position - bytes.len, &part, 1, why);
}

static enum err meta_load_copy(const char *path, const struct owner *owner,
                               struct state *state, struct why *why)
{
    enum err err = db_read_state(path, state, why);

    if (!err && (strcmp(state->cluster_id, owner->cluster_id) != 0 ||
                 !uuid_eq(state->tier.id, owner->store_id))) {
        state_fini(state);
        return why_set(why, ERR_DAMAGED,
                       "it is empty, or of another cluster or store");
    }
    return err;
}

enum err tier_get_meta(struct store_client *client, const struct owner *owner,
                       const char *path, struct state *state,
                       struct store_failure *failure)
{
    struct meta_sink sink = {.sink.write = meta_sink_write};
    struct why *why = &failure->why;
    char name[TIER_NAME_BYTES];
    enum err err;

    (void)meta_object_name(owner, name);
    meta_remove_scratch(path);
    err = file_open(disk_real(), path, FILE_CREATE, &sink.file, why);
    if (err) {
        return err;
    }
    err = store_get(client, name, &sink.sink, failure);
    err = file_close_written(sink.file, err, why);
    if (err == ERR_NOT_FOUND) {
        return why_set(why, err, "it has no copy of the metadata, \"%s\"",
                       name);
    }
    err = err ? err : meta_load_copy(path, owner, state, why);
    return err ? why_wrap(why, err,
                          "could not read the copy of the metadata, \"%s\"",
                          name)
               : ERR_NONE;
}
