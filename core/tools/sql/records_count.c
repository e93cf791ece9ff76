/* records_count.c - see records_count.h.
 *
 * A count leaves points behind, and the next one stops at the nearest point. So
 * thousands of groups on one topic cost little more than the one that is
 * furthest behind. */
#include "tools/sql/records_count.h"

#include "base/array.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/records_fetch.h"
#include "tools/sql/records_scan.h"

#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>

enum {
    COUNT_POINT_BATCHES = 64, /* between two points */
    /* The note needs so many offsets without a record, and a fifth of all. */
    NOTE_GAPS_MIN = 20,
    NOTE_GAPS_SHARE = 5,
    NOTE_LAGS_MAX = 8,
    NOTE_BATCHES_MAX = 1000, /* of one lag */
};

struct count_point {
    int64_t offset;
    int64_t records; /* from there on */
};

struct count_partition {
    struct str topic;
    int64_t index;
    struct partition_range log;
    struct records_folder folder; /* unused in a view */
    struct count_point *points;   /* sorted; the last is the stable offset */
    size_t points_count;
    size_t points_capacity;
};

struct count_lag {
    char topic[256];
    int64_t partition;
    int64_t offset;
    int64_t lag; /* 0: the place is free */
};

struct records_count {
    struct records_options options;
    struct records_consumer consumer;
    struct sqlite3 *db;
    struct arena arena;    /* all from here on is of one query */
    struct map partitions; /* "3 orders" -> struct count_partition */
    struct count_lag lags[NOTE_LAGS_MAX];
    bool has_counted;
};

/* One pass over the offsets from `from` up to `to`, without `to`. */
struct count_pass {
    int64_t from;
    int64_t to; /* out: lower if it has stopped at batches_max */
    int64_t batches_max;
    int64_t records;            /* out */
    struct count_point *passed; /* out, from mem_: the records before each */
    size_t passed_count;
    size_t passed_capacity;
};

static void count_add_passed(struct count_pass *pass, int64_t offset)
{
    *ARRAY_PUSH(NULL, pass->passed, pass->passed_count, pass->passed_capacity) =
        (struct count_point){offset, pass->records};
}

static struct records_range count_range(int64_t from, int64_t to)
{
    struct records_range range = RECORDS_RANGE_ALL;

    range.first = from;
    range.last = to - 1;
    return range;
}

/* Only a batch that compaction has thinned, and that the pass cuts, is read. */
static enum err count_batch(struct records_folder *folder,
                            const struct batch_header *batch,
                            struct count_pass *pass, struct why *why)
{
    int64_t from = MAX(batch->base_offset, pass->from);
    int64_t to = MIN(batch_last_offset(batch) + 1, pass->to);
    struct records_range range = count_range(from, to);
    struct records_scan scan;
    enum err err;

    if (to - from == batch->last_offset_delta + 1) {
        pass->records += batch->record_count;
        return ERR_NONE;
    }
    if (batch->record_count == batch->last_offset_delta + 1) {
        pass->records += to - from;
        return ERR_NONE;
    }
    records_scan_init(&scan, folder, &range);
    while ((err = records_scan_next(&scan, why)) == ERR_NONE) {
        pass->records++;
    }
    records_scan_fini(&scan);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* SQLite sees a time limit or Ctrl-C only when it runs a statement. */
static enum err count_check_interrupt(const struct records_count *count,
                                      struct why *why)
{
    return sqlite3_exec(count->db, "select 1", NULL, NULL, NULL) ==
                   SQLITE_INTERRUPT
               ? why_set(why, ERR_CANCELLED, "interrupted")
               : ERR_NONE;
}

/* The reader has met an object: counts the offsets up to the local start. */
static void count_in_store(const struct count_partition *p,
                           struct batch_reader *reader, struct count_pass *pass)
{
    const struct log_object *object = &p->folder.tiered.object;
    bool is_last = object->end_offset >= p->log.local_start;
    int64_t end = MIN(is_last ? object->records_end : p->log.local_start,
                      MIN(pass->to, p->log.records_end));

    pass->records += MAX(end - reader->from, INT64_C(0));
    batch_reader_restart(reader, MAX(object->end_offset, p->log.local_start));
}

static enum err count_in_files(const struct records_count *count,
                               struct count_partition *p,
                               struct count_pass *pass, struct why *why)
{
    struct records_folder *folder = &p->folder;
    struct batch_reader reader;
    struct scan_batch batch;
    enum err err = ERR_NONE;

