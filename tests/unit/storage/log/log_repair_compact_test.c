/* log_repair_compact_test.c - repairs between copies that are compacted
 * differently: the latest value of each key stays, and no deleted key returns.
 */
#include "base/trace.h"
#include "lib/fault.h"
#include "unit/storage/log/two_logs.h"

enum { KEYS = 40, HOUR_MS = 3600000, DELETED_KEY = KEYS - 1 };

struct pair {
    struct one_log logs[2];
    int values[KEYS]; /* the latest; 0: none */
    int32_t epoch;    /* of the next record */
};

static void pair_open(struct pair *pair, uint64_t seed)
{
    *pair = (struct pair){0};
    for (int i = 0; i < 2; i++) {
        struct one_log *one = &pair->logs[i];

        copy_open(one, 2 * seed + (uint64_t)i, i == 0 ? 700 : 1000);
        one->config.compact = true;
        one->config.retain = false;
        one->config.delete_retention_ms = HOUR_MS;
        one->config.compaction_lag_ms_max = INT64_MAX;
        log_configure(one->log, &one->config);
    }
}

static void pair_end(struct pair *pair)
{
    copy_end(&pair->logs[0]);
    copy_end(&pair->logs[1]);
}

/* Appends a record to both logs. value 0: a tombstone. Gives its offset. */
static int64_t put(struct pair *pair, int key, int value)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    char texts[2][16];
    struct str batch;

    (void)snprintf(texts[0], sizeof(texts[0]), "%d", key);
    (void)snprintf(texts[1], sizeof(texts[1]), "%d", value);
    batch_builder_init(&builder, &pair->logs[0].arena, &options, 256);
    batch_builder_add(&builder,
                      &(struct batch_record){
                          .timestamp = 1000,
                          .key = str_of(texts[0]),
                          .value = value == 0 ? STR_NULL : str_of(texts[1])});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    copy_append(&pair->logs[0], batch, pair->epoch);
    copy_append(&pair->logs[1], batch, pair->epoch);
    pair->values[key] = value;
    return log_end_offset(pair->logs[0].log) - 1;
}

/* Writes the keys [first, end) once. */
static void fill(struct pair *pair, int first, int end)
{
    for (int key = first; key < end; key++) {
        (void)put(pair, key, pair->values[key] + 1);
    }
}

static void do_compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

/* Drops the tombstones that the last call has seen. Only one log of the process
 * may compact at a time, so it is allowed to during this call only. */
static void compact(struct one_log *one)
{
    struct log_config config = one->config;

    simclock_run_for_ms(&one->clock, 2 * HOUR_MS);
    log_configure(one->log, &config);
    simenv_run(one->simenv, do_compact, one);
    simclock_run_for_ms(&one->clock, 5000);
    config.compaction_lag_ms_min = INT64_MAX;
    log_configure(one->log, &config);
}

static void assert_values(struct pair *pair, struct one_log *one)
{
    int values[KEYS] = {0};
    size_t bytes = 0;
    uint8_t *all = one_read(one, 0, 400, &bytes);
    struct batch_header h;

    for (size_t at = 0; at < bytes; at += (uint32_t)h.bytes) {
        struct record_iter iter;
        struct record record;
        struct str payload;

        assert_int_equal(batch_parse(all + at, bytes - at, &h), ERR_NONE);
        assert_int_equal(
            batch_payload(all + at, &h, 1 << 20, &one->arena, &payload), 0);
        record_iter_init(&iter, &h, payload);
        while (record_iter_next(&iter, &record)) {
            int64_t key = -1;
            int64_t value = 0;

            assert_true(str_to_i64(record.key, &key));
            assert_true(record.value.ptr == NULL ||
                        str_to_i64(record.value, &value));
            values[key] = (int)value;
        }
    }
    mem_free(all);
    assert_false(log_is_damaged(one->log));
    assert_memory_equal(values, pair->values, sizeof(values));
}

/* Damages the first batch from offset on. */
static void rot_at(struct one_log *one, int64_t offset)
{
    uint32_t at = view_list_floor(view_list(&one->log->view), offset);
    struct segment *segment = one->log->segments[at];
    struct segment_spot spot;

    assert_int_equal(
        segment_find(segment, offset, segment_bytes(segment), &spot, NULL), 0);
    copy_rot(one, at, spot.position + 40);
    copy_scan(one);
}

