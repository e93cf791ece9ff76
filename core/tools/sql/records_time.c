/* records_time.c - timestamps by offset, a few file reads each. */
#include "tools/sql/records_time.h"

#include "base/array.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/records_folder.h"
#include "wire/record.h"
#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>

enum {
    TIMES_PARTITIONS_MAX = 20000, /* then all are forgotten, as with the next */
    TIMES_KEPT_BYTES_MAX = 32 << 20,
    TIMES_UNPACKED_BYTES_MAX = 256 << 20, /* by record_time() in one query */
    TIMES_NEAR_MS = 100,
    TIMES_KEY_BYTES = 300,
};

/* The offsets behind the step before, up to `last`, have this timestamp. */
struct times_step {
    int64_t last;
    int64_t time;
};

/* The offsets whose next record is in one batch. */
struct times_batch {
    int64_t first;
    int64_t last;
    struct times_step *steps; /* from mem_ */
    size_t count;
};

/* One partition. Many groups stand in the same batches, so each batch is read
 * once. */
struct times_partition {
    struct records_folder folder;
    struct times_batch *batches; /* ascending; from mem_ */
    size_t count;
};

struct records_times {
    struct records_options options;
    struct map partitions; /* "orders-3" -> struct times_partition, mem_ */
    size_t kept_bytes;
    size_t unpacked_bytes;
    bool takes_headers; /* for this lookup: no batch is unpacked */
    bool reads_store;   /* for this lookup: no time is estimated */
};

static void times_forget(struct records_times *times)
{
    struct str key;
    size_t at = 0;
    void *value;

    while (map_next(&times->partitions, &at, &key, &value)) {
        struct times_partition *it = value;

        records_folder_fini(&it->folder);
        for (size_t i = 0; i < it->count; i++) {
            mem_free(it->batches[i].steps);
        }
        mem_free(it->batches);
        mem_free(it);
    }
    map_fini(&times->partitions);
    times->partitions = (struct map){0};
    times->kept_bytes = 0;
}

void records_time_forget(struct records_times *times)
{
    times_forget(times);
    times->unpacked_bytes = 0;
}

/* A list of files may lack the newer ones, so it is read again. */
void records_time_keep(struct records_times *times)
{
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&times->partitions, &at, &key, &value);) {
        records_folder_fini(&((struct times_partition *)value)->folder);
    }
    times->unpacked_bytes = 0;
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
    it = MEM_NEW(struct times_partition);
    (void)map_put(&times->partitions, name, it);
    return it;
}

/* Whether the records of the batch count as written at the same time. One that
 * compaction took records from may be the last one and have none any more. */
static bool times_are_near(const struct batch_header *batch)
{
    return batch->record_count == batch->last_offset_delta + 1 &&
           ((batch->attributes & BATCH_LOG_APPEND_TIME) != 0 ||
            ((batch->attributes & BATCH_DELETE_HORIZON) == 0 &&
             batch->max_timestamp - batch->base_timestamp <= TIMES_NEAR_MS));
}

static void times_add_step(struct times_batch *batch, int64_t last,
                           int64_t time)
{
    if (batch->count == 0 || batch->steps[batch->count - 1].time != time) {
        (void)ARRAY_PUSH_LEAN(NULL, batch->steps, batch->count);
    }
    batch->steps[batch->count - 1] = (struct times_step){last, time};
    batch->last = last;
}

/* Adds the steps of the batch that the reader has found. */
static enum err times_take(struct records_times *times,
                           struct batch_reader *reader,
                           struct scan_batch *found, struct times_batch *out,
                           struct why *why)
{
    const struct batch_header *header = &found->header;
    struct str payload = STR_NULL;
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    bool is_good = true;
    enum err err;

    if (times->takes_headers || times_are_near(header)) {
        times_add_step(out, batch_last_offset(header),
                       (header->attributes &
                        (BATCH_LOG_APPEND_TIME | BATCH_DELETE_HORIZON)) != 0
                           ? header->max_timestamp
                           : header->base_timestamp);
        return ERR_NONE;
    }
    err = batch_reader_take(reader, found, &arena, &payload, why);
    if (!err) {
        times->unpacked_bytes += payload.len;
        record_iter_init(&iter, header, payload);
        while (is_good && record_iter_next(&iter, &record)) {
            int64_t offset = header->base_offset + record.offset_delta;

            is_good = offset > out->last && offset <= batch_last_offset(header);
            times_add_step(out, offset, record_timestamp(header, &record));
        }
        if (!is_good || record_iter_finish(&iter) != ERR_NONE) {
            err = batch_reader_damaged(reader, found, RECORDS_MISMATCH, why);
        }
    }
    arena_reset(&arena);
    return err;
}

/* Reads the batch with the first record from the offset on. */
static enum err times_read(struct records_times *times,
                           struct records_folder *folder, int64_t offset,
                           int64_t high_watermark, struct times_batch *out,
                           struct why *why)
{
    struct batch_reader reader;
    struct scan_batch found;
    enum err err = ERR_NONE;

    must(offset >= 0);
    *out = (struct times_batch){.first = offset, .last = -1};
    batch_reader_init(&reader, &folder->segments, offset, high_watermark,
                      INT64_MIN);
    while (!err && out->last < offset) {
        err = records_folder_next(folder, &reader, &found, why);
        if (!err) {
            out->first = MIN(out->first, found.header.base_offset);
            err = times_take(times, &reader, &found, out, why);
        }
    }
    batch_reader_fini(&reader);
    if (err) {
        mem_free(out->steps);
    }
    return err;
}

