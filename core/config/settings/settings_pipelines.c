/* settings_pipelines.c - the pipelines that a config declares.
 *
 *   pipelines = { split = { from = "a", to = { "b" }, processor = "split" } }
 */
#include "config/settings/settings_fields.h"

#include "base/jsonwrite.h"
#include "metadata/model/pipeline_check_core.h"

#define PIPELINES_EXAMPLE "{ from = \"orders\", to = \"archive\" }"

/* One entry of `pipelines`. */
struct pipeline_taken {
    struct settings_work *work;
    const struct value *table;
    const char *path;
    struct setting_given slots[PIPELINE_FIELDS];
    bool is_wrong; /* and it has been reported */
};

static void pipelines_take_slots(struct pipeline_taken *p)
{
    struct setting_given table = {p->table, p->path, SETTING_FROM_FILE};

    p->is_wrong =
        !settings_fields_take(p->work, &table, PIPELINES_EXAMPLE,
                              settings_of_pipeline, PIPELINE_FIELDS, p->slots);
    for (int i = 0; i < PIPELINE_FIELDS; i++) {
        settings_fields_trim(p->work, &p->slots[i]);
    }
}

static enum err pipelines_check_name(const struct value *items, int32_t at,
                                     struct why *why)
{
    if (items[at].kind != VALUE_TEXT) {
        return why_set(
            why, ERR_INVALID,
            "expected the name of a topic such as \"orders\", got %s",
            value_kind_name(items[at].kind));
    }
    for (int32_t i = 0; i < at; i++) {
        if (str_eq(items[i].text, items[at].text)) {
            return why_set(why, ERR_INVALID, "names \"%.*s\" twice: remove one",
                           STR_ARG(items[i].text));
        }
    }
    return topic_name_check(items[at].text, why);
}

/* Takes one name or a list of names. Returns how many. */
static int32_t pipelines_take_names(struct pipeline_taken *p, int field,
                                    int32_t most, const struct str **out)
{
    const struct setting_given *given = &p->slots[field];
    const struct value *value = given->value;
    struct arena *arena = &p->work->out->arena;
    struct str *names = arena_array(arena, (size_t)most, sizeof(*names));
    const struct value *items = value;
    int32_t count = 1;
    enum err err = ERR_NONE;
    struct why why;

    *out = names;
    if (value == NULL) {
        return 0;
    }
    if (value->kind == VALUE_LIST ||
        (value->kind == VALUE_MAP && value->table.count == 0)) {
        items = value->table.items;
        count = (int32_t)value->table.count;
    }
    if (count > most) {
        err = why_set(
            &why, ERR_INVALID,
            "names %d topics, and the limit is %d: use several pipelines",
            count, most);
    }
    for (int32_t i = 0; i < count && !err; i++) {
        err = pipelines_check_name(items, i, &why);
        names[i] = err ? STR_NULL : arena_str(arena, items[i].text);
    }
    if (err) {
        complaint_add(&p->work->complaints, value->place, given->path, "%s",
                      why.text);
        p->is_wrong = true;
    }
    return count;
}

static void pipelines_take_topics(struct pipeline_taken *p,
                                  struct pipeline *out)
{
    out->sources_count = pipelines_take_names(
        p, PIPELINE_FIELD_FROM, PIPELINE_SOURCES_MAX, &out->sources);
    out->targets_count = pipelines_take_names(
        p, PIPELINE_FIELD_TO, PIPELINE_TARGETS_MAX, &out->targets);
    out->lookups_count = pipelines_take_names(
        p, PIPELINE_FIELD_LOOKUP, PIPELINE_LOOKUPS_MAX, &out->lookups);
    out->open_count = pipelines_take_names(p, PIPELINE_FIELD_OPEN,
                                           PIPELINE_OPEN_MAX, &out->open);
    for (int32_t i = 0; !p->is_wrong && i < out->open_count; i++) {
        if (!pipeline_writes(out, out->open[i]) &&
            !str_eq(pipeline_owner_name(out->open[i]), out->name)) {
            settings_fields_refuse(p->work, &p->slots[PIPELINE_FIELD_OPEN],
                                   "the pipeline does not write \"%s\": name a "
                                   "topic of `to`",
                                   out->open[i].ptr);
            p->is_wrong = true;
        }
    }
    if (!p->is_wrong && (out->sources_count == 0 || out->targets_count == 0)) {
        complaint_add(&p->work->complaints, p->table->place, p->path,
                      "needs a %s = \"TOPIC\"",
                      out->sources_count == 0 ? "source: add from"
                                              : "target: add to");
        p->is_wrong = true;
    }
}

static void pipelines_take_processor(struct pipeline_taken *p,
                                     struct pipeline *pipeline,
                                     struct settings_pipeline *out)
{
    const struct settings_topic *source =
        settings_find_topic(p->work->out, pipeline->sources[0]);

