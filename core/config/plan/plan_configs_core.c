/* plan_configs_core.c - compares the configs of a topic.
 *
 * Values are compared as Kafka writes them: "7d" is 604800000, and the order of
 * "compact,delete" does not matter. */
#include "config/plan/plan_private.h"
#include "metadata/model/letters_core.h"

#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"

/* The value as Kafka writes it. One that this version does not know is what it
 * is. */
static struct str plan_config_text(struct plan_work *work, struct str name,
                                   struct str value)
{
    const struct topic_config *config = topic_config_find(name);
    struct topic_settings settings = work->defaults;

    if (config == NULL ||
        topic_config_set(&settings, name, value, NULL) != ERR_NONE) {
        return value;
    }
    return topic_config_text(config, &settings, work->arena);
}

/* The value of a config that nobody has set, for a topic with so many replicas.
 */
static struct str plan_config_initial(struct plan_work *work,
                                      struct topic_settings defaults,
                                      int32_t replicas, struct str name)
{
    if (label_is(name)) {
        return str_of(str_eq(name, STR_LIT(LABEL_PROTECT)) ? "false" : "");
    }
    topic_settings_settle(&defaults, replicas);
    return topic_config_text(topic_config_find(name), &defaults, work->arena);
}

/* Whether a declared value must be the topic's own even if it equals the
 * default: a client may change that default, which would delete records, and a
 * pipeline sets tidemark.committed.only on a topic without a value. */
static bool plan_must_store(const struct plan_work *work, struct str name)
{
    return !work->input->is_for_broker &&
           work->input->state->schema_version >= STATE_SCHEMA_OF_AGREEMENTS &&
           (str_eq(name, STR_LIT("retention.ms")) ||
            str_eq(name, STR_LIT("retention.bytes")) ||
            str_eq(name, STR_LIT(TOPIC_COMMITTED_ONLY)) ||
            str_eq(name, STR_LIT("cleanup.policy")));
}

/* Until the promotion, the source decides these configs, and not the file. */
static bool plan_is_set_by_mirror(const struct topic *topic, struct str name)
{
    return str_eq(name, STR_LIT(TOPIC_MIRROR)) ||
           (mirror_is_read_only(topic->settings.mirror) &&
            mirror_copies_config(name));
}

/* Whether the topic has another value than the declared one; then *out says
 * so. Where nobody has set a value, the default counts. */
static bool plan_config_differs(struct plan_work *work,
                                const struct topic *topic, int32_t replicas,
                                const struct settings_config *wanted,
                                struct plan_config *out)
{
    struct str name = str_of(wanted->name);
    struct str from = topic_find_override(topic, name);

    if (str_eq(from, str_of(wanted->value)) ||
        plan_is_set_by_mirror(topic, name)) {
        return false; /* by far the most: it costs no memory */
    }
    *out = (struct plan_config){
        .name = name,
        .from = from,
        .to = plan_config_text(work, name, str_of(wanted->value))};
    if (!str_is_null(from)) {
        return !str_eq(plan_config_text(work, name, from), out->to);
    }
    out->initial = plan_config_initial(
        work, work->input->state->topics.defaults, replicas, name);
    return plan_must_store(work, name) ||
           !str_eq(plan_config_initial(work, work->defaults, replicas, name),
                   out->to);
}

/* Whether the topic has a value that the file takes back; then *out says so. */
static bool plan_reset_differs(struct plan_work *work,
                               const struct topic *topic, int32_t replicas,
                               const struct settings_config *reset,
                               struct plan_config *out)
{
    struct str name = str_of(reset->name);
    struct str from = topic_find_override(topic, name);

    if (str_is_null(from) || plan_is_set_by_pipeline(work, topic->name, name) ||
        plan_is_set_by_mirror(topic, name)) {
        return false;
    }
    *out = (struct plan_config){
        .name = name,
        .from = from,
        .to = plan_config_initial(work, work->defaults, replicas, name),
        .is_reset = true};
    return true;
}

/* The configs that differ; gives how many. */
static size_t plan_find_differences(struct plan_work *work,
                                    const struct settings_topic *wanted,
                                    const struct topic *topic,
                                    struct plan_config **out)
{
    size_t sets = wanted->configs.count;
    size_t all = sets + wanted->resets.count;
    /* The default of min.insync.replicas follows the replication factor. */
    int32_t replicas = wanted->replication_factor > 0
                           ? wanted->replication_factor
                           : topic->partitions[0].replicas_count;
    struct plan_config config;
    size_t count = 0;

    for (size_t i = 0; i < all; i++) {
        if (i < sets ? !plan_config_differs(work, topic, replicas,
                                            &wanted->configs.items[i], &config)
                     : !plan_reset_differs(work, topic, replicas,
                                           &wanted->resets.items[i - sets],
                                           &config)) {
            continue;
        }
        if (count == 0) {
            *out = arena_array(work->arena, all, sizeof(**out));
        }
        (*out)[count++] = config;
    }
    return count;
}

/* A mirror stores even the source's defaults. Ours are not worth a line. */
static bool plan_is_copied_default(struct plan_work *work,
                                   const struct topic *topic,
                                   const struct topic_override *has)
{
    return topic->settings.mirror == MIRROR_PROMOTED &&
           mirror_copies_config(has->name) &&
           str_eq(has->value, topic_config_text(topic_config_find(has->name),
                                                &work->defaults, work->arena));
}

/* The broker gives these configs to dead letters. A file that declares their
 * topic need not repeat the configs. */
