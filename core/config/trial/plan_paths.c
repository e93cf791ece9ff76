/* plan_paths.c - finds the fields of a view or a plugin that no sampled record
 * has. Such a name is often a typo. A mask is refused if a readable field looks
 * like the one that it was meant for. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "config/plan/plan_private.h"
#include "config/trial/mask_search_core.h"
#include "config/trial/plan_zeros.h"
#include "config/settings/settings_schemas.h"
#include "plugin/format/json_marks.h"
#include "plugin/lua/lexer.h"
#include "plugin/lua/value.h"
#include "plugin/view/topic_view_core.h"

#include <ctype.h>

struct look_path {
    const char *owner; /* "select" */
    struct str name;
    struct where test;        /* that a record with the field passes */
    struct mask_search *mask; /* in place of the test; NULL: it is not a mask */
    bool is_unknown;          /* in the schema of the current record */
    const char *kind; /* that the field needs for its range; NULL: any */
};

/* The masks of an item, for the schemas of its records. */
struct look_masks {
    struct zeros_rules rules;
    struct str *hidden; /* the paths of all its masks, also of unchanged ones */
    size_t hidden_count;
    struct masker masker;
    struct plan_item *item;
    struct arena *arena;
    struct arena_cleanup cleanup;
};

static void paths_free_masks(struct arena_cleanup *cleanup)
{
    masker_fini(&container_of(cleanup, struct look_masks, cleanup)->masker);
}

static void paths_add(struct look_paths *paths, const char *owner,
                      const struct condition *condition, struct arena *arena)
{
    struct condition *copy = ARENA_NEW(arena, struct condition);

    *copy = *condition;
    *ARRAY_PUSH_LEAN(arena, paths->items, paths->count) =
        (struct look_path){.owner = owner,
                           .name = copy->field,
                           .test = where_compile(copy, 1, arena)};
}

/* A range of texts matches no number, and a range of numbers no text or object.
 * A text such as "12.50" fits both texts and decimals. */
static void paths_add_range(struct look_paths *paths,
                            const struct condition *range, struct arena *arena)
{
    struct condition_value bound =
        str_is_null(range->min.text) ? range->max : range->min;
    bool is_text = bound.kind == JSONSCAN_TEXT;

    if (range->place == CONDITION_JSON && !str_is_null(bound.text) &&
        condition_as_number(bound).kind == bound.kind) {
        paths_add(paths, "where",
                  &(struct condition){
                      .field = range->field,
                      .place = range->place,
                      .name = range->name,
                      .min = {bound.kind, str_of(is_text ? "" : "-1e999")}},
                  arena);
        paths->items[paths->count - 1].kind = is_text ? "a text" : "a number";
    }
}

static void paths_add_view(struct look_paths *paths,
                           const struct plan_item *item, struct arena *arena)
{
    const struct topic_view *view = item->view.wanted->view;

    for (size_t i = 0; i < view->where.count; i++) {
        const struct condition *at = &view->where.conditions[i];

        if (at->place == CONDITION_JSON || at->place == CONDITION_HEADER) {
            paths_add(paths, "where",
                      &(struct condition){.field = at->field,
                                          .place = at->place,
                                          .name = at->name,
                                          .must_exist = true},
                      arena);
            /* A wrapper gets a better warning from plan_fields.c. */
            if (!plan_fields_find_wrapper(paths->look, item->view.source,
                                          at->name, arena)) {
                paths_add_range(paths, at, arena);
            }
        }
    }
    for (size_t i = 0; i < view->select.count; i++) {
        struct str path = view->select.paths[i];

        paths_add(paths, "select",
                  &(struct condition){.field = path,
                                      .place = CONDITION_JSON,
                                      .name = path,
                                      .must_exist = true},
                  arena);
    }
}

static void paths_add_mask(struct look_paths *paths,
                           const struct settings_plugin *plugin,
                           struct str path, struct arena *arena)
{
    struct mask_search *mask = ARENA_NEW(arena, struct mask_search);

