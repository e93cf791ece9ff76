/* chain_answer.c - reads what a serializer's hook returned.
 *
 * Tables are read raw, so no code of the script runs here and the strings in
 * them stay alive. */
#include "plugin/host/chain_private.h"

#include "base/registry.h"
#include "plugin/host/plugin_private.h"
#include "plugin/tm/tm_headers.h"
#include "plugin/tm/tm_json.h"
#include "plugin/tm/tm_schema.h"
#include "plugin/tm/tm_verdict.h"
#include <lauxlib.h>

/* format: has at most one %s, for the detail. MAY_LJMP. */
static void answer_refuse(const struct chain_pass *pass, const char *format,
                          const char *detail)
{
    struct plugin *plugin = pass->member->plugin;

    plugin_refuse(plugin, pass->hook,
                  lua_pushfstring(plugin->vm.lua, format, detail));
}

/* The string or tm.NULL at the top. */
static struct str answer_bytes(lua_State *lua, const struct chain_pass *pass,
                               const char *part)
{
    if (lua_islightuserdata(lua, -1) || lua_isnil(lua, -1)) {
        return STR_NULL;
    }
    if (lua_type(lua, -1) != LUA_TSTRING) {
        answer_refuse(pass, "returned a %s that is not a string or tm.NULL",
                      part);
    }
    return tm_check_str(lua, -1);
}

static void answer_read_headers(lua_State *lua, const struct chain_pass *pass,
                                struct record *record)
{
    const char *mistake = tm_headers_read(
        lua, MAX(pass->run->input->record_bytes_max, pass->record.headers.len),
        record);

    if (mistake != NULL) {
        answer_refuse(pass, "returned %s", mistake);
    }
}

static void answer_read_timestamp(lua_State *lua, const struct chain_pass *pass,
                                  struct record *record)
{
    int is_whole = 0;
    lua_Integer ms = lua_tointegerx(lua, -1, &is_whole);

    if (lua_type(lua, -1) != LUA_TNUMBER || !is_whole || ms < -1) {
        answer_refuse(
            pass,
            "returned a timestamp that is not whole milliseconds since 1970",
            "");
    }
    record->timestamp_delta =
        (int64_t)((uint64_t)ms -
                  (uint64_t)pass->run->input->header->base_timestamp);
}

/* Raises if the table at the top asks for several records or another topic. */
static void answer_check_route(lua_State *lua, const struct chain_pass *pass)
{
    lua_pushliteral(lua, "topic");
    if (lua_rawget(lua, -2) != LUA_TNIL) {
        answer_refuse(pass,
                      "returned a topic, but " PLUGIN_NO_ROUTING "; only "
                      "tm.dead_letter() diverts it, to TOPIC.dlq",
                      "");
    }
    lua_pop(lua, 1);
    if (lua_rawlen(lua, -1) > 0) {
        answer_refuse(pass,
                      "returned a list, but " PLUGIN_NO_SPLITTING "; return "
                      "one value, such as tm.json.encode(list)",
                      "");
    }
}

/* The table at the top: { value =, headers =, timestamp =, key = }. */
static void answer_read_parts(lua_State *lua, const struct chain_pass *pass,
                              struct record *record)
{
    answer_check_route(lua, pass);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        const char *name = lua_type(lua, -2) == LUA_TSTRING
                               ? lua_tostring(lua, -2)
                               : "an unnamed value";

        if (strcmp(name, "value") == 0) {
            record->value = answer_bytes(lua, pass, name);
        } else if (strcmp(name, "headers") == 0) {
            answer_read_headers(lua, pass, record);
        } else if (pass->run->is_fetch) {
            answer_refuse(
                pass, "on_fetch can replace value and headers, not %s", name);
        } else if (strcmp(name, "key") == 0) {
            record->key = answer_bytes(lua, pass, name);
        } else if (strcmp(name, "timestamp") == 0) {
            answer_read_timestamp(lua, pass, record);
        } else if (strcmp(name, "partition") == 0) {
            answer_refuse(pass,
                          "returned a partition, which only a partitioner can "
                          "choose",
                          "");
        } else {
            answer_refuse(
                pass,
                "on_produce can replace value, headers, timestamp and key, not "
                "%s; tm.json.encode() turns a table into a value",
                name);
        }
    }
}

/* Raises if the hook may not give this verdict. */
static void answer_check_fate(const struct chain_pass *pass,
                              enum chain_fate fate)
{
    bool may_hide = pass->member->may_hide && pass->hook == PLUGIN_ON_FETCH;

