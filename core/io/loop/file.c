/* file.c - an open file of any disk. */
#include "io/loop/file.h"

#include "base/mem.h"

enum { FILE_REWRITE_BYTES = 256 << 10 };

enum err file_open(struct disk *disk, const char *path, enum file_mode mode,
                   struct file **out, struct why *why)
{
    return disk->ops->open(disk, path, mode, out, why);
}

void file_close(struct file *file)
{
    if (file != NULL) {
        (void)file->disk->ops->close(file, NULL);
    }
}

enum err file_close_written(struct file *file, enum err err, struct why *why)
{
    if (err || file == NULL) {
        file_close(file);
        return err;
    }
    return file->disk->ops->close(file, why);
}

enum err file_read(struct file *file, uint64_t position, void *into,
                   size_t bytes, size_t *got, struct why *why)
{
    return file->disk->ops->read(file, position, into, bytes, got, why);
}

enum err file_read_whole(struct file *file, uint64_t position, void *into,
                         size_t bytes, struct why *why)
{
    size_t got;
    enum err err = file_read(file, position, into, bytes, &got, why);

    if (err == ERR_NONE && got < bytes) {
        return why_set(why, ERR_TORN,
                       "\"%s\" ends %zu bytes behind position %llu, not %zu",
                       file->path, got, (unsigned long long)position, bytes);
    }
    return err;
}

enum err file_write(struct file *file, uint64_t position,
                    const struct iovec *parts, int count, struct why *why)
{
    return file->disk->ops->write(file, position, parts, count, why);
}

enum err file_sync(struct file *file, struct why *why)
{
    return file->disk->ops->sync(file, why);
}

enum err file_sync_volume(struct file *folder, struct why *why)
{
    return folder->disk->ops->sync_volume(folder, why);
}

enum err file_rewrite(struct file *file, uint64_t position, struct why *why)
{
    struct iovec part = {mem_alloc(FILE_REWRITE_BYTES), FILE_REWRITE_BYTES};
    enum err err = ERR_NONE;

    while (!err && part.iov_len == FILE_REWRITE_BYTES) {
        err = file_read(file, position, part.iov_base, FILE_REWRITE_BYTES,
                        &part.iov_len, why);
        if (!err && part.iov_len > 0) {
            err = file_write(file, position, &part, 1, why);
        }
        position += part.iov_len;
    }
    mem_free(part.iov_base);
    /* Only a file system that copies on write needs space for this. It keeps no
     * pages of a failed sync, and a full volume must not prevent a start. */
    return err == ERR_FULL ? ERR_NONE : err;
}

enum err file_truncate(struct file *file, uint64_t bytes, struct why *why)
{
    return file->disk->ops->truncate(file, bytes, why);
}

enum err file_size(struct file *file, uint64_t *bytes, struct why *why)
{
    return file->disk->ops->size(file, bytes, why);
}

enum err file_stat(struct file *file, struct file_info *out, struct why *why)
{
    *out = (struct file_info){0};
    return file->disk->ops->stat != NULL ? file->disk->ops->stat(file, out, why)
                                         : file_size(file, &out->bytes, why);
}
