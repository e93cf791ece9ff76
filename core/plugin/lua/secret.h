/* secret.h - a text that plugins can use and cannot read. Only for files that
 * use Lua. */
#ifndef SCRIPT_SECRET_H
#define SCRIPT_SECRET_H

#include "base/arena.h"
#include "base/str.h"
#include "base/why.h"
#include "plugin/lua/secret_reference.h"
#include <lua.h>

/* Replaces each reference in the JSON text by the secret itself, in the arena.
 * Reads files. The result must never be stored or printed. */
MUST_USE enum err secret_resolve(struct arena *arena, struct str *options,
                                 struct why *why);
/* Replaces a text of the command line by the secret that it refers to, if it is
 * "env:NAME" or "file:PATH". A relative path starts at the current folder. */
MUST_USE enum err secret_resolve_argument(struct arena *arena, struct str *text,
                                          struct why *why);
/* Makes the secrets opaque in the value at the top, which was decoded from the
 * result of secret_resolve(). MAY_LJMP. */
void secret_wrap_all(lua_State *lua);
/* Pushes a value that shows itself as "***". MAY_LJMP. */
void secret_push(lua_State *lua, struct str text);
/* The text of the secret at index, as long as that lives; null: it is not a
 * secret. */
struct str secret_text(lua_State *lua, int index);

#endif