    if (pass->run->is_fetch && fate != CHAIN_MARKED &&
        !(may_hide && fate == CHAIN_DROP)) {
        answer_refuse(pass,
                      pass->hook != PLUGIN_ON_FETCH
                          ? "returned tm.%s(): expected a string"
                      : fate == CHAIN_DROP
                          ? "returned tm.%s(), but readers get every record of "
                            "a topic: return another value, or attach the "
                            "plugin to a view"
                          : "returned tm.%s(), which only works in on_produce: "
                            "return another value, or tm.drop() in a view",
                      chain_fate_name(fate));
    }
    if (fate == CHAIN_MARKED &&
        (pass->hook == PLUGIN_ENCODE || pass->hook == PLUGIN_DECODE)) {
        answer_refuse(pass, "returned tm.mark(): expected a string", "");
    }
}

/* Puts the record's registry prefix before a new value that the script has
 * decoded and encoded again. Consumers could not read the value without it.
 * The id of a value that was not JSON names a schema of another format. */
static void answer_keep_prefix(lua_State *lua, const struct chain_pass *pass,
                               struct record *record)
{
    const struct tm_host *host = tm_host_of(lua);

    if (host->has_read_prefixed && host->has_encoded &&
        (pass->hook == PLUGIN_ON_PRODUCE || pass->hook == PLUGIN_ON_FETCH) &&
        registry_has_prefix(pass->record.value) && record->value.len > 0 &&
        tm_json_is_valid(record->value) &&
        tm_json_is_valid(registry_payload(pass->record.value))) {
        lua_pushlstring(lua, pass->record.value.ptr, REGISTRY_PREFIX_BYTES);
        lua_pushlstring(lua, record->value.ptr, record->value.len);
        lua_concat(lua, 2);
        record->value = tm_check_str(lua, -1);
    }
}

void chain_answer_read(const struct chain_pass *pass, struct chain_answer *out)
{
    lua_State *lua = pass->member->plugin->vm.lua;
    int type = lua_type(lua, -2);

    *out = (struct chain_answer){.record = pass->record};
    if (type == LUA_TNIL && !lua_isnil(lua, -1)) {
        answer_refuse(pass, "%s", luaL_tolstring(lua, -1, NULL));
    }
    /* A number is the count of string.gsub(). */
    if (lua_type(lua, -1) == LUA_TSTRING || lua_istable(lua, -1)) {
        plugin_warn(pass->member->plugin,
                    "returned several values, and only the first "
                    "counts: " PLUGIN_NO_SPLITTING);
    }
    lua_pop(lua, 1);
    if (type == LUA_TSTRING) {
        out->record.value = tm_check_str(lua, -1);
    } else if (type == LUA_TUSERDATA &&
               tm_verdict_read(lua, -1, &out->fate, &out->reason)) {
        answer_check_fate(pass, out->fate);
    } else if (pass->hook == PLUGIN_ENCODE || pass->hook == PLUGIN_DECODE) {
        answer_refuse(pass, "returned a %s: expected a string",
                      lua_typename(lua, type));
    } else if (type == LUA_TLIGHTUSERDATA) {
        out->record.value = STR_NULL;
    } else if (type == LUA_TTABLE) {
        answer_read_parts(lua, pass, &out->record);
    } else if (lua_touserdata(lua, -1) == pass->member->plugin->record) {
        answer_refuse(pass,
                      "returned the record, which is read-only: return nothing "
                      "to keep it, or the new value to change it",
                      "");
    } else if (type != LUA_TNIL) {
        answer_refuse(
            pass,
            pass->member->may_hide && pass->hook == PLUGIN_ON_FETCH
                ? "returned a %s: expected nil to show the record, a "
                  "new value, or tm.drop() to hide it"
                : "returned a %s: expected nil to keep the record, a "
                  "new value, or a verdict such as tm.reject(\"why\")",
            lua_typename(lua, type));
    }
    answer_keep_prefix(lua, pass, &out->record);
    /* Another hook may restore bytes that this one has packed or encrypted. */
    if (type != LUA_TNIL && out->record.headers_count > 0 &&
        (pass->hook == PLUGIN_ON_PRODUCE || pass->hook == PLUGIN_ON_FETCH)) {
        tm_schema_remove_stale(lua, &pass->record, &out->record, true,
                               pass->run->arena);
    }
}
