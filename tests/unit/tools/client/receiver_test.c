/* What a poll does with a leader that does not serve a partition. */
#include "tools/client/receiver.h"
#include "unit/tools/client/script_broker.h"

/* Polls once, after polls have failed for so long. */
static enum err poll_after(int64_t failing_ms, struct why *why)
{
    static const enum answer script[] = {ANSWER_VERSIONS, ANSWER_LEADER,
                                         ANSWER_VERSIONS, ANSWER_NOT_LEADER};
    const struct str name = STR_LIT("orders");
    const struct client_topics topics = {.names = &name, .count = 1};
    struct receiver_partition partition = {.leader = 5, .end = RECEIVER_NO_END};
    struct receiver receiver = {
        .topic = name, .partitions = &partition, .partition_count = 1};
    struct metadata_response response;
    struct arena arena = {0};
    struct broker broker;
    enum err err;

    broker_start(&broker, script, ARRAY_COUNT(script));
    assert_int_equal(client_open(broker.address, &receiver.client, why),
                     ERR_NONE);
    assert_int_equal(
        client_metadata(receiver.client, &topics, &arena, &response, why),
        ERR_NONE);
    receiver.failing_since_ms = client_now_ms() - failing_ms;
    err = receiver_poll(&receiver, 0, why);
    assert_false(receiver_is_done(&receiver));
    broker_end(&broker, receiver.client);
    arena_reset(&arena);
    return err;
}

static void
a_partition_that_nobody_serves_is_an_error_after_a_minute(void **state)
{
    struct why why = {{0}};

    assert_int_equal(poll_after(1000, &why), ERR_NONE);
    assert_int_equal(poll_after(61000, &why), ERR_NOT_LEADER_OR_FOLLOWER);
    assert_non_null(strstr(why.text, "\"orders-0\": "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            a_partition_that_nobody_serves_is_an_error_after_a_minute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
