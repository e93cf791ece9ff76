/* nil_sites.c - fuzzes the calls that watch a config for nil: valid Lua must
 * stay valid, and keep its lines. */
#include "plugin/lua/nil_sites.h"

#include "base/memtext.h"
#include "base/must.h"
#include "base/text.h"
#include <lauxlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static bool compiles(lua_State *lua, struct str text)
{
    return luaL_loadbufferx(lua, text.ptr, text.len, "=", "t") == LUA_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str source = bytes == 0 ? STR_LIT("") : str_sub(data, bytes);
    struct arena arena = {0};
    struct nil_sites sites = {.arena = &arena};
    lua_State *lua = luaL_newstate();
    struct memtext text;

    /* A config's line ends are "\n" when it gets here. */
    if (memchr(source.ptr, '\r', bytes) == NULL && compiles(lua, source)) {
        struct str after;

        nil_sites_scan(&sites, source, "");
        nil_sites_rewrite(&sites, source, memtext_open(&text));
        after = memtext_get(&text);
        must(compiles(lua, after) ||
             strstr(lua_tostring(lua, -1), "overflow") != NULL ||
             strstr(lua_tostring(lua, -1), "too many") != NULL);
        must(text_line_at(after, after.len) == text_line_at(source, bytes));
        memtext_free(&text);
    }
    lua_close(lua);
    arena_reset(&arena);
    return 0;
}