    *mask = (struct mask_search){.path = path,
                                 .hidden = paths->masks->hidden,
                                 .hidden_count = paths->masks->hidden_count,
                                 .is_at_any_depth =
                                     !settings_traits(plugin).rewrites};
    *ARRAY_PUSH_LEAN(arena, paths->items, paths->count) = (struct look_path){
        .owner = plugin->spec.plugin.ptr, .name = path, .mask = mask};
}

static void paths_list_hidden(struct look_masks *masks)
{
    const struct settings_lineup *lineup = masks->item->lineup;
    struct zeros_rules all = {0};

    for (int32_t i = 0; i < lineup->count; i++) {
        plan_zeros_add_rules(&all, &lineup->items[i], masks->arena);
    }
    masks->hidden = arena_array(masks->arena, all.count, sizeof(struct str));
    for (size_t i = 0; i < all.count; i++) {
        masks->hidden[masks->hidden_count++] = all.items[i].rule.path;
    }
}

/* Stored records may lack a path that is masked already. */
static void paths_add_masks(struct look_paths *paths,
                            const struct plan_plugin *pair, struct str option,
                            struct arena *arena)
{
    struct str stored =
        pair->attached == NULL ? STR_LIT("") : pair->attached->options;
    struct jsonscan_value value;
    struct jsonscan scan;

    if (!plan_option_find(pair->wanted->spec.options, option, &value) ||
        value.kind != JSONSCAN_ARRAY) {
        return;
    }
    scan = (struct jsonscan){.at = value.text.ptr,
                             .end = value.text.ptr + value.text.len};
    while (jsonscan_next(&scan, NULL, &value) &&
           paths->count < PATH_COUNT_MAX) {
        struct str quoted =
            arena_printf(arena, "\"%.*s\"", STR_ARG(value.text));

        if (value.kind == JSONSCAN_TEXT && !value.is_escaped &&
            memmem(stored.ptr, stored.len, quoted.ptr, quoted.len) == NULL) {
            paths_add_mask(paths, pair->wanted, value.text, arena);
        }
    }
}

struct look_paths plan_paths_of(const struct plan_look *look,
                                struct plan_item *item, struct arena *arena)
{
    struct look_paths paths = {.look = look,
                               .masks = ARENA_NEW(arena, struct look_masks)};

    *paths.masks =
        (struct look_masks){.rules = plan_zeros_rules_of(item, arena),
                            .item = item,
                            .arena = arena,
                            .cleanup.run = paths_free_masks};
    arena_on_reset(arena, &paths.masks->cleanup);
    paths_list_hidden(paths.masks);
    if (item->kind == PLAN_VIEW) {
        paths_add_view(&paths, item, arena);
    }
    for (int32_t i = 0; i < item->lineup->count; i++) {
        struct traits traits = settings_traits(item->chain[i].wanted);

        for (int32_t j = 0; j < traits.options_count; j++) {
            paths_add_masks(&paths, &item->chain[i], traits.options[j], arena);
        }
    }
    return paths;
}

/* A masked path is not a typo if the value's schema has it, under any name. */
static void paths_find_in_schema(struct look_paths *paths,
                                 const struct decoder *decoder,
                                 struct str value)
{
    struct look_masks *masks = paths->masks;

    for (size_t i = 0; i < masks->rules.count; i++) {
        const struct zeros_rule *at = &masks->rules.items[i];
        struct mask_names names =
            masker_names(&masks->masker, decoder, value, &at->rule);
        size_t kept = 0;

        plan_zeros_tell(at, names, &masks->item->masking, masks->arena);
        for (size_t j = 0; j < paths->count; j++) {
            struct look_path path = paths->items[j];
            bool is_same = str_eq(path.name, at->rule.path) &&
                           str_eq(str_of(path.owner), at->plugin);

            path.is_unknown = is_same ? names.is_unknown : path.is_unknown;
            /* The path has other names, as in a oneof or a Struct. */
            if (is_same && path.mask != NULL &&
                (names.count > 1 || names.has_struct)) {
                path.mask->is_at_any_depth = true;
            }
            if (!is_same || !names.is_field) {
                paths->items[kept++] = path;
            }
        }
        paths->count = kept;
    }
}

