/* log_compact_test.c - a log that is compacted while it is read, written, cut,
 * closed and killed. */
#include "base/trace.h"
#include "lib/fault.h"
#include "storage/offline/dump.h"
#include "storage/log/log_private.h"
#include "storage/files/names.h"
#include "storage/log/compact_turn.h"
#include "unit/storage/log/one_log.h"

enum { KEYS = 10, HOUR_MS = 3600000 };

/* Batches are small enough for several in a segment. */
static void keys_config(struct one_log *one)
{
    one->config.segment_bytes = 1000;
    one->config.index_interval_bytes = 200;
    one->config.compact = true;
    one->config.retain = false;
    one->config.delete_retention_ms = HOUR_MS;
    one->config.compaction_lag_ms_max = INT64_MAX;
    one->config.dirty_millionths_min = 0;
}

static void keys_begin(struct one_log *one)
{
    one_init(one, 1);
    keys_config(one);
    one_open(one, false);
}

/* Waits for the disk. value: 0: a tombstone. producer_id: 0: none. */
static int64_t put_as(struct one_log *one, int key, int value,
                      int64_t producer_id, int32_t sequence)
{
    struct one_append *a = ARENA_NEW(&one->arena, struct one_append);
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    char texts[2][16];
    struct str batch;

    if (producer_id > 0) {
        options.producer_id = producer_id;
        options.producer_epoch = 0;
        options.base_sequence = sequence;
    }
    (void)snprintf(texts[0], sizeof(texts[0]), "%d", key);
    (void)snprintf(texts[1], sizeof(texts[1]), "%d", value);
    batch_builder_init(&builder, &one->arena, &options, 256);
    batch_builder_add(&builder,
                      &(struct batch_record){
                          .timestamp = env_wall_ms(simenv_env(one->simenv)),
                          .key = str_of(texts[0]),
                          .value = value == 0 ? STR_NULL : str_of(texts[1])});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    *a = (struct one_append){
        .one = one,
        .append = {.batch = (uint8_t *)(uintptr_t)batch.ptr,
                   .bytes = (uint32_t)batch.len,
                   .leader_epoch = MAX(0, log_last_epoch(one->log)),
                   .from_client = producer_id > 0,
                   .done = one_append_done}};
    simenv_run(one->simenv, one_do_append, a);
    assert_true(a->done);
    assert_int_equal(a->err, ERR_NONE);
    for (int i = 0;
         i < 100 && log_flushed_end(one->log) <= a->append.last_offset; i++) {
        one_settle(one);
    }
    return a->append.base_offset;
}

static int64_t put(struct one_log *one, int key, int value)
{
    return put_as(one, key, value, 0, 0);
}

/* Writes each key so many times, values count up from first. */
static void fill(struct one_log *one, int first, int times)
{
    for (int i = 0; i < times * KEYS; i++) {
        (void)put(one, i % KEYS, first + i / KEYS);
    }
    /* The flushed point lies in the last segment a second later. */
    simclock_run_for_ms(&one->clock, 3000);
    one_show(one);
}

static void do_compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

static void compact(struct one_log *one)
{
    simenv_run(one->simenv, do_compact, one);
    simclock_run_for_ms(&one->clock, 5000);
}

/* The result of reading the whole log. */
struct seen {
    int values[KEYS]; /* 0: none */
    int tombstones;
    int records;
    int empty; /* batches */
    int64_t end;
};

static struct seen look(struct one_log *one)
{
    struct arena arena = {0};
    struct seen seen = {.end = log_local_start(one->log)};
    size_t bytes = 0;
    uint8_t *all = one_read(one, seen.end, 400, &bytes);
    struct batch_header h;

