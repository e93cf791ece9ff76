/* witness_test.c - envelopes, and who stops when digests differ. */
#include "unit/metadata/state/replication.h"

/* An envelope from a broker whose digest is off by `difference`. */
static struct command envelope(struct world *w, int32_t id, uint64_t difference)
{
    return (struct command){
        .type = COMMAND_ENVELOPE,
        .envelope = {
            .broker_id = id,
            .origin = world_id('O'),
            .ticket = 7,
            .index = (int64_t)w->state.index,
            .digest = (int64_t)((uint64_t)state_digest(&w->state) + difference),
            .command = script_encode("ids 1 10", 0, &w->arena)}};
}

static void the_result_has_the_ticket_even_of_a_refused_command(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 3);
    c = envelope(&w, 2, 0);
    c.envelope.command = script_encode("untopic X", 0, &w.arena);
    assert_int_equal(world_do(&w, c), ERR_UNKNOWN_TOPIC_ID);
    assert_int_equal(w.result.type, COMMAND_DELETE_TOPIC);
    assert_int_equal(w.result.ticket, 7);
    assert_true(uuid_eq(w.result.origin, world_id('O')));
    assert_int_equal(
        command_encode(&c, STATE_SCHEMA_VERSION, &w.arena, &c.envelope.command),
        ERR_NONE);
    assert_int_equal(world_do(&w, c), ERR_MALFORMED);
    world_fini(&w);
}

static void brokers_that_differ_alone_stop_nobody_else(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(world_do(&w, envelope(&w, 2, 5)), ERR_NONE);
        assert_int_equal(world_do(&w, envelope(&w, 3, 0)), ERR_NONE);
    }
    assert_int_equal(w.state.witness.disputes, 1);
    assert_int_equal(world_do(&w, envelope(&w, 3, 6)), ERR_NONE);
    world_fini(&w);
}

static void a_node_stops_when_most_brokers_agree_against_it(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 5);
    c = envelope(&w, 4, 5);
    assert_int_equal(world_do(&w, envelope(&w, 2, 5)), ERR_NONE);
    assert_int_equal(world_do(&w, envelope(&w, 3, 5)), ERR_NONE);
    assert_int_equal(world_do(&w, c), ERR_DAMAGED);
    assert_non_null(strstr(w.why.text, "differs from that of 3 other"));
    world_fini(&w);
}

static void a_digest_that_is_too_old_is_not_compared(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 3);
    c = envelope(&w, 2, 0);
    for (int i = 0; i < 2 * WITNESS_INDEXES; i++) {
        assert_int_equal(world_do(&w, c), ERR_NONE);
    }
    assert_int_equal(w.state.witness.disputes, 0);
    world_fini(&w);
}

/* Data folders hold digests: with another number here they would not open. */
static void the_digest_of_a_state_is_the_same_in_every_version(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "12", 2);
    world_say(&w, "broker 4 rack host:1");
    world_say(&w, "alter T retention.ms=5");
    world_say(&w, "topic __lanes.t L 1");
    world_say(&w, "plugin p 1 text");
    world_say(&w, "attach T p 1 shadow");
    world_say(&w, "commit g -1 T:0:5:text");
    world_say(&w, "group g -1 1 m:sub:asg");
    assert_int_equal((uint64_t)state_digest(&w.state), 0x53a74cbe059ddca8);
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_result_has_the_ticket_even_of_a_refused_command),
        cmocka_unit_test(brokers_that_differ_alone_stop_nobody_else),
        cmocka_unit_test(a_node_stops_when_most_brokers_agree_against_it),
        cmocka_unit_test(a_digest_that_is_too_old_is_not_compared),
        cmocka_unit_test(the_digest_of_a_state_is_the_same_in_every_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
