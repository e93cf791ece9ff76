/* The metadata state: commands in, rows and results out, as text. */
#include "unit/metadata/state/script.h"

#include "base/mem.h"
#include "wire/lane_id.h"
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

struct world {
    struct state state;
    struct arena arena;
    struct str text;
};

static void world_init(struct world *w)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    *w = (struct world){.text = STR_LIT("")};
    state_init(&w->state, &defaults);
}

static void world_fini(struct world *w)
{
    state_fini(&w->state);
    arena_reset(&w->arena);
}

static struct str world_result_text(struct world *w,
                                    const struct state_result *r)
{
    struct str text;

    if (r->err != ERR_NONE) {
        return arena_printf(&w->arena, "= %s: %s\n", err_name(r->err),
                            r->why.text);
    }
    text = STR_LIT("= ok");
    if (r->producer_id_count > 0) {
        text = arena_printf(&w->arena, "%.*s, ids from %lld", STR_ARG(text),
                            (long long)r->first_producer_id);
    }
    for (uint32_t i = 0; i < r->refusals_count; i++) {
        text = arena_printf(&w->arena, "%.*s, %u: %s", STR_ARG(text),
                            r->refusals[i].entry, err_name(r->refusals[i].err));
    }
    return arena_printf(&w->arena, "%.*s\n", STR_ARG(text));
}

/* Applies a line at the next index, and writes down what came of it. */
static void world_say(struct world *w, const char *line)
{
    struct rows rows = {0};
    struct state_result result;
    struct why why;
    uint64_t index = w->state.index + 1;
    enum err err = state_apply(
        &w->state,
        &(struct state_entry){
            index, 1, script_encode(line, (int64_t)index * 1000, &w->arena)},
        &rows, &result, &why);

    assert_int_equal(err, ERR_NONE);
    w->text = arena_printf(&w->arena, "%.*s%s\n%.*s%.*s", STR_ARG(w->text),
                           line, STR_ARG(script_rows_text(&rows, &w->arena)),
                           STR_ARG(world_result_text(w, &result)));
    state_result_fini(&result);
    rows_fini(&rows);
}

static void world_begin(struct world *w)
{
    world_init(w);
    world_say(w, "migrate 1");
    world_say(w, "cluster AAAAAAAAAAAAAAAAAAAAAA");
    world_say(w, "slots 1 1");
    w->text = STR_LIT("");
}

static void world_expect(struct world *w, const char *text)
{
    assert_string_equal(w->text.ptr, text);
    w->text = STR_LIT("");
}

static void a_cluster_begins_with_a_schema_an_id_and_a_broker(void **unused)
{
    struct world w;

    world_init(&w);
    world_say(&w, "migrate 1");
    world_say(&w, "migrate 1");
    world_say(&w, "cluster short");
    world_say(&w, "cluster CLUSTERCLUSTERCLUSTERC");
    world_say(&w, "cluster ANOTHERANOTHERANOTHERA");
    world_say(&w, "broker 7 - here:9092 there:9093");
    world_say(&w, "broker 3 r1 three:1");
    world_say(&w, "broker -3 r1 three:1");
    world_say(&w, "slot 5 7 1");
    world_say(&w, "slot 5 3 1");
    world_say(&w, "slot 64 3 1");
    world_expect(&w,
                 "migrate 1\n"
                 "  migrate 1 1000\n"
                 "= ok\n"
                 "migrate 1\n"
                 "= ok\n"
                 "cluster short\n"
                 "= INVALID_REQUEST: a cluster's id has 22 characters\n"
                 "cluster CLUSTERCLUSTERCLUSTERC\n"
                 "  cluster put 'CLUSTERCLUSTERCLUSTERC' 4000\n"
                 "= ok\n"
                 "cluster ANOTHERANOTHERANOTHERA\n"
                 "= EXISTS: the cluster has its id: CLUSTERCLUSTERCLUSTERC\n"
                 "broker 7 - here:9092 there:9093\n"
                 "  brokers put 7 null 'SUlJSUlJSUlJSUlJSUlJSQ' 6 6000\n"
                 "  broker_listeners delete 7\n"
                 "  broker_listeners put 7 0 'PLAINTEXT' 'here' 9092\n"
                 "  broker_listeners put 7 1 'PLAINTEXT' 'there' 9093\n"
                 "= ok\n"
                 "broker 3 r1 three:1\n"
                 "  brokers put 3 'r1' 'SUlJSUlJSUlJSUlJSUlJSQ' 7 7000\n"
                 "  broker_listeners delete 3\n"
                 "  broker_listeners put 3 0 'PLAINTEXT' 'three' 1\n"
                 "= ok\n"
                 "broker -3 r1 three:1\n"
                 "= INVALID_REQUEST: a broker's id cannot be -3\n"
                 "slot 5 7 1\n"
                 "  coordinators put 5 7 1\n"
                 "= ok\n"
                 "slot 5 3 1\n"
                 "= INVALID_REQUEST: slot 5 cannot come to epoch 1\n"
                 "slot 64 3 1\n"
                 "= INVALID_REQUEST: slot 64 cannot come to epoch 1\n");
    assert_int_equal(w.state.brokers->count, 2);
    assert_int_equal(w.state.brokers->items[0].id, 3);
    assert_int_equal(brokers_find(w.state.brokers, 7)->epoch, 6);
    assert_null(brokers_find(w.state.brokers, 8));
    world_fini(&w);
}

