/* origins.c - see origins.h.
 *
 * A weak table maps a decoded table to its entry. Under the key of each null,
 * the entry has the number, or false for a real null. Under the key of a
 * union's scalar, it has a pair: the branch, and the value as it was decoded.
 */
#include "plugin/tm/origins.h"

#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include <lauxlib.h>

enum { ENTRY_TYPE = 0, ENTRY_LENGTH = -1 }; /* its other keys */
enum { PAIR_BRANCH = 1, PAIR_VALUE };

static const char origins_key; /* of the weak table, in Lua's registry */

struct origins_walk {
    const struct json_origins *origins;
    const char *json;
    size_t next;
};

/* Skips the origins before the value. Returns the value's own, or NULL. */
static const struct json_origin *
origins_take(struct origins_walk *walk, const struct jsonscan_value *value)
{
    size_t offset = (size_t)(value->text.ptr - walk->json) -
                    (value->kind == JSONSCAN_TEXT); /* its quote */

    while (walk->next < walk->origins->count &&
           walk->origins->items[walk->next].offset <= offset) {
        const struct json_origin *origin = &walk->origins->items[walk->next++];

        if (origin->offset == offset) {
            return origin;
        }
    }
    return NULL;
}

/* The stack has a table, a key and a value. Moves the last two to the entry. */
static void origins_set(lua_State *lua)
{
    int table = lua_gettop(lua) - 2;

    tm_push_weak_table(lua, &origins_key);
    lua_pushvalue(lua, table);
    if (lua_rawget(lua, -2) == LUA_TNIL) {
        lua_createtable(lua, 0, 2);
        lua_pushinteger(lua, (lua_Integer)lua_rawlen(lua, table));
        lua_rawseti(lua, -2, ENTRY_LENGTH);
        lua_pushvalue(lua, table);
        lua_pushvalue(lua, -2);
        lua_rawset(lua, -5);
    }
    lua_pushvalue(lua, table + 1);
    lua_pushvalue(lua, table + 2);
    lua_rawset(lua, -3);
    lua_settop(lua, table);
    tm_host_of(lua)->schemas.has_origins = true;
}

/* Pushes the number that a null stands for, or false. */
static void origins_push_number(lua_State *lua,
                                const struct json_origin *origin)
{
    if (origin == NULL) {
        lua_pushboolean(lua, false);
        return;
    }
    lua_pushnumber(lua, origin->number);
    tm_host_of(lua)->schemas.number_input = vm_of(lua)->time.inputs + 1;
}

/* The stack has a table and a key. Pops the key. origin: may be NULL. */
static void origins_keep_scalar(lua_State *lua,
                                const struct json_origin *origin)
{
    if (origin == NULL) {
        lua_pop(lua, 1);
        return;
    }
    lua_createtable(lua, 2, 0);
    lua_pushinteger(lua, (lua_Integer)origin->type);
    lua_rawseti(lua, -2, PAIR_BRANCH);
    lua_pushvalue(lua, -2);
    lua_rawget(lua, -4);
    lua_rawseti(lua, -2, PAIR_VALUE);
    origins_set(lua);
}

static void origins_keep_table(lua_State *lua, struct origins_walk *walk,
                               const struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    const struct json_origin *own = origins_take(walk, value);
    bool has_numbers = walk->origins->has_numbers;
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct jsonscan_value name;
    struct jsonscan_value inner;
    lua_Integer index = 0;

    luaL_checkstack(lua, 10, "a table");
    if (own != NULL) {
        lua_pushinteger(lua, ENTRY_TYPE);
        lua_pushinteger(lua, (lua_Integer)own->type);
        origins_set(lua);
    }
    while ((has_numbers || walk->next < walk->origins->count) &&
           jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        if (is_object) {
            luajson_push_text(lua, &name);
        } else {
            lua_pushinteger(lua, ++index);
        }
        if (inner.kind == JSONSCAN_NULL && has_numbers) {
            origins_push_number(lua, origins_take(walk, &inner));
            origins_set(lua);
        } else if (inner.kind == JSONSCAN_OBJECT ||
                   inner.kind == JSONSCAN_ARRAY) {
            if (lua_rawget(lua, -2) == LUA_TTABLE) {
                origins_keep_table(lua, walk, &inner);
            }
            lua_pop(lua, 1);
        } else {
            origins_keep_scalar(lua, origins_take(walk, &inner));
        }
    }
}

