/* The stored queues: their ranges against a plain array, fencing, and tables.
 */
#include "unit/metadata/state/script.h"

#include "metadata/db/db.h"
#include "metadata/model/stored_queue_core.h"

enum { OFFSETS = 60, MANY = 100000, STRIDE = 7919 };

typedef struct command_change_queues_queue change;
typedef struct command_change_queues_range range;

static struct world {
    struct state state;
    struct state_result result;
    struct rows rows;
    struct arena arena;
    char folder[FIXTURE_PATH_BYTES];
    const char *path;
} w;

static void apply(struct str bytes)
{
    struct state_entry entry = {w.state.index + 1, 1, bytes};

    state_result_fini(&w.result);
    assert_int_equal(state_apply(&w.state, &entry, &w.rows, &w.result, NULL),
                     ERR_NONE);
    assert_int_equal(w.result.err, ERR_NONE);
}

static void run(const char *line)
{
    apply(script_encode(line, 1000, &w.arena));
}

/* Returns the first refusal. */
static enum err send_changes(change *changes, int32_t count)
{
    struct command command = {.type = COMMAND_CHANGE_QUEUES,
                              .change_queues = {2000, changes, count}};
    struct str bytes;

    must(!command_encode(&command, STATE_SCHEMA_VERSION, &w.arena, &bytes));
    apply(bytes);
    return w.result.refusals_count == 0 ? ERR_NONE : w.result.refusals[0].err;
}

static enum err advance(change *c, int64_t next)
{
    c->number++;
    c->next = next;
    return send_changes(c, 1);
}

static const struct offset *offset_of(const change *c)
{
    return offsets_find(&w.state.offsets, c->group_id, c->topic_id,
                        c->partition);
}

static change load(const char *letter, int32_t partition)
{
    change c = {.group_id = STR_LIT("g"),
                .topic_id = script_uuid(str_of(letter)),
                .partition = partition,
                .generation = (int64_t)w.state.index};

    if (offset_of(&c) != NULL && offset_of(&c)->queue != NULL) {
        c.number = offset_of(&c)->queue->number;
    }
    return c;
}

/* The load fails unless the tables have the state's digest. */
static void check_tables(void)
{
    struct state loaded;

    state_store_digest(&w.state, &w.rows);
    assert_int_equal(db_write_file(w.path, &w.rows, &w.state, NULL), ERR_NONE);
    rows_fini(&w.rows);
    assert_int_equal(db_read_state(w.path, &loaded, NULL), ERR_NONE);
    assert_int_equal(loaded.offsets.queue_ranges, w.state.offsets.queue_ranges);
    state_fini(&loaded);
}

static int setup(void **state)
{
    struct topic_settings defaults;

    w = (struct world){0};
    topic_settings_init(&defaults);
    state_init(&w.state, &defaults);
    for (int i = 1; i <= STATE_SCHEMA_VERSION; i++) {
        run(arena_printf(&w.arena, "migrate %d", i).ptr);
    }
    run("broker 1 - h:1");
    run("topic t A 3");
    run("commit g -1 A:2:7");
    run("delta g -1 1 whole share");
    fixture_folder(w.folder);
    w.path = arena_printf(&w.arena, "%s/meta.db", w.folder).ptr;
    return 0;
}

static int teardown(void **state)
{
    check_tables();
    fixture_remove(w.folder);
    state_result_fini(&w.result);
    state_fini(&w.state);
    arena_reset(&w.arena);
    return 0;
}

/* plain: for each offset, 0 or its deliveries plus one. */
static void compare(const change *c, const int *plain)
{
    const struct stored_queue *queue = offset_of(c)->queue;
    struct queue_range ranges[OFFSETS] = {{.first = c->next}};
    int count = 0;
    int open = 0;

    stored_queue_copy(queue, ranges);
    for (int first = 0, at = 0; at < OFFSETS; at++) {
        open += plain[at] > 0;
        if (plain[at] > 0 && plain[at] != plain[at + 1]) {
            assert_int_equal(ranges[count].first, first);
            assert_int_equal(ranges[count].last, at);
            assert_int_equal(ranges[count++].deliveries, plain[at] - 1);
        }
        first = plain[at] == plain[at + 1] ? first : at + 1;
    }
    assert_int_equal(w.state.offsets.queue_ranges, count);
    assert_int_equal(queue->open, open);
    assert_int_equal(offset_of(c)->offset, ranges[0].first);
}

