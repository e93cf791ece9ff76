/* Random lives of a consumer group; walk.h says what must hold. */
#include "unit/coordinator/consumer/walk.h"

#include "lib/fixture.h"

static void the_invariants_hold_whatever_clients_send(void **state)
{
    enum { LIVES = 200 };
    static uint8_t life[4000];
    uint64_t seed = 848;
    long stable = 0;

    for (size_t i = 1; i <= LIVES * sizeof(life); i++) {
        life[i % sizeof(life)] = (uint8_t)(fixture_random(&seed) >> 32);
        if (i % sizeof(life) == 0) {
            stable += walk_bytes(life, sizeof(life));
        }
    }
    assert_in_range(stable, LIVES, INT32_MAX); /* the walks get somewhere */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_invariants_hold_whatever_clients_send),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
