/* dataflow_reads_core.c - see dataflow_reads_core.h. It searches from a plugin
 * back to the producers. */
#include "config/plan/dataflow_reads_core.h"

#include "base/array.h"
#include "base/jsonpath.h"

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
        if (all.count - first == sources_count) {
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

void dataflow_note_keys(struct dataflow *flow,
                        const struct dataflow_reads *reads)
{
    struct dataflow_node *node = map_find(&flow->by_name, reads->name);

    for (size_t i = 0; node != NULL && i < node->sources_count; i++) {
        struct reads_paths paths = reads_list(
            reads, PLUGIN_OPTION_KEY, i, node->sources_count, &flow->arena);

        for (size_t j = 0; j < paths.count; j++) {
            *ARRAY_PUSH_LEAN(&flow->arena, node->keys, node->keys_count) =
                (struct dataflow_key){node->sources[i], paths.items[j].path};
        }
    }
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
        const struct dataflow_node *source = writer->sources[i];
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
                    ? reads_search_source(&s, node, node->sources[i], path)
                    : reads_find_mask(&s, node, path, NULL)) {
                return reads_describe(&s, &paths.items[j]);
            }
        }
    }
    return STR_NULL;
}