void origins_keep(lua_State *lua, const struct json_origins *origins,
                  struct str json, struct str path)
{
    struct origins_walk walk = {.origins = origins, .json = json.ptr};
    struct jsonpath_search found;

    if (origins->count == 0 ||
        !(lua_istable(lua, -1) || lua_islightuserdata(lua, -1)) ||
        !luajson_find(lua, json, path, &found)) {
        return;
    }
    if (lua_istable(lua, -1)) {
        origins_keep_table(lua, &walk, &found.value);
    } else {
        origins_push_number(lua, origins_take(&walk, &found.value));
        lua_pop(lua, 1);
    }
}

/* The part of the key at this index of the stack, or NULL. */
static struct datum *origins_find_part(lua_State *lua, int key,
                                       const struct datum *datum)
{
    lua_Integer index = lua_tointeger(lua, key);

    if (lua_type(lua, key) == LUA_TSTRING) {
        const struct datum *part = datum_find(datum, tm_check_str(lua, key));

        return part == NULL ? NULL : &datum->parts[part - datum->parts];
    }
    return datum->kind == DATUM_ARRAY && index > 0 && index <= datum->count
               ? &datum->parts[index - 1]
               : NULL;
}

/* The stack has a key and the value of the table's entry under that key. */
static void origins_restore_part(lua_State *lua, int table, struct datum *part)
{
    if (lua_istable(lua, -1)) {
        lua_pushvalue(lua, -2);
        lua_rawget(lua, table);
        lua_rawgeti(lua, -2, PAIR_VALUE);
        lua_rawgeti(lua, -3, PAIR_BRANCH);
        if (lua_rawequal(lua, -2, -3)) {
            part->type = (uint64_t)lua_tointeger(lua, -1);
        }
        lua_pop(lua, 3);
    } else if (part->kind == DATUM_NULL && lua_isboolean(lua, -1)) {
        part->may_be_number = false;
    } else if (part->kind == DATUM_NULL) {
        part->kind = DATUM_FLOAT;
        part->number = lua_tonumber(lua, -1);
    }
}

void origins_restore(lua_State *lua, struct datum *datum)
{
    int table = lua_gettop(lua);
    bool is_shifted;

    if (!tm_host_of(lua)->schemas.has_origins) {
        return;
    }
    luaL_checkstack(lua, 10, "a table");
    tm_push_weak_table(lua, &origins_key);
    lua_pushvalue(lua, table);
    if (lua_rawget(lua, -2) == LUA_TTABLE) {
        lua_rawgeti(lua, -1, ENTRY_TYPE);
        lua_rawgeti(lua, -2, ENTRY_LENGTH);
        datum->type = (uint64_t)lua_tointeger(lua, -2);
        is_shifted = (size_t)lua_tointeger(lua, -1) != lua_rawlen(lua, table);
        lua_pop(lua, 2);
        for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
            struct datum *part = origins_find_part(lua, -2, datum);

            /* All nulls are equal, so a shifted one cannot be recognized. */
            if (part != NULL && !(is_shifted && part->kind == DATUM_NULL)) {
                origins_restore_part(lua, table, part);
            }
        }
    }
    lua_settop(lua, table);
}

bool origins_has_read_number(lua_State *lua)
{
    return tm_host_of(lua)->schemas.number_input == vm_of(lua)->time.inputs + 1;
}
