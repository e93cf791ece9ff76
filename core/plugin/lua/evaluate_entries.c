/* evaluate_entries.c - notices a topic that is declared twice while the config
 * runs. lines.c finds only names that are written out, not those of a loop.
 *
 * Lua has no hook for assigning to an existing key. So the config reads the
 * global `topics` as an empty proxy, which passes each access on to the table.
 * An assignment right after a read of the same entry is a deliberate change, as
 * in topics.a = with_defaults(topics.a).
 *
 * MAY_LJMP: all of this runs under vm_run(). */
#include "plugin/lua/evaluate_private.h"

#include <lauxlib.h>

#define ENTRIES_TABLE     "__table"        /* field of a proxy's metatable */
#define ENTRIES_PROXY     "tidemark.proxy" /* registry: the last proxy */
#define ENTRIES_LAST_READ "tidemark.read"  /* registry: the last key read */

enum { ENTRIES_NAME_BYTES_MAX = 255 }; /* longer ones are refused anyway */

static bool entries_are_equal(lua_State *lua, int a, int b, int depth);

/* Whether each entry of the table at a is also in the table at b. */
static bool entries_are_within(lua_State *lua, int a, int b, int depth)
{
    int top = lua_gettop(lua);
    bool is_within = true;

    lua_pushnil(lua);
    while (is_within && lua_next(lua, a) != 0) {
        lua_pushvalue(lua, top + 1);
        lua_rawget(lua, b);
        is_within = entries_are_equal(lua, top + 2, top + 3, depth + 1);
        lua_settop(lua, top + 1);
    }
    lua_settop(lua, top);
    return is_within;
}

static bool entries_are_equal(lua_State *lua, int a, int b, int depth)
{
    bool is_equal = lua_rawequal(lua, a, b) != 0;

    if (is_equal || lua_type(lua, a) != lua_type(lua, b) ||
        depth > EVALUATE_DEPTH_MAX) {
        return is_equal;
    }
    luaL_checkstack(lua, 8, NULL);
    vm_check_deadline(lua);
    if (lua_istable(lua, a)) {
        return evaluate_count(lua, a) == evaluate_count(lua, b) &&
               entries_are_within(lua, a, b, depth);
    }
    if (lua_type(lua, a) == LUA_TUSERDATA) {
        lua_getiuservalue(lua, a, 1);
        lua_getiuservalue(lua, b, 1);
        is_equal = lua_rawequal(lua, -1, -2) != 0;
        lua_pop(lua, 2);
    }
    return is_equal;
}

/* Whether the value on top of the stack, with its key below it, silently
 * replaces another value in the table at index. */
static bool entries_replaces(lua_State *lua, int table)
{
    int value = lua_gettop(lua);
    bool replaces;

    if (!lua_istable(lua, table) || lua_isnil(lua, value)) {
        return false;
    }
    lua_pushvalue(lua, value - 1);
    lua_rawget(lua, table);
    lua_getfield(lua, LUA_REGISTRYINDEX, ENTRIES_LAST_READ);
    replaces = !lua_isnil(lua, value + 1) &&
               !lua_rawequal(lua, value + 2, value - 1) &&
               !entries_are_equal(lua, value, value + 1, 0);
    lua_settop(lua, value);
    return replaces;
}

/* The line where an entry of a whole table is written, else that of the
 * statement. first: where it was given before; may be NULL. */
static struct value_place entries_place(lua_State *lua, struct str name,
                                        const struct value_place *first)
{
    const struct evaluate *e = evaluate_of(lua);
    const struct str path[] = {str_of(e->input->joined), name};
    struct value_place place = lines_find(&e->lines, path, ARRAY_COUNT(path));

    if (place.file == NULL || (first != NULL && first->file == place.file &&
                               first->line == place.line)) {
        return evaluate_place(lua, 1);
    }
    return place;
}

/* Notes the value on top of the stack, with its key below it, as a new entry of
 * the table at index. is_of_table: it comes in a whole table. */
