/* luajson.h - JSON as Lua values and back, without a library of its own memory.
 * Only for files that use Lua.
 *
 * Objects and arrays become tables, null becomes tm.NULL, whole numbers that
 * fit into 64 bits stay whole, others become floats. An empty array is marked,
 * so that it does not become an object on its way back. */
#ifndef TM_LUAJSON_H
#define TM_LUAJSON_H

#include "base/jsonscan.h"
#include <lua.h>

/* What stands for null: a light userdata, which no text or number equals. */
void luajson_push_null(lua_State *lua);
/* Pushes an empty table that luajson_encode() writes as []. MAY_LJMP. */
void luajson_push_array(lua_State *lua);
/* Pushes a JSON string without its escapes. MAY_LJMP. */
void luajson_push_text(lua_State *lua, const struct jsonscan_value *value);

/* Pushes the value at the path ("a.b.0"), or nil where there is none; or nil
 * and a text where it is not JSON. Gives how many were pushed. text: null is
 * accepted, and has no value. MAY_LJMP. */
int luajson_push_at(lua_State *lua, struct str text, struct str path);
/* The same for the whole text, with nothing behind it. is_big_text: a whole
 * number that does not fit becomes text in place of a float. MAY_LJMP. */
int luajson_decode(lua_State *lua, struct str text, bool is_big_text);

/* Adds the value at index to the output of tm (tm.h), names sorted. Raises
 * where it is no data. MAY_LJMP. */
void luajson_encode(lua_State *lua, int index);
/* Adds the text with its quotes. MAY_LJMP. */
void luajson_encode_text(lua_State *lua, struct str text);

/* Whether the table at index, which is not relative, has the keys 1 to size and
 * no others; an empty one counts only where luajson_push_array() made it. */
bool luajson_is_array(lua_State *lua, int index, lua_Integer *size);

/* The names of the table at index, sorted, in the scratch arena of tm; they
 * live as long as the table has them. Raises where a key is not text.
 * MAY_LJMP. */
const struct str *luajson_names(lua_State *lua, int index, size_t *count);

#endif
