/* tm_verdict.h - the values that tm.reject() and its like return. Only for
 * files that use Lua. */
#ifndef TM_TM_VERDICT_H
#define TM_TM_VERDICT_H

#include "base/str.h"
#include "plugin/tm/tm_fate.h"
#include <lua.h>

/* False if the value at index is not a verdict. reason: lives as long as the
 * value. MAY_LJMP. */
bool tm_verdict_read(lua_State *lua, int index, enum chain_fate *fate,
                     struct str *reason);

#endif
