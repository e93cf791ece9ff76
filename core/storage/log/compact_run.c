/* compact_run.c - reading, writing, on a disk thread. */
#include "storage/log/compact_run.h"

#include "storage/producer/aborted_set_core.h"
#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "storage/producer/producer_files_core.h"

enum {
    COMPACT_SLICE_BYTES = 1 << 20,     /* some milliseconds */
    COMPACT_ABORTED_OFFSETS = 1 << 16, /* whose aborts are in memory at once */
};

/* ---- the life of a run ---- */

/* Adds the producers of which memory has only uncommitted batches. */
static void compact_run_add_stored_producers(struct compact_run *run)
{
    const struct producer_entry *entry = NULL;
    struct producer_state stored;

    producer_state_init(&stored, INT64_MAX);
    (void)log_load_producers(run->log, run->end_offset, &stored);
    while ((entry = producer_state_next(&stored, entry)) != NULL) {
        struct producer_entry *known =
            producer_state_put(&run->producers, entry->producer_id);

        if (known->count == 0 && entry->count > 0) {
            known->batches[known->count++] = entry->batches[entry->count - 1];
        }
    }
    producer_state_fini(&stored);
}

/* Loads the last committed batch of each producer, whose header must stay in
 * the log: a new copy learns the producer from it, and later ones may be cut.
 */
static void compact_run_load_producers(struct compact_run *run)
{
    struct log_producers *producers = run->log->producers;
    int64_t committed = log_visible_end(run->log);
    char *bytes[2] = {NULL, NULL};
    size_t counts[2] = {0, 0};

    producer_state_init(&run->producers, INT64_MAX);
    if (producers == NULL) {
        return;
    }
    producers->save(producers, committed, &bytes[0], &counts[0], &bytes[1],
                    &counts[1]);
    if (bytes[0] != NULL) {
        enum err err = producer_files_decode_kafka(
            &run->producers, str_sub(bytes[0], counts[0]), 0);

        must(err == ERR_NONE);
    }
    mem_free(bytes[0]);
    mem_free(bytes[1]);
    if (!log_remembers_producers(run->log, committed)) {
        compact_run_add_stored_producers(run);
    }
}

struct compact_run *compact_run_open(struct log *log, uint32_t count,
                                     const struct compact_segment *sizes,
                                     int64_t from, int64_t wall_ms)
{
    struct compact_run *run = MEM_NEW(struct compact_run);
    const struct log_config *config = &log->config;

    run->log = log;
    run->rules = (struct compact_rules){
        .mapped_from = from,
        .mapped_end = from,
        .wall_ms = wall_ms,
        .stamp_ms = env_stamp_time(log->env, wall_ms),
        .keeps_expired = log->keeps_expired,
        .delete_retention_ms = config->delete_retention_ms};
    compact_map_init(&run->rules.map, config->compact_keys_max > 0
                                          ? (size_t)config->compact_keys_max
                                          : compact_map_keys_for(0));
    run->segment_bytes = config->segment_bytes;
    run->segment_index_bytes = config->segment_index_bytes;
    run->writer.index_interval_bytes = config->index_interval_bytes;
    run->reserve_bytes = config->reserve_bytes;
    run->count = count;
    run->end_offset = sizes[count - 1].end_offset;
    run->rules.last_offset = run->end_offset - 1;
    compact_run_load_producers(run);
    run->segments =
        (struct segment **)mem_alloc(count * sizeof(struct segment *));
    run->sizes = mem_alloc(count * sizeof(run->sizes[0]));
    for (uint32_t i = 0; i < count; i++) {
        segment_ref(log->segments[i]);
        run->segments[i] = log->segments[i];
        run->sizes[i] = sizes[i];
    }
    while (sizes[run->at].end_offset <= from) {
        run->at++;
    }
    return run;
}

/* The last one to know a segment closes its files, which takes long where they
 * were removed. */
static void compact_run_release(struct compact_run *run, uint32_t end)
{
    for (; run->released < end; run->released++) {
        segment_unref(run->segments[run->released]);
    }
}

static void compact_run_close_scan(struct compact_run *run)
{
    if (run->handle != NULL) {
        scan_fini(&run->scan);
        lazy_handle_unref(run->handle);
        run->handle = NULL;
    }
}

