/* plugin_partition.c - asks a partitioner about the records of a batch. */
#include "plugin/host/plugin_private.h"

#include "plugin/host/chain.h"
#include "plugin/tm/tm_verdict.h"
#include <lauxlib.h>

/* One turn of a batch. */
struct plugin_run {
    struct plugin *plugin;
    struct plugin_batch *batch;
    bool has_lists; /* the arguments all and available were made */
    bool has_reached_record;
};

/* __index of the lists of partitions. Lua calls it only for a missing index. */
static int plugin_index_missing(lua_State *lua)
{
    struct plugin_batch *batch =
        container_of(vm_of(lua), struct plugin, vm)->batch;

    if (batch == NULL || lua_type(lua, 2) != LUA_TNUMBER ||
        lua_tonumber(lua, 2) != 0) {
        return 0;
    }
    if (batch->zero_indexes == 0 && !batch->is_strict) {
        luaL_where(lua, 1);
        tm_log_pitfall(lua, "%s%s", lua_tostring(lua, -1), PLUGIN_ZERO_INDEX);
    }
    batch->zero_indexes += batch->progress.zero_count != batch->progress.count;
    batch->progress.zero_count = batch->progress.count;
    return batch->is_strict ? luaL_error(lua, "%s", PLUGIN_ZERO_INDEX) : 0;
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
        run->batch, run->batch->progress.count - 1,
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
        batch->homes[batch->progress.count - 1] = PLUGIN_KEEP;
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
        plugin_refuse(
            run->plugin, PLUGIN_PARTITION,
            lua_pushfstring(
                lua,
                batch->has_inactive
                    ? "returned %s for a topic with active_partitions = %d "
                      "(0-%d)"
                    : "returned %s for a topic with %d partitions (0-%d)",
                luaL_tolstring(lua, -2, NULL), (int)batch->partitions,
                (int)batch->partitions - 1));
    }
    batch->homes[batch->progress.count - 1] = (int32_t)home;
}

/* Pushes the lists of all and of the available partitions. They are made once
 * for a turn: a topic may have thousands, and every record may fail. */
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

/* Moves to the next record that the script is asked about, unless it still owes
 * the answer for the current one. */
bool plugin_partition_has_rest(struct plugin_batch *batch)
{
    struct plugin_progress *at = &batch->progress;

    if (!at->has_begun) {
        at->has_begun = true;
        at->random = plugin_seed(batch->header);
        record_iter_init(&at->iter, batch->header, batch->payload);
    }
    while (!at->is_pending && record_iter_next(&at->iter, &at->record)) {
        batch->homes[at->count++] = PLUGIN_KEEP;
        at->is_second_try = false;
        at->is_pending = !(str_is_null(at->record.key) ? batch->skips_unkeyed
                                                       : batch->skips_keyed);
    }
    return at->is_pending;
}

/* Makes the current record the script's argument `record`. MAY_LJMP. */
static void plugin_show_record(struct plugin *plugin,
                               const struct plugin_batch *batch)
{
    struct plugin_record *shown = plugin->record;

    shown->record = batch->progress.record;
    shown->timestamp = record_timestamp(batch->header, &shown->record);
    plugin_begin_record(plugin, plugin_record_size(&shown->record));
    if (batch->plain_values != NULL) {
        shown->plain_value = &batch->plain_values[batch->progress.count - 1];
        vm_grow_input(&plugin->vm, shown->plain_value->len);
    }
}

/* Calls the script for the remaining records, until the turn is over. */
static int plugin_run_records(lua_State *lua)
{
    enum { RUN = 1, CONTEXT, HOOK, ALL, AVAILABLE, RECORD };
    struct plugin_run *run = lua_touserdata(lua, RUN);
    struct plugin *plugin = run->plugin;
    struct plugin_batch *batch = run->batch;
    struct plugin_record *shown = plugin->record;
    int64_t turn_ns = plugin_limits(plugin)->batch_ns_max;

    plugin_push_hook(plugin, PLUGIN_PARTITION);
    plugin_push_lists(lua, run);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->record_ref);
    while (plugin_partition_has_rest(batch) &&
           plugin->loop->used_ns < turn_ns) {
        run->has_reached_record = true;
        plugin_show_record(plugin, batch);
        lua_pushvalue(lua, HOOK);
        if (str_is_null(shown->record.key)) {
            lua_pushnil(lua);
        } else {
            lua_pushlstring(lua, shown->record.key.ptr, shown->record.key.len);
        }
        lua_pushvalue(lua, ALL);
        lua_pushvalue(lua, AVAILABLE);
        lua_pushvalue(lua, RECORD);
        lua_pushvalue(lua, CONTEXT);
        plugin->host.has_made_verdict = false;
        lua_call(lua, 5, 2);
        plugin_check_verdict(plugin, lua_type(lua, -2) == LUA_TUSERDATA);
        plugin_take_home(lua, run);
        batch->progress.is_pending = false;
        lua_settop(lua, RECORD);
    }
    return 0;
}