struct deletion {
    int64_t value;
    int64_t tombstone;
};

/* A key is written and deleted, with segments before, between and behind. Only
 * the log at this place compacts, until both records are gone. */
static struct deletion delete_a_key(struct pair *pair, int compacts)
{
    struct deletion it;

    fill(pair, 0, 5);
    it.value = put(pair, DELETED_KEY, 7);
    fill(pair, 5, 30);
    it.tombstone = put(pair, DELETED_KEY, 0);
    for (int i = 0; i < 2; i++) {
        fill(pair, 10, DELETED_KEY);
        compact(&pair->logs[compacts]);
    }
    assert_true(copy_piece(&pair->logs[compacts], 0, 1, 1).purged_end >
                it.tombstone);
    return it;
}

static void the_source_has_dropped_the_damaged_tombstone(void **state)
{
    struct pair pair;

    pair_open(&pair, 1);
    rot_at(&pair.logs[0], delete_a_key(&pair, 1).tombstone);
    copy_heal(&pair.logs[0], &pair.logs[1]);
    assert_values(&pair, &pair.logs[0]);
    copy_restart(&pair.logs[0]);
    copy_check_files(&pair.logs[0]);
    assert_values(&pair, &pair.logs[0]);
    pair_end(&pair);
}

static void the_source_holds_a_value_whose_tombstone_is_dropped(void **state)
{
    struct pair pair;

    pair_open(&pair, 1);
    rot_at(&pair.logs[0], delete_a_key(&pair, 0).value);
    copy_heal(&pair.logs[0], &pair.logs[1]);
    assert_values(&pair, &pair.logs[0]);
    /* Compaction must remove the value again before it drops the tombstone. */
    for (int i = 0; i < 3; i++) {
        fill(&pair, 10, DELETED_KEY);
        compact(&pair.logs[0]);
        assert_values(&pair, &pair.logs[0]);
    }
    assert_true(one_count(&pair.logs[0], 0, 500) < KEYS + 15);
    pair_end(&pair);
}

static void copies_that_are_compacted_alike_send_only_the_range(void **state)
{
    struct pair pair;
    struct copy_repair it;

    pair_open(&pair, 1);
    (void)delete_a_key(&pair, 0);
    compact(&pair.logs[1]);
    rot_at(&pair.logs[0], 2);
    it = copy_repair_of(&pair.logs[0], 0);
    assert_int_equal(copy_run(&it, &pair.logs[1]), ERR_NONE);
    assert_true(it.repair.repaired_bytes < 100);
    assert_values(&pair, &pair.logs[0]);
    pair_end(&pair);
}

/* Without the file, all that an older version has compacted counts as purged.
 */
static void a_folder_of_an_older_version_is_widened_too(void **state)
{
    struct pair pair;

    pair_open(&pair, 1);
    rot_at(&pair.logs[0], delete_a_key(&pair, 1).tombstone);
    copy_unlink(&pair.logs[1], ONE_FOLDER "/" NAMES_PURGED);
    copy_heal(&pair.logs[0], &pair.logs[1]);
    assert_values(&pair, &pair.logs[0]);
    pair_end(&pair);
}

static void a_source_that_lacks_the_widened_range_is_refused(void **state)
{
    struct pair pair;
    struct copy_repair it;

    pair_open(&pair, 1);
    rot_at(&pair.logs[0], delete_a_key(&pair, 1).tombstone);
    rot_at(&pair.logs[1], 2);
    it = copy_repair_of(&pair.logs[0], 0);
    assert_int_equal(copy_run(&it, &pair.logs[1]), ERR_DAMAGED);
    assert_true(log_is_damaged(pair.logs[0].log));
    it.repair.is_last_resort = true;
    assert_int_equal(copy_run(&it, &pair.logs[1]), ERR_NONE);
    pair.values[DELETED_KEY] = 7; /* the price; all latest values are there */
    assert_values(&pair, &pair.logs[0]);
    pair_end(&pair);
}

