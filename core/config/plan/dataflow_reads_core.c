/* dataflow_reads_core.c - see dataflow_reads_core.h. It searches from a plugin
 * back to the producers. */
#include "config/plan/dataflow_reads_core.h"

#include "base/array.h"
#include "base/jsonpath.h"
#include "config/plan/plan_private.h"

/* Joins of joins multiply the ways, and a broker's plan may have a cycle. */
enum { READS_STEPS_MAX = 200 };

struct reads_path {
    struct str option;
    struct str path;
};

struct reads_paths {
    struct reads_path *items;
    size_t count;
};

struct reads_search {
    const struct dataflow_reads *reads;
    struct arena *arena;
    int32_t steps;
    /* Out */
    const struct dataflow_node *guard; /* that has the mask */
    const struct hiding *mask;
    struct str reader; /* that it would have to exempt */
};

static void reads_add(struct reads_paths *paths, struct str option,
                      struct jsonscan_value text, struct arena *arena)
{
    if (text.kind == JSONSCAN_TEXT) {
        char *room = arena_alloc(arena, text.text.len + 1);

        *ARRAY_PUSH_LEAN(arena, paths->items, paths->count) =
            (struct reads_path){
                option, str_sub(room, jsonscan_unescape(text.text, room))};
    }
}

/* The paths of a role that apply to one source. A list with a path for each
 * source gives each its own. */
static struct reads_paths reads_list(const struct dataflow_reads *reads,
                                     unsigned role, size_t source,
                                     size_t sources_count, struct arena *arena)
{
    struct reads_paths all = {0};

    for (int32_t i = 0; i < reads->plugin->with_roles_count; i++) {
        const struct plugin_option *option = &reads->plugin->with_roles[i];
        struct jsonscan_value value =
            settings_option_value(option, reads->options);
        size_t first = all.count;
        struct jsonscan scan;

        if ((option->roles & role) == 0 || str_is_null(value.text)) {
            continue;
        }
        if (value.kind != JSONSCAN_ARRAY) {
            reads_add(&all, option->name, value, arena);
            continue;
        }
        scan = (struct jsonscan){.at = value.text.ptr,
                                 .end = value.text.ptr + value.text.len};
        while (jsonscan_next(&scan, NULL, &value)) {
            reads_add(&all, option->name, value, arena);
        }
        if (all.count > first && all.count - first == sources_count) {
            all.items[first] = all.items[first + source];
            all.count = first + 1;
        }
    }
    return all;
}

struct hiding_reader dataflow_pipeline_reader(const struct auth *auth,
                                              struct str pipeline,
                                              struct arena *arena)
{
    struct principal user = {
        .name = arena_printf(arena, "User:" PIPELINE_ID_PREFIX "%.*s",
                             STR_ARG(pipeline))};
    struct hiding_reader reader = {.name = user.name};

    reader.roles_count = authorizer_roles(auth, &user, arena, &reader.roles);
    return reader;
}

/* --- masked fields --- */

/* reader: NULL for a partitioner, which no mask at a fetch concerns. */
static bool reads_find_mask(struct reads_search *s,
                            const struct dataflow_node *node, struct str path,
                            const struct hiding_reader *reader)
{
    for (size_t i = 0; i < node->masks.count; i++) {
        const struct hiding *mask = &node->masks.items[i];

        if (mask->is_constant && !str_is_null(mask->field) &&
            hiding_reach(path, mask->field) == HIDING_WITHIN &&
            (!mask->at_fetch ||
             (reader != NULL && !hiding_exempts(mask->except, reader)))) {
            s->guard = node;
            s->mask = mask;
            s->reader = reader == NULL ? STR_NULL : reader->name;
            return true;
        }
    }
    return false;
}

/* The rest of a path that begins with a source's name; null: it does not. */
static struct str reads_leave_name(struct str path, struct str name)
{
    struct str rest = jsonpath_steps(path);

    if (rest.len > name.len + 1 && rest.ptr[name.len] == '.' &&
        memcmp(rest.ptr, name.ptr, name.len) == 0) {
        return str_sub(rest.ptr + name.len + 1, rest.len - name.len - 1);
    }
    return str_eq(jsonpath_take(&rest).name, name) ? rest : STR_NULL;
}

static bool reads_search_source(struct reads_search *s,
                                const struct dataflow_node *pipeline,
                                const struct dataflow_node *node,
                                struct str path);

/* Only a copy and a join are known to pass their fields on. */
// NOLINTNEXTLINE(misc-no-recursion): READS_STEPS_MAX bounds it
static bool reads_search_writer(struct reads_search *s,
                                const struct dataflow_node *writer,
                                const struct dataflow_node *target,
                                struct str path)
{
    bool nests = writer->nests_sources && writer->edges[0].to == target;