static void a_topic_is_made_once_and_deleted_with_all_it_had(void **unused)
{
    struct world w;

    world_begin(&w);
    world_say(&w, "topic my.topic A 2 retention.ms=5 flush.ms=7");
    world_say(&w, "topic my.topic B 1");
    world_say(&w, "topic my_topic B 1");
    world_say(&w, "topic other A 1");
    world_say(&w, "topic none B 0");
    world_say(&w, "topic / B 1");
    world_say(&w, "commit g 1 A:1:42:note");
    world_say(&w, "commit f 1 A:0:1");
    world_say(&w, "untopic A");
    world_say(&w, "untopic A");
    world_say(&w, "topic my_topic B 1");
    world_expect(
        &w,
        "topic my.topic A 2 retention.ms=5 flush.ms=7\n"
        "  topics put 'my.topic' 'QUFBQUFBQUFBQUFBQUFBQQ' 2 4000 'test'\n"
        "  partitions put 'my.topic' 0 1 0 0 '[1]' '[1]'\n"
        "  partitions put 'my.topic' 1 1 0 0 '[1]' '[1]'\n"
        "  topic_configs put 'my.topic' 'flush.ms' '7'\n"
        "  config_history put 1 4000 4 'my.topic' 'flush.ms' null '7' "
        "'test'\n"
        "  topic_configs put 'my.topic' 'retention.ms' '5'\n"
        "  config_history put 2 4000 4 'my.topic' 'retention.ms' null '5' "
        "'test'\n"
        "= ok\n"
        "topic my.topic B 1\n"
        "= TOPIC_ALREADY_EXISTS: Topic 'my.topic' already exists.\n"
        "topic my_topic B 1\n"
        "= INVALID_TOPIC_EXCEPTION: Topic 'my_topic' collides with existing "
        "topic: my.topic (names must differ in more than \".\" and \"_\")\n"
        "topic other A 1\n"
        "= INVALID_REQUEST: the id of the new topic \"other\" is in use or "
        "zero\n"
        "topic none B 0\n"
        "= INVALID_PARTITIONS: topic \"none\" needs at least one partition\n"
        "topic / B 1\n"
        "= INVALID_TOPIC_EXCEPTION: a topic's name can have letters, digits, "
        "\".\", \"_\" and \"-\" only: \"/\" has something else at position 0\n"
        "commit g 1 A:1:42:note\n"
        "  offsets put 'g' 'my.topic' 1 42 -1 'note' 10000 null\n"
        "= ok\n"
        "commit f 1 A:0:1\n"
        "  offsets put 'f' 'my.topic' 0 1 -1 '' 11000 null\n"
        "= ok\n"
        "untopic A\n"
        "  topic_configs delete 'my.topic' 'flush.ms'\n"
        "  config_history put 3 12000 12 'my.topic' 'flush.ms' '7' null "
        "'delete'\n"
        "  topic_configs delete 'my.topic' 'retention.ms'\n"
        "  config_history put 4 12000 12 'my.topic' 'retention.ms' '5' null "
        "'delete'\n"
        "  partitions delete 'my.topic'\n"
        "  topics delete 'my.topic'\n"
        "  offsets delete 'f' 'my.topic' 0\n"
        "  offsets delete 'g' 'my.topic' 1\n"
        "= ok\n"
        "untopic A\n"
        "= UNKNOWN_TOPIC_ID: no topic has this id\n"
        "topic my_topic B 1\n"
        "  topics put 'my_topic' 'QkJCQkJCQkJCQkJCQkJCQg' 1 14000 'test'\n"
        "  partitions put 'my_topic' 0 1 0 0 '[1]' '[1]'\n"
        "= ok\n");
    assert_int_equal(offsets_count(&w.state.offsets), 0);
    assert_int_equal(topics_partitions_count(&w.state.topics), 1);
    world_fini(&w);
}

static void a_topic_of_impossible_replicas_is_refused(void **unused)
{
    struct world w;
    int32_t twice[] = {1, 1};
    int32_t one[] = {1};
    int32_t two[] = {2};
    struct {
        int32_t leader, *replicas, replicas_count, *isr, isr_count;
    } cases[] = {
        {1, twice, 2, one, 1}, /* one replica twice */
        {2, one, 1, one, 1},   /* a leader that is none */
        {2, one, 1, two, 1},   /* in sync, but no replica */
        {-1, one, 0, one, 0},  /* nobody at all */
    };

    world_begin(&w);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct command_create_topic_partition p = {
            .leader = cases[i].leader,
            .replicas = cases[i].replicas,
            .replicas_count = cases[i].replicas_count,
            .isr = cases[i].isr,
            .isr_count = cases[i].isr_count};
        struct command_create_topic c = {.name = STR_LIT("t"),
                                         .topic_id = script_uuid(STR_LIT("A")),
                                         .partitions = &p,
                                         .partitions_count = 1};

        assert_int_equal(topics_check(&w.state.topics, &c, NULL),
                         ERR_INVALID_REPLICA_ASSIGNMENT);
    }
    world_fini(&w);
}

static void a_config_comes_once_and_not_without_end(void **unused)
{
    struct world w;
    char line[4096] = "topic t A 1";

    world_begin(&w);
    world_say(&w, "topic t A 1 flush.ms=1 flush.ms=1");
    world_expect(&w, "topic t A 1 flush.ms=1 flush.ms=1\n"
                     "= INVALID_CONFIG: topic \"t\" has the config "
                     "\"flush.ms\" twice\n");
    for (int i = 0; i <= TOPIC_OVERRIDES_MAX; i++) {
        size_t at = strlen(line);

        snprintf(line + at, sizeof(line) - at, " c%d=1", i);
    }
    world_say(&w, line);
    assert_non_null(strstr(w.text.ptr, "= INVALID_CONFIG: topic \"t\" has 201 "
                                       "configs, at most 200 are possible"));
    world_fini(&w);
}

