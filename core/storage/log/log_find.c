/* log_find.c - searches by time, and for the last record that consumers get.
 *
 * As in Kafka, a search by time can find a marker. */
#include "storage/log/log_private.h"

#include "storage/producer/aborted_set_core.h"
#include "base/arena.h"
#include "base/mem.h"
#include "storage/log/log_txn.h"
#include "storage/files/scan.h"
#include "storage/log/log_job.h"

enum { LOG_FIND_PAYLOAD_MAX = 256 << 20 };

/* What is looked for in a segment: the first record at or after time. */
struct log_find {
    struct log *log;
    struct view_list *list; /* NULL: the log is closed */
    int64_t start_offset;
    struct view_mark visible;
    int64_t time;
    int64_t low; /* behind the good batch before the one that was found */
    struct log_found *out;
};

/* The first record of the batch that fits. A batch that does not unpack counts
 * as one record with its largest time. */
static bool log_find_record(const struct log_find *find, struct scan *scan,
                            const struct scan_batch *batch)
{
    const struct batch_header *h = &batch->header;
    uint8_t *bytes = mem_alloc((size_t)h->bytes);
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload = STR_NULL;
    bool found = false;
    enum err err = scan_load(scan, batch, bytes, NULL);

    if (!err) {
        err = batch_payload(bytes, h, LOG_FIND_PAYLOAD_MAX, &arena, &payload);
    }
    if (err) {
        *find->out = (struct log_found){h->base_offset, h->max_timestamp,
                                        h->leader_epoch};
        found = true;
    } else {
        record_iter_init(&iter, h, payload);
        while (!found && record_iter_next(&iter, &record)) {
            int64_t offset = h->base_offset + record.offset_delta;
            int64_t time = record_timestamp(h, &record);

            if (time >= find->time && offset >= find->start_offset) {
                *find->out = (struct log_found){offset, time, h->leader_epoch};
                found = true;
            }
        }
    }
    arena_reset(&arena);
    mem_free(bytes);
    return found;
}

/* Where to begin: at the batch of the last time entry not above time, since all
 * earlier batches are older. An entry that disagrees with its batch is ignored.
 */
static struct segment_spot log_find_from(struct segment *segment,
                                         struct scan *scan, int64_t time)
{
    struct segment_spot spot;
    struct index_entry entry;
    struct scan_batch batch;
    bool found = false;

    if (!index_floor(&segment->times, time, &entry, &found, NULL) && found &&
        !segment_find(segment, entry.value, scan->end, &spot, NULL)) {
        scan->position = spot.position;
        if (scan_next(scan, &batch, NULL) == ERR_NONE &&
            batch.header.max_timestamp == entry.key &&
            batch_last_offset(&batch.header) == entry.value) {
            return spot;
        }
    }
    return (struct segment_spot){.base_offset = segment->base};
}

/* Begins a scan of the visible bytes of the list's segment `at`. */
static enum err log_find_open(const struct log_find *find, uint32_t at,
                              struct lazy_handle **handle, struct scan *scan,
                              struct why *why)
{
    uint64_t limit = 0;
    enum err err = log_limit(find->log, find->list, at, find->visible, &limit);

    if (err) {
        return why_set(why, ERR_DISK, "cannot read offset %lld: %s",
                       (long long)find->visible.offset, err_text(err));
    }
    err =
        log_take_segment(find->log, find->list->segments[at],
                         log_high(find->list, at, find->visible), handle, why);
    if (!err) {
        log_scan_init(find->log, scan, *handle, 0, limit);
    }
    return err;
}

static enum err log_find_in(struct log_find *find, uint32_t at, bool *found,
                            struct why *why)
{
    struct segment *segment = find->list->segments[at];
    int64_t high = log_high(find->list, at, find->visible);
    struct lazy_handle *handle = NULL;
    struct segment_spot from;
    struct scan scan;
    int64_t low;
    enum err err = log_find_open(find, at, &handle, &scan, why);

    if (err) {
        return err == ERR_DAMAGED ? ERR_NONE : err;
    }
    from = log_find_from(segment, &scan, find->time);
    scan.position = from.position;
    low = from.base_offset;
    while (!*found) {
        struct scan_batch batch;

        find->low = low;
        err = log_scan_next(find->log, segment, &scan, &low, high, &batch, why);
        if (err) {
            break;
        }
        if (batch.header.max_timestamp >= find->time &&
            batch_last_offset(&batch.header) >= find->start_offset) {
            *found = log_find_record(find, &scan, &batch);
        }
    }
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return err == ERR_DISK ? err : ERR_NONE;
}

