/* plan_fields.c - checks the paths of an item against the subject TOPIC-value.
 * It stands in for plan_paths.c while the topic has no records. It also finds
 * paths that end at a wrapper of Protobuf where one value is needed. */
#include "config/trial/plan_look_private.h"

#include "base/args.h"
#include "config/plan/plan_private.h"
#include "config/trial/plan_zeros.h"
#include "config/trial/script_paths.h"
#include "plugin/format/schema_fields.h"
#include "plugin/view/topic_view_core.h"

enum { FIELDS_DEPTH_MAX = 16, FIELDS_VERSIONS_MAX = 32 };

struct fields_check {
    const struct registry *registry;
    struct str subject;
    struct plan_item *item;
    struct arena *arena;
};

/* Whether the schema may have the path. Otherwise the guess gets the name that
 * it lacks, and the names beside it. */
static bool fields_may_have(const struct registry_schema *schema,
                            struct str path, struct args_guess *guess,
                            struct arena *arena)
{
    struct str names[FIELDS_DEPTH_MAX];

    for (size_t depth = 0; !str_is_null(path) && depth < FIELDS_DEPTH_MAX;
         depth++) {
        struct schema_fields fields =
            schema_fields_at(schema, names, depth, arena);

        names[depth] = format_path_next(&path);
        if (fields.count > 0 && !schema_fields_has(fields, names[depth])) {
            *guess = (struct args_guess){.typed = names[depth]};
            for (size_t i = 0; i < fields.count; i++) {
                args_guess(guess, fields.names[i], fields.names[i]);
            }
            return false;
        }
    }
    return true;
}

/* Warns of a path that none of the latest versions has. Unless `is_sure`, it
 * needs a similar name: a JSON Schema may allow others, and a script's text may
 * not be a path. */
static void fields_check_path(const struct fields_check *check,
                              const char *owner, struct str path, bool is_sure)
{
    const struct registry_version end = {.subject = check->subject,
                                         .version = INT32_MAX};
    int32_t place = registry_seek(check->registry, REGISTRY_VERSIONS, &end);
    const struct registry_version *at;
    struct args_guess newest = {0};
    struct arena scratch = {0};
    bool may_exist = false;

    for (int i = 1;
         !may_exist && i <= FIELDS_VERSIONS_MAX &&
         (at = registry_at(check->registry, REGISTRY_VERSIONS, place - i)) &&
         str_eq(at->subject, check->subject);
         i++) {
        const struct registry_schema *schema =
            registry_find_schema(check->registry, at->schema_id);
        struct args_guess guess = {0};

        may_exist =
            schema == NULL || fields_may_have(schema, path, &guess, &scratch);
        newest = i == 1 ? guess : newest;
    }
    if (!may_exist && (is_sure || newest.nearest.len > 0)) {
        const char *remedy =
            newest.nearest.len == 0
                ? "check the spelling"
                : arena_printf(&scratch, "did you mean \"%s\"?",
                               newest.nearest.ptr)
                      .ptr;

        plan_warn(check->arena, check->item,
                  arena_printf(check->arena,
                               "%s names \"%.*s\", but %s has no field "
                               "\"%.*s\" there: %s",
                               owner, STR_ARG(path), check->subject.ptr,
                               STR_ARG(newest.typed), remedy));
    }
    arena_reset(&scratch);
}

static void fields_check_view(const struct fields_check *check,
                              const struct topic_view *view)
{
    for (size_t i = 0; i < view->where.count; i++) {
        if (view->where.conditions[i].place == CONDITION_JSON) {
            fields_check_path(check, "where", view->where.conditions[i].name,
                              false);
        }
    }
    for (size_t i = 0; i < view->select.count; i++) {
        fields_check_path(check, "select", view->select.paths[i], false);
    }
}

/* In Avro and Protobuf, a mask also knows aliases and the names of oneofs. */
static void fields_check_masks(const struct fields_check *check)
{
    struct zeros_rules rules = plan_zeros_rules_of(check->item, check->arena);

    for (size_t i = 0; i < rules.count; i++) {
        const struct zeros_rule *at = &rules.items[i];
        struct mask_names names = plan_zeros_find(
            check->registry, check->subject, &at->rule, check->arena);

        if (names.count == 0 || names.is_unknown) {
            fields_check_path(check, at->plugin.ptr, at->rule.path,
                              names.is_unknown);
        }
    }
}

