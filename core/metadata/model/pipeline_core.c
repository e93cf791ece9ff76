/* pipeline_core.c - see pipeline_core.h. */
#include "metadata/model/pipeline_core.h"

#include "base/jsonscan.h"
#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/topic_config_core.h"

const struct pipeline *pipelines_find(const struct pipelines *list,
                                      struct str name)
{
    for (int32_t i = 0; i < pipelines_count(list); i++) {
        if (str_eq(list->items[i]->name, name)) {
            return list->items[i];
        }
    }
    return NULL;
}

bool pipeline_names_state(struct str topic)
{
    struct str end = STR_LIT(PIPELINE_STATE_SUFFIX);

    return topic.len > end.len &&
           str_eq(str_sub(topic.ptr + topic.len - end.len, end.len), end);
}

struct str pipeline_owner_name(struct str topic)
{
    return pipeline_names_state(topic)
               ? str_sub(topic.ptr, topic.len - strlen(PIPELINE_STATE_SUFFIX))
               : topic_name_without_dlq(topic);
}

bool pipeline_owns(const struct pipeline *pipeline, struct str topic)
{
    return pipeline != NULL &&
           str_eq(pipeline->name, pipeline_owner_name(topic)) &&
           (pipeline_names_state(topic) ? pipeline_has_state(pipeline)
                                        : pipeline_has_dead_letters(pipeline));
}

const struct pipeline *pipelines_find_owner(const struct pipelines *list,
                                            struct str topic)
{
    const struct pipeline *owner =
        pipelines_find(list, pipeline_owner_name(topic));

    return pipeline_owns(owner, topic) ? owner : NULL;
}

struct str pipeline_topic_at(const struct pipeline *pipeline, int32_t place)
{
    int32_t lookup = place - pipeline->targets_count;
    int32_t source = lookup - pipeline->lookups_count;

    if (source >= 0) {
        return source < pipeline->sources_count ? pipeline->sources[source]
                                                : STR_NULL;
    }
    return lookup < 0 ? pipeline->targets[place] : pipeline->lookups[lookup];
}

static bool pipeline_lists(const struct str *names, int32_t count,
                           struct str name)
{
    for (int32_t i = 0; i < count; i++) {
        if (str_eq(names[i], name)) {
            return true;
        }
    }
    return false;
}

bool pipeline_has_source(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_lists(pipeline->sources, pipeline->sources_count, topic);
}

bool pipeline_looks_up(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_lists(pipeline->lookups, pipeline->lookups_count, topic);
}

bool pipeline_uses(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_has_source(pipeline, topic) ||
           pipeline_lists(pipeline->targets, pipeline->targets_count, topic) ||
           pipeline_looks_up(pipeline, topic);
}

bool pipeline_opens(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_lists(pipeline->open, pipeline->open_count, topic);
}

bool pipeline_writes(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_lists(pipeline->targets, pipeline->targets_count, topic) ||
           (pipeline_owns(pipeline, topic) && !pipeline_names_state(topic));
}

static bool pipeline_read_names(const struct jsonscan_value *list, int32_t most,
                                struct arena *arena, const struct str **out,
                                int32_t *count)
{
    struct jsonscan scan = {.at = list->text.ptr,
                            .end = list->text.ptr + list->text.len};
    struct str *names = arena_array(arena, (size_t)most, sizeof(*names));
    struct jsonscan_value name;

    *count = 0;
    while (list->kind == JSONSCAN_ARRAY && jsonscan_next(&scan, NULL, &name)) {
        if (name.kind != JSONSCAN_TEXT || *count == most ||
            pipeline_lists(names, *count, name.text)) {
            return false;
        }
        names[(*count)++] = arena_str(arena, name.text);
    }
    *out = names;
    return *count > 0;
}

static bool pipeline_read_member(struct str key,
                                 const struct jsonscan_value *value,
                                 struct arena *arena, struct pipeline *out)
{
    if (str_eq(key, STR_LIT("from")) && value->kind == JSONSCAN_TEXT) {
        struct str *source = ARENA_NEW(arena, struct str);

        *source = arena_str(arena, value->text);
        out->sources = source;
        out->sources_count = 1;
        return source->len > 0;
    }
    /* Only several sources are a list, because level 9 cannot read one. */
    if (str_eq(key, STR_LIT("from"))) {
        return pipeline_read_names(value, PIPELINE_SOURCES_MAX, arena,
                                   &out->sources, &out->sources_count) &&
               out->sources_count > 1;
    }
    if (str_eq(key, STR_LIT("to"))) {
        return pipeline_read_names(value, PIPELINE_TARGETS_MAX, arena,
                                   &out->targets, &out->targets_count);
    }
    if (str_eq(key, STR_LIT("lookup"))) {
        return pipeline_read_names(value, PIPELINE_LOOKUPS_MAX, arena,
                                   &out->lookups, &out->lookups_count);
    }
    if (str_eq(key, STR_LIT("open"))) {
        return pipeline_read_names(value, PIPELINE_OPEN_MAX, arena, &out->open,
                                   &out->open_count);
    }
    if (str_eq(key, STR_LIT("start"))) {
        out->starts_at_end = true;
        return str_eq(value->text, STR_LIT("end"));
    }
    if (str_eq(key, STR_LIT("paused"))) {
        out->is_paused = true;
        return value->kind == JSONSCAN_TRUE;
    }
    return str_eq(key, STR_LIT("memory")) &&
           str_to_i64(value->text, &out->memory_bytes) && out->memory_bytes > 0;
}

