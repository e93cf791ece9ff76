/* dataflow_trace_core.c - a depth-first search. The limit of pipelines bounds
 * its depth. */
#include "config/plan/dataflow_trace_core.h"

#include "config/plan/dataflow_reads_core.h"
#include "config/plan/plan_private.h"

/* Joins of joins multiply the paths of a field. After so many, each further
 * topic is visited only once. */
enum { TRACE_NESTED_MAX = 1000 };

struct tracer {
    const struct auth *auth;
    const struct hidden *hidden;
    struct arena *arena;
    struct map stored; /* the most certain trail to each topic, for each path */
    int32_t nested_count;
    struct map shown; /* the listed trails of each topic and view */
    const struct trail **end;
};

/* A further mask that does not list its fields is trusted. So is any mask of a
 * view, if the hidden fields are unknown: views differ on purpose. */
static bool trace_mask_covers(const struct dataflow_node *node,
                              const struct hiding *mask,
                              const struct hidden *hidden)
{
    bool is_origin = str_eq(node->name, hidden->origin);
    bool is_view = node->resource == RESOURCE_VIEW;

    switch (hidden->kind) {
    case HIDDEN_FIELD:
        return str_is_null(mask->field)
                   ? !is_origin
                   : hiding_covers(mask->field, hidden->field, false);
    case HIDDEN_BY_MASK:
        return is_view || str_is_null(mask->field);
    case HIDDEN_BY_VIEW:
        return is_view || (!is_origin && str_is_null(mask->field));
    case HIDDEN_BY_FILTER:
    case HIDDEN_IN_KEY:
        break;
    }
    return false;
}

bool dataflow_exempts(const struct auth *auth, const struct principal *reader,
                      struct str except)
{
    struct arena arena = {0};
    struct hiding_reader with_roles = {.name = reader->name};
    bool is_exempt;

    with_roles.roles_count =
        authorizer_roles(auth, reader, &arena, &with_roles.roles);
    is_exempt = hiding_exempts(except, &with_roles);
    arena_reset(&arena);
    return is_exempt;
}

/* reader: NULL for one that no mask exempts. */
static bool trace_masks_for(const struct tracer *t,
                            const struct dataflow_node *node, bool at_fetch,
                            const struct hiding_reader *reader)
{
    for (size_t i = 0; i < node->masks.count; i++) {
        const struct hiding *mask = &node->masks.items[i];

        if (mask->at_fetch == at_fetch &&
            trace_mask_covers(node, mask, t->hidden) &&
            (reader == NULL || !hiding_exempts(mask->except, reader))) {
            return true;
        }
    }
    return false;
}

bool dataflow_masks(const struct dataflow_node *node,
                    const struct hidden *hidden, bool at_fetch)
{
    return trace_masks_for(&(struct tracer){.hidden = hidden}, node, at_fetch,
                           NULL);
}

/* Whether the view's `where` and `select` can let the data through. */
static bool trace_passes_view(const struct dataflow_node *view,
                              const struct hidden *hidden)
{
    struct jsonscan list = plan_texts(view->select);
    struct str path;

    while (hidden->kind == HIDDEN_FIELD && plan_next_text(&list, &path)) {
        if (hiding_reach(path, hidden->field) != HIDING_APART) {
            return true;
        }
    }
    return (view->select.len == 0 || hidden->kind == HIDDEN_IN_KEY) &&
           (hidden->kind != HIDDEN_BY_FILTER ||
            (!view->filters && view->masks.count == 0));
}

/* The masks of a view's source apply to the readers of the view too. */
static bool trace_shows(const struct tracer *t,
                        const struct dataflow_node *node,
                        const struct hiding_reader *reader)
{
    return !trace_masks_for(t, node, true, reader) &&
           (node->source == NULL ||
            !trace_masks_for(t, node->source, true, reader));
}

static struct trail *trace_step(const struct tracer *t,
                                const struct trail *from,
                                const struct dataflow_node *to, bool is_certain)
{
    struct trail *trail = ARENA_NEW(t->arena, struct trail);

    /* The listed fields of its masks may be the unknown ones. */
    is_certain &= to->masks.count == 0 || t->hidden->kind == HIDDEN_FIELD ||
                  t->hidden->kind == HIDDEN_IN_KEY;
    *trail = (struct trail){
        .node = to, .from = from, .is_certain = is_certain && from->is_certain};
    return trail;
}

static void trace_list(struct tracer *t, const struct trail *at)
{
    bool is_in_key = t->hidden->kind == HIDDEN_IN_KEY;
    struct str key =
        arena_printf(t->arena, "%s %d", at->node->name.ptr, is_in_key);
    struct trail *listed = map_find(&t->shown, key);

    if (listed == NULL) {
        listed = ARENA_NEW(t->arena, struct trail);
        (void)map_put(&t->shown, key, listed);
        *t->end = listed;
        t->end = &listed->next;
    }
    *listed = (struct trail){at->node,  at->from,         at->is_certain,
                             is_in_key, t->hidden->field, listed->next};
}

static void trace_stored(struct tracer *t, struct trail *at);