    out->source_partitions = source == NULL ? -1 : source->partitions;
    settings_check_processor(p->work, &p->slots[PIPELINE_FIELD_PROCESSOR], out);
    if (out->processor != NULL && out->processor->count > 0) {
        pipeline->processor.plugin = out->processor->items->spec.plugin;
        pipeline->processor.flags = out->processor->items->spec.flags;
    } else if (out->processor != NULL && pipeline->lookups_count > 0) {
        complaint_add(
            &p->work->complaints, p->table->place, p->path,
            "only a processor can use a lookup: add one, or remove lookup");
    }
}

/* The reverse of pipeline_read(). */
static struct str pipelines_write(const struct pipeline *p, struct arena *arena)
{
    return JSON_PRINT(
        arena,
        p->sources_count == 1
            ? JSON_TEXT("from", p->sources[0])
            : JSON_TEXTS("from", p->sources, p->sources_count),
        JSON_TEXTS("to", p->targets, p->targets_count),
        JSON_IF(p->lookups_count > 0,
                JSON_TEXTS("lookup", p->lookups, p->lookups_count)),
        JSON_IF(p->open_count > 0, JSON_TEXTS("open", p->open, p->open_count)),
        JSON_IF(p->starts_at_end, JSON_WORD("start", "end")),
        JSON_IF(p->is_paused, JSON_BOOL("paused", true)),
        JSON_IF(p->memory_bytes != PIPELINE_MEMORY_BYTES,
                JSON_NUMBER("memory", p->memory_bytes)));
}

/* False after a complaint. */
static bool pipelines_take_one(struct pipeline_taken *p, struct str name,
                               struct settings_pipeline *out)
{
    struct arena *arena = &p->work->out->arena;
    struct pipeline *pipeline = ARENA_NEW(arena, struct pipeline);
    struct pipeline_given given = {0};

    pipelines_take_slots(p);
    for (int i = PIPELINE_FIELD_START; i < PIPELINE_FIELDS; i++) {
        p->is_wrong |= !settings_store(p->work, &settings_of_pipeline[i],
                                       &p->slots[i], &given);
    }
    *pipeline = (struct pipeline){.name = arena_str(arena, name),
                                  .starts_at_end = given.start == 1,
                                  .is_paused = given.paused,
                                  .memory_bytes = given.memory};
    *out = (struct settings_pipeline){
        .name = pipeline->name.ptr,
        .file = arena_str(arena, str_of(p->table->place.file)).ptr,
        .line = p->table->place.line,
        .absent = given.state == 1,
        .pipeline = pipeline,
        .definition = PIPELINE_ABSENT};
    if (!p->is_wrong && !out->absent) {
        pipelines_take_topics(p, pipeline);
    }
    if (!p->is_wrong && !out->absent) {
        out->definition = pipelines_write(pipeline, arena);
        pipelines_take_processor(p, pipeline, out);
    }
    return !p->is_wrong;
}

static const char *pipelines_path(struct settings_work *work, struct str name)
{
    struct arena *arena = work->complaints.arena;

    return arena_printf(arena, "pipelines.%s", value_escape(arena, name).ptr)
        .ptr;
}

static void pipelines_check_graph(struct settings_work *work)
{
    const struct settings *out = work->out;
    struct pipeline_graph graph =
        settings_graph(out, NULL, work->complaints.arena);

    if (graph.count > PIPELINES_MAX) {
        complaint_add(&work->complaints, work->pipelines->place, "pipelines",
                      "a cluster can have %d pipelines, not %d: merge some",
                      PIPELINES_MAX, graph.count);
        return;
    }
    for (size_t i = 0; i < out->pipeline_count; i++) {
        const struct settings_pipeline *wanted = &out->pipelines[i];
        struct str name = wanted->pipeline->name;
        struct why why = {"a topic or a view is declared with this name too: "
                          "rename the pipeline, or remove one of them"};

        if (settings_find_topic(out, name) != NULL ||
            settings_find_view(out, name) != NULL ||
            (!wanted->absent &&
             pipeline_check(&graph, wanted->pipeline, &why) != ERR_NONE)) {
            complaint_add(&work->complaints,
                          (struct value_place){wanted->file, wanted->line},
                          pipelines_path(work, name), "%s", why.text);
        }
    }
}

void settings_check_pipelines(struct settings_work *work)
{
    const struct value *all = work->pipelines;
    struct settings *out = work->out;

    if (all == NULL ||
        !take_is_map(work, all, "pipelines",
                     "{ copy = { from = \"orders\", to = \"archive\" } }")) {
        return;
    }
    out->pipelines =
        arena_array(&out->arena, all->table.count, sizeof(*out->pipelines));
    for (size_t i = 0; i < all->table.count; i++) {
        struct pipeline_taken p = {
            .work = work,
            .table = &all->table.items[i],
            .path = pipelines_path(work, all->table.keys[i])};

        if (take_is_map(work, p.table, p.path, PIPELINES_EXAMPLE) &&
            pipelines_take_one(&p, all->table.keys[i],
                               &out->pipelines[out->pipeline_count])) {
            out->pipeline_count++;
        }
    }
    settings_sort(out->pipelines, out->pipeline_count, sizeof(*out->pipelines));
    pipelines_check_graph(work);
}
