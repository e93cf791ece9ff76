/* The store of a pipeline, against an array and a replica of its changes. */
#include "plugin/tm/store_core.h"

#include "lib/fixture.h"

enum { KEYS = 100 };

/* Keys and values are prefixes of this, so a shorter key is lower. */
static const char zeros[KEYS];

struct model {
    struct store_entry entries[KEYS];
    bool is_changed[KEYS];
};

static struct store_entry random_entry(uint64_t *seed)
{
    struct store_entry entry = {
        .key = str_sub(zeros, fixture_random(seed) % KEYS)};
    int64_t due_ms = (int64_t)(fixture_random(seed) % 5);

    entry.due_ms = due_ms == 0 ? STORE_NEVER : due_ms;
    entry.is_json = fixture_random(seed) % 2 == 0;
    if (fixture_random(seed) % 3 > 0) {
        entry.value = str_sub(zeros, fixture_random(seed) % KEYS);
    }
    return entry;
}

static void expect_entries(const struct state_store *store,
                           const struct model *model)
{
    struct store_entry first = {.due_ms = STORE_NEVER};
    struct store_entry got;
    size_t count = 0;

    for (size_t i = 0; i < KEYS; i++) {
        const struct store_entry *entry = &model->entries[i];
        bool is_there = store_lookup(store, str_sub(zeros, i), &got);

        assert_int_equal(is_there, !str_is_null(entry->value));
        if (is_there) {
            assert_true(str_eq(got.value, entry->value));
            assert_int_equal(got.is_json, entry->is_json);
            assert_int_equal(got.due_ms, entry->due_ms);
            first = entry->due_ms < first.due_ms ? *entry : first;
            count++;
        }
    }
    assert_int_equal(store_count(store), count);
    assert_true(
        str_eq(store_first_due(store, &got) ? got.key : STR_NULL, first.key));
}

static void copy_changes(struct state_store *store, struct model *model,
                         struct state_store *replica)
{
    size_t bytes = store_changed_bytes(store);
    struct store_entry entry;

    while (store_take_change(store, &entry)) {
        assert_true(model->is_changed[entry.key.len]);
        model->is_changed[entry.key.len] = false;
        bytes -= MAX(entry.key.len + entry.value.len, 1);
        store_load(replica, &entry);
    }
    assert_memory_equal(model->is_changed, zeros, KEYS);
    assert_int_equal(bytes, 0);
    assert_int_equal(store_changed_bytes(store), 0);
    assert_int_equal(store_changed_bytes(replica), 0);
    assert_int_equal(store_bytes(replica), store_bytes(store));
    expect_entries(replica, model);
}

static void write_some(struct state_store *store, struct model *model,
                       uint64_t *seed)
{
    enum { PLAIN, KEPT, UNDONE, WAYS };
    const struct model before = *model;
    uint64_t way = fixture_random(seed) % WAYS;

    if (way != PLAIN) {
        store_begin(store);
    }
    for (uint64_t i = fixture_random(seed) % 60; i > 0; i--) {
        const struct store_entry entry = random_entry(seed);

        store_set(store, &entry);
        model->entries[entry.key.len] = entry;
        /* A key that comes and goes within a call must take no memory. */
        model->is_changed[entry.key.len] =
            way == PLAIN || !str_is_null(entry.value) ||
            !str_is_null(before.entries[entry.key.len].value) ||
            before.is_changed[entry.key.len];
    }
    expect_entries(store, model);
    if (way == KEPT) {
        store_keep(store);
    } else if (way == UNDONE) {
        store_rollback(store);
        *model = before;
    }
    expect_entries(store, model);
}

static void random_writes_and_rollbacks_match_the_model(void **state)
{
    for (uint64_t run = 1; run <= 50; run++) {
        struct state_store *store = store_new();
        struct state_store *replica = store_new();
        struct model model = {0};
        uint64_t seed = run;

        for (int i = 0; i < 100; i++) {
            write_some(store, &model, &seed);
            if (fixture_random(&seed) % 3 == 0) {
                copy_changes(store, &model, replica);
            }
        }
        store_free(store);
        store_free(replica);
    }
}

static void a_million_keys_fit_in_half_of_the_default_memory(void **state)
{
    struct state_store *store = store_new();

    for (int64_t i = 0; i < 1000000; i++) {
        const int64_t key[3] = {i};

        store_load(store,
                   &(struct store_entry){.key = str_sub(key, sizeof(key)),
                                         .value = STR_LIT("true"),
                                         .due_ms = i / 1000});
    }
    assert_int_equal(store_count(store), 1000000);
    assert_true(store_bytes(store) < 128 << 20);
    store_free(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_writes_and_rollbacks_match_the_model),
        cmocka_unit_test(a_million_keys_fit_in_half_of_the_default_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
