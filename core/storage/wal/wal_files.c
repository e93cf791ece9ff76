/* wal_files.c - creates, grows, reuses and removes write-ahead files. */
#include "storage/wal/wal_files.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/hole.h"
#include "storage/wal/wal_record_core.h"
#include <inttypes.h>
#include <stdlib.h>

enum { WAL_DIGITS = 16 }; /* of the number and of the salt, in hex */
enum {
    WAL_WRITE_BYTES = 512 << 10, /* at most, in one call */
    WAL_LARGE_BYTES = 32 << 10,
};

static const char digits[] = "0123456789abcdef";

bool wal_mark_parse(const char *name, uint64_t *mark)
{
    if (strspn(name, digits) != WAL_DIGITS ||
        strcmp(name + WAL_DIGITS, WAL_MARK) != 0) {
        return false;
    }
    *mark = strtoull(name, NULL, 16);
    return true;
}

static char *wal_mark_path(const char *folder, uint64_t mark)
{
    return mem_printf("%s/%016" PRIx64 WAL_MARK, folder, mark);
}

static enum err wal_mark_create(struct disk *disk, const char *folder,
                                uint64_t mark, struct why *why)
{
    char *path = wal_mark_path(folder, mark);
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_WRITE, &file, why);

    file_close(file);
    mem_free(path);
    return err;
}

enum err wal_mark_remove(struct disk *disk, const char *folder, uint64_t mark,
                         struct why *why)
{
    char *path = wal_mark_path(folder, mark);
    enum err err = disk_remove(disk, path, why);

    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

bool wal_name_parse(const char *name, struct wal_name *out)
{
    const char *salt;

    if (strspn(name, digits) != WAL_DIGITS || name[WAL_DIGITS] != '.') {
        return false;
    }
    salt = name + WAL_DIGITS + 1;
    if (strspn(salt, digits) != WAL_DIGITS ||
        strcmp(salt + WAL_DIGITS, ".wal") != 0) {
        return false;
    }
    *out = (struct wal_name){.number = strtoull(name, NULL, 16),
                             .salt = strtoull(salt, NULL, 16)};
    return true;
}

char *wal_name_path(const char *folder, struct wal_name name)
{
    return mem_printf("%s/%016" PRIx64 ".%016" PRIx64 ".wal", folder,
                      name.number, name.salt);
}

enum err wal_path_remove(struct disk *disk, const char *path, struct why *why)
{
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_WRITE, &file, why);

    err = err ? err : file_truncate(file, 0, why);
    err = err ? err : file_sync(file, why);
    file_close(file);
    return err && !file_err_passes(err) ? err : disk_remove(disk, path, why);
}

/* The record is no longer than any other, and lies within one sector. */
static enum err wal_write_replayed(struct file *file, uint64_t salt,
                                   size_t from, struct why *why)
{
    struct wal_record record = {
        .kind = WAL_REPLAYED, .name = STR_LIT("-"), .point.position = from};
    uint8_t bytes[WAL_HEADER_BYTES + 1];
    struct iovec part = {bytes, sizeof(bytes)};
    enum err err;

    wal_record_encode(&record, bytes);
    wal_records_seal(bytes, sizeof(bytes), salt, 0);
    err = file_write(file, 0, &part, 1, why);
    return err ? err : file_sync(file, why);
}

enum err wal_name_shrink(struct disk *disk, const char *folder,
                         struct wal_name name, size_t from, size_t end,
                         struct why *why)
{
    char *path = wal_name_path(folder, name);
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_WRITE, &file, why);

    err = err ? err : file_truncate(file, end, why);
    if (!err && from > 0) {
        err = wal_write_replayed(file, name.salt, from, why);
    }
    if (!err) {
        hole_punch(file, WAL_HEADER_BYTES + 1, from);
        /* Some file systems reuse freed blocks only after a sync. */
        err = file_sync(file, why);
    }
    file_close(file);
    mem_free(path);
    return err;
}

