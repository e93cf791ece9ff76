/* Configs and partitions of topics that live, over real sockets. */
#include "unit/server/api/api_world.h"

#include "wire/create_partitions.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"

/* cppcheck-suppress unknownMacro */
CLIENT_API(create_partitions)
CLIENT_API(describe_configs)
CLIENT_API(incremental_alter_configs)

static enum err ask_alter(struct client *client, const char *topic,
                          const char *name, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = str_of(name), .value = str_of(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = 2,
        .resource_name = str_of(topic),
        .configs = &config,
        .configs_count = 1};
    struct incremental_alter_configs_request in = {.resources = &resource,
                                                   .resources_count = 1};
    struct incremental_alter_configs_response out;

    must(client_ask(client, API_INCREMENTAL_ALTER_CONFIGS, 1,
                    incremental_alter_configs, &in, &out));
    must(out.responses_count == 1);
    return (enum err)out.responses[0].error_code;
}

static enum err ask_grow(struct client *client, const char *topic,
                         int32_t partitions)
{
    struct create_partitions_request_topic wanted = {
        .name = str_of(topic), .count = partitions, .assignments_count = -1};
    struct create_partitions_request in = {
        .topics = &wanted, .topics_count = 1, .timeout_ms = 10000};
    struct create_partitions_response out;

    must(client_ask(client, API_CREATE_PARTITIONS, 3, create_partitions, &in,
                    &out));
    must(out.results_count == 1);
    return (enum err)out.results[0].error_code;
}

/* What is shown of one config. */
static struct describe_configs_response_resource
ask_config(struct client *client, const char *topic, const char *name)
{
    struct str key = str_of(name);
    struct describe_configs_request_resource resource = {
        .resource_type = 2,
        .resource_name = str_of(topic),
        .configuration_keys = &key,
        .configuration_keys_count = 1};
    struct describe_configs_request in = {.resources = &resource,
                                          .resources_count = 1};
    struct describe_configs_response out;

    must(client_ask(client, API_DESCRIBE_CONFIGS, 4, describe_configs, &in,
                    &out));
    must(out.results_count == 1 && out.results[0].configs_count == 1);
    return out.results[0].configs[0];
}

static void the_answer_comes_when_everybody_sees_the_change(void **state)
{
    struct api_world w;
    struct client writer;
    struct client reader;
    int64_t offset;

    world_open(&w, 2);
    writer = client_open(&w);
    reader = client_open(&w);
    assert_int_equal(client_create(&writer, "t", 1, NULL), ERR_NONE);
    for (int32_t i = 2; i < 20; i++) {
        char value[16];

        snprintf(value, sizeof(value), "%d", (int)i);
        assert_int_equal(ask_alter(&writer, "t", "flush.ms", value), ERR_NONE);
        assert_true(
            str_eq(ask_config(&reader, "t", "flush.ms").value, str_of(value)));
        assert_int_equal(ask_grow(&writer, "t", i), ERR_NONE);
        assert_int_equal(client_produce(&reader, "t", i - 1, 1, 10, &offset),
                         ERR_NONE);
        assert_int_equal(offset, 0);
    }
    client_close(&writer);
    client_close(&reader);
    world_close(&w);
}

/* A config that a newer version has stored. */
struct future {
    struct controller_change change;
    struct mail mail;
    struct command_alter_topic_config config;
    sem_t done;
};

static void future_done(struct controller_change *change)
{
    must(change->err == ERR_NONE);
    controller_change_end(change);
    sem_post(&container_of(change, struct future, change)->done);
}

static void future_start(struct mail *mail)
{
    struct future *f = container_of(mail, struct future, mail);
    const struct state *state = controller_state(f->change.controller);

    f->change.command.alter_topic.topic_id =
        topics_find(&state->topics, STR_LIT("t"))->id;
    controller_change(&f->change);
}

static void a_config_that_nobody_knows_is_shown_without_its_value(void **state)
{
    struct api_world w;
    struct client client;
    struct describe_configs_response_resource shown;
    struct future f = {
        .mail.deliver = future_start,
        .config = {.name = STR_LIT("tidemark.future"),
                   .value = STR_LIT("perhaps a password")},
        .change = {.done = future_done,
                   .command = {.type = COMMAND_ALTER_TOPIC,
                               .alter_topic = {.configs_count = 1,
                                               .source = STR_LIT("test")}}}};

    world_open(&w, 1);
    client = client_open(&w);
    assert_int_equal(client_create(&client, "t", 1, NULL), ERR_NONE);
    sem_init(&f.done, 0, 0);
    f.change.controller = w.controller;
    f.change.command.alter_topic.configs = &f.config;
    mail_send(loops_at(w.loops, 0), &f.mail);
    sem_wait(&f.done);
    sem_destroy(&f.done);
    shown = ask_config(&client, "t", "tidemark.future");
    assert_true(str_is_null(shown.value));
    assert_true(shown.is_sensitive);
    assert_int_equal(shown.config_source, 1);
    client_close(&client);
    world_close(&w);
}

/* ---- many at the same time ---- */

enum { CHANGERS = 4, CHANGES = 150 };

struct changer {
    struct api_world *world;
    pthread_t thread;
    uint64_t seed;
};

/* Whatever the others do meanwhile, each answer is one of these. */
static void expect_one_of(enum err err, enum err refusal)
{
    if (err != ERR_NONE && err != refusal &&
        err != ERR_UNKNOWN_TOPIC_OR_PARTITION && err != ERR_UNKNOWN_TOPIC_ID) {
        fprintf(stderr, "unexpected: %s\n", err_name(err));
        abort();
    }
}

static void *change_topics(void *arg)
{
    struct changer *c = arg;
    struct client client = client_open(c->world);

    for (int i = 0; i < CHANGES; i++) {
        uint64_t random = fixture_random(&c->seed);
        const char *topic = random % 2 == 0 ? "a" : "b";

        switch (random / 2 % 7) {
        case 0:
            expect_one_of(client_create(&client, topic, 2, NULL),
                          ERR_TOPIC_ALREADY_EXISTS);
            break;
        case 1:
            expect_one_of(client_delete(&client, topic), ERR_NONE);
            break;
        case 2:
            expect_one_of(
                ask_grow(&client, topic, (int32_t)(random / 16 % 20 + 1)),
                ERR_INVALID_PARTITIONS);
            break;
        case 3:
        case 4: /* whatever the flush is, and while it changes */
            expect_one_of(client_produce(&client, topic, 0, 2, 100, NULL),
                          ERR_NOT_LEADER_OR_FOLLOWER);
            break;
        default:
            expect_one_of(ask_alter(&client, topic, "tidemark.flush",
                                    random % 3 == 0 ? "async" : "commit"),
                          ERR_NONE);
        }
    }
    client_close(&client);
    return NULL;
}

static void topics_change_while_others_delete_them(void **state)
{
    struct changer changers[CHANGERS];
    struct api_world w;

    world_open(&w, 3);
    for (int i = 0; i < CHANGERS; i++) {
        changers[i] = (struct changer){.world = &w, .seed = (uint64_t)i + 1};
        must(pthread_create(&changers[i].thread, NULL, change_topics,
                            &changers[i]) == 0);
    }
    for (int i = 0; i < CHANGERS; i++) {
        pthread_join(changers[i].thread, NULL);
    }
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_answer_comes_when_everybody_sees_the_change),
        cmocka_unit_test(a_config_that_nobody_knows_is_shown_without_its_value),
        cmocka_unit_test(topics_change_while_others_delete_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
