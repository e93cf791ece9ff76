/* tm_json.h - what the files of tm.json and tm.msgpack share. Only for files
 * that use Lua. */
#ifndef TM_TM_JSON_H
#define TM_TM_JSON_H

#include "base/jsonscan.h"
#include "plugin/tm/tm.h"

/* The first argument: a text of at most TM_BYTES_MAX. MAY_LJMP. */
struct str tm_json_check(lua_State *lua);
/* Returns the JSON behind a registry's prefix, or all of a text without one,
 * for the script to read. */
struct str tm_json_payload(lua_State *lua, struct str text);
/* Whether the text is one JSON value. */
bool tm_json_is_valid(struct str text);
/* Whether the options at index ask for big integers as strings. MAY_LJMP. */
bool tm_json_wants_big_text(lua_State *lua, int index);
/* The value as it is written, with its quotes. */
struct str tm_json_whole(const struct jsonscan_value *value);
/* tm.json.rewrite(). MAY_LJMP. */
int tm_json_rewrite(lua_State *lua);
/* Returns its rule at the top, whose path is below it. Raises unless the rule
 * is JSON. */
struct jsonscan_value tm_json_check_rule(lua_State *lua);
/* Pushes an Avro or Protobuf value after the rules at index 2. MAY_LJMP.
 * Errors: ERR_NOT_FOUND (it has another format), ERR_INVALID. */
MUST_USE enum err tm_mask_push(lua_State *lua,
                               const struct decoder_found *value,
                               struct why *why);

#endif
