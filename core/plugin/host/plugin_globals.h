/* plugin_globals.h - what a plugin can reach. Private to plugin/host/. */
#ifndef PLUGIN_PLUGIN_GLOBALS_H
#define PLUGIN_PLUGIN_GLOBALS_H

#include <lua.h>

/* Adds to the globals of a state (sandbox.h) what plugins have beyond config
 * files, and locks the libraries. MAY_LJMP. */
void plugin_globals_open(lua_State *lua);

/* The names of all globals, up to NULL. */
extern const char *const plugin_globals_names[];

#endif
