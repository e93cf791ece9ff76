/* plugin_load.h - from source files to the function that is asked. Only for
 * files of plugin/host/. */
#ifndef PLUGIN_PLUGIN_LOAD_H
#define PLUGIN_PLUGIN_LOAD_H

#include "plugin/host/plugin_manifest.h"

enum { PLUGIN_SOURCE_BYTES_MAX = 256 << 10 };

struct plugin_load {
    const struct plugin_spec *spec;   /* must live as long as the state */
    const struct names_field *fields; /* of the first file */
    struct complaints complaints;     /* out: what is wrong, with file, line */
    struct arena *arena;              /* for the manifest */
    struct plugin_manifest manifest;  /* out */
    unsigned needs;                   /* out: of enum tm_need */
    struct tm_host *host;
    bool is_silent;      /* tm.log writes nothing */
    bool checks_samples; /* of a codec; once for a program is enough */
    bool lacked_memory;  /* out: it failed, and Lua was refused memory */
};

/* Compiles all files and looks at their names. Errors: ERR_INVALID, ERR_LIMIT:
 * why, or complaints, say what is wrong. */
MUST_USE enum err plugin_load_check(struct plugin_load *load, struct why *why);

/* Makes a complaint of a message that is none yet. Its place is the one that it
 * names, or the plugin's file. */
void plugin_load_complain(struct plugin_load *load, const struct why *why);

/* Makes the globals; require() knows the files of spec but the first. spec must
 * live as long as the state. MAY_LJMP. */
void plugin_load_globals(lua_State *lua, const struct plugin_spec *spec);

/* Makes the globals, runs the file, checks the options and calls init(). Pushes
 * each hook, then close(); nil for those that are missing. Raises where there
 * are complaints. MAY_LJMP. */
void plugin_load_run(lua_State *lua, struct plugin_load *load);

#endif
