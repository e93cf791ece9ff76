/* schema_ids_test.c - how far schema ids skip. */
#include "replication.h"

#include "metadata/state/schema_ids_core.h"

static int32_t skip_from(int32_t last_id, uint32_t random)
{
    const struct registry registry = {.last_id = last_id};
    const struct state state = {.registry = &registry};

    return schema_ids_skip(&state, random).change_registry.last_id;
}

static void a_skip_has_a_fixed_and_a_random_part(void **unused)
{
    (void)unused;
    assert_int_equal(skip_from(7, 0), 100007);
    assert_int_equal(skip_from(7, 4999999), 5100006);
    assert_int_equal(skip_from(7, 5000000), 100007);
    assert_int_equal(skip_from(INT32_MAX - 100001, 0), INT32_MAX - 1);
    assert_int_equal(skip_from(INT32_MAX - 100001, 2), INT32_MAX);
    assert_int_equal(skip_from(INT32_MAX, UINT32_MAX), INT32_MAX);
}

static void the_skip_of_a_migration_is_completed_once(void **unused)
{
    struct registry registry = {.revision = 1, .last_id = 100000};
    struct state state = {.registry = &registry};

    (void)unused;
    assert_false(schema_ids_lack_random(&state));
    state.producer_id_next = INT32_MAX;
    assert_true(schema_ids_lack_random(&state));
    assert_int_equal(schema_ids_skip(&state, 5).change_registry.last_id,
                     100005);
    registry.revision++;
    assert_false(schema_ids_lack_random(&state));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_skip_has_a_fixed_and_a_random_part),
        cmocka_unit_test(the_skip_of_a_migration_is_completed_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
