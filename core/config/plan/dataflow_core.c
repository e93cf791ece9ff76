/* dataflow_core.c - takes the stored resources, replaces those that the plan
 * changes, and then links them. */
#include "config/plan/dataflow_core.h"

#include "base/array.h"
#include "config/plan/plan_private.h"

#include <stdlib.h>

struct builder {
    const struct state *state;
    struct dataflow flow;
    struct arena *arena; /* of the flow */
    struct map traits;   /* by the address of a plugin's files */
    bool has_queue_letters;
};

/* A new node is a topic without plugins. */
static struct dataflow_node *builder_node(struct builder *b, struct str name)
{
    struct dataflow_node *node = map_find(&b->flow.by_name, name);

    if (node == NULL) {
        node = ARENA_NEW(b->arena, struct dataflow_node);
        node->name = arena_str(b->arena, name);
        node->is_stored = topics_find(&b->state->topics, name) != NULL;
        (void)map_put(&b->flow.by_name, name, node);
        *ARRAY_PUSH_LEAN(b->arena, b->flow.nodes, b->flow.count) = node;
    }
    return node;
}

/* Thousands of topics may share one source, which is read only once. */
static const struct traits *builder_traits(struct builder *b,
                                           const struct attachment_spec *spec)
{
    uintptr_t address = (uintptr_t)spec->files;
    struct str key = str_sub(&address, sizeof(address));
    struct traits *traits = map_find(&b->traits, key);

    if (traits == NULL) {
        traits = ARENA_NEW(b->arena, struct traits);
        *traits = traits_of(spec->plugin, spec->files, spec->files_count);
        (void)map_put(&b->traits, key, traits);
    }
    return traits;
}

static void builder_add_serializer(struct builder *b,
                                   struct dataflow_node *node,
                                   const struct attachment_spec *spec)
{
    size_t before = node->masks.count;

    if (str_eq(spec->words.mode, STR_LIT("live"))) {
        hiding_add(&node->masks, spec, builder_traits(b, spec), b->arena);
        node->filters |=
            node->resource == RESOURCE_VIEW && node->masks.count == before;
    }
}

static void builder_add_queue(struct builder *b, struct str queue)
{
    b->has_queue_letters |=
        queue.len > 0 &&
        str_eq(plan_member(queue, STR_LIT("dead_letter")), STR_LIT("true"));
}

static void builder_set_view(struct builder *b, struct str name,
                             struct str source, struct str definition)
{
    struct dataflow_node *node = builder_node(b, name);

    node->resource = RESOURCE_VIEW;
    node->filters = plan_member(definition, STR_LIT("where")).len > 0;
    node->select =
        arena_str(b->arena, plan_member(definition, STR_LIT("select")));
    node->lineage = lineage_of(
        (struct lineage_node){.resource = RESOURCE_VIEW, .source = source},
        b->arena);
}

static void builder_set_pipeline(struct builder *b,
                                 const struct pipeline *pipeline)
{
    struct dataflow_node *node = builder_node(b, pipeline->name);

    node->resource = RESOURCE_PIPELINE;
    node->has_processor = !str_is_null(pipeline->processor.plugin);
    node->nests_sources =
        (pipeline->processor.flags & ATTACHMENT_NESTS_SOURCES) != 0;
    node->pipeline = pipeline;
    node->lineage = lineage_of(lineage_pipeline(pipeline), b->arena);
}

static void builder_take_lineup(struct builder *b, const struct lineup *lineup)
{
    for (int32_t i = 0; i < lineup->count; i++) {
        const struct attachment *at = &lineup->items[i];
        const struct plugin_source *source =
            at->stage != ATTACHMENT_SERIALIZER
                ? NULL
                : plugin_sources_find(b->state->plugins, at->plugin,
                                      at->generation);

        builder_add_queue(b, at->queue);
        if (source != NULL) {
            struct dataflow_node *node = builder_node(b, lineup->topic);
            struct attachment_spec spec = attachment_spec_of(at);

            spec.files = source->files;
            spec.files_count = source->files_count;
            node->serializers_divert = lineup->has_dead_letters;
            builder_add_serializer(b, node, &spec);
        }
    }
}

static void builder_take_stored(struct builder *b)
{
    const struct topics *topics = &b->state->topics;
    const struct lineup *lineup;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (topic_has_partitioner(topic) &&
            topic->partitioner->on_error == ATTACHMENT_DEAD_LETTER) {
            builder_node(b, topic->name)->partitioner_diverts = true;
        }
    }
    for (size_t at = 0; topics_next_view(topics, &at, &topic);) {
        builder_set_view(b, topic->name, topic->view_of,
                         topic->view_definition);
    }
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        builder_set_pipeline(b, topics->pipelines->items[i]);
    }
    for (size_t at = 0; (lineup = topics_next_lineup(topics, &at)) != NULL;) {
        builder_take_lineup(b, lineup);
    }
}

static void builder_replace_serializers(struct builder *b,
                                        const struct plan_item *item)
{
    struct dataflow_node *node = builder_node(b, item->name);

    node->masks = (struct hidings){0};
    node->serializers_divert = item->lineup->has_dead_letters;
    for (int32_t i = 0; i < item->lineup->count; i++) {
        builder_add_serializer(b, node, &item->lineup->items[i].spec);
    }
}