static void random_changes_match_a_plain_array(void **state)
{
    int plain[OFFSETS + 1] = {0};
    change c = load("A", 0);
    uint64_t seed = 1;

    assert_int_equal(advance(&c, 0), ERR_NONE);
    for (int step = 0; step < 5000; step++) {
        int64_t next =
            step % 20 ? c.next : (int64_t)(fixture_random(&seed) % OFFSETS);
        int value = (int)(fixture_random(&seed) % 4);
        range r = {.first = (int64_t)(fixture_random(&seed) % OFFSETS),
                   .deliveries = (int16_t)(value - 1),
                   .failed_at_ms = value - 1,
                   .skips_backoff = value == 2,
                   .death = value == 3,
                   .excused = value == 2,
                   .is_finished = value == 0};

        r.last = r.first + (int64_t)(fixture_random(&seed) % 8);
        for (int at = 0; at < OFFSETS; at++) {
            plain[at] = at >= next ? 0 : at >= c.next ? 1 : plain[at];
            if (plain[at] > 0 && at >= r.first && at <= r.last) {
                plain[at] = value;
            }
        }
        c.ranges = &r;
        c.ranges_count = 1;
        assert_int_equal(advance(&c, next), ERR_NONE);
        compare(&c, plain);
        if (step % 250 == 19) {
            check_tables();
        }
    }
}

static void a_change_among_many_ranges_writes_few_rows(void **state)
{
    change c = load("A", 0);
    range r = {.is_finished = true};

    assert_int_equal(advance(&c, 0), ERR_NONE);
    check_tables();
    c.ranges = &r;
    c.ranges_count = 1;
    for (int64_t i = 0; i < MANY; i++) {
        r.first = r.last = i * STRIDE % MANY * 2;
        assert_int_equal(advance(&c, INT64_C(2) * MANY), ERR_NONE);
        /* The first changes also store the reader's patience. */
        assert_in_range(rows_count(&w.rows), 3, i < 12 ? 5 : 4);
        rows_clear(&w.rows, SIZE_MAX);
    }
    assert_int_equal(w.state.offsets.queue_ranges, MANY);
    run("untopic A");
    assert_int_equal(w.state.offsets.queue_ranges, 0);
    assert_int_equal(advance(&c, 0), ERR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void a_repeat_has_no_effect_and_a_rival_is_refused(void **state)
{
    change c = load("A", 2);
    change first;
    change rival;

    assert_int_equal(advance(&c, 10), ERR_NONE);
    assert_int_equal(offset_of(&c)->offset, 7); /* as the consumers left it */
    first = c;
    rival = load("A", 2);
    assert_int_equal(advance(&c, 20), ERR_NONE);
    assert_int_equal(send_changes(&c, 1), ERR_NONE);
    assert_int_equal(send_changes(&first, 1), ERR_NONE);
    assert_int_equal(advance(&rival, 30), ERR_FENCED_STATE_EPOCH);
    assert_int_equal(offset_of(&c)->queue->open, 13);
}

static void a_refusal_hits_only_its_queue(void **state)
{
    change both[] = {load("V", 0), load("V", 1)};

    run("view v V t {}");
    both[0].number = both[1].number = both[0].leader_epoch = 1;
    assert_int_equal(send_changes(both, 2), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(w.result.refusals_count, 1);
    assert_null(offset_of(&both[0]));
    assert_non_null(offset_of(&both[1]));
}

static void resets_and_deletions_fence_older_changes(void **state)
{
    static const char *const lines[] = {"commit g -1 A:0:0 by=ann",
                                        "correct reset g -1 A:0:0:0",
                                        "correct undo g -1 A:0:0:-1",
                                        "uncommit g -1 A:0",
                                        "ungroup g -1",
                                        "correct delete g -1 A:0:0:-1"};

    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        change c = load("A", 0);
        change first;

        assert_int_equal(advance(&c, 0), ERR_NONE);
        first = c;
        assert_int_equal(advance(&c, 10 + (int64_t)i), ERR_NONE);
        check_tables();
        run(lines[i]);
        run("delta g -1 1 whole share");
        assert_int_equal(send_changes(&first, 1), ERR_FENCED_STATE_EPOCH);
        assert_int_equal(advance(&c, 20), ERR_FENCED_STATE_EPOCH);
        assert_int_equal(w.state.offsets.queue_ranges, 0);
    }
}

static void added_partitions_stay_known_after_a_reset(void **state)
{
    change c = load("A", 1);

    assert_int_equal(advance(&c, 5), ERR_NONE);
    run("grow A 3 2");
    run("commit g -1 A:0:0 A:1:0 by=ann");
    assert_int_equal(
        offsets_first_partitions(&w.state.offsets, c.group_id, c.topic_id), 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_changes_match_a_plain_array),
        TEST(a_change_among_many_ranges_writes_few_rows),
        TEST(a_repeat_has_no_effect_and_a_rival_is_refused),
        TEST(a_refusal_hits_only_its_queue),
        TEST(resets_and_deletions_fence_older_changes),
        TEST(added_partitions_stay_known_after_a_reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