/* The number of items that end before the offset. */
#define TIMES_COUNT_BEFORE(items, count, offset)                               \
    times_count_before((const char *)(items), count, sizeof(*(items)),         \
                       offsetof(__typeof__(*(items)), last), offset)

static size_t times_count_before(const char *items, size_t count,
                                 size_t item_bytes, size_t last_at,
                                 int64_t offset)
{
    size_t low = 0;

    while (low < count) {
        size_t middle = low + (count - low) / 2;
        int64_t last;

        memcpy(&last, items + middle * item_bytes + last_at, sizeof(last));
        if (last < offset) {
            low = middle + 1;
        } else {
            count = middle;
        }
    }
    return low;
}

/* Puts the batch at its place. The next one may be the same batch, which was
 * read for a later offset. */
static void times_keep(struct records_times *times, struct times_partition *it,
                       size_t at, struct times_batch batch)
{
    times->kept_bytes += sizeof(batch) + batch.count * sizeof(*batch.steps);
    if (at < it->count && it->batches[at].last <= batch.last) {
        mem_free(it->batches[at].steps);
    } else {
        (void)ARRAY_PUSH_LEAN(NULL, it->batches, it->count);
        memmove(&it->batches[at + 1], &it->batches[at],
                (it->count - 1 - at) * sizeof(batch));
    }
    it->batches[at] = batch;
}

/* offset: within the log. */
static enum err times_look_up(struct records_times *times, struct str topic,
                              int64_t partition,
                              const struct partition_range *log, int64_t offset,
                              int64_t *timestamp_ms, struct why *why)
{
    struct disk *disk = log->remote != NULL ? log->remote : times->options.disk;
    struct times_partition *it = times_partition(times, topic, partition);
    size_t at = TIMES_COUNT_BEFORE(it->batches, it->count, offset);
    struct times_batch batch;

    if (at == it->count || it->batches[at].first > offset) {
        enum err err;

        if (it->folder.segments.disk != disk) {
            records_folder_fini(&it->folder);
            records_folder_init(&it->folder, &times->options, log, topic,
                                partition);
        }
        it->folder.tiered.avoids_store = !times->reads_store;
        err = times_read(times, &it->folder, offset, log->high_watermark,
                         &batch, why);
        if (err == ERR_LOADING) {
            *timestamp_ms = log_estimate_ms(&it->folder.tiered.object, offset);
            return ERR_NONE;
        }
        if (err) {
            return err;
        }
        times_keep(times, it, at, batch);
    }
    batch = it->batches[at];
    *timestamp_ms =
        batch.steps[TIMES_COUNT_BEFORE(batch.steps, batch.count, offset)].time;
    return ERR_NONE;
}

enum err records_time_find(struct records_times *times, struct str topic,
                           int64_t partition, int64_t offset,
                           int64_t *timestamp_ms, struct why *why)
{
    struct partition_range log = {0};
    enum err err = partition_live_range(times->options.partitions, topic,
                                        partition, &log, why);

    *timestamp_ms = -1;
    offset = MAX(offset, log.log_start);
    if (map_count(&times->partitions) > TIMES_PARTITIONS_MAX ||
        times->kept_bytes > TIMES_KEPT_BYTES_MAX) {
        times_forget(times);
    }
    if (!err && offset < log.high_watermark) {
        err =
            times_look_up(times, str_is_null(log.view_of) ? topic : log.view_of,
                          partition, &log, offset, timestamp_ms, why);
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* live_unread_at() */
static void times_call(sqlite3_context *context, int count,
                       sqlite3_value **values)
{
    const char *text = (const char *)sqlite3_value_text(values[0]);
    struct str topic = {text, (size_t)sqlite3_value_bytes(values[0])};
    struct records_times *times = sqlite3_user_data(context);
    int64_t time = -1;
    struct why why;

    (void)count;
    if (text == NULL || sqlite3_value_type(values[1]) == SQLITE_NULL ||
        sqlite3_value_type(values[2]) == SQLITE_NULL) {
        return;
    }
    times->takes_headers = times->unpacked_bytes > TIMES_UNPACKED_BYTES_MAX;
    if (records_time_find(times, topic, sqlite3_value_int64(values[1]),
                          sqlite3_value_int64(values[2]), &time,
                          &why) != ERR_NONE) {
        sqlite3_result_error(context, why.text, -1);
    } else if (time >= 0) {
        sqlite3_result_int64(context, time);
    }
    times->takes_headers = false;
}

/* record_time() */
static void times_call_exact(sqlite3_context *context, int count,
                             sqlite3_value **values)
{
    struct records_times *times = sqlite3_user_data(context);

    times->reads_store = true;
    times_call(context, count, values);
    times->reads_store = false;
}

struct records_times *
records_time_register(struct sqlite3 *db, const struct records_options *options)
{
    struct records_times *times = MEM_NEW(struct records_times);

    times->options = *options;
    must(sqlite3_create_function_v2(
             db, "record_time", 3, SQLITE_UTF8 | SQLITE_INNOCUOUS, times,
             times_call_exact, NULL, NULL, times_close) == SQLITE_OK);
    must(sqlite3_create_function(db, "live_unread_at", 3,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, times,
                                 times_call, NULL, NULL) == SQLITE_OK);
    return times;
}