static void entries_note(lua_State *lua, int table, bool is_of_table)
{
    struct evaluate *e = evaluate_of(lua);
    struct arena *arena = e->complaints->arena;
    struct value_place *known;
    struct value_place place;
    struct str name;

    if (lua_type(lua, -2) != LUA_TSTRING || e->input->doubts == NULL) {
        return;
    }
    name.ptr = lua_tolstring(lua, -2, &name.len);
    known = map_find(&e->entries, name);
    place =
        is_of_table ? entries_place(lua, name, known) : evaluate_place(lua, 1);
    if (known != NULL && entries_replaces(lua, table)) {
        char path[2 * ENTRIES_NAME_BYTES_MAX];

        snprintf(path, sizeof(path), "%s.%s", e->input->joined, name.ptr);
        complaint_add(e->input->doubts, place, path,
                      "is given twice with different values, first at %s:%d: "
                      "remove one of them",
                      known->file, known->line);
    }
    if (known == NULL && name.len <= ENTRIES_NAME_BYTES_MAX &&
        map_count(&e->entries) < EVALUATE_VALUES_MAX) {
        known = ARENA_NEW(arena, struct value_place);
        (void)map_put(&e->entries, name, known);
    }
    if (known != NULL) {
        *known = place;
    }
}

void evaluate_entries_forget_read(lua_State *lua)
{
    lua_pushnil(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, ENTRIES_LAST_READ);
}

void evaluate_entries_note(lua_State *lua, int before, int now)
{
    if (lua_rawequal(lua, before, now)) {
        return;
    }
    lua_pushnil(lua);
    while (lua_next(lua, now) != 0) {
        entries_note(lua, before, true);
        lua_pop(lua, 1);
    }
    evaluate_entries_forget_read(lua);
}

void evaluate_entries_unwrap(lua_State *lua, int index)
{
    if (luaL_getmetafield(lua, index, ENTRIES_TABLE) != LUA_TNIL) {
        lua_replace(lua, index);
    }
}

static void entries_note_read(lua_State *lua, int key)
{
    lua_pushvalue(lua, key);
    lua_setfield(lua, LUA_REGISTRYINDEX, ENTRIES_LAST_READ);
}

static int entries_index(lua_State *lua)
{
    evaluate_entries_unwrap(lua, 1);
    entries_note_read(lua, 2);
    lua_rawget(lua, 1);
    return 1;
}

static int entries_newindex(lua_State *lua)
{
    evaluate_entries_unwrap(lua, 1);
    entries_note(lua, 1, false);
    evaluate_entries_forget_read(lua);
    lua_settable(lua, 1);
    return 0;
}

static int entries_length(lua_State *lua)
{
    evaluate_entries_unwrap(lua, 1);
    lua_pushinteger(lua, (lua_Integer)lua_rawlen(lua, 1));
    return 1;
}

/* Lua's next(), which also looks through a proxy. */
static int entries_next(lua_State *lua)
{
    const void *given = lua_topointer(lua, 1);

    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 2);
    evaluate_entries_unwrap(lua, 1);
    if (lua_next(lua, 1) == 0) {
        lua_pushnil(lua);
        return 1;
    }
    if (lua_topointer(lua, 1) != given) {
        entries_note_read(lua, 2);
    }
    return 2;
}

static int entries_pairs(lua_State *lua)
{
    lua_pushcfunction(lua, entries_next);
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

void evaluate_entries_wrap(lua_State *lua)
{
    static const luaL_Reg events[] = {
        {"__index", entries_index},
        {"__newindex", entries_newindex},
        {"__len", entries_length},
        {"__pairs", entries_pairs},
        {NULL, NULL},
    };
    int table = lua_gettop(lua);

    lua_getfield(lua, LUA_REGISTRYINDEX, ENTRIES_PROXY);
    lua_pushvalue(lua, table + 1);
    evaluate_entries_unwrap(lua, table + 2);
    if (!lua_rawequal(lua, table, table + 2)) {
        lua_settop(lua, table);
        lua_newtable(lua);
        luaL_newlib(lua, events);
        lua_pushvalue(lua, table);
        lua_setfield(lua, -2, ENTRIES_TABLE);
        lua_setmetatable(lua, -2);
        lua_pushvalue(lua, -1);
        lua_setfield(lua, LUA_REGISTRYINDEX, ENTRIES_PROXY);
    }
    lua_settop(lua, table + 1);
    lua_replace(lua, table);
}

void evaluate_entries_furnish(lua_State *lua)
{
    lua_pushcfunction(lua, entries_next);
    lua_setfield(lua, -2, "next");
}