static void producer_ids_are_given_out_once(void **unused)
{
    struct world w;

    world_begin(&w);
    world_say(&w, "ids 1 1000");
    world_say(&w, "ids 2 1000");
    world_say(&w, "ids 1 0");
    world_say(&w, "ids 1 1");
    world_expect(&w, "ids 1 1000\n"
                     "  producer_ids put 1 0 1000 4000\n"
                     "= ok, ids from 0\n"
                     "ids 2 1000\n"
                     "  producer_ids put 2 1000 1000 5000\n"
                     "= ok, ids from 1000\n"
                     "ids 1 0\n"
                     "= INVALID_REQUEST: cannot give out 0 producer ids\n"
                     "ids 1 1\n"
                     "  producer_ids put 1 2000 1 7000\n"
                     "= ok, ids from 2000\n");
    world_fini(&w);
}

/* Those above are for lanes (wire/lane_id.h). */
static void producer_ids_stay_below_those_of_lanes(void **unused)
{
    struct world w;

    world_begin(&w);
    w.state.producer_id_next = LANE_ID_FIRST - 1000;
    world_say(&w, "ids 1 1001");
    world_say(&w, "ids 1 1000");
    world_expect(&w, "ids 1 1001\n"
                     "= INVALID_REQUEST: cannot give out 1001 producer ids\n"
                     "ids 1 1000\n"
                     "  producer_ids put 1 4398046510104 1000 5000\n"
                     "= ok, ids from 4398046510104\n");
    world_fini(&w);
}

static void offsets_fail_one_by_one(void **unused)
{
    struct world w;

    world_begin(&w);
    world_say(&w, "topic t A 2");
    w.text = STR_LIT("");
    world_say(&w, "commit g 1 A:0:5 Z:0:5 A:2:5 A:-1:5 A:1:6");
    world_say(&w, "commit g 2 A:0:99");
    world_say(&w, "commit g -1 A:0:7:seven");
    world_say(&w, "commit g -1 A:0:8");
    world_say(&w, "uncommit g 2 A:0");
    world_say(&w, "uncommit g 1 A:0:1 A:1 Z:0");
    world_expect(
        &w,
        "commit g 1 A:0:5 Z:0:5 A:2:5 A:-1:5 A:1:6\n"
        "  offsets put 'g' 't' 0 5 -1 '' 5000 null\n"
        "  offsets put 'g' 't' 1 6 -1 '' 5000 null\n"
        "= ok, 1: UNKNOWN_TOPIC_OR_PARTITION, 2: UNKNOWN_TOPIC_OR_PARTITION, "
        "3: UNKNOWN_TOPIC_OR_PARTITION\n"
        "commit g 2 A:0:99\n"
        "= ok, 0: NOT_COORDINATOR\n"
        "commit g -1 A:0:7:seven\n"
        "  offsets put 'g' 't' 0 7 -1 'seven' 7000 null\n"
        "= ok\n"
        "commit g -1 A:0:8\n"
        "  offsets put 'g' 't' 0 8 -1 '' 8000 null\n"
        "= ok\n"
        "uncommit g 2 A:0\n"
        "= NOT_COORDINATOR: group \"g\" has another coordinator by now\n"
        "uncommit g 1 A:0:1 A:1 Z:0\n"
        "  offsets delete 'g' 't' 1\n"
        "= ok\n");
    assert_int_equal(
        state_find_offset(&w.state, STR_LIT("g"), STR_LIT("t"), 0)->offset, 8);
    assert_null(state_find_offset(&w.state, STR_LIT("g"), STR_LIT("t"), 1));
    assert_null(state_find_offset(&w.state, STR_LIT("h"), STR_LIT("t"), 0));
    assert_null(state_find_offset(&w.state, STR_LIT("g"), STR_LIT("u"), 0));
    world_fini(&w);
}

static void a_topic_made_again_has_nobodys_offsets(void **unused)
{
    struct world w;

    world_begin(&w);
    world_say(&w, "topic t A 1");
    world_say(&w, "commit g 1 A:0:5");
    world_say(&w, "untopic A");
    world_say(&w, "topic t B 1");
    world_say(&w, "commit g 1 A:0:6"); /* of a member that has not heard */
    assert_null(state_find_offset(&w.state, STR_LIT("g"), STR_LIT("t"), 0));
    world_fini(&w);
}

static void a_group_is_stored_whole_and_goes_with_its_offsets(void **unused)
{
    struct world w;
    const struct stored_group *group;

    world_begin(&w);
    world_say(&w, "topic t A 1");
    world_say(&w, "topic u B 1");
    w.text = STR_LIT("");
    world_say(&w, "group g 1 3 m1:sub:asg m2");
    world_say(&w, "group g 1 4");
    world_say(&w, "group g 7 5");
    world_say(&w, "commit g 1 A:0:5 B:0:6");
    world_say(&w, "ungroup g 7");
    world_say(&w, "ungroup g 1");
    world_say(&w, "ungroup g 1");
    world_expect(
        &w,
        "group g 1 3 m1:sub:asg m2\n"
        "  groups put 'g' 3 'consumer' 'range' 'm1' 6000\n"
        "  group_members put 'g' 'm1' null 'client' '/127.0.0.1' 6000 60000 "
        "'sub' 'asg' 0\n"
        "  group_members put 'g' 'm2' null 'client' '/127.0.0.1' 6000 60000 "
        "'' '' 1\n"
        "= ok\n"
        "group g 1 4\n"
        "  group_members delete 'g'\n"
        "  groups put 'g' 4 'consumer' null null 7000\n"
        "= ok\n"
        "group g 7 5\n"
        "= NOT_COORDINATOR: group \"g\" has another coordinator by now\n"
        "commit g 1 A:0:5 B:0:6\n"
        "  offsets put 'g' 't' 0 5 -1 '' 9000 null\n"
        "  offsets put 'g' 'u' 0 6 -1 '' 9000 null\n"
        "= ok\n"
        "ungroup g 7\n"
        "= NOT_COORDINATOR: group \"g\" has another coordinator by now\n"
        "ungroup g 1\n"
        "  groups delete 'g'\n"
        "  offsets delete 'g' 't' 0\n"
        "  offsets delete 'g' 'u' 0\n"
        "= ok\n"
        "ungroup g 1\n"
        "= GROUP_ID_NOT_FOUND: there is no group \"g\"\n");
    world_say(&w, "group h 1 9 x:s:a");
    group = groups_find(&w.state.groups, STR_LIT("h"));
    assert_int_equal(group->generation, 9);
    assert_int_equal(group->members_count, 1);
    assert_true(str_eq(group->members[0].assignment, STR_LIT("a")));
    world_fini(&w);
}

