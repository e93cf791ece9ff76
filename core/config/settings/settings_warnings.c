/* settings_warnings.c - settings that are valid, but probably not meant. */
#include "config/settings/settings_warnings.h"

#include "metadata/model/topic_config_core.h"
#include "plugin/view/topic_view_core.h"

static bool warnings_is_live(const struct settings_plugin *plugin)
{
    return !str_eq(plugin->spec.words.mode, STR_LIT("shadow"));
}

static bool warnings_masks_reads(const struct settings_plugin *plugin)
{
    return warnings_is_live(plugin) &&
           (plugin->spec.flags & ATTACHMENT_HAS_ON_FETCH) != 0;
}

static bool warnings_masks(const struct settings_plugin *plugin)
{
    return warnings_masks_reads(plugin) ||
           (warnings_is_live(plugin) && settings_traits(plugin).hides);
}

/* topic: may be NULL. NULL: it has no such serializer. */
static const struct settings_plugin *
warnings_find(const struct settings_topic *topic,
              bool (*matches)(const struct settings_plugin *plugin))
{
    const struct settings_lineup *lineup =
        topic == NULL || topic->absent ? NULL : topic->serializers;

    for (int32_t i = 0; lineup != NULL && i < lineup->count; i++) {
        if (matches(&lineup->items[i])) {
            return &lineup->items[i];
        }
    }
    return NULL;
}

static bool warnings_masks_writes(const struct settings_plugin *plugin)
{
    return !warnings_masks_reads(plugin) && warnings_masks(plugin);
}

/* A mask of the topic that its dead letters get around; NULL: there is none.
 * With ACLs, a plan names each reader of the letters instead, so only a field
 * that should never reach the disk matters here. */
static const struct settings_plugin *
warnings_find_bypassed(const struct settings *settings,
                       const struct state *state,
                       const struct settings_topic *topic)
{
    bool has_acls = state == NULL ? settings_has_login(settings)
                                  : state->auth->mode == AUTH_MODE_ENFORCE;
    char room[TOPIC_NAME_BYTES_MAX];
    struct str dlq = topic_name_of_dead_letters(str_of(topic->name), room);

    if (settings_has_dead_letters(topic)) {
        return warnings_find(topic,
                             has_acls ? warnings_masks_writes : warnings_masks);
    }
    /* A queue gets that topic as soon as it reads this one. */
    return !has_acls && state != NULL && !str_is_null(dlq) &&
                   topics_find(&state->topics, dlq) != NULL
               ? warnings_find(topic, warnings_masks_reads)
               : NULL;
}

static void warnings_check_dead_letters(const struct settings *settings,
                                        const struct state *state,
                                        const struct settings_topic *topic,
                                        FILE *out)
{
    bool diverts = settings_has_dead_letters(topic);
    const struct settings_plugin *mask =
        warnings_find_bypassed(settings, state, topic);
    char room[TOPIC_NAME_BYTES_MAX];
    struct str dlq = topic_name_of_dead_letters(str_of(topic->name), room);

    if (mask == NULL || str_is_null(dlq) ||
        warnings_find(settings_find_topic(settings, dlq),
                      warnings_masks_reads) != NULL) {
        return;
    }
    if (topic->serializers->file != NULL && topic->serializers->line > 0) {
        fprintf(out, "%s:%d: ", topic->serializers->file,
                topic->serializers->line);
    }
    fprintf(out,
            "warning: topics.%s: dead letters are stored as they were sent, so "
            "fields that %s masks are readable in %.*s. To hide them from "
            "consumers, add topics[\"%.*s\"] = { serializers = { { \"redact\", "
            "mask = { ... }, on = \"fetch\" } } }. To keep them off the disk, "
            "use %s\n",
            topic->name, mask->spec.plugin.ptr, STR_ARG(dlq), STR_ARG(dlq),
            diverts ? "on_error = \"reject\" or \"drop\""
                    : "dead_letter = false in its queues, and delete the "
                      "letters' topic");
}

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

/* Without peers, the file is good for apply, but not for a start. */
static void warnings_check_single(const struct settings *settings, FILE *out)
{
    int16_t most = settings->defaults.replication_factor;

    for (size_t i = 0; i < settings->topic_count; i++) {
        most = (int16_t)MAX(most, settings->topics[i].replication_factor);
    }
    if (most > 1 && settings->cluster.mesh.peer_count == 0) {
        fprintf(out,
                "note: replication_factor = %d is checked by `tidemark plan`, "
                "which asks the cluster. A broker starts with this file only "
                "if it also has cluster.peers\n",
                most);
    }
}

/* Only the cluster knows whether the name is a typo. */
static void warnings_check_sources(const struct settings *settings, FILE *out)
{
    for (size_t i = 0; i < settings->view_count; i++) {
        const struct settings_view *view = &settings->views[i];

        if (!view->absent &&
            !settings_provides_topic(settings, view->view->from)) {
            fprintf(out,
                    "%s:%d: note: views.%s: its source \"%s\" is not declared, "
                    "so it must exist: `tidemark plan` checks that\n",
                    view->file, view->line, view->name, view->view->from.ptr);
        }
    }
}

static void warnings_check_pipeline(const struct settings *settings,
                                    const struct settings_pipeline *wanted,
                                    FILE *out)
{
    struct str name;

    for (int32_t i = 0;
         !str_is_null(name = pipeline_topic_at(wanted->pipeline, i)); i++) {
        if (!settings_provides_topic(settings, name) &&
            settings_find_view(settings, name) == NULL) {
            fprintf(out,
                    "%s:%d: note: pipelines.%s: topic \"%s\" is not declared, "
                    "so it must exist: `tidemark plan` checks that\n",
                    wanted->file, wanted->line, wanted->name, name.ptr);
        }
    }
}

void settings_warn(const struct settings *settings, const struct state *state,
                   FILE *out)
{
    fputs(settings->warnings, out);
    if (state == NULL) {
        warnings_check_single(settings, out);
        warnings_check_sources(settings, out);
        for (size_t i = 0; i < settings->pipeline_count; i++) {
            warnings_check_pipeline(settings, &settings->pipelines[i], out);
        }
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        warnings_check_dead_letters(settings, state, &settings->topics[i], out);
        warnings_check_dlq_retention(settings, &settings->topics[i], out);
        warnings_check_min_insync(settings, state, &settings->topics[i], out);
    }
}
