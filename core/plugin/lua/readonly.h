/* readonly.h - tables of the host that no script can change. Only for files
 * that use Lua. */
#ifndef SCRIPT_READONLY_H
#define SCRIPT_READONLY_H

#include <lua.h>

/* Puts an empty table that shows the one at the top in its place. Assigning to
 * it, and reading a name that it does not have, raise an error that begins with
 * name and suggests the nearest. MAY_LJMP. */
void readonly_wrap(lua_State *lua, const char *name);
/* For functions that write without asking metatables, such as rawset(): raises
 * where the table at index is one of the host's. MAY_LJMP. */
void readonly_refuse(lua_State *lua, int index);

#endif