static void plugin_fail_pending(struct plugin_batch *batch, struct str reason)
{
    batch->progress.is_pending = false;
    plugin_batch_note(batch, batch->progress.count - 1, PLUGIN_FAILED, reason);
}

/* The loop's fail() */
static bool plugin_fail_record(void *arg, struct str reason, bool is_overrun)
{
    struct plugin_run *run = arg;

    (void)is_overrun;
    if (!run->has_reached_record || !run->batch->progress.is_pending) {
        return false;
    }
    plugin_fail_pending(run->batch, reason);
    return true;
}

/* The first overrun may have another cause than the record, such as a full
 * cache of the script or a stall of the machine. */
static void plugin_take_overrun(struct plugin *plugin,
                                struct plugin_batch *batch, struct str reason)
{
    struct plugin_progress *at = &batch->progress;

    at->has_overrun = true;
    if (at->is_pending && at->is_second_try) {
        batch->overruns.count++;
        batch->overruns.runaways += plugin_ran_away(plugin);
        plugin_fail_pending(batch, reason);
    }
    at->is_second_try = true;
}

enum plugin_turn plugin_partition_turn(struct plugin *plugin,
                                       struct plugin_batch *batch,
                                       struct why *why)
{
    struct plugin_progress *at = &batch->progress;
    struct plugin_run run = {.plugin = plugin, .batch = batch};
    struct plugin_loop loop = {.run = plugin_run_records,
                               .fail = plugin_fail_record,
                               .arg = &run,
                               .context = batch->context,
                               .header = batch->header};
    bool has_overrun;

    if (!plugin_partition_has_rest(batch)) {
        return PLUGIN_TURN_DONE;
    }
    *plugin->record = (struct plugin_record){
        .partition = batch->lane,
        .active = batch->has_inactive ? batch->partitions : 0,
        .choice = batch->choice,
        .is_there = true};
    plugin->batch = batch;
    plugin->host.random = at->random;
    has_overrun = !plugin_loop_once(plugin, &loop, at->has_overrun);
    at->random = plugin->host.random;
    plugin->batch = NULL;
    batch->has_read_record |= plugin->record->was_read;
    batch->has_read_lane |= plugin->record->was_partition_read;
    if (has_overrun && !run.has_reached_record && at->is_second_try) {
        *why = loop.why;
        return PLUGIN_TURN_STUCK;
    }
    if (has_overrun) {
        plugin_take_overrun(plugin, batch, str_of(loop.why.text));
    }
    return plugin_partition_has_rest(batch) ? PLUGIN_TURN_MORE
                                            : PLUGIN_TURN_DONE;
}

void plugin_partition_fail_rest(struct plugin_batch *batch, struct str reason)
{
    while (plugin_partition_has_rest(batch)) {
        plugin_fail_pending(batch, reason);
    }
}

void plugin_partition(struct plugin *plugin, struct plugin_batch *batch)
{
    struct why why;
    enum plugin_turn turn;

    batch->progress = (struct plugin_progress){0};
    do {
        turn = plugin_partition_turn(plugin, batch, &why);
    } while (turn == PLUGIN_TURN_MORE &&
             batch->overruns.count < PLUGIN_OVERRUNS_MAX);
    if (turn == PLUGIN_TURN_STUCK) {
        batch->overruns.count++;
    }
    plugin_partition_fail_rest(
        batch, str_of(turn == PLUGIN_TURN_STUCK ? why.text : batch->why.text));
}
