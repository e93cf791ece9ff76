/* tm_schema.h - warnings about registered values. Only for files that use Lua.
 * MAY_LJMP, all of them. */
#ifndef TM_TM_SCHEMA_H
#define TM_TM_SCHEMA_H

#include "plugin/tm/tm.h"

/* Warns in the log and in a plan's trial, with the script's place. The text
 * must have no data of a record. */
void tm_schema_warn(lua_State *lua, const char *text);
/* For readers of JSON: if the bytes are registered Avro or Protobuf, warns,
 * pushes nil and the reason, and returns true. */
bool tm_schema_refuse_binary(lua_State *lua, struct str bytes);

#endif