/* Offsets that expire are deleted by nobody. */
static void groups_and_offsets_that_somebody_deletes_are_noted(void **unused)
{
    struct world w;

    world_begin(&w);
    world_say(&w, "migrate 2");
    world_say(&w, "migrate 3");
    world_say(&w, "topic t A 3");
    world_say(&w, "commit g 1 A:0:5 A:1:6 A:2:7");
    world_say(&w, "commit h 1 A:0:8");
    w.text = STR_LIT("");
    world_say(&w, "ungroup h 1 alice"); /* there is no table yet */
    world_say(&w, "migrate 4");
    world_say(&w, "uncommit g 1 A:0 A:0 A:9 by=alice");
    world_say(&w, "uncommit g 1 A:0 by=alice");
    world_say(&w, "uncommit g 1 A:1:7000");
    world_say(&w, "ungroup g 7 alice");
    world_say(&w, "ungroup g 1 alice");
    world_say(&w, "ungroup g 1 alice");
    world_say(&w, "group g 1 3");
    world_say(&w, "ungroup g 1");
    world_expect(
        &w, "ungroup h 1 alice\n"
            "  offsets delete 'h' 't' 0\n"
            "= ok\n"
            "migrate 4\n"
            "  migrate 4 10000\n"
            "= ok\n"
            "uncommit g 1 A:0 A:0 A:9 by=alice\n"
            "  offsets delete 'g' 't' 0\n"
            "  deleted_groups put 11 'g' 't' 0 5 11000\n"
            "  deleted_groups trim 10000\n"
            "  deleted_groups author 'alice' null '10.0.0.7:5' null null 1\n"
            "= ok\n"
            "uncommit g 1 A:0 by=alice\n"
            "= ok\n"
            "uncommit g 1 A:1:7000\n"
            "  offsets delete 'g' 't' 1\n"
            "= ok\n"
            "ungroup g 7 alice\n"
            "= NOT_COORDINATOR: group \"g\" has another coordinator by now\n"
            "ungroup g 1 alice\n"
            "  deleted_groups put 15 'g' 't' 2 7 15000\n"
            "  offsets delete 'g' 't' 2\n"
            "  deleted_groups put 15 'g' null null null 15000\n"
            "  deleted_groups trim 10000\n"
            "  deleted_groups author 'alice' null null null null 2\n"
            "= ok\n"
            "ungroup g 1 alice\n"
            "= GROUP_ID_NOT_FOUND: there is no group \"g\"\n"
            "group g 1 3\n"
            "  groups put 'g' 3 'consumer' null null 17000\n"
            "= ok\n"
            "ungroup g 1\n"
            "  groups delete 'g'\n"
            "= ok\n");
    world_fini(&w);
}

/* From the first schema to this one. */
static void world_upgrade(struct world *w)
{
    char line[32];

    for (int i = 2; i <= STATE_SCHEMA_OF_CORRECTIONS; i++) {
        snprintf(line, sizeof(line), "migrate %d", i);
        world_say(w, line);
    }
}

static void groups_are_corrected_whole_or_not_at_all(void **unused)
{
    struct world w;

    world_begin(&w);
    world_upgrade(&w);
    world_say(&w, "topic t A 2");
    world_say(&w, "topic u B 1");
    world_say(&w, "commit g 1 A:0:5:note A:1:6 B:0:7");
    world_say(&w, "commit h 1 A:0:8");
    w.text = STR_LIT("");
    world_say(&w, "correct reset g 1 A:0:5:0 A:1:6:6 B:0:7:9 h 1 A:0:8:2");
    world_say(&w, "correct reset g 1 A:0:0:1 h 1 A:0:8:3");
    world_say(&w, "correct reset g 1 A:0:0:1 h 2 A:0:2:3");
    world_say(&w, "correct reset g 1 A:0:0:1 g 1 A:1:6:3");
    world_say(&w, "correct reset g 1 A:0:0:1 A:0:0:1");
    world_say(&w, "correct reset g 1 B:0:9:1 A:0:0:1");
    world_say(&w, "correct reset g 1 A:0:0:1 A:2:-1:1");
    world_say(&w, "correct reset g 1 A:0:0:1 Z:0:-1:1");
    world_say(&w, "correct wish g 1 A:0:0:1");
    world_expect(
        &w,
        "correct reset g 1 A:0:5:0 A:1:6:6 B:0:7:9 h 1 A:0:8:2\n"
        "  offsets_history put 1 1 12 12000 'reset' 'cli' 'g' 't' "
        "'QUFBQUFBQUFBQUFBQUFBQQ' 0 5 0\n"
        "  offsets put 'g' 't' 0 0 -1 '' 12000 null\n"
        "  offsets_history put 2 1 12 12000 'reset' 'cli' 'g' 'u' "
        "'QkJCQkJCQkJCQkJCQkJCQg' 0 7 9\n"
        "  offsets put 'g' 'u' 0 9 -1 '' 12000 null\n"
        "  offsets_history author 'alice' null null null null 1\n"
        "  offsets_history put 3 3 12 12000 'reset' 'cli' 'h' 't' "
        "'QUFBQUFBQUFBQUFBQUFBQQ' 0 8 2\n"
        "  offsets put 'h' 't' 0 2 -1 '' 12000 null\n"
        "  offsets_history author 'alice' null null null null 3\n"
        "= ok\n"
        "correct reset g 1 A:0:0:1 h 1 A:0:8:3\n"
        "= INVALID_REQUEST: group \"h\" has committed since: 2 instead of 8 "
        "for \"t-0\"; nothing was changed\n"
        "correct reset g 1 A:0:0:1 h 2 A:0:2:3\n"
        "= NOT_COORDINATOR: group \"h\" has another coordinator by now\n"
        "correct reset g 1 A:0:0:1 g 1 A:1:6:3\n"
        "= INVALID_REQUEST: group \"g\" is named twice\n"
        "correct reset g 1 A:0:0:1 A:0:0:1\n"
        "= INVALID_REQUEST: partition 0 of topic \"t\" does not exist, or is "
        "named twice\n"
        "correct reset g 1 B:0:9:1 A:0:0:1\n"
        "= INVALID_REQUEST: a topic is named twice for group \"g\"\n"
        "correct reset g 1 A:0:0:1 A:2:-1:1\n"
        "= INVALID_REQUEST: partition 2 of topic \"t\" does not exist, or is "
        "named twice\n"
        "correct reset g 1 A:0:0:1 Z:0:-1:1\n"
        "= UNKNOWN_TOPIC_OR_PARTITION: a topic that group \"g\" reads was "
        "deleted meanwhile; nothing was changed\n"
        "correct wish g 1 A:0:0:1\n"
        "= INVALID_REQUEST: groups cannot be corrected by \"wish\"\n");
    world_fini(&w);
}

