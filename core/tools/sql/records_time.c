/* records_time.c - timestamps by offset, a few file reads each. */
#include "tools/sql/records_time.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/records_scan.h"
#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>

enum {
    TIMES_PARTITIONS_MAX = 20000, /* then all are forgotten */
    TIMES_SPANS = 64,
    TIMES_NEAR_MS = 100,
    TIMES_KEY_BYTES = 300,
};

struct times_span {
    int64_t first; /* offsets from here ... */
    int64_t last;  /* ... to here ... */
    int64_t time;  /* ... have this timestamp */
};

/* One partition. Groups are often at the same few places, so the latest answers
 * are kept. */
struct times_partition {
    struct records_folder folder;
    struct times_span *spans; /* a ring of up to TIMES_SPANS; from mem_ */
    size_t added;
};

struct records_times {
    struct records_options options;
    struct map partitions; /* "orders-3" -> struct times_partition, mem_ */
};

static void times_forget(struct records_times *times)
{
    struct str key;
    size_t at = 0;
    void *value;

    while (map_next(&times->partitions, &at, &key, &value)) {
        struct times_partition *it = value;

        records_folder_fini(&it->folder);
        mem_free(it->spans);
        mem_free(it);
    }
    map_fini(&times->partitions);
    times->partitions = (struct map){0};
}

static void times_close(void *times)
{
    times_forget(times);
    mem_free(times);
}

static struct times_partition *times_partition(struct records_times *times,
                                               struct str topic,
                                               int64_t partition)
{
    char key[TIMES_KEY_BYTES];
    int bytes =
        snprintf(key, sizeof(key), "%.*s-%" PRId64, STR_ARG(topic), partition);
    struct str name = str_sub(key, MIN((size_t)bytes, sizeof(key) - 1));
    struct times_partition *it = map_find(&times->partitions, name);

    if (it != NULL) {
        return it;
    }
    if (map_count(&times->partitions) == TIMES_PARTITIONS_MAX) {
        times_forget(times);
    }
    it = MEM_NEW(struct times_partition);
    (void)map_put(&times->partitions, name, it);
    return it;
}

/* Whether the records of the batch count as written at the same time. One that
 * compaction took records from may be the last one and have none any more. */
static bool times_are_near(const struct batch_header *batch)
{
    return batch->record_count == batch->last_offset_delta + 1 &&
           (batch->attributes &
            (BATCH_LOG_APPEND_TIME | BATCH_DELETE_HORIZON)) == 0 &&
           batch->max_timestamp - batch->base_timestamp <= TIMES_NEAR_MS;
}

/* Looks the offset up in the log. */
static enum err times_read(struct records_folder *folder, int64_t offset,
                           int64_t high_watermark, struct times_span *it,
                           struct why *why)
{
    struct records_range range = RECORDS_RANGE_ALL;
    const struct record *record = NULL;
    const struct batch_header *batch;
    struct records_scan scan;
    enum err err;

    range.first = offset;
    range.last = high_watermark - 1;
    records_scan_init(&scan, folder, &range);
    batch = &scan.row.batch.header;
    err = records_scan_next(&scan, why);
    if (!err && times_are_near(batch)) {
        it->last = batch_last_offset(batch);
        it->time = batch->base_timestamp;
    } else if (!err) {
        err = records_scan_read(&scan, &record, why);
        it->last = scan.row.offset;
        it->time = err ? -1 : record_timestamp(batch, record);
    }
    it->first = offset;
    records_scan_fini(&scan);
    return err;
}

static const struct times_span *times_recall(const struct times_partition *it,
                                             int64_t offset)
{
    for (size_t i = 0; i < MIN(it->added, (size_t)TIMES_SPANS); i++) {
        if (offset >= it->spans[i].first && offset <= it->spans[i].last) {
            return &it->spans[i];
        }
    }
    return NULL;
}

static void times_keep(struct times_partition *it, struct times_span span)
{
    if (it->added < TIMES_SPANS) {
        it->spans = mem_realloc(it->spans, (it->added + 1) * sizeof(span));
    }
    it->spans[it->added++ % TIMES_SPANS] = span;
}

/* -1: there is no such record, or it has no timestamp. */
static enum err times_find(struct records_times *times, struct str topic,
                           int64_t partition, int64_t offset,
                           int64_t *timestamp_ms, struct why *why)
{
    struct partition_range log = {0};
    struct disk *disk;
    const struct times_span *known;
    struct times_span span = {0};
    struct times_partition *it;
    enum err err = partition_live_range(times->options.partitions, topic,
                                        partition, &log, why);

    *timestamp_ms = -1;
    offset = MAX(offset, log.log_start);
    if (err || offset >= log.high_watermark) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    if (!str_is_null(log.view_of)) {
        topic = log.view_of;
    }
    it = times_partition(times, topic, partition);
    known = times_recall(it, offset);
    if (known != NULL) {
        *timestamp_ms = known->time;
        return ERR_NONE;
    }
    disk = log.remote != NULL ? log.remote : times->options.disk;
    if (it->folder.segments.disk != disk) {
        records_folder_fini(&it->folder);
        records_folder_init(&it->folder, &times->options, &log, topic,
                            partition);
    }
    err = times_read(&it->folder, offset, log.high_watermark, &span, why);
    if (!err) {
        times_keep(it, span);
        *timestamp_ms = span.time;
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* sqlite3_create_function_v2()'s function */
static void times_call(sqlite3_context *context, int count,
                       sqlite3_value **values)
{
    const char *text = (const char *)sqlite3_value_text(values[0]);
    struct str topic = {text, (size_t)sqlite3_value_bytes(values[0])};
    int64_t time = -1;
    struct why why;

    (void)count;
    if (text == NULL || sqlite3_value_type(values[1]) == SQLITE_NULL ||
        sqlite3_value_type(values[2]) == SQLITE_NULL) {
        return;
    }
    if (times_find(sqlite3_user_data(context), topic,
                   sqlite3_value_int64(values[1]),
                   sqlite3_value_int64(values[2]), &time, &why) != ERR_NONE) {
        sqlite3_result_error(context, why.text, -1);
    } else if (time >= 0) {
        sqlite3_result_int64(context, time);
    }
}

void records_time_register(struct sqlite3 *db,
                           const struct records_options *options)
{
    struct records_times *times = MEM_NEW(struct records_times);

    times->options = *options;
    must(sqlite3_create_function_v2(
             db, "record_time", 3, SQLITE_UTF8 | SQLITE_INNOCUOUS, times,
             times_call, NULL, NULL, times_close) == SQLITE_OK);
}
