/* tm_modules.h - lists the modules of "tm" and builds its Lua table. */
#ifndef TM_TM_MODULES_H
#define TM_TM_MODULES_H

#include "plugin/tm/tm.h"

extern const struct tm_module *const tm_modules[]; /* up to NULL */

/* Pushes the table tm. MAY_LJMP. */
void tm_open(lua_State *lua);

#endif
