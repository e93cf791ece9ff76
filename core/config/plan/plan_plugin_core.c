/* plan_plugin_core.c - compares the partitioner of a topic: the plugin's text,
 * its options, and the host's settings.
 *
 * The layout of a JSON text counts only if the plugin gets that text. */
#include "config/plan/plan_private.h"

#include "cluster/controller/plugin_attach_core.h"
#include "base/diff_json_core.h"
#include "config/plan/plan_failures_core.h"
#include "metadata/model/feature_core.h"

bool plan_option_is_same(const struct settings_plugin *wanted, struct str name,
                         const struct jsonscan_value *from,
                         const struct jsonscan_value *to)
{
    if (from->kind == to->kind && str_eq(from->text, to->text)) {
        return true;
    }
    for (int32_t i = 0; i < wanted->tables_count; i++) {
        if (str_eq(wanted->tables[i], name)) {
            return diff_json_is_same(from, to);
        }
    }
    return false;
}

/* Both objects have their members in the order of their names. */
static bool options_are_same(const struct settings_plugin *wanted,
                             struct str stored)
{
    struct str given = wanted->spec.options;
    struct jsonscan old = {.at = stored.ptr, .end = stored.ptr + stored.len};
    struct jsonscan new = {.at = given.ptr, .end = given.ptr + given.len};
    struct jsonscan_value old_key;
    struct jsonscan_value key;
    struct jsonscan_value from;
    struct jsonscan_value to;

    while (jsonscan_next(&new, &key, &to)) {
        if (!jsonscan_next(&old, &old_key, &from) ||
            !str_eq(key.text, old_key.text) ||
            !plan_option_is_same(wanted, key.text, &from, &to)) {
            return false;
        }
    }
    return !jsonscan_next(&old, &old_key, &from) && !old.failed && !new.failed;
}

static bool plan_settings_match(const struct settings_plugin *wanted,
                                const struct attachment *now)
{
    struct attachment_spec spec = wanted->spec;

    if (wanted->tables_count > 0 && now->options.len > 0 &&
        !str_eq(spec.options, now->options) &&
        options_are_same(wanted, now->options)) {
        spec.options = now->options;
    }
    return attachment_spec_matches(&spec, now);
}

bool plan_plugin_matches(const struct plan_plugin *pair)
{
    struct settings_plugin former = settings_plugin_former(pair->wanted);

    return plan_settings_match(pair->wanted, pair->attached) ||
           plan_settings_match(&former, pair->attached);
}

/* The digest of a plugin's files, which topics share. */
static const char *plan_digest(struct plan_work *work,
                               const struct plugin_source_file *files,
                               int32_t count)
{
    uintptr_t address = (uintptr_t)files;
    struct str key = str_sub(&address, sizeof(address));
    char *digest = map_find(&work->digests, key);

    if (digest != NULL) {
        return digest;
    }
    digest = arena_alloc(work->arena, PLUGIN_ATTACH_DIGEST_BYTES);
    plugin_attach_digest(files, count, digest);
    (void)map_put(&work->digests, key, digest);
    return digest;
}

static bool plan_pair_is_same(struct plan_work *work,
                              struct plan_plugin *plugin)
{
    const struct settings_plugin *wanted = plugin->wanted;
    const struct attachment *now = plugin->attached;

    if (now != NULL && !str_is_null(now->plugin)) {
        plugin->source = plugin_sources_find(work->input->state->plugins,
                                             now->plugin, now->generation);
    }
    if (wanted != NULL && !str_is_null(wanted->spec.plugin)) {
        plugin->digest =
            plan_digest(work, wanted->spec.files, wanted->spec.files_count);
    }
    if (now == NULL || wanted == NULL || plugin->source == NULL ||
        plugin->digest == NULL) {
        return plugin->source == NULL && plugin->digest == NULL &&
               (now == NULL || wanted == NULL ||
                str_eq(now->queue, wanted->spec.queue));
    }
    if (!plan_settings_match(wanted, now)) {
        return false;
    }
    /* New shipped code may move keys or refuse records. */
    if (work->input->is_for_broker && wanted->is_shipped) {
        return true;
    }
    return now->flags == wanted->spec.flags &&
           strcmp(plugin->digest, plan_digest(work, plugin->source->files,
                                              plugin->source->files_count)) ==
               0;
}

/* For a broker, the differences that only an upgrade has made do not count. */
bool plan_plugin_is_same(struct plan_work *work, struct plan_plugin *plugin)
{
    struct settings_plugin former;

    if (plan_pair_is_same(work, plugin)) {
        return true;
    }
    if (!work->input->is_for_broker || plugin->wanted == NULL) {
        return false;
    }
    former = settings_plugin_former(plugin->wanted);
    return plan_pair_is_same(
        work,
        &(struct plan_plugin){.attached = plugin->attached, .wanted = &former});
}

/* Empty, unless a plugin that moves no records replaces a live partitioner. */
static struct str plan_warn_of_mode(const struct plan_plugin *pair,
                                    struct arena *arena)
{
    struct str mode = pair->wanted->spec.words.mode;

    if (pair->attached == NULL || pair->attached->mode != ATTACHMENT_LIVE ||
        pair->digest == NULL || str_eq(mode, STR_LIT("live"))) {
        return STR_LIT("");
    }
    return arena_printf(arena,
                        "routing stops, because mode = \"%.*s\" replaces the "
                        "live partitioner: to compare a plugin with it, "
                        "declare that plugin as shadow_partitioner",
                        STR_ARG(mode));
}

