/* seating_read.c - a seating and a plan from tables that a script has made.
 *
 * A script can use one table in many places, so its memory does not bound the
 * work here: sizes are checked, and loops ask for the deadline. */
#include "plugin/tm/seating_lua.h"

#include "plugin/lua/vm.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>
#include <stdlib.h>

enum { SEATING_RACKS_MAX = 32, SEATING_NAME_BYTES_MAX = 1024 };

struct seating_reading {
    lua_State *lua;
    const struct seating_source *source;
    struct seating *out;
    int32_t subscriptions;
};

bool seating_read_field(lua_State *lua, int index, const char *name, int type)
{
    int table = lua_absindex(lua, index);
    int found;

    if (!lua_istable(lua, table)) {
        lua_pushnil(lua);
        return false;
    }
    lua_pushstring(lua, name);
    found = lua_rawget(lua, table);
    if (found != type && found != LUA_TNIL) {
        luaL_error(lua, "\"%s\" is a %s: expected a %s", name,
                   lua_typename(lua, found), lua_typename(lua, type));
    }
    return found == type;
}

/* The length of the list at the top. */
static int32_t seating_read_count(lua_State *lua, const char *what, int most)
{
    lua_Unsigned count = lua_rawlen(lua, -1);

    if (count > (lua_Unsigned)most) {
        luaL_error(lua, "there are more than %d %s", most, what);
    }
    return (int32_t)count;
}

/* The text at index. */
static struct str seating_read_name(const struct seating_reading *r, int index,
                                    const char *what)
{
    struct str text;

    if (lua_type(r->lua, index) != LUA_TSTRING ||
        lua_rawlen(r->lua, index) > SEATING_NAME_BYTES_MAX) {
        luaL_error(r->lua, "%s must be a string of at most %d bytes", what,
                   SEATING_NAME_BYTES_MAX);
    }
    text = tm_check_str(r->lua, index);
    return r->source->is_whole ? arena_str(r->source->arena, text) : text;
}

/* A field of the value at the top. */
static struct str seating_read_text(const struct seating_reading *r,
                                    const char *name, struct str otherwise)
{
    struct str text = seating_read_field(r->lua, -1, name, LUA_TSTRING)
                          ? seating_read_name(r, -1, name)
                          : otherwise;

    lua_pop(r->lua, 1);
    return text;
}

static int64_t seating_read_integer(lua_State *lua, const char *name,
                                    int64_t otherwise)
{
    int is_whole = 1;
    int64_t number = seating_read_field(lua, -1, name, LUA_TNUMBER)
                         ? lua_tointegerx(lua, -1, &is_whole)
                         : otherwise;

    if (!is_whole) {
        luaL_error(lua, "\"%s\" is not a whole number", name);
    }
    lua_pop(lua, 1);
    return number;
}

/* --- topics --- */

static void seating_read_figures(const struct seating_reading *r,
                                 struct seating_partition *p)
{
    lua_State *lua = r->lua;
    struct str *racks;

    p->leader = (int32_t)seating_read_integer(lua, "leader", -1);
    p->end_offset = seating_read_integer(lua, "end_offset", -1);
    p->committed = seating_read_integer(lua, "committed", -1);
    p->lag = seating_read_integer(lua, "lag", -1);
    if (seating_read_field(lua, -1, "rate", LUA_TNUMBER)) {
        p->rate = lua_tonumber(lua, -1);
    }
    seating_read_field(lua, -2, "racks", LUA_TTABLE);
    p->racks_count = seating_read_count(lua, "racks", SEATING_RACKS_MAX);
    racks =
        arena_array(r->source->arena, (size_t)p->racks_count, sizeof(*racks));
    for (int32_t i = 0; i < p->racks_count; i++) {
        lua_rawgeti(lua, -1, i + 1);
        racks[i] = seating_read_name(r, -1, "a rack");
        lua_pop(lua, 1);
    }
    p->racks = racks;
    lua_pop(lua, 2);
}

