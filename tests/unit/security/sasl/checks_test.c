/* The queue for the checks of logins, on a real loop. */
#include "security/sasl/checks.h"

#include "lib/fixture.h"
#include "io/loop/loop.h"

#include <semaphore.h>

enum { FLOOD = CHECKS_OF_ADDRESS_MAX };

/* The flood's checks come first; the last check is that of another address. */
static struct {
    struct loops *loops;
    struct checks checks;
    struct check items[FLOOD + 2];
    struct work compute;
    sem_t released;
    int ran;
    int other_ran_as;
    int started;
    int done;
} world;

static void run_check(struct check *check)
{
    if (check == &world.items[0]) {
        sem_wait(&world.released);
    }
    if (check == &world.items[FLOOD + 1]) {
        world.other_ran_as = world.ran;
    }
    world.ran++;
}

static void check_done(struct check *check)
{
    if (++world.done == world.started) {
        loops_stop(world.loops);
    }
}

static void release(struct work *work)
{
    sem_post(&world.released);
}

static void ignore(struct work *work)
{
}

static void flood(void *arg)
{
    for (int i = 0; i < FLOOD + 2; i++) {
        world.items[i].run = run_check;
        world.items[i].done = check_done;
        world.items[i].is_abandoned = i == FLOOD - 1;
        world.started += checks_start(&world.checks, &world.items[i],
                                      str_of(i <= FLOOD ? "flood" : "other"));
    }
    /* The login thread is blocked until a plugin thread has run. */
    world.compute = (struct work){.run = release, .done = ignore};
    env_compute(loop_env(loop_current()), &world.compute);
}

static void a_flood_is_bounded_and_delays_nobody_else(void **state)
{
    assert_true(FLOOD >= 1000); /* the default of limits.connections_per_ip */
    sem_init(&world.released, 0, 0);
    assert_int_equal(loops_open(1, 1, &world.loops, NULL), ERR_NONE);
    loops_run(world.loops, flood, NULL);
    loops_close(world.loops);
    assert_int_equal(world.started, FLOOD + 1);
    assert_int_equal(world.ran, FLOOD);
    assert_int_equal(world.other_ran_as, 1);
    assert_int_equal(world.checks.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_is_bounded_and_delays_nobody_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
