/* secret.c - a text that plugins can use and cannot read. */
#include "plugin/lua/secret.h"

#include "base/jsonscan.h"
#include "base/mem.h"
#include "io/loop/file.h"
#include "plugin/lua/value.h"
#include <lauxlib.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { SECRET_BYTES_MAX = 64 << 10 };

#define SECRET_RESOLVED "$resolved"

static const char secret_name[] = "secret";
static bool secret_has_placeholders;

static int secret_show(lua_State *lua)
{
    lua_pushliteral(lua, "***");
    return 1;
}

void secret_push(lua_State *lua, struct str text)
{
    char *kept = lua_newuserdatauv(lua, text.len + 1, 0);

    memcpy(kept, text.ptr, text.len);
    kept[text.len] = '\0';
    if (luaL_newmetatable(lua, secret_name)) {
        lua_pushcfunction(lua, secret_show);
        lua_setfield(lua, -2, "__tostring");
        lua_pushboolean(lua, 0);
        lua_setfield(lua, -2, "__metatable");
    }
    lua_setmetatable(lua, -2);
}

struct str secret_text(lua_State *lua, int index)
{
    const char *text = luaL_testudata(lua, index, secret_name);

    return str_sub(text, text == NULL ? 0 : lua_rawlen(lua, index) - 1);
}

void secret_use_placeholders(void)
{
    secret_has_placeholders = true;
}

/* Reads "env:NAME", or "file:/path" without the line ends at its end. */
static enum err secret_read(struct arena *arena, const char *where,
                            struct str *out, struct why *why)
{
    char *bytes = NULL;
    size_t count = 0;
    enum err err;

    if (secret_has_placeholders) {
        *out = STR_LIT("00000000000000000000000000000000");
        return ERR_NONE;
    }
    if (strncmp(where, "env:", 4) == 0) {
        *out = str_of(getenv(where + 4));
        return str_is_null(*out)
                   ? why_set(why, ERR_INVALID, "set this environment variable")
                   : ERR_NONE;
    }
    if (strncmp(where, "file:/", 6) != 0) {
        return why_set(
            why, ERR_INVALID,
            "its folder does not exist, or the path is not absolute");
    }
    err = disk_read_all(disk_real(), where + 5, SECRET_BYTES_MAX, &bytes,
                        &count, why);
    if (err) {
        return err;
    }
    while (count > 0 &&
           (bytes[count - 1] == '\n' || bytes[count - 1] == '\r')) {
        count--;
    }
    *out = arena_str(arena, str_sub(bytes, count));
    mem_free(bytes);
    return ERR_NONE;
}

/* Reads and checks a secret; *json is the same as a JSON string. */
static enum err secret_load(struct arena *arena, const char *where,
                            struct str *text, struct str *json, struct why *why)
{
    struct value secret = {.kind = VALUE_TEXT};
    const struct value *refused = NULL;

    if (secret_read(arena, where, &secret.text, why)) {
        return why_wrap(why, ERR_INVALID, "cannot read the secret %s", where);
    }
    *text = secret.text;
    *json = value_json(arena, &secret, &refused);
    if (refused != NULL || secret.text.len == 0) {
        return why_set(why, ERR_INVALID,
                       "the secret %s is empty or not UTF-8: write it as text, "
                       "such as Base64",
                       where);
    }
    return ERR_NONE;
}

const char *secret_next_reference(struct str *options, struct arena *arena,
                                  const char **where)
{
    const struct str mark = STR_LIT(SECRET_REFERENCE);
    /* The mark cannot be inside a JSON string, where quotes are escaped. */
    const char *at = options->len == 0 ? NULL
                                       : memmem(options->ptr, options->len,
                                                mark.ptr, mark.len);
    struct jsonscan_value given;
    struct jsonscan scan;

    *where = NULL;
    if (at == NULL) {
        return NULL;
    }
    scan = (struct jsonscan){.at = at + mark.len,
                             .end = options->ptr + options->len};
    if (jsonscan_read(&scan, &given) && given.kind == JSONSCAN_TEXT) {
        char *text = arena_raw(arena, given.text.len + 1);

        text[jsonscan_unescape(given.text, text)] = '\0';
        *where = text;
    }
    *options = str_sub(scan.at, (size_t)(scan.end - scan.at));
    return at;
}

enum err secret_resolve(struct arena *arena, struct str *options,
                        struct why *why)
{
    struct str rest = *options;
    const char *where;
    const char *at;

    /* A NUL would cut the text that is put together below. */
    if (rest.len > 0 && memchr(rest.ptr, '\0', rest.len) != NULL) {
        return why_set(why, ERR_INVALID, "the options are not JSON");
    }
    while ((at = secret_next_reference(&rest, arena, &where)) != NULL) {
        struct str json = STR_LIT("");
        struct str text;

        if (where == NULL) {
            return why_set(why, ERR_INVALID, "\"$secret\" must be a text");
        }
        if (secret_load(arena, where, &text, &json, why)) {
            return ERR_INVALID;
        }
        *options = arena_printf(arena, "%.*s{\"" SECRET_RESOLVED "\":%.*s%.*s",
                                (int)(at - options->ptr), options->ptr,
                                STR_ARG(json), STR_ARG(rest));
        rest.ptr = options->ptr + options->len - rest.len;
    }
    return ERR_NONE;
}

enum err secret_resolve_argument(struct arena *arena, struct str *text,
                                 struct why *why)
{
    const char *where = arena_str(arena, *text).ptr;
    char folder[PATH_MAX];
    struct str json;

    if (strncmp(where, "env:", 4) != 0 && strncmp(where, "file:", 5) != 0) {
        return ERR_NONE;
    }
    if (where[0] == 'f' && where[5] != '/' &&
        getcwd(folder, sizeof(folder)) != NULL) {
        where = arena_printf(arena, "file:%s/%s", folder, where + 5).ptr;
    }
    return secret_load(arena, where, text, &json, why);
}

void secret_wrap_all(lua_State *lua)
{
    int table = lua_gettop(lua);
    struct str text;

    if (!lua_istable(lua, table)) {
        return;
    }
    luaL_checkstack(lua, 8, "options");
    if (lua_getfield(lua, table, SECRET_RESOLVED) == LUA_TSTRING) {
        text.ptr = lua_tolstring(lua, -1, &text.len);
        secret_push(lua, text);
        lua_replace(lua, table);
    } else {
        lua_pushnil(lua);
        while (lua_next(lua, table) != 0) {
            secret_wrap_all(lua);
            lua_pushvalue(lua, -2);
            lua_insert(lua, -2);
            lua_rawset(lua, table);
        }
    }
    lua_settop(lua, table);
}