    for (size_t at = 0; at < bytes; at += (uint32_t)h.bytes) {
        struct record_iter iter;
        struct record record;
        struct str payload;

        assert_int_equal(batch_parse(all + at, bytes - at, &h), ERR_NONE);
        assert_true(h.base_offset >= seen.end);
        seen.end = batch_last_offset(&h) + 1;
        seen.empty += h.record_count == 0;
        assert_int_equal(batch_payload(all + at, &h, 1 << 20, &arena, &payload),
                         ERR_NONE);
        record_iter_init(&iter, &h, payload);
        while (record_iter_next(&iter, &record)) {
            int64_t key = -1;
            int64_t value = 0;

            assert_true(str_to_i64(record.key, &key));
            if (record.value.ptr != NULL) {
                assert_true(str_to_i64(record.value, &value));
            }
            seen.tombstones += record.value.ptr == NULL;
            seen.records++;
            seen.values[key] = (int)value;
        }
        assert_int_equal(record_iter_finish(&iter), ERR_NONE);
    }
    arena_reset(&arena);
    mem_free(all);
    return seen;
}

static void no_problem(void *arg, const struct dump_event *event)
{
    (void)arg;
    /* Kafka's state of producers is not synced. */
    if (event->kind == DUMP_PROBLEM &&
        (event->file == NULL ||
         !names_ends_with(event->file, NAMES_SNAPSHOT))) {
        fail_msg("%s at %lld: %s", event->file == NULL ? "" : event->file,
                 (long long)event->offset, event->text);
    }
}

/* Runs `log check`; gives its counts. */
static struct dump_counts check_files(struct one_log *one)
{
    struct dump_options options = {.each = no_problem};
    struct dump_counts counts;

    assert_int_equal(
        dump_folder(one->disk, ONE_FOLDER, &options, &counts, &one->why),
        ERR_NONE);
    return counts;
}

static void empty_seen(void *arg, const struct dump_event *event)
{
    *(int *)arg += event->kind == DUMP_BATCH && event->batch->record_count == 0;
}

/* Batches on the disk without records. */
static int count_empty(struct one_log *one)
{
    int count = 0;
    struct dump_options options = {.each = empty_seen, .arg = &count};
    struct dump_counts counts;

    assert_int_equal(
        dump_folder(one->disk, ONE_FOLDER, &options, &counts, &one->why),
        ERR_NONE);
    return count;
}

static void name_seen(void *arg, const char *name, bool is_folder)
{
    int *count = arg;

    (void)is_folder;
    *count += names_ends_with(name, NAMES_CLEANED) ||
              names_ends_with(name, NAMES_SWAP);
}

/* Files that are only there during a run. */
static int count_unfinished(struct one_log *one)
{
    int count = 0;

    assert_int_equal(disk_list(one->disk, ONE_FOLDER, name_seen, &count, NULL),
                     ERR_NONE);
    return count;
}

static void log_compact_keeps_the_latest_of_each_key(void **state)
{
    struct one_log one;
    struct seen before;
    struct seen after;
    uint64_t bytes;

    keys_begin(&one);
    fill(&one, 1, 20);
    before = look(&one);
    bytes = log_bytes(one.log);
    compact(&one);
    after = look(&one);
    assert_memory_equal(after.values, before.values, sizeof(after.values));
    assert_int_equal(before.records, 20 * KEYS);
    assert_true(after.records < 3 * KEYS); /* the active segment has some */
    assert_int_equal(after.end, before.end);
    assert_int_equal(log_local_start(one.log), 0);
    assert_true(log_bytes(one.log) < bytes / 5);
    assert_int_equal(check_files(&one).segments, 2);
    for (int clean = 0; clean < 2; clean++) {
        if (clean) {
            one_close(&one);
        } else {
            one_kill(&one);
        }
        one_open(&one, clean);
        assert_int_equal(one.report.damaged_offset, -1);
        one_show(&one);
        after = look(&one);
        assert_memory_equal(after.values, before.values, sizeof(after.values));
        assert_int_equal(after.end, before.end);
    }
    one_close(&one);
    one_fini(&one);
}

