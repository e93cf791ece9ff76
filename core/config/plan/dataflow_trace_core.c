/* dataflow_trace_core.c - a depth-first search. The limit of pipelines bounds
 * its depth. */
#include "config/plan/dataflow_trace_core.h"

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
    struct map shown; /* the listed trail of each topic and view */
    const struct trail **end;
};

/* Takes the next name of a path; empty at its end. It skips the indexes of
 * `select`, because a mask's path applies to all items of an array. */
static struct str path_next_name(struct str *path)
{
    while (path->len > 0) {
        struct str name = str_sub(path->ptr, 0);
        int64_t index;

        while (name.len < path->len &&
               strchr(".[]", name.ptr[name.len]) == NULL) {
            name.len++;
        }
        path->ptr += MIN(name.len + 1, path->len);
        path->len -= MIN(name.len + 1, path->len);
        if (name.len > 0 && !str_to_i64(name, &index)) {
            return name;
        }
    }
    return STR_LIT("");
}

bool dataflow_path_contains(struct str outer, struct str inner)
{
    struct str name;

    while ((name = path_next_name(&outer)).len > 0) {
        if (!str_eq(name, path_next_name(&inner))) {
            return false;
        }
    }
    return true;
}

/* A further mask that does not list its fields is trusted. So is any mask of a
 * view, if the hidden fields are unknown: views differ on purpose. */
static bool trace_mask_covers(const struct dataflow_node *node,
                              const struct dataflow_mask *mask,
                              const struct hidden *hidden)
{
    bool is_origin = str_eq(node->name, hidden->origin);
    bool is_view = node->resource == RESOURCE_VIEW;

    switch (hidden->kind) {
    case HIDDEN_FIELD:
        return str_is_null(mask->field)
                   ? !is_origin
                   : dataflow_path_contains(mask->field, hidden->field);
    case HIDDEN_BY_MASK:
        return is_view || str_is_null(mask->field);
    case HIDDEN_BY_VIEW:
        return is_view || (!is_origin && str_is_null(mask->field));
    case HIDDEN_BY_FILTER:
        break;
    }
    return false;
}

bool dataflow_exempts(const struct auth *auth, const struct principal *reader,
                      struct str except)
{
    struct arena arena = {0};
    const struct str *roles;
    int32_t count = authorizer_roles(auth, reader, &arena, &roles);
    bool is_exempt = plan_lists(except, reader->name);

    for (int32_t i = 0; i < count && !is_exempt; i++) {
        is_exempt = plan_lists(
            except, arena_printf(&arena, "Role:%.*s", STR_ARG(roles[i])));
    }
    arena_reset(&arena);
    return is_exempt;
}

/* reader: NULL for one that no mask exempts. */
static bool trace_masks_for(const struct tracer *t,
                            const struct dataflow_node *node, bool at_fetch,
                            const struct principal *reader)
{
    for (size_t i = 0; i < node->masks_count; i++) {
        const struct dataflow_mask *mask = &node->masks[i];

        if (mask->at_fetch == at_fetch &&
            trace_mask_covers(node, mask, t->hidden) &&
            (reader == NULL ||
             !dataflow_exempts(t->auth, reader, mask->except))) {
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
        if (dataflow_path_contains(path, hidden->field) ||
            dataflow_path_contains(hidden->field, path)) {
            return true;
        }
    }
    return view->select.len == 0 &&
           (hidden->kind != HIDDEN_BY_FILTER ||
            (!view->filters && view->masks_count == 0));
}

/* The masks of a view's source apply to the readers of the view too. */
static bool trace_shows(const struct tracer *t,
                        const struct dataflow_node *node,
                        const struct principal *reader)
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
    is_certain &= to->masks_count == 0 || t->hidden->kind == HIDDEN_FIELD;
    *trail = (struct trail){
        .node = to, .from = from, .is_certain = is_certain && from->is_certain};
    return trail;
}

static void trace_list(struct tracer *t, const struct trail *at)
{
    struct trail *listed = map_find(&t->shown, at->node->name);

    if (listed == NULL) {
        listed = ARENA_NEW(t->arena, struct trail);
        (void)map_put(&t->shown, at->node->name, listed);
        *t->end = listed;
        t->end = &listed->next;
    }
    *listed = (struct trail){at->node, at->from, at->is_certain, listed->next};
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

    nested.field = arena_printf(t->arena, "%.*s.%.*s", STR_ARG(source),
                                STR_ARG(outer->field));
    t->hidden = &nested;
    t->nested_count++;
    trace_produced(t, at);
    t->hidden = outer;
}

static void trace_pipeline(struct tracer *t, const struct trail *from,
                           const struct dataflow_edge *input)
{
    const struct dataflow_node *pipeline = input->to;
    const struct trail *at = trace_step(t, from, pipeline, true);
    struct principal reader = {
        .name = arena_printf(t->arena, "User:" PIPELINE_ID_PREFIX "%s",
                             pipeline->name.ptr)};

    if (!trace_shows(t, from->node, &reader)) {
        return;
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
        t->nested_count > TRACE_NESTED_MAX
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