static void groups_are_deleted_with_the_offsets_that_were_shown(void **unused)
{
    struct world w;
    const struct correction *last;

    world_begin(&w);
    world_upgrade(&w);
    world_say(&w, "topic t A 2");
    world_say(&w, "commit g 1 A:0:5 A:1:6");
    world_say(&w, "group h 1 3");
    w.text = STR_LIT("");
    world_say(&w, "correct delete g 1 A:0:5:-1");
    world_say(&w, "correct delete g 1 A:0:5:-1 A:1:6:-1 i 1");
    world_say(&w, "correct delete g 1 A:0:5:-1 A:1:6:-1 h 1");
    world_expect(
        &w, "correct delete g 1 A:0:5:-1\n"
            "= INVALID_REQUEST: group \"g\" has committed more offsets since; "
            "nothing was deleted\n"
            "correct delete g 1 A:0:5:-1 A:1:6:-1 i 1\n"
            "= GROUP_ID_NOT_FOUND: there is no group \"i\"\n"
            "correct delete g 1 A:0:5:-1 A:1:6:-1 h 1\n"
            "  deleted_groups put 13 'g' 't' 0 5 13000\n"
            "  offsets_history put 1 1 13 13000 'delete' 'cli' 'g' 't' "
            "'QUFBQUFBQUFBQUFBQUFBQQ' 0 5 null\n"
            "  deleted_groups put 13 'g' 't' 1 6 13000\n"
            "  offsets_history put 2 1 13 13000 'delete' 'cli' 'g' 't' "
            "'QUFBQUFBQUFBQUFBQUFBQQ' 1 6 null\n"
            "  offsets delete 'g' 't' 0\n"
            "  offsets delete 'g' 't' 1\n"
            "  deleted_groups put 13 'g' null null null 13000\n"
            "  offsets_history author 'alice' null null null null 1\n"
            "  groups delete 'h'\n"
            "  deleted_groups put 13 'h' null null null 13000\n"
            "  deleted_groups trim 10000\n"
            "  deleted_groups author 'alice' null null null null 4\n"
            "= ok\n");
    last = corrections_find(&w.state.corrections, STR_LIT("g"));
    assert_int_equal(last->kind, CORRECTION_DELETE);
    assert_int_equal(last->offsets_count, 2);
    assert_int_equal(last->offsets[1].before, 6);
    world_fini(&w);
}

/* A reset by a client, as kafka-consumer-groups makes it, is a commit. What
 * readers commit is not noted, nor an offset that stays. */
static void resets_by_clients_are_noted_and_commits_are_not(void **unused)
{
    struct world w;
    const struct correction *last;

    world_begin(&w);
    world_say(&w, "migrate 2");
    world_say(&w, "migrate 3");
    world_say(&w, "migrate 4");
    world_say(&w, "topic t A 2");
    world_say(&w, "commit g 1 A:0:4 by=alice"); /* there is no table yet */
    assert_null(corrections_find(&w.state.corrections, STR_LIT("g")));
    world_say(&w, "migrate 5");
    w.text = STR_LIT("");
    world_say(&w, "commit g 1 A:0:5");
    world_say(&w, "commit g 1 A:0:5 by=alice");
    world_say(&w, "commit g 1 A:0:1 A:1:1 Z:0:1 by=alice");
    world_say(&w, "commit g 1 A:0:3");
    world_expect(
        &w, "commit g 1 A:0:5\n"
            "  offsets put 'g' 't' 0 5 -1 '' 10000 null\n"
            "= ok\n"
            "commit g 1 A:0:5 by=alice\n"
            "  offsets put 'g' 't' 0 5 -1 '' 11000 null\n"
            "= ok\n"
            "commit g 1 A:0:1 A:1:1 Z:0:1 by=alice\n"
            "  offsets_history put 1 1 12 12000 'reset' 'client' 'g' 't' "
            "'QUFBQUFBQUFBQUFBQUFBQQ' 0 5 1\n"
            "  offsets put 'g' 't' 0 1 -1 '' 12000 null\n"
            "  offsets_history put 2 1 12 12000 'reset' 'client' 'g' 't' "
            "'QUFBQUFBQUFBQUFBQUFBQQ' 1 null 1\n"
            "  offsets put 'g' 't' 1 1 -1 '' 12000 null\n"
            "  offsets_history author 'alice' null '10.0.0.7:5' null null 1\n"
            "= ok, 2: UNKNOWN_TOPIC_OR_PARTITION\n"
            "commit g 1 A:0:3\n"
            "  offsets put 'g' 't' 0 3 -1 '' 13000 null\n"
            "= ok\n");
    last = corrections_find(&w.state.corrections, STR_LIT("g"));
    assert_int_equal(last->offsets_count, 2);
    assert_int_equal(last->offsets[0].before, 5);
    assert_int_equal(last->offsets[1].before, -1);
    world_fini(&w);
}

