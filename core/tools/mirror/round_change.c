/* round_change.c - creates and adopts topics, copies their configs and adds
 * partitions, with batched Kafka requests.
 *
 * An adoption first makes the empty topic read-only. If it is still empty after
 * that, copying begins. Otherwise a producer was faster, and keeps the topic.
 */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "cluster/controller/topic_alter.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/incremental_alter_configs.h"
#include "wire/records_end.h"

enum { BATCH_TOPICS = 250 };

struct batch {
    struct round *round;
    struct arena arena;
    struct str names[BATCH_TOPICS];
    size_t count;
    struct create_topics_request create_topics;
    struct incremental_alter_configs_request incremental_alter_configs;
    struct create_partitions_request create_partitions;
    bool has_changed;
};

#define BATCH_PUSH(batch, list)                                                \
    ARRAY_PUSH_LEAN(&(batch)->arena, list, list##_count)

/* Sets a config in the topic's creation or change. value: null removes it. */
static void batch_set(struct batch *batch, const struct round_topic *it,
                      struct str name, struct str value)
{
    struct create_topics_request *create = &batch->create_topics;
    struct incremental_alter_configs_request *alter =
        &batch->incremental_alter_configs;
    int32_t last = alter->resources_count - 1;

    if (it->local == NULL) {
        *BATCH_PUSH(batch, create->topics[create->topics_count - 1].configs) =
            (struct create_topics_request_config){name, value};
        return;
    }
    if (last < 0 || !str_eq(alter->resources[last].resource_name, it->name)) {
        BATCH_PUSH(batch, alter->resources)->resource_name = it->name;
        alter->resources[++last].resource_type = CONFIGS_RESOURCE_TOPIC;
    }
    *BATCH_PUSH(batch, alter->resources[last].configs) =
        (struct incremental_alter_configs_request_alterable_config){
            name, str_is_null(value) ? TOPIC_ALTER_DELETE : TOPIC_ALTER_SET,
            value};
}

static void batch_set_state(struct batch *batch, const struct round_topic *it,
                            enum mirror_state state, const char *reason)
{
    struct mirror_config config = {batch->round->mirror->name,
                                   it->source->topic_id, state, str_of(reason)};

    batch_set(batch, it, STR_LIT(TOPIC_MIRROR),
              mirror_config_text(&config, &batch->arena));
}

static void
batch_copy_configs(struct batch *batch, const struct round_topic *it,
                   const struct describe_configs_response_result *there,
                   const struct describe_configs_response_result *here)
{
    const struct topic_config_change how = {.arena = &batch->arena};
    struct why why;

    for (int32_t i = 0; i < there->configs_count; i++) {
        struct str name = there->configs[i].name;
        struct str value = there->configs[i].value;

        if (!mirror_copies_config(name) ||
            str_eq(value, configs_value(here, name))) {
            continue;
        }
        if (!topic_config_admit(&how, name, &value, &why)) {
            batch_set(batch, it, name, value);
        } else if (!map_put(&batch->round->skipped,
                            arena_printf(&batch->arena, "%s %.*s", it->name.ptr,
                                         STR_ARG(name)),
                            batch->round)) {
            mirror_log(TRACE_WARN,
                       "topic \"%s\": skipped a config of the source: %s",
                       it->name.ptr, why.text);
        }
    }
}

static void batch_plan(struct batch *batch, struct round_topic *it,
                       const struct describe_configs_response_result *there,
                       const struct describe_configs_response_result *here)
{
    int32_t partitions = it->source->partitions_count;

    if (it->local != NULL && it->copy == NULL) {
        batch_set_state(batch, it, MIRROR_STOPPED, MIRROR_ADOPTING);
        return;
    }
    if (it->local == NULL) {
        *BATCH_PUSH(batch, batch->create_topics.topics) =
            (struct create_topics_request_topic){.name = it->name,
                                                 .num_partitions = partitions,
                                                 .replication_factor = -1};
    } else if (it->local->partitions_count < partitions) {
        *BATCH_PUSH(batch, batch->create_partitions.topics) =
            (struct create_partitions_request_topic){
                .name = it->name, .count = partitions, .assignments_count = -1};
    }
    if (it->copy == NULL || mirror_is_adopting(&it->copy->config)) {
        batch_set_state(batch, it, MIRROR_COPYING, "");
    }
    batch_copy_configs(batch, it, there, here);
}

/* Gives a problem to each topic that would be adopted and may have records. */
static enum err batch_check_empty(struct batch *batch, struct why *why)
{
    struct round *round = batch->round;
    struct place_topic ends[BATCH_TOPICS];
    size_t count = 0;
    enum err err;

    for (size_t i = 0; i < batch->count; i++) {
        const struct round_topic *it =
            map_find(&round->by_name, batch->names[i]);

        if (it->copy == NULL ? it->local != NULL
                             : mirror_is_adopting(&it->copy->config)) {
            ends[count].topic = it->local;
            ends[count++].offsets =
                arena_array(&batch->arena, (size_t)it->local->partitions_count,
                            sizeof(int64_t));
        }
    }
    err = place_find_known_many(round->local, ends, count, USAGE_TIMESTAMP,
                                &batch->arena, why);
    for (size_t i = 0; !err && i < count; i++) {
        struct round_topic *it = map_find(&round->by_name, ends[i].topic->name);
        int64_t wanted = it->copy == NULL ? USAGE_EMPTY : USAGE_SEALED;
        int64_t usage = wanted;

        for (int32_t p = 0; usage == wanted && p < it->local->partitions_count;
             p++) {
            usage = ends[i].offsets[p];
        }
        if (usage != wanted) {
            it->problem = str_of(
                usage == USAGE_WRITTEN
                    ? "a topic of this name has had records here" ROUND_TAKEN
                    : "a leader here is not ready; see `tidemark cluster "
                      "status`");
        }
        if (usage == USAGE_WRITTEN && it->copy != NULL) {
            batch_set(batch, it, STR_LIT(TOPIC_MIRROR), STR_NULL);
        }
    }
    return err;
}

/* The topic's part of an answer, which may have any order. */
static struct describe_configs_response_result
batch_find(const struct describe_configs_response *all, struct str topic)
{
    for (int32_t i = 0; i < all->results_count; i++) {
        if (str_eq(all->results[i].resource_name, topic)) {
            return all->results[i];
        }
    }
    return (struct describe_configs_response_result){0};
}

static enum err batch_compare(struct batch *batch, struct why *why)
{
    struct round *round = batch->round;
    struct describe_configs_response source;
    struct describe_configs_response local;
    enum err err = configs_ask_all(round->source, batch->names, batch->count,
                                   &batch->arena, &source, why);

    err = err ? err
              : configs_ask_all(round->local, batch->names, batch->count,
                                &batch->arena, &local, why);
    err = err ? err : batch_check_empty(batch, why);
    for (size_t i = 0; !err && i < batch->count; i++) {
        struct round_topic *it = map_find(&round->by_name, batch->names[i]);
        struct describe_configs_response_result there =
            batch_find(&source, it->name);
        struct describe_configs_response_result here =
            batch_find(&local, it->name);

        it->is_view = !str_is_null(configs_value(&there, CONFIGS_VIEW));
        if (there.error_code != 0 || there.configs_count < 1) {
            it->problem = arena_printf(
                &round->arena,
                "the source does not tell the topic's configs (%s); allow the "
                "mirror's login describe_configs on it",
                err_name(client_error(there.error_code)));
        } else if (!it->is_view && str_is_null(it->problem)) {
            batch_plan(batch, it, &there, &here);
        }
        (void)(str_is_null(it->problem)
                   ? map_remove(&round->failed, it->name)
                   : map_put(&round->failed, it->name, round));
    }
    return err;
}

static void batch_take(struct batch *batch, struct str topic, int16_t code,
                       struct str message)
{
    struct round *round = batch->round;
    struct round_topic *it = map_find(&round->by_name, topic);

    batch->has_changed |= code == 0;
    if (code != 0 && str_is_null(it->problem)) {
        it->problem = arena_printf(
            &round->arena, "the topic cannot be created or changed here: %.*s",
            STR_ARG(message));
        (void)map_put(&round->failed, topic, round);
    }
}

/* Sends one of the batch's requests, unless its list is empty. */
#define BATCH_SEND(NAME, KEY, VERSION, list, results, name)                    \
    if (!err && batch->NAME.list##_count > 0) {                                \
        struct exchange x = {.arena = &batch->arena};                          \
        struct NAME##_response out;                                            \
                                                                               \
        err = client_exchange(local, CLIENT_ANY, &x, KEY, VERSION, why);       \
        err = err ? err : EXCHANGE_ASK(NAME, &x, &batch->NAME, &out, why);     \
        for (int32_t i = 0; !err && i < out.results##_count; i++) {            \
            batch_take(batch, out.results[i].name, out.results[i].error_code,  \
                       out.results[i].error_message);                          \
        }                                                                      \
    }

static enum err batch_run(struct batch *batch, struct why *why)
{
    struct client *local = batch->round->local;
    enum err err = batch_compare(batch, why);

    BATCH_SEND(create_topics, API_CREATE_TOPICS, 4, topics, topics, name)
    BATCH_SEND(incremental_alter_configs, API_INCREMENTAL_ALTER_CONFIGS, 1,
               resources, responses, resource_name)
    BATCH_SEND(create_partitions, API_CREATE_PARTITIONS, 3, topics, results,
               name)
    arena_reset(&batch->arena);
    return err;
}

static bool batch_needs(const struct round *round, const struct round_topic *it,
                        bool is_first)
{
    if (it->copy == NULL || it->copy->config.state != MIRROR_COPYING) {
        return it->copy == NULL ? is_first
                                : mirror_is_adopting(&it->copy->config);
    }
    return is_first &&
           (round->copies_configs || map_find(&round->failed, it->name) ||
            it->local->partitions_count < it->source->partitions_count);
}

enum err round_change_topics(struct round *round, bool is_first,
                             bool *has_changed, struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < round->topics_count;) {
        struct batch batch = {.round = round};

        for (; i < round->topics_count && batch.count < BATCH_TOPICS; i++) {
            const struct round_topic *it = &round->topics[i];

            if (str_is_null(it->problem) && batch_needs(round, it, is_first)) {
                batch.names[batch.count++] = it->name;
            }
        }
        err = batch.count == 0 ? ERR_NONE : batch_run(&batch, why);
        *has_changed |= batch.has_changed;
    }
    return err;
}
