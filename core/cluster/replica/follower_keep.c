/* follower_keep.c - saves records in a file before a cut.
 *
 * It copies one piece a turn, so that the loop keeps serving. The cut begins
 * with a sync of the file. A crash before that leaves the log whole, and a file
 * that the next attempt does not reuse.
 *
 * Most failovers cut uncommitted records. Their file is not synced, so that the
 * follower is back sooner, and it expires. */
#include "cluster/replica/copy.h"

#include "base/mem.h"
#include "storage/files/names.h"
#include "storage/log/log_change.h"

enum { KEEP_PIECE_BYTES = 4 << 20 };

struct follower_keep {
    char path[NAMES_PATH_BYTES];
    struct file *file;
    bool syncs;
    uint64_t bytes;
    int64_t next_offset;
    struct log_cursor cursor;
};

void follower_keep_abandon(struct copy *copy)
{
    struct follower_keep *keep = copy->keep;

    if (copy->awaits_log) {
        copy->awaits_log = false;
        log_change_cancel(copy->replica->log);
    }
    if (keep != NULL) {
        enum err err = disk_remove(copy->copies->env->disk, keep->path, NULL);

        (void)err; /* the log still has the records */
        file_close(keep->file);
        mem_free(keep);
        copy->keep = NULL;
    }
}

static enum err keep_begin(struct copy *copy)
{
    struct disk *disk = copy->copies->env->disk;
    struct log *log = copy->replica->log;
    struct follower_keep *keep = MEM_NEW(struct follower_keep);
    char *folder;
    enum err err;

    keep->next_offset = copy->cut.keep_from;
    keep->syncs = !copy->cut.is_uncommitted;
    if (copy->cut.is_uncommitted) {
        log_uncommitted_path(log, keep->path);
        replica_want_retention(copy->replica);
    } else {
        log_cut_path(log, keep->next_offset, keep->path);
    }
    folder = disk_parent(keep->path);
    err = disk_free_bytes(disk, folder) <
                  log_readable_bytes(log, keep->next_offset, UINT64_MAX)
              ? ERR_FULL
              : file_open(disk, keep->path, FILE_CREATE, &keep->file, NULL);
    mem_free(folder);
    if (err) {
        mem_free(keep);
    } else {
        copy->keep = keep;
    }
    return err;
}

static enum err keep_write(struct follower_keep *keep,
                           const struct log_range *range)
{
    struct iovec part = {mem_alloc(range->bytes), range->bytes};
    enum err err = log_range_read(range, part.iov_base, NULL);
    struct batch_header header;

    /* A range may end with a piece of a batch. */
    for (part.iov_len = 0;
         !err &&
         !batch_parse((uint8_t *)part.iov_base + part.iov_len,
                      range->bytes - part.iov_len, &header) &&
         (size_t)header.bytes <= range->bytes - part.iov_len;) {
        part.iov_len += (size_t)header.bytes;
    }
    err = err ? err : file_write(keep->file, keep->bytes, &part, 1, NULL);
    keep->bytes += part.iov_len;
    mem_free(part.iov_base);
    return err;
}

/* Damaged offsets have no records to save. */
static enum err keep_piece(struct follower_keep *keep, struct log *log)
{
    struct log_damage damage;
    struct log_range range;
    enum err err;

    keep->next_offset = MAX(keep->next_offset, log_local_start(log));
    if (log_damage_in(log, keep->next_offset, keep->next_offset + 1, &damage)) {
        keep->next_offset = damage.to;
        return ERR_NONE;
    }
    err = log_read_written(log, keep->next_offset, KEEP_PIECE_BYTES,
                           &keep->cursor, &range);
    if (err) {
        return err;
    }
    keep->next_offset =
        range.bytes > 0 ? range.end_offset : log_end_offset(log);
    err = range.bytes > 0 ? keep_write(keep, &range) : ERR_NONE;
    log_range_unpin(&range);
    return err;
}

static void keep_warn(const struct copy *copy)
{
    const struct follower_keep *keep = copy->keep;

    trace(TRACE_WARN,
          "partition \"%s-%d\": its leader, broker %d, lacks %s; "
          "offsets %lld to %lld of this replica are dropped, and kept in "
          "\"%s\"",
          copy->replica->topic_name, copy->replica->partition,
          copy->replica->core.leader,
          copy->cut.keep_from < copy->replica->core.high_watermark
              ? "committed records"
              : "the last records before a crash",
          (long long)copy->cut.keep_from, (long long)keep->next_offset - 1,
          keep->path);
}

static enum err keep_finish(struct copy *copy)
{
    enum err err = file_close_written(copy->keep->file, ERR_NONE, NULL);

    copy->keep->file = NULL;
    if (!err && copy->keep->syncs) {
        log_sync_kept(copy->replica->log, copy->keep->path);
        keep_warn(copy);
    }
    if (!err) {
        mem_free(copy->keep);
        copy->keep = NULL;
        copy->cut.keeps = false;
    }
    return err;
}

enum err follower_keep_step(struct copy *copy)
{
    struct log *log = copy->replica->log;
    enum err err = copy->keep == NULL ? keep_begin(copy) : ERR_NONE;

    if (!err && copy->keep->next_offset < log_end_offset(log)) {
        err = keep_piece(copy->keep, log);
    }
    if (!err && copy->keep->next_offset >= log_end_offset(log)) {
        err = keep_finish(copy);
    }
    if (err) {
        follower_keep_abandon(copy);
    }
    return err;
}
