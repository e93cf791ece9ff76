/* settings_warnings.c - settings that are valid, but probably not meant. */
#include "config/settings/settings_warnings.h"

#include "metadata/model/topic_config_core.h"

/* Each change of the serializers sets the retention of NAME.dlq again. */
static void warnings_check_dlq_retention(const struct settings *settings,
                                         const struct settings_topic *topic,
                                         FILE *out)
{
    char room[TOPIC_NAME_BYTES_MAX];
    struct str name = topic_name_of_dead_letters(str_of(topic->name), room);
    const struct settings_topic *dlq;
    const struct settings_config *config;
    int64_t own_ms;

    if (topic->serializers == NULL || str_is_null(name) ||
        topic->serializers->dead_letter_retention_ms == 0) {
        return;
    }
    dlq = settings_find_topic(settings, name);
    if (dlq == NULL ||
        !settings_mentions_config(dlq, STR_LIT("retention.ms"))) {
        return;
    }
    config = settings_find_config(&dlq->configs, STR_LIT("retention.ms"));
    if (config != NULL && str_to_i64(str_of(config->value), &own_ms) &&
        own_ms == topic->serializers->dead_letter_retention_ms) {
        return;
    }
    if (dlq->file != NULL && dlq->line > 0) {
        fprintf(out, "%s:%d: ", dlq->file, dlq->line);
    }
    fprintf(out,
            "warning: topics.%s: retention.ms differs from "
            "dead_letter.retention of %s, which replaces it at each change of "
            "the serializers: remove one of them\n",
            dlq->name, topic->name);
}

/* The replicas that the topic will have; without a state, at most. */
static int32_t warnings_count_replicas(const struct settings *settings,
                                       const struct state *state,
                                       const struct settings_topic *wanted)
{
    enum { DEFAULT_REPLICAS_MAX = 3 };
    const struct topic *topic =
        state == NULL ? NULL
                      : topics_find(&state->topics, str_of(wanted->name));
    int32_t brokers = state == NULL ? DEFAULT_REPLICAS_MAX
                                    : brokers_count_staying(state->brokers);

    if (wanted->replication_factor > 0) {
        return wanted->replication_factor;
    }
    if (topic != NULL && !topic_is_view(topic)) {
        return topic_partition_target_count(&topic->partitions[0]);
    }
    return settings->defaults.replication_factor > 0
               ? settings->defaults.replication_factor
               : MIN(brokers, (int32_t)DEFAULT_REPLICAS_MAX);
}

static void warnings_check_min_insync(const struct settings *settings,
                                      const struct state *state,
                                      const struct settings_topic *topic,
                                      FILE *out)
{
    struct str name = STR_LIT("min.insync.replicas");
    const struct settings_config *config =
        settings_find_config(&topic->configs, name);
    int32_t replicas = warnings_count_replicas(settings, state, topic);
    int64_t wanted;

    if (config == NULL) {
        config = settings_find_config(&settings->defaults.configs, name);
    }
    if (topic->absent || config == NULL ||
        !str_to_i64(str_of(config->value), &wanted) || wanted <= replicas) {
        return;
    }
    if (topic->file != NULL && topic->line > 0) {
        fprintf(out, "%s:%d: ", topic->file, topic->line);
    }
    fprintf(out,
            "warning: topics.%s: min.insync.replicas is %s, but the topic has "
            "only %d replica%s, so writes succeed with fewer replicas than you "
            "ask for: lower it, or raise replication_factor\n",
            topic->name, config->value, (int)replicas,
            replicas == 1 ? "" : "s");
}

void settings_warn(const struct settings *settings, const struct state *state,
                   FILE *out)
{
    fputs(settings->warnings, out);
    for (size_t i = 0; i < settings->topic_count; i++) {
        warnings_check_dlq_retention(settings, &settings->topics[i], out);
        warnings_check_min_insync(settings, state, &settings->topics[i], out);
    }
}