/* The new segment is not wanted. */
static void compact_run_drop_fresh(struct compact_run *run, bool removes_files)
{
    int64_t base;

    if (run->fresh != NULL) {
        base = run->fresh->base;
        segment_unref(run->fresh);
        run->fresh = NULL;
        if (removes_files && !run->decided) {
            compact_swap_forget(run->log->env->disk, run->log->folder, base);
        }
    }
}

void compact_run_close(struct compact_run *run, bool removes_files)
{
    compact_run_close_scan(run);
    compact_run_drop_fresh(run, removes_files);
    compact_run_release(run, run->count);
    compact_map_fini(&run->rules.map);
    producer_state_fini(&run->producers);
    aborted_list_fini(&run->aborted);
    arena_reset(&run->arena);
    mem_free(run->tail_marker);
    mem_free((void *)run->segments);
    mem_free(run->sizes);
    mem_free(run->bytes);
    compact_writer_fini(&run->writer);
    mem_free(run);
}

/* ---- reading ---- */

static enum err compact_run_open_scan(struct compact_run *run, struct why *why)
{
    struct segment *segment = run->segments[run->at];
    enum err err = log_take_segment(
        run->log, segment, run->sizes[run->at].end_offset, &run->handle, why);

    if (!err) {
        log_scan_init(run->log, &run->scan, run->handle, 0,
                      segment_bytes(segment));
        run->low = segment->base;
    }
    return err;
}

/* Unreadable records could have any key, so the log cannot be compacted. */
static enum err compact_run_damaged(struct compact_run *run, struct why *why)
{
    char what[sizeof(why->text)];

    memcpy(what, why->text, sizeof(what));
    return why_set(why, ERR_DAMAGED, "segment %lld, position %llu: %.200s",
                   (long long)run->segments[run->at]->base,
                   (unsigned long long)run->batch.position, what);
}

static enum err compact_run_load_aborted(struct compact_run *run, int64_t from,
                                         struct why *why)
{
    struct aborted_list *list = &run->aborted;
    int64_t to =
        from + MIN(run->end_offset - from, (int64_t)COMPACT_ABORTED_OFFSETS);
    enum err err;

    list->count = 0;
    err = log_find_aborted(run->log, from, to, list);
    run->aborted_from = from;
    run->aborted_to = err ? from : to;
    aborted_set_sort(list);
    /* A damaged index is rebuilt, so a later run may succeed. */
    return err ? why_set(why, err == ERR_DAMAGED ? ERR_LIMIT : err,
                         "cannot read its aborted transactions: %s",
                         err_text(err))
               : ERR_NONE;
}

/* Tells the rules about the transaction of the batch that was read. */
static enum err compact_run_find_outcome(struct compact_run *run,
                                         struct why *why)
{
    const struct batch_header *h = &run->batch.header;
    bool has_data = batch_is_transactional_data(h);
    enum err err = ERR_NONE;

    if (has_data && (h->base_offset < run->aborted_from ||
                     h->base_offset >= run->aborted_to)) {
        err = compact_run_load_aborted(run, h->base_offset, why);
    }
    run->rules.is_aborted =
        has_data &&
        aborted_set_find(&run->aborted, h->producer_id, h->base_offset) != NULL;
    run->rules.ends_batches =
        (h->attributes & BATCH_CONTROL) != 0 &&
        open_txns_find(&run->writer.ledger.open, h->producer_id) != NULL;
    return err;
}

/* The next batch of the segments below the place limit, into run->batch and
 * run->bytes. Errors: ERR_NOT_FOUND (the end), ERR_DAMAGED, ERR_DISK,
 * ERR_LIMIT. */
static enum err compact_run_read(struct compact_run *run, uint32_t limit,
                                 struct why *why)
{
    const struct batch_header *h = &run->batch.header;
    enum err err = ERR_NOT_FOUND;