static bool paths_is_in_record(const struct look_paths *paths,
                               const struct look_path *path,
                               const struct record *record,
                               const struct json_marks *marks)
{
    const struct condition_reader nobody = {0};
    struct str json = record->value;

    if (path->is_unknown) {
        return false;
    }
    if (registry_has_prefix(json)) {
        json = str_sub(json.ptr + REGISTRY_PREFIX_BYTES,
                       json.len - REGISTRY_PREFIX_BYTES);
    }
    return path->mask != NULL
               ? mask_search_value(path->mask, json, paths->masks->arena)
               : where_matches_decoded(&path->test, record, marks, &nobody);
}

void plan_paths_find(struct look_paths *paths, const struct decoder *decoder,
                     const struct batch_header *header, struct str payload)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, header, payload);
    while (paths->count + paths->masks->rules.count > 0 &&
           record_iter_next(&iter, &record)) {
        struct arena arena = {0};
        struct decoder_found found =
            decoder_identify(decoder, &record, SCHEMA_VALUE, &arena);
        bool is_binary =
            found.schema != NULL && found.schema->type != REGISTRY_JSON;
        struct json_marks marks = {0};
        size_t kept = 0;
        struct why why;

        paths_find_in_schema(paths, decoder, found.bytes);
        if (is_binary) { /* a value that does not fit keeps its bytes */
            (void)!decoder_json_marked(found.schema, found.bytes, &arena,
                                       &record.value, &marks, &why);
        }
        for (size_t i = 0; i < paths->count; i++) {
            const struct look_path *at = &paths->items[i];

            if (!paths_is_in_record(paths, at, &record, &marks)) {
                paths->items[kept++] = *at;
            }
        }
        paths->count = kept;
        arena_reset(&arena);
    }
}

static bool paths_has_word(struct str text, struct str word)
{
    for (size_t begin = 0, end = 0; end < text.len; end++) {
        if (!isalnum((unsigned char)text.ptr[end]) && text.ptr[end] != '_') {
            if (str_eq(str_sub(text.ptr + begin, end - begin), word)) {
                return true;
            }
            begin = end + 1;
        }
    }
    return false;
}

/* Whether a name in the path is new in a planned version of a schema. No stored
 * record can have it yet. */
static bool paths_is_planned(const struct plan_look *look, struct str path,
                             struct arena *arena)
{
    const struct registry *registry = look->state.registry;
    const char *names = arena_printf(arena, ".%.*s", STR_ARG(path)).ptr;

    for (size_t i = 0; i < look->settings->subject_count; i++) {
        const struct settings_subject *wanted = &look->settings->subjects[i];
        const struct registry_version *latest =
            subjects_latest(registry, wanted->name, false);
        const struct registry_schema *now =
            latest == NULL ? NULL
                           : registry_find_schema(registry, latest->schema_id);

        for (const char *at = names; now && at; at = strchr(at + 1, '.')) {
            struct str name = str_sub(at + 1, strcspn(at + 1, "."));

            if (paths_has_word(wanted->schema, name) &&
                !paths_has_word(now->text, name)) {
                return true;
            }
        }
    }
    return false;
}

static void paths_refuse_mask(const struct look_path *at, int32_t records,
                              struct plan_item *item, struct arena *arena)
{
    struct str near = value_escape(arena, at->mask->near);

    item->kind = PLAN_ERROR;
    item->why = arena_printf(
        arena,
        "%s names \"%.*s\", which is in 0 of the last %d record%s, while "
        "\"%s\" would stay readable: write that path too or instead; if that "
        "field may be read, add --allow-reveal",
        at->owner, STR_ARG(at->name), records, records == 1 ? "" : "s",
        near.ptr);
}

