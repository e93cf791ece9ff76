/* tm_assign.c - tm.assign: ready-made plans, and parts to build plans from.
 *
 * A seating lies in the scratch arena, so no script may run while it is used.
 */
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/seating_lua.h"
#include "plugin/tm/assign_core.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>
#include <math.h>

/* Reads the group at index, and the topics after it. */
static struct seating tm_assign_read(lua_State *lua, int group, int weights)
{
    const struct seating_source source = {.group = group,
                                          .topics = group + 1,
                                          .weights = weights,
                                          .arena = &tm_host_of(lua)->scratch};
    struct seating seating;

    luaL_checktype(lua, source.group, LUA_TTABLE);
    luaL_checktype(lua, source.topics, LUA_TTABLE);
    arena_reset(source.arena);
    seating_read(lua, &source, &seating);
    return seating;
}

static int tm_assign_uniform(lua_State *lua)
{
    struct seating seating = tm_assign_read(lua, 1, 0);

    for (int32_t p = 0; p < seating.partitions_count; p++) {
        seating.partitions[p].owner = SEATING_NONE;
    }
    assign_rest(&seating);
    seating_push_plan(lua, &seating);
    return 1;
}

static int tm_assign_range(lua_State *lua)
{
    struct seating seating = tm_assign_read(lua, 1, 0);

    assign_ranges(&seating);
    seating_push_plan(lua, &seating);
    return 1;
}

static int tm_assign_sticky(lua_State *lua)
{
    struct seating seating = tm_assign_read(lua, 1, 0);

    assign_evenly(&seating);
    seating_push_plan(lua, &seating);
    return 1;
}

static int tm_assign_repair(lua_State *lua)
{
    struct seating seating = tm_assign_read(lua, 2, 0);
    struct why why;

    luaL_checktype(lua, 1, LUA_TTABLE);
    if (seating_read_plan(lua, 1, &seating, &why)) {
        return luaL_error(lua, "%s", why.text);
    }
    assign_rest(&seating);
    seating_push_plan(lua, &seating);
    return 1;
}

/* Pushes the list of all partitions of the topics at index; returns their
 * number. */
static int tm_assign_push_all(lua_State *lua, int topics)
{
    const struct str *names;
    size_t names_count;
    int count = 0;

    luaL_checktype(lua, topics, LUA_TTABLE);
    arena_reset(&tm_host_of(lua)->scratch);
    names = luajson_names(lua, topics, &names_count);
    lua_newtable(lua);
    for (size_t t = 0; t < names_count; t++) {
        vm_check_deadline(lua);
        seating_read_field(lua, topics, names[t].ptr, LUA_TTABLE);
        if (!seating_read_field(lua, -1, "partitions", LUA_TTABLE)) {
            luaL_error(lua, "topic \"%s\" has no list \"partitions\"",
                       names[t].ptr);
        }
        for (int i = 1; lua_rawgeti(lua, -1, i) != LUA_TNIL; i++) {
            lua_rawseti(lua, -4, ++count);
        }
        lua_pop(lua, 3);
    }
    return count;
}

static int tm_assign_each(lua_State *lua)
{
    tm_assign_push_all(lua, 2);
    return 1;
}

/* Pushes partition i of the list, and the function's result for it. */
static void tm_assign_ask(lua_State *lua, int function, int list, int i)
{
    vm_check_deadline(lua);
    lua_rawgeti(lua, list, i);
    lua_pushvalue(lua, function);
    lua_pushvalue(lua, -2);
    lua_call(lua, 1, 1);
}

static int tm_assign_balance(lua_State *lua)
{
    enum { GROUP = 1, TOPICS, WEIGH, SLACK, LIST, WEIGHTS };
    double slack = luaL_optnumber(lua, SLACK, 0);
    struct seating seating;
    int count;

    luaL_checktype(lua, WEIGH, LUA_TFUNCTION);
    lua_settop(lua, SLACK);
    count = tm_assign_push_all(lua, TOPICS);
    lua_createtable(lua, 0, count);
    for (int i = 1; i <= count; i++) {
        double weight;

        tm_assign_ask(lua, WEIGH, LIST, i);
        weight = lua_tonumber(lua, -1);
        if (!lua_isnil(lua, -1) &&
            (!lua_isnumber(lua, -1) || !isfinite(weight) || weight < 0)) {
            return luaL_error(lua, "a weight is %s: expected a number from 0",
                              luaL_tolstring(lua, -1, NULL));
        }
        lua_rawset(lua, WEIGHTS);
    }
    seating = tm_assign_read(lua, GROUP, WEIGHTS);
    assign_sticky(&seating, slack);
    seating_push_plan(lua, &seating);
    return 1;
}