/* The record may be in a damaged range right before the one that was found, or
 * at the log's end if none was. */
static enum err log_find_check(const struct log_find *find, bool found,
                               struct why *why)
{
    int64_t to = found ? find->out->offset : find->visible.offset;
    struct log_damage damage;

    if (!log_damage_in(find->log, (found ? find->low : to) - 1, to, &damage)) {
        return ERR_NONE;
    }
    *find->out = (struct log_found){-1, -1, -1};
    return why_set(why, ERR_DAMAGED, "offsets %lld to %lld are damaged",
                   (long long)damage.from, (long long)damage.to - 1);
}

static enum err log_find_local_time(struct log *log, int64_t timestamp_ms,
                                    struct log_found *out, struct why *why)
{
    struct view_mark visible;
    struct view_list *list = view_take_at(&log->view, &visible);
    struct log_find find = {.log = log,
                            .list = list,
                            .start_offset = log_local_start(log),
                            .visible = visible,
                            .time = timestamp_ms,
                            .out = out};
    bool found = false;
    enum err err = ERR_NONE;

    *out = (struct log_found){-1, -1, -1};
    for (uint32_t i = 0; list != NULL && !err && !found && i < list->count;
         i++) {
        struct segment *segment = list->segments[i];

        if (segment->base <= find.visible.base &&
            atomic_load(&segment->max_timestamp) >= timestamp_ms) {
            err = log_find_in(&find, i, &found, why);
        }
    }
    view_list_unref(list);
    err = err ? err : log_find_check(&find, found, why);
    return err == ERR_LIMIT ? ERR_DISK : err;
}

/* The largest timestamp of the visible records of the list's segment `at`. */
static enum err log_find_largest(const struct log_find *find, uint32_t at,
                                 int64_t *time, struct why *why)
{
    struct segment *segment = find->list->segments[at];
    int64_t high = log_high(find->list, at, find->visible);
    int64_t low = segment->base;
    struct lazy_handle *handle = NULL;
    struct scan_batch batch;
    struct scan scan;
    enum err err;

    *time = atomic_load(&segment->max_timestamp);
    if (atomic_load(&segment->max_timestamp_offset) < find->visible.offset) {
        return ERR_NONE;
    }
    *time = -1;
    err = log_find_open(find, at, &handle, &scan, why);
    if (err) {
        return err;
    }
    while ((err = log_scan_next(find->log, segment, &scan, &low, high, &batch,
                                why)) == ERR_NONE) {
        *time = MAX(*time, batch.header.max_timestamp);
    }
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return err == ERR_DISK ? err : ERR_NONE;
}

static enum err log_find_local_max(struct log *log, struct log_found *out,
                                   struct why *why)
{
    struct view_mark visible;
    struct view_list *list = view_take_at(&log->view, &visible);
    struct log_find find = {.log = log,
                            .list = list,
                            .start_offset = log_local_start(log),
                            .visible = visible,
                            .time = -1,
                            .out = out};
    uint32_t where = 0;
    bool found = false;
    enum err err = ERR_NONE;

    *out = (struct log_found){-1, -1, -1};
    for (uint32_t i = 0; list != NULL && !err && i < list->count; i++) {
        int64_t time = -1;

        if (list->segments[i]->base > find.visible.base) {
            break;
        }
        err = log_find_largest(&find, i, &time, why);
        if (time > find.time) {
            find.time = time;
            where = i;
        }
    }
    if (!err && find.time >= 0) {
        err = log_find_in(&find, where, &found, why);
    }
    view_list_unref(list);
    if (!err) { /* the newest record is most likely the last one */
        err = log_find_check(&find, false, why);
    }
    if (!err && find.time >= 0 && !found && log_is_damaged(log)) {
        err = why_set(why, ERR_DAMAGED, "the newest record is damaged");
    }
    return err == ERR_LIMIT ? ERR_DISK : err;
}

/* ---- both tiers ---- */

