/* assignor.c - asks a plugin for the plan of a group. */
#include "plugin/host/assignor.h"

#include "plugin/host/plugin_private.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/seating_lua.h"
#include "plugin/tm/assign_core.h"
#include <inttypes.h>
#include <lauxlib.h>

#define ASSIGNOR_JSON_NS INT64_C(10000000000)

struct assignor_job {
    struct plugin *plugin;
    struct seating *seating;
    struct str json;
    struct arena *arena;
};

/* Estimates the size of the group, as if it were a record. */
static size_t assignor_input_bytes(const struct seating *seating)
{
    enum { ENTRY_BYTES = 16 };
    size_t bytes = (size_t)seating->partitions_count * ENTRY_BYTES;

    for (int32_t i = 0; i < seating->members_count; i++) {
        const struct seating_member *member = &seating->members[i];

        bytes += member->id.len + member->client_id.len + member->rack.len +
                 member->instance_id.len + member->user_data.len +
                 (size_t)member->topics_count * ENTRY_BYTES;
    }
    return bytes;
}

static int assignor_ask(lua_State *lua)
{
    enum { HANDLER = 2, PLAN, REASON };
    const struct assignor_job *job = lua_touserdata(lua, 1);
    struct str group_id = job->seating->group_id;
    struct why why;

    vm_begin_input(&job->plugin->vm, assignor_input_bytes(job->seating));
    lua_pushcfunction(lua, plugin_explain);
    plugin_push_hook(job->plugin, PLUGIN_ASSIGN);
    seating_push(lua, job->seating);
    lua_createtable(lua, 0, 1);
    lua_pushlstring(lua, group_id.ptr, group_id.len);
    lua_setfield(lua, -2, "group");
    if (lua_pcall(lua, 3, 2, HANDLER) != LUA_OK) {
        return lua_error(lua);
    }
    if (!lua_istable(lua, PLAN)) {
        plugin_refuse(job->plugin, PLUGIN_ASSIGN,
                      lua_isstring(lua, REASON)
                          ? lua_tostring(lua, REASON)
                          : lua_pushfstring(lua, "returned %s: expected a plan",
                                            luaL_tolstring(lua, PLAN, NULL)));
    }
    if (seating_read_plan(lua, PLAN, job->seating, &why)) {
        plugin_refuse(job->plugin, PLUGIN_ASSIGN, why.text);
    }
    return 0;
}

/* Returns how many partitions it added to the plan. */
static int32_t assignor_repair(struct seating *seating, struct why *why)
{
    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];

        if (p->planned == SEATING_NONE) {
            int32_t added = assign_rest(seating);

            why_set(why, ERR_NONE,
                    "%.*s-%" PRId32 " was given to nobody; the least loaded "
                    "members got the forgotten partitions (%" PRId32 ")",
                    STR_ARG(seating->topics[p->topic].name), p->id, added);
            return added;
        }
    }
    return 0;
}

enum err assignor_run(struct plugin *plugin, struct assignor_call *call,
                      struct why *why)
{
    struct assignor_job job = {.plugin = plugin, .seating = call->seating};
    enum err err;

    seating_clear_plan(call->seating);
    plugin->host.random = (uint64_t)call->seating->generation;
    err = plugin_call(plugin, assignor_ask, &job,
                      plugin_allowance(plugin, 0, 0), why);
    call->overruns = (struct plugin_overruns){
        .count = err == ERR_LIMIT,
        .runaways = err == ERR_LIMIT && plugin_ran_away(plugin)};
    call->memory_bytes = plugin_memory_bytes(plugin);
    vm_collect(&plugin->vm); /* the next call may be days away */
    call->repaired = err || call->allows_unassigned
                         ? 0
                         : assignor_repair(call->seating, why);
    return err;
}

static int assignor_decode(lua_State *lua)
{
    const struct assignor_job *job = lua_touserdata(lua, 1);
    const struct seating_source source = {
        .group = 2, .topics = 3, .is_whole = true, .arena = job->arena};

    if (luajson_decode(lua, job->json, false) != 1) {
        return lua_error(lua);
    }
    seating_read_field(lua, source.group, "topics", LUA_TTABLE);
    seating_read(lua, &source, job->seating);
    return 0;
}

enum err assignor_read_json(struct plugin *plugin, struct str json,
                            struct arena *arena, struct seating *out,
                            struct why *why)
{
    struct assignor_job job = {.seating = out, .json = json, .arena = arena};

    return plugin_call(plugin, assignor_decode, &job,
                       (struct allowance){.base_ns = ASSIGNOR_JSON_NS}, why);
}
