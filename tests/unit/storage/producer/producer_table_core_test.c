/* producer_table_core_test.c - which pairs and clients a log forgets. */
#include "base/mem.h"
#include "lib/fixture.h"
#include "storage/producer/producer_files_core.h"
#include "wire/lane_id.h"

enum {
    START_MS = 1000000,
    OLD_MS = START_MS + PRODUCER_RECENT_MS + PRODUCER_SKEW_MS,
    DAY_MS = 86400000,
    MANY = 3000,
};

struct home {
    struct producer_state state;
    struct producer_memory memory;
    int64_t offset;
    int64_t wall_ms;
};

static void home_init(struct home *home)
{
    *home = (struct home){.wall_ms = START_MS};
    budget_init(&home->memory.budget, 1 << 30);
    producer_state_init(&home->state, DAY_MS);
    home->state.limit = 10;
    home->state.memory = &home->memory;
}

static void home_fini(struct home *home)
{
    producer_state_fini(&home->state);
    assert_int_equal(producer_memory_used(&home->memory), 0);
}

static struct batch_header batch_of(struct home *home, int64_t id,
                                    int32_t sequence)
{
    return (struct batch_header){.base_offset = home->offset++,
                                 .producer_id = id,
                                 .base_sequence = sequence,
                                 .record_count = 1};
}

static void note(struct home *home, int64_t id, int32_t sequence)
{
    struct batch_header batch = batch_of(home, id, sequence);

    producer_state_note(&home->state, &batch, home->wall_ms);
}

static int64_t pair(int client)
{
    return lane_id_of(3, client);
}

static void note_pairs(struct home *home, int from, int to, int32_t batches)
{
    for (int i = from; i < to; i++) {
        for (int32_t sequence = 0; sequence < batches; sequence++) {
            note(home, pair(i), sequence);
        }
    }
}

static bool repeats(struct home *home, int64_t id, int32_t sequence)
{
    struct batch_header batch = batch_of(home, id, sequence);
    bool is_duplicate = false;
    int64_t offset;

    return !producer_state_check(&home->state, &batch, &is_duplicate,
                                 &offset) &&
           is_duplicate;
}

static void use_percent(struct home *home, uint64_t percent)
{
    home->memory.budget.limit_bytes =
        producer_memory_used(&home->memory) * 100 / percent;
}

static void reload(struct home *home)
{
    size_t count;
    char *bytes = producer_files_encode_deep(&home->state, INT64_MAX, &count);

    home->state.forgotten_ms = 0;
    assert_int_equal(
        producer_files_decode_deep(&home->state, str_sub(bytes, count)),
        ERR_NONE);
    mem_free(bytes);
}

static void pairs_and_clients_do_not_evict_each_other(void **state)
{
    struct home home;

    home_init(&home);
    note(&home, 1, 0);
    note_pairs(&home, 0, MANY, 7);
    reload(&home);
    assert_true(repeats(&home, 1, 0));
    assert_int_equal(home.memory.forgotten_early, 0);
    for (int64_t id = 2; id <= 20; id++) {
        note(&home, id, 0);
    }
    assert_int_equal(home.memory.forgotten_early, 10);
    for (int i = 0; i < MANY; i++) {
        assert_true(repeats(&home, pair(i), 0));
        assert_true(repeats(&home, pair(i), 6));
        assert_false(repeats(&home, pair(i), 7));
    }
    home_fini(&home);
}

static void most_pairs_keep_only_their_last_batch(void **state)
{
    struct home home;
    uint64_t before;

    home_init(&home);
    note_pairs(&home, 0, MANY, 7);
    before = producer_memory_used(&home.memory);
    note_pairs(&home, MANY, 2 * MANY, 7);
    reload(&home);
    assert_in_range((producer_memory_used(&home.memory) - before) / MANY, 80,
                    110);
    assert_int_equal(producer_state_find(&home.state, pair(0))->count, 5);
    assert_int_equal(producer_state_find(&home.state, pair(MANY))->count, 1);
    home_fini(&home);
}