static void a_plugin_works_for_a_topic_that_has_lanes(void **unused)
{
    struct world w;
    const struct topic *topic;

    world_begin(&w);
    world_say(&w, "migrate 2");
    world_say(&w, "migrate 3");
    world_say(&w, "topic t A 2");
    w.text = STR_LIT("");
    world_say(&w, "attach A p 1 live");
    world_say(&w, "plugin p 1 text");
    world_say(&w, "plugin p 3 text");
    world_say(&w, "attach A p 1 live");
    world_say(&w, "topic __lanes.u B 2");
    world_say(&w, "topic __lanes.t B 1");
    world_expect(&w,
                 "attach A p 1 live\n"
                 "= INVALID_REQUEST: there is no generation 1 of plugin \"p\"\n"
                 "plugin p 1 text\n"
                 "  plugins age 'p'\n"
                 "  plugins put 'p' 1 'partitioner' '1.0.0' '5a5a' 8000 null "
                 "null null 'config.lua' 7\n"
                 "  plugin_files put 'p' 1 0 'p.lua' 'text'\n"
                 "= ok\n"
                 "plugin p 3 text\n"
                 "= EXISTS: generation 3 of plugin \"p\" does not follow the "
                 "last one, 1\n"
                 "attach A p 1 live\n"
                 "= INVALID_REQUEST: the topic has no lanes yet\n"
                 "topic __lanes.u B 2\n"
                 "= INVALID_REQUEST: there is no topic \"u\" with 2 partitions "
                 "to make lanes for\n"
                 "topic __lanes.t B 1\n"
                 "= INVALID_REQUEST: there is no topic \"t\" with 1 partitions "
                 "to make lanes for\n");
    world_say(&w, "topic __lanes.t B 2");
    w.text = STR_LIT("");
    world_say(&w, "attach A p 1 faster");
    world_say(&w, "attach B p 1 live");
    world_say(&w, "attach A p 1 live");
    world_say(&w, "untopic B");
    world_expect(&w,
                 "attach A p 1 faster\n"
                 "= INVALID_CONFIG: mode = \"faster\": must be one of live, "
                 "shadow, guard\n"
                 "attach B p 1 live\n"
                 "= UNKNOWN_TOPIC_ID: no topic has this id\n"
                 "attach A p 1 live\n"
                 "  plugin_attachments put 't' 'partitioner' 'p' 1 'live' "
                 "'keep' 'keyed' '{\"n\":1}' '{}' 16000 16 'User:bob' null "
                 "null null null\n"
                 "= ok\n"
                 "untopic B\n"
                 "= UNKNOWN_TOPIC_ID: no topic has this id\n");
    topic = topics_find(&w.state.topics, STR_LIT("t"));
    assert_string_equal(topic->partitioner->plugin.ptr, "p");
    assert_int_equal(topic->partitioner->apply_to, ATTACHMENT_KEYED);
    assert_int_equal(topic->lanes_id.bytes[0], 'B');
    assert_int_equal(topic->partitions_count, 2);
    world_say(&w, "detach A");
    topic = topics_find(&w.state.topics, STR_LIT("t"));
    assert_null(topic->partitioner->plugin.ptr);
    assert_int_equal(topic->lanes_id.bytes[0], 'B');
    world_say(&w, "untopic A");
    assert_int_equal(topics_count(&w.state.topics), 0);
    assert_int_equal(topics_partitions_count(&w.state.topics), 0);
    world_fini(&w);
}

/* Ten generations of a plugin stay, and the one that still works somewhere. */
static void old_generations_go_when_nobody_needs_them(void **unused)
{
    struct world w;
    char line[64];

    world_begin(&w);
    world_say(&w, "migrate 2");
    world_say(&w, "migrate 3");
    world_say(&w, "topic t A 1");
    world_say(&w, "topic __lanes.t B 1");
    for (int i = 1; i <= 15; i++) {
        snprintf(line, sizeof(line), "plugin p %d text", i);
        world_say(&w, line);
        if (i == 2) {
            world_say(&w, "attach A p 2 live");
        }
    }
    assert_int_equal(w.state.plugins->count, 11);
    assert_int_equal(w.state.plugins->items[0]->generation, 2);
    assert_int_equal(w.state.plugins->items[1]->generation, 6);
    w.text = STR_LIT("");
    world_say(&w, "attach A p 15 live");
    assert_non_null(strstr(w.text.ptr, "  plugin_files delete 'p' 2\n"
                                       "  plugins delete 'p' 2\n"));
    assert_int_equal(w.state.plugins->count, 10);
    assert_int_equal(
        plugin_sources_find(w.state.plugins, STR_LIT("p"), 0)->generation, 15);
    world_fini(&w);
}

static enum err world_try(struct world *w, struct str bytes, struct why *why)
{
    struct rows rows = {0};
    struct state_result result;
    enum err err = state_apply(
        &w->state, &(struct state_entry){w->state.index + 1, 1, bytes}, &rows,
        &result, why);

