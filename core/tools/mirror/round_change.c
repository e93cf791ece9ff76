/* round_change.c - creates and adopts topics, copies their configs and adds
 * partitions, with Kafka requests for many topics each.
 *
 * An adoption first makes the empty topic read-only. If it is still empty after
 * that, copying begins. Otherwise a producer was faster, and keeps the topic.
 */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "cluster/controller/topic_alter.h"
#include "metadata/model/pipeline_core.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/incremental_alter_configs.h"
#include "wire/records_end.h"

enum { CHANGES_TOPICS_MAX = 250 };

/* Some topics of a round, and the requests that change them. */
struct changes {
    struct round *round;
    struct arena arena;
    struct str names[CHANGES_TOPICS_MAX];
    struct round_topic *topics[CHANGES_TOPICS_MAX];
    size_t count;
    struct create_topics_request create;
    struct incremental_alter_configs_request alter;
    struct create_partitions_request grow;
    bool has_changed;
};

#define CHANGES_PUSH(changes, list)                                            \
    ARRAY_PUSH_LEAN(&(changes)->arena, list, list##_count)

/* Sets a config in the topic's creation or change. value: null removes it. */
static void changes_set(struct changes *changes,
                        const struct round_topic *topic, struct str name,
                        struct str value)
{
    struct create_topics_request *create = &changes->create;
    struct incremental_alter_configs_request *alter = &changes->alter;
    int32_t last = alter->resources_count - 1;

    if (topic->local == NULL) {
        *CHANGES_PUSH(changes,
                      create->topics[create->topics_count - 1].configs) =
            (struct create_topics_request_config){name, value};
        return;
    }
    if (last < 0 ||
        !str_eq(alter->resources[last].resource_name, topic->name)) {
        CHANGES_PUSH(changes, alter->resources)->resource_name = topic->name;
        alter->resources[++last].resource_type = CONFIGS_RESOURCE_TOPIC;
    }
    *CHANGES_PUSH(changes, alter->resources[last].configs) =
        (struct incremental_alter_configs_request_alterable_config){
            name, str_is_null(value) ? TOPIC_ALTER_DELETE : TOPIC_ALTER_SET,
            value};
}

static void changes_set_state(struct changes *changes,
                              const struct round_topic *topic,
                              enum mirror_state state)
{
    struct mirror_config config = {changes->round->mirror->name,
                                   topic->source->topic_id, state, STR_LIT("")};

    changes_set(changes, topic, STR_LIT(TOPIC_MIRROR),
                mirror_config_text(&config, &changes->arena));
}

/* NULL: the answer lacks it. */
static const struct describe_configs_response_resource *
changes_find_config(const struct describe_configs_response_result *all,
                    struct str name)
{
    for (int32_t i = 0; i < all->configs_count; i++) {
        if (str_eq(all->configs[i].name, name)) {
            return &all->configs[i];
        }
    }
    return NULL;
}

static void changes_copy_config(struct changes *changes,
                                struct round_topic *topic, struct str name,
                                struct str value, bool is_compacted)
{
    const struct topic_config_change how = {.arena = &changes->arena};
    bool is_of_retention = attachment_matches(STR_LIT("retention.*"), name) ||
                           str_eq(name, STR_LIT("cleanup.policy"));
    struct why why;

    if (!topic_config_admit(&how, name, &value, &why)) {
        changes_set(changes, topic, name, value);
    } else if (is_of_retention ||
               (is_compacted && topic_config_deletes_records(name))) {
        /* With our value, a promotion could delete records. */
        topic->problem =
            mirror_fault_new(&changes->round->arena, "bad_config",
                             arena_str(&changes->arena, name).ptr, why.text,
                             "change that config at the source");
    } else if (!map_put(&changes->round->skipped,
                        arena_printf(&changes->arena, "%s %.*s",
                                     topic->name.ptr, STR_ARG(name)),
                        changes->round)) {
        mirror_log(TRACE_WARN,
                   "topic \"%s\": skipped a config of the source: %s",
                   topic->name.ptr, why.text);
    }
}

static void
changes_copy_configs(struct changes *changes, struct round_topic *topic,
                     const struct describe_configs_response_result *there,
                     const struct describe_configs_response_result *here)
{
    struct str policy = configs_value(there, STR_LIT("cleanup.policy"));
    bool is_compacted =
        policy.len > 0 && memmem(policy.ptr, policy.len, "compact", 7) != NULL;

    for (size_t i = 0; i < topic_config_count(); i++) {
        struct str name = str_of(topic_config_at(i)->name);
        struct str value = configs_translate(there, name);

        if (mirror_copies_config(name) &&
            (!str_is_null(value) || changes_find_config(there, name) != NULL) &&
            !str_eq(value, configs_value(here, name))) {
            changes_copy_config(changes, topic, name, value, is_compacted);
        }
    }
}

/* A pipeline needs this config on its state, whatever the default is. */
static void
changes_keep_state_durable(struct changes *changes, struct round_topic *topic,
                           const struct describe_configs_response_result *there,
                           const struct describe_configs_response_result *here)
{
    const struct str name = STR_LIT("tidemark.flush");
    const struct str commit = STR_LIT("commit");
    const struct describe_configs_response_resource *ours =
        changes_find_config(here, name);

    if ((ours == NULL || ours->config_source != CONFIGS_SOURCE_TOPIC) &&
        pipeline_names_state(topic->name) &&
        str_eq(configs_value(there, name), commit)) {
        changes_set(changes, topic, name, commit);
    }
}

static void changes_plan(struct changes *changes, struct round_topic *topic,
                         const struct describe_configs_response_result *there,
                         const struct describe_configs_response_result *here)
{
    int32_t partitions = topic->source->partitions_count;

    if (topic->local != NULL && topic->copy == NULL) {
        changes_set_state(changes, topic, MIRROR_ADOPTING);
        return;
    }
    if (topic->local == NULL) {
        *CHANGES_PUSH(changes, changes->create.topics) =
            (struct create_topics_request_topic){.name = topic->name,
                                                 .num_partitions = partitions,
                                                 .replication_factor = -1};
    } else if (topic->local->partitions_count < partitions) {
        *CHANGES_PUSH(changes, changes->grow.topics) =
            (struct create_partitions_request_topic){.name = topic->name,
                                                     .count = partitions,
                                                     .assignments_count = -1};
    }
    if (topic->copy == NULL || topic->copy->config.state == MIRROR_ADOPTING) {
        changes_set_state(changes, topic, MIRROR_COPYING);
    }
    changes_copy_configs(changes, topic, there, here);
    changes_keep_state_durable(changes, topic, there, here);
}

/* Gives a problem to each topic that would be adopted and may have records. */
static void changes_check_empty(struct changes *changes)
{
    struct round *round = changes->round;
    struct place_topic ends[CHANGES_TOPICS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < changes->count; i++) {
        const struct round_topic *topic = changes->topics[i];

        if (topic->copy == NULL
                ? topic->local != NULL
                : topic->copy->config.state == MIRROR_ADOPTING) {
            ends[count++] = (struct place_topic){
                .topic = topic->local,
                .offsets = arena_array(&changes->arena,
                                       (size_t)topic->local->partitions_count,
                                       sizeof(int64_t))};
        }
    }
    (void)place_find_once(round->local, ends, count, USAGE_TIMESTAMP,
                          &changes->arena, NULL);
    for (size_t i = 0; i < count; i++) {
        struct round_topic *topic =
            map_find(&round->by_name, ends[i].topic->name);
        int64_t wanted = topic->copy == NULL ? USAGE_EMPTY : USAGE_SEALED;
        int64_t usage = wanted;

        for (int32_t p = 0;
             usage == wanted && p < topic->local->partitions_count; p++) {
            usage = ends[i].offsets[p];
        }
        if (usage == USAGE_WRITTEN) {
            topic->problem = mirror_fault_new(
                &round->arena, "name_taken", NULL,
                "a topic of this name has had records here", ROUND_TAKEN);
        } else if (usage != wanted) {
            topic->problem = mirror_fault_new(&round->arena, "not_ready", NULL,
                                              "a leader here is not ready",
                                              "see `tidemark cluster status`");
        }
        if (usage == USAGE_WRITTEN && topic->copy != NULL) {
            changes_set(changes, topic, STR_LIT(TOPIC_MIRROR), STR_NULL);
        }
    }
}

/* The topic's part of an answer, which may have any order. */
static struct describe_configs_response_result
changes_find_configs(const struct describe_configs_response *all,
                     struct str topic)
{
    for (int32_t i = 0; i < all->results_count; i++) {
        if (str_eq(all->results[i].resource_name, topic)) {
            return all->results[i];
        }
    }
    return (struct describe_configs_response_result){0};
}

/* The topic that a view shows. Null: it is not a view, or hides its topic. */
static struct str
changes_view_source(const struct describe_configs_response_result *configs,
                    struct arena *arena)
{
    struct str text = configs_value(configs, CONFIGS_VIEW);
    struct jsontree *view;

    return text.len == 0 || jsontree_parse(text, arena, &view, NULL)
               ? STR_NULL
               : jsontree_bytes(view, "from", arena);
}

/* Whether `topics` has this very name, and not only a pattern for it. */
static bool changes_is_named(const struct mirror *mirror, struct str name)
{
    const struct jsontree *at = mirror->topics->first;

    while (at != NULL && !str_eq(at->text, name)) {
        at = at->next;
    }
    return at != NULL;
}

/* Ignores the topic or gives it a problem, if its configs forbid a copy. */
static void changes_check(struct round *round, struct round_topic *topic,
                          const struct describe_configs_response_result *there,
                          const struct describe_configs_response_result *here)
{
    struct arena *arena = &round->arena;
    struct uuid id = topic->local ? topic->local->topic_id : (struct uuid){0};
    struct mirror_config theirs =
        mirror_config_parse(configs_value(there, STR_LIT(TOPIC_MIRROR)));
    struct mirror_config ours =
        mirror_config_parse(configs_value(here, STR_LIT(TOPIC_MIRROR)));

    if (there->error_code != 0 || there->configs_count < 1) {
        const char *error = err_name(client_error(there->error_code));

        topic->problem = mirror_fault_new(
            arena, "no_configs", error,
            arena_printf(arena,
                         "the source does not report the topic's configs (%s)",
                         error)
                .ptr,
            "allow the mirror's login describe_configs on it");
    } else if (!str_is_null(configs_value(there, CONFIGS_VIEW))) {
        struct round_view *view = ARENA_NEW(arena, struct round_view);

        view->from = changes_view_source(there, arena);
        if (str_eq(view->from, changes_view_source(here, arena))) {
            view->id = id;
        }
        (void)map_put(&round->views, topic->name, view);
        topic->is_ignored = !changes_is_named(round->mirror, topic->name) ||
                            (view->from.len > 0 &&
                             map_find(&round->by_name, view->from) != NULL);
        if (!topic->is_ignored) {
            topic->problem = mirror_fault_new(
                arena, "only_view", NULL,
                "it is a view, which has no records to copy",
                "add its topic to `topics` and declare the view here, or "
                "remove the view from `topics`");
        }
    } else if (topic->local != NULL && mirror_is_read_only(theirs.state) &&
               uuid_eq(theirs.source_id, id)) {
        topic->is_ignored = true;
    } else if (topic->copy == NULL && ours.state != MIRROR_NONE) {
        const char *owner = arena_str(arena, ours.name).ptr;

        topic->problem = mirror_fault_new(
            arena, "other_mirror", owner,
            arena_printf(arena, "it belongs to the mirror \"%s\"", owner).ptr,
            "add it to this mirror's `except`, or use that name if you have "
            "renamed the mirror");
    }
}

/* Stands in for the configs of a source that reports none. */
static struct describe_configs_response_result changes_keep_all(void)
{
    static struct describe_configs_response_resource configs[] = {
        {.name = {"retention.bytes", 15}, .value = {"-1", 2}},
        {.name = {"retention.ms", 12}, .value = {"-1", 2}}};

    return (struct describe_configs_response_result){
        .configs = configs, .configs_count = ARRAY_COUNT(configs)};
}

static enum err changes_compare(struct changes *changes, struct why *why)
{
    struct round *round = changes->round;
    struct describe_configs_response source;
    struct describe_configs_response local;
    enum err err =
        configs_ask_all(round->source, changes->names, changes->count,
                        &changes->arena, &source, why);

    round->lacks_configs = err == ERR_UNSUPPORTED;
    err = err && !round->lacks_configs
              ? err
              : configs_ask_all(round->local, changes->names, changes->count,
                                &changes->arena, &local, why);
    changes_check_empty(changes);
    for (size_t i = 0; !err && i < changes->count; i++) {
        struct round_topic *topic = changes->topics[i];
        struct describe_configs_response_result there =
            round->lacks_configs ? changes_keep_all()
                                 : changes_find_configs(&source, topic->name);
        struct describe_configs_response_result here =
            changes_find_configs(&local, topic->name);

        changes_check(round, topic, &there, &here);
        if (!topic->is_ignored && topic->problem == NULL) {
            changes_plan(changes, topic, &there, &here);
            round_compare_plugins(round, topic, &there, &here);
        }
        (void)(topic->problem == NULL
                   ? map_remove(&round->failed, topic->name)
                   : map_put(&round->failed, topic->name, round));
    }
    return err;
}

static void changes_take_result(struct changes *changes, struct str name,
                                int16_t code, struct str message)
{
    struct round *round = changes->round;
    struct round_topic *topic = map_find(&round->by_name, name);

    changes->has_changed |= code == 0;
    if (code != 0 && topic->problem == NULL) {
        topic->problem = mirror_fault_new(
            &round->arena, "change_refused", err_name(client_error(code)),
            arena_printf(&round->arena,
                         "the topic cannot be created or changed here: %.*s",
                         STR_ARG(message))
                .ptr,
            "correct that, or add it to the mirror's `except`");
        (void)map_put(&round->failed, name, round);
    }
}

static enum err changes_send(struct changes *changes, struct why *why)
{
    struct client *local = changes->round->local;
    struct exchange x = {.arena = &changes->arena};
    struct create_topics_response created = {0};
    struct incremental_alter_configs_response altered = {0};
    struct create_partitions_response grown = {0};
    enum err err = ERR_NONE;

    if (changes->create.topics_count > 0) {
        err = client_exchange(local, CLIENT_ANY, &x, API_CREATE_TOPICS, 4, why);
        err = err ? err
                  : EXCHANGE_ASK(create_topics, &x, &changes->create, &created,
                                 why);
    }
    for (int32_t i = 0; !err && i < created.topics_count; i++) {
        changes_take_result(changes, created.topics[i].name,
                            created.topics[i].error_code,
                            created.topics[i].error_message);
    }
    if (!err && changes->alter.resources_count > 0) {
        err = client_exchange(local, CLIENT_ANY, &x,
                              API_INCREMENTAL_ALTER_CONFIGS, 1, why);
        err = err ? err
                  : EXCHANGE_ASK(incremental_alter_configs, &x, &changes->alter,
                                 &altered, why);
    }
    for (int32_t i = 0; !err && i < altered.responses_count; i++) {
        changes_take_result(changes, altered.responses[i].resource_name,
                            altered.responses[i].error_code,
                            altered.responses[i].error_message);
    }
    if (!err && changes->grow.topics_count > 0) {
        err = client_exchange(local, CLIENT_ANY, &x, API_CREATE_PARTITIONS, 3,
                              why);
        err = err ? err
                  : EXCHANGE_ASK(create_partitions, &x, &changes->grow, &grown,
                                 why);
    }
    for (int32_t i = 0; !err && i < grown.results_count; i++) {
        changes_take_result(changes, grown.results[i].name,
                            grown.results[i].error_code,
                            grown.results[i].error_message);
    }
    return err;
}

/* The broker lets a mirror adopt dead letters only if their topic is a copy. */
static int changes_first_pass(const struct round *round,
                              const struct round_topic *topic)
{
    return topic->local != NULL &&
           map_find(&round->by_name, topic_name_without_dlq(topic->name)) !=
               NULL;
}

static bool changes_are_due(const struct round *round,
                            const struct round_topic *topic, int pass)
{
    if (topic->copy == NULL || topic->copy->config.state != MIRROR_COPYING) {
        return topic->copy == NULL
                   ? pass == changes_first_pass(round, topic)
                   : topic->copy->config.state == MIRROR_ADOPTING;
    }
    return pass == 0 &&
           (round->copies_configs || map_find(&round->failed, topic->name) ||
            round_lacks_mask(round, topic) ||
            topic->local->partitions_count < topic->source->partitions_count);
}

enum err round_change_topics(struct round *round, int pass, bool *has_changed,
                             struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < round->topics_count;) {
        struct changes changes = {.round = round};

        for (; i < round->topics_count && changes.count < CHANGES_TOPICS_MAX;
             i++) {
            struct round_topic *topic = &round->topics[i];

            *has_changed |= topic->problem == NULL && topic->copy == NULL &&
                            pass < changes_first_pass(round, topic);
            if (topic->problem == NULL && changes_are_due(round, topic, pass)) {
                changes.topics[changes.count] = topic;
                changes.names[changes.count++] = topic->name;
            }
        }
        err = changes.count == 0 ? ERR_NONE : changes_compare(&changes, why);
        err = err ? err : changes_send(&changes, why);
        arena_reset(&changes.arena);
        *has_changed |= changes.has_changed;
    }
    return err;
}