/* The declared partitioner or shadow; NULL: the file does not mention it. */
static const struct settings_plugin *
plan_find_declared(struct plan_work *work, const struct settings_topic *wanted,
                   enum attachment_stage stage)
{
    if (wanted->absent) {
        return plan_no_partitioner(wanted, stage, work->arena);
    }
    return stage == ATTACHMENT_PARTITIONER ? wanted->partitioner
                                           : wanted->shadow;
}

const struct settings_plugin *
plan_no_partitioner(const struct settings_topic *wanted,
                    enum attachment_stage stage, struct arena *arena)
{
    struct settings_plugin *none = ARENA_NEW(arena, struct settings_plugin);

    none->spec = (struct attachment_spec){
        .stage = stage,
        .is_by_key = true,
        .by = {.file = str_of(wanted->file), .line = wanted->line}};
    return none;
}

/* Whether the topic can get the declared partitioner. topic: NULL if it is new.
 */
static enum err plan_check_plugin(const struct plan_work *work,
                                  const struct settings_topic *wanted,
                                  const struct topic *topic,
                                  const struct topic_settings *after,
                                  const struct attachment_spec *spec,
                                  struct why *why)
{
    int32_t partitions = topic != NULL
                             ? MAX(topic->partitions_count, wanted->partitions)
                         : wanted->partitions > 0 ? wanted->partitions
                                                  : work->default_partitions;
    int64_t active = 0;

    if ((!str_is_null(spec->keep_order) ||
         !str_is_null(spec->active_partitions)) &&
        feature_require(work->input->state->schema_version,
                        STATE_SCHEMA_OF_BARRIERS, why, "%s needs",
                        str_is_null(spec->keep_order) ? "active_partitions"
                                                      : "keep_order")) {
        return ERR_INVALID_CONFIG;
    }
    if (str_to_i64(spec->active_partitions, &active) && active > partitions) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "active_partitions is %d, but the topic has only %d: "
                       "lower it, or declare partitions = %d",
                       (int)active, (int)partitions, (int)active);
    }
    return plugin_attach_allows(str_of(wanted->name), after, spec->is_by_key,
                                why);
}

static void plan_compare_stage(struct plan_work *work,
                               const struct settings_topic *wanted,
                               const struct topic *topic,
                               const struct topic_settings *after,
                               enum attachment_stage stage)
{
    bool is_live = stage == ATTACHMENT_PARTITIONER;
    const char *part = attachment_stage_name(stage);
    const struct settings_plugin *plugin =
        plan_find_declared(work, wanted, stage);
    const struct attachment *stored = topics_find_partitioner(
        &work->input->state->topics, str_of(wanted->name), stage);
    const struct attachment *now =
        stored == NULL || str_is_null(stored->plugin) ? NULL : stored;
    struct plan_plugin pair = {.attached = now, .wanted = plugin};
    bool is_same = plan_plugin_is_same(work, &pair);
    struct str failure =
        plugin == NULL || now == NULL || topic == NULL
            ? STR_NULL
            : plan_failures_claim(work->input->failures, topic->name,
                                  now->stage, work->arena);
    struct plan_item *item;
    struct why why = {{0}};

    pair.failed = plan_failures_count(work->input->failures,
                                      str_of(wanted->name), stage, work->arena);
    /* A kept partitioner is shown and tried like that of any new topic. */
    if (topic == NULL && is_live && is_same && now != NULL &&
        !work->input->is_for_broker) {
        pair = (struct plan_plugin){.wanted = plugin, .digest = pair.digest};
        is_same = false;
    }
    if (plugin == NULL && now != NULL) {
        item = plan_add_topic(work, PLAN_UNMANAGED, wanted, topic, part);
    } else if (plugin == NULL || (is_same && str_is_null(failure))) {
        return;
    } else if (!work->input->is_for_broker &&
               !str_is_null(plugin->spec.plugin) &&
               plan_check_plugin(work, wanted, topic, after, &plugin->spec,
                                 &why)) {
        item = plan_add_topic(work, PLAN_ERROR, wanted, topic, part);
        item->why = arena_printf(work->arena, "%s", why.text);
    } else {
        item = plan_add_topic(work, is_live ? PLAN_PLUGIN : PLAN_SHADOW, wanted,
                              topic, part);
        item->is_early =
            is_live && topic != NULL &&
            (after->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 &&
            (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) == 0;
        item->chain = memcpy(ARENA_NEW(work->arena, struct plan_plugin), &pair,
                             sizeof(pair));
        item->chain_count = 1;
        item->why = plan_warn_of_mode(&pair, work->arena);
    }
    item->topic.partitioner = pair;
    item->failure = failure;
}

int32_t plan_count_active(const struct topic *topic,
                          const struct settings_plugin *partitioner,
                          int32_t partitions)
{
    struct attachment declared = {0};

    if (partitioner == NULL) {
        return attachment_active_count(topic->partitioner, partitions);
    }
    declared.active_partitions = partitioner->spec.active_partitions;
    return attachment_active_count(&declared, partitions);
}

int32_t plan_item_partitions(const struct plan_item *item,
                             const struct topic *topic, int32_t partitions)
{
    return plan_item_is_partitioner(item)
               ? plan_count_active(topic, item->topic.wanted->partitioner,
                                   partitions)
               : partitions;
}

void plan_compare_plugin(struct plan_work *work,
                         const struct settings_topic *wanted,
                         const struct topic *topic,
                         const struct topic_settings *after)
{
    plan_compare_stage(work, wanted, topic, after, ATTACHMENT_PARTITIONER);
    plan_compare_stage(work, wanted, topic, after,
                       ATTACHMENT_SHADOW_PARTITIONER);
}
