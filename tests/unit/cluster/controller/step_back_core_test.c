/* step_back_core_test.c - when a broker steps back, and when it returns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cluster/controller/step_back_core.h"

enum { BROKERS_MAX = 5, NEVER = -1, PATIENCE_S = 300 };

/* A disk does the same in each second, and is probed on request. */
struct world {
    int32_t count;
    struct step_back_core cores[BROKERS_MAX];
    struct step_back_second disks[BROKERS_MAX];
    bool is_idle[BROKERS_MAX];
};

static void tick(struct world *w)
{
    bool probes = false;

    for (int32_t i = 0; i < w->count; i++) {
        probes |= w->cores[i].report.asks_for_probes;
    }
    for (int32_t i = 0; i < w->count; i++) {
        struct step_back_report others[BROKERS_MAX] = {0};
        struct step_back_second second = w->disks[i];

        for (int32_t j = 1; j < w->count; j++) {
            others[j - 1] = w->cores[(i + j) % w->count].report;
        }
        second.was_probed = probes;
        second.had_slow_call = !w->is_idle[i] && second.wait_ms >= 50;
        second.wait_ms = w->is_idle[i] && !probes ? 0 : second.wait_ms;
        step_back_core_tick(&w->cores[i], second, others, w->count - 1);
    }
}

/* The seconds until the first broker reports this fault. */
static int32_t until(struct world *w, enum broker_fault fault)
{
    for (int32_t seconds = 1; seconds <= PATIENCE_S; seconds++) {
        tick(w);
        if (w->cores[0].report.fault == fault) {
            return seconds;
        }
    }
    return NEVER;
}

static void a_slow_disk_must_be_much_slower_than_a_majority(void **unused)
{
    static const struct {
        int32_t count;
        int32_t waits_ms[BROKERS_MAX];
        bool steps_back;
    } cases[] = {
        {3, {500, 5, 5}, true},
        {3, {49, 0, 0}, false},
        {3, {500, 500, 500}, false},
        {3, {500, 130, 5}, false},
        {2, {500, 5}, true},
        {1, {500}, false},
        {5, {500, 500, 5, 5, 5}, true},
        {5, {500, 500, 500, 5, 5}, false},
        {4, {500, 500, 5, 5}, false},
    };

    for (size_t i = 0; i < 2 * ARRAY_COUNT(cases); i++) {
        struct world w = {.count = cases[i / 2].count};

        for (int32_t j = 0; j < w.count; j++) {
            w.disks[j].wait_ms = cases[i / 2].waits_ms[j];
            w.is_idle[j] = j > 0 && i % 2 == 1;
        }
        assert_int_equal(until(&w, BROKER_FAULT_SLOW),
                         cases[i / 2].steps_back ? 11 : NEVER);
    }
}

static void rare_slow_seconds_neither_begin_nor_end_it(void **unused)
{
    struct world w = {.count = 3};

    for (int round = 0; round < 2; round++) {
        for (int32_t second = 0; second < PATIENCE_S; second++) {
            w.disks[0].wait_ms = second % 4 == 0 ? 900 : 1;
            tick(&w);
            assert_int_equal(w.cores[0].report.fault,
                             round ? BROKER_FAULT_SLOW : BROKER_FAULT_NONE);
        }
        w.disks[0].wait_ms = 900;
        assert_int_not_equal(until(&w, BROKER_FAULT_SLOW), NEVER);
    }
}

static void it_stays_back_while_idle_or_while_a_peer_restarts(void **unused)
{
    struct world w = {.count = 3, .disks = {{.wait_ms = 500}}};

    assert_int_not_equal(until(&w, BROKER_FAULT_SLOW), NEVER);
    w.is_idle[0] = true;
    for (int32_t second = 0; second < PATIENCE_S; second++) {
        w.cores[1] = (struct step_back_core){0};
        tick(&w);
        assert_int_equal(w.cores[0].report.fault, BROKER_FAULT_SLOW);
    }
    w.disks[1].wait_ms = w.disks[2].wait_ms = 500;
    assert_int_not_equal(until(&w, BROKER_FAULT_NONE), NEVER);
    assert_int_equal(until(&w, BROKER_FAULT_SLOW), NEVER);
    assert_false(w.cores[0].report.asks_for_probes);
}

static void each_relapse_delays_the_return(void **unused)
{
    static const int32_t waits_s[] = {5, 30, 60, 120, 120};
    struct world w = {.count = 3};

    for (size_t i = 0; i <= ARRAY_COUNT(waits_s); i++) {
        for (int j = 0; i == ARRAY_COUNT(waits_s) && j < 2; j++) {
            assert_int_equal(until(&w, BROKER_FAULT_FULL), NEVER);
        }
        w.disks[0].is_full = true;
        assert_int_equal(until(&w, BROKER_FAULT_FULL), 2);
        w.disks[0].is_full = false;
        assert_int_equal(until(&w, BROKER_FAULT_NONE),
                         1 + waits_s[i % ARRAY_COUNT(waits_s)]);
    }
}

static void one_error_is_not_enough_and_all_full_disks_stay(void **unused)
{
    struct world w = {.count = 3, .disks = {{.had_error = true}}};

    tick(&w);
    w.disks[0].had_error = false;
    assert_int_equal(until(&w, BROKER_FAULT_FAILING), NEVER);
    w.disks[0].had_error = true;
    assert_int_equal(until(&w, BROKER_FAULT_FAILING), 3);
    w.disks[0].had_error = false;
    assert_int_equal(until(&w, BROKER_FAULT_NONE), 24);
    w.disks[0].is_full = w.disks[1].is_full = true;
    assert_int_equal(until(&w, BROKER_FAULT_FULL), NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_disk_must_be_much_slower_than_a_majority),
        cmocka_unit_test(rare_slow_seconds_neither_begin_nor_end_it),
        cmocka_unit_test(it_stays_back_while_idle_or_while_a_peer_restarts),
        cmocka_unit_test(each_relapse_delays_the_return),
        cmocka_unit_test(one_error_is_not_enough_and_all_full_disks_stay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
