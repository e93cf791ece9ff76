/* field_problems.c - see field_problems.h. It makes the items of a plan that
 * would attach each plugin again, and watches their trials. */
#include "config/trial/field_problems.h"

#include "base/array.h"
#include "base/escape.h"
#include "config/plan/dataflow_reads_core.h"
#include "config/trial/plan_look_private.h"
#include "plugin/view/view_read.h"

#include <stdlib.h>

/* A script may read a field that few records have. A path in an option decides
 * about each record, so one miss is enough there. */
enum { FIELDS_MISSES_MIN = 20 };

#define FIELDS_LEGACY_CAUSE                                                    \
    "it is older than feature level 11, and so finds no names with dots and "  \
    "no schemas in headers"

struct field_review {
    struct plan_look *look;
    struct plan_item *items;
    size_t count;
    struct map owners; /* "topic \"t\"", by the address of a plugin */
    struct dataflow flow;
    struct arena *arena;
    struct key_problems found;
};

static void review_add(struct field_review *f, struct str text,
                       const char *remedy)
{
    *ARRAY_PUSH_LEAN(f->arena, f->found.items, f->found.count) =
        (struct key_problem){escape_text(f->arena, text),
                             remedy == NULL ? STR_NULL : str_of(remedy)};
}

/* --- the items --- */

/* Whether the plugin can read a field at all. Most partitioners read none. */
static bool review_may_read(const struct field_review *f,
                            const struct attachment *a)
{
    static const char *const words[] = {"json", "avro", "protobuf", "tm.schema",
                                        "msgpack"};
    const struct plugin_source *source =
        str_is_null(a->plugin) || a->mode != ATTACHMENT_LIVE
            ? NULL
            : plugin_sources_find(f->look->state.plugins, a->plugin,
                                  a->generation);

    for (int32_t i = 0; source != NULL && i < source->files_count; i++) {
        for (size_t w = 0; w < ARRAY_COUNT(words); w++) {
            if (memmem(source->files[i].text.ptr, source->files[i].text.len,
                       words[w], strlen(words[w])) != NULL) {
                return true;
            }
        }
    }
    return false;
}

/* Gives the item the stored plugins as if they were declared, and changed if
 * they read fields. Returns how many do. */
static size_t review_fill(struct field_review *f, struct plan_item *item,
                          const struct attachment *stored, int32_t count)
{
    struct settings_lineup *lineup =
        ARENA_NEW(f->arena, struct settings_lineup);
    struct settings_plugin *plugins =
        arena_array(f->arena, (size_t)count, sizeof(*plugins));
    struct plan_plugin *chain =
        arena_array(f->arena, (size_t)count, sizeof(*chain));

    for (int32_t i = 0; i < count; i++) {
        const struct attachment *a = &stored[i];
        uintptr_t address = (uintptr_t)&plugins[i];
        struct str owner =
            str_is_null(a->pattern)
                ? arena_printf(f->arena, "%s \"%.*s\"",
                               resource_noun(item->resource),
                               STR_ARG(item->name))
                : arena_printf(f->arena, "queue \"%.*s\"", STR_ARG(a->pattern));
        bool is_tried = review_may_read(f, a);

        plugins[i].spec = attachment_spec_of(a);
        if ((is_tried || item->resource == RESOURCE_VIEW) &&
            !plan_stored_load(f->look, a,
                              topics_find(&f->look->state.topics, item->name),
                              f->arena, &plugins[i])) {
            return item->plugins_count = 0;
        }
        chain[i] = (struct plan_plugin){
            .attached = a, .wanted = &plugins[i], .is_same = !is_tried};
        item->plugins_count += is_tried;
        (void)map_put(&f->owners, str_sub(&address, sizeof(address)),
                      (void *)(uintptr_t)owner.ptr);
    }
    *lineup = (struct settings_lineup){.items = plugins, .count = count};
    item->lineup = lineup;
    item->plugins = item->chain = chain;
    item->chain_count = (size_t)count;
    return item->plugins_count;
}

static struct hiding_reader review_reader(void *arg, struct str pipeline,
                                          struct arena *arena)
{
    const struct field_review *f = arg;

    return dataflow_pipeline_reader(f->look->state.auth, pipeline, arena);
}

/* For an item with one plugin. */
static void review_check_masks(struct field_review *f,
                               const struct plan_item *item)
{
    const struct settings_plugin *plugin = item->chain->wanted;
    struct dataflow_reads reads = {item->name, plugin, plugin->spec.options,
                                   review_reader, f};
    struct str text = dataflow_find_masked_read(&f->flow, &reads, f->arena);

    if (!str_is_null(text)) {
        review_add(f,
                   arena_printf(f->arena, "%s \"%.*s\": %s",
                                resource_noun(item->resource),
                                STR_ARG(item->name), text.ptr),
                   NULL);
    }
}

static void review_add_partitioner(struct field_review *f,
                                   const struct topic *topic)
{
    struct plan_item item = {
        .kind = PLAN_PLUGIN, .resource = RESOURCE_TOPIC, .name = topic->name};
    struct settings_topic *wanted;

    if (topic_has_partitioner(topic) &&
        review_fill(f, &item, topic->partitioner, 1) > 0) {
        wanted = ARENA_NEW(f->arena, struct settings_topic);
        wanted->partitioner = item.chain->wanted;
        item.topic.wanted = wanted;
        item.topic.partitioner = *item.chain;
        review_check_masks(f, &item);
        *ARRAY_PUSH_LEAN(f->arena, f->items, f->count) = item;
    }
}

