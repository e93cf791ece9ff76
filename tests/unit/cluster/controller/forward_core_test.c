/* forward_core_test.c - a command is repeated only when that is safe. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cluster/controller/forward_core.h"

/* The next step of a follower that has applied an entry of applied_term. */
static enum forward_step next(struct forward_core *core, int32_t term,
                              int32_t applied_term, uint64_t applied)
{
    struct forward_view view = {
        .term = term, .applied_term = applied_term, .applied = applied};

    return forward_core_next(core, &view, false);
}

static enum forward_step give_up(struct forward_core *core)
{
    return forward_core_next(core, &(struct forward_view){.applied_term = 2},
                             true);
}

/* A command that is on its way to the controller of term 2. */
static struct forward_core sent(void)
{
    struct forward_core core = {0};

    assert_int_equal(next(&core, 2, 2, 10), FORWARD_SEND);
    assert_int_equal(next(&core, 2, 2, 10), FORWARD_WAIT);
    return core;
}

static void nothing_is_sent_without_a_controller(void **state)
{
    struct forward_core core = {0};

    assert_int_equal(next(&core, 0, 2, 10), FORWARD_WAIT);
    assert_int_equal(next(&core, 3, 2, 10), FORWARD_WAIT);
    assert_int_equal(give_up(&core), FORWARD_FAIL);
}

static void only_an_applied_later_term_proves_a_loss(void **state)
{
    struct forward_core core = sent();

    forward_core_unanswered(&core);
    assert_int_equal(next(&core, 3, 2, 11), FORWARD_WAIT);
    assert_int_equal(next(&core, 3, 3, 12), FORWARD_SEND);
    assert_int_equal(core.term, 3);
}

static void a_silent_controller_is_not_waited_for(void **state)
{
    struct forward_core core = sent();

    assert_int_equal(next(&core, 3, 3, 11), FORWARD_SEND);
}

static void a_broken_link_repeats_the_same_number(void **state)
{
    struct forward_core core = sent();

    forward_core_unanswered(&core);
    assert_int_equal(next(&core, 2, 2, 10), FORWARD_REPEAT);
    forward_core_settled(&core, 15);
    assert_int_equal(next(&core, 2, 2, 14), FORWARD_WAIT);
    assert_int_equal(next(&core, 2, 2, 15), FORWARD_SEND);
}

static void a_bounced_command_has_changed_nothing(void **state)
{
    struct forward_core core = sent();

    forward_core_bounced(&core);
    assert_int_equal(give_up(&core), FORWARD_FAIL);
}

static void a_bounced_repeat_says_nothing_about_the_first(void **state)
{
    struct forward_core core = sent();

    forward_core_unanswered(&core);
    assert_int_equal(next(&core, 2, 2, 10), FORWARD_REPEAT);
    forward_core_bounced(&core);
    assert_int_equal(next(&core, 2, 2, 10), FORWARD_REPEAT);
    assert_int_equal(give_up(&core), FORWARD_UNKNOWN);
}

static void a_decision_of_the_controller_ends_with_its_term(void **state)
{
    struct forward_view view = {.term = 2, .applied_term = 2, .leads = true};
    struct forward_core core = {.only_term = 2};

    assert_int_equal(forward_core_next(&core, &view, false), FORWARD_SEND);
    assert_int_equal(next(&core, 0, 2, 10), FORWARD_UNKNOWN);
    view.term = view.applied_term = 4;
    assert_int_equal(forward_core_next(&core, &view, false), FORWARD_FAIL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_sent_without_a_controller),
        cmocka_unit_test(only_an_applied_later_term_proves_a_loss),
        cmocka_unit_test(a_silent_controller_is_not_waited_for),
        cmocka_unit_test(a_broken_link_repeats_the_same_number),
        cmocka_unit_test(a_bounced_command_has_changed_nothing),
        cmocka_unit_test(a_bounced_repeat_says_nothing_about_the_first),
        cmocka_unit_test(a_decision_of_the_controller_ends_with_its_term),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