    for (size_t i = 0;
         (nests || !writer->has_processor) && i < writer->sources_count; i++) {
        const struct dataflow_node *source = writer->inputs[i];
        struct str inner = nests ? reads_leave_name(path, source->name) : path;

        if (inner.len > 0 && reads_search_source(s, writer, source, inner)) {
            return true;
        }
    }
    return false;
}

// NOLINTNEXTLINE(misc-no-recursion): READS_STEPS_MAX bounds it
static bool reads_search_source(struct reads_search *s,
                                const struct dataflow_node *pipeline,
                                const struct dataflow_node *node,
                                struct str path)
{
    struct hiding_reader reader =
        s->reads->reader_of(s->reads->arg, pipeline->name, s->arena);
    const struct dataflow_node *topic = node->source ? node->source : node;

    if (++s->steps > READS_STEPS_MAX) {
        return false;
    }
    if (reads_find_mask(s, topic, path, &reader) ||
        (node != topic && reads_find_mask(s, node, path, &reader))) {
        return true;
    }
    for (size_t i = 0; i < topic->writers_count; i++) {
        if (reads_search_writer(s, topic->writers[i], topic, path)) {
            return true;
        }
    }
    return false;
}

static struct str reads_describe(const struct reads_search *s,
                                 const struct reads_path *read)
{
    const char *remedy =
        s->mask->at_fetch
            ? arena_printf(s->arena, "add \"%s\" to the mask's `except`",
                           s->reader.ptr)
                  .ptr
        : str_is_null(s->reader)
            ? "give the mask on = \"fetch\""
            : arena_printf(
                  s->arena,
                  "give the mask on = \"fetch\" and except = { \"%s\" }",
                  s->reader.ptr)
                  .ptr;

    return arena_printf(
        s->arena,
        "%.*s decides by \"%s\" (option %s), but %s masks \"%s\", so it gets "
        "the same "
        "value for all records: choose a field without a mask, or %s",
        STR_ARG(s->reads->plugin->spec.plugin), read->path.ptr,
        read->option.ptr, s->guard->name.ptr, s->mask->field.ptr, remedy);
}

struct str dataflow_find_masked_read(const struct dataflow *flow,
                                     const struct dataflow_reads *reads,
                                     struct arena *arena)
{
    const struct dataflow_node *node = dataflow_find(flow, reads->name);
    struct reads_search s = {.reads = reads, .arena = arena};
    bool is_pipeline = node != NULL && node->resource == RESOURCE_PIPELINE;
    size_t count = is_pipeline ? node->sources_count : node != NULL;

    for (size_t i = 0; i < count; i++) {
        struct reads_paths paths =
            reads_list(reads, PLUGIN_OPTION_PATH, i, count, arena);

        for (size_t j = 0; j < paths.count; j++) {
            struct str path = paths.items[j].path;

            s.steps = 0;
            if (is_pipeline
                    ? reads_search_source(&s, node, node->inputs[i], path)
                    : reads_find_mask(&s, node, path, NULL)) {
                return reads_describe(&s, &paths.items[j]);
            }
        }
    }
    return STR_NULL;
}

/* --- unmasked fields --- */

enum { SECRETS_LAYERS = 3 };

struct secrets_search {
    const struct auth *auth;
    struct arena *arena;
    struct map seen; /* the pipelines; a broker's plan may have a cycle */
    struct dataflow_secrets found;
};

/* The nodes whose masks apply to the readers of a place, or NULLs. */
static void secrets_list_layers(const struct dataflow_node *place,
                                const struct dataflow_node **out)
{
    out[0] = place;
    out[1] = place->source;
    out[2] = (place->source != NULL ? place->source : place)->letters_of;
}

/* Whether the `select` of a view may let the field through. */
static bool secrets_are_selected(const struct dataflow_node *place,
                                 struct str field)
{
    struct jsonscan list = plan_texts(place->select);
    struct str path;

    while (!str_is_null(field) && plan_next_text(&list, &path)) {
        if (hiding_reach(path, field) != HIDING_APART) {
            return true;
        }
    }
    return place->select.len == 0 || str_is_null(field);
}

/* Whether the reader gets the field of this mask, despite all other masks. */
static bool secrets_are_shown(const struct dataflow_node *const *layers,
                              const struct hiding *mask,
                              const struct hiding_reader *reader)
{
    if (!mask->at_fetch || !hiding_exempts(mask->except, reader)) {
        return false;
    }
    for (int i = 0; !str_is_null(mask->field) && i < SECRETS_LAYERS; i++) {
        for (size_t j = 0; layers[i] != NULL && j < layers[i]->masks.count;
             j++) {
            const struct hiding *other = &layers[i]->masks.items[j];

            /* A mask on produce leaves the records from before it. */
            if (other->at_fetch && !str_is_null(other->field) &&
                hiding_covers(other->field, mask->field, false) &&
                !hiding_exempts(other->except, reader)) {
                return false;
            }
        }
    }
    return secrets_are_selected(layers[0], mask->field);
}

