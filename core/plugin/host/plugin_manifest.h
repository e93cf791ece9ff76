/* plugin_manifest.h - what a plugin says about itself. Only for files of
 * plugin/host/. */
#ifndef PLUGIN_PLUGIN_MANIFEST_H
#define PLUGIN_PLUGIN_MANIFEST_H

#include "plugin/host/options.h"
#include "plugin/tm/tm.h"

/* A key of the table that a plugin's file returns. */
struct manifest_key {
    const char *name;
    const char *type;       /* of Lua; NULL: several */
    const char *annotation; /* the type for editors (types.c) */
    const char *sentence;
    enum plugin_kind kind; /* the kind of plugin that may have it */
};

/* Up to one without a name. */
extern const struct manifest_key manifest_keys[];

/* Reads the table or function at the top, which the file returned, and adds a
 * complaint for each thing that is wrong. options: with complaints, arena,
 * fields and file; gets the plugin's name. needs: of enum tm_need. MAY_LJMP. */
void plugin_manifest_read(lua_State *lua, struct options *options,
                          struct plugin_manifest *out, unsigned *needs);

/* Complains unless a plan can rely on the `hides` of the plugin at the top: see
 * traits_core.h. MAY_LJMP. */
void plugin_manifest_check_hides(lua_State *lua, struct options *options,
                                 const struct plugin_spec *spec,
                                 struct plugin_manifest *manifest);

/* Sets out->hooks from the table at the top, and complains if a plugin of its
 * kind needs more. MAY_LJMP. */
void plugin_manifest_read_hooks(lua_State *lua, struct options *options,
                                struct plugin_manifest *out);

#endif