    batch_reader_init(&reader, &folder->segments, pass->from, pass->to,
                      INT64_MIN);
    for (int64_t i = 1; !err; i++) {
        err = records_folder_next(folder, &reader, &batch, why);
        if (err == ERR_LOADING) {
            count_in_store(p, &reader, pass);
            err = ERR_NONE;
            continue;
        }
        if (!err && i > pass->batches_max) {
            pass->to = batch.header.base_offset;
            break;
        }
        if (!err && i % COUNT_POINT_BATCHES == 0) {
            count_add_passed(pass, batch.header.base_offset);
            err = count_check_interrupt(count, why);
        }
        err = err ? err : count_batch(folder, &batch.header, pass, why);
    }
    batch_reader_fini(&reader);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static enum err count_in_view(struct records_count *count,
                              const struct count_partition *p,
                              struct count_pass *pass, struct why *why)
{
    struct records_fetch fetch = {.range = count_range(pass->from, pass->to)};
    enum err err = records_fetch_start(&fetch, &count->consumer, p->topic,
                                       (int32_t)p->index, why);

    while (!err && (err = records_fetch_next(&fetch, why)) == ERR_NONE) {
        if (++pass->records % NOTE_BATCHES_MAX == 0) {
            err = count_check_interrupt(count, why);
        }
    }
    records_fetch_fini(&fetch);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Errors: ERR_NOT_FOUND (no leader has answered), and those of the source. */
static enum err count_find_partition(struct records_count *count,
                                     struct str topic, int64_t index,
                                     struct count_partition **out,
                                     struct why *why)
{
    char text[300];
    struct str key = str_sub(
        text, (size_t)snprintf(text, sizeof(text), "%" PRId64 " %.*s", index,
                               (int)MIN(topic.len, (size_t)255), topic.ptr));
    struct count_partition *p = map_find(&count->partitions, key);
    struct partition_range log = {0};

