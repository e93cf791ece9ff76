/* origins.h - keeps plugin/format/json_origins.h beside decoded tables, for
 * tm.schema.encode. Scripts cannot see it, and a copy of a table lacks it. Only
 * for files that use Lua. MAY_LJMP, all of them. */
#ifndef TM_ORIGINS_H
#define TM_ORIGINS_H

#include "plugin/format/datum_core.h"
#include "plugin/tm/tm.h"

/* For the value at the top, which was just decoded from this path of the JSON.
 */
void origins_keep(lua_State *lua, const struct json_origins *origins,
                  struct str json, struct str path);
/* Adds the origins of the table at the top to its datum. */
void origins_restore(lua_State *lua, struct datum *datum);
/* Whether the script has read NaN or an infinity for the current record. */
bool origins_has_read_number(lua_State *lua);

#endif
