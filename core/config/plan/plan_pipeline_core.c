/* plan_pipeline_core.c - compares the declared pipelines with the cluster. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "base/jsontree.h"
#include "base/must.h"
#include "metadata/model/feature_core.h"
#include "metadata/model/mirror_core.h"
#include "plugin/host/traits_core.h"

bool plan_is_set_by_pipeline(const struct plan_work *work, struct str topic,
                             struct str config)
{
    for (int32_t i = 0;
         str_eq(config, STR_LIT(TOPIC_COMMITTED_ONLY)) && i < work->graph.count;
         i++) {
        if (pipeline_writes(work->graph.pipelines[i], topic)) {
            return true;
        }
    }
    return false;
}

/* Lists a topic that needs tidemark.committed.only=true. A broker replaces no
 * stored value, because that may be newer than its file. */
static void plan_list_committed(const struct plan_work *work,
                                struct plan_item *item, struct str name)
{
    struct str key = STR_LIT(TOPIC_COMMITTED_ONLY);
    const struct topic *topic = topics_find(&work->input->state->topics, name);
    const struct settings_topic *wanted =
        settings_find_topic(work->input->settings, name);
    const struct settings_config *declared =
        wanted == NULL ? NULL : settings_find_config(&wanted->configs, key);
    bool is_settled =
        topic != NULL && !str_is_null(topic_find_override(topic, key)) &&
        (topic->settings.committed_only || work->input->is_for_broker);

    if (!is_settled &&
        (declared == NULL || strcmp(declared->value, "true") == 0)) {
        *ARRAY_PUSH_LEAN(work->arena, item->pipeline.committed,
                         item->pipeline.committed_count) = name;
    }
}

static void plan_refuse(const struct plan_work *work, struct plan_item *item,
                        const struct why *why)
{
    item->kind = PLAN_ERROR;
    item->configs = NULL; /* they would be shown instead of the reason */
    item->configs_count = 0;
    item->why = arena_str(work->arena, str_of(why->text));
}

static bool plan_has_same_route(const struct pipeline *a,
                                const struct pipeline *b)
{
    bool shares_source = false;

    for (int32_t i = 0; i < a->sources_count; i++) {
        shares_source |= pipeline_has_source(b, a->sources[i]);
    }
    for (int32_t i = 0; shares_source && i < a->targets_count; i++) {
        if (pipeline_writes(b, a->targets[i])) {
            return true;
        }
    }
    return false;
}

static struct str plan_rename_steps(const struct pipeline *old,
                                    const struct pipeline *wanted,
                                    struct arena *arena)
{
    const char *from = old->name.ptr;
    const char *to = wanted->name.ptr;
    struct str state = STR_LIT("");

    if (pipeline_has_state(old) && pipeline_has_state(wanted)) {
        state = arena_printf(arena,
                             " and `tidemark consume %s.state --to end --json "
                             "| tidemark produce %s.state --records`",
                             from, to);
    }
    return arena_printf(arena,
                        "(1) declare both %s and %s with paused = true, and "
                        "apply; "
                        "(2) run `tidemark group reset --yes --from-sql "
                        "\"select '" PIPELINE_ID_PREFIX
                        "%s' as group_id, topic, partition, offset from "
                        "offsets where group_id = '" PIPELINE_ID_PREFIX
                        "%s'\"`%s; (3) give %s state = \"absent\", remove "
                        "`paused`, and apply with --allow-delete",
                        from, to, to, from, state.ptr, from);
}

/* Warns if a new pipeline takes the place of a pipeline that has left the file.
 * Offsets and state belong to the name. */
static void plan_warn_of_rename(const struct plan_work *work,
                                struct plan_item *item)
{
    const struct pipelines *stored = work->input->state->topics.pipelines;
    const struct pipeline *wanted = item->pipeline.wanted->pipeline;

    for (int32_t i = 0; i < pipelines_count(stored); i++) {
        const struct pipeline *old = stored->items[i];
        const struct settings_pipeline *declared =
            settings_find_pipeline(work->input->settings, old->name);

        if (!plan_has_same_route(wanted, old) ||
            (declared != NULL &&
             (!declared->absent ||
              (wanted->is_paused && !pipeline_has_state(old))))) {
            continue;
        }
        plan_warn(
            work->arena, item,
            arena_printf(
                work->arena,
                "pipeline %s has the same source and target, %s. To rename it: "
                "%s",
                old->name.ptr,
                declared == NULL
                    ? "and stays although it has left the file, so records "
                      "would be processed twice. To keep both, declare it again"
                    : "but its offsets do not move to the new name, so records "
                      "would be repeated or skipped. To start anew, delete it "
                      "in an earlier apply",
                plan_rename_steps(old, wanted, work->arena).ptr));
    }
}

/* An older controller would accept tm.forward, and each call would fail. */
static enum err
plan_check_forward_level(const struct state *state,
                         const struct settings_lineup *processor,
                         struct why *why)
{
    const struct attachment_spec *spec;
    const char *reason;

    if (processor == NULL || processor->count == 0) {
        return ERR_NONE;
    }
    spec = &processor->items[0].spec;
    if (spec->level > state->schema_version) {
        return feature_require(state->schema_version, spec->level, why,
                               "for %s, %.*s needs", spec->level_reason,
                               STR_ARG(spec->plugin));
    }
    reason = state->schema_version < STATE_SCHEMA_OF_MANIFESTS
                 ? traits_find_new_function(spec->files, spec->files_count)
                 : NULL;
    return reason == NULL ? ERR_NONE
                          : feature_require(state->schema_version,
                                            STATE_SCHEMA_OF_MANIFESTS, why,
                                            "for %s, %.*s needs", reason,
                                            STR_ARG(spec->plugin));
}