    while (err == ERR_NOT_FOUND && run->at < limit) {
        err = run->handle == NULL ? compact_run_open_scan(run, why) : ERR_NONE;
        if (err) {
            return err;
        }
        err = scan_next_in(&run->scan, run->low, run->sizes[run->at].end_offset,
                           &run->batch, why);
        if (err == ERR_NOT_FOUND) {
            compact_run_close_scan(run);
            run->at++;
        }
    }
    if (err == ERR_CORRUPT || err == ERR_TORN) {
        (void)log_found_damage(run->log, run->segments[run->at], &run->scan,
                               run->low, run->sizes[run->at].end_offset,
                               why->text);
        return compact_run_damaged(run, why);
    }
    if (err) {
        return err;
    }
    run->low = batch_last_offset(h) + 1;
    if ((size_t)h->bytes > run->capacity) {
        run->capacity = (size_t)h->bytes;
        mem_free(run->bytes);
        run->bytes = mem_alloc(run->capacity);
    }
    err = scan_load(&run->scan, &run->batch, run->bytes, why);
    return err ? err : compact_run_find_outcome(run, why);
}

/* An err of the pure part: the records cannot be read. */
static enum err compact_run_unreadable(struct compact_run *run, enum err err,
                                       struct why *why)
{
    if (!err) {
        return ERR_NONE;
    }
    (void)why_set(why, err, "records cannot be read: %s", err_text(err));
    return compact_run_damaged(run, why);
}

enum err compact_run_map(struct compact_run *run, bool *done, struct why *why)
{
    uint64_t bytes = 0;
    enum err err = ERR_NONE;

    *done = false;
    while (!err && !*done && bytes < COMPACT_SLICE_BYTES) {
        err = compact_run_read(run, run->count, why);
        if (err == ERR_NOT_FOUND) {
            run->rules.mapped_end = run->end_offset;
            *done = true;
            err = ERR_NONE;
        } else if (!err) {
            bytes += (uint32_t)run->batch.header.bytes;
            err = compact_run_unreadable(run,
                                         compact_note(&run->rules, run->bytes,
                                                      &run->batch.header,
                                                      &run->arena, done),
                                         why);
            arena_reset(&run->arena);
        }
    }
    if (*done) {
        compact_run_close_scan(run);
    }
    return err;
}

/* ---- writing ---- */

static enum err compact_run_put(struct compact_run *run, const void *batch,
                                size_t bytes, struct why *why)
{
    run->has_tail = false;
    return compact_writer_put(&run->writer, run->fresh, batch, bytes, why);
}

/* The header of the batch stays; there may have been no more before. */
static enum err compact_run_put_header(struct compact_run *run,
                                       const struct batch_header *h,
                                       struct why *why)
{
    uint8_t header[BATCH_HEADER_BYTES];

    run->changed = run->changed || h->record_count > 0;
    compact_header(h, header);
    return compact_run_put(run, header, sizeof(header), why);
}

/* Whether the producer has no committed batch after this one. */
static bool compact_run_is_last_of(const struct compact_run *run,
                                   const struct batch_header *h)
{
    const struct producer_entry *entry =
        h->producer_id < 0
            ? NULL
            : producer_state_find(&run->producers, h->producer_id);

    return entry != NULL && entry->count > 0 &&
           entry->batches[entry->count - 1].last_offset == batch_last_offset(h);
}

/* No record of the batch is left. Its header stays if nothing comes behind it.
 */
static enum err compact_run_leave_out(struct compact_run *run,
                                      const struct batch_header *h,
                                      struct why *why)
{
    run->changed = run->changed || run->has_tail;
    if ((h->attributes & BATCH_CONTROL) != 0) {
        run->tail_marker = mem_realloc(run->tail_marker, (size_t)h->bytes);
        memcpy(run->tail_marker, run->bytes, (size_t)h->bytes);
    } else if (compact_run_is_last_of(run, h)) {
        return compact_run_put_header(run, h, why);
    }
    run->tail = *h;
    run->has_tail = true;
    return ERR_NONE;
}

/* Copies, shortens or leaves out the batch that was read. */
static enum err compact_run_write(struct compact_run *run, struct why *why)
{
    const struct batch_header *h = &run->batch.header;
    enum compact_fate fate = COMPACT_AS_IS;
    struct str out;
    enum err err = compact_run_unreadable(
        run,
        compact_batch(&run->rules, run->bytes, h, &run->arena, &fate, &out),
        why);

    if (!err && fate != COMPACT_AS_IS &&
        compact_is_past_horizon(&run->rules, h)) {
        run->purged_end = batch_last_offset(h) + 1;
    }
    if (!err && fate == COMPACT_NONE) {
        err = compact_run_leave_out(run, h, why);
    } else if (!err) {
        run->changed = run->changed || run->has_tail || fate == COMPACT_LESS;
        err = fate == COMPACT_LESS
                  ? compact_run_put(run, out.ptr, out.len, why)
                  : compact_run_put(run, run->bytes, (size_t)h->bytes, why);
    }
    arena_reset(&run->arena);
    return err;
}

