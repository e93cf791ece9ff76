/* luajson.h - JSON as Lua values and back, without a library of its own memory.
 * Only for files that use Lua.
 *
 * Objects and arrays become tables, null becomes tm.NULL, whole numbers that
 * fit into 64 bits stay whole, others become floats. Arrays are marked, so that
 * an empty one does not become an object on its way back. spelling.h keeps what
 * else a Lua value cannot hold. */
#ifndef TM_LUAJSON_H
#define TM_LUAJSON_H

#include "base/jsonpath.h"
#include "base/jsonscan.h"
#include "plugin/tm/spelling.h"

/* What stands for null: a light userdata, which no text or number equals. */
void luajson_push_null(lua_State *lua);
/* Pushes an empty table that luajson_encode() writes as []. MAY_LJMP. */
void luajson_push_array(lua_State *lua);

/* What a decoded table was, where its keys may come to suggest otherwise. */
enum luajson_mark {
    LUAJSON_EMPTY_ARRAY, /* scripts see it as a protected metatable */
    LUAJSON_ARRAY,
    LUAJSON_MAP,       /* of MessagePack, with integers as keys */
    LUAJSON_TIMESTAMP, /* of MessagePack */
    LUAJSON_EXTENSION, /* any other extension of MessagePack */
    LUAJSON_WATCHED,   /* an object in a trial: see asked.h */
    LUAJSON_MARKS,
};

/* Gives the table at the top the mark as its metatable. MAY_LJMP. */
void luajson_mark(lua_State *lua, enum luajson_mark mark);
bool luajson_has_mark(lua_State *lua, int index, enum luajson_mark mark);
/* Whether the metatable at index is a mark that scripts must not see. */
bool luajson_is_hidden_mark(lua_State *lua, int index);

/* Pushes a JSON string without its escapes. MAY_LJMP. */
void luajson_push_text(lua_State *lua, const struct jsonscan_value *value);

/* Whether a step of a path with a root can find something; else it logs why.
 * MAY_LJMP. */
bool luajson_check_step(lua_State *lua, struct str path,
                        struct jsonpath_step step);
/* jsonpath_find() for this plugin. It logs a path that can find nothing.
 * MAY_LJMP. */
bool luajson_find(lua_State *lua, struct str text, struct str path,
                  struct jsonpath_search *out);
/* Pushes the value at the path ("a.b.0" or "$.a.b[0]"), or nil where there is
 * none; or nil and a text where it is not JSON. Gives how many were pushed.
 * text: null is accepted, and has no value. is_big_text: a whole number that
 * does not fit becomes text in place of a float. MAY_LJMP. */
int luajson_push_at(lua_State *lua, struct str text, struct str path,
                    bool is_big_text);
/* The same for the whole text, with nothing behind it. MAY_LJMP. */
int luajson_decode(lua_State *lua, struct str text, bool is_big_text);

/* Adds the value at index to the output of tm (tm.h), names sorted. Raises an
 * error that names the field if the result would not be JSON, or would differ
 * from the input that the value was decoded from. MAY_LJMP. */
void luajson_encode_field(lua_State *lua, int index,
                          const struct spelling_field *field);
/* The same for options and tests, whose strings may have any bytes. */
void luajson_encode(lua_State *lua, int index);
/* Adds a value that is not a table, without looking for its spelling. */
void luajson_encode_plain(lua_State *lua, int index,
                          const struct spelling_field *field);
/* Raises an error that names the field unless the text is UTF-8. what: "name"
 * or "string". */
void luajson_check_utf8(lua_State *lua, struct str text, const char *what,
                        const struct spelling_field *field);
/* Adds the text with its quotes. MAY_LJMP. */
void luajson_encode_text(lua_State *lua, struct str text);

/* Whether the table at index, which is not relative, has the keys 1 to size and
 * no others; an empty one counts only if it is marked as an array. */
bool luajson_is_array(lua_State *lua, int index, lua_Integer *size);

/* The names of the table at index, sorted, in the scratch arena of tm; they
 * live as long as the table has them. Raises where a key is not text.
 * MAY_LJMP. */
const struct str *luajson_names(lua_State *lua, int index, size_t *count);
/* The same, with an error that names the table's field. */
const struct str *luajson_field_names(lua_State *lua, int index,
                                      const struct spelling_field *field,
                                      size_t *count);

#endif