bool pipeline_read(struct str name, struct str definition, struct arena *arena,
                   struct pipeline *out)
{
    struct jsonscan scan = {.at = definition.ptr,
                            .end = definition.ptr + definition.len};
    struct jsonscan_value key;
    struct jsonscan_value value;
    bool is_valid = definition.len > 0 && definition.ptr[0] == '{';

    *out = (struct pipeline){.processor = {.stage = ATTACHMENT_PROCESSOR,
                                           .on_error = ATTACHMENT_STOP},
                             .memory_bytes = PIPELINE_MEMORY_BYTES};
    out->name = arena_str(arena, name);
    while (is_valid && jsonscan_next(&scan, &key, &value)) {
        is_valid = pipeline_read_member(key.text, &value, arena, out);
    }
    return is_valid && !scan.failed && scan.at + 1 == scan.end &&
           out->sources_count > 0 && out->targets_count > 0;
}

static struct pipeline *pipeline_new(const struct lineup *lineup)
{
    struct pipeline *pipeline = MEM_NEW(struct pipeline);

    must(pipeline_read(lineup->topic, lineup->pipeline, &pipeline->arena,
                       pipeline));
    if (lineup->count > 0) {
        pipeline->processor = attachment_copy(lineup->items, &pipeline->arena);
    }
    pipeline->index = lineup->index;
    return pipeline;
}

static void pipelines_add(struct pipelines *list, struct pipeline *pipeline)
{
    int32_t at = list->count++;

    for (; at > 0 && str_cmp(list->items[at - 1]->name, pipeline->name) > 0;
         at--) {
        list->items[at] = list->items[at - 1];
    }
    list->items[at] = pipeline;
    atomic_fetch_add(&pipeline->refs, 1);
}

const struct pipelines *pipelines_with(const struct pipelines *list,
                                       struct str name,
                                       const struct lineup *lineup)
{
    size_t room = (size_t)pipelines_count(list) + 1;
    struct pipelines *next =
        mem_zalloc(sizeof(*next) + room * sizeof(struct pipeline *));

    for (int32_t i = 0; i < pipelines_count(list); i++) {
        if (!str_eq(list->items[i]->name, name)) {
            pipelines_add(next, list->items[i]);
        }
    }
    if (lineup != NULL) {
        pipelines_add(next, pipeline_new(lineup));
    }
    return pipelines_ref(next);
}

const struct pipelines *pipelines_ref(const struct pipelines *list)
{
    if (list != NULL) {
        atomic_fetch_add(&((struct pipelines *)(uintptr_t)list)->refs, 1);
    }
    return list;
}

void pipelines_unref(const struct pipelines *list)
{
    struct pipelines *own = (struct pipelines *)(uintptr_t)list;

    if (own == NULL || atomic_fetch_sub(&own->refs, 1) != 1) {
        return;
    }
    for (int32_t i = 0; i < own->count; i++) {
        if (atomic_fetch_sub(&own->items[i]->refs, 1) == 1) {
            arena_reset(&own->items[i]->arena);
            mem_free(own->items[i]);
        }
    }
    mem_free(own);
}

struct str pipeline_output_at(const struct pipeline *pipeline, int32_t place,
                              struct arena *arena)
{
    int32_t own = place - pipeline->targets_count;
    int32_t letters = pipeline_has_dead_letters(pipeline);

    if (own < 0) {
        return pipeline->targets[place];
    }
    return own >= letters + pipeline_has_state(pipeline)
               ? STR_NULL
               : arena_printf(arena, "%.*s%s", STR_ARG(pipeline->name),
                              own < letters ? ".dlq" : PIPELINE_STATE_SUFFIX);
}

/* A state that stayed would count each record a second time. */
const char *pipeline_rewind_commands(const struct pipeline *pipeline,
                                     struct arena *arena)
{
    const char *name = pipeline->name.ptr;
    struct str forget =
        pipeline_has_state(pipeline)
            ? arena_printf(
                  arena,
                  " and `tidemark topic delete %s" PIPELINE_STATE_SUFFIX "`",
                  name)
            : STR_LIT("");

    return arena_printf(arena,
                        "`tidemark group reset " PIPELINE_ID_PREFIX
                        "%s --to first`%s",
                        name, forget.ptr)
        .ptr;
}
