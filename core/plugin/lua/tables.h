/* tables.h - Lua's library "table" with an end. Only for files that use Lua.
 *
 * Lua's own functions loop in C, where nothing interrupts them, as often as a
 * table's __len or a sort's comparator wants. These look at the deadline and
 * at the table itself: metamethods are not asked. table.sort is stable, takes
 * n log n steps whatever the comparator says, and leaves the table as it was
 * when that fails. */
#ifndef SCRIPT_TABLES_H
#define SCRIPT_TABLES_H

#include <lua.h>

/* Pushes the library. MAY_LJMP. */
void tables_open(lua_State *lua);

#endif
