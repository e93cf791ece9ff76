/* tm_mask.c - tm.json.rewrite for registered Avro and Protobuf values. */
#include "base/array.h"
#include "base/mem.h"
#include "base/text.h"
#include "plugin/format/masker.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm_json.h"
#include "plugin/tm/tm_schema.h"
#include <lauxlib.h>

struct mask_call {
    struct masker_job job;
    bool has_other_rule; /* with JSON that is neither a string nor null */
    enum err err;
    struct str result;
    struct why *why;
};

struct jsonscan_value tm_json_check_rule(lua_State *lua)
{
    struct str text = tm_check_str(lua, -1);
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value = {0};

    if (!jsonscan_read(&scan, &value) || !jsonscan_ends(&scan) ||
        !text_is_utf8(text)) {
        luaL_error(lua,
                   "field \"%s\": the rule is not JSON text; make it with "
                   "tm.json.encode",
                   lua_tostring(lua, -2));
    }
    return value;
}

/* The text of the rule at the top; null for a removal. */
static struct str mask_read_text(lua_State *lua, struct mask_call *call)
{
    struct jsonscan_value value;
    char *room;

    if (lua_isboolean(lua, -1)) {
        return STR_NULL;
    }
    value = tm_json_check_rule(lua);
    if (value.kind != JSONSCAN_TEXT) {
        call->has_other_rule |= value.kind != JSONSCAN_NULL;
        return STR_NULL;
    }
    if (!value.is_escaped) {
        return value.text;
    }
    room = arena_raw(&tm_host_of(lua)->scratch, value.text.len);
    return str_sub(room, jsonscan_unescape(value.text, room));
}

/* The rules borrow from their table. A mask needs no rules for parents. */
static void mask_read_rules(lua_State *lua, struct mask_call *call)
{
    struct mask_rule *rules = NULL;

    for (lua_pushnil(lua); lua_next(lua, 2) != 0; lua_pop(lua, 1)) {
        if (lua_type(lua, -2) == LUA_TSTRING &&
            !(lua_isboolean(lua, -1) && lua_toboolean(lua, -1))) {
            struct mask_rule rule = {tm_check_str(lua, -2),
                                     mask_read_text(lua, call)};

            *ARRAY_PUSH_LEAN(&tm_host_of(lua)->scratch, rules,
                             call->job.count) = rule;
        }
    }
    call->job.rules = rules;
}

static void mask_run(struct tm_host *host, struct mask_call *call)
{
    if (host->masker == NULL) {
        host->masker = MEM_NEW(struct masker);
    }
    call->err = masker_run(host->masker, &call->job, &host->scratch,
                           &call->result, call->why);
}

static int mask_run_in_setup(lua_State *lua)
{
    mask_run(tm_host_of(lua), lua_touserdata(lua, 1));
    return 0;
}

enum err tm_mask_push(lua_State *lua, const struct decoder_found *value,
                      struct why *why)
{
    struct tm_host *host = tm_host_of(lua);
    struct mask_call call = {.job = {.decoder = &host->schemas.decoder,
                                     .value = value->bytes,
                                     .added_bytes = value->added_bytes,
                                     .bytes_max = tm_bytes_max(lua),
                                     .is_of_any_topic = host->call != NULL,
                                     .is_hurried = true},
                             .why = why};

    if (tm_schema_is_contested(lua, tm_check_str(lua, 1), value)) {
        return why_set(why, ERR_NOT_FOUND,
                       "its headers and prefix name several schemas: let the "
                       "producer write only one of them");
    }
    arena_reset(&host->scratch);
    mask_read_rules(lua, &call);
    mask_run(host, &call);
    /* Reading all versions of a subject can take longer than a record may. */
    if (call.err == ERR_BUSY) {
        call.job.is_hurried = false;
        vm_mark_input_large(vm_of(lua));
        lua_pushcfunction(lua, mask_run_in_setup);
        lua_pushlightuserdata(lua, &call);
        vm_call_setup(lua, 1);
    }
    if (call.err) {
        return call.err;
    }
    if (call.has_other_rule) {
        return why_set(why, ERR_INVALID,
                       "in Avro and Protobuf, a rule can insert only a string "
                       "or null: use tm.schema.encode for other values");
    }
    lua_pushlstring(lua, call.result.ptr, call.result.len);
    return ERR_NONE;
}