/* A run takes no longer than is needed, and none that changes nothing. */
static void log_compact_waits_for_the_dirty_ratio(void **state)
{
    struct one_log one;
    uint64_t bytes;

    keys_begin(&one);
    one.config.dirty_millionths_min = 500000;
    simenv_run(one.simenv, do_compact, &one);
    fill(&one, 1, 10);
    log_configure(one.log, &one.config);
    compact(&one);
    bytes = log_bytes(one.log);
    assert_true(bytes < 2000);
    /* Known after a restart, too. */
    one_close(&one);
    one_open(&one, true);
    fill(&one, 50, 1);
    bytes = log_bytes(one.log);
    compact(&one);
    assert_int_equal(log_bytes(one.log), bytes);
    fill(&one, 100, 3);
    bytes = log_bytes(one.log);
    compact(&one);
    assert_true(log_bytes(one.log) < bytes);
    one_close(&one);
    one_fini(&one);
}

static void log_compact_lets_tombstones_go_in_time(void **state)
{
    struct one_log one;

    keys_begin(&one);
    fill(&one, 1, 3);
    (void)put(&one, 0, 0);
    fill(&one, 10, 0);
    for (int i = 0; i < 30; i++) {
        (void)put(&one, 1, 100 + i);
    }
    fill(&one, 10, 0);
    compact(&one);
    assert_int_equal(look(&one).tombstones, 1);
    assert_int_equal(look(&one).values[0], 0);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 30; i++) {
            (void)put(&one, 1, 200 + i);
        }
        fill(&one, 10, 0);
        compact(&one);
        assert_int_equal(look(&one).tombstones, round == 0);
        simclock_run_for_ms(&one.clock, 2 * HOUR_MS);
    }
    assert_int_equal(look(&one).values[0], 0);
    assert_int_equal(look(&one).values[2], 3);
    one_close(&one);
    one_fini(&one);
}

static void log_compact_needs_memory_for_some_keys_only(void **state)
{
    struct one_log one;
    struct seen before;
    struct seen after;

    one_init(&one, 1);
    keys_config(&one);
    one.config.compact_keys_max = 3;
    one_open(&one, false);
    fill(&one, 1, 8);
    before = look(&one);
    compact(&one);
    simclock_run_for_ms(&one.clock, 60000);
    after = look(&one);
    assert_memory_equal(after.values, before.values, sizeof(after.values));
    assert_true(after.records < 3 * KEYS);
    (void)check_files(&one);
    one_close(&one);
    one_fini(&one);
}

/* A reader that has a range reads on in the old file. */
static void log_compact_leaves_readers_what_they_have(void **state)
{
    struct one_log one;
    struct log_range range;
    struct batch_header h;
    uint8_t bytes[4000];

    keys_begin(&one);
    fill(&one, 1, 20);
    assert_int_equal(log_read(one.log, 5, sizeof(bytes), true, &range),
                     ERR_NONE);
    compact(&one);
    assert_true(range.bytes <= sizeof(bytes));
    assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
    assert_int_equal(batch_parse(bytes, range.bytes, &h), ERR_NONE);
    assert_int_equal(h.base_offset, 5);
    log_range_unpin(&range);
    /* A read at a removed offset gives the next one that is left. */
    assert_int_equal(log_read(one.log, 5, sizeof(bytes), true, &range),
                     ERR_NONE);
    assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
    assert_int_equal(batch_parse(bytes, range.bytes, &h), ERR_NONE);
    assert_true(h.base_offset > 5);
    log_range_unpin(&range);
    one_close(&one);
    one_fini(&one);
}

/* Another thread may use the old segments for long. If it opened their files by
 * name, it would get those of the new segment. */
static void log_compact_keeps_old_files_open(void **state)
{
    struct one_log one;
    struct segment_spot spot;
    struct view_list *old;
    uint64_t bytes;

    keys_begin(&one);
    fill(&one, 1, 20);
    old = view_take(&one.log->view);
    bytes = segment_bytes(old->segments[0]);
    compact(&one);
    for (int i = 0; i < 2; i++) {
        (void)segment_close_idle(old->segments[0]);
    }
    assert_int_equal(segment_find(old->segments[0], 5, bytes, &spot, &one.why),
                     ERR_NONE);
    assert_int_equal(spot.base_offset, 5);
    view_list_unref(old);
    one_close(&one);
    one_fini(&one);
}

