/* tm_schema_encode.h - tm.schema.encode. Only for files that use Lua. */
#ifndef TM_TM_SCHEMA_ENCODE_H
#define TM_TM_SCHEMA_ENCODE_H

#include "plugin/tm/tm.h"

/* The key in Lua's registry of a function that plugin/host/validator.c
 * provides. It takes a JSON Schema (a light userdata of struct registry_schema)
 * and a JSON text, and returns nil or the reason why the text does not fit. */
#define TM_SCHEMA_VALIDATOR "tm.schema.validator"

int tm_schema_encode(lua_State *lua);

/* schema_cache_load_detailed() with the plugin's time for setup. MAY_LJMP. */
void tm_schema_load_detailed(lua_State *lua, const struct registry *registry,
                             const struct registry_schema *schema);
/* Checks a text against a JSON Schema. Errors: ERR_INVALID. MAY_LJMP. */
MUST_USE enum err tm_schema_validate(lua_State *lua,
                                     const struct registry_schema *schema,
                                     struct str json, struct why *why);

#endif