static void secrets_add_input(struct secrets_search *s,
                              const struct dataflow_node *pipeline, size_t at)
{
    struct hiding_reader reader =
        dataflow_pipeline_reader(s->auth, pipeline->name, s->arena);
    const struct dataflow_node *layers[SECRETS_LAYERS];

    secrets_list_layers(pipeline->inputs[at], layers);
    for (int i = 0; i < SECRETS_LAYERS; i++) {
        for (size_t j = 0; layers[i] != NULL && j < layers[i]->masks.count;
             j++) {
            const struct hiding *mask = &layers[i]->masks.items[j];

            if (secrets_are_shown(layers, mask, &reader)) {
                *ARRAY_PUSH_LEAN(s->arena, s->found.items, s->found.count) =
                    (struct dataflow_secret){
                        pipeline, layers[i], mask,
                        at < pipeline->sources_count ? (int32_t)at : -1};
            }
        }
    }
}

static bool secrets_are_opened(const struct dataflow_node *writer,
                               const struct dataflow_node *output)
{
    for (size_t i = 0; i < writer->edges_count; i++) {
        if (writer->edges[i].to == output) {
            return writer->edges[i].is_open;
        }
    }
    return false;
}

static void secrets_add_pipeline(struct secrets_search *s,
                                 const struct dataflow_node *pipeline);

// NOLINTNEXTLINE(misc-no-recursion): it visits each pipeline once
static void secrets_add_place(struct secrets_search *s,
                              const struct dataflow_node *place)
{
    const struct dataflow_node *topic =
        place->source != NULL ? place->source : place;
    const struct dataflow_node *layers[SECRETS_LAYERS];

    secrets_list_layers(place, layers);
    for (int i = 0; i < SECRETS_LAYERS; i++) {
        if (layers[i] != NULL && layers[i]->masks.count > 0) {
            return;
        }
    }
    topic = topic->letters_of != NULL ? topic->letters_of : topic;
    for (size_t i = 0; i < topic->writers_count; i++) {
        if (!secrets_are_opened(topic->writers[i], topic)) {
            secrets_add_pipeline(s, topic->writers[i]);
        }
    }
}

// NOLINTNEXTLINE(misc-no-recursion): it visits each pipeline once
static void secrets_add_pipeline(struct secrets_search *s,
                                 const struct dataflow_node *pipeline)
{
    if (map_put(&s->seen, pipeline->name, s) != NULL) {
        return;
    }
    for (size_t i = 0; i < pipeline->inputs_count; i++) {
        size_t first;

        secrets_add_input(s, pipeline, i);
        first = s->found.count;
        secrets_add_place(s, pipeline->inputs[i]);
        for (; first < s->found.count; first++) {
            s->found.items[first].pipeline = pipeline;
            s->found.items[first].source = -1;
        }
    }
}

struct dataflow_secrets
dataflow_list_secrets(const struct dataflow_node *pipeline,
                      const struct auth *auth, struct arena *arena)
{
    struct secrets_search s = {.auth = auth, .arena = arena};

    secrets_add_pipeline(&s, pipeline);
    map_fini(&s.seen);
    return s.found;
}

struct dataflow_secrets
dataflow_list_unmasked(const struct dataflow_node *place,
                       const struct auth *auth, struct arena *arena)
{
    struct secrets_search s = {.auth = auth, .arena = arena};

    secrets_add_place(&s, place);
    map_fini(&s.seen);
    return s.found;
}

bool dataflow_makes_key(const struct dataflow_secret *secret,
                        const struct settings_plugin *processor,
                        struct arena *arena)
{
    const struct dataflow_reads reads = {.plugin = processor,
                                         .options = processor->spec.options};
    struct reads_paths paths = {0};

    if (secret->source >= 0 && !str_is_null(secret->mask->field)) {
        paths = reads_list(&reads, PLUGIN_OPTION_KEY, (size_t)secret->source,
                           secret->pipeline->sources_count, arena);
    }
    for (size_t i = 0; i < paths.count; i++) {
        if (hiding_reach(paths.items[i].path, secret->mask->field) !=
            HIDING_APART) {
            return true;
        }
    }
    return false;
}

const char *dataflow_name_secret(const struct dataflow_secret *secret,
                                 struct arena *arena)
{
    struct str field = secret->mask->field;
    const char *guard = secret->guard->name.ptr;

    return (str_is_null(field)
                ? arena_printf(arena, "the masked data of %s", guard)
                : arena_printf(arena, "the masked \"%s\" of %s", field.ptr,
                               guard))
        .ptr;
}
