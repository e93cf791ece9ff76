/* reread.c - see reread.h. */
#include "tools/backup/reread.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "tools/client/client_topic.h"
#include "wire/batch.h"
#include <inttypes.h>

enum { REREAD_BLOCK_BYTES = 1 << 20 };

static enum err reread_open(const struct backup_store *store,
                            const struct manifest_partition *p,
                            const struct manifest_segment *segment,
                            struct file **file, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    uint64_t bytes = 0;
    enum err err;

    store_segment_path(store, p, segment->base, path);
    err = file_open(disk_real(), path, FILE_READ, file, why);
    err = err ? err : file_size(*file, &bytes, why);
    if (err == ERR_NOT_FOUND) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" is missing; it held offsets %" PRId64
                       " to %" PRId64,
                       path, segment->base, segment->end - 1);
    }
    if (!err && bytes < (uint64_t)segment->bytes) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" has %" PRIu64 " of %" PRId64
                       " bytes; it held offsets %" PRId64 " to %" PRId64,
                       path, bytes, segment->bytes, segment->base,
                       segment->end - 1);
    }
    return err;
}

static enum err reread_fill(struct reread_cursor *r, size_t bytes,
                            struct why *why)
{
    if (bytes > r->capacity) {
        mem_free(r->block);
        r->block = mem_alloc(bytes);
        r->capacity = bytes;
    }
    return file_read_whole(r->file, (uint64_t)r->position, r->block, bytes,
                           why);
}

/* Reads a block, or one larger batch, and checks its whole batches. */
static enum err reread_block(struct reread_cursor *r,
                             const struct manifest_segment *segment,
                             struct why *why)
{
    size_t left = (size_t)(segment->bytes - r->position);
    size_t bytes = MIN(left, (size_t)REREAD_BLOCK_BYTES);
    enum err err = reread_fill(r, bytes, why);

    if (!err && bytes < left && batch_bytes(r->block) > bytes) {
        bytes = MIN(left, (size_t)batch_bytes(r->block));
        err = reread_fill(r, bytes, why);
    }
    if (err) {
        return err;
    }
    err = backup_walk(&r->walk, str_sub(r->block, bytes), segment->end, why);
    if (err && (err != ERR_TORN || r->walk.bytes == 0)) {
        return why_wrap(why, ERR_DAMAGED,
                        "\"%s\" is damaged at byte %" PRId64
                        ", offset %" PRId64,
                        r->file->path, r->position + (int64_t)r->walk.bytes,
                        MAX(r->walk.end, segment->base));
    }
    r->crc = crc32c(r->crc, r->block, r->walk.bytes);
    r->position += (int64_t)r->walk.bytes;
    if (r->position == segment->bytes && r->crc != segment->crc) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" does not match its checksum; it holds offsets "
                       "%" PRId64 " to %" PRId64,
                       r->file->path, segment->base, segment->end - 1);
    }
    return ERR_NONE;
}

enum err reread_next(struct reread_cursor *r, uint8_t **batches, size_t *bytes,
                     struct why *why)
{
    const struct manifest_segment *segment;
    enum err err = ERR_NONE;

    *bytes = 0;
    if (r->segment == r->partition->count) {
        return ERR_NONE;
    }
    segment = &r->partition->segments[r->segment];
    if (r->file == NULL) {
        r->position = 0;
        r->crc = 0;
        /* DeleteRecords can leave the start inside the first batch. */
        r->walk = (struct backup_walk){
            .end = r->segment == 0 ? 0 : segment->base, .last_epoch = -1};
        err = reread_open(r->store, r->partition, segment, &r->file, why);
    }
    err = err ? err : reread_block(r, segment, why);
    if (err || r->position == segment->bytes) {
        file_close(r->file);
        r->file = NULL;
        r->segment++;
    }
    *batches = r->block;
    *bytes = err ? 0 : r->walk.bytes;
    return err;
}

void reread_close(struct reread_cursor *r)
{
    file_close(r->file);
    mem_free(r->block);
    *r = (struct reread_cursor){0};
}

/* Looks only at the size of the next segment. */
static enum err reread_skim(struct reread_cursor *r, struct why *why)
{
    struct file *file = NULL;
    enum err err =
        reread_open(r->store, r->partition,
                    &r->partition->segments[r->segment++], &file, why);

    file_close(file);
    return err;
}

enum err reread_partition(struct reread *reread,
                          const struct manifest_partition *p)
{
    const struct report *report = reread->report;
    struct reread_cursor reader = {.store = reread->store, .partition = p};
    enum err result = ERR_NONE;

    while (reader.segment < p->count && !client_stop) {
        struct why why = {{0}};
        uint8_t *batches;
        size_t bytes = 0;

        if (reread->is_quick ? reread_skim(&reader, &why)
                             : reread_next(&reader, &batches, &bytes, &why)) {
            report->note(report->arg, reread->is_problem, p->name, why.text);
            result = ERR_DAMAGED;
        }
        if (reread->hold != NULL) {
            hold_renew(reread->hold);
        }
        reread->done_bytes += (int64_t)bytes;
        report->progress(report->arg, "checking", reread->done_bytes,
                         reread->total_bytes);
    }
    reread_close(&reader);
    return client_stop ? ERR_CANCELLED : result;
}

enum err reread_sum(const char *path, int64_t *bytes, uint32_t *crc,
                    struct why *why)
{
    char *block = mem_alloc(REREAD_BLOCK_BYTES);
    struct file *file = NULL;
    size_t got = REREAD_BLOCK_BYTES;
    enum err err = file_open(disk_real(), path, FILE_READ, &file, why);

    *bytes = 0;
    *crc = 0;
    while (!err && got == REREAD_BLOCK_BYTES) {
        err = file_read(file, (uint64_t)*bytes, block, REREAD_BLOCK_BYTES, &got,
                        why);
        if (!err) {
            *crc = crc32c(*crc, block, got);
            *bytes += (int64_t)got;
        }
    }
    file_close(file);
    mem_free(block);
    return err;
}
