/* plan_errors.c - shows the first error of a trial.
 *
 * An error may quote any part of a record, in any form. So its text is shown
 * only if the caller may read the topic and no mask guards its records.
 * Otherwise the plan shows just the file and the line, or an error of Lua's
 * interpreter. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_private.h"
#include "plugin/view/view_read.h"

/* Every on_fetch() counts, because a plugin need not declare that it hides. */
static bool errors_has_stored_mask(const struct state *state,
                                   const struct topic *topic)
{
    bool hides =
        topic_is_view(topic) && (view_read_topic(topic) == NULL ||
                                 view_read_topic(topic)->select.count > 0);

    for (int32_t i = 0; !hides && i < lineup_count(topic->serializers); i++) {
        const struct attachment *at = &topic->serializers->items[i];
        const struct plugin_source *source =
            plugin_sources_find(state->plugins, at->plugin, at->generation);

        hides = (at->flags & ATTACHMENT_HAS_ON_FETCH) != 0 || source == NULL ||
                traits_of(at->plugin, source->files, source->files_count).hides;
    }
    return hides;
}

static bool errors_has_declared_mask(const struct settings_lineup *lineup)
{
    for (int32_t i = 0; lineup != NULL && i < lineup->count; i++) {
        if ((lineup->items[i].spec.flags & ATTACHMENT_HAS_ON_FETCH) != 0 ||
            settings_traits(&lineup->items[i]).hides) {
            return true;
        }
    }
    return false;
}

/* Whether the topic or one of its views has a mask, before or after the plan.
 * name: null asks about all topics. */
static bool errors_is_masked(const struct plan_look *look, struct str name)
{
    const struct settings *settings = look->settings;
    bool is_any = str_is_null(name);
    bool hides = false;
    struct topic *topic;

    for (size_t at = 0; topics_next(&look->state.topics, &at, &topic);) {
        hides |= (is_any || str_eq(name, topic->name)) &&
                 errors_has_stored_mask(&look->state, topic);
    }
    for (size_t at = 0; topics_next_view(&look->state.topics, &at, &topic);) {
        hides |= (is_any || str_eq(name, topic->view_of)) &&
                 errors_has_stored_mask(&look->state, topic);
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        hides |= (is_any || str_eq(name, str_of(settings->topics[i].name))) &&
                 errors_has_declared_mask(settings->topics[i].serializers);
    }
    for (size_t i = 0; i < settings->view_count; i++) {
        const struct settings_view *at = &settings->views[i];

        hides |= at->serializers != NULL &&
                 (is_any || str_eq(name, at->view->from)) &&
                 (at->view->select.count > 0 ||
                  errors_has_declared_mask(at->serializers));
    }
    return hides;
}

/* Whether the topic holds dead letters, or the output of a pipeline. */
static bool errors_has_copies(const struct plan_look *look,
                              const struct topic *topic)
{
    const struct pipelines *all = look->state.topics.pipelines;
    bool has_copies = topic->settings.takes_dead_letters ||
                      !str_is_null(pipeline_owner_name(topic->name));

    for (int32_t i = 0; i < pipelines_count(all); i++) {
        has_copies |= pipeline_writes(all->items[i], topic->name);
    }
    return has_copies;
}

bool plan_errors_may_quote(const struct plan_look *look,
                           const struct principal *caller,
                           const struct topic *topic)
{
    /* Copies outlive the links that brought them, so any mask counts. */
    return plan_look_may_read(look, caller, topic->name) &&
           !errors_is_masked(
               look, errors_has_copies(look, topic) ? STR_NULL : topic->name);
}

void plan_errors_note(struct look_plugin *plugin, struct str reason)
{
    if (plugin->error.text[0] == '\0' && reason.len > 0) {
        (void)why_set(&plugin->error, ERR_INVALID, "%.*s", STR_ARG(reason));
    }
}

/* A text can pose as a place, so only the plugin's own files count. */
static struct str errors_place(const struct look_plugin *plugin,
                               struct arena *arena)
{
    struct message message = message_split(str_of(plugin->error.text));
    const struct plugin_file *files;
    int32_t count = plugin_program_files(plugin->program, &files);

    for (int32_t i = 0; message.line > 0 && i < count; i++) {
        if (str_eq(message.file, files[i].name)) {
            return arena_printf(arena, "%s:%d", files[i].name.ptr,
                                message.line);
        }
    }
    return files[0].name;
}

struct str plan_errors_text(const struct look_plugin *plugin, bool may_quote,
                            struct arena *arena)
{
    struct str text = str_of(plugin->error.text);

    if (text.len == 0) {
        return STR_NULL;
    }
    if ((!may_quote || plugin->has_secrets) &&
        !str_eq(text, plugin->asked.fault)) {
        text = STR_LIT("its text could quote hidden data, so see `tidemark "
                       "plugin replay`");
    } else if (!str_is_null(message_split(text).file)) {
        return arena_str(arena, text);
    }
    return arena_printf(arena, "%s: %s", errors_place(plugin, arena).ptr,
                        text.ptr);
}

void plan_errors_warn(const struct look_plugin *plugin, bool may_quote,
                      struct plan_item *item, struct arena *arena)
{
    struct str text = plan_errors_text(plugin, may_quote, arena);

    if (!str_is_null(text)) {
        plan_warn(
            arena, item,
            arena_printf(arena,
                         "the first error is %s; correct the plugin or its "
                         "options",
                         text.ptr));
    }
}