static void review_add_pipeline(struct field_review *f,
                                const struct pipeline *pipeline)
{
    struct plan_item item = {.kind = PLAN_PIPELINE,
                             .resource = RESOURCE_PIPELINE,
                             .name = pipeline->name};
    struct settings_pipeline *wanted;

    if (review_fill(f, &item, &pipeline->processor, 1) > 0) {
        wanted = ARENA_NEW(f->arena, struct settings_pipeline);
        *wanted = (struct settings_pipeline){.name = pipeline->name.ptr,
                                             .pipeline = pipeline,
                                             .processor = item.lineup};
        item.pipeline.wanted = wanted;
        review_check_masks(f, &item);
        *ARRAY_PUSH_LEAN(f->arena, f->items, f->count) = item;
    }
}

static void review_add_view(struct field_review *f, const struct topic *view)
{
    const struct lineup *own = view->serializers;
    struct plan_item item = {.kind = PLAN_VIEW,
                             .resource = RESOURCE_VIEW,
                             .name = view->name,
                             .view.source = view->view_of,
                             .definition = view->view_definition,
                             .definition_now = view->view_definition};
    size_t tried = review_fill(f, &item, lineup_at(own, 0), lineup_count(own));
    struct settings_view *wanted;

    if ((tried > 0 || view->has_legacy_fields) && item.lineup != NULL &&
        view_read_topic(view) != NULL) {
        wanted = ARENA_NEW(f->arena, struct settings_view);
        wanted->view = view_read_topic(view);
        item.view.wanted = wanted;
        *ARRAY_PUSH_LEAN(f->arena, f->items, f->count) = item;
    }
}

static void review_add_items(struct field_review *f)
{
    const struct topics *topics = &f->look->state.topics;
    const struct lineup *groups = state_assignors(&f->look->state);
    struct plan_item queues = {
        .kind = PLAN_LINEUP, .resource = RESOURCE_GROUPS, .name = STR_LIT("")};
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        review_add_partitioner(f, topic);
    }
    for (size_t at = 0; topics_next_view(topics, &at, &topic);) {
        review_add_view(f, topic);
    }
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        review_add_pipeline(f, topics->pipelines->items[i]);
    }
    if (review_fill(f, &queues, lineup_at(groups, 0), lineup_count(groups)) >
        0) {
        *ARRAY_PUSH_LEAN(f->arena, f->items, f->count) = queues;
    }
}

/* --- the findings --- */

/* struct plan_look's watch_paths */
static void review_take_trial(void *arg, const struct look_plugin *plugin,
                              int32_t records)
{
    struct field_review *f = arg;
    uintptr_t address = (uintptr_t)plugin->declared;
    const char *owner =
        map_find(&f->owners, str_sub(&address, sizeof(address)));
    const char *name;

    if (owner == NULL) {
        return;
    }
    name = arena_printf(f->arena, "%s: the %s %.*s", owner,
                        attachment_kind_name(plugin->declared->spec.stage),
                        STR_ARG(plugin->declared->spec.plugin))
               .ptr;
    if (plugin->asked.misses_as_legacy) {
        review_add(f,
                   arena_printf(f->arena,
                                "%s misses fields of the latest records, "
                                "because " FIELDS_LEGACY_CAUSE,
                                name),
                   "to let it find them, change one of its options, as with "
                   "'\"a.b\".c' for the path 'a.b.c', or its script and its "
                   "`version`; `tidemark plan` then shows the effect, and "
                   "`tidemark apply` switches it");
        return;
    }
    for (size_t i = 0; i < plugin->asked.count; i++) {
        const struct asked_path *at = &plugin->asked.items[i];
        int32_t count = MIN(at->misses, records);

        if (plan_paths_is_missed(plugin, at, f->arena) &&
            (count >= FIELDS_MISSES_MIN ||
             plan_paths_is_option(plugin, at->path, f->arena))) {
            review_add(f,
                       arena_printf(f->arena,
                                    "%s reads \"%s\", but finds it in 0 of %d "
                                    "recent record%s",
                                    name, at->path.ptr, count,
                                    count == 1 ? "" : "s"),
                       "unless that field is optional, compare the path with "
                       "`tidemark consume --decode`, correct it, and run "
                       "`tidemark apply`");
        }
    }
}

static void review_check_views(struct field_review *f)
{
    for (size_t i = 0; i < f->count; i++) {
        const struct plan_matches *matches = f->items[i].view.matches;

        if (matches != NULL && matches->differs_as_legacy) {
            review_add(
                f,
                arena_printf(f->arena,
                             "view \"%.*s\" misses fields of the latest "
                             "records, because " FIELDS_LEGACY_CAUSE,
                             STR_ARG(f->items[i].name)),
                "if its readers may get more, change its `where` or "
                "`select`, as with '\"a.b\".c' for the path 'a.b.c', and "
                "run `tidemark apply`");
        }
    }
}

static int review_compare(const void *a, const void *b)
{
    return str_cmp(((const struct key_problem *)a)->text,
                   ((const struct key_problem *)b)->text);
}

struct key_problems field_problems_find(struct plan_look *look,
                                        struct arena *arena)
{
    struct field_review f = {.look = look,
                             .flow = dataflow_of(&look->state, NULL, 0),
                             .arena = arena};

    review_add_items(&f);
    look->watch_paths = review_take_trial;
    look->watch_arg = &f;
    plan_usage_try(look, f.items, f.count, arena);
    look->watch_paths = NULL;
    look->watch_arg = NULL;
    review_check_views(&f);
    if (f.found.count > 0) {
        qsort(f.found.items, f.found.count, sizeof(*f.found.items),
              review_compare);
    }
    dataflow_fini(&f.flow);
    map_fini(&f.owners);
    return f.found;
}
