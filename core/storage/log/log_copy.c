/* log_copy.c - checks the batches of a leader or a mirror, and writes them. */
#include "storage/log/log_private.h"

#include "storage/log/log_tier.h"

enum { LOG_COPY_BATCHES = 256, LOG_SLICE_BYTES = 1 << 20 }; /* in one write */

struct log_copy {
    struct str rest;
    int64_t offset; /* the next batch may not begin below it */
    int32_t epoch;  /* nor have an epoch below this one */
    int32_t epoch_max;
};

/* Errors: ERR_TORN (no whole batch is left), ERR_CORRUPT. */
static enum err log_copy_next(struct log_copy *copy, struct log_append *out)
{
    struct batch_header batch;
    enum err err = batch_parse(copy->rest.ptr, copy->rest.len, &batch);

    if (err) {
        return err == ERR_TORN ? err : ERR_CORRUPT;
    }
    if (!scan_has_offsets(&batch) || batch.base_offset < copy->offset ||
        batch.leader_epoch > copy->epoch_max ||
        (batch.leader_epoch < copy->epoch && batch.leader_epoch != -1)) {
        return ERR_CORRUPT;
    }
    /* With as_given nothing is written into the batch. */
    *out = (struct log_append){.batch = (uint8_t *)(uintptr_t)copy->rest.ptr,
                               .bytes = (uint32_t)batch.bytes,
                               .as_given = true};
    copy->offset = batch_last_offset(&batch) + 1;
    copy->epoch = MAX(copy->epoch, batch.leader_epoch);
    copy->rest =
        str_sub(copy->rest.ptr + out->bytes, copy->rest.len - out->bytes);
    return ERR_NONE;
}

void log_sync_for(struct log *log, uint64_t client)
{
    flush_for(&log->flush, client);
}

static enum err log_copy_all(struct log *log, struct str batches,
                             int32_t epoch_max, bool is_urgent)
{
    struct log_copy copy = {.rest = batches,
                            .offset = log->end_offset,
                            .epoch =
                                epochs_of(&log->epochs, log->end_offset - 1),
                            .epoch_max = epoch_max};
    struct log_append appends[LOG_COPY_BATCHES];
    enum err err = log->broken ? ERR_DISK : ERR_NONE;

    while (!err) {
        int count = 0;

        while (!err && count < LOG_COPY_BATCHES) {
            err = log_copy_next(&copy, &appends[count]);
            count += !err;
        }
        if (count > 0) {
            enum err written = log_append_now(log, appends, count, is_urgent);

            err = written ? written : err;
        }
    }
    return err == ERR_TORN ? ERR_NONE : err;
}

enum err log_copy(struct log *log, struct str batches, int32_t epoch_max)
{
    return log_copy_all(log, batches, epoch_max, false);
}

enum err log_copy_urgently(struct log *log, struct str batches,
                           int32_t epoch_max)
{
    return log_copy_all(log, batches, epoch_max, true);
}

enum err log_mirror(struct log *log, uint8_t *batches, uint32_t bytes,
                    int32_t leader_epoch, struct log_slice *out)
{
    int64_t end = log->end_offset;
    int32_t epoch = epochs_for(&log->epochs, end, leader_epoch);
    struct log_slice slice = {0};
    struct batch_header h;
    enum err err;

    for (int i = 0; i < LOG_COPY_BATCHES &&
                    slice.bytes < MIN(bytes, (uint32_t)LOG_SLICE_BYTES);
         i++) {
        if (batch_header_parse(batches + slice.bytes, bytes - slice.bytes,
                               &h) ||
            !scan_has_offsets(&h)) {
            return ERR_CORRUPT;
        }
        if (h.base_offset != end || !list_is_empty(&log->queue)) {
            return ERR_OFFSET_OUT_OF_RANGE;
        }
        batch_set_leader_epoch(batches + slice.bytes, epoch);
        end = batch_last_offset(&h) + 1;
        slice.bytes += (uint32_t)h.bytes;
        slice.records += h.record_count;
    }
    err = log_copy(log, str_sub(batches, slice.bytes), epoch);
    if (!err) {
        *out = slice;
    }
    return err;
}
