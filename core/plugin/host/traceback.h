/* traceback.h - names the plugin's line in the errors of its libraries. Only
 * for files of plugin/host/. */
#ifndef PLUGIN_TRACEBACK_H
#define PLUGIN_TRACEBACK_H

#include <lua.h>

/* For a message handler. If the error at the top was raised outside of the
 * plugin's own file, adds " (called from FILE:LINE)" to it.
 *
 * entry: the function that the host called, or NULL. Its first line stands in
 * for a caller that a tail call has removed from the stack. It also says "JSON
 * null" where Lua says "userdata". MAY_LJMP. */
void traceback_extend(lua_State *lua, const char *file, const lua_Debug *entry);

#endif