/* Pushes a field that the member or partition at index must have. */
static void tm_assign_need(lua_State *lua, int index, const char *name,
                           int type)
{
    if (!seating_read_field(lua, index, name, type)) {
        luaL_error(lua, "expected a table with the field \"%s\"", name);
    }
}

static int tm_assign_split(lua_State *lua)
{
    enum { TOPICS = 1, CLASSIFY, LIST, RESULT, PARTITION, CLASS };
    int count;

    luaL_checktype(lua, CLASSIFY, LUA_TFUNCTION);
    lua_settop(lua, CLASSIFY);
    count = tm_assign_push_all(lua, TOPICS);
    lua_newtable(lua);
    for (int i = 1; i <= count; i++) {
        tm_assign_ask(lua, CLASSIFY, LIST, i);
        if (!lua_isnil(lua, CLASS)) {
            lua_pushvalue(lua, RESULT);
            lua_pushvalue(lua, CLASS);
            seating_push_child(lua);
            tm_assign_need(lua, PARTITION, "topic", LUA_TSTRING);
            seating_push_child(lua);
            lua_pushliteral(lua, "partitions");
            seating_push_child(lua);
            lua_pushvalue(lua, PARTITION);
            lua_rawseti(lua, -2, (lua_Integer)lua_rawlen(lua, -2) + 1);
        }
        lua_settop(lua, RESULT);
    }
    return 1;
}

/* Writes are raw, so tables with a metatable are refused: those of the host are
 * read-only by theirs. A decoder's mark protects nothing. */
static void tm_assign_check_plain(lua_State *lua)
{
    if (lua_getmetatable(lua, -1)) {
        luaL_argcheck(lua, luajson_is_hidden_mark(lua, -1), 1,
                      "a plan consists of plain tables");
        lua_pop(lua, 1);
    }
}

static int tm_assign_give(lua_State *lua)
{
    enum { PLAN = 1, MEMBER, PARTITION };

    luaL_checktype(lua, PLAN, LUA_TTABLE);
    luaL_argexpected(lua, lua_istable(lua, MEMBER), MEMBER, "member");
    luaL_argexpected(lua, lua_istable(lua, PARTITION), PARTITION, "partition");
    lua_pushvalue(lua, PLAN);
    tm_assign_check_plain(lua);
    tm_assign_need(lua, MEMBER, "id", LUA_TSTRING);
    seating_push_child(lua);
    tm_assign_check_plain(lua);
    tm_assign_need(lua, PARTITION, "topic", LUA_TSTRING);
    seating_push_child(lua);
    tm_assign_check_plain(lua);
    tm_assign_need(lua, PARTITION, "id", LUA_TNUMBER);
    lua_rawseti(lua, -2, (lua_Integer)(lua_rawlen(lua, -2) + 1));
    return 0;
}

#define ARGUMENTS                                                              \
    "group: { members: tidemark.Member[] }, topics: tidemark.Topics"

static const struct tm_function assign_functions[] = {
    {"each", tm_assign_each, "(" ARGUMENTS "): tidemark.PartitionInfo[]",
     "All partitions in one list, sorted by topic."},
    {"give", tm_assign_give,
     "(plan: tidemark.Plan, member: tidemark.Member, partition: "
     "tidemark.PartitionInfo)",
     "Adds a partition to a member's part of the plan."},
    {"uniform", tm_assign_uniform, "(" ARGUMENTS "): tidemark.Plan",
     "Deals the partitions out in turn."},
    {"range", tm_assign_range, "(" ARGUMENTS "): tidemark.Plan",
     "Gives each member one consecutive range of each topic."},
    {"sticky", tm_assign_sticky, "(" ARGUMENTS "): tidemark.Plan",
     "Balances the number of partitions, and moves few of them."},
    {"balance", tm_assign_balance,
     "(" ARGUMENTS ", weigh: (fun(p: tidemark.PartitionInfo): number?), "
     "slack?: number): tidemark.Plan",
     "Balances weights. With slack 0.2, a member may keep 20 % too much."},
    {"split", tm_assign_split,
     "(topics: tidemark.Topics, classify: (fun(p: tidemark.PartitionInfo): "
     "any)): table<any, tidemark.Topics>",
     "Sorts the partitions into classes; nil leaves a partition out."},
    {"repair", tm_assign_repair,
     "(plan: tidemark.Plan, " ARGUMENTS "): tidemark.Plan",
     "A copy of the plan in which the least loaded members get the rest."},
};

const struct tm_module tm_assign = {
    .name = "assign",
    .sentence = "For assignors: ready-made plans, and parts to build plans.",
    .functions = assign_functions,
    .count = ARRAY_COUNT(assign_functions),
};
