/* router.c - see router.h. */
#include "plugin/host/router.h"

#include "base/map.h"
#include "base/text.h"
#include "plugin/host/plugin_private.h"
#include "plugin/tm/tm_verdict.h"
#include <lauxlib.h>
#include <math.h>

/* In 1973. A smaller `at` is probably a delay, or a time in seconds. */
#define ROUTER_LIKELY_MS_MIN INT64_C(100000000000)

struct router_pass {
    struct plugin *plugin;
    struct router_batch *batch;
    struct message_store store;
    struct record_iter iter;
    struct record record;         /* the current one */
    struct router_result *result; /* NULL: no call is running */
};

/* format: has at most one %s, for the detail. MAY_LJMP. */
static void router_refuse(const struct router_pass *pass, const char *format,
                          const char *detail)
{
    plugin_refuse(pass->plugin, PLUGIN_ROUTE,
                  lua_pushfstring(pass->plugin->vm.lua, format, detail));
}

static void router_read_key(lua_State *lua, const struct router_pass *pass)
{
    struct str key;

    if (lua_type(lua, -1) != LUA_TSTRING) {
        router_refuse(pass,
                      lua_isnumber(lua, -1)
                          ? "returned a %s as `key`: use tostring()"
                          : "returned a %s as `key`: expected a string",
                      luaL_typename(lua, -1));
    }
    key = tm_check_str(lua, -1);
    pass->result->key_hash = map_hash(key);
    pass->result->key_hash += pass->result->key_hash == 0;
    if (pass->batch->keeps_keys) {
        pass->result->key = arena_str(pass->store.arena, key);
    }
}

static void router_read_at(lua_State *lua, const struct router_pass *pass)
{
    lua_Number rounded = ceil(lua_tonumber(lua, -1));
    lua_Integer ms = lua_tointeger(lua, -1);

    if (lua_type(lua, -1) != LUA_TNUMBER) {
        router_refuse(pass,
                      "returned a %s as `at`: expected milliseconds since "
                      "1970; tonumber() converts a string",
                      luaL_typename(lua, -1));
    }
    if (!lua_isinteger(lua, -1) && !lua_numbertointeger(rounded, &ms)) {
        router_refuse(pass,
                      "returned an `at` that is too large or NaN: limit it "
                      "with math.min()",
                      "");
    }
    if (ms > 0 && ms < ROUTER_LIKELY_MS_MIN &&
        pass->plugin->record->timestamp >= ROUTER_LIKELY_MS_MIN) {
        plugin_warn(pass->plugin, "returned an `at` before 1974, which delays "
                                  "nothing; it is in milliseconds since 1970, "
                                  "such as record.timestamp + 5000");
    } else if (ms > 0 && ms < ROUTER_LIKELY_MS_MIN &&
               pass->plugin->record->timestamp < 0) {
        plugin_warn(pass->plugin,
                    "returned an `at` that delays nothing; this "
                    "record has no timestamp, so record.timestamp "
                    "is -1: use tm.time.now() for such records");
    }
    pass->result->at_ms = MAX(ms, 0);
}

static void router_read_to(lua_State *lua, const struct router_pass *pass)
{
    struct str to;

    if (lua_type(lua, -1) != LUA_TSTRING) {
        router_refuse(pass, "returned a %s as `to`: expected a string",
                      luaL_typename(lua, -1));
    }
    to = tm_check_str(lua, -1);
    if (to.len == 0 || to.len > ROUTER_TO_BYTES_MAX || !text_is_utf8(to)) {
        router_refuse(pass,
                      "returned a `to` that is not a client.id: expected 1 to "
                      "255 bytes of UTF-8, or nil for any member",
                      "");
    }
    pass->result->text = arena_str(pass->store.arena, to);
}

/* Reads the table at the top. false and JSON null count as nil. */
static void router_read_fields(lua_State *lua, const struct router_pass *pass)
{
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        const char *name = lua_type(lua, -2) == LUA_TSTRING
                               ? lua_tostring(lua, -2)
                               : "an unnamed value";
        void (*read)(lua_State *, const struct router_pass *) =
            strcmp(name, "key") == 0  ? router_read_key
            : strcmp(name, "at") == 0 ? router_read_at
            : strcmp(name, "to") == 0 ? router_read_to
                                      : NULL;

        if (read == NULL) {
            router_refuse(pass, "route can return key, at and to, not %s",
                          name);
        } else if (lua_toboolean(lua, -1) && !lua_islightuserdata(lua, -1)) {
            read(lua, pass);
        }
    }
}