/* Dead letters keep a record as it was sent, before any mask. */
static void trace_produced(struct tracer *t, struct trail *at)
{
    const struct dataflow_node *topic = at->node;

    if (!dataflow_masks(topic, t->hidden, false)) {
        trace_stored(t, at);
        return;
    }
    for (size_t i = 0; dataflow_diverts(topic) && i < topic->edges_count; i++) {
        if (topic->edges[i].role == LINEAGE_DEAD_LETTERS) {
            trace_stored(t, trace_step(t, at, topic->edges[i].to, true));
        }
    }
}

/* From this target on, the field's path begins with the source's name. */
static void trace_nested(struct tracer *t, struct str source, struct trail *at)
{
    const struct hidden *outer = t->hidden;
    struct hidden nested = *outer;

    nested.field = arena_printf(t->arena, "%s.%.*s",
                                hiding_enter(STR_LIT(""), source, t->arena).ptr,
                                STR_ARG(outer->field));
    t->hidden = &nested;
    t->nested_count++;
    trace_produced(t, at);
    t->hidden = outer;
}

/* No mask and no `select` hides a key. */
static void trace_keys(struct tracer *t, const struct trail *at,
                       const struct dataflow_node *source)
{
    const struct dataflow_node *pipeline = at->node;
    const struct hidden *outer = t->hidden;
    const struct hidden key = {HIDDEN_IN_KEY, STR_LIT(""), outer->origin};

    for (size_t i = 0; i < pipeline->keys_count; i++) {
        if (pipeline->keys[i].source == source &&
            hiding_reach(pipeline->keys[i].path, outer->field) !=
                HIDING_APART) {
            t->hidden = &key;
            trace_produced(t, trace_step(t, at, pipeline->edges[0].to, true));
            t->hidden = outer;
        }
    }
}

static void trace_pipeline(struct tracer *t, const struct trail *from,
                           const struct dataflow_edge *input)
{
    const struct dataflow_node *pipeline = input->to;
    const struct trail *at = trace_step(t, from, pipeline, true);
    struct hiding_reader reader =
        dataflow_pipeline_reader(t->auth, pipeline->name, t->arena);

    if (!trace_shows(t, from->node, &reader)) {
        return;
    }
    if (input->role == LINEAGE_SOURCE && t->hidden->kind == HIDDEN_FIELD) {
        trace_keys(t, at, from->node);
    }
    for (size_t i = 0; i < pipeline->edges_count; i++) {
        const struct dataflow_edge *out = &pipeline->edges[i];

        if (i == 0 && pipeline->nests_sources &&
            input->role == LINEAGE_SOURCE && t->hidden->kind == HIDDEN_FIELD) {
            trace_nested(t, from->node->name, trace_step(t, at, out->to, true));
        } else if (out->role == LINEAGE_TARGET) {
            trace_produced(
                t, trace_step(t, at, out->to, !pipeline->has_processor));
        } else if (out->role == LINEAGE_STATE ||
                   input->role == LINEAGE_SOURCE) {
            /* Dead letters hold only records of the source. */
            trace_stored(t, trace_step(t, at, out->to, false));
        }
    }
}

/* at: a topic that stores the data, or a view that passes it. */
static void trace_stored(struct tracer *t, struct trail *at)
{
    const struct dataflow_node *node = at->node;
    struct str key =
        t->nested_count > TRACE_NESTED_MAX && t->hidden->kind != HIDDEN_IN_KEY
            ? node->name
            : arena_printf(t->arena, "%.*s %.*s", STR_ARG(node->name),
                           STR_ARG(t->hidden->field));
    const struct trail *earlier = map_find(&t->stored, key);

    if (earlier != NULL && (earlier->is_certain || !at->is_certain)) {
        return;
    }
    (void)map_put(&t->stored, key, at);
    if (trace_shows(t, node, NULL)) {
        trace_list(t, at);
    }
    for (size_t i = 0; i < node->edges_count; i++) {
        const struct dataflow_edge *edge = &node->edges[i];

        if (edge->to->resource == RESOURCE_PIPELINE) {
            trace_pipeline(t, at, edge);
        } else if (edge->role == LINEAGE_DEAD_LETTERS) {
            trace_stored(
                t, trace_step(t, at, edge->to,
                              dataflow_diverts(node) || edge->to->is_stored));
        } else if (trace_passes_view(edge->to, t->hidden)) {
            trace_stored(t, trace_step(t, at, edge->to, true));
        }
    }
}

const struct trail *dataflow_trace(const struct dataflow *flow,
                                   const struct auth *auth,
                                   const struct hidden *hidden,
                                   struct arena *arena)
{
    const struct trail *first = NULL;
    struct tracer t = {
        .auth = auth, .hidden = hidden, .arena = arena, .end = &first};
    struct trail *origin = ARENA_NEW(arena, struct trail);

    origin->node = dataflow_find(flow, hidden->origin);
    origin->is_certain = true;
    if (origin->node != NULL) {
        trace_produced(&t, origin);
    }
    map_fini(&t.stored);
    map_fini(&t.shown);
    return first;
}
