/* plugin_partition.c - asks a partitioner about the records of a batch.
 *
 * One protected call serves all records. An error of the script unwinds it, so
 * another protected call continues after the record that failed. */
#include "plugin/plugin_private.h"

#include "script/watchdog.h"
#include <lauxlib.h>

/* A batch under way. */
struct plugin_run {
    struct plugin *plugin;
    struct plugin_batch *batch;
    struct record_iter iter;
    int32_t at; /* the record that the script is called for */
};

/* Whether the table at the top has the partitions 0 to count - 1: a script can
 * have written to it. */
static bool plugin_is_all(lua_State *lua, int32_t count)
{
    bool is_all = true;

    for (int32_t i = 0; i < count && is_all; i++) {
        lua_rawgeti(lua, -1, i + 1);
        is_all = lua_isinteger(lua, -1) && lua_tointeger(lua, -1) == i;
        lua_pop(lua, 1);
    }
    return is_all && lua_rawlen(lua, -1) == (lua_Unsigned)count;
}

/* Pushes the list of all partitions. */
static void plugin_push_all(lua_State *lua, struct plugin *plugin,
                            int32_t count)
{
    if (plugin->all_ref != LUA_NOREF) {
        lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->all_ref);
        if (plugin_is_all(lua, count)) {
            return;
        }
        lua_pop(lua, 1);
    }
    lua_createtable(lua, count, 0);
    for (int32_t i = 0; i < count; i++) {
        lua_pushinteger(lua, i);
        lua_rawseti(lua, -2, i + 1);
    }
    luaL_unref(lua, LUA_REGISTRYINDEX, plugin->all_ref);
    lua_pushvalue(lua, -1);
    plugin->all_ref = luaL_ref(lua, LUA_REGISTRYINDEX);
}

/* Pushes the list of the partitions that take writes. all: where the list of
 * all partitions is on the stack. */
static void plugin_push_available(lua_State *lua,
                                  const struct plugin_batch *batch, int all)
{
    if (batch->available == NULL) {
        lua_pushvalue(lua, all);
        return;
    }
    lua_createtable(lua, batch->partitions, 0);
    for (int32_t i = 0, count = 0; i < batch->partitions; i++) {
        if (batch->available[i]) {
            lua_pushinteger(lua, i);
            lua_rawseti(lua, -2, ++count);
        }
    }
}

/* What the script returned, at -2 and -1, as a home. MAY_LJMP. */
static int32_t plugin_home(struct plugin *plugin,
                           const struct plugin_batch *batch)
{
    lua_State *lua = plugin->vm.lua;
    int is_whole = 0;
    lua_Integer home;

    if (lua_isnil(lua, -2)) {
        if (!lua_isnil(lua, -1)) {
            plugin_refuse(plugin, PLUGIN_PARTITION,
                          luaL_tolstring(lua, -1, NULL));
        }
        return PLUGIN_KEEP;
    }
    if (lua_type(lua, -2) != LUA_TNUMBER) {
        plugin_refuse(plugin, PLUGIN_PARTITION,
                      lua_pushfstring(lua,
                                      "returned a %s: expected the number of "
                                      "a partition, or nil",
                                      luaL_typename(lua, -2)));
    }
    home = lua_tointegerx(lua, -2, &is_whole);
    if (!is_whole || home < 0 || home >= batch->partitions) {
        plugin_refuse(plugin, PLUGIN_PARTITION,
                      lua_pushfstring(
                          lua,
                          "returned %s for a topic with %d partitions (0-%d)",
                          luaL_tolstring(lua, -2, NULL), (int)batch->partitions,
                          (int)batch->partitions - 1));
    }
    return (int32_t)home;
}

/* The records that are left: 1 partition(), 2 all, 3 the record, 4 context,
 * 5 available. */
static int plugin_run_records(lua_State *lua)
{
    struct plugin_run *run = lua_touserdata(lua, 1);
    struct plugin_batch *batch = run->batch;
    struct plugin_record *shown = run->plugin->record;

    lua_settop(lua, 0);
    plugin_push_hook(run->plugin, PLUGIN_PARTITION);
    plugin_push_all(lua, run->plugin, batch->partitions);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, run->plugin->record_ref);
    plugin_push_context(lua, batch->context, batch->header);
    plugin_push_available(lua, batch, 2);
    *shown = (struct plugin_record){.partition = batch->lane, .is_there = true};
    while (record_iter_next(&run->iter, &shown->record)) {
        const struct record *record = &shown->record;

        run->at++;
        if (str_is_null(record->key) ? batch->skips_unkeyed
                                     : batch->skips_keyed) {
            batch->homes[run->at] = PLUGIN_KEEP;
            continue;
        }
        shown->timestamp = record_timestamp(batch->header, record);
        if (batch->plain_values != NULL) {
            shown->plain_value = &batch->plain_values[run->at];
        }
        lua_pushvalue(lua, 1);
        if (str_is_null(record->key)) {
            lua_pushnil(lua);
        } else {
            lua_pushlstring(lua, record->key.ptr, record->key.len);
        }
        lua_pushvalue(lua, 2);
        lua_pushvalue(lua, 5);
        lua_pushvalue(lua, 3);
        lua_pushvalue(lua, 4);
        lua_call(lua, 5, 2);
        batch->homes[run->at] = plugin_home(run->plugin, batch);
        lua_settop(lua, 5);
    }
    return 0;
}

/* The script failed for the records from first to before end. */
static void plugin_note_failure(struct plugin_batch *batch, int32_t first,
                                int32_t end, enum err err,
                                const struct why *why)
{
    if (batch->failures == 0) {
        batch->failed_record = first;
        batch->why = *why;
    }
    for (int32_t i = first; i < end; i++) {
        batch->homes[i] = PLUGIN_FAILED;
    }
    batch->failures += end - first;
    batch->timeouts += err == ERR_LIMIT;
}

void plugin_partition(struct plugin *plugin, struct plugin_batch *batch)
{
    int32_t count = batch->header->record_count;
    int64_t budget_ns = plugin_budget_ns(plugin, count, batch->payload.len);
    int64_t until_ns = 0; /* for records behind the first that failed */
    struct plugin_run run = {.plugin = plugin, .batch = batch, .at = -1};
    struct why why;

    batch->failures = 0;
    batch->timeouts = 0;
    plugin->host.random = plugin_seed(batch->header);
    record_iter_init(&run.iter, batch->header, batch->payload);
    while (run.at + 1 < count) {
        int32_t before = run.at;
        enum err err =
            plugin_call(plugin, plugin_run_records, &run, budget_ns, &why);
        /* Without a record there is no room for the script at all. */
        bool gives_up =
            run.at == before || (err == ERR_LIMIT && batch->timeouts > 0);

        if (!err) {
            break;
        }
        if (until_ns == 0) {
            until_ns = watchdog_cpu_ns() + budget_ns;
        } else if (watchdog_cpu_ns() >= until_ns) {
            gives_up =
                true; /* each record fails in time, all together do not */
            err = ERR_LIMIT;
        }
        if (gives_up) {
            plugin_note_failure(batch, MAX(run.at, 0), count, err, &why);
            break;
        }
        plugin_note_failure(batch, run.at, run.at + 1, err, &why);
    }
}