static int seating_compare_ids(const void *a, const void *b)
{
    const struct seating_partition *x = a;
    const struct seating_partition *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

/* Reads the list at the top. */
static void seating_read_partitions(const struct seating_reading *r,
                                    const struct seating_topic *topic)
{
    lua_State *lua = r->lua;
    struct seating_partition *all = &r->out->partitions[topic->first];

    for (int32_t i = 0; i < topic->count; i++) {
        if (lua_rawgeti(lua, -1, i + 1) != LUA_TTABLE) {
            luaL_error(lua, "a partition of \"%s\" is a %s: expected a table",
                       topic->name.ptr, luaL_typename(lua, -1));
        }
        all[i].id = (int32_t)seating_read_integer(lua, "id", i);
        if (r->source->is_whole) {
            seating_read_figures(r, &all[i]);
        }
        if (r->source->weights != 0) {
            lua_rawget(lua, r->source->weights);
            all[i].weight = lua_tonumber(lua, -1);
        }
        lua_pop(lua, 1);
    }
    qsort(all, (size_t)topic->count, sizeof(*all), seating_compare_ids);
}

/* The number of partitions of the topic at the top. */
static int32_t seating_read_size(lua_State *lua, struct str name)
{
    lua_Integer count = lua_isinteger(lua, -1) ? lua_tointeger(lua, -1) : -1;

    if (seating_read_field(lua, -1, "partitions", LUA_TTABLE)) {
        count = seating_read_count(lua, "partitions", SEATING_ITEMS_MAX);
    }
    if (count < 0 || count > INT32_MAX) {
        luaL_error(lua,
                   "topic \"%s\" must be a number of partitions, or have a "
                   "list \"partitions\"",
                   name.ptr);
    }
    lua_pop(lua, 1);
    return (int32_t)count;
}

static void seating_read_topics(const struct seating_reading *r)
{
    lua_State *lua = r->lua;
    struct seating *out = r->out;
    int topics = r->source->topics;
    size_t count = 0;
    struct why why;

    for (lua_pushnil(lua); lua_next(lua, topics); lua_pop(lua, 1)) {
        if (++count > SEATING_ITEMS_MAX) {
            luaL_error(lua, "there are more than %d topics", SEATING_ITEMS_MAX);
        }
    }
    out->topics = arena_array(r->source->arena, count, sizeof(*out->topics));
    for (lua_pushnil(lua); lua_next(lua, topics); lua_pop(lua, 1)) {
        struct seating_topic *topic = &out->topics[out->topics_count++];

        topic->name = seating_read_name(r, -2, "the name of a topic");
        topic->count = seating_read_size(lua, topic->name);
    }
    seating_sort(out->topics, out->topics_count, sizeof(*out->topics));
    if (seating_lay_out(out, r->source->arena, &why)) {
        luaL_error(lua, "%s", why.text);
    }
    for (lua_pushnil(lua); lua_next(lua, topics); lua_pop(lua, 2)) {
        int32_t t = seating_find_topic(out, tm_check_str(lua, -2));

        if (seating_read_field(lua, -1, "partitions", LUA_TTABLE)) {
            seating_read_partitions(r, &out->topics[t]);
        }
    }
}

/* --- members; each function reads the member at the top --- */

/* The topic whose name is at index, or SEATING_NONE. */
static int32_t seating_read_topic(const struct seating_reading *r, int index)
{
    return lua_type(r->lua, index) == LUA_TSTRING
               ? seating_find_topic(r->out, tm_check_str(r->lua, index))
               : SEATING_NONE;
}

static struct str seating_read_id(const struct seating_reading *r)
{
    struct str id = lua_istable(r->lua, -1)
                        ? seating_read_text(r, "id", STR_NULL)
                        : seating_read_name(r, -1, "the id of a member");

    if (str_is_null(id)) {
        luaL_error(r->lua, "a member has no \"id\"");
    }
    return id;
}

static void seating_read_subscription(struct seating_reading *r,
                                      struct seating_member *member)
{
    lua_State *lua = r->lua;
    bool is_listed = seating_read_field(lua, -1, "topics", LUA_TTABLE);
    int32_t count = is_listed
                        ? seating_read_count(lua, "topics", SEATING_ITEMS_MAX)
                        : r->out->topics_count;

    r->subscriptions += count;
    if (r->subscriptions > SEATING_SUBSCRIPTIONS_MAX) {
        luaL_error(lua, "the members have more than %d subscriptions",
                   SEATING_SUBSCRIPTIONS_MAX);
    }
    member->topics =
        arena_array(r->source->arena, (size_t)count, sizeof(int32_t));
    for (int32_t i = 0; i < count; i++) {
        int32_t topic = i;

        if (is_listed) {
            lua_rawgeti(lua, -1, i + 1);
            topic = seating_read_topic(r, -1);
            lua_pop(lua, 1);
        }
        if (topic != SEATING_NONE) {
            member->topics[member->topics_count++] = topic;
        }
    }
    seating_sort_topics(member);
    lua_pop(lua, 1);
}

/* Partitions that the seating does not have are skipped. */
static void seating_read_assigned(const struct seating_reading *r,
                                  int32_t member)
{
    lua_State *lua = r->lua;

    if (!seating_read_field(lua, -1, "assigned", LUA_TTABLE)) {
        lua_pop(lua, 1);
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        int32_t topic = seating_read_topic(r, -2);

        vm_check_deadline(lua);
        if (!lua_istable(lua, -1)) {
            luaL_error(lua, "\"assigned\" must have a list for each topic");
        }
        for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
            int32_t p =
                seating_find_partition(r->out, topic, lua_tointeger(lua, -1));

            if (p != SEATING_NONE) {
                r->out->partitions[p].owner = member;
            }
        }
    }
    lua_pop(lua, 1);
}