/* The first piece holds the value, and a later one would lack its tombstone. */
static void
a_source_that_drops_tombstones_meanwhile_is_asked_again(void **state)
{
    char path[NAMES_PATH_BYTES];
    struct pair pair;
    struct one_log *one = &pair.logs[0];
    struct copy_repair it;

    pair_open(&pair, 1);
    (void)put(&pair, DELETED_KEY, 7);
    fill(&pair, 0, 30);
    (void)put(&pair, DELETED_KEY, 0);
    fill(&pair, 0, 30);
    for (uint32_t i = 0; i < 4; i++) {
        copy_shorten(one, copy_path(one, i, path), 0);
    }
    copy_scan(one);
    it = copy_repair_of(one, 0);
    simenv_run(one->simenv, copy_do_begin, &it);
    while (it.repair.want_from == 0) {
        assert_true(copy_step(&it, &pair.logs[1]));
    }
    for (int i = 0; i < 2; i++) {
        fill(&pair, 0, 30);
        compact(&pair.logs[1]);
    }
    while (copy_step(&it, &pair.logs[1])) {
    }
    assert_int_equal(it.err, ERR_BUSY);
    copy_heal(one, &pair.logs[1]);
    assert_values(&pair, one);
    pair_end(&pair);
}

/* In a compacted log only bad bytes tell a lost batch from a removed one. */
static void a_partial_repair_leaves_its_rest_visible_in_the_files(void **state)
{
    struct pair pair;
    struct one_log *one = &pair.logs[0];
    struct copy_repair it;

    pair_open(&pair, 1);
    fill(&pair, 0, 30);
    for (int64_t offset = 3; offset < 6; offset++) {
        rot_at(one, offset);
    }
    rot_at(&pair.logs[1], 4);
    copy_heal(one, &pair.logs[1]);
    one_close(one);
    copy_shorten(one, ONE_FOLDER "/" NAMES_DAMAGE, 0);
    one_open(one, true);
    it = copy_repair_of(one, 0);
    assert_true(it.repair.from == 4 && it.repair.to == 5);
    pair_end(&pair);
}

/* The power fails at the n-th disk call of a widened repair. */
static bool break_at(uint64_t at, int compacts)
{
    struct pair pair;
    struct one_log *one = &pair.logs[0];
    struct deletion deletion;
    struct fault fault;
    struct copy_repair it;
    bool met;

    pair_open(&pair, at);
    one_close(one);
    fault_init(&fault, one->disk);
    fault.for_good = true;
    simenv_env(one->simenv)->disk = &fault.disk;
    one_open(one, true);
    deletion = delete_a_key(&pair, compacts);
    rot_at(one, compacts == 0 ? deletion.value : deletion.tombstone);
    it = copy_repair_of(one, 0);
    fault_arm(&fault, at);
    (void)copy_run(&it, &pair.logs[1]);
    met = atomic_load(&fault.failed) > 0;
    fault_heal(&fault);
    one_kill(one);
    simdisk_crash(one->sim, at);
    one->failures = 0;
    one_open(one, false);
    one_show(one);
    copy_heal(one, &pair.logs[1]);
    copy_check_files(one);
    for (int i = 0; i < 3; i++) {
        assert_values(&pair, one);
        fill(&pair, 10, 22);
        compact(one);
    }
    pair_end(&pair);
    return met;
}

static void a_widened_repair_survives_a_crash_at_each_call(void **state)
{
    for (int compacts = 0; compacts < 2; compacts++) {
        uint64_t at = 1;

        while (break_at(at, compacts)) {
            at++;
        }
        assert_true(at > 50);
    }
}

static void random_histories_keep_their_values(void **state)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct pair pair = {0};
        struct simclock *dice = &pair.logs[0].clock;

        pair_open(&pair, seed);
        for (int round = 1; round <= 25; round++) {
            uint64_t which = simclock_random_below(dice, 2);
            struct one_log *one = &pair.logs[which];

            for (int i = 0; i < 12; i++) {
                (void)put(&pair, (int)simclock_random_below(dice, KEYS),
                          simclock_random_below(dice, 3) == 0 ? 0 : round);
            }
            if (simclock_random_below(dice, 3) > 0) {
                compact(one);
            } else {
                rot_at(one, (int64_t)simclock_random_below(
                                dice, (uint64_t)log_end_offset(one->log)));
                copy_heal(one, &pair.logs[1 - which]);
            }
            assert_values(&pair, one);
        }
        pair_end(&pair);
    }
}

/* The first segment is replaced by its version from before the compaction,
 * which has the deleted key. */