/* Searches a verified block of the store. */
static bool log_find_in_block(const struct log_find *find,
                              const struct log_range *range)
{
    const struct lazy_handle *handle = range->pin;
    struct scan_batch batch;
    struct scan scan;
    bool found = false;

    scan_init(&scan, handle->file, range->position,
              range->position + range->bytes);
    scan.headers_only = true;
    while (!found && !scan_next(&scan, &batch, NULL)) {
        found = batch.header.max_timestamp >= find->time &&
                log_find_record(find, &scan, &batch);
    }
    scan_fini(&scan);
    return found;
}

/* Searches the objects from *offset to the local start. After an error,
 * *offset is where to go on. */
static enum err log_find_stored_time(struct log *log, int64_t timestamp_ms,
                                     int64_t *offset, struct log_found *out,
                                     struct why *why)
{
    struct log_find find = {.time = timestamp_ms, .out = out};
    struct log_range range = {.fd = -1};
    struct log_tier_read read = {.offset = *offset,
                                 .time_ms = MAX(timestamp_ms, 0),
                                 .max_bytes = UINT32_MAX,
                                 .range = &range};
    bool found = false;

    *out = (struct log_found){-1, -1, -1};
    while (!found && (find.start_offset = log_history_start(log)) >= 0) {
        enum err err;

        read.offset = MAX(read.offset, find.start_offset);
        if (read.offset >= log_local_start(log)) {
            break;
        }
        err = log_read_store(log, &read);
        if (!err) {
            found = log_find_in_block(&find, &range);
            read.offset = range.end_offset;
            log_range_unpin(&range);
        } else if (err != ERR_NOT_FOUND) {
            *offset = read.offset;
            return why_set(why, err == ERR_OFFSET_OUT_OF_RANGE ? ERR_DISK : err,
                           "could not read offset %lld from the store",
                           (long long)read.offset);
        }
    }
    return ERR_NONE;
}

/* Repeats the search if segments have gone meanwhile, whose records it may have
 * missed in both tiers. */
static enum err log_resume_time(struct log *log, struct log_time_search *search,
                                struct why *why)
{
    struct log_found *out = &search->found;
    int64_t local_start;
    enum err err;

    do {
        local_start = log_local_start(log);
        err = log_find_stored_time(log, search->timestamp_ms, &search->offset,
                                   out, why);
        if (!err && out->offset < 0) {
            err = log_find_local_time(log, search->timestamp_ms, out, why);
        }
    } while (local_start != log_local_start(log) &&
             log_history_start(log) >= 0);
    return err;
}

static void log_note_newest(void *newest_ms, const struct log_object *object)
{
    if (object->oldest_at_ms >= 0) {
        *(int64_t *)newest_ms =
            MAX(*(int64_t *)newest_ms, object->newest_at_ms);
    }
}

/* The first search finds the rows' newest time, unless a trim has deleted that
 * record. Then further searches bisect the times. */
static enum err log_resume_max(struct log *log, struct log_time_search *search,
                               struct why *why)
{
    enum err err = ERR_NONE;

    if (!search->has_bounds) {
        err = log_find_local_max(log, &search->found, why);
        search->has_bounds = !err;
        search->below_ms = MAX(search->found.timestamp_ms, 0) - 1;
        search->newest_ms = -1;
        log_each_object(log, 0, log_local_start(log), log_note_newest,
                        &search->newest_ms);
        search->probe_ms = search->newest_ms;
    }
    while (!err && search->below_ms < search->newest_ms) {
        struct log_found stored;

        err = log_find_stored_time(log, search->probe_ms, &search->offset,
                                   &stored, why);
        if (err) {
            break;
        }
        if (stored.offset >= 0) {
            search->found = stored;
            search->below_ms = stored.timestamp_ms;
        } else {
            search->newest_ms = search->probe_ms - 1;
        }
        search->offset = 0;
        search->probe_ms = search->newest_ms -
                           (search->newest_ms - MAX(search->below_ms, 0)) / 2;
    }
    return err;
}

enum err log_find_resume(struct log *log, struct log_time_search *search,
                         struct why *why)
{
    return search->timestamp_ms == LOG_MAX_TIMESTAMP
               ? log_resume_max(log, search, why)
               : log_resume_time(log, search, why);
}

enum err log_find_time(struct log *log, int64_t timestamp_ms,
                       struct log_found *out, struct why *why)
{
    struct log_time_search search = {.timestamp_ms = timestamp_ms};
    enum err err = log_resume_time(log, &search, why);