/* Whether the disk has room for a copy of the next segment. */
static enum err compact_run_room(const struct compact_run *run, uint32_t next,
                                 struct why *why)
{
    const char *folder = run->log->folder;

    return disk_free_bytes(run->log->env->disk, folder) <
                   (uint64_t)run->reserve_bytes + run->sizes[next].bytes
               ? why_set(why, ERR_FULL, "\"%s\" has no room for a segment",
                         folder)
               : ERR_NONE;
}

/* Makes a new segment, for a group of one so far. */
static enum err compact_run_begin(struct compact_run *run, struct why *why)
{
    int64_t base = run->segments[run->first]->base;
    enum err err = compact_run_room(run, run->first, why);

    run->group = 1;
    run->at = run->first;
    run->has_tail = false;
    run->changed = false;
    run->decided = false;
    run->swapped = false;
    compact_swap_forget(run->log->env->disk, run->log->folder, base);
    return err ? err
               : segment_create_beside(run->log->env->disk, run->log->folder,
                                       base, &run->fresh, why);
}

/* Takes the next segment into the group, if there is room. */
static bool compact_run_grow(struct compact_run *run)
{
    uint32_t next = run->first + run->group;
    const struct compact_group group = {
        .base = run->fresh->base,
        .count = run->group,
        .bytes = segment_bytes(run->fresh) + run->writer.bytes,
        .index_bytes = (uint64_t)index_count(&run->fresh->times) *
                       index_entry_bytes(INDEX_TIMES),
        .bytes_max = (uint64_t)run->segment_bytes,
        .index_bytes_max = (uint64_t)run->segment_index_bytes};

    if (next == run->count || run->sizes[next].base >= run->rules.mapped_end ||
        !compact_fits(&group, &run->sizes[next]) ||
        compact_run_room(run, next, NULL)) {
        return false;
    }
    run->group++;
    run->changed = true;
    return true;
}

/* The new segment is complete; one that is as the old one was is not wanted. */
static enum err compact_run_end(struct compact_run *run, struct why *why)
{
    enum err err = ERR_NONE;

    if (run->has_tail && (run->tail.attributes & BATCH_CONTROL) != 0) {
        err = compact_run_put(run, run->tail_marker, (size_t)run->tail.bytes,
                              why);
    } else if (run->has_tail) {
        err = compact_run_put_header(run, &run->tail, why);
    }
    if (!err && run->changed) {
        err = compact_writer_seal(&run->writer, run->fresh, why);
    }
    run->writer.bytes = 0;
    if (!err && (!run->changed || segment_bytes(run->fresh) == 0)) {
        compact_run_drop_fresh(run, true);
    }
    return err;
}

enum err compact_run_copy(struct compact_run *run, bool *done, struct why *why)
{
    uint64_t bytes = 0;
    enum err err = ERR_NONE;

    *done = false;
    compact_run_release(run, run->first);
    if (run->fresh == NULL) {
        err = compact_run_begin(run, why);
    }
    while (!err && !*done && bytes < COMPACT_SLICE_BYTES) {
        err = compact_run_read(run, run->first + run->group, why);
        if (!err) {
            bytes += (uint32_t)run->batch.header.bytes;
            err = compact_run_write(run, why);
        } else if (err == ERR_NOT_FOUND) {
            *done = !compact_run_grow(run);
            err = ERR_NONE;
        }
    }
    return !err && *done ? compact_run_end(run, why) : err;
}

enum err compact_run_swap(struct compact_run *run, struct why *why)
{
    const struct compact_swap swap = {.fresh = &run->fresh,
                                      .fresh_count = 1,
                                      .old = run->segments + run->first,
                                      .old_count = run->group};
    enum err err = ERR_NONE;

    if (!run->decided) {
        err = log_raise_purged(run->log, run->purged_end, why);
    }
    err = err ? err : compact_swap(&swap, &run->decided, why);
    run->swapped = !err;
    return err;
}

bool compact_run_next(struct compact_run *run)
{
    run->first += run->group;
    run->group = 0;
    return run->first < run->count &&
           run->sizes[run->first].base < run->rules.mapped_end;
}
