/* The topic of a topic's lanes: each request answers as if it did not exist. */
#include "unit/server/api/api_world.h"

#include "plugin/attach/plugin_attach.h"
#include "wire/create_partitions.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"
#include "wire/offset_commit.h"

CLIENT_API(create_partitions)
CLIENT_API(describe_configs)
CLIENT_API(incremental_alter_configs)
CLIENT_API(offset_commit)

struct lanes {
    struct api_world world;
    struct client client;
    struct plugin_attach attach;
    struct plugin_attach_spec spec;
    struct plugin_source_file file;
    struct mail mail;
    sem_t done;
    struct uuid id;
};

static void attached(struct plugin_attach *attach)
{
    struct lanes *l = container_of(attach, struct lanes, attach);
    const struct topic *topic = topics_find(
        &controller_state(l->world.controller)->topics, STR_LIT("t"));

    must(attach->err == ERR_NONE);
    l->id = topic->lanes_id;
    sem_post(&l->done);
}

static void attach_on_loop(struct mail *mail)
{
    struct lanes *l = container_of(mail, struct lanes, mail);

    plugin_attach_start(&l->attach, loop_env(loop_current()));
}

/* Topic "t" with lanes. */
static void lanes_open(struct lanes *l)
{
    *l = (struct lanes){
        .file = {STR_LIT("p.lua"), STR_LIT("return 1")},
        .spec = {.topic = STR_LIT("t"),
                 .wanted = {.plugin = STR_LIT("p"),
                            .version = STR_LIT(""),
                            .files = &l->file,
                            .files_count = 1,
                            .options = STR_LIT("{}"),
                            .words = {STR_LIT("live"), STR_LIT("keep"),
                                      STR_LIT("all")},
                            .keep = STR_LIT("{}")}}};
    world_open(&l->world, 2);
    l->client = client_open(&l->world);
    assert_int_equal(client_create(&l->client, "t", 2, NULL), ERR_NONE);
    l->attach.controller = l->world.controller;
    l->attach.spec = &l->spec;
    l->attach.done = attached;
    l->mail.deliver = attach_on_loop;
    sem_init(&l->done, 0, 0);
    mail_send(loops_at(l->world.loops, 0), &l->mail);
    sem_wait(&l->done);
    sem_destroy(&l->done);
}

static void lanes_close(struct lanes *l)
{
    client_close(&l->client);
    world_close(&l->world);
}

/* By name, or, where it is null, by id. */
static int16_t ask_metadata(struct lanes *l, struct str name, struct uuid id)
{
    struct metadata_request_topic topic = {.name = name, .topic_id = id};
    struct metadata_request in = {.topics = &topic, .topics_count = 1};
    struct metadata_response out;

    must(client_ask(&l->client, API_METADATA, 12, metadata, &in, &out));
    must(out.topics_count == 1 && out.topics[0].partitions_count == 0);
    return out.topics[0].error_code;
}

static int16_t ask_delete(struct lanes *l, struct str name, struct uuid id)
{
    struct delete_topics_request_topic topic = {.name = name, .topic_id = id};
    struct delete_topics_request in = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    struct delete_topics_response out;

    must(
        client_ask(&l->client, API_DELETE_TOPICS, 6, delete_topics, &in, &out));
    return out.responses[0].error_code;
}

static int16_t ask_produce(struct lanes *l, struct str name, struct uuid id)
{
    struct arena arena = {0};
    struct str batch = client_batch(&arena, 1, 1);
    struct produce_request_partition p = {
        .records = {.ptr = (const uint8_t *)batch.ptr,
                    .bytes = (int32_t)batch.len}};
    struct produce_request_topic t = {.name = name,
                                      .topic_id = id,
                                      .partition_data = &p,
                                      .partition_data_count = 1};
    struct produce_request in = {.acks = -1,
                                 .timeout_ms = 10000,
                                 .topic_data = &t,
                                 .topic_data_count = 1};
    struct produce_response out;

    must(client_ask(&l->client, API_PRODUCE, str_is_null(name) ? 13 : 9,
                    produce, &in, &out));
    arena_reset(&arena);
    return out.responses[0].partition_responses[0].error_code;
}

static int16_t ask_fetch(struct lanes *l, struct str name, struct uuid id)
{
    struct fetch_request_partition p = {.current_leader_epoch = -1,
                                        .partition_max_bytes = 1 << 20};
    struct fetch_request_topic t = {
        .topic = name, .topic_id = id, .partitions = &p, .partitions_count = 1};
    struct fetch_request in;
    struct fetch_response out;

    fetch_request_init(&in);
    in.max_bytes = 1 << 20;
    in.topics = &t;
    in.topics_count = 1;
    must(client_ask(&l->client, API_FETCH, str_is_null(name) ? 13 : 12, fetch,
                    &in, &out));
    return out.responses[0].partitions[0].error_code;
}

static int16_t ask_commit(struct lanes *l, struct str name, struct uuid id)
{
    struct offset_commit_request_partition p = {.committed_offset = 1,
                                                .committed_leader_epoch = -1,
                                                .committed_metadata =
                                                    STR_LIT("")};
    struct offset_commit_request_topic t = {
        .name = name, .topic_id = id, .partitions = &p, .partitions_count = 1};
    struct offset_commit_request in = {.group_id = STR_LIT("g"),
                                       .generation_id_or_member_epoch = -1,
                                       .member_id = STR_LIT(""),
                                       .topics = &t,
                                       .topics_count = 1};
    struct offset_commit_response out;

    must(client_ask(&l->client, API_OFFSET_COMMIT, str_is_null(name) ? 10 : 8,
                    offset_commit, &in, &out));
    return out.topics[0].partitions[0].error_code;
}