static void fields_check_partitioner(const struct fields_check *check,
                                     const struct settings_plugin *plugin)
{
    struct script_paths paths =
        script_paths_of(plugin, SCRIPT_VALUE, check->arena);

    for (size_t i = 0; i < paths.count; i++) {
        fields_check_path(check, plugin->spec.plugin.ptr, paths.items[i],
                          false);
    }
}

void plan_fields_check(const struct plan_look *look, struct plan_item *item,
                       struct arena *arena)
{
    const struct fields_check check = {
        .registry = look->registry,
        .subject = arena_printf(arena, "%.*s-value",
                                STR_ARG(plan_item_stored_topic(item))),
        .item = item,
        .arena = arena};

    if (subjects_latest(check.registry, check.subject, false) == NULL) {
        return;
    }
    if (plan_item_is_partitioner(item)) {
        fields_check_partitioner(&check, item->topic.partitioner.wanted);
        return;
    }
    if (item->kind == PLAN_VIEW) {
        fields_check_view(&check, item->view.wanted->view);
    }
    fields_check_masks(&check);
}

/* --- wrappers --- */

const struct logical_type *
plan_fields_find_wrapper(const struct plan_look *look, struct str topic,
                         struct str path, struct arena *arena)
{
    const struct registry_version *latest = subjects_latest(
        look->registry, arena_printf(arena, "%.*s-value", STR_ARG(topic)),
        false);
    const struct registry_schema *schema =
        latest == NULL
            ? NULL
            : registry_find_schema(look->registry, latest->schema_id);

    return schema == NULL ? NULL : schema_fields_find_wrapper(schema, path);
}

static void fields_check_wrapped_tests(const struct plan_look *look,
                                       struct plan_item *item,
                                       struct arena *arena)
{
    const struct where *where = &item->view.wanted->view->where;

    for (size_t i = 0; i < where->count; i++) {
        const struct condition *c = &where->conditions[i];
        bool tests_value =
            c->values_count > 0 || !str_is_null(c->min.text) ||
            !str_is_null(c->max.text) || !str_is_null(c->prefix) ||
            !str_is_null(c->contains) || c->must_be_user || c->must_be_role;
        const struct logical_type *type =
            c->place == CONDITION_JSON && tests_value
                ? plan_fields_find_wrapper(look, item->view.source, c->name,
                                           arena)
                : NULL;

        if (type != NULL) {
            plan_warn(
                arena, item,
                arena_printf(arena, "where matches no record: %s",
                             logical_advise_path(type, c->field, arena).ptr));
        }
    }
}

/* Returns whether it has warned. */
static bool fields_check_wrapped_option(const struct plan_look *look,
                                        const struct settings_plugin *plugin,
                                        struct str topic,
                                        struct plan_item *item,
                                        struct arena *arena)
{
    const char *option = traits_find_scalar_option(plugin->spec.plugin);
    const struct logical_type *type = NULL;
    struct jsonscan_value path;

    if (option != NULL &&
        plan_option_find(plugin->spec.options, str_of(option), &path) &&
        path.kind == JSONSCAN_TEXT) {
        type = plan_fields_find_wrapper(look, topic, path.text, arena);
    }
    /* A partitioner hashes the bytes of a Date. */
    if (type == NULL ||
        (type->kind == LOGICAL_DATE && plan_item_is_partitioner(item))) {
        return false;
    }
    plan_warn(arena, item,
              arena_printf(arena,
                           "the option %s of %.*s needs one value, but %s",
                           option, STR_ARG(plugin->spec.plugin),
                           logical_advise_path(type, path.text, arena).ptr));
    return true;
}

void plan_fields_check_wrappers(const struct plan_look *look,
                                struct plan_item *item, struct arena *arena)
{
    const struct settings_plugin *partitioner = item->topic.partitioner.wanted;
    const struct settings_pipeline *wanted = item->pipeline.wanted;
    bool is_done = item->kind != PLAN_PIPELINE || wanted->processor == NULL ||
                   wanted->processor->count == 0;

    if (item->kind == PLAN_VIEW) {
        fields_check_wrapped_tests(look, item, arena);
    }
    if (plan_item_is_partitioner(item) && partitioner != NULL) {
        (void)fields_check_wrapped_option(look, partitioner, item->name, item,
                                          arena);
    }
    for (int32_t i = 0; !is_done && i < wanted->pipeline->sources_count; i++) {
        is_done = fields_check_wrapped_option(look, wanted->processor->items,
                                              wanted->pipeline->sources[i],
                                              item, arena);
    }
}
