/* show.h - a Lua value as text for the log. Only for files that use Lua. */
#ifndef TM_SHOW_H
#define TM_SHOW_H

#include <lua.h>

/* Pushes the value at index as tostring() does, but tm.NULL as null, and a
 * table without __tostring in the notation of JSON. Large, deep and cyclic
 * tables are cut. MAY_LJMP. */
void show_push(lua_State *lua, int index);

#endif