    assert_int_equal(rows_count(&rows), 0);
    state_result_fini(&result);
    rows_fini(&rows);
    return err;
}

/* Logs of older programs have commands in version 0 that say nobody asked. */
static void commands_of_older_versions_are_read(void **unused)
{
    struct command_create_topic topic = {
        .name = STR_LIT("t"), .source = STR_LIT("client"), .at_ms = 5};
    struct command_delete_group group = {.group_id = STR_LIT("g"), .at_ms = 78};
    struct command_delete_offsets_group of = {.group_id = STR_LIT("g"),
                                              .coordinator_epoch = 3};
    struct command_delete_offsets offsets = {.groups = &of, .groups_count = 1};
    struct command c;
    struct arena arena = {0};
    struct writer w;

    writer_init(&w, &arena, 64);
    writer_i16(&w, COMMAND_CREATE_TOPIC);
    writer_i16(&w, 0);
    command_create_topic_encode(&w, 0, &topic);
    assert_int_equal(command_decode(writer_output(&w), &arena, &c, NULL),
                     ERR_NONE);
    assert_true(str_eq(c.create_topic.source, STR_LIT("client")));
    assert_null(c.create_topic.by.principal.ptr);
    writer_init(&w, &arena, 64);
    writer_i16(&w, COMMAND_DELETE_TOPIC);
    writer_i16(&w, 0);
    command_delete_topic_encode(&w, 0,
                                &(struct command_delete_topic){.at_ms = 77});
    assert_int_equal(command_decode(writer_output(&w), &arena, &c, NULL),
                     ERR_NONE);
    assert_int_equal(c.delete_topic.at_ms, 77);
    assert_null(c.delete_topic.by.file.ptr);
    writer_init(&w, &arena, 64);
    writer_i16(&w, COMMAND_DELETE_GROUP);
    writer_i16(&w, 0);
    command_delete_group_encode(&w, 0, &group);
    assert_int_equal(command_decode(writer_output(&w), &arena, &c, NULL),
                     ERR_NONE);
    assert_true(str_eq(c.delete_group.group_id, STR_LIT("g")));
    assert_int_equal(c.delete_group.at_ms, 78);
    assert_null(c.delete_group.by.principal.ptr);
    writer_init(&w, &arena, 64);
    writer_i16(&w, COMMAND_DELETE_OFFSETS);
    writer_i16(&w, 0);
    command_delete_offsets_encode(&w, 0, &offsets);
    assert_int_equal(command_decode(writer_output(&w), &arena, &c, NULL),
                     ERR_NONE);
    assert_int_equal(c.delete_offsets.groups_count, 1);
    assert_int_equal(c.delete_offsets.groups->coordinator_epoch, 3);
    assert_null(c.delete_offsets.by.principal.ptr);
    arena_reset(&arena);
}

static void a_command_from_the_future_stops_the_node(void **unused)
{
    struct world w;
    struct why why;

    world_init(&w);
    assert_int_equal(world_try(&w, script_encode("ids 1 1", 0, &w.arena), &why),
                     ERR_UNSUPPORTED);
    assert_string_equal(why.text, "the command \"allocate_producer_ids\" comes "
                                  "before migrate 1");
    assert_int_equal(
        world_try(&w, script_encode("migrate 99", 0, &w.arena), &why),
        ERR_UNSUPPORTED);
    assert_int_equal(world_try(&w, STR_LIT("\0\x63\0\0"), &why),
                     ERR_UNSUPPORTED);
    assert_string_equal(why.text,
                        "this version does not know command 99 in version 0: "
                        "it was written by a newer one");
    assert_int_equal(world_try(&w, STR_LIT("\0\1\0\1"), &why), ERR_UNSUPPORTED);
    assert_int_equal(world_try(&w, STR_LIT("\0\1\0"), &why), ERR_MALFORMED);
    assert_int_equal(world_try(&w, STR_LIT("\0\1\0\0\0"), &why), ERR_MALFORMED);
    assert_int_equal(w.state.index, 0);
    world_fini(&w);
}

/* Whatever bytes come, they are refused or applied, and never read past. */
static void damaged_commands_are_never_read_past_their_end(void **unused)
{
    static const char *const lines[] = {
        "broker 7 r here:9092 there:9093",
        "topic t A 3 retention.ms=5",
        "commit g 1 A:0:5:xyz A:1:5",
        "group g 1 3 m1:sub:asg m2:a:b",
        "uncommit g 1 A:0:1 by=alice",
        "ungroup g 1 alice",
        "commit g 1 A:0:5:xyz A:1:5 by=alice",
        "correct reset g 1 A:0:-1:5 A:1:-1:6 h 1 A:0:-1:3",
        "slot 1 2 3",
        "plugin p 1 text library",
        "attach A p 1 live",
        "failed t 3",
    };
    uint64_t seed = 7;

    for (int round = 0; round < 3000; round++) {
        struct world w;
        struct rows rows = {0};
        struct state_result result;
        struct why why;
        struct str line;
        char *bytes;
        size_t len;
        enum err err;

        world_begin(&w);
        world_say(&w, "migrate 2");
        world_say(&w, "migrate 3");
        world_say(&w, "migrate 4");
        world_say(&w, "migrate 5");
        line = script_encode(lines[fixture_random(&seed) % ARRAY_COUNT(lines)],
                             1, &w.arena);
        len = fixture_random(&seed) % (line.len + 1);
        len = round % 3 == 0 ? line.len : len;
        bytes = mem_dup(line.ptr, len);
        for (int i = 0; i < round % 4 && len > 4; i++) {
            bytes[4 + fixture_random(&seed) % (len - 4)] =
                (char)fixture_random(&seed);
        }
        bytes = mem_realloc(bytes, MAX(len, (size_t)1));
        err = state_apply(&w.state,
                          &(struct state_entry){100, 1, str_sub(bytes, len)},
                          &rows, &result, &why);
        assert_true(err == ERR_NONE || err == ERR_MALFORMED ||
                    err == ERR_UNSUPPORTED);
        state_result_fini(&result);
        rows_fini(&rows);
        mem_free(bytes);
        world_fini(&w);
    }
}

