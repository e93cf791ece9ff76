/* plugin_loop.c - calls one hook for the records of a batch, within its time.
 *
 * The records share one allowance, so the clock is hardly ever read. When it
 * runs short, it is renewed between two records (allowance_core.h). */
#include "plugin/host/plugin_private.h"

uint64_t plugin_seed(const struct batch_header *header)
{
    if (header->producer_id < 0) {
        return header->crc;
    }
    return (uint64_t)header->producer_id * UINT64_C(0x9e3779b97f4a7c15) ^
           (uint64_t)header->producer_epoch << 32 ^
           (uint64_t)header->base_sequence;
}

static bool plugin_loop_is_late(const struct plugin_loop *loop)
{
    return loop->used_ns_max > 0 && loop->used_ns > loop->used_ns_max;
}

void plugin_renew_time(struct plugin *plugin, size_t bytes)
{
    plugin->loop->used_ns += vm_renew_time(&plugin->vm);
    vm_begin_input(&plugin->vm, bytes);
    if (plugin_loop_is_late(plugin->loop)) {
        vm_halt(plugin->vm.lua);
    }
}

static int plugin_resume(lua_State *lua)
{
    const struct plugin_loop *loop = lua_touserdata(lua, 1);

    plugin_push_context(lua, loop->context, loop->header);
    for (;;) {
        lua_settop(lua, 2);
        lua_pushcfunction(lua, plugin_explain);
        lua_pushcfunction(lua, loop->run);
        lua_pushlightuserdata(lua, loop->arg);
        lua_pushvalue(lua, 2);
        if (lua_pcall(lua, 2, 0, 3) == LUA_OK) {
            return 0;
        }
        if (vm_is_over_limit(vm_of(lua)) ||
            !loop->fail(loop->arg,
                        lua_type(lua, -1) == LUA_TSTRING
                            ? tm_check_str(lua, -1)
                            : STR_LIT("an error that is not text"),
                        false)) {
            return lua_error(lua);
        }
    }
}

bool plugin_loop_once(struct plugin *plugin, struct plugin_loop *loop,
                      bool follows_overrun)
{
    struct allowance allowance =
        plugin_allowance(plugin, loop->header->record_count, loop->bytes);
    enum err err;

    if (follows_overrun) {
        allowance.base_ns = MIN(allowance.own_ns, allowance.max_ns);
        allowance.byte_ns = allowance.own_byte_ns;
    }
    plugin->loop = loop;
    plugin->host.schemas.decoder = loop->context->decoder;
    err = plugin_call(plugin, plugin_resume, loop, allowance, &loop->why);
    plugin->loop = NULL;
    return err == ERR_NONE;
}

bool plugin_loop(struct plugin *plugin, struct plugin_loop *loop)
{
    const struct plugin_limits *limits = plugin_limits(plugin);
    int64_t byte_ns = limits->byte_ns + limits->input_byte_ns;

    if (!loop->takes_turns) {
        loop->used_ns_max =
            2 *
            (limits->batch_ns + limits->record_ns * loop->header->record_count +
             byte_ns * (int64_t)loop->bytes);
    }
    for (int i = 0; i < PLUGIN_OVERRUNS_MAX && !plugin_loop_is_late(loop);
         i++) {
        if (plugin_loop_once(plugin, loop, i > 0)) {
            return true;
        }
        if (plugin_loop_is_late(loop)) {
            (void)why_set(&loop->why, ERR_LIMIT,
                          "the batch took more than %d ms",
                          (int)(loop->used_ns_max / 1000000));
        }
        loop->overruns->count++;
        loop->overruns->runaways += plugin_ran_away(plugin);
        (void)loop->fail(loop->arg, str_of(loop->why.text), true);
    }
    return false;
}
