/* liveness_core_test.c - which brokers count as alive. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cluster/controller/liveness_core.h"

struct world {
    struct liveness_core core;
    struct liveness_peer peer;
    int64_t now_ms;
    uint64_t applied;
    uint64_t wanted;
    bool is_term_overdue;
};

enum { NOBODY = 0, MAJORITY = 1, PEER = 2, ALL = MAJORITY | PEER };

/* Lets time pass, in which this node hears those in `heard`. */
static enum liveness_verdict pass(struct world *w, int64_t ms, int heard)
{
    for (; ms > 0; ms -= LIVENESS_TICK_MS) {
        w->now_ms += LIVENESS_TICK_MS;
        if (heard & MAJORITY) {
            liveness_core_touch(&w->core, w->now_ms, w->now_ms);
        }
        if (heard & PEER) {
            liveness_core_hear(&w->peer, w->now_ms, false);
        }
        liveness_core_tick(&w->core, w->applied, w->wanted, w->is_term_overdue,
                           w->now_ms);
    }
    return liveness_core_judge(&w->core, &w->peer, w->now_ms);
}

static struct world healthy(void)
{
    struct world w = {0};

    liveness_core_init(&w.core, 0);
    liveness_core_register(&w.peer, 7, 0);
    assert_int_equal(pass(&w, 10000, ALL), LIVENESS_ALIVE);
    return w;
}

static void a_closed_link_counts_at_once(void **state)
{
    struct world w = healthy();

    liveness_core_link(&w.peer, true);
    assert_int_equal(pass(&w, 0, NOBODY), LIVENESS_CLOSED);
    /* Its last heartbeat arrives after the close. */
    assert_int_equal(pass(&w, 200, ALL), LIVENESS_CLOSED);
}

static void a_new_link_alone_does_not_unfence(void **state)
{
    struct world w = healthy();

    liveness_core_link(&w.peer, true);
    liveness_core_link(&w.peer, false);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 200, ALL), LIVENESS_ALIVE);
}

static void silence_counts_after_three_seconds(void **state)
{
    struct world w = healthy();

    assert_int_equal(pass(&w, 2800, MAJORITY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_SILENT);
    /* Heartbeats with an old echo: the link works in one direction only. */
    liveness_core_hear(&w.peer, 10000, false);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_SILENT);
    assert_int_equal(pass(&w, 200, ALL), LIVENESS_ALIVE);
}

static void an_election_gives_a_silent_controller_no_more_time(void **state)
{
    struct world w = healthy();

    pass(&w, 1200, NOBODY);
    assert_false(w.core.is_cut_off);
    assert_int_equal(pass(&w, 1800, MAJORITY), LIVENESS_SILENT);
}

static void a_new_registration_is_a_fresh_start(void **state)
{
    struct world w = healthy();

    liveness_core_link(&w.peer, true);
    liveness_core_register(&w.peer, 7, w.now_ms);
    assert_int_equal(pass(&w, 9000, MAJORITY), LIVENESS_CLOSED);
    liveness_core_register(&w.peer, 8, w.now_ms);
    assert_int_equal(pass(&w, 2800, MAJORITY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_SILENT);
}

static void a_paused_controller_listens_before_it_fences(void **state)
{
    struct world w = healthy();

    w.now_ms += 60000;
    liveness_core_link(&w.peer, true);
    assert_int_equal(pass(&w, 0, NOBODY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 1400, MAJORITY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 400, MAJORITY), LIVENESS_CLOSED);
}

static void a_node_that_was_cut_off_listens_before_it_fences(void **state)
{
    struct world w = healthy();

    pass(&w, 3000, NOBODY);
    assert_true(w.core.is_cut_off);
    assert_int_equal(pass(&w, 1400, MAJORITY), LIVENESS_UNSURE);
    assert_false(w.core.is_cut_off);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_SILENT);
}

static void a_node_that_cannot_apply_is_stuck_until_it_does(void **state)
{
    struct world w = healthy();

    w.wanted = 5;
    pass(&w, 4000, ALL);
    assert_false(w.core.is_stuck);
    pass(&w, 200, ALL);
    assert_true(w.core.is_stuck);
    liveness_core_hear(&w.peer, w.now_ms, true);
    assert_int_equal(pass(&w, 0, NOBODY), LIVENESS_STUCK);
    w.applied = 5;
    pass(&w, 200, ALL);
    assert_false(w.core.is_stuck);
}

static void a_busy_or_cut_off_node_is_not_stuck(void **state)
{
    struct world w = healthy();

    for (int i = 0; i < 100; i++) {
        w.wanted = ++w.applied + 3;
        pass(&w, 200, ALL);
        assert_false(w.core.is_stuck);
    }
    pass(&w, 60000, NOBODY);
    assert_false(w.core.is_stuck);
}

