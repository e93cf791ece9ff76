/* tm_headers.h - turns a script's table into the headers of a record. Only for
 * files that use Lua. */
#ifndef TM_TM_HEADERS_H
#define TM_TM_HEADERS_H

#include "wire/batch.h"
#include <lua.h>

/* Sets the record's headers from the table at the top: values by name, or a
 * list of { name, value }. They are in the scratch arena of tm, which is reset.
 * Returns NULL, or the mistake, such as "headers that are not a table"; then
 * the caller must raise. MAY_LJMP. */
const char *tm_headers_read(lua_State *lua, size_t bytes_max,
                            struct record *record);

#endif