static struct wal_name wal_files_next_name(struct wal_files *files)
{
    files->number++;
    return (struct wal_name){
        .number = files->number,
        .salt = (files->salt + files->number) * 0x9e3779b97f4a7c15U | 1U};
}

/* Creates the mark of an open file, once the file's name is on disk. */
static enum err wal_files_mark(struct wal_files *files, struct wal_file *file,
                               struct why *why)
{
    enum err err = ERR_NONE;

    if (!file->is_named) {
        err = file_sync(file->file, why);
        err = err ? err : disk_sync_folder(files->disk, files->folder, why);
        file->is_named = !err;
    }
    err =
        err ? err
            : wal_mark_create(files->disk, files->folder, file->name.salt, why);
    err = err ? err : disk_sync_folder(files->disk, files->folder, why);
    file->is_marked = !err;
    return err;
}

/* Removes a file's mark durably, before the file loses its name. */
static enum err wal_files_unmark(struct wal_files *files,
                                 const struct wal_file *file, struct why *why)
{
    enum err err;

    if (file->name.number == 0) {
        return ERR_NONE;
    }
    err = wal_mark_remove(files->disk, files->folder, file->name.salt, why);
    err = err ? err : disk_sync_folder(files->disk, files->folder, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Opens the current file: the spare, or else a new one. */
static enum err wal_files_open(struct wal_files *files, struct why *why)
{
    struct wal_file *current = &files->current;
    enum err err = ERR_NONE;

    if (current->name.number == 0) {
        *current = files->spare;
        files->spare = (struct wal_file){0};
    }
    if (current->name.number == 0) {
        current->name = wal_files_next_name(files);
    }
    if (current->file == NULL) {
        char *path = wal_name_path(files->folder, current->name);

        err = file_open(files->disk, path, FILE_WRITE, &current->file, why);
        mem_free(path);
        if (!err) {
            file_bypass_cache(current->file);
        }
    }
    if (!err && !current->is_marked) {
        err = wal_files_mark(files, current, why);
    }
    /* The logs notice a deleted folder themselves, and create it again. */
    return err == ERR_NOT_FOUND ? ERR_LIMIT : err;
}

static uint64_t wal_round_up(const struct wal_files *files, uint64_t bytes)
{
    return (bytes + files->block_bytes - 1) / files->block_bytes *
           files->block_bytes;
}

/* Room for WAL_WRITE_BYTES, and for the zeros by which a file grows. */
static uint8_t *wal_files_blocks(struct wal_files *files)
{
    uintptr_t at;

    if (files->memory == NULL) {
        files->memory = mem_alloc(files->block_bytes + WAL_WRITE_BYTES +
                                  wal_round_up(files, files->grow_bytes));
    }
    at = (uintptr_t)files->memory;
    return files->memory + (wal_round_up(files, at) - at);
}

/* Writes the records at the end of the current file, and so many zeros behind
 * them. */
static enum err wal_files_append(struct wal_files *files, struct str records,
                                 size_t zeros, struct why *why)
{
    struct wal_file *current = &files->current;
    uint8_t *blocks = wal_files_blocks(files);
    enum err err = ERR_NONE;

    for (size_t at = 0; !err && at < records.len;) {
        size_t kept = current->end % files->block_bytes;
        size_t added = MIN(records.len - at, WAL_WRITE_BYTES - kept);
        size_t filled = kept + added;
        uint64_t position = current->end - kept;
        struct iovec part = {blocks, 0};

        memcpy(blocks + kept, records.ptr + at, added);
        at += added;
        part.iov_len =
            wal_round_up(files, filled + (at == records.len ? zeros : 0));
        memset(blocks + filled, 0, part.iov_len - filled);
        err = file_write(current->file, position, &part, 1, why);
        current->end += added;
        current->bytes = MAX(current->bytes, position + part.iov_len);
        kept = filled % files->block_bytes;
        memmove(blocks, blocks + filled - kept, kept);
    }
    return err;
}

static enum err wal_files_check_room(struct wal_files *files, uint64_t bytes,
                                     struct why *why)
{
    if (disk_free_bytes(files->disk, files->folder) <
        files->free_bytes + bytes) {
        return why_set(why, ERR_FULL, "the volume of \"%s\" is nearly full",
                       files->folder);
    }
    return ERR_NONE;
}

enum err wal_files_write(struct wal_files *files, uint8_t *records,
                         size_t bytes, struct why *why)
{
    struct wal_file *current = &files->current;
    size_t zeros = 0;
    enum err err;

    if (files->failure) {
        return why_set(why, files->failure,
                       "an earlier write to the write-ahead log failed: %s",
                       err_text(files->failure));
    }
    if (bytes == 0) {
        return ERR_NONE;
    }
    err = wal_files_open(files, why);
    if (!err && current->end + bytes > current->bytes) {
        /* For a large write, the zeros would cost more than they save. */
        zeros = bytes < WAL_LARGE_BYTES ? files->grow_bytes : 0;
        err = wal_files_check_room(files, bytes + zeros, why);
    }
    if (!err) {
        wal_records_seal(records, bytes, current->name.salt,
                         (uint32_t)current->end);
        err = wal_files_append(files, str_sub(records, bytes), zeros, why);
    }
    err = err ? err : file_sync(current->file, why);
    files->failure = err;
    return err;
}

void wal_files_rotate(struct wal_files *files)
{
    must(files->previous.name.number == 0);
    files->previous = files->current;
    files->current = (struct wal_file){0};
    mem_free(files->memory);
    files->memory = NULL;
    if (files->failure) {
        files->previous.bytes = 0; /* it is not worth reusing */
    }
    files->failure = ERR_NONE;
}

static enum err wal_files_remove(struct wal_files *files, struct wal_file *file,
                                 struct why *why)
{
    char *path;
    enum err err;

    if (file->name.number == 0) {
        return ERR_NONE;
    }
    path = wal_name_path(files->folder, file->name);
    err = wal_path_remove(files->disk, path, why);
    mem_free(path);
    if (err && err != ERR_NOT_FOUND) {
        return err;
    }
    *file = (struct wal_file){0};
    files->has_removed = true;
    return ERR_NONE;
}

/* Renames the previous file to be the spare. If that fails, it is removed. */
static void wal_files_keep_spare(struct wal_files *files)
{
    struct wal_name name = wal_files_next_name(files);
    char *from = wal_name_path(files->folder, files->previous.name);
    char *to = wal_name_path(files->folder, name);

    if (disk_rename(files->disk, from, to, NULL) == ERR_NONE) {
        files->spare =
            (struct wal_file){.name = name, .bytes = files->previous.bytes};
        files->previous = (struct wal_file){0};
        files->has_removed = true;
    }
    mem_free(from);
    mem_free(to);
}

enum err wal_files_discard(struct wal_files *files, bool keeps_spare,
                           struct why *why)
{
    enum err err;

    file_close(files->previous.file);
    files->previous.file = NULL;
    err = wal_files_unmark(files, &files->previous, why);
    if (err) {
        return err;
    }
    if (keeps_spare && files->previous.bytes > 0 &&
        files->spare.name.number == 0) {
        wal_files_keep_spare(files);
    }
    err = wal_files_remove(files, &files->previous, why);
    if (!err && !keeps_spare) {
        err = wal_files_remove(files, &files->spare, why);
    }
    if (!err && files->has_removed) {
        err = disk_sync_folder(files->disk, files->folder, why);
        err = err == ERR_NOT_FOUND ? ERR_NONE : err;
        files->has_removed = err != ERR_NONE;
        files->spare.is_named = !err && files->spare.name.number != 0;
    }
    return err;
}

bool wal_files_exist(const struct wal_files *files)
{
    return files->current.name.number != 0 ||
           files->previous.name.number != 0 || files->spare.name.number != 0 ||
           files->has_removed;
}

void wal_files_close(struct wal_files *files)
{
    file_close(files->current.file);
    file_close(files->previous.file);
    mem_free(files->memory);
    files->memory = NULL;
    files->current.file = NULL;
    files->previous.file = NULL;
}
