/* settings_sources.c - plugins whose source is in the config.
 *
 *   plugins = { sources = {
 *     short = [[ return function(key, all) ... end ]],
 *     ["mine@3"] = { [[ local geo = require "lib.geo" ... ]],
 *                    ["lib.geo"] = [[ ... ]] } } }
 *
 * Topics may run different versions of one plugin. A number after "@" tells
 * their keys apart, and is not a part of the plugin's name. */
#include "config/settings/settings_take.h"

#include <ctype.h>

#define SOURCES_PATH "plugins.sources"

struct str settings_source_name(struct str key)
{
    size_t end = key.len;

    while (end > 0 && isdigit((unsigned char)key.ptr[end - 1])) {
        end--;
    }
    return end > 0 && end < key.len && key.ptr[end - 1] == '@'
               ? str_sub(key.ptr, end - 1)
               : key;
}

/* A plugin that was written with inline() keeps the name that it got then. */
static bool sources_is_key(struct str key, struct arena *arena)
{
    return plugin_files_is_name(settings_source_name(key)) ||
           (strncmp(key.ptr, "inline:", strlen("inline:")) == 0 &&
            str_eq(key, value_escape(arena, key)));
}

static bool sources_is_entry(const struct value *entry, struct arena *arena)
{
    if (!value_is_table(entry)) {
        return entry->kind == VALUE_TEXT;
    }
    for (size_t i = 0; i < entry->table.count; i++) {
        struct str key = entry->table.keys[i];

        if (entry->table.items[i].kind != VALUE_TEXT ||
            (i == 0 ? !str_eq(key, STR_LIT("1"))
                    : str_is_null(plugin_files_path_of(arena, key)))) {
            return false;
        }
    }
    return entry->table.count > 0;
}

static struct str sources_main_text(const struct value *entry)
{
    return value_is_table(entry) ? entry->table.items[0].text : entry->text;
}

/* Somebody may edit the file, and wonder why the plan shows nothing. */
static void sources_check_hidden_file(struct settings_work *work,
                                      struct str key, const struct value *entry)
{
    const struct settings_folders *folders = &work->out->plugins;
    struct plugin_files files;

    /* The last folder has the shipped plugins. */
    if (folders->count > 1 &&
        plugin_files_find(disk_real(), folders->items, folders->count - 1, key,
                          work->complaints.arena, &files,
                          &(struct why){""}) == ERR_NONE &&
        !str_eq(files.items[0].text, sources_main_text(entry))) {
        complaint_add(&work->warnings, entry->place, SOURCES_PATH,
                      "the entry \"%s\" is used instead of the file %s, which "
                      "differs: remove one of them",
                      key.ptr, files.items[0].name.ptr);
    }
}

void settings_check_sources(struct settings_work *work)
{
    const struct setting_given *given = settings_given(work, SOURCES_PATH);
    struct arena *arena = work->complaints.arena;

    if (given->source == SETTING_NOT_GIVEN ||
        !take_is_map(work, given->value, given->path,
                     "{ mine = [[ SOURCE ]] }")) {
        return;
    }
    for (size_t i = 0; i < given->value->table.count; i++) {
        const struct value *entry = &given->value->table.items[i];
        struct str key = given->value->table.keys[i];

        if (!sources_is_key(key, arena)) {
            complaint_add(&work->complaints, entry->place, SOURCES_PATH,
                          "\"%s\" is not the name of a plugin: use letters, "
                          "digits, - and _",
                          key.ptr);
        } else if (!sources_is_entry(entry, arena)) {
            complaint_add(&work->complaints, entry->place, SOURCES_PATH,
                          "%s: expected the source as text, or a table such "
                          "as { [[ SOURCE ]], [\"lib.geo\"] = [[ SOURCE ]] }",
                          key.ptr);
        } else {
            sources_check_hidden_file(work, key, entry);
        }
    }
}

const struct value *settings_find_source(const struct settings_work *work,
                                         struct str key)
{
    const struct setting_given *given = settings_given(work, SOURCES_PATH);

    if (given->source == SETTING_NOT_GIVEN || given->value->kind != VALUE_MAP) {
        return NULL;
    }
    for (size_t i = 0; i < given->value->table.count; i++) {
        if (str_eq(key, given->value->table.keys[i])) {
            return &given->value->table.items[i];
        }
    }
    return NULL;
}

enum err settings_read_source(struct settings_work *work, struct str key,
                              const struct value *entry,
                              struct plugin_files *out, struct why *why)
{
    struct arena *scratch = work->complaints.arena;
    struct arena *arena = &work->out->arena;
    size_t count = value_is_table(entry) ? entry->table.count : 1;
    struct plugin_file *libraries =
        arena_array(scratch, count, sizeof(*libraries));
    struct plugin_folder folder = {.name = SOURCES_PATH, .files = libraries};
    struct plugin_file plugin;

    if (!sources_is_entry(entry, scratch)) {
        return why_set(why, ERR_INVALID,
                       "the entry \"%.*s\" of " SOURCES_PATH " has an error",
                       STR_ARG(key));
    }
    for (size_t i = 1; i < count; i++) {
        libraries[folder.files_count++] = (struct plugin_file){
            .name = plugin_files_path_of(scratch, entry->table.keys[i]),
            .text = entry->table.items[i].text};
    }
    plugin.name = arena_printf(arena, SOURCES_PATH "/%.*s.lua",
                               STR_ARG(settings_source_name(key)));
    plugin.text = arena_str(arena, sources_main_text(entry));
    return plugin_files_of_text(disk_real(), &folder, plugin, arena, out, why);
}