static bool plan_is_set_for_letters(const struct plan_work *work,
                                    const struct topic *topic,
                                    const struct topic_override *has)
{
    struct str name = topic_name_without_dlq(topic->name);
    const struct topic *owner =
        str_is_null(name) ? NULL
                          : topics_find(&work->input->state->topics, name);

    if (!str_is_null(name) && str_eq(has->name, STR_LIT("retention.ms"))) {
        return (owner != NULL &&
                lineup_sets_retention(owner->serializers, has->value)) ||
               letters_are_prolonged(&topic->settings,
                                     &work->input->state->topics.defaults);
    }
    if (str_is_null(name) || !str_eq(topic->source, STR_LIT("plugin"))) {
        return false;
    }
    if (str_eq(has->name, STR_LIT("cleanup.policy"))) {
        return str_eq(has->value, STR_LIT("delete"));
    }
    return owner != NULL &&
           str_eq(has->value, topic_find_override(owner, has->name));
}

static void plan_find_undeclared(struct plan_work *work,
                                 const struct settings_topic *wanted,
                                 const struct topic *topic)
{
    struct plan_config *configs = NULL;
    struct plan_item *item;
    size_t count = 0;

    for (int32_t i = 0; i < topic->overrides_count; i++) {
        const struct topic_override *has = &topic->overrides[i];

        if (settings_mentions_config(wanted, has->name) ||
            plan_is_set_by_pipeline(work, topic->name, has->name) ||
            plan_is_set_by_mirror(topic, has->name) ||
            plan_is_copied_default(work, topic, has) ||
            plan_is_set_for_letters(work, topic, has)) {
            continue;
        }
        if (configs == NULL) {
            configs = arena_array(work->arena, (size_t)topic->overrides_count,
                                  sizeof(*configs));
        }
        configs[count++] =
            (struct plan_config){.name = has->name, .from = has->value};
    }
    if (count > 0) {
        item = plan_add_topic(work, PLAN_UNMANAGED, wanted, topic, "config");
        item->configs = configs;
        item->configs_count = count;
    }
}

/* What the topic's configs, with the declared ones, come to. */
static enum err plan_settle(struct plan_work *work,
                            const struct settings_topic *wanted,
                            const struct topic *topic,
                            struct topic_settings *after, struct why *why)
{
    int32_t count = topic == NULL ? 0 : topic->overrides_count;

    *after = work->defaults;
    for (int32_t i = 0; i < count; i++) {
        if (settings_mentions_config(wanted, topic->overrides[i].name)) {
            continue;
        }
        /* One that this version does not know has no effect. */
        (void)!topic_config_set(after, topic->overrides[i].name,
                                topic->overrides[i].value, NULL);
    }
    for (size_t i = 0; i < wanted->configs.count; i++) {
        (void)!topic_config_set(after, str_of(wanted->configs.items[i].name),
                                str_of(wanted->configs.items[i].value), NULL);
    }
    topic_settings_settle(
        after, topic == NULL ? 1 : topic->partitions[0].replicas_count);
    return topic_settings_check(after, why);
}

/* A topic gets its own values before the defaults change, and loses them after.
 * Its one step cannot do both. */
static enum err plan_check_order(const struct plan_work *work,
                                 const struct plan_config *configs,
                                 size_t count, struct why *why)
{
    struct str names[2] = {STR_NULL, STR_NULL}; /* by is_reset */

    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < work->new_defaults_count; j++) {
            if (str_eq(configs[i].name, work->new_defaults[j].name)) {
                names[configs[i].is_reset] = configs[i].name;
            }
        }
    }
    if (str_is_null(names[false]) || str_is_null(names[true])) {
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID,
                   "%.*s must be set before the defaults change, and %.*s "
                   "reset after that: keep its present value for this apply, "
                   "and reset it with the next",
                   STR_ARG(names[false]), STR_ARG(names[true]));
}

/* Refuses labels below their feature level. A broker only warns of them. */
static enum err plan_check_level(const struct plan_work *work,
                                 const struct settings_topic *wanted,
                                 struct why *why)
{
    return work->input->is_for_broker
               ? ERR_NONE
               : settings_require_labels(
                     wanted, work->input->state->schema_version, why);
}

/* Only the brokers know whether they have a store: see plan_tier.c. */
static enum err plan_check_tiering(const struct plan_work *work,
                                   const struct topic *topic,
                                   const struct topic_settings *after,
                                   struct why *why)
{
    struct topic_tiering tiering = {.level = work->input->state->schema_version,
                                    .has_store = true,
                                    .was_tiered = topic != NULL &&
                                                  topic->settings.is_tiered};

    return work->input->is_for_broker
               ? ERR_NONE
               : topic_settings_check_tiering(after, tiering, why);
}

bool plan_compare_configs(struct plan_work *work,
                          const struct settings_topic *wanted,
                          const struct topic *topic,
                          struct topic_settings *after)
{
    struct plan_config *configs = NULL;
    size_t count = topic == NULL
                       ? 0
                       : plan_find_differences(work, wanted, topic, &configs);
    struct plan_item *item;
    struct why why = {{0}};

    if (topic != NULL) {
        plan_find_undeclared(work, wanted, topic);
        *after = topic->settings;
    }
    if ((topic == NULL || count > 0) &&
        (plan_settle(work, wanted, topic, after, &why) ||
         plan_check_level(work, wanted, &why) ||
         plan_check_tiering(work, topic, after, &why) ||
         plan_check_order(work, configs, count, &why))) {
        plan_add_topic(work, PLAN_ERROR, wanted, topic, "config")->why =
            arena_printf(work->arena, "%s", why.text);
        return false;
    }
    if (count > 0) {
        item = plan_add_topic(work, PLAN_CONFIGS, wanted, topic, "config");
        item->configs = configs;
        item->configs_count = count;
    }
    return true;
}
