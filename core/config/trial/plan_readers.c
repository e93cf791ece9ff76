/* plan_readers.c - names the readers of the fields that a planned version of
 * TOPIC-value or TOPIC-key renames or removes.
 *
 * Each reader counts as the plan leaves it. Old records keep the old name, so a
 * reader that also reads a new field beside each lost one is adapted. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "config/plan/plan_private.h"
#include "config/trial/plan_zeros.h"
#include "config/trial/script_paths.h"
#include "config/settings/settings_stored.h"
#include "plugin/format/schema_fields.h"
#include "plugin/view/view_read.h"

enum { READERS_DEPTH_MAX = 16 };

struct readers {
    const struct settings *settings;
    const struct state *state;
    const struct registry *after; /* the apply */
    struct subject_item *item;
    struct plan *plan;
    bool allow_reveal;
    struct str topic;
    enum script_input input;
    struct map sources; /* the names of the topic and its views */
    struct arena *arena;
};

enum readers_fate {
    READERS_SAME,
    READERS_ADDED,
    READERS_REMOVED,
    READERS_REPLACED
};

/* The new version's effect on a path. Indexes of arrays are skipped. */
static enum readers_fate readers_judge(const struct subject_item *item,
                                       const char *path, struct arena *arena)
{
    static const char signs[] = "$.[]'";
    struct str names[READERS_DEPTH_MAX];

    for (size_t depth = 0; *path != '\0' && depth < READERS_DEPTH_MAX;) {
        struct str name = str_sub(path, strcspn(path, signs));
        struct schema_fields before;
        struct schema_fields after;

        path += name.len + strspn(path + name.len, signs);
        if (strspn(name.ptr, "0123456789") == name.len) {
            continue;
        }
        before = schema_fields_at(item->before, names, depth, arena);
        after = schema_fields_at(item->after, names, depth, arena);
        if (!schema_fields_has(before, name)) {
            return schema_fields_has(after, name) ? READERS_ADDED
                                                  : READERS_SAME;
        }
        if (!schema_fields_has(after, name)) {
            for (size_t i = 0; i < after.count; i++) {
                if (!schema_fields_has(before, after.names[i])) {
                    return READERS_REPLACED;
                }
            }
            return READERS_REMOVED;
        }
        names[depth++] = name;
    }
    return READERS_SAME;
}

/* A mask must keep the old name, for the stored records. */
static void readers_check(struct readers *r, struct str reader,
                          struct script_paths paths, bool is_mask)
{
    const char *lost = "";
    int balance = 0;

    for (size_t i = 0; i < paths.count; i++) {
        struct arena scratch = {0};
        enum readers_fate fate =
            readers_judge(r->item, paths.items[i].ptr, &scratch);

        arena_reset(&scratch);
        balance -= fate == READERS_ADDED;
        if (fate == READERS_REPLACED || (fate == READERS_REMOVED && !is_mask)) {
            lost =
                arena_printf(r->arena, "%s \"%s\",", lost, paths.items[i].ptr)
                    .ptr;
            balance++;
        }
    }
    if (balance > 0) {
        *ARRAY_PUSH_LEAN(r->arena, r->item->warnings, r->item->warnings_count) =
            arena_printf(
                r->arena, "%s %s%s which version %d does not have: %s",
                reader.ptr, is_mask ? "hides" : "reads", lost, r->item->version,
                is_mask ? "if the field has a new name, hide both names, or "
                          "else give --allow-reveal"
                        : "keep the field, or change this reader in the same "
                          "apply");
    }
    if (balance > 0 && is_mask && !r->allow_reveal) {
        r->plan->blocked++;
        r->plan->blocked_reveals++;
    }
}

/* The plugin's paths. Leaves out a masked path that follows its field to a new
 * name, and adds the other names of a masked field that appears or disappears.
 * Notes new names and zeros in the item. */