static void put_older_segment(uint64_t seed, int kept_keys, bool is_stopped)
{
    struct pair pair;
    struct one_log *one = &pair.logs[0];
    struct iovec part;
    struct file *file = NULL;
    struct log_range range;
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;

    pair_open(&pair, seed);
    (void)put(&pair, DELETED_KEY, 7);
    fill(&pair, 0, 30);
    (void)copy_path(one, 0, path);
    assert_int_equal(
        disk_read_all(one->disk, path, 1 << 20, &bytes, &part.iov_len, NULL),
        0);
    (void)put(&pair, DELETED_KEY, 0);
    for (int i = 0; i < 4; i++) {
        fill(&pair, kept_keys, DELETED_KEY);
        compact(&pair.logs[0]);
        compact(&pair.logs[1]);
    }
    if (is_stopped) {
        one_close(one);
    }
    part.iov_base = bytes;
    copy_shorten(one, path, 0);
    assert_int_equal(file_open(one->disk, path, FILE_WRITE, &file, NULL), 0);
    assert_int_equal(file_write(file, 0, &part, 1, NULL), ERR_NONE);
    file_close(file);
    mem_free(bytes);
    if (is_stopped) {
        one_open(one, true);
        one_show(one);
    } else if (kept_keys == 3) { /* the whole folder is older */
        copy_unlink(one, ONE_FOLDER "/" NAMES_CLEAN);
    }
    assert_int_equal(log_read(one->log, 0, 100, true, &range), ERR_DAMAGED);
    one_settle(one);
    copy_restart(one);
    assert_int_equal(log_read(one->log, 0, 100, true, &range), ERR_DAMAGED);
    copy_heal(one, &pair.logs[1]);
    assert_values(&pair, one);
    pair_end(&pair);
}

static void an_older_segment_brings_no_deleted_key_back(void **state)
{
    for (int kept = 0; kept < 20; kept += 3) {
        put_older_segment(1, kept, false);
        put_older_segment(1, kept, true);
    }
}

struct transfer {
    struct log *to;
    struct str batches;
};

static void do_copy(void *arg)
{
    const struct transfer *it = arg;

    assert_int_equal(log_copy(it->to, it->batches, INT32_MAX), ERR_NONE);
    log_flush(it->to);
}

/* Compaction removes all of epoch 1, and the first batches of epoch 2. */
static void a_copy_of_a_compacted_log_learns_the_epochs_it_lacks(void **state)
{
    struct pair pair;
    struct pair copies;
    struct one_log *target = &copies.logs[1];
    size_t bytes = 0;
    uint8_t *all;

    pair_open(&pair, 1);
    pair_open(&copies, 2);
    fill(&pair, 0, 3);
    for (pair.epoch = 1; pair.epoch <= 2; pair.epoch++) {
        fill(&pair, 3, 6);
    }
    pair.epoch = 2;
    fill(&pair, 3, KEYS);
    compact(&pair.logs[0]);
    all = one_read(&pair.logs[0], 0, 400, &bytes);
    simenv_run(target->simenv, do_copy,
               &(struct transfer){target->log, str_sub(all, bytes)});
    mem_free(all);
    simclock_run_for_ms(&target->clock, 5000);
    one_show(target);
    assert_int_equal(log_epoch_of(target->log, 3), 0);
    rot_at(target, 2);
    copy_heal(target, &pair.logs[1]);
    copy_restart(target);
    copy_scan(target);
    assert_values(&pair, target);
    assert_int_equal(log_epoch_of(target->log, 3), 1);
    assert_int_equal(log_epoch_of(target->log, 6), 2);
    pair_end(&copies);
    pair_end(&pair);
}

int main(void)
{
    trace_level_set(TRACE_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_source_has_dropped_the_damaged_tombstone),
        cmocka_unit_test(the_source_holds_a_value_whose_tombstone_is_dropped),
        cmocka_unit_test(copies_that_are_compacted_alike_send_only_the_range),
        cmocka_unit_test(a_folder_of_an_older_version_is_widened_too),
        cmocka_unit_test(a_source_that_lacks_the_widened_range_is_refused),
        cmocka_unit_test(
            a_source_that_drops_tombstones_meanwhile_is_asked_again),
        cmocka_unit_test(a_partial_repair_leaves_its_rest_visible_in_the_files),
        cmocka_unit_test(a_widened_repair_survives_a_crash_at_each_call),
        cmocka_unit_test(a_copy_of_a_compacted_log_learns_the_epochs_it_lacks),
        cmocka_unit_test(random_histories_keep_their_values),
        cmocka_unit_test(an_older_segment_brings_no_deleted_key_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
