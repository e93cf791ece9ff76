/* When the feature level may rise. */
#include "cluster/controller/features_core.h"

#include "lib/fixture.h"

static struct features_member members[3];

/* The heartbeat of a run that supports level 8, and echoes the time echo_ms. */
static struct control_heartbeat beat_of(uint8_t run, int64_t echo_ms)
{
    return (struct control_heartbeat){.incarnation = {{run}},
                                      .echo_ms = echo_ms,
                                      .supported_level = 8,
                                      .allowed_level = 8,
                                      .program_version = STR_LIT("1.2.3")};
}

static void hear(int member, struct control_heartbeat beat, int64_t now_ms)
{
    features_core_hear(&members[member].claim, &beat, now_ms);
}

static bool may_rise(int64_t now_ms)
{
    return features_core_may_rise(7, members, 3, now_ms);
}

static enum features_hold hold(int member, int64_t now_ms)
{
    return features_core_hold(&members[member].claim, 7, now_ms);
}

/* All members are first heard at 100, and echo the time 200. */
static void hear_all(void)
{
    for (int i = 0; i < 3; i++) {
        members[i] = (struct features_member){.id = i};
        hear(i, beat_of(1, -1), 100);
        hear(i, beat_of(1, 200), 300);
    }
}

static void the_level_rises_as_far_as_all_members_support(void **state)
{
    hear_all();
    assert_true(may_rise(300));
    assert_string_equal(members[0].claim.version, "1.2.3");
    assert_false(features_core_may_rise(8, members, 3, 300));
    assert_false(features_core_may_rise(7, members, 0, 300));
}

static void a_member_that_was_never_heard_holds_the_level(void **state)
{
    hear_all();
    members[2].claim = (struct features_claim){0};
    assert_int_equal(hold(2, 300), FEATURES_ABSENT);
    assert_false(may_rise(300));
}

static void a_heartbeat_without_a_level_means_7(void **state)
{
    /* Incarnation, SentMs, EchoMs 300, flags, Applied, no members, no tags. */
    static const uint8_t bytes[44] = {2, [30] = 1, [31] = 44, [42] = 1};
    struct control_heartbeat beat;
    struct arena arena = {0};
    struct reader reader;

    reader_init(&reader, bytes, sizeof(bytes));
    control_heartbeat_decode(&reader, &arena, 0, &beat);
    assert_int_equal(reader_finish(&reader), ERR_NONE);
    hear_all();
    hear(2, beat, 300);
    assert_int_equal(members[2].claim.supported, 7);
    assert_string_equal(members[2].claim.version, "");
    assert_int_equal(hold(2, 300), FEATURES_OLD_PROGRAM);
    assert_false(may_rise(300));
    arena_reset(&arena);
}

static void a_setting_holds_the_level(void **state)
{
    struct control_heartbeat beat = beat_of(1, 200);

    hear_all();
    beat.allowed_level = 7;
    hear(1, beat, 300);
    assert_int_equal(hold(1, 300), FEATURES_SETTING);
    assert_false(may_rise(300));
}

static void an_announcement_expires(void **state)
{
    hear_all();
    assert_true(may_rise(200 + FEATURES_FRESH_MS - 1));
    assert_false(may_rise(200 + FEATURES_FRESH_MS));
    /* A heartbeat that was long on its way does not renew it. */
    hear(0, beat_of(1, 200), 5000);
    assert_int_equal(hold(0, 5000), FEATURES_ABSENT);
}

static void every_member_must_answer_after_the_last_one_began(void **state)
{
    hear_all();
    hear(2, beat_of(2, 350), 400);
    hear(2, beat_of(2, 450), 500);
    hear(0, beat_of(1, 450), 500);
    /* Member 1 may have been taken back since 200. */
    assert_int_equal(hold(1, 500), FEATURES_READY);
    assert_false(may_rise(500));
    hear(1, beat_of(1, 450), 500);
    assert_true(may_rise(500));
}

static void a_new_run_inherits_no_round_trip(void **state)
{
    hear_all();
    hear(2, beat_of(2, -1), 300);
    assert_int_equal(hold(2, 300), FEATURES_ABSENT);
}

static void the_word_of_a_controller_does_not_raise_the_level(void **state)
{
    hear_all();
    for (int i = 0; i < 3; i++) {
        members[i].claim.vouched_ms = 5000;
        assert_int_equal(hold(i, 5000), FEATURES_READY);
    }
    assert_false(may_rise(5000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_level_rises_as_far_as_all_members_support),
        cmocka_unit_test(a_member_that_was_never_heard_holds_the_level),
        cmocka_unit_test(a_heartbeat_without_a_level_means_7),
        cmocka_unit_test(a_setting_holds_the_level),
        cmocka_unit_test(an_announcement_expires),
        cmocka_unit_test(every_member_must_answer_after_the_last_one_began),
        cmocka_unit_test(a_new_run_inherits_no_round_trip),
        cmocka_unit_test(the_word_of_a_controller_does_not_raise_the_level),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