    *out = search.found;
    return err;
}

enum err log_find_max_timestamp(struct log *log, struct log_found *out,
                                struct why *why)
{
    struct log_time_search search = {.timestamp_ms = LOG_MAX_TIMESTAMP};
    enum err err = log_resume_max(log, &search, why);

    *out = err ? (struct log_found){-1, -1, -1} : search.found;
    return err;
}

/* ---- the last record ---- */

/* A search backwards, from one index entry to the one before. */
struct log_back {
    struct log *log;
    struct view_list *list;
    struct log_hidden hidden;
    int32_t batches_left;
};

static bool log_is_hidden(const struct aborted_list *aborted,
                          const struct batch_header *batch)
{
    return batch->record_count == 0 ||
           (batch->attributes & BATCH_CONTROL) != 0 ||
           aborted_set_find(aborted, batch->producer_id, batch->base_offset);
}

/* Reads the headers from the scan's position up to the hidden offsets, and adds
 * those that are hidden too. low: the scan has all batches from there on. */
static enum err log_back_scan(struct log_back *back, struct scan *scan,
                              int64_t low)
{
    int64_t end = back->hidden.from;
    int64_t from = low;
    struct aborted_list aborted = {0};
    enum err err = log_find_aborted(back->log, low, end, &aborted);

    aborted_set_sort(&aborted);
    for (int64_t next = 0; !err && next < end; back->batches_left--) {
        struct scan_batch batch;

        err = scan_next(scan, &batch, NULL);
        next = err ? end : batch_last_offset(&batch.header) + 1;
        if (!err && batch.header.base_offset < end && next > low &&
            !log_is_hidden(&aborted, &batch.header)) {
            from = MIN(next, end);
            back->hidden.is_whole = true;
        }
    }
    aborted_list_fini(&aborted);
    if (err && err != ERR_NOT_FOUND) {
        back->hidden.is_whole = false;
        return err;
    }
    back->hidden.from = from;
    return ERR_NONE;
}

static enum err log_back_step(struct log_back *back)
{
    int64_t last = back->hidden.from - 1;
    struct segment *segment =
        back->list->segments[view_list_floor(back->list, last)];
    uint64_t bytes = segment_bytes(segment);
    struct lazy_handle *handle = NULL;
    struct index_entry entry = {0};
    struct scan scan;
    enum err err = segment->base > last
                       ? ERR_DAMAGED
                       : segment_floor(segment, last, bytes, &entry);

    err = err ? err : segment_take(segment, &handle, NULL);
    if (err) {
        return err;
    }
    log_scan_init(back->log, &scan, handle, (uint64_t)entry.value, bytes);
    scan.headers_only = true;
    scan.skims = true;
    err = log_back_scan(back, &scan,
                        entry.value == 0 ? segment->base : entry.key);
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return err;
}

/* An object knows only its last record, so any offset below that counts as
 * visible. */
static void log_back_object(struct log_back *back)
{
    struct log_hidden *hidden = &back->hidden;
    struct log_object object;

    back->batches_left--;
    hidden->is_whole = true;
    if (log_find_object(back->log, hidden->from - 1, &object)) {
        hidden->from = MIN(hidden->from, object.records_end);
        hidden->is_whole = hidden->from > object.first_offset;
    }
}

struct log_hidden log_find_hidden(struct log *log, int64_t end,
                                  struct log_hidden known, int32_t batches_max)
{
    int64_t start = log_start_offset(log);
    struct log_back back = {.log = log,
                            .list = view_take(&log->view),
                            .hidden = {.from = end, .to = end},
                            .batches_left = batches_max};
    struct log_hidden *hidden = &back.hidden;

    while (back.list != NULL && !hidden->is_whole && back.batches_left > 0) {
        if (hidden->from > known.from && hidden->from <= known.to) {
            hidden->from = known.from;
        }
        if (hidden->from <= start) {
            hidden->is_whole = true;
        } else if (hidden->from <= log_local_start(log)) {
            log_back_object(&back);
        } else if (log_damage_in(log, hidden->from - 1, hidden->from, NULL) ||
                   log_back_step(&back)) {
            break;
        }
    }
    view_list_unref(back.list);
    hidden->from = MIN(MAX(hidden->from, start), end);
    return *hidden;
}