    if (p == NULL) {
        enum err err = partition_live_range(count->options.partitions, topic,
                                            index, &log, why);

        if (err || log.high_watermark < 0) {
            return err ? err : ERR_NOT_FOUND;
        }
        p = ARENA_NEW(&count->arena, struct count_partition);
        *p = (struct count_partition){.topic = arena_str(&count->arena, topic),
                                      .index = index,
                                      .log = log};
        records_folder_init(&p->folder, &count->options, &log, topic, index);
        p->folder.tiered.avoids_store = true;
        *ARRAY_PUSH(NULL, p->points, p->points_count, p->points_capacity) =
            (struct count_point){log.stable_offset, 0};
        (void)map_put(&count->partitions, key, p);
    }
    *out = p;
    return ERR_NONE;
}

/* The first point at the offset or behind it. */
static size_t count_find_point(const struct count_partition *p, int64_t offset)
{
    size_t low = 0;

    for (size_t high = p->points_count - 1; low < high;) {
        size_t middle = low + (high - low) / 2;

        if (p->points[middle].offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Inserts the pass's points before the point at which it has ended. */
static void count_keep_pass(struct count_partition *p, size_t at,
                            const struct count_pass *pass)
{
    int64_t total = pass->records + p->points[at].records;
    size_t later = p->points_count - at;

    for (size_t i = 0; i < pass->passed_count; i++) {
        (void)ARRAY_PUSH(NULL, p->points, p->points_count, p->points_capacity);
    }
    memmove(&p->points[at + pass->passed_count], &p->points[at],
            later * sizeof(*p->points));
    for (size_t i = 0; i < pass->passed_count; i++) {
        p->points[at + i] = (struct count_point){
            pass->passed[i].offset, total - pass->passed[i].records};
    }
}

static enum err count_from(struct records_count *count,
                           struct count_partition *p, int64_t offset,
                           int64_t *records, struct why *why)
{
    int64_t from = MIN(MAX(offset, p->log.log_start), p->log.stable_offset);
    size_t at = count_find_point(p, from);
    struct count_point next = p->points[at];
    struct count_pass pass = {
        .from = from, .to = next.offset, .batches_max = INT64_MAX};
    enum err err;

    /* Between two points, each offset may be known to have a record. */
    if (from == next.offset ||
        (at > 0 && p->points[at - 1].records - next.records ==
                       next.offset - p->points[at - 1].offset)) {
        *records = next.records + next.offset - from;
        return ERR_NONE;
    }
    if (!str_is_null(p->log.view_of) && from < p->log.local_start) {
        return ERR_NOT_FOUND;
    }
    count_add_passed(&pass, from);
    err = str_is_null(p->log.view_of) ? count_in_files(count, p, &pass, why)
                                      : count_in_view(count, p, &pass, why);
    if (!err) {
        count_keep_pass(p, at, &pass);
        *records = next.records + pass.records;
    }
    mem_free(pass.passed);
    return err;
}

static struct str count_topic_of(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_text(value);

    return str_sub(text == NULL ? "" : (const char *)text,
                   (size_t)sqlite3_value_bytes(value));
}

/* The count of a view tells about the contents of its records. */
static bool count_is_allowed(const struct records_count *count,
                             const struct count_partition *p)
{
    const struct sql_viewer *viewer = count->options.viewer;
    struct why why;
    bool is_masked;

    return viewer == NULL ||
           (str_is_null(p->log.view_of)
                ? viewer->may_describe(viewer->arg, ACL_TOPIC, p->topic)
                : viewer->require_records(viewer->arg, p->topic, &is_masked,
                                          &why) == ERR_NONE);
}

static void count_call(sqlite3_context *context, int values_count,
                       sqlite3_value **values)
{
    struct records_count *count = sqlite3_user_data(context);
    struct count_partition *p = NULL;
    int64_t records = -1;
    struct why why = {{0}};
    enum err err;

    (void)values_count;
    count->has_counted = true;
    if (sqlite3_value_type(values[2]) == SQLITE_NULL) {
        return;
    }
    err = count_find_partition(count, count_topic_of(values[0]),
                               sqlite3_value_int64(values[1]), &p, &why);
    if (!err && count_is_allowed(count, p)) {
        err = count_from(count, p, sqlite3_value_int64(values[2]), &records,
                         &why);
    }
    if (err == ERR_CANCELLED) {
        sqlite3_result_error_code(context, SQLITE_INTERRUPT);
    } else if (err && err != ERR_NOT_FOUND) {
        sqlite3_result_error(context, why.text, -1);
    } else if (records >= 0) {
        sqlite3_result_int64(context, records);
    }
}

/* ---- the note ---- */

/* Keeps the largest lags, and one of each partition. */
static void count_call_note(sqlite3_context *context, int values_count,
                            sqlite3_value **values)
{
    struct records_count *count = sqlite3_user_data(context);
    struct str topic = count_topic_of(values[0]);
    struct count_lag lag = {.partition = sqlite3_value_int64(values[1]),
                            .offset = sqlite3_value_int64(values[2]),
                            .lag = sqlite3_value_int64(values[3])};
    struct count_lag *place = &count->lags[0];

    (void)values_count;
    sqlite3_result_int(context, 0);
    snprintf(lag.topic, sizeof(lag.topic), "%.*s", STR_ARG(topic));
    for (struct count_lag *at = place; at < count->lags + NOTE_LAGS_MAX; at++) {
        if (at->partition == lag.partition &&
            strcmp(at->topic, lag.topic) == 0) {
            place = at;
            break;
        }
        place = at->lag < place->lag ? at : place;
    }
    if (lag.lag >= NOTE_GAPS_MIN && lag.lag > place->lag) {
        *place = lag;
    }
}

/* A lag that cannot be read gets no note. */
static bool count_has_gaps(struct records_count *count,
                           const struct count_lag *lag)
{
    struct count_pass pass = {.batches_max = NOTE_BATCHES_MAX};
    struct count_partition *p = NULL;
    struct why why;
    int64_t gaps;
    enum err err;

    if (count_find_partition(count, str_of(lag->topic), lag->partition, &p,
                             &why) != ERR_NONE ||
        !str_is_null(p->log.view_of) || !count_is_allowed(count, p)) {
        return false;
    }
    pass.from = MAX(lag->offset, p->log.log_start);
    pass.to = MIN(lag->offset + lag->lag, p->log.stable_offset);
    err = pass.from < pass.to ? count_in_files(count, p, &pass, &why)
                              : ERR_NOT_FOUND;
    mem_free(pass.passed);
    gaps = pass.to - pass.from - pass.records;
    return !err && gaps >= NOTE_GAPS_MIN &&
           gaps >= (pass.to - pass.from) / NOTE_GAPS_SHARE;
}

bool records_count_note(struct records_count *count, struct why *note)
{
    for (size_t i = 0; !count->has_counted && i < NOTE_LAGS_MAX; i++) {
        const struct count_lag *lag = &count->lags[i];

        if (lag->lag > 0 && count_has_gaps(count, lag)) {
            (void)why_set(
                note, ERR_INVALID,
                "lag counts offsets, and in topic \"%s\" many of them "
                "are markers, aborted or compacted away; the SQL "
                "column lag_status.records counts only the records",
                lag->topic);
            return true;
        }
    }
    return false;
}

/* ---- life ---- */

struct records_count *records_count_open(struct sqlite3 *db,
                                         const struct records_options *options)
{
    struct records_count *count = MEM_NEW(struct records_count);

    count->options = *options;
    count->consumer.folder = options->data_folder;
    count->db = db;
    must(sqlite3_create_function(db, "live_records_from", 3,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, count,
                                 count_call, NULL, NULL) == SQLITE_OK);
    must(sqlite3_create_function(db, "live_note_lag", 4,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, count,
                                 count_call_note, NULL, NULL) == SQLITE_OK);
    return count;
}

void records_count_forget(struct records_count *count)
{
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&count->partitions, &at, &key, &value);) {
        struct count_partition *p = value;

        records_folder_fini(&p->folder);
        mem_free(p->points);
    }
    map_fini(&count->partitions);
    arena_reset(&count->arena);
    *count = (struct records_count){.options = count->options,
                                    .consumer = count->consumer,
                                    .db = count->db};
}

void records_count_close(struct records_count *count)
{
    if (count != NULL) {
        records_count_forget(count);
        records_consumer_fini(&count->consumer);
        mem_free(count);
    }
}
