/* json_path.h - reads paths in the notation of SQL and JSONPath, "$.a[0].b".
 * Only for files that use Lua. */
#ifndef TM_JSON_PATH_H
#define TM_JSON_PATH_H

#include "base/str.h"
#include <lua.h>

enum { JSON_PATH_BYTES_MAX = 256 };

/* Whether the path begins with the root "$", and the JSON text has no member of
 * that name, as text that was converted from XML does. */
bool json_path_has_root(struct str text, struct str path);

/* Rewrites "$.a[0].b", "a[0].b" and "$['a']" for jsonscan_find(), into room.
 * Returns the path itself if it has another form, and logs why if it has a
 * root. MAY_LJMP. */
struct str json_path_plain(lua_State *lua, struct str text, struct str path,
                           char room[JSON_PATH_BYTES_MAX]);

#endif
