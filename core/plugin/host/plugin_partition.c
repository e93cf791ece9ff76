/* plugin_partition.c - asks a partitioner about the records of a batch. */
#include "plugin/host/plugin_private.h"

#include "plugin/host/chain.h"
#include "plugin/tm/tm_verdict.h"
#include <lauxlib.h>

/* A batch under way. */
struct plugin_run {
    struct plugin *plugin;
    struct plugin_batch *batch;
    struct record_iter iter;
    int32_t at;      /* the record that the script is called for */
    bool is_pending; /* the script has not answered for it yet */
    bool has_lists;  /* the arguments all and available were made */
    int32_t zero_at; /* the last record for which it read index 0; or -1 */
};

/* __index of the lists of partitions. Lua calls it only for a missing index. */
static int plugin_index_missing(lua_State *lua)
{
    struct plugin_run *run = container_of(vm_of(lua), struct plugin, vm)->run;

    if (run == NULL || lua_type(lua, 2) != LUA_TNUMBER ||
        lua_tonumber(lua, 2) != 0) {
        return 0;
    }
    if (run->zero_at < 0 && !run->batch->is_strict) {
        luaL_where(lua, 1);
        tm_log_pitfall(lua, "%s%s", lua_tostring(lua, -1), PLUGIN_ZERO_INDEX);
    }
    run->batch->zero_indexes += run->zero_at != run->at;
    run->zero_at = run->at;
    return run->batch->is_strict ? luaL_error(lua, "%s", PLUGIN_ZERO_INDEX) : 0;
}

/* Lets the list at the top report a read of index 0. */
static void plugin_guard_list(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, plugin_index_missing);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
}

/* Whether the table at the top has the partitions 0 to count - 1: a script can
 * have written to it. */
static bool plugin_is_all(lua_State *lua, int32_t count)
{
    bool is_intact = vm_list_is_intact(vm_of(lua), count);
    bool is_all = true;

    for (int32_t i = 0; !is_intact && i < count && is_all; i++) {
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
    luaL_unref(lua, LUA_REGISTRYINDEX, plugin->all_ref);
    plugin->all_ref = LUA_NOREF;
    vm_push_list(lua, count);
    plugin_guard_list(lua);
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
    plugin_guard_list(lua);
    for (int32_t i = 0, count = 0; i < batch->partitions; i++) {
        if (batch->available[i]) {
            lua_pushinteger(lua, i);
            lua_rawseti(lua, -2, ++count);
        }
    }
}

void plugin_batch_note(struct plugin_batch *batch, int32_t index, int32_t home,
                       struct str reason)
{
    if (batch->reasons == NULL) {
        batch->reasons =
            arena_array(batch->store.arena, (size_t)batch->header->record_count,
                        sizeof(batch->reasons[0]));
    }
    batch->homes[index] = home;
    batch->reasons[index] = message_keep(&batch->store, reason);
    batch->rejections += home == PLUGIN_REJECTED;
    if (home == PLUGIN_FAILED && batch->failures++ == 0) {
        batch->failed_record = index;
        why_set(&batch->why, ERR_INVALID, "%s", batch->reasons[index].ptr);
    }
}

/* Explains a result at -2 that is not a partition or a verdict. MAY_LJMP. */
static const char *plugin_explain_result(lua_State *lua,
                                         const struct plugin *plugin)
{
    int result = lua_absindex(lua, -2);
    const char *more = "";

    if (lua_touserdata(lua, result) == plugin->record) {
        return "returned the record, which is read-only: expected the number "
               "of a partition, or nil";
    }
    if (lua_istable(lua, result)) {
        lua_pushliteral(lua, "topic");
        if (lua_rawget(lua, result) != LUA_TNIL) {
            more = "; " PLUGIN_NO_ROUTING;
        } else if (lua_rawlen(lua, result) > 0) {
            more = "; " PLUGIN_NO_SPLITTING;
        }
    } else if (lua_type(lua, result) == LUA_TSTRING &&
               !lua_isnumber(lua, result)) {
        more = "; " PLUGIN_NO_ROUTING;
    }
    return lua_pushfstring(
        lua, "returned a %s: expected the number of a partition, or nil%s",
        lua_islightuserdata(lua, result) ? "JSON null"
                                         : luaL_typename(lua, result),
        more);
}

/* Takes the result at -2, which is neither a number nor nil. MAY_LJMP. */
static void plugin_take_verdict(lua_State *lua, const struct plugin_run *run)
{
    enum chain_fate fate;
    struct str reason;

    if (!tm_verdict_read(lua, -2, &fate, &reason)) {
        plugin_refuse(run->plugin, PLUGIN_PARTITION,
                      plugin_explain_result(lua, run->plugin));
    }
    if (fate != CHAIN_REJECT && fate != CHAIN_DEAD_LETTER) {
        plugin_refuse(run->plugin, PLUGIN_PARTITION,
                      lua_pushfstring(lua,
                                      "returned tm.%s(): a partitioner can "
                                      "return tm.reject() or tm.dead_letter()",
                                      chain_fate_name(fate)));
    }
    plugin_batch_note(
        run->batch, run->at,
        fate == CHAIN_REJECT ? PLUGIN_REJECTED : PLUGIN_DEAD_LETTER, reason);
}

/* Takes the script's results at -2 and -1 as the record's home. MAY_LJMP. */
static void plugin_take_home(lua_State *lua, const struct plugin_run *run)
{
    const struct plugin_batch *batch = run->batch;
    int type = lua_type(lua, -2);
    int is_whole = 0;
    lua_Integer home;

    if (type == LUA_TNIL) {
        if (!lua_isnil(lua, -1)) {
            plugin_refuse(run->plugin, PLUGIN_PARTITION,
                          luaL_tolstring(lua, -1, NULL));
        }
        batch->homes[run->at] = PLUGIN_KEEP;
        return;
    }
    if (type != LUA_TNUMBER) {
        plugin_take_verdict(lua, run);
        return;
    }
    if (lua_type(lua, -1) == LUA_TSTRING) {
        plugin_warn(run->plugin, "returned several values, and only the first "
                                 "counts: " PLUGIN_NO_ROUTING);
    }
    home = lua_tointegerx(lua, -2, &is_whole);
    if (!is_whole || home < 0 || home >= batch->partitions) {
        run->plugin->wrong_home_max =
            MAX(run->plugin->wrong_home_max, (int64_t)home);
        plugin_refuse(run->plugin, PLUGIN_PARTITION,
                      lua_pushfstring(
                          lua,
                          "returned %s for a topic with %d partitions (0-%d)",
                          luaL_tolstring(lua, -2, NULL), (int)batch->partitions,
                          (int)batch->partitions - 1));
    }
    batch->homes[run->at] = (int32_t)home;
}

/* Pushes the lists of all and of the available partitions. They are made once
 * for a batch: a topic may have thousands, and every record may fail. */
static void plugin_push_lists(lua_State *lua, struct plugin_run *run)
{
    if (run->has_lists) {
        lua_rawgeti(lua, LUA_REGISTRYINDEX, run->plugin->all_ref);
        lua_rawgetp(lua, LUA_REGISTRYINDEX, run->plugin);
        return;
    }
    plugin_push_all(lua, run->plugin, run->batch->partitions);
    plugin_push_available(lua, run->batch, lua_gettop(lua));
    lua_pushvalue(lua, -1);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, run->plugin);
    run->has_lists = true;
}