/* Writes a tombstone, and compacts until its retention has passed. */
static void delete_first_key(struct one_log *one)
{
    (void)put(one, 0, 0);
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 20 * KEYS; i++) {
            (void)put(one, 1, 1);
        }
        simclock_run_for_ms(&one->clock, one->config.delete_retention_ms);
        one_show(one);
        compact(one);
    }
}

static void log_compact_begins_again_after_a_lost_end(void **state)
{
    struct one_log one;

    keys_begin(&one);
    fill(&one, 1, 5);
    one_close(&one);
    assert_int_equal(small_files_save_clean(simdisk_disk(one.sim), ONE_FOLDER,
                                            10 * KEYS, NULL),
                     ERR_NONE);
    one_open(&one, false);
    delete_first_key(&one);
    assert_int_equal(look(&one).tombstones, 0);
    assert_int_equal(look(&one).values[0], 0);
    one_close(&one);
    one_fini(&one);
}

static void log_compact_dates_a_tombstone_by_the_later_clock(void **state)
{
    struct env_clocks clocks = {0};
    struct one_log one;

    keys_begin(&one);
    clocks.late_ms = env_wall_ms(simenv_env(one.simenv)) + 48 * HOUR_MS;
    simenv_env(one.simenv)->clocks = &clocks;
    delete_first_key(&one);
    assert_int_equal(look(&one).tombstones, 1);
    one_close(&one);
    one_fini(&one);
}

/* Records above the visible end may still be truncated. */
static void log_compact_leaves_alone_what_is_not_visible(void **state)
{
    struct one_log one;
    uint64_t bytes;

    keys_begin(&one);
    for (int i = 0; i < 20 * KEYS; i++) {
        (void)put(&one, i % KEYS, 1);
    }
    simclock_run_for_ms(&one.clock, 3000);
    bytes = log_bytes(one.log);
    compact(&one);
    assert_int_equal(log_bytes(one.log), bytes);
    one_show(&one);
    compact(&one);
    assert_true(log_bytes(one.log) < bytes / 5);
    one_close(&one);
    one_fini(&one);
}