static struct script_paths readers_follow(struct readers *r,
                                          const struct settings_plugin *plugin)
{
    struct script_paths paths = script_paths_of(plugin, r->input, r->arena);
    struct zeros_rules rules = {0};

    if (r->input == SCRIPT_VALUE) {
        plan_zeros_add_rules(&rules, plugin, r->arena);
    }
    for (size_t i = 0; i < rules.count; i++) {
        const struct mask_rule *rule = &rules.items[i].rule;
        struct mask_names before = plan_zeros_find(
            r->state->registry, r->item->subject, rule, r->arena);
        struct mask_names after =
            plan_zeros_find(r->after, r->item->subject, rule, r->arena);

        after.zero = str_eq(before.zero, after.zero) ? STR_NULL : after.zero;
        plan_zeros_tell(&rules.items[i], after, &r->item->text, r->arena);
        for (size_t j = 0; after.count > 1 && after.is_field && j < paths.count;
             j++) {
            if (str_eq(paths.items[j], rule->path)) {
                paths.items[j] = paths.items[--paths.count];
            }
        }
        if (before.is_field != after.is_field) {
            struct mask_names names = after.is_field ? after : before;

            for (size_t j = 1; j < names.count; j++) {
                script_paths_add(&paths, names.paths[j], r->arena);
            }
        }
    }
    return paths;
}

/* The declared plugin, or else the stored one. Both may be NULL. */
static void readers_check_plugin(struct readers *r, const char *kind,
                                 struct str owner,
                                 const struct settings_plugin *wanted,
                                 const struct attachment *now)
{
    const struct plugin_source *source =
        wanted != NULL || now == NULL || str_is_null(now->plugin)
            ? NULL
            : plugin_sources_find(r->state->plugins, now->plugin,
                                  now->generation);
    struct settings_plugin stored;

    if (source != NULL && source->files_count <= PLUGIN_FILES_MAX) {
        stored = settings_stored_plugin(now, source, r->arena);
        wanted = &stored;
    }
    if (wanted != NULL && !str_is_null(wanted->spec.plugin)) {
        readers_check(r,
                      arena_printf(r->arena, "the %s %s of %.*s", kind,
                                   wanted->spec.plugin.ptr, STR_ARG(owner)),
                      readers_follow(r, wanted), settings_traits(wanted).hides);
    }
}

static void readers_check_serializers(struct readers *r, struct str owner,
                                      const struct settings_lineup *wanted)
{
    const struct lineup *now = topics_find_lineup(&r->state->topics, owner);

    (void)map_put(&r->sources, owner, r);
    for (int32_t i = 0; wanted != NULL && i < wanted->count; i++) {
        readers_check_plugin(r, "serializer", owner, &wanted->items[i], NULL);
    }
    for (int32_t i = 0; wanted == NULL && i < lineup_count(now); i++) {
        readers_check_plugin(r, "serializer", owner, NULL, &now->items[i]);
    }
}

static void readers_check_topic(struct readers *r)
{
    static const struct settings_topic undeclared;
    const struct settings_topic *found =
        settings_find_topic(r->settings, r->topic);
    const struct settings_topic *wanted = found == NULL ? &undeclared : found;
    const struct topic *now = topics_find(&r->state->topics, r->topic);

    readers_check_plugin(r, "partitioner", r->topic, wanted->partitioner,
                         now == NULL ? NULL : now->partitioner);
    readers_check_plugin(r, "shadow partitioner", r->topic, wanted->shadow,
                         now == NULL ? NULL : now->shadow);
    readers_check_serializers(r, r->topic, wanted->serializers);
}

static void readers_check_view(struct readers *r, struct str name,
                               const struct topic_view *view,
                               const struct settings_lineup *serializers)
{
    struct script_paths paths = {0};

    if (view == NULL || !str_eq(view->from, r->topic)) {
        return;
    }
    for (size_t i = 0; i < view->where.count; i++) {
        if (view->where.conditions[i].place == CONDITION_JSON) {
            script_paths_add(&paths, view->where.conditions[i].name, r->arena);
        }
    }
    for (size_t i = 0; i < view->select.count; i++) {
        script_paths_add(&paths, view->select.paths[i], r->arena);
    }
    if (r->input == SCRIPT_VALUE) {
        readers_check(r, arena_printf(r->arena, "the view %s", name.ptr), paths,
                      false);
    }
    readers_check_serializers(r, name, serializers);
}

