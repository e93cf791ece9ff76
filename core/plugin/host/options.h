/* options.h - the options of a plugin: what it accepts, and what it gets. Only
 * for files of plugin/host/.
 *
 * The plugin declares a table of options: { type, default, doc, required, min,
 * max, values }. Users give JSON. init() gets each value in one form: a
 * duration in milliseconds, a size in bytes. */
#ifndef PLUGIN_OPTIONS_H
#define PLUGIN_OPTIONS_H

#include "plugin/host/names.h"
#include "plugin/host/plugin.h"
#include "plugin/lua/complaint.h"
#include <lua.h>

struct options {
    struct complaints *complaints;
    struct arena *arena;              /* for what the manifest keeps */
    const struct names_field *fields; /* of the plugin's file */
    const char *file;                 /* its name */
    const char *plugin;               /* "by-region" */
    struct str topic;                 /* for messages; null: unknown */
    int32_t partitions;               /* 0: unknown */
    enum plugin_kind kind;
    bool splits_lists;                 /* as in struct plugin_spec */
    const struct plugin_option *known; /* private from here on */
    size_t count;
    struct value_place place; /* of what is checked now */
};

/* Whether all keys of the table at the top are texts. MAY_LJMP. */
bool options_have_names(lua_State *lua);
/* Checks the declarations at index, a table or nil, and their defaults, and
 * tells them to the manifest. MAY_LJMP. */
void options_declare(lua_State *lua, struct options *options, int index,
                     struct plugin_manifest *manifest);
/* Pushes the options for init(): the values at given, a table, checked and
 * converted, and defaults. index: as before. MAY_LJMP. */
void options_push(lua_State *lua, struct options *options, int index,
                  int given);

#endif
