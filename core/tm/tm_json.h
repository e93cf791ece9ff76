/* tm_json.h - what the files of tm.json and tm.msgpack share. Only for files
 * that use Lua. */
#ifndef TM_TM_JSON_H
#define TM_TM_JSON_H

#include "base/jsonscan.h"
#include "tm/tm.h"

/* The first argument: a text of at most TM_BYTES_MAX. MAY_LJMP. */
struct str tm_json_check(lua_State *lua);
/* The value as it is written, with its quotes. */
struct str tm_json_whole(const struct jsonscan_value *value);
/* tm.json.rewrite(). MAY_LJMP. */
int tm_json_rewrite(lua_State *lua);

#endif
