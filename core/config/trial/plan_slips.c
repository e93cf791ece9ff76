/* plan_slips.c - mistakes that no trial finds, because the topic may be empty:
 * a retention without its unit, and a check of schemas that nobody registers.
 */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_private.h"
#include "config/settings/settings_schemas.h"
#include "plugin/host/names.h"
#include "plugin/host/plugin_globals.h"

static void slips_check_retention(struct plan_item *item, struct arena *arena)
{
    enum { LIKELY_MS_MIN = 1000 };
    const struct settings_config *config = settings_find_config(
        &item->topic.wanted->configs, STR_LIT("retention.ms"));
    int64_t ms;

    if (config != NULL && str_to_i64(str_of(config->value), &ms) && ms > 0 &&
        ms < LIKELY_MS_MIN) {
        plan_warn(
            arena, item,
            arena_printf(arena,
                         "retention.ms = %d keeps records for less than a "
                         "second: write a longer time with its unit, such as "
                         "\"%dd\"",
                         (int)ms, (int)ms));
    }
}

bool plan_slips_uses(const struct settings_plugin *plugin, const char *function)
{
    struct arena arena = {0};
    bool uses = false;

    for (int32_t i = 0; i < plugin->spec.files_count && !uses; i++) {
        for (const struct names_use *use = names_list_uses(
                 &arena, plugin->files[i].text, plugin_globals_names, true);
             use != NULL; use = use->next) {
            uses |= str_eq(use->path, str_of(function));
        }
    }
    arena_reset(&arena);
    return uses;
}

bool plan_slips_checks_schemas(const struct settings_plugin *plugin)
{
    return plan_slips_uses(plugin, "tm.schema.of") &&
           plan_slips_uses(plugin, "tm.reject");
}

static bool slips_is_declared(const struct plan_look *look, struct str name)
{
    for (size_t i = 0; i < look->settings->subject_count; i++) {
        const struct settings_subject *at = &look->settings->subjects[i];

        if (str_eq(at->name, name) && !str_is_null(at->schema)) {
            return true;
        }
    }
    return false;
}

static bool slips_has_subject(const struct plan_look *look, struct str name)
{
    return name.len > 0 &&
           (slips_is_declared(look, name) ||
            subjects_latest(look->state.registry, name, false) != NULL);
}

static bool slips_names_subject(const struct plan_look *look,
                                const struct jsontree *option)
{
    bool names = slips_has_subject(look, option->text);

    for (const struct jsontree *at = option->first; at != NULL; at = at->next) {
        names |= slips_names_subject(look, at);
    }
    return names;
}

/* With a listener, the first producer registers the subject. */
static void slips_check_subject(const struct plan_look *look,
                                const struct settings_plugin *plugin,
                                struct plan_item *item, struct arena *arena)
{
    struct str subject = arena_printf(arena, "%.*s-value", STR_ARG(item->name));
    bool is_served = slips_has_subject(look, subject);
    struct arena scratch = {0};
    struct jsontree *options;
    struct why why;

    for (size_t i = 0; i < look->settings->listener_count; i++) {
        is_served |= look->settings->listeners[i].is_registry;
    }
    if (!is_served && plan_slips_checks_schemas(plugin) &&
        !jsontree_parse(plugin->spec.options, &scratch, &options, &why) &&
        !slips_names_subject(look, options)) {
        plan_warn(
            arena, item,
            arena_printf(arena,
                         "%s checks records against the registry, which has no "
                         "subject for this topic: declare schemas[\"%s\"], or "
                         "a listener with registry = true for its producers",
                         plugin->spec.plugin.ptr, subject.ptr));
    }
    arena_reset(&scratch);
}

void plan_slips_warn(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena)
{
    if (item->kind == PLAN_CREATE) {
        slips_check_retention(item, arena);
    }
    for (int32_t i = 0; item->kind == PLAN_LINEUP && i < item->lineup->count;
         i++) {
        const struct plan_plugin *pair = &item->chain[i];

        if (!pair->is_same &&
            (pair->wanted->spec.flags & ATTACHMENT_HAS_ON_PRODUCE) != 0) {
            slips_check_subject(look, pair->wanted, item, arena);
        }
    }
}
