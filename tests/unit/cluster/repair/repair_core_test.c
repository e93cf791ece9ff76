/* Transcripts of repair rounds: which replica is asked, and the verdict. */
#include "cluster/repair/repair_core.h"

#include "lib/fixture.h"

#include <stdio.h>

/* Broker 2 is damaged; brokers 3 and 1 have the other replicas. */
struct world {
    struct repair_core core;
    struct damage_list damage;
    struct repair_source sources[2];
    int32_t sources_count;
    char text[80];
};

static void damage(struct world *w, int64_t from, int64_t to)
{
    (void)damage_add(&w->damage, &(struct log_damage){.from = from, .to = to});
}

/* Owns the ranges of all worlds. */
static struct arena arena;

static void begin(struct world *w)
{
    *w = (struct world){.sources = {{3, true}, {1, true}}, .sources_count = 2};
    w->damage.arena = &arena;
    w->core.known.arena = &arena;
    damage(w, 10, 20);
}

static const char *next(struct world *w)
{
    static const char *const states[] = {"open", "waiting", "blocked", "lost"};
    struct repair_view view = {&w->damage, w->sources, w->sources_count, 10};
    struct repair_step step = repair_core_next(&w->core, &view);

    if (step.kind == REPAIR_PAUSE) {
        (void)snprintf(w->text, sizeof(w->text), "%s %d, pause %d%s",
                       states[w->core.verdict.state], w->core.verdict.broker,
                       (int)step.pause_ms, step.must_log ? ", log" : "");
    } else if (step.kind == REPAIR_FETCH) {
        (void)snprintf(w->text, sizeof(w->text), "%d-%d from %d%s",
                       (int)step.from, (int)step.to, step.source,
                       step.is_last_resort ? ", last resort" : "");
    } else {
        (void)snprintf(w->text, sizeof(w->text), "%s %d-%d",
                       step.kind == REPAIR_SKIP ? "skip" : "trim",
                       (int)step.from, (int)step.to);
    }
    return w->text;
}

#define NEXT(w, text) assert_string_equal(next(w), (text))

static void each_replica_supplies_what_it_has(void **unused)
{
    struct world w;

    begin(&w);
    damage(&w, 30, 40);
    NEXT(&w, "10-20 from 1");
    (void)damage_remove(&w.damage, 10, 15);
    NEXT(&w, "30-40 from 1");
    (void)damage_remove(&w.damage, 30, 40);
    NEXT(&w, "15-20 from 3");
    (void)damage_remove(&w.damage, 15, 20);
    NEXT(&w, "open 0, pause 0");
    assert_int_equal(w.core.found_count, 2);
}

static void offsets_are_lost_when_all_replicas_have_answered(void **unused)
{
    struct world w;

    begin(&w);
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "10-20 from 3");
    NEXT(&w, "lost 0, pause 50, log");
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "10-20 from 3");
    NEXT(&w, "lost 0, pause 100");
    assert_int_equal(w.core.found_count, 1);
}

static void other_records_hold_up_no_later_range(void **unused)
{
    struct world w;

    begin(&w);
    w.sources_count = 1;
    damage(&w, 30, 40);
    NEXT(&w, "10-20 from 3");
    repair_core_end_step(&w.core, ERR_CORRUPT, true);
    NEXT(&w, "30-40 from 3");
    NEXT(&w, "waiting 3, pause 50");
}

static void a_replica_that_is_down_or_fails_is_awaited(void **unused)
{
    struct world w;

    begin(&w);
    w.sources[0].can_answer = false;
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "waiting 3, pause 50");
    w.sources[0].can_answer = true;
    damage(&w, 30, 40);
    NEXT(&w, "10-20 from 1");
    repair_core_end_step(&w.core, ERR_REQUEST_TIMED_OUT, true);
    NEXT(&w, "10-20 from 3");
    NEXT(&w, "30-40 from 3");
    NEXT(&w, "waiting 1, pause 50");
}