/* Reads the hook's two results at the top. MAY_LJMP. */
static void router_read(lua_State *lua, struct router_pass *pass)
{
    struct router_result *result = pass->result;

    if (lua_isnil(lua, -2) && !lua_isnil(lua, -1)) {
        router_refuse(pass, "%s", luaL_tolstring(lua, -1, NULL));
    }
    lua_pop(lua, 1);
    if (lua_istable(lua, -1)) {
        router_read_fields(lua, pass);
    } else if (tm_verdict_read(lua, -1, &result->fate, &result->text)) {
        result->text = message_keep(&pass->store, result->text);
    } else if (!lua_isnil(lua, -1)) {
        router_refuse(pass,
                      "returned a %s: expected nothing, a table such as "
                      "{ key = record.key }, tm.drop() or tm.dead_letter()",
                      luaL_typename(lua, -1));
    }
    if (result->fate == CHAIN_MARKED || result->fate == CHAIN_REJECT) {
        router_refuse(pass, PLUGIN_ROUTER_VERDICTS,
                      chain_fate_name(result->fate));
    }
    plugin_check_verdict(pass->plugin, result->fate != CHAIN_KEEP);
}

static bool router_next(struct router_pass *pass)
{
    struct router_batch *batch = pass->batch;

    if (batch->halt != CHAIN_HALT_NONE ||
        !record_iter_next(&pass->iter, &pass->record)) {
        return false;
    }
    pass->result = &batch->results[batch->count];
    pass->result->offset =
        batch->header->base_offset + pass->record.offset_delta;
    return true;
}

/* Sets the current record's fields in the ctx at the top. */
static void router_set_history(lua_State *lua, const struct router_pass *pass)
{
    struct queue_ranges all = pass->batch->history;
    int64_t offset = pass->result->offset;
    int32_t at = queue_ranges_find(all, offset);
    const struct queue_range *range =
        at < all.count && all.items[at].first <= offset ? &all.items[at] : NULL;

    lua_pushinteger(lua, range == NULL ? 0 : range->deliveries);
    lua_setfield(lua, -2, "deliveries");
    if (range == NULL || range->deliveries == 0) {
        lua_pushnil(lua);
    } else {
        lua_pushinteger(lua, range->failed_at_ms);
    }
    lua_setfield(lua, -2, "failed_at");
}

/* A router has its own ctx, because its results hold for all members. */
static int router_call(lua_State *lua)
{
    struct router_pass *pass = lua_touserdata(lua, 1);
    struct router_batch *batch = pass->batch;
    struct plugin *plugin = pass->plugin;

    lua_createtable(lua, 0, 4);
    plugin_set_text(lua, "group", batch->group);
    plugin_set_text(lua, "topic", batch->context->topic);
    while (router_next(pass)) {
        plugin_begin_record(plugin, plugin_record_size(&pass->record));
        plugin->host.has_made_verdict = false;
        *plugin->record = (struct plugin_record){
            .record = pass->record,
            .timestamp = record_timestamp(batch->header, &pass->record),
            .stored_in = batch->header,
            .partition = batch->partition,
            .is_there = true};
        router_set_history(lua, pass);
        plugin_push_hook(plugin, PLUGIN_ROUTE);
        lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->record_ref);
        lua_pushvalue(lua, 3);
        lua_call(lua, 2, 2);
        router_read(lua, pass);
        batch->tally.fates[pass->result->fate]++;
        batch->count++;
        pass->result = NULL;
        lua_settop(lua, 3);
    }
    return 0;
}

static bool router_fail(void *arg, struct str reason, bool is_overrun)
{
    struct router_pass *pass = arg;
    struct router_batch *batch = pass->batch;
    int64_t offset;

    if (pass->result == NULL) {
        return false;
    }
    offset = pass->result->offset;
    pass->result = NULL;
    if (is_overrun && offset > batch->last_try_offset) {
        batch->halt = CHAIN_HALT_OVERRUN;
        batch->end_offset = offset;
        return true;
    }
    reason = message_keep(&pass->store, reason);
    batch->results[batch->count++] =
        (struct router_result){.offset = offset,
                               .fate = CHAIN_DEAD_LETTER,
                               .is_failure = true,
                               .text = reason};
    if (batch->tally.failures++ == 0) {
        batch->tally.failure = reason;
    }
    message_count(&batch->tally.reasons, pass->store.arena,
                  (struct message_group){.reason = reason,
                                         .record = batch->count - 1,
                                         .key = pass->record.key,
                                         .offset = offset});
    return true;
}

void router_run(struct plugin *plugin, struct router_batch *batch,
                struct arena *arena)
{
    const struct batch_header *header = batch->header;
    struct router_pass pass = {
        .plugin = plugin, .batch = batch, .store.arena = arena};
    struct plugin_loop loop = {.run = router_call,
                               .fail = router_fail,
                               .arg = &pass,
                               .context = batch->context,
                               .header = header,
                               .bytes = batch->payload.len,
                               .overruns = &batch->tally.overruns};

    batch->results = arena_array(arena, (size_t)header->record_count,
                                 sizeof(batch->results[0]));
    batch->end_offset = batch_last_offset(header) + 1;
    record_iter_init(&pass.iter, header, batch->payload);
    plugin->host.random = plugin_seed(header);
    if (!plugin_loop(plugin, &loop)) {
        while (router_next(&pass)) {
            (void)router_fail(&pass, str_of(loop.why.text), true);
        }
    }
}