/* The last batch of a producer tells its sequence, though its record went. */
static void log_compact_keeps_the_sequences_of_producers(void **state)
{
    static const char *const states[] = {NAMES_DEEP, NAMES_SNAPSHOT};
    struct one_log one;
    struct one_append *a;
    int64_t offset;

    keys_begin(&one);
    (void)put_as(&one, 0, 1, 77, 0);
    offset = put_as(&one, 0, 2, 77, 1);
    fill(&one, 3, 20);
    compact(&one);
    /* Of that batch, and of the last one of its segment: a reader steps over
     * these two, for none with records is before them. */
    assert_int_equal(count_empty(&one), 2);
    assert_int_equal(look(&one).empty, 0);
    one_kill(&one);
    for (int64_t base = 0; base < 300; base++) {
        for (size_t i = 0; i < ARRAY_COUNT(states); i++) {
            char path[NAMES_PATH_BYTES];
            enum err err;

            names_path(path, ONE_FOLDER, base, states[i]);
            err = disk_remove(one.disk, path, NULL);
            assert_true(err == ERR_NONE || err == ERR_NOT_FOUND);
        }
    }
    assert_int_equal(disk_remove(one.disk, ONE_FOLDER "/" NAMES_STATE, NULL),
                     ERR_NONE);
    one_open(&one, false);
    a = one_append(
        &one, (struct one_batch){.count = 1, .producer_id = 77, .sequence = 1});
    one_settle(&one);
    assert_int_equal(a->err, ERR_NONE);
    assert_true(a->append.duplicate);
    assert_int_equal(a->append.base_offset, offset);
    a = one_append(
        &one, (struct one_batch){.count = 1, .producer_id = 77, .sequence = 3});
    one_settle(&one);
    assert_int_equal(a->err, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    one_close(&one);
    one_fini(&one);
}

/* Without another append. */
static void log_compact_looks_again_when_records_are_old_enough(void **state)
{
    struct one_log one;

    one_init(&one, 1);
    keys_config(&one);
    one.config.compaction_lag_ms_min = HOUR_MS;
    one_open(&one, false);
    fill(&one, 1, 10);
    compact(&one);
    assert_int_equal(look(&one).records, 10 * KEYS);
    simclock_run_for_ms(&one.clock, HOUR_MS);
    assert_true(look(&one).records < 3 * KEYS);
    one_close(&one);
    one_fini(&one);
}

/* Without room on the disk nothing changes; a while later there may be some. */
static void log_compact_tries_again_after_a_full_disk(void **state)
{
    struct one_log one;

    keys_begin(&one);
    fill(&one, 1, 10);
    simdisk_limit(one.sim, simdisk_used_bytes(one.sim) + 100);
    compact(&one);
    assert_int_equal(look(&one).records, 10 * KEYS);
    assert_int_equal(count_unfinished(&one), 0);
    simdisk_limit(one.sim, UINT64_MAX);
    simclock_run_for_ms(&one.clock, 120000);
    assert_true(look(&one).records < 3 * KEYS);
    one_close(&one);
    one_fini(&one);
}

/* Each run has a map in memory, so logs take turns. */
static bool is_compacted_after(struct one_log *one, int64_t ms)
{
    simclock_run_for_ms(&one->clock, ms);
    return look(one).records < 3 * KEYS;
}

/* Each log has a loop and a clock of its own. All become due in order. */
static void queue_up(struct one_log *logs, int count)
{
    for (int i = 0; i < count; i++) {
        keys_begin(&logs[i]);
        fill(&logs[i], 1, 20);
        simenv_run(logs[i].simenv, do_compact, &logs[i]);
    }
    assert_int_equal(compact_turn_waiting(), count - 1);
}

static void log_compact_waits_for_other_logs(void **state)
{
    struct one_log logs[3];

    queue_up(logs, 3);
    simenv_run(logs[1].simenv, do_compact, &logs[1]); /* it keeps its place */
    for (int i = 0; i < 3; i++) {
        for (int later = i + 1; later < 3; later++) {
            assert_false(is_compacted_after(&logs[later], 5000));
        }
        /* Another look before its mail comes changes nothing. */
        simenv_run(logs[i].simenv, do_compact, &logs[i]);
        assert_true(is_compacted_after(&logs[i], 5000));
        one_close(&logs[i]);
        one_fini(&logs[i]);
    }
    assert_int_equal(compact_turn_waiting(), 0);
}

static void log_compact_skips_logs_that_stopped_waiting(void **state)
{
    struct one_log logs[5];

    queue_up(logs, 5);
    one_close(&logs[2]);
    logs[3].config.compact = false;
    log_configure(logs[3].log, &logs[3].config);
    simenv_set_pace(logs[1].simenv, (struct simenv_pace){.mail_us = 50000000});
    assert_true(is_compacted_after(&logs[0], 5000));
    simenv_set_pace(logs[1].simenv, (struct simenv_pace){1000, 1000, 1000});
    one_close(&logs[1]); /* its mail is on the way, and slower than a close */
    assert_false(is_compacted_after(&logs[3], 5000));
    assert_true(is_compacted_after(&logs[4], 5000));
    for (int i = 0; i < 5; i++) {
        if (logs[i].log != NULL) {
            one_close(&logs[i]);
        }
        one_fini(&logs[i]);
    }
}

/* Whatever happens in the middle of a run, at any moment of it. */
enum meanwhile { CLOSE, TRUNCATE, RAISE, REMOVE, MEANWHILES };

static void do_meanwhile(void *arg)
{
    struct one_log *one = arg;

    assert_int_equal(log_truncate(one->log, 50, &one->why), ERR_NONE);
}

static void do_remove(void *arg)
{
    struct one_log *one = arg;

    log_remove(one->log, one_closed, one);
}

static void interrupt(enum meanwhile what, int64_t after_us)
{
    struct one_log one;
    struct seen seen;

    one_init(&one, (uint64_t)after_us + 1);
    keys_config(&one);
    one_open(&one, false);
    fill(&one, 1, 10);
    simenv_run(one.simenv, do_compact, &one);
    simclock_run_for_ms(&one.clock, after_us);
    if (what == REMOVE) {
        one.closed = false;
        simenv_run(one.simenv, do_remove, &one);
        assert_true(simclock_run_until_set(&one.clock, &one.closed, 100000));
        assert_false(disk_exists(one.disk, ONE_FOLDER));
        one_fini(&one);
        return;
    }
    if (what == TRUNCATE) {
        simenv_run(one.simenv, do_meanwhile, &one);
        assert_true(log_end_offset(one.log) <= 50);
        /* Else the next start would take other records for compacted. */
        assert_true(one_file_bytes(&one, NAMES_CLEAN) < 0);
        (void)put(&one, 1, 999);
    } else if (what == RAISE) {
        assert_int_equal(one_raise_start(&one, 70), ERR_NONE);
        simclock_run_for_ms(&one.clock, 5000);
        assert_int_equal(log_local_start(one.log), 70);
    }
    one_show(&one);
    seen = look(&one);
    one_close(&one);
    assert_int_equal(count_unfinished(&one), 0);
    (void)check_files(&one);
    one_open(&one, true);
    one_show(&one);
    assert_int_equal(one.report.damaged_offset, -1);
    assert_memory_equal(look(&one).values, seen.values, sizeof(seen.values));
    assert_int_equal(seen.values[1], what == TRUNCATE ? 999 : 10);
    compact(&one);
    assert_memory_equal(look(&one).values, seen.values, sizeof(seen.values));
    one_close(&one);
    one_fini(&one);
}

static void log_compact_gives_way_to_whatever_happens(void **state)
{
    for (int what = 0; what < MEANWHILES; what++) {
        for (int64_t after = 0; after < 100; after += 1 + after / 20) {
            interrupt((enum meanwhile)what, after);
        }
    }
}

static void do_retain(void *arg)
{
    struct one_log *one = arg;

    (void)log_retain(one->log, env_wall_ms(simenv_env(one->simenv)));
}

/* cleanup.policy=compact,delete: both, one after the other. */
static void log_compact_and_retention_take_turns(void **state)
{
    struct one_log one;

    one_init(&one, 1);
    keys_config(&one);
    one.config.retain = true;
    one.config.retention_ms = HOUR_MS;
    one_open(&one, false);
    fill(&one, 1, 10);
    simclock_run_for_ms(&one.clock, 2 * HOUR_MS);
    simenv_run(one.simenv, do_compact, &one);
    simenv_run(one.simenv, do_retain, &one);
    assert_int_equal(log_local_start(one.log), 0);
    simclock_run_for_ms(&one.clock, 5000);
    assert_true(look(&one).records < 3 * KEYS);
    simenv_run(one.simenv, do_retain, &one);
    assert_int_equal(log_local_start(one.log), log_end_offset(one.log));
    one_close(&one);
    one_fini(&one);
}

/* The n-th call fails, alone or with all later ones; then the process is
 * killed, or the power fails. */
static bool break_at(uint64_t at, bool for_good, enum err err, int power)
{
    struct one_log one;
    struct fault fault;
    struct seen before;
    struct seen after;
    bool met;

    one_init(&one, at);
    fault_init(&fault, one.disk);
    simenv_env(one.simenv)->disk = &fault.disk;
    fault.for_good = for_good;
    fault.err = err;
    keys_config(&one);
    one_open(&one, false);
    fill(&one, 1, 10);
    before = look(&one);
    fault_arm(&fault, at);
    compact(&one);
    met = atomic_load(&fault.failed) > 0;
    fault_heal(&fault);
    if (!for_good && err == ERR_FULL && one.failures == 0) {
        /* It comes to its end by itself, or at the next look. */
        compact(&one);
        after = look(&one);
        assert_memory_equal(after.values, before.values, sizeof(after.values));
        assert_true(after.records < 3 * KEYS);
        assert_int_equal(count_unfinished(&one), 0);
    }
    one_kill(&one);
    if (!power && err != ERR_FULL) {
        (void)check_files(&one); /* before a start has mended anything */
    }
    if (power) {
        simdisk_crash(one.sim, at * 10 + (uint64_t)power);
    }
    one_open(&one, false);
    assert_int_equal(one.report.damaged_offset, -1);
    assert_int_equal(one.report.cut_from_offset, -1);
    assert_int_equal(count_unfinished(&one), 0);
    one_show(&one);
    after = look(&one);
    assert_memory_equal(after.values, before.values, sizeof(after.values));
    assert_int_equal(after.end, before.end);
    (void)check_files(&one);
    one_close(&one);
    one_fini(&one);
    return met;
}

static void log_compact_survives_a_failure_of_each_call(void **state)
{
    static const enum err errs[] = {ERR_DISK, ERR_FULL, ERR_LIMIT};

    for (size_t i = 0; i < ARRAY_COUNT(errs); i++) {
        for (int for_good = 0; for_good < 2; for_good++) {
            for (int power = 0; power < 4; power++) {
                uint64_t at = 1;

                while (break_at(at, for_good, errs[i], power)) {
                    at++;
                }
                assert_true(at > 30);
            }
        }
    }
}

/* The damaged batch may have any key. */
static void log_compact_leaves_a_damaged_log_alone(void **state)
{
    struct one_log one;
    uint64_t bytes;

    keys_begin(&one);
    fill(&one, 1, 10);
    bytes = log_bytes(one.log);
    assert_true(
        simdisk_rot(one.sim, ONE_FOLDER "/00000000000000000000.log", 300, 1));
    compact(&one);
    assert_int_equal(log_bytes(one.log), bytes);
    assert_int_equal(count_unfinished(&one), 0);
    assert_int_equal(one.failures, 0);
    one_close(&one);
    one_fini(&one);
}

int main(void)
{
    trace_level_set(TRACE_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(log_compact_keeps_the_latest_of_each_key),
        cmocka_unit_test(log_compact_waits_for_the_dirty_ratio),
        cmocka_unit_test(log_compact_lets_tombstones_go_in_time),
        cmocka_unit_test(log_compact_needs_memory_for_some_keys_only),
        cmocka_unit_test(log_compact_leaves_readers_what_they_have),
        cmocka_unit_test(log_compact_keeps_old_files_open),
        cmocka_unit_test(log_compact_leaves_alone_what_is_not_visible),
        cmocka_unit_test(log_compact_keeps_the_sequences_of_producers),
        cmocka_unit_test(log_compact_looks_again_when_records_are_old_enough),
        cmocka_unit_test(log_compact_tries_again_after_a_full_disk),
        cmocka_unit_test(log_compact_begins_again_after_a_lost_end),
        cmocka_unit_test(log_compact_dates_a_tombstone_by_the_later_clock),
        cmocka_unit_test(log_compact_waits_for_other_logs),
        cmocka_unit_test(log_compact_skips_logs_that_stopped_waiting),
        cmocka_unit_test(log_compact_gives_way_to_whatever_happens),
        cmocka_unit_test(log_compact_and_retention_take_turns),
        cmocka_unit_test(log_compact_survives_a_failure_of_each_call),
        cmocka_unit_test(log_compact_leaves_a_damaged_log_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
