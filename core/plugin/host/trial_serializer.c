/* trial_serializer.c - runs one serializer without a broker. */
#include "plugin/host/trial_private.h"

#include "base/must.h"
#include "plugin/host/plugin_private.h"
#include <lauxlib.h>

/* The default of max.message.bytes, and the most that a broker unpacks. */
enum { TRIAL_RECORD_BYTES_MAX = 1048588, TRIAL_BYTES_MAX = 64 << 20 };

struct chain_input trial_chain_input(const struct plugin_batch *batch,
                                     bool is_fetch)
{
    return (struct chain_input){
        .header = batch->header,
        .payload = batch->payload,
        .context = batch->context,
        .partition = batch->lane,
        .record_bytes_max = is_fetch ? TRIAL_BYTES_MAX : TRIAL_RECORD_BYTES_MAX,
        .bytes_max = TRIAL_BYTES_MAX};
}

/* Runs a serializer with the default on_error, and with key changes and
 * hiding allowed.
 * Errors: those of chain.h, explained in batch->why. */
static enum err trial_serialize(struct plugin *plugin,
                                struct plugin_batch *batch, bool is_fetch,
                                struct arena *arena, struct chain_result *out)
{
    struct chain_member member = {
        .plugin = plugin,
        .hooks = plugin_program_manifest(plugin->program)->hooks,
        .allows_key_change = true,
        .may_hide = true};
    struct chain_input input = trial_chain_input(batch, is_fetch);

    input.members = &member;
    input.members_count = 1;
    return (is_fetch ? chain_fetch : chain_produce)(&input, arena, out,
                                                    &batch->why);
}

/* Pushes the resulting record with its verdict; raises if the plugin failed. */
static int trial_run_hooks(lua_State *lua, bool is_fetch)
{
    struct plugin *plugin = trial_check_plugin(lua, PLUGIN_SERIALIZER);
    struct plugin_batch batch = {0};
    struct arena *arena = trial_read_record(lua, 3, &batch);
    struct chain_result result;
    struct record_iter iter;
    struct record record;

    if (trial_serialize(plugin, &batch, is_fetch, arena, &result)) {
        return luaL_error(lua, "%s", batch.why.text);
    }
    if (result.verdicts[0].is_failure) {
        return luaL_error(lua, "%s", result.verdicts[0].reason.ptr);
    }
    record_iter_init(&iter, &result.header, result.payload);
    must(record_iter_next(&iter, &record));
    luaL_checkstack(lua, 8, "record");
    lua_newtable(lua);
    plugin_set_text(lua, "verdict",
                    str_of(chain_fate_name(result.verdicts[0].fate)));
    plugin_set_text(lua, "reason", result.verdicts[0].reason);
    plugin_set_text(lua, "key", record.key);
    plugin_set_text(lua, "value", record.value);
    lua_pushinteger(lua, record_timestamp(&result.header, &record));
    lua_setfield(lua, -2, "timestamp");
    plugin_push_headers(lua, &record);
    lua_setfield(lua, -2, "headers");
    return 1;
}

int trial_produce(lua_State *lua)
{
    return trial_run_hooks(lua, false);
}

int trial_fetch(lua_State *lua)
{
    return trial_run_hooks(lua, true);
}