static void pauses_grow_and_a_wait_is_logged_once(void **unused)
{
    struct world w;
    int logs = 0;

    begin(&w);
    w.sources[0].can_answer = w.sources[1].can_answer = false;
    for (int i = 0; i < 20; i++) {
        logs += strstr(next(&w), "log") != NULL;
    }
    assert_int_equal(logs, 1);
    NEXT(&w, "waiting 1, pause 10000");
    repair_core_wake(&w.core);
    NEXT(&w, "waiting 1, pause 50");
}

static void damage_that_is_found_during_a_round_is_not_lost(void **unused)
{
    struct world w;

    begin(&w);
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "10-20 from 3");
    damage(&w, 0, 5);
    NEXT(&w, "open 0, pause 0");
    NEXT(&w, "0-5 from 1");
}

static void a_replica_that_joins_during_a_round_is_asked(void **unused)
{
    struct world w;

    begin(&w);
    NEXT(&w, "10-20 from 1");
    w.sources[1].broker = 4;
    NEXT(&w, "10-20 from 3");
    NEXT(&w, "10-20 from 4");
}

static void a_local_failure_is_never_a_loss(void **unused)
{
    struct world w;

    begin(&w);
    repair_core_accept(&w.core, (struct repair_consent){10, 20, true});
    NEXT(&w, "10-20 from 1");
    repair_core_end_step(&w.core, ERR_CANCELLED, false);
    NEXT(&w, "open 0, pause 50");
    repair_core_accept(&w.core, (struct repair_consent){10, 20, true});
    NEXT(&w, "10-20 from 1");
    repair_core_end_step(&w.core, ERR_FULL, false);
    NEXT(&w, "blocked 0, pause 100, log");
}

static void the_last_resort_comes_after_all_other_sources(void **unused)
{
    struct world w;

    begin(&w);
    w.sources[0].can_answer = false;
    NEXT(&w, "10-20 from 1");
    repair_core_end_step(&w.core, ERR_DAMAGED, false);
    NEXT(&w, "waiting 3, pause 50");
    w.sources[0].can_answer = true;
    NEXT(&w, "10-20 from 1");
    repair_core_end_step(&w.core, ERR_DAMAGED, false);
    NEXT(&w, "10-20 from 3");
    NEXT(&w, "10-20 from 1, last resort");
}

static void a_loss_is_accepted_only_after_a_new_round(void **unused)
{
    struct world w;

    begin(&w);
    damage(&w, 30, 40);
    NEXT(&w, "10-20 from 1");
    repair_core_accept(&w.core, (struct repair_consent){10, 20, false});
    NEXT(&w, "10-20 from 1");
    (void)damage_remove(&w.damage, 10, 12);
    NEXT(&w, "30-40 from 1");
    NEXT(&w, "12-20 from 3");
    NEXT(&w, "30-40 from 3");
    NEXT(&w, "skip 12-20");
    (void)damage_remove(&w.damage, 12, 20);
    NEXT(&w, "lost 0, pause 50, log");
}

static void only_force_gives_up_what_an_absent_replica_may_have(void **unused)
{
    struct world w;

    begin(&w);
    w.sources[0].can_answer = false;
    repair_core_accept(&w.core, (struct repair_consent){10, 20, false});
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "waiting 3, pause 50");
    repair_core_accept(&w.core, (struct repair_consent){10, 20, true});
    NEXT(&w, "10-20 from 1");
    NEXT(&w, "skip 10-20");
}

static void an_only_replica_needs_no_timer(void **unused)
{
    struct world w;

    begin(&w);
    w.sources_count = 0;
    w.damage.ranges[0].cause = LOG_DAMAGE_OLDEST;
    NEXT(&w, "lost 0, pause -1, log");
    repair_core_accept(&w.core, (struct repair_consent){10, 20, false});
    NEXT(&w, "trim 10-20");
    (void)damage_remove(&w.damage, 10, 15); /* as a repair does */
    repair_core_accept(&w.core, (struct repair_consent){15, 20, false});
    NEXT(&w, "skip 15-20");
}

