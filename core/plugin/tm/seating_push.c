/* seating_push.c - a seating and its plan as Lua tables. */
#include "plugin/tm/seating_lua.h"

#include <lauxlib.h>

static void seating_push_text(lua_State *lua, struct str text)
{
    lua_pushlstring(lua, text.ptr, text.len);
}

static void seating_set_text(lua_State *lua, const char *name, struct str text)
{
    if (!str_is_null(text)) {
        seating_push_text(lua, text);
        lua_setfield(lua, -2, name);
    }
}

static void seating_set_known(lua_State *lua, const char *name, int64_t number)
{
    if (number >= 0) {
        lua_pushinteger(lua, number);
        lua_setfield(lua, -2, name);
    }
}

/* Pushes the list of the topics' names, so that Lua has one copy of each.
 * Returns its index. */
static int seating_push_names(lua_State *lua, const struct seating *seating)
{
    lua_createtable(lua, seating->topics_count, 0);
    for (int32_t t = 0; t < seating->topics_count; t++) {
        seating_push_text(lua, seating->topics[t].name);
        lua_rawseti(lua, -2, t + 1);
    }
    return lua_gettop(lua);
}

void seating_push_child(lua_State *lua)
{
    lua_pushvalue(lua, -1);
    if (lua_rawget(lua, -3) != LUA_TTABLE) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, -2);
        lua_pushvalue(lua, -2);
        lua_rawset(lua, -5);
    }
    lua_remove(lua, -2);
}

/* Pushes a list that has a table topic -> partitions for each member. Returns
 * its index. */
static int seating_push_shares(lua_State *lua, const struct seating *seating,
                               int names, bool of_plan)
{
    lua_createtable(lua, seating->members_count, 0);
    for (int32_t m = 0; m < seating->members_count; m++) {
        lua_newtable(lua);
        lua_rawseti(lua, -2, m + 1);
    }
    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];
        int32_t member = of_plan ? p->planned : p->owner;

        if (member != SEATING_NONE) {
            lua_rawgeti(lua, -1, member + 1);
            lua_rawgeti(lua, names, p->topic + 1);
            seating_push_child(lua);
            lua_pushinteger(lua, p->id);
            lua_rawseti(lua, -2, (lua_Integer)lua_rawlen(lua, -2) + 1);
            lua_pop(lua, 2);
        }
    }
    return lua_gettop(lua);
}

static void seating_push_member(lua_State *lua, const struct seating *seating,
                                const struct seating_member *member, int names)
{
    lua_createtable(lua, 0, 8);
    seating_set_text(lua, "id", member->id);
    seating_set_text(lua, "instance_id", member->instance_id);
    seating_set_text(lua, "client_id", member->client_id);
    seating_set_text(lua, "host", member->host);
    seating_set_text(lua, "rack", member->rack);
    seating_set_text(lua, "user_data", member->user_data);
    seating_set_known(lua, "joined_at", member->joined_at_ms);
    lua_createtable(lua, member->topics_count, 0);
    for (int32_t i = 0, count = 0; i < member->topics_count; i++) {
        if (seating->topics[member->topics[i]].count > 0) {
            lua_rawgeti(lua, names, member->topics[i] + 1);
            lua_rawseti(lua, -2, ++count);
        }
    }
    lua_setfield(lua, -2, "topics");
}

static void seating_push_group(lua_State *lua, const struct seating *seating,
                               int names)
{
    int shares = seating_push_shares(lua, seating, names, false);

    lua_createtable(lua, 0, 6);
    seating_set_text(lua, "id", seating->group_id);
    seating_set_text(lua, "protocol",
                     str_of(seating->is_consumer ? "consumer" : "classic"));
    seating_set_text(lua, "reason", str_of(seating->reason));
    seating_set_known(lua, "epoch", seating->generation);
    lua_pushboolean(lua, seating->wants_range);
    lua_setfield(lua, -2, "wants_range");
    lua_createtable(lua, seating->members_count, 0);
    for (int32_t m = 0; m < seating->members_count; m++) {
        seating_push_member(lua, seating, &seating->members[m], names);
        lua_rawgeti(lua, shares, m + 1);
        lua_setfield(lua, -2, "assigned");
        lua_rawseti(lua, -2, m + 1);
    }
    lua_setfield(lua, -2, "members");
    lua_remove(lua, shares);
}

/* A ninth field would double the memory of each table. */
static void seating_push_partition(lua_State *lua,
                                   const struct seating_partition *p, int names)
{
    lua_createtable(lua, 0, 8);
    lua_rawgeti(lua, names, p->topic + 1);
    lua_setfield(lua, -2, "topic");
    seating_set_known(lua, "id", p->id);
    seating_set_known(lua, "leader", p->leader);
    seating_set_known(lua, "end_offset", p->end_offset);
    seating_set_known(lua, "committed", p->committed);
    seating_set_known(lua, "lag", p->lag);
    if (p->rate >= 0) {
        lua_pushnumber(lua, p->rate);
        lua_setfield(lua, -2, "rate");
    }
    lua_createtable(lua, p->racks_count, 0);
    for (int32_t i = 0; i < p->racks_count; i++) {
        seating_push_text(lua, p->racks[i]);
        lua_rawseti(lua, -2, i + 1);
    }
    lua_setfield(lua, -2, "racks");
}

void seating_push(lua_State *lua, const struct seating *seating)
{
    int names = seating_push_names(lua, seating);

    seating_push_group(lua, seating, names);
    lua_createtable(lua, 0, seating->topics_count);
    for (int32_t t = 0; t < seating->topics_count; t++) {
        const struct seating_topic *topic = &seating->topics[t];

        if (topic->count == 0) {
            continue;
        }
        lua_rawgeti(lua, names, t + 1);
        lua_createtable(lua, 0, 1);
        lua_createtable(lua, topic->count, 0);
        for (int32_t i = 0; i < topic->count; i++) {
            seating_push_partition(lua, &seating->partitions[topic->first + i],
                                   names);
            lua_rawseti(lua, -2, i + 1);
        }
        lua_setfield(lua, -2, "partitions");
        lua_rawset(lua, -3);
    }
    lua_remove(lua, names);
}

void seating_push_plan(lua_State *lua, const struct seating *seating)
{
    int names = seating_push_names(lua, seating);
    int shares = seating_push_shares(lua, seating, names, true);

    lua_createtable(lua, 0, seating->members_count);
    for (int32_t m = 0; m < seating->members_count; m++) {
        seating_push_text(lua, seating->members[m].id);
        lua_rawgeti(lua, shares, m + 1);
        lua_rawset(lua, -3);
    }
    lua_replace(lua, names);
    lua_settop(lua, names);
}
