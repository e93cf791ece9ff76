/* The client against a broker that answers what a test wrote down. */
#include "base/mem.h"
#include "unit/tools/client/script_broker.h"

static const struct client_topics all_topics = {.count = -1};

/* Plays the script to a client that asks for metadata; gives what it got. */
static enum err ask(const enum answer *script, size_t count, struct why *why)
{
    struct metadata_response response;
    struct arena arena = {0};
    struct broker broker;
    struct client *client;
    enum err err;

    broker_start(&broker, script, count);
    assert_int_equal(client_open(broker.address, &client, why), ERR_NONE);
    err = client_metadata(client, &all_topics, &arena, &response, why);
    if (!err) {
        assert_int_equal(response.topics_count, 1);
        assert_true(str_eq(response.topics[0].name, STR_LIT("orders")));
    }
    broker_end(&broker, client);
    arena_reset(&arena);
    return err;
}

#define ASK(why, ...)                                                          \
    ask((const enum answer[]){__VA_ARGS__},                                    \
        ARRAY_COUNT(((const enum answer[]){__VA_ARGS__})), why)

static void versions_are_agreed_on_before_the_first_request(void **state)
{
    struct why why = {{0}};

    assert_int_equal(ASK(&why, ANSWER_VERSIONS, ANSWER_METADATA), ERR_NONE);
}

static void an_old_broker_is_asked_again_in_version_0(void **state)
{
    struct why why = {{0}};

    assert_int_equal(
        ASK(&why, ANSWER_OLD_VERSIONS, ANSWER_OLD_VERSIONS, ANSWER_METADATA),
        ERR_NONE);
}

static void a_connection_that_ends_is_told(void **state)
{
    struct why why = {{0}};

    assert_int_equal(ASK(&why, ANSWER_CLOSE), ERR_CLOSED);
    assert_non_null(strstr(why.text, "closed the connection"));
    assert_int_equal(ASK(&why, ANSWER_VERSIONS, ANSWER_CLOSE), ERR_CLOSED);
}

static void what_is_no_kafka_is_told(void **state)
{
    struct why why = {{0}};

    assert_int_equal(ASK(&why, ANSWER_HUGE), ERR_MALFORMED);
    assert_non_null(strstr(why.text, "does not speak Kafka's protocol"));
    assert_int_equal(ASK(&why, ANSWER_NEGATIVE), ERR_MALFORMED);
    assert_int_equal(ASK(&why, ANSWER_OTHER), ERR_MALFORMED);
    assert_non_null(strstr(why.text, "answered something else"));
    assert_int_equal(ASK(&why, ANSWER_VERSIONS, ANSWER_SHORT), ERR_MALFORMED);
    assert_non_null(strstr(why.text, "sent a damaged Metadata answer"));
}

static void nobody_there_is_told_with_what_to_do(void **state)
{
    struct metadata_response response;
    struct arena arena = {0};
    struct why why = {{0}};
    struct client *client;
    char *server = mem_printf("127.0.0.1:%u", fixture_port());
    char *expected = mem_printf("nothing answers at %s; start a broker with "
                                "`tidemark serve` or name one with --server",
                                server);

    assert_int_equal(client_open(server, &client, &why), ERR_NONE);
    assert_int_equal(
        client_metadata(client, &all_topics, &arena, &response, &why),
        ERR_CLOSED);
    assert_string_equal(why.text, expected);
    client_close(client);
    mem_free(server);
    mem_free(expected);
}

static void the_second_server_is_asked_when_the_first_is_down(void **state)
{
    static const enum answer script[] = {ANSWER_VERSIONS, ANSWER_METADATA};
    struct metadata_response response;
    struct arena arena = {0};
    struct why why = {{0}};
    struct broker broker;
    struct client *client;
    char *servers;

    broker_start(&broker, script, ARRAY_COUNT(script));
    servers = mem_printf("127.0.0.1:%u,%s", fixture_port(), broker.address);
    assert_int_equal(client_open(servers, &client, &why), ERR_NONE);
    assert_int_equal(
        client_metadata(client, &all_topics, &arena, &response, &why),
        ERR_NONE);
    broker_end(&broker, client);
    mem_free(servers);
    arena_reset(&arena);
}