static double seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* How fast is printed; nothing depends on it. */
static void ten_thousand_topics_and_a_hundred_thousand_offsets(void **unused)
{
    struct world w;
    struct rows rows = {0};
    struct state_result result;
    double start = seconds();
    double made;
    uint64_t index = 10;
    char name[32];

    world_begin(&w);
    for (int i = 0; i < 10000; i++) {
        struct command c = {.type = COMMAND_CREATE_TOPIC};
        struct str bytes;
        int32_t one[] = {1};
        struct command_create_topic_partition parts[10];

        snprintf(name, sizeof(name), "topic-%d", i);
        for (int j = 0; j < 10; j++) {
            parts[j] =
                (struct command_create_topic_partition){.leader = 1,
                                                        .replicas = one,
                                                        .replicas_count = 1,
                                                        .isr = one,
                                                        .isr_count = 1};
        }
        c.create_topic =
            (struct command_create_topic){.name = str_of(name),
                                          .partitions = parts,
                                          .partitions_count = 10,
                                          .source = STR_LIT("test")};
        memcpy(c.create_topic.topic_id.bytes, name,
               MIN(sizeof(c.create_topic.topic_id.bytes), strlen(name)));
        assert_int_equal(
            command_encode(&c, STATE_SCHEMA_VERSION, &w.arena, &bytes),
            ERR_NONE);
        assert_int_equal(state_apply(&w.state,
                                     &(struct state_entry){index++, 1, bytes},
                                     &rows, &result, NULL),
                         ERR_NONE);
        assert_int_equal(result.err, ERR_NONE);
        state_result_fini(&result);
        arena_reset(&w.arena);
        rows_clear(&rows, 1 << 20);
    }
    made = seconds();
    for (int i = 0; i < 10000; i++) {
        struct command_commit_offsets_partition p[10];
        struct command_commit_offsets_topic topic = {.partitions = p,
                                                     .partitions_count = 10};
        struct command_commit_offsets_commit commit = {.group_id =
                                                           STR_LIT("group"),
                                                       .coordinator_epoch = 1,
                                                       .expire_at_ms = -1,
                                                       .topics = &topic,
                                                       .topics_count = 1};
        struct command c = {.type = COMMAND_COMMIT_OFFSETS};
        struct str bytes;

        for (int j = 0; j < 10; j++) {
            p[j] = (struct command_commit_offsets_partition){
                .index = j, .offset = i, .metadata = STR_LIT("")};
        }
        snprintf(name, sizeof(name), "topic-%d", i);
        memcpy(topic.topic_id.bytes, name,
               MIN(sizeof(topic.topic_id.bytes), strlen(name)));
        c.commit_offsets.commits = &commit;
        c.commit_offsets.commits_count = 1;
        assert_int_equal(
            command_encode(&c, STATE_SCHEMA_VERSION, &w.arena, &bytes),
            ERR_NONE);
        assert_int_equal(state_apply(&w.state,
                                     &(struct state_entry){index++, 1, bytes},
                                     &rows, &result, NULL),
                         ERR_NONE);
        assert_int_equal(result.refusals_count, 0);
        state_result_fini(&result);
        arena_reset(&w.arena);
        rows_clear(&rows, 1 << 20);
    }
    print_message("10,000 topics of 10 partitions %.0f ms, 100,000 offsets "
                  "%.0f ms\n",
                  1e3 * (made - start), 1e3 * (seconds() - made));
    assert_int_equal(topics_count(&w.state.topics), 10000);
    assert_int_equal(offsets_count(&w.state.offsets), 100000);
    assert_int_equal(
        state_find_offset(&w.state, STR_LIT("group"), STR_LIT("topic-9999"), 9)
            ->offset,
        9999);
    rows_fini(&rows);
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_begins_with_a_schema_an_id_and_a_broker),
        cmocka_unit_test(a_topic_is_made_once_and_deleted_with_all_it_had),
        cmocka_unit_test(a_topic_of_impossible_replicas_is_refused),
        cmocka_unit_test(a_config_comes_once_and_not_without_end),
        cmocka_unit_test(producer_ids_are_given_out_once),
        cmocka_unit_test(producer_ids_stay_below_those_of_lanes),
        cmocka_unit_test(offsets_fail_one_by_one),
        cmocka_unit_test(a_topic_made_again_has_nobodys_offsets),
        cmocka_unit_test(a_group_is_stored_whole_and_goes_with_its_offsets),
        cmocka_unit_test(groups_and_offsets_that_somebody_deletes_are_noted),
        cmocka_unit_test(groups_are_corrected_whole_or_not_at_all),
        cmocka_unit_test(groups_are_deleted_with_the_offsets_that_were_shown),
        cmocka_unit_test(resets_by_clients_are_noted_and_commits_are_not),
        cmocka_unit_test(a_plugin_works_for_a_topic_that_has_lanes),
        cmocka_unit_test(old_generations_go_when_nobody_needs_them),
        cmocka_unit_test(commands_of_older_versions_are_read),
        cmocka_unit_test(a_command_from_the_future_stops_the_node),
        cmocka_unit_test(damaged_commands_are_never_read_past_their_end),
        cmocka_unit_test(ten_thousand_topics_and_a_hundred_thousand_offsets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
