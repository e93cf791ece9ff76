/* compact_map_core_test.c - the latest offset of each key. */
#include "lib/fixture.h"
#include "storage/log/compact_map_core.h"
#include <stdio.h>

enum { KEYS = 20000 };

static struct str key_of(char text[16], int key)
{
    return str_sub(text, (size_t)snprintf(text, 16, "key-%d", key));
}

static void compact_map_knows_the_latest_offset_of_each_key(void **state)
{
    static int64_t latest[KEYS];
    struct compact_map map;
    uint64_t random = 7;
    char text[16];

    compact_map_init(&map, KEYS);
    for (int64_t offset = 0; offset < 3 * KEYS; offset++) {
        int key = (int)(fixture_random(&random) % KEYS);

        assert_true(compact_map_put(&map, key_of(text, key), offset));
        latest[key] = offset + 1;
    }
    for (int key = 0; key < KEYS; key++) {
        assert_int_equal(compact_map_find(&map, key_of(text, key)),
                         latest[key] - 1);
    }
    compact_map_fini(&map);
}

static void compact_map_refuses_new_keys_only_when_it_is_full(void **state)
{
    struct compact_map map;

    compact_map_init(&map, 2);
    assert_int_equal(compact_map_find(&map, STR_LIT("a")), -1);
    assert_true(compact_map_put(&map, STR_LIT("a"), 0));
    assert_true(compact_map_put(&map, STR_LIT(""), 1));
    assert_false(compact_map_put(&map, STR_LIT("b"), 2));
    assert_true(compact_map_put(&map, STR_LIT("a"), 3));
    assert_int_equal(compact_map_find(&map, STR_LIT("a")), 3);
    assert_int_equal(compact_map_find(&map, STR_LIT("")), 1);
    assert_int_equal(compact_map_find(&map, STR_LIT("b")), -1);
    compact_map_fini(&map);
}

static void compact_map_follows_the_memory_limit(void **state)
{
    assert_int_equal(compact_map_keys_for(16 << 20), 1536 << 10);
    assert_int_equal(compact_map_keys_for(1 << 30), 6 << 20);
    assert_int_equal(compact_map_keys_for(UINT64_MAX), 48 << 20);
}

static void compact_map_does_not_double_when_it_is_full(void **state)
{
    struct compact_map map;
    char text[16];

    compact_map_init(&map, 768);
    for (int key = 0; key < 800; key++) {
        assert_int_equal(compact_map_put(&map, key_of(text, key), key),
                         key < 768);
    }
    assert_int_equal(map.capacity, 1024);
    compact_map_fini(&map);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compact_map_knows_the_latest_offset_of_each_key),
        cmocka_unit_test(compact_map_refuses_new_keys_only_when_it_is_full),
        cmocka_unit_test(compact_map_follows_the_memory_limit),
        cmocka_unit_test(compact_map_does_not_double_when_it_is_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