static void a_pair_in_a_transaction_keeps_five_batches(void **state)
{
    struct home home;

    home_init(&home);
    note_pairs(&home, 0, MANY, 2);
    for (int32_t i = 0; i < 7; i++) {
        struct batch_header batch = batch_of(&home, pair(MANY), i);

        batch.attributes = BATCH_TRANSACTIONAL;
        producer_state_note(&home.state, &batch, home.wall_ms);
    }
    reload(&home);
    assert_int_equal(producer_state_find(&home.state, pair(MANY))->count, 5);
    home_fini(&home);
}

static void a_short_pair_gets_its_last_batch_back(void **state)
{
    struct home home;
    struct batch_header batch;

    home_init(&home);
    note_pairs(&home, 0, MANY, 2);
    batch = batch_of(&home, pair(MANY - 1), 2);
    producer_state_take(&home.state, &batch, home.wall_ms);
    assert_true(repeats(&home, pair(MANY - 1), 2));
    producer_state_give_back(&home.state);
    assert_true(repeats(&home, pair(MANY - 1), 1));
    assert_false(repeats(&home, pair(MANY - 1), 2));
    home_fini(&home);
}

static void only_old_pairs_go_and_only_when_memory_is_short(void **state)
{
    struct home home;

    home_init(&home);
    note_pairs(&home, 0, 200, 1);
    home.wall_ms = START_MS + 1;
    note_pairs(&home, 200, MANY, 1);
    use_percent(&home, 49);
    producer_state_shed(&home.state, OLD_MS);
    assert_int_equal(home.state.count, MANY);
    use_percent(&home, 190);
    producer_state_shed(&home.state, OLD_MS);
    assert_int_equal(home.state.count, MANY - 200);
    assert_int_equal(home.memory.forgotten_early, 0);
    producer_state_shed(&home.state, START_MS + 1 + DAY_MS);
    assert_int_equal(home.state.count, 0);
    home_fini(&home);
}

static void far_beyond_the_limit_recent_pairs_go_and_are_counted(void **state)
{
    struct home home;

    home_init(&home);
    note_pairs(&home, 0, MANY, 1);
    use_percent(&home, 200);
    note_pairs(&home, MANY, MANY + 5, 1);
    assert_int_equal(home.state.count, MANY);
    assert_int_equal(home.memory.forgotten_early, 5);
    assert_int_equal(producer_state_complete_since_ms(&home.state, START_MS),
                     START_MS);
    home_fini(&home);
}

static void a_topic_with_plugins_keeps_its_recent_clients(void **state)
{
    struct home home;

    home_init(&home);
    home.state.keeps_recent = true;
    for (int64_t id = 0; id < MANY; id++) {
        note(&home, id, 0);
    }
    reload(&home);
    assert_true(repeats(&home, 0, 0));
    home.wall_ms = OLD_MS;
    note(&home, MANY, 0);
    assert_int_equal(home.state.count, 10);
    assert_int_equal(home.memory.forgotten_early, 0);
    home_fini(&home);
}

/* A lane takes an unknown part as stored if it is older than that time. */
static void a_probe_never_takes_a_recent_part_for_forgotten(void **state)
{
    const int64_t later_ms = OLD_MS + 600000;
    struct home home;

    home_init(&home);
    note_pairs(&home, 0, MANY, 1);
    assert_true(producer_state_complete_since_ms(&home.state, START_MS + 10) <=
                START_MS + 10 - PRODUCER_RECENT_MS);
    home.wall_ms = later_ms;
    note_pairs(&home, MANY, 2 * MANY, 1);
    use_percent(&home, 150);
    producer_state_shed(&home.state, later_ms);
    reload(&home);
    assert_false(repeats(&home, pair(0), 0));
    assert_in_range(producer_state_complete_since_ms(&home.state, later_ms),
                    START_MS, later_ms - PRODUCER_RECENT_MS);
    home_fini(&home);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pairs_and_clients_do_not_evict_each_other),
        cmocka_unit_test(most_pairs_keep_only_their_last_batch),
        cmocka_unit_test(a_pair_in_a_transaction_keeps_five_batches),
        cmocka_unit_test(a_short_pair_gets_its_last_batch_back),
        cmocka_unit_test(only_old_pairs_go_and_only_when_memory_is_short),
        cmocka_unit_test(far_beyond_the_limit_recent_pairs_go_and_are_counted),
        cmocka_unit_test(a_topic_with_plugins_keeps_its_recent_clients),
        cmocka_unit_test(a_probe_never_takes_a_recent_part_for_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