/* A new pipeline would run at once, and then no mirror could copy its targets.
 */
static enum err plan_check_mirrors(const struct plan_work *work,
                                   const struct pipeline *pipeline,
                                   struct why *why)
{
    const struct settings *settings = work->input->settings;

    for (size_t m = 0; work->input->lacks_mirrors && m < settings->mirror_count;
         m++) {
        struct jsontree *mirror;

        must(jsontree_parse(settings->mirrors[m].input, work->arena, &mirror,
                            NULL) == ERR_NONE);
        for (int32_t i = 0; i < pipeline->targets_count; i++) {
            if (mirror_chooses(mirror, pipeline->targets[i])) {
                return why_set(why, ERR_INVALID,
                               "mirror \"%s\" may copy its target \"%.*s\": "
                               "put `mirrors` in force first, with SIGHUP",
                               settings->mirrors[m].name.ptr,
                               STR_ARG(pipeline->targets[i]));
            }
        }
    }
    return ERR_NONE;
}

/* Completes the item of a declared pipeline. False: nothing differs. */
static bool plan_fill_pipeline(struct plan_work *work, struct plan_item *item)
{
    static const struct settings_lineup none;
    const struct state *state = work->input->state;
    const struct settings_pipeline *wanted = item->pipeline.wanted;
    const struct pipeline *pipeline = wanted->pipeline;
    const struct lineup *now = topics_find_lineup(&state->topics, item->name);
    struct str stranding;
    struct why why;

    now = lineup_is_pipeline(now) ? now : NULL;
    item->definition_now = now == NULL ? STR_NULL : now->pipeline;
    if (wanted->absent) {
        item->kind = PLAN_DELETE;
        item->why = STR_LIT("its sources and targets stay");
        item->lineup = &none;
        item->lineup_now = now;
        return now != NULL;
    }
    if (!work->input->is_for_broker &&
        (state_allows_pipelines(state, &why) ||
         state_allows_sources(state, pipeline, &why) ||
         plan_check_forward_level(state, wanted->processor, &why) ||
         pipeline_check(&work->graph, pipeline, &why) ||
         (now == NULL && plan_check_mirrors(work, pipeline, &why)) ||
         state_check_moved_pipeline(state, pipeline, &why))) {
        plan_refuse(work, item, &why);
        return true;
    }
    if (wanted->processor == NULL) { /* it failed to load */
        return false;
    }
    stranding = plan_check_state(work, wanted);
    if (!str_is_null(stranding)) {
        item->kind = PLAN_ERROR;
        item->why = stranding;
        return true;
    }
    plan_fill_lineup(work, item, wanted->processor, now);
    if (state_find_awaited_copy(state, pipeline) != NULL) {
        item->why = STR_LIT("it waits for the promotion of its targets");
    }
    if (now == NULL) {
        plan_warn_of_rename(work, item);
    }
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        plan_list_committed(work, item, pipeline->targets[i]);
    }
    if (pipeline_has_dead_letters(pipeline)) {
        plan_list_committed(work, item,
                            arena_printf(work->arena, "%s.dlq", wanted->name));
    }
    return item->plugins_count > 0 || item->pipeline.committed_count > 0 ||
           !str_eq(item->definition_now, wanted->definition);
}

/* Compares the owners of its topics first. wanted: may be NULL. */
static void plan_compare_pipeline(struct plan_work *work,
                                  const struct settings_pipeline *wanted,
                                  struct map *seen)
{
    struct plan_item *item;
    struct str name;

    if (wanted == NULL || map_put(seen, str_of(wanted->name), seen) != NULL) {
        return;
    }
    for (int32_t i = 0;
         !str_is_null(name = pipeline_topic_at(wanted->pipeline, i)); i++) {
        plan_compare_pipeline(work,
                              settings_find_pipeline(work->input->settings,
                                                     pipeline_owner_name(name)),
                              seen);
    }
    item = plan_add(work, PLAN_PIPELINE, RESOURCE_PIPELINE, NULL);
    item->pipeline = (struct plan_pipeline){.wanted = wanted, .backlog = -1};
    item->name = str_of(wanted->name);
    item->file = wanted->file;
    item->line = wanted->line;
    item->definition = wanted->definition;
    item->place = (int32_t)work->count;
    if (!plan_fill_pipeline(work, item)) {
        work->count--;
    }
}

/* Refuses an item of a topic or a view that would break a pipeline. */
static void plan_guard_pipelines(const struct plan_work *work,
                                 struct plan_item *item)
{
    struct pipeline_topic topic = pipeline_topic_of(&work->graph, item->name);
    struct why why;

    if ((item->kind == PLAN_DELETE &&
         pipeline_check_deletion(&work->graph, item->name, &why)) ||
        (item->kind < PLAN_DELETE &&
         pipeline_check_topic(&work->graph, item->name, &topic, &why))) {
        plan_refuse(work, item, &why);
    }
}

void plan_compare_pipelines(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    struct map seen = {0};

    for (size_t i = 0; !work->input->is_for_broker && i < work->count; i++) {
        plan_guard_pipelines(work, &work->items[i]);
    }
    for (size_t i = 0; i < settings->pipeline_count; i++) {
        plan_compare_pipeline(work, &settings->pipelines[i], &seen);
    }
    map_fini(&seen);
    if (!work->input->is_for_broker) {
        plan_delete_companions(work);
    }
}