/* Calls the script for the remaining records. */
static int plugin_run_records(lua_State *lua)
{
    enum { RUN = 1, CONTEXT, HOOK, ALL, AVAILABLE, RECORD };
    struct plugin_run *run = lua_touserdata(lua, RUN);
    struct plugin_batch *batch = run->batch;
    struct plugin_record *shown = run->plugin->record;

    plugin_push_hook(run->plugin, PLUGIN_PARTITION);
    plugin_push_lists(lua, run);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, run->plugin->record_ref);
    *shown = (struct plugin_record){.partition = batch->lane, .is_there = true};
    while (record_iter_next(&run->iter, &shown->record)) {
        const struct record *record = &shown->record;

        run->at++;
        if (str_is_null(record->key) ? batch->skips_unkeyed
                                     : batch->skips_keyed) {
            batch->homes[run->at] = PLUGIN_KEEP;
            continue;
        }
        run->is_pending = true;
        shown->timestamp = record_timestamp(batch->header, record);
        vm_begin_input(&run->plugin->vm, plugin_record_size(record));
        if (batch->plain_values != NULL) {
            shown->plain_value = &batch->plain_values[run->at];
            vm_grow_input(&run->plugin->vm, shown->plain_value->len);
        }
        lua_pushvalue(lua, HOOK);
        if (str_is_null(record->key)) {
            lua_pushnil(lua);
        } else {
            lua_pushlstring(lua, record->key.ptr, record->key.len);
        }
        lua_pushvalue(lua, ALL);
        lua_pushvalue(lua, AVAILABLE);
        lua_pushvalue(lua, RECORD);
        lua_pushvalue(lua, CONTEXT);
        run->plugin->host.has_made_verdict = false;
        lua_call(lua, 5, 2);
        batch->has_read_lane |= shown->was_partition_read;
        plugin_check_verdict(run->plugin, lua_type(lua, -2) == LUA_TUSERDATA);
        plugin_take_home(lua, run);
        run->is_pending = false;
        lua_settop(lua, RECORD);
    }
    return 0;
}

static bool plugin_fail_record(void *arg, struct str reason, bool is_overrun)
{
    struct plugin_run *run = arg;

    (void)is_overrun;
    if (!run->is_pending) {
        return false;
    }
    run->is_pending = false;
    plugin_batch_note(run->batch, run->at, PLUGIN_FAILED, reason);
    return true;
}

void plugin_partition(struct plugin *plugin, struct plugin_batch *batch)
{
    int32_t count = batch->header->record_count;
    struct plugin_run run = {
        .plugin = plugin, .batch = batch, .at = -1, .zero_at = -1};
    struct plugin_loop loop = {.run = plugin_run_records,
                               .fail = plugin_fail_record,
                               .arg = &run,
                               .context = batch->context,
                               .header = batch->header,
                               .allowance = plugin_allowance(plugin, count, 0),
                               .overruns = &batch->overruns};

    record_iter_init(&run.iter, batch->header, batch->payload);
    plugin->run = &run;
    if (!plugin_loop(plugin, &loop)) {
        for (int32_t i = run.at + 1; i < count; i++) {
            plugin_batch_note(batch, i, PLUGIN_FAILED, str_of(loop.why.text));
        }
    }
    plugin->run = NULL;
}