/* The texts are checkpoints without their first line. -1: it cannot tell. */
static int64_t shared_with_guess(const char *damaged_text, int64_t guessed_end,
                                 const char *source_text, int64_t from)
{
    struct epochs logs[2] = {{0}};
    const char *texts[] = {damaged_text, source_text};
    char text[80];
    int64_t end;
    enum err err;

    for (int i = 0; i < 2; i++) {
        (void)snprintf(text, sizeof(text), "0\n%s\n", texts[i]);
        assert_int_equal(epochs_decode(&logs[i], str_of(text)), ERR_NONE);
    }
    err = repair_core_shared_end(
        (struct repair_history){&logs[0], 100, guessed_end},
        (struct repair_history){&logs[1], 90, 0}, 50, from, &end);
    epochs_fini(&logs[0]);
    epochs_fini(&logs[1]);
    return err ? -1 : end;
}

static int64_t shared(const char *damaged_text, const char *source_text,
                      int64_t from)
{
    return shared_with_guess(damaged_text, 0, source_text, from);
}

static void a_source_answers_only_for_the_same_history(void **unused)
{
    assert_int_equal(shared("1\n1 0", "1\n1 0", 60), 90);
    assert_int_equal(shared("2\n1 0\n2 70", "1\n1 0", 60), 70);
    assert_int_equal(shared("3\n1 0\n2 30\n4 60", "3\n1 0\n3 20\n5 80", 10),
                     20);
    assert_int_equal(shared("1\n2 0", "1\n3 0", 60), 0);
}

static void other_committed_records_are_no_sign_of_a_loss(void **unused)
{
    assert_int_equal(shared("1\n2 0", "1\n3 0", 10), -1);
    assert_int_equal(shared("1\n1 0", "2\n1 0\n2 10", 10), -1);
}

static void without_epochs_only_committed_records_count(void **unused)
{
    assert_int_equal(shared("0", "1\n1 0", 10), 50);
    assert_int_equal(shared("1\n1 0", "1\n2 80", 60), -1);
    assert_int_equal(shared("0", "1\n1 0", 95), 50);
}

static void below_a_guessed_end_only_committed_records_count(void **unused)
{
    const char *rebuilt = "2\n1 0\n2 70";

    assert_int_equal(shared_with_guess(rebuilt, 70, "1\n1 0", 40), 50);
    assert_int_equal(shared_with_guess(rebuilt, 70, "1\n1 0", 50), -1);
    assert_int_equal(shared_with_guess(rebuilt, 70, "2\n1 0\n2 60", 50), 90);
    /* The guess has missed an epoch that the source has. */
    assert_int_equal(shared_with_guess("2\n1 0\n3 70", 70, "2\n1 0\n2 60", 60),
                     -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_replica_supplies_what_it_has),
        cmocka_unit_test(below_a_guessed_end_only_committed_records_count),
        cmocka_unit_test(offsets_are_lost_when_all_replicas_have_answered),
        cmocka_unit_test(a_replica_that_is_down_or_fails_is_awaited),
        cmocka_unit_test(pauses_grow_and_a_wait_is_logged_once),
        cmocka_unit_test(damage_that_is_found_during_a_round_is_not_lost),
        cmocka_unit_test(a_replica_that_joins_during_a_round_is_asked),
        cmocka_unit_test(a_local_failure_is_never_a_loss),
        cmocka_unit_test(the_last_resort_comes_after_all_other_sources),
        cmocka_unit_test(a_loss_is_accepted_only_after_a_new_round),
        cmocka_unit_test(only_force_gives_up_what_an_absent_replica_may_have),
        cmocka_unit_test(other_records_hold_up_no_later_range),
        cmocka_unit_test(an_only_replica_needs_no_timer),
        cmocka_unit_test(a_source_answers_only_for_the_same_history),
        cmocka_unit_test(other_committed_records_are_no_sign_of_a_loss),
        cmocka_unit_test(without_epochs_only_committed_records_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
