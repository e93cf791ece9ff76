/* export_secrets.c - finds the secrets that an export would print.
 *
 * Only a plugin knows which of its options are secrets, so each source that
 * can declare one is loaded once. */
#include "tools/plan/export.h"

#include "base/map.h"
#include "config/settings/settings_stored.h"

struct secrets {
    struct export *export;
    struct map described; /* the address of a source to its settings_plugin */
    struct export_secret **end; /* of the list */
};

static bool secrets_may_be_declared(const struct plugin_source *source)
{
    for (int32_t i = 0; i < source->files_count; i++) {
        struct str text = source->files[i].text;

        if (memmem(text.ptr, text.len, "secret", strlen("secret")) != NULL) {
            return true;
        }
    }
    return false;
}

/* NULL: the plugin does not load here. */
static const struct settings_plugin *
secrets_describe(struct secrets *secrets, struct str topic,
                 const struct attachment *attached)
{
    struct export *export = secrets->export;
    const struct plugin_source *source = plugin_sources_find(
        export->state->plugins, attached->plugin, attached->generation);
    size_t memory_bytes =
        export->plugin_memory_bytes > 0
            ? (size_t) export->plugin_memory_bytes
            : plugin_kind_limits(PLUGIN_PARTITIONER).memory_bytes;
    uintptr_t address = (uintptr_t)source;
    struct str id = str_sub(&address, sizeof(address));
    struct settings_plugin *plugin = map_find(&secrets->described, id);

    if (plugin != NULL) {
        return plugin;
    }
    plugin = ARENA_NEW(&export->arena, struct settings_plugin);
    *plugin = settings_stored_plugin(attached, source, &export->arena);
    if (secrets_may_be_declared(source) &&
        settings_stored_describe(
            plugin,
            topics_resolve(&export->state->topics,
                           topics_find(&export->state->topics, topic)),
            memory_bytes, &export->arena, NULL) != ERR_NONE) {
        return NULL;
    }
    (void)map_put(&secrets->described, id, plugin);
    return plugin;
}

/* attached: may be NULL. */
static void secrets_check(struct secrets *secrets, struct str topic,
                          const struct attachment *attached)
{
    const struct settings_plugin *described;
    struct settings_plugin plugin;
    struct str option = STR_NULL;

    if (attached == NULL || str_is_null(attached->plugin)) {
        return;
    }
    plugin = (struct settings_plugin){.spec = attachment_spec_of(attached)};
    if (str_eq(plugin.spec.options, STR_LIT("{}"))) {
        return;
    }
    described = secrets_describe(secrets, topic, attached);
    if (described != NULL) {
        plugin.secrets = described->secrets;
        plugin.secrets_count = described->secrets_count;
        option = settings_find_plain_secret(&plugin);
    }
    if (described == NULL || !str_is_null(option)) {
        *secrets->end =
            ARENA_NEW(&secrets->export->arena, struct export_secret);
        **secrets->end = (struct export_secret){
            .topic = topic, .plugin = attached->plugin, .option = option};
        secrets->end = &(*secrets->end)->next;
    }
}

static void secrets_check_lineup(struct secrets *secrets, struct str topic,
                                 const struct lineup *lineup)
{
    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        secrets_check(secrets, topic, &lineup->items[i]);
    }
}

void export_find_secrets(struct export *export)
{
    struct secrets secrets = {.export = export, .end = &export->secrets};

    for (size_t i = 0; i < export->count; i++) {
        const struct export_topic *topic = &export->topics[i];

        secrets_check(&secrets, topic->name, topic->partitioner);
        secrets_check(&secrets, topic->name, topic->shadow);
        secrets_check_lineup(&secrets, topic->name, topic->serializers);
    }
    secrets_check_lineup(&secrets, STR_LIT(""), export_assignors(export));
    map_fini(&secrets.described);
}