void plan_paths_warn(const struct look_paths *paths, int32_t records,
                     struct plan_item *item, struct arena *arena)
{
    for (size_t i = 0; records > 0 && i < paths->count; i++) {
        const struct look_path *at = &paths->items[i];
        const char *plural = records == 1 ? "" : "s";

        if (paths_is_planned(paths->look, at->name, arena)) {
            continue;
        }
        if (at->mask != NULL && !str_is_null(at->mask->near) &&
            !paths->look->allow_reveal) {
            paths_refuse_mask(at, records, item, arena);
        } else if (at->kind == NULL) {
            plan_warn(arena, item,
                      arena_printf(arena,
                                   "%s names \"%.*s\", which is in 0 of the "
                                   "last %d record%s: check the spelling",
                                   at->owner, STR_ARG(at->name), records,
                                   plural));
        } else if (i == 0 || !str_eq(at[-1].name, at->name)) {
            plan_warn(
                arena, item,
                arena_printf(arena,
                             "the range of \"%.*s\" needs %s, but the field "
                             "has another type in the last %d record%s: "
                             "`tidemark consume --decode` shows its form",
                             STR_ARG(at->name), at->kind, records, plural));
        }
    }
}

bool plan_paths_is_in_source(const struct look_plugin *plugin, struct str text)
{
    const struct plugin_file *files;
    int32_t count = plugin_program_files(plugin->program, &files);
    struct lexer lexer;

    for (int32_t i = 0; i < count; i++) {
        lexer_init(&lexer, files[i].text);
        for (lexer_next(&lexer); lexer.kind != LEXER_END; lexer_next(&lexer)) {
            if ((lexer.kind == LEXER_NAME ||
                 (lexer.kind == LEXER_TEXT && !lexer.escaped)) &&
                str_eq(lexer.text, text)) {
                return true;
            }
        }
    }
    return false;
}

bool plan_paths_is_option(const struct look_plugin *plugin, struct str path,
                          struct arena *arena)
{
    struct str list = JSON_PRINT(arena, JSON_TEXT("", path));
    struct str quoted =
        str_sub(list.ptr + strlen("{\"\":"), list.len - strlen("{\"\":}"));

    return plugin->options.len > 0 &&
           memmem(plugin->options.ptr, plugin->options.len, quoted.ptr,
                  quoted.len) != NULL;
}

/* A path that the plugin's files or options do not spell out may be made from a
 * record's data. Fields that options name are often optional, as in a JSON
 * Schema. */
bool plan_paths_is_missed(const struct look_plugin *plugin,
                          const struct asked_path *at, struct arena *arena)
{
    return !asked_is_found(&plugin->asked, at) && at->misses > 0 &&
           !paths_is_planned(plugin->look, at->path, arena) &&
           (plan_paths_is_option(plugin, at->path, arena)
                ? !at->is_field
                : plan_paths_is_in_source(plugin, at->path));
}

static const char *paths_find_remedy(const struct look_plugin *plugin,
                                     struct str path)
{
    if (strncmp(path.ptr, "value.", strlen("value.")) == 0) {
        return "its paths begin inside the value, so remove \"value.\"";
    }
    /* `join` takes one path for both sources, or one for each. */
    return plugin_program_manifest(plugin->program)->nests_sources &&
                   plugin->asked.count > 1
               ? "check the spelling, and that the paths have the order of "
                 "`from`"
               : "check the spelling";
}

void plan_paths_warn_of_plugin(const struct look_plugin *plugin,
                               int32_t records, struct plan_item *item,
                               struct arena *arena)
{
    if (records > 0 && plugin->look->watch_paths != NULL) {
        plugin->look->watch_paths(plugin->look->watch_arg, plugin, records);
        return;
    }
    if (!str_is_null(plugin->asked.warning)) {
        plan_warn(arena, item, arena_str(arena, plugin->asked.warning));
    }
    for (size_t i = 0; records > 0 && i < plugin->asked.count; i++) {
        const struct asked_path *at = &plugin->asked.items[i];
        int32_t count = MIN(at->misses, records);

        if (!plan_paths_is_missed(plugin, at, arena)) {
            continue;
        }
        plan_warn(
            arena, item,
            arena_printf(
                arena,
                "%.*s reads \"%s\", which is in 0 of the %s%d record%s%s: %s",
                STR_ARG(plugin_program_manifest(plugin->program)->name),
                at->path.ptr, count == records ? "last " : "", count,
                count == 1 ? "" : "s",
                count == records ? "" : " that it searched",
                paths_find_remedy(plugin, at->path)));
    }
}
