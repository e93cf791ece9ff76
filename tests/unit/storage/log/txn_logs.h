/* txn_logs.h - logs with transactions, and a committed reader for them. */
#ifndef UNIT_LOG_TXN_LOGS_H
#define UNIT_LOG_TXN_LOGS_H

#include "storage/log/log_txn.h"
#include "unit/storage/log/two_logs.h"
#include "wire/marker.h"

/* Appends a record with a key and a value of one letter. The value '-' is a
 * tombstone. */
static inline void txn_put(struct one_log *one, int64_t producer_id, char key,
                           char value)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;

    if (producer_id > 0) {
        options.attributes = BATCH_TRANSACTIONAL;
        options.producer_id = producer_id;
        options.producer_epoch = 0;
        options.base_sequence = (int32_t)log_end_offset(one->log);
    }
    batch_builder_init(&builder, &one->arena, &options, 128);
    batch_builder_add(
        &builder, &(struct batch_record){
                      .timestamp = one->clock.wall_start_ms,
                      .key = str_sub(&key, 1),
                      .value = value == '-' ? STR_NULL : str_sub(&value, 1)});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    copy_append(one, batch, 0);
}

/* Appends a batch for each word. "1ax": producer 1 writes the value x under
 * the key a, and producer 0 has no transactions. "1+" commits, "1!" aborts, and
 * "|" begins a new segment. */
static inline void txn_write(struct one_log *one, const char *words)
{
    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");
        uint8_t marker[MARKER_BYTES];

        if (length == 1) {
            assert_int_equal(log_roll(one->log, NULL), ERR_NONE);
        } else if (length == 2) {
            marker_write(
                marker, at[0] - '0', 0,
                &(struct control_marker){
                    .type = at[1] == '+' ? CONTROL_COMMIT : CONTROL_ABORT,
                    .timestamp = one->clock.wall_start_ms});
            copy_append(one, str_sub(marker, sizeof(marker)), 0);
        } else {
            txn_put(one, at[0] - '0', at[1], at[2]);
        }
        at += length;
    }
    simclock_run_for_ms(&one->clock, 3000); /* the point is stored */
}

/* What Java's consumer knows within one answer to a Fetch. */
struct txn_reader {
    struct aborted_list listed;
    bool is_aborted[10]; /* by producer */
    char text[1024];
    size_t length;
};

static inline void txn_reader_take(struct txn_reader *r, const uint8_t *batch,
                                   const struct batch_header *h)
{
    struct control_marker marker;
    struct record_iter iter;
    struct record record;

    for (size_t i = 0; i < r->listed.count; i++) {
        if (r->listed.items[i].first_offset <= batch_last_offset(h)) {
            r->is_aborted[r->listed.items[i].producer_id] = true;
            r->listed.items[i].first_offset = INT64_MAX;
        }
    }
    if (marker_parse(batch, h, &marker)) {
        r->is_aborted[h->producer_id] &= marker.type != CONTROL_ABORT;
        return;
    }
    record_iter_init(&iter, h,
                     str_sub(batch + BATCH_HEADER_BYTES,
                             (size_t)h->bytes - BATCH_HEADER_BYTES));
    while ((h->producer_id < 0 || !r->is_aborted[h->producer_id]) &&
           record_iter_next(&iter, &record)) {
        r->text[r->length++] = record.value.len == 0 ? '-' : *record.value.ptr;
    }
}

/* The values that a committed reader gets, then '?' if it meets damage. */
static inline const char *txn_read(struct one_log *one)
{
    struct txn_reader *r = ARENA_NEW(&one->arena, struct txn_reader);
    int64_t offset = log_local_start(one->log);

    while (offset < log_stable_end(one->log)) {
        struct log_range range = {0};
        uint8_t bytes[4096];
        struct batch_header h;
        enum err err = log_read_stable(one->log, offset, sizeof(bytes), true,
                                       &range, &r->listed);

        if (!err && range.bytes > 0) {
            assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
            log_range_unpin(&range);
        }
        if (err || range.bytes == 0) {
            r->text[r->length] = err ? '?' : '\0';
            break;
        }
        memset(r->is_aborted, 0, sizeof(r->is_aborted));
        for (size_t at = 0; !batch_parse(bytes + at, range.bytes - at, &h);
             at += (size_t)h.bytes) {
            txn_reader_take(r, bytes + at, &h);
            offset = batch_last_offset(&h) + 1;
        }
        aborted_list_fini(&r->listed);
    }
    aborted_list_fini(&r->listed);
    return r->text;
}

/* The same now, after a stop and after a kill, with sound files. */
static inline void txn_assert_reads(struct one_log *one, const char *values)
{
    assert_string_equal(txn_read(one), values);
    one_settle(one);
    one_kill(one);
    one_open(one, false);
    one_show(one);
    assert_string_equal(txn_read(one), values);
    copy_restart(one);
    copy_check_files(one);
    assert_string_equal(txn_read(one), values);
}

#endif
