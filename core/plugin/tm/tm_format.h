/* tm_format.h - declarations that tm.protobuf and tm.avro share, and the
 * readers behind record:protobuf() and record:avro(). Only for files that use
 * Lua. MAY_LJMP, all that take a state. */
#ifndef TM_TM_FORMAT_H
#define TM_TM_FORMAT_H

#include "plugin/format/format_core.h"
#include "plugin/tm/tm.h"

/* Pushes a schema: a userdata of this size and type name. Everything that is
 * taken from *memory lives as long as the schema, which must be at the top
 * then. */
void *tm_format_new(lua_State *lua, size_t bytes, const char *type,
                    struct format_memory *memory);
/* Pops a value, which then lives as long as the schema below it. */
void tm_format_keep(lua_State *lua);

/* The argument at index as bytes, or null for nil. */
struct str tm_format_optional(lua_State *lua, int index);
/* An unsigned number above 63 bits becomes a string of its digits. */
void tm_format_push(lua_State *lua, struct format_scalar scalar);
/* Pushes nil and the reason, and returns 2. */
int tm_format_fail(lua_State *lua, const struct why *why);
/* Raises an error about a path that the schema does not have. */
int tm_format_refuse_path(lua_State *lua, struct str path,
                          const struct why *why);

/* These push the field of a value, which may be null, and return the number of
 * results. schema: its index. The path is the argument at index 3. */
int tm_protobuf_read(lua_State *lua, int schema, struct str value);
int tm_avro_read(lua_State *lua, int schema, struct str value);

/* decoder_read() for the key or value of the current record. The result is
 * valid until the next call. MAY_LJMP.
 * opaque_depth: see decoder_json_opaque(); the first call for a record counts.
 */
struct str tm_schema_read(lua_State *lua, const struct record *record,
                          enum schema_part part, int opaque_depth);
/* Whether readers take the bytes for Avro or Protobuf. MAY_LJMP. */
bool tm_schema_is_binary(lua_State *lua, struct str bytes);

#endif