static void seating_read_member(struct seating_reading *r)
{
    int32_t m = seating_find_member(r->out, seating_read_id(r));
    struct seating_member *member = &r->out->members[m];

    vm_check_deadline(r->lua);
    if (member->topics != NULL) {
        luaL_error(r->lua, "member \"%s\" is listed twice", member->id.ptr);
    }
    seating_read_subscription(r, member);
    seating_read_assigned(r, m);
    if (r->source->is_whole) {
        member->instance_id = seating_read_text(r, "instance_id", STR_NULL);
        member->client_id = seating_read_text(r, "client_id", member->id);
        member->host = seating_read_text(r, "host", STR_LIT("127.0.0.1"));
        member->rack = seating_read_text(r, "rack", STR_NULL);
        member->user_data = seating_read_text(r, "user_data", STR_NULL);
        member->joined_at_ms = seating_read_integer(r->lua, "joined_at", -1);
    }
}

void seating_read(lua_State *lua, const struct seating_source *source,
                  struct seating *out)
{
    struct seating_reading r = {.lua = lua, .source = source, .out = out};

    *out = (struct seating){0};
    lua_pushvalue(lua, source->group);
    if (source->is_whole) {
        out->group_id = seating_read_text(&r, "id", STR_LIT("test"));
        out->reason = seating_read_text(&r, "reason", STR_LIT("join")).ptr;
        out->generation = (int32_t)seating_read_integer(lua, "epoch", 1);
        (void)seating_read_field(lua, -1, "wants_range", LUA_TBOOLEAN);
        out->wants_range = lua_toboolean(lua, -1);
        lua_pop(lua, 1);
    }
    if (!seating_read_field(lua, -1, "members", LUA_TTABLE)) {
        luaL_error(lua, "the group has no list \"members\"");
    }
    if (!lua_istable(lua, source->topics)) {
        luaL_error(lua, "the table \"topics\" is missing");
    }
    seating_read_topics(&r);
    out->members_count = seating_read_count(lua, "members", SEATING_ITEMS_MAX);
    out->members = arena_array(source->arena, (size_t)out->members_count,
                               sizeof(*out->members));
    for (int32_t m = 0; m < out->members_count; m++) {
        lua_rawgeti(lua, -1, m + 1);
        out->members[m].id = seating_read_id(&r);
        lua_pop(lua, 1);
    }
    seating_sort(out->members, out->members_count, sizeof(*out->members));
    for (int32_t m = 0; m < out->members_count; m++) {
        lua_rawgeti(lua, -1, m + 1);
        seating_read_member(&r);
        lua_pop(lua, 1);
    }
    lua_pop(lua, 2);
}

/* --- the plan --- */

static enum err seating_refuse_shape(lua_State *lua, int index,
                                     const char *expected, struct why *why)
{
    return why_set(why, ERR_INVALID,
                   "the plan has a %s in place of %s; a plan looks like "
                   "{ [member.id] = { orders = { 0, 1 } } }",
                   luaL_typename(lua, index), expected);
}

/* Reads the table topic -> partitions at the top. */
static enum err seating_read_share(lua_State *lua, struct seating *seating,
                                   int32_t member, struct why *why)
{
    if (!lua_istable(lua, -1)) {
        return seating_refuse_shape(lua, -1, "a member's topics", why);
    }
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        vm_check_deadline(lua);
        if (lua_type(lua, -2) != LUA_TSTRING) {
            return seating_refuse_shape(lua, -2, "a topic's name", why);
        }
        if (!lua_istable(lua, -1)) {
            return seating_refuse_shape(lua, -1, "a list of partitions", why);
        }
        for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
            int is_whole;
            lua_Integer id = lua_tointegerx(lua, -1, &is_whole);

            if (!is_whole) {
                return seating_refuse_shape(lua, -1, "a partition's id", why);
            }
            if (seating_give(seating, member, tm_check_str(lua, -4), id, why)) {
                return ERR_INVALID;
            }
        }
    }
    return ERR_NONE;
}

enum err seating_read_plan(lua_State *lua, int index, struct seating *seating,
                           struct why *why)
{
    for (lua_pushnil(lua); lua_next(lua, index); lua_pop(lua, 1)) {
        int32_t member;

        vm_check_deadline(lua);
        if (lua_type(lua, -2) != LUA_TSTRING) {
            return seating_refuse_shape(lua, -2, "a member's id", why);
        }
        member = seating_find_member(seating, tm_check_str(lua, -2));
        if (member == SEATING_NONE) {
            return why_set(why, ERR_INVALID,
                           "the plan names \"%s\", which is not a member's id; "
                           "the keys of a plan are member.id, not client_id",
                           lua_tostring(lua, -2));
        }
        if (seating_read_share(lua, seating, member, why)) {
            return ERR_INVALID;
        }
    }
    return ERR_NONE;
}