static void a_node_that_cannot_store_its_term_is_stuck(void **state)
{
    for (int heard = NOBODY; heard <= ALL; heard++) {
        struct world w = healthy();

        w.is_term_overdue = true;
        pass(&w, 3800, heard);
        assert_false(w.core.is_stuck);
        pass(&w, 200, heard);
        assert_true(w.core.is_stuck);
        w.is_term_overdue = false;
        pass(&w, 200, heard);
        assert_false(w.core.is_stuck);
    }
}

static void the_majority_is_as_recent_as_its_last_member(void **state)
{
    const int64_t silent_ms[] = {0, 700, 40, 9000, 10};
    const int64_t expected_ms[] = {0, 700, 40, 700, 40};

    for (uint32_t voters = 1; voters <= 5; voters++) {
        assert_int_equal(liveness_core_majority_ms(silent_ms, voters),
                         expected_ms[voters - 1]);
    }
}

static bool is_patient(const struct world *w)
{
    return liveness_core_is_patient(&w->core, &w->peer, w->now_ms);
}

static void silence_counts_from_the_last_word_of_the_controller(void **state)
{
    struct world w = healthy();

    pass(&w, 6000, MAJORITY);
    liveness_core_vouch(&w.peer, w.now_ms, 30);
    assert_int_equal(pass(&w, 800, MAJORITY), LIVENESS_UNSURE);
    assert_true(is_patient(&w));
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_UNSURE);
    assert_false(is_patient(&w));
    assert_int_equal(pass(&w, 1800, MAJORITY), LIVENESS_UNSURE);
    assert_int_equal(pass(&w, 200, MAJORITY), LIVENESS_SILENT);
}

static void the_controller_vouches_only_for_skipped_heartbeats(void **state)
{
    struct world w = healthy();

    pass(&w, 3000, MAJORITY);
    liveness_core_vouch(&w.peer, w.now_ms, 3);
    assert_int_equal(pass(&w, 0, MAJORITY), LIVENESS_SILENT);
    pass(&w, 8000, MAJORITY);
    liveness_core_vouch(&w.peer, w.now_ms, 64);
    assert_int_equal(pass(&w, 0, MAJORITY), LIVENESS_SILENT);
}

static void a_stuck_node_is_not_patient(void **state)
{
    struct world w = healthy();

    w.wanted = 1;
    pass(&w, 5000, ALL);
    liveness_core_vouch(&w.peer, w.now_ms, 30);
    assert_false(is_patient(&w));
}

static int beats_in_100_ticks(bool own, bool peer, int32_t members)
{
    struct liveness_pace pace = {.is_peer_patient = peer};
    int beats = 1;

    assert_true(liveness_core_pace(&pace, own, members));
    for (int i = 1; i < 100; i++) {
        beats += liveness_core_pace(&pace, own, members);
    }
    return beats;
}

static void heartbeats_are_skipped_only_if_both_ends_are_patient(void **state)
{
    assert_int_equal(beats_in_100_ticks(true, false, 30), 100);
    assert_int_equal(beats_in_100_ticks(false, true, 30), 100);
    assert_int_equal(beats_in_100_ticks(true, true, 3), 100);
    assert_int_equal(beats_in_100_ticks(true, true, 7), 20);
    assert_int_equal(beats_in_100_ticks(true, true, 64), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_closed_link_counts_at_once),
        cmocka_unit_test(a_new_link_alone_does_not_unfence),
        cmocka_unit_test(silence_counts_after_three_seconds),
        cmocka_unit_test(an_election_gives_a_silent_controller_no_more_time),
        cmocka_unit_test(a_new_registration_is_a_fresh_start),
        cmocka_unit_test(a_paused_controller_listens_before_it_fences),
        cmocka_unit_test(a_node_that_was_cut_off_listens_before_it_fences),
        cmocka_unit_test(a_node_that_cannot_apply_is_stuck_until_it_does),
        cmocka_unit_test(a_busy_or_cut_off_node_is_not_stuck),
        cmocka_unit_test(a_node_that_cannot_store_its_term_is_stuck),
        cmocka_unit_test(the_majority_is_as_recent_as_its_last_member),
        cmocka_unit_test(silence_counts_from_the_last_word_of_the_controller),
        cmocka_unit_test(the_controller_vouches_only_for_skipped_heartbeats),
        cmocka_unit_test(a_stuck_node_is_not_patient),
        cmocka_unit_test(heartbeats_are_skipped_only_if_both_ends_are_patient),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
