/* cache_core_test.c - a full cache keeps unread entries, and stays bounded. */
#include "lib/fixture.h"

#include "cluster/tier/cache_core.h"

enum { ENTRIES = CACHE_QUEUE_MAX + 10, DROPPED = -1 };

static struct cache cache;
static struct cache_entry entries[ENTRIES];

static void load(struct cache_entry *entry)
{
    assert_int_equal(entry->state, CACHE_LOADING);
}

static void drop(struct cache_entry *entry)
{
    assert_int_equal(entry->pins, 0);
    entry->bytes = DROPPED;
}

static int begin(void **unused)
{
    (void)unused;
    cache = (struct cache){.limit_bytes = 4, .load = load, .drop = drop};
    cache_init(&cache);
    return 0;
}

static void add(int number, int64_t bytes)
{
    entries[number] = (struct cache_entry){.bytes = bytes};
    cache_add(&cache, &entries[number], 0);
}

static void add_loaded(int number, int64_t bytes)
{
    add(number, bytes);
    cache_loaded(&cache, &entries[number], true, 0);
}

static void an_entry_stays_until_it_is_read_or_left_alone(void **unused)
{
    (void)unused;
    add_loaded(0, 2);
    add_loaded(1, 2);
    add(2, 2);
    add(3, 2);
    cache_touch(&cache, &entries[1], false, 5000);
    cache_touch(&cache, &entries[2], false, 5000);
    cache_touch(&cache, &entries[3], false, 5000);
    cache_expire(&cache, CACHE_HOLD_MS - 1);
    assert_int_equal(entries[2].state, CACHE_QUEUED);
    cache_expire(&cache, CACHE_HOLD_MS);
    assert_int_equal(entries[0].bytes, DROPPED);
    assert_int_equal(entries[2].state, CACHE_LOADING);
    assert_int_equal(entries[3].state, CACHE_QUEUED);
    cache_touch(&cache, &entries[1], true, CACHE_HOLD_MS);
    cache_pump(&cache);
    assert_int_equal(entries[3].state, CACHE_LOADING);
}

static void one_load_always_fits_also_beside_pinned_entries(void **unused)
{
    (void)unused;
    add_loaded(0, 9);
    cache_pin(&entries[0]);
    cache_touch(&cache, &entries[0], true, 0);
    add(1, 1);
    add(2, 1);
    assert_int_equal(entries[1].state, CACHE_LOADING);
    assert_int_equal(entries[2].state, CACHE_QUEUED);
    cache_unpin(&cache, &entries[0]);
    cache_pump(&cache);
    assert_int_equal(entries[2].state, CACHE_LOADING);
    assert_int_equal(cache.used_bytes, 2);
}

static void reading_ahead_leaves_half_of_the_room(void **unused)
{
    (void)unused;
    add_loaded(0, 1);
    assert_true(cache_admits(&cache, 1, true));
    assert_false(cache_admits(&cache, 2, true));
    add(1, 4);
    assert_false(cache_admits(&cache, 1, true));
}

/* Redpanda's pull request 7042. */
static void random_reads_are_bounded_and_leave_nothing(void **unused)
{
    int count = 0;

    (void)unused;
    while (cache_admits(&cache, 1, false)) {
        add(count++, 1);
    }
    assert_int_equal(count, CACHE_QUEUE_MAX + 4);
    for (int i = 0; i < 4; i++) {
        cache_loaded(&cache, &entries[i], i % 2 == 0, 0);
    }
    cache_expire(&cache, CACHE_IDLE_MS);
    for (int i = 0; i < count; i++) {
        assert_int_equal(entries[i].bytes, DROPPED);
    }
    assert_int_equal(cache.used_bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(an_entry_stays_until_it_is_read_or_left_alone,
                               begin),
        cmocka_unit_test_setup(one_load_always_fits_also_beside_pinned_entries,
                               begin),
        cmocka_unit_test_setup(reading_ahead_leaves_half_of_the_room, begin),
        cmocka_unit_test_setup(random_reads_are_bounded_and_leave_nothing,
                               begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
