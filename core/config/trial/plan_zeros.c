/* plan_zeros.c - see plan_zeros.h. */
#include "config/trial/plan_zeros.h"

#include "base/array.h"
#include "base/jsontree.h"
#include "plugin/format/schema_cache.h"

enum {
    ZEROS_NAMES_SHOWN = 8, /* for one path in one schema */
    ZEROS_MESSAGES_MAX = 32,
};

void plan_zeros_add_rules(struct zeros_rules *rules,
                          const struct settings_plugin *plugin,
                          struct arena *arena)
{
    struct traits traits = settings_traits(plugin);
    struct jsontree *options;
    struct why why;

    if (!traits.rewrites || plugin->spec.options.len == 0 ||
        jsontree_parse(plugin->spec.options, arena, &options, &why)) {
        return;
    }
    for (int32_t i = 0; i < traits.options_count; i++) {
        const char *name = arena_str(arena, traits.options[i]).ptr;
        struct str text = strcmp(name, "remove") == 0 ? STR_NULL : STR_LIT("*");

        for (const struct jsontree *at = jsontree_member(options, name)->first;
             at != NULL && at->kind == JSONTREE_TEXT; at = at->next) {
            *ARRAY_PUSH_LEAN(arena, rules->items, rules->count) =
                (struct zeros_rule){plugin->spec.plugin, {at->text, text}};
        }
    }
}

struct zeros_rules plan_zeros_rules_of(const struct plan_item *item,
                                       struct arena *arena)
{
    struct zeros_rules rules = {0};

    for (size_t i = 0; i < item->chain_count; i++) {
        if (item->chain[i].wanted != NULL && !item->chain[i].is_same) {
            plan_zeros_add_rules(&rules, item->chain[i].wanted, arena);
        }
    }
    return rules;
}

/* The name of a top-level message, in the arena; null: there is none. */
static struct str zeros_message_at(const struct registry_schema *schema,
                                   size_t index, struct arena *arena)
{
    const struct protobuf_scope *file = &schema_cache_load(schema)->protobuf;

    return index < file->count ? arena_str(arena, file->messages[index]->name)
                               : STR_NULL;
}

struct mask_names plan_zeros_find(const struct registry *registry,
                                  struct str subject,
                                  const struct mask_rule *rule,
                                  struct arena *arena)
{
    const struct registry_version *latest =
        subjects_latest(registry, subject, false);
    struct mask_target target = {
        .registry = registry,
        .schema = latest == NULL
                      ? NULL
                      : registry_find_schema(registry, latest->schema_id)};
    struct mask_names names;
    struct why why;

    if (target.schema == NULL || target.schema->type == REGISTRY_JSON) {
        return (struct mask_names){0};
    }
    for (size_t next = 1; next <= ZEROS_MESSAGES_MAX; next++) {
        if (mask_names_find(&target, rule, arena, &names, &why)) {
            break;
        }
        target.message = zeros_message_at(target.schema, next, arena);
        if (!names.is_unknown || str_is_null(target.message)) {
            return names;
        }
    }
    return (struct mask_names){0};
}

static void zeros_append(struct str *text, struct str remark,
                         struct arena *arena)
{
    if (text->len == 0) {
        *text = arena_str(arena, remark);
    } else if (strstr(text->ptr, remark.ptr) == NULL) {
        *text = arena_printf(arena, "%s; %s", text->ptr, remark.ptr);
    }
}

void plan_zeros_tell(const struct zeros_rule *rule, struct mask_names names,
                     struct str *text, struct arena *arena)
{
    struct arena scratch = {0};

    for (size_t i = 1; i < names.count && i <= ZEROS_NAMES_SHOWN; i++) {
        zeros_append(
            text,
            arena_printf(&scratch,
                         "%.*s also hides \"%.*s\" under the name \"%.*s\"",
                         STR_ARG(rule->plugin), STR_ARG(rule->rule.path),
                         STR_ARG(names.paths[i])),
            arena);
    }
    if (!str_is_null(names.zero)) {
        zeros_append(
            text,
            arena_printf(&scratch,
                         "\"%.*s\" cannot be null, so %.*s makes it %s",
                         STR_ARG(rule->rule.path), STR_ARG(rule->plugin),
                         names.zero.ptr),
            arena);
    }
    arena_reset(&scratch);
}

void plan_zeros_look(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena)
{
    struct zeros_rules rules = plan_zeros_rules_of(item, arena);
    struct str topic = plan_item_stored_topic(item);

    if (rules.count > 0 && !str_is_null(topic_name_without_dlq(topic))) {
        topic = topic_name_without_dlq(topic);
    }
    for (size_t i = 0; i < rules.count; i++) {
        struct str subject = arena_printf(arena, "%.*s-value", STR_ARG(topic));

        plan_zeros_tell(&rules.items[i],
                        plan_zeros_find(look->registry, subject,
                                        &rules.items[i].rule, arena),
                        &item->masking, arena);
    }
}