static void a_request_that_the_broker_lacks_is_told(void **state)
{
    static const enum answer script[] = {ANSWER_VERSIONS};
    struct arena arena = {0};
    struct why why = {{0}};
    struct broker broker;
    struct client *client;
    struct exchange x = {.arena = &arena};

    broker_start(&broker, script, ARRAY_COUNT(script));
    assert_int_equal(client_open(broker.address, &client, &why), ERR_NONE);
    assert_int_equal(
        client_exchange(client, CLIENT_ANY, &x, API_JOIN_GROUP, 5, &why),
        ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "does not offer JoinGroup"));
    assert_int_equal(
        client_exchange(client, CLIENT_ANY, &x, API_PRODUCE, 2, &why),
        ERR_UNSUPPORTED);
    assert_int_equal(
        client_exchange(client, CLIENT_ANY, &x, API_PRODUCE, 9, &why),
        ERR_NONE);
    assert_int_equal(x.version, 3);
    assert_int_equal(client_exchange(client, 99, &x, API_PRODUCE, 9, &why),
                     ERR_CLOSED);
    assert_non_null(strstr(why.text, "broker 99 is unknown"));
    broker_end(&broker, client);
    arena_reset(&arena);
}

static void silence_ends_with_the_time_out_or_with_stop(void **state)
{
    static const enum answer script[] = {ANSWER_VERSIONS, ANSWER_SILENCE,
                                         ANSWER_SILENCE};
    static const volatile bool stop = true;
    struct arena arena = {0};
    struct why why = {{0}};
    struct broker broker;
    struct client *client;
    struct exchange x = {.arena = &arena};

    broker_start(&broker, script, ARRAY_COUNT(script));
    assert_int_equal(client_open(broker.address, &client, &why), ERR_NONE);
    assert_int_equal(
        client_exchange(client, CLIENT_ANY, &x, API_METADATA, 9, &why),
        ERR_NONE);
    x.timeout_ms = 50;
    assert_int_equal(exchange_run(&x, &why), ERR_TIMEOUT);
    assert_non_null(strstr(why.text, "does not answer in time"));
    client_set_stop(client, &stop);
    assert_int_equal(
        client_exchange(client, CLIENT_ANY, &x, API_METADATA, 9, &why),
        ERR_CANCELLED);
    broker_end(&broker, client);
    arena_reset(&arena);
}

static void a_server_must_be_a_host_and_a_port(void **state)
{
    static const char *const bad[] = {"",        ",",   ":9092", "h:0",
                                      "h:70000", "h:x", "a:1,b:"};
    static const char *const good[] = {"h", "h:1", "[::1]:9092", "[::1]",
                                       "a:1,b:2"};
    struct client *client;
    struct why why = {{0}};

    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        assert_int_equal(client_open(bad[i], &client, &why), ERR_INVALID);
        assert_null(client);
    }
    for (size_t i = 0; i < ARRAY_COUNT(good); i++) {
        assert_int_equal(client_open(good[i], &client, &why), ERR_NONE);
        client_close(client);
    }
}

static void codes_that_nobody_knows_are_unknown_errors(void **state)
{
    assert_int_equal(client_error(0), ERR_NONE);
    assert_int_equal(client_error(3), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(client_error(-1), ERR_UNKNOWN_SERVER_ERROR);
    assert_int_equal(client_error(999), ERR_UNKNOWN_SERVER_ERROR);
    assert_int_equal(client_error(1001), ERR_UNKNOWN_SERVER_ERROR);
    assert_int_equal(client_error(INT16_MIN), ERR_UNKNOWN_SERVER_ERROR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_are_agreed_on_before_the_first_request),
        cmocka_unit_test(an_old_broker_is_asked_again_in_version_0),
        cmocka_unit_test(a_connection_that_ends_is_told),
        cmocka_unit_test(what_is_no_kafka_is_told),
        cmocka_unit_test(nobody_there_is_told_with_what_to_do),
        cmocka_unit_test(the_second_server_is_asked_when_the_first_is_down),
        cmocka_unit_test(a_request_that_the_broker_lacks_is_told),
        cmocka_unit_test(silence_ends_with_the_time_out_or_with_stop),
        cmocka_unit_test(a_server_must_be_a_host_and_a_port),
        cmocka_unit_test(codes_that_nobody_knows_are_unknown_errors),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