static void readers_check_views(struct readers *r)
{
    struct topic *topic;

    for (size_t i = 0; i < r->settings->view_count; i++) {
        const struct settings_view *at = &r->settings->views[i];

        if (at->serializers != NULL) {
            readers_check_view(r, str_of(at->name), at->view, at->serializers);
        }
    }
    for (size_t at = 0; topics_next_view(&r->state->topics, &at, &topic);) {
        if (settings_find_view(r->settings, topic->name) == NULL) {
            readers_check_view(r, topic->name, view_read_topic(topic), NULL);
        }
    }
}

static void readers_check_pipeline(struct readers *r,
                                   const struct pipeline *pipeline,
                                   const struct settings_plugin *wanted)
{
    struct str owner =
        arena_printf(r->arena, "the pipeline %s", pipeline->name.ptr);
    struct readers lookup = *r;
    bool is_reader = false;

    lookup.input = SCRIPT_LOOKUP;
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        is_reader |= map_find(&r->sources, pipeline->sources[i]) != NULL;
    }
    if (is_reader) {
        readers_check_plugin(r, "processor", owner, wanted,
                             &pipeline->processor);
    }
    if (r->input == SCRIPT_VALUE && pipeline_looks_up(pipeline, r->topic)) {
        readers_check_plugin(&lookup, "processor", owner, wanted,
                             &pipeline->processor);
    }
}

static void readers_check_pipelines(struct readers *r)
{
    const struct pipelines *now = r->state->topics.pipelines;

    for (size_t i = 0; i < r->settings->pipeline_count; i++) {
        const struct settings_pipeline *at = &r->settings->pipelines[i];

        if (at->processor != NULL && at->processor->count > 0) {
            readers_check_pipeline(r, at->pipeline, at->processor->items);
        }
    }
    for (int32_t i = 0; i < pipelines_count(now); i++) {
        if (settings_find_pipeline(r->settings, now->items[i]->name) == NULL) {
            readers_check_pipeline(r, now->items[i], NULL);
        }
    }
}

static void readers_check_routers(struct readers *r)
{
    const struct settings_lineup *wanted = r->settings->assignors;
    const struct lineup *lineup = state_assignors(r->state);
    const struct look_queue *queues;
    struct lineup after;

    if (wanted != NULL) {
        after = plan_outline_groups(wanted, r->arena);
        lineup = &after;
    }
    queues = plan_routers_find_topics(r->state, lineup, r->arena);
    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        for (size_t j = 0; j < queues[i].count; j++) {
            if (map_find(&r->sources, queues[i].items[j].topic->name) != NULL) {
                readers_check_plugin(r, "router", lineup->items[i].pattern,
                                     wanted == NULL ? NULL : &wanted->items[i],
                                     &lineup->items[i]);
                break;
            }
        }
    }
}

void plan_look_at_readers(const struct plan_look *look, struct plan *plan)
{
    for (size_t i = 0; i < plan->subjects.count; i++) {
        struct subject_item *item = &plan->subjects.items[i];
        const char *dash = strrchr(item->subject.ptr, '-');
        struct readers r = {.settings = look->settings,
                            .state = &look->state,
                            .after = look->registry,
                            .item = item,
                            .plan = plan,
                            .allow_reveal = look->allow_reveal,
                            .arena = &plan->arena};

        if (item->before == NULL || item->after == NULL || dash == NULL ||
            (strcmp(dash, "-value") != 0 && strcmp(dash, "-key") != 0)) {
            continue;
        }
        r.topic =
            str_sub(item->subject.ptr, (size_t)(dash - item->subject.ptr));
        r.input = strcmp(dash, "-key") == 0 ? SCRIPT_KEY : SCRIPT_VALUE;
        readers_check_topic(&r);
        readers_check_views(&r);
        readers_check_pipelines(&r);
        readers_check_routers(&r);
        map_fini(&r.sources);
    }
}
