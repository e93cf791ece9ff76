/* tm_schema.h - finds the schemas of a script's bytes, and warns about them.
 * Only for files that use Lua. MAY_LJMP, all of them. */
#ifndef TM_TM_SCHEMA_H
#define TM_TM_SCHEMA_H

#include "plugin/tm/tm.h"

/* decoder_identify() for a script's bytes. They get a header's schema if they
 * equal the key or value of the hook's record. Valid until the next call. */
struct decoder_found tm_schema_identify(lua_State *lua, struct str bytes);
/* The same for all but masks: a plugin with legacy fields sees no header. */
struct decoder_found tm_schema_find(lua_State *lua, struct str bytes);
/* Whether clients may disagree about the schema of these bytes: their record
 * has several headers for them, or they fit both a header and a prefix.
 * found: of tm_schema_identify(). */
bool tm_schema_is_contested(lua_State *lua, struct str bytes,
                            const struct decoder_found *found);
/* For a script's copy of a record: removes the header of a changed key or value
 * that does not fit the header's schema. The headers may move to the arena.
 * spares_opaque: not for bytes that are neither JSON nor have a prefix. */
void tm_schema_remove_stale(lua_State *lua, const struct record *before,
                            struct record *after, bool spares_opaque,
                            struct arena *arena);

/* Warns in the log and in a plan's trial, with the script's place. The text
 * must have no data of a record. */
void tm_schema_warn(lua_State *lua, const char *text);
/* For readers of JSON: if the bytes are registered Avro or Protobuf, warns,
 * pushes nil and the reason, and returns true. */
bool tm_schema_refuse_binary(lua_State *lua, struct str bytes);

#endif
