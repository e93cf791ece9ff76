/* evaluate_nils.c - remembers the entries that a table lacks because their
 * value was nil, however the config has built that table.
 *
 * nil_sites.h shows the calls. Inside a constructor, a marker stands for nil
 * until the table is complete. The config never sees it.
 *
 * MAY_LJMP: all but the last report runs under vm_run(). */
#include "plugin/lua/evaluate_private.h"

#include <lauxlib.h>

/* In the registry, with weak keys: for a table, the site of each lost key. */
#define NILS_LOST "tidemark.lost"

/* Notes that the table lacks the key on top of the stack, which stays. A key
 * that is not a text is noted as "". */
static void nils_note(lua_State *lua, int table, size_t number)
{
    struct nil_sites *sites = &evaluate_of(lua)->sites;
    const char *key =
        lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : "";

    if (number >= sites->count) {
        return;
    }
    if (str_is_null(sites->items[number].key)) {
        sites->items[number].key = arena_printf(sites->arena, "%.100s", key);
    }
    lua_getfield(lua, LUA_REGISTRYINDEX, NILS_LOST);
    lua_pushvalue(lua, table);
    if (lua_rawget(lua, -2) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, table);
        lua_pushvalue(lua, -2);
        lua_rawset(lua, -4);
    }
    lua_pushinteger(lua, (lua_Integer)number);
    lua_setfield(lua, -2, key);
    lua_pop(lua, 2);
}

static bool nils_is_spread(struct str source)
{
    return str_eq(source, STR_LIT("...")) ||
           memmem(source.ptr, source.len, "unpack", strlen("unpack")) != NULL;
}

/* (number, ...) gives the values, with a marker in place of each nil. */
static int nils_field(lua_State *lua)
{
    const struct nil_sites *sites = &evaluate_of(lua)->sites;
    size_t number = (size_t)lua_tointeger(lua, 1);

    /* A function that ends without `return` gives no value at all. */
    if (lua_gettop(lua) == 1 && number < sites->count &&
        !nils_is_spread(sites->items[number].source)) {
        lua_pushnil(lua);
    }
    for (int i = 2; i <= lua_gettop(lua); i++) {
        if (lua_isnil(lua, i)) {
            lua_pushlightuserdata(lua,
                                  (void *)(uintptr_t)lua_tointeger(lua, 1));
            lua_replace(lua, i);
        }
    }
    return MAX(lua_gettop(lua) - 1, 0);
}

/* (table) gives the table without its markers. */
static int nils_table(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 1);
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        bool is_marker = lua_islightuserdata(lua, -1);
        size_t number = (uintptr_t)lua_touserdata(lua, -1);

        lua_pop(lua, 1);
        if (is_marker) {
            nils_note(lua, 1, number);
            lua_pushvalue(lua, -1);
            lua_pushnil(lua);
            lua_rawset(lua, 1);
        }
    }
    return 1;
}

/* (number, table, key, ...) gives the values. */
static int nils_entry(lua_State *lua)
{
    if (lua_isnil(lua, 4) && lua_istable(lua, 2)) {
        lua_pushvalue(lua, 3);
        nils_note(lua, 2, (size_t)lua_tointeger(lua, 1));
        lua_pop(lua, 1);
    }
    return MAX(lua_gettop(lua) - 3, 0);
}

/* (value) gives the value, and () gives it again. */
static int nils_last(lua_State *lua)
{
    if (lua_gettop(lua) > 0) {
        lua_replace(lua, lua_upvalueindex(1));
    }
    lua_pushvalue(lua, lua_upvalueindex(1));
    return 1;
}

void evaluate_nils_push_calls(lua_State *lua)
{
    if (!luaL_getsubtable(lua, LUA_REGISTRYINDEX, NILS_LOST)) {
        lua_createtable(lua, 0, 1);
        lua_pushliteral(lua, "k");
        lua_setfield(lua, -2, "__mode");
        lua_setmetatable(lua, -2);
    }
    lua_pop(lua, 1);
    lua_pushcfunction(lua, nils_table);
    lua_pushcfunction(lua, nils_field);
    lua_pushcfunction(lua, nils_entry);
    lua_pushnil(lua);
    lua_pushcclosure(lua, nils_last, 1);
}

static void nils_report(struct evaluate *e, struct nil_site *site,
                        const struct str *path, size_t depth)
{
    struct lines_access *access =
        map_find(&e->accesses, str_sub((const void *)&site->source.ptr,
                                       sizeof(site->source.ptr)));
    struct evaluate_nil lost = {.path = path,
                                .depth = depth,
                                .place = site->place,
                                .source = site->source,
                                .has_doubt =
                                    access != NULL && !access->gave_value};

    if (e->input->take_nil(e->input->arg, &lost) && access != NULL) {
        access->is_reported = true;
    }
}

void evaluate_nils_report(lua_State *lua, struct str *path, size_t depth)
{
    struct evaluate *e = evaluate_of(lua);
    int table = lua_gettop(lua);

    if (lua_getfield(lua, LUA_REGISTRYINDEX, NILS_LOST) == LUA_TTABLE) {
        lua_pushvalue(lua, table);
        lua_rawget(lua, -2);
    }
    lua_pushnil(lua);
    while (lua_istable(lua, -2) && lua_next(lua, -2) != 0) {
        struct nil_site *site = &e->sites.items[lua_tointeger(lua, -1)];

        site->is_in_result = true;
        path[depth] = str_of(lua_tostring(lua, -2));
        /* A later statement may have given the value. */
        if (lua_getfield(lua, table, path[depth].ptr) == LUA_TNIL) {
            nils_report(e, site, path, depth + 1);
        }
        lua_pop(lua, 2);
    }
    lua_settop(lua, table);
}

void evaluate_nils_report_rest(struct evaluate *e)
{
    for (size_t i = 0; i < e->sites.count; i++) {
        struct nil_site *site = &e->sites.items[i];

        if (!str_is_null(site->key) && !site->is_in_result) {
            nils_report(e, site, &site->key, 1);
        }
    }
}