static int16_t ask_offsets(struct lanes *l, struct str name, struct uuid id)
{
    struct list_offsets_request_partition p = {.current_leader_epoch = -1,
                                               .timestamp = -1};
    struct list_offsets_request_topic t = {
        .name = name, .partitions = &p, .partitions_count = 1};
    struct list_offsets_request in = {
        .replica_id = -1, .topics = &t, .topics_count = 1};
    struct list_offsets_response out;

    must(client_ask(&l->client, API_LIST_OFFSETS, 8, list_offsets, &in, &out));
    return out.topics[0].partitions[0].error_code;
}

static int16_t ask_epoch(struct lanes *l, struct str name, struct uuid id)
{
    struct offset_for_leader_epoch_request_partition p = {
        .current_leader_epoch = -1};
    struct offset_for_leader_epoch_request_topic t = {
        .topic = name, .partitions = &p, .partitions_count = 1};
    struct offset_for_leader_epoch_request in = {
        .replica_id = -1, .topics = &t, .topics_count = 1};
    struct offset_for_leader_epoch_response out;

    must(client_ask(&l->client, API_OFFSET_FOR_LEADER_EPOCH, 4,
                    offset_for_leader_epoch, &in, &out));
    return out.topics[0].partitions[0].error_code;
}

static int16_t ask_describe_configs(struct lanes *l, struct str name,
                                    struct uuid id)
{
    struct describe_configs_request_resource resource = {.resource_type = 2,
                                                         .resource_name = name};
    struct describe_configs_request in = {.resources = &resource,
                                          .resources_count = 1};
    struct describe_configs_response out;

    must(client_ask(&l->client, API_DESCRIBE_CONFIGS, 4, describe_configs, &in,
                    &out));
    return out.results[0].error_code;
}

static int16_t ask_alter(struct lanes *l, struct str name, struct uuid id)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = STR_LIT("retention.ms"), .value = STR_LIT("1")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = 2,
        .resource_name = name,
        .configs = &config,
        .configs_count = 1};
    struct incremental_alter_configs_request in = {.resources = &resource,
                                                   .resources_count = 1};
    struct incremental_alter_configs_response out;

    must(client_ask(&l->client, API_INCREMENTAL_ALTER_CONFIGS, 1,
                    incremental_alter_configs, &in, &out));
    return out.responses[0].error_code;
}

static int16_t ask_grow(struct lanes *l, struct str name, struct uuid id)
{
    struct create_partitions_request_topic topic = {
        .name = name, .count = 5, .assignments_count = -1};
    struct create_partitions_request in = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    struct create_partitions_response out;

    must(client_ask(&l->client, API_CREATE_PARTITIONS, 3, create_partitions,
                    &in, &out));
    return out.results[0].error_code;
}

static void every_request_answers_as_if_there_were_no_lanes(void **state)
{
    static const struct {
        int16_t (*ask)(struct lanes *l, struct str name, struct uuid id);
        bool takes_ids;
    } asks[] = {
        {ask_metadata, true}, {ask_delete, true},
        {ask_produce, true},  {ask_fetch, true},
        {ask_commit, true},   {ask_offsets, false},
        {ask_epoch, false},   {ask_describe_configs, false},
        {ask_alter, false},   {ask_grow, false},
    };
    struct uuid none = {{0}};
    struct uuid other = {{7}};
    struct lanes l;

    lanes_open(&l);
    for (size_t i = 0; i < ARRAY_COUNT(asks); i++) {
        int16_t err = asks[i].ask(&l, STR_LIT("__lanes.t"), none);

        assert_int_not_equal(err, ERR_NONE);
        assert_int_equal(err, asks[i].ask(&l, STR_LIT("__lanes.u"), none));
        if (asks[i].takes_ids) {
            assert_int_equal(asks[i].ask(&l, STR_NULL, l.id),
                             ERR_UNKNOWN_TOPIC_ID);
            assert_int_equal(asks[i].ask(&l, STR_NULL, other),
                             ERR_UNKNOWN_TOPIC_ID);
        }
    }
    assert_int_equal(client_create(&l.client, "__lanes.t", 1, NULL),
                     client_create(&l.client, "__lanes.u", 1, NULL));
    lanes_close(&l);
}

static void a_list_of_all_topics_has_no_lanes(void **state)
{
    struct metadata_request in = {.topics_count = -1};
    struct metadata_response out;
    struct lanes l;

    lanes_open(&l);
    must(client_ask(&l.client, API_METADATA, 12, metadata, &in, &out));
    assert_int_equal(out.topics_count, 1);
    assert_true(str_eq(out.topics[0].name, STR_LIT("t")));
    assert_int_equal(client_delete(&l.client, "t"), ERR_NONE);
    assert_int_equal(client_create(&l.client, "t", 1, NULL), ERR_NONE);
    lanes_close(&l);
}

/* Answered: each new partition has its lane, whose journal is open. */
static void lanes_grow_with_their_topic(void **state)
{
    struct lanes l;

    lanes_open(&l);
    assert_null(replicas_find(l.world.replicas, l.id, 2));
    assert_int_equal(ask_grow(&l, STR_LIT("t"), l.id), ERR_NONE);
    for (int32_t i = 0; i < 5; i++) {
        assert_non_null(replicas_find(l.world.replicas, l.id, i));
    }
    assert_null(replicas_find(l.world.replicas, l.id, 5));
    lanes_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_request_answers_as_if_there_were_no_lanes),
        cmocka_unit_test(a_list_of_all_topics_has_no_lanes),
        cmocka_unit_test(lanes_grow_with_their_topic),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