static void builder_replace(struct builder *b, const struct plan_item *item)
{
    switch (item->resource) {
    case RESOURCE_TOPIC:
        builder_replace_serializers(b, item);
        break;
    case RESOURCE_VIEW:
        builder_set_view(b, item->name, item->view.source, item->definition);
        builder_replace_serializers(b, item);
        break;
    case RESOURCE_PIPELINE:
        builder_set_pipeline(b, item->pipeline.wanted->pipeline);
        break;
    case RESOURCE_GROUPS:
        b->has_queue_letters = false;
        for (int32_t i = 0; i < item->lineup->count; i++) {
            builder_add_queue(b, item->lineup->items[i].spec.queue);
        }
        break;
    case RESOURCE_DEFAULTS:
        break;
    }
}

static void builder_take_item(struct builder *b, const struct plan_item *item)
{
    if (item->kind == PLAN_DELETE) {
        struct dataflow_node *node = builder_node(b, item->name);

        *node = (struct dataflow_node){.resource = item->resource,
                                       .name = node->name};
    } else if (item->kind == PLAN_PLUGIN) {
        builder_node(b, item->name)->partitioner_diverts =
            str_eq(item->topic.partitioner.wanted->spec.words.on_error,
                   STR_LIT("dead_letter"));
    } else if (plan_item_has_lineup(item)) {
        builder_replace(b, item);
    }
}

/* Workers choose the topics of a queue, so each topic may get its letters. Old
 * letters stay when their plugin or queue is gone. */
static bool builder_has_letters(const struct builder *b,
                                const struct dataflow_node *topic)
{
    char room[TOPIC_NAME_BYTES_MAX];
    struct str name = topic_name_of_dead_letters(topic->name, room);

    return !str_is_null(name) &&
           (topic->serializers_divert || topic->partitioner_diverts ||
            topics_find(&b->state->topics, name) != NULL ||
            (b->has_queue_letters &&
             str_is_null(pipeline_owner_name(topic->name))));
}

static void builder_link(struct builder *b, struct dataflow_node *node)
{
    if (node->resource == RESOURCE_TOPIC) {
        node->lineage =
            lineage_of((struct lineage_node){.resource = RESOURCE_TOPIC,
                                             .name = node->name,
                                             .has_dead_letters =
                                                 builder_has_letters(b, node)},
                       b->arena);
    }
    for (size_t i = 0; i < node->lineage.count; i++) {
        const struct lineage_link *link = &node->lineage.links[i];
        struct dataflow_node *other = builder_node(b, link->topic);
        struct dataflow_node *from = lineage_is_input(link) ? other : node;

        *ARRAY_PUSH_LEAN(b->arena, from->edges, from->edges_count) =
            (struct dataflow_edge){
                link->role, from == node ? other : node,
                node->pipeline != NULL &&
                    pipeline_opens(node->pipeline, link->topic)};
        if (node->resource == RESOURCE_VIEW) {
            node->source = other;
        } else if (node->resource == RESOURCE_TOPIC) {
            other->letters_of = node;
        } else if (lineage_is_input(link)) {
            *ARRAY_PUSH_LEAN(b->arena, node->inputs, node->inputs_count) =
                other;
            node->sources_count += link->role == LINEAGE_SOURCE;
        } else {
            *ARRAY_PUSH_LEAN(b->arena, other->writers, other->writers_count) =
                node;
        }
    }
    /* These borrow from the state. */
    node->lineage = (struct lineage){0};
    node->pipeline = NULL;
}

static int dataflow_order(const void *a, const void *b)
{
    return str_cmp((*(const struct dataflow_node *const *)a)->name,
                   (*(const struct dataflow_node *const *)b)->name);
}

struct dataflow dataflow_of(const struct state *state,
                            const struct plan_item *items, size_t count)
{
    struct builder b = {.state = state, .arena = &b.flow.arena};

    builder_take_stored(&b);
    for (size_t i = 0; i < count; i++) {
        if (items[i].needs == NULL) {
            builder_take_item(&b, &items[i]);
        }
    }
    /* The state has no order, but each run must find the same paths. */
    if (b.flow.count > 0) {
        qsort((void *)b.flow.nodes, b.flow.count, sizeof(*b.flow.nodes),
              dataflow_order);
    }
    for (size_t i = 0; i < b.flow.count; i++) { /* linking adds nodes */
        builder_link(&b, b.flow.nodes[i]);
    }
    map_fini(&b.traits);
    return b.flow;
}

void dataflow_fini(struct dataflow *flow)
{
    map_fini(&flow->by_name);
    arena_reset(&flow->arena);
}

const struct dataflow_node *dataflow_find(const struct dataflow *flow,
                                          struct str name)
{
    return map_find(&flow->by_name, name);
}

/* A broker's plan is not checked, so even a pipeline alone may be a cycle. */
static void dataflow_walk(const struct dataflow_node *node, struct map *names,
                          struct map *pipelines)
{
    struct map *seen = node->resource == RESOURCE_PIPELINE ? pipelines : names;

    if (map_put(seen, node->name, seen) == NULL) {
        for (size_t i = 0; i < node->edges_count; i++) {
            dataflow_walk(node->edges[i].to, names, pipelines);
        }
    }
}

void dataflow_add_downstream(const struct dataflow *flow, struct str name,
                             struct map *names)
{
    const struct dataflow_node *node = dataflow_find(flow, name);
    struct map pipelines = {0};

    if (node != NULL) {
        dataflow_walk(node, names, &pipelines);
    }
    map_fini(&pipelines);
}
