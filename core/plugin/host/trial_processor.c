/* trial_processor.c - the methods of a processor in a test file. */
#include "plugin/host/trial_private.h"

#include "plugin/host/plugin_private.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/tm_call.h"
#include <lauxlib.h>

/* More timers than the state has entries, in one p:advance(). */
enum { TRIAL_NEW_TIMERS_MAX = 100000 };

/* Appends the emits to the list at the top. Raises unless the call is done. */
static void trial_add_emits(lua_State *lua, const struct trial_processor *it,
                            const struct processor_result *result)
{
    if (result->outcome != PROCESSOR_DONE) {
        luaL_error(lua, "%s", result->reason.ptr);
    }
    luaL_checkstack(lua, 8, "emits");
    for (int32_t i = 0; i < result->emits_count; i++) {
        const struct processor_emit *emit = &result->emits[i];

        lua_newtable(lua);
        plugin_set_text(lua, "topic",
                        str_is_null(emit->topic) ? it->target : emit->topic);
        plugin_set_text(lua, "key", emit->record.key);
        plugin_set_text(lua, "value", emit->record.value);
        plugin_push_headers(
            lua, &(struct record){.headers = emit->record.headers_encoded,
                                  .headers_count = emit->record.headers_count});
        lua_setfield(lua, -2, "headers");
        lua_pushinteger(lua, emit->record.timestamp);
        lua_setfield(lua, -2, "timestamp");
        if (emit->partition >= 0) {
            lua_pushinteger(lua, emit->partition);
            lua_setfield(lua, -2, "partition");
        }
        lua_rawseti(lua, -2, (lua_Integer)lua_rawlen(lua, -2) + 1);
    }
}

/* The topic of the record at 2; without one, the first source. Raises unless it
 * is in `from`. */
static struct str trial_find_source(lua_State *lua,
                                    const struct trial_processor *it,
                                    struct str topic)
{
    if (it->sources_count == 0) {
        return topic;
    }
    for (int32_t i = 0; i < it->sources_count; i++) {
        if (str_eq(topic, it->sources[i])) {
            return topic;
        }
    }
    if (lua_getfield(lua, 2, "topic") != LUA_TNIL) {
        luaL_error(lua,
                   "the record's topic \"%s\" is not in the `from` of t.plugin",
                   topic.ptr);
    }
    return it->sources[0];
}

int trial_process(lua_State *lua)
{
    struct trial_processor *it = trial_check_processor(lua);
    struct plugin_batch batch = {0};
    struct processor_result result;
    int64_t timestamp_ms;

    lua_settop(lua, 3);
    (void)trial_read_record(lua, 3, &batch);
    lua_getfield(lua, 2, "timestamp");
    timestamp_ms = luaL_optinteger(lua, -1, it->clock_ms);
    it->clock_ms = MAX(it->clock_ms, timestamp_ms);
    it->run.context.topic = trial_find_source(lua, it, batch.context->topic);
    result = dry_run_process(&it->run, &batch, it->offset++, timestamp_ms);
    lua_newtable(lua);
    if (result.outcome == PROCESSOR_DEAD_LETTER) {
        lua_pushstring(lua, result.reason.ptr);
        return 2;
    }
    trial_add_emits(lua, it, &result);
    return 1;
}

int trial_advance(lua_State *lua)
{
    struct trial_processor *it = trial_check_processor(lua);
    lua_Integer ms = luaL_checkinteger(lua, 2);
    size_t left = store_count(it->run.state) + TRIAL_NEW_TIMERS_MAX;
    struct store_entry due;

    luaL_argcheck(lua, ms >= 0, 2, "the clock cannot go back");
    it->clock_ms += MIN(ms, INT64_MAX - it->clock_ms);
    lua_newtable(lua);
    while (store_first_due(it->run.state, &due)) {
        int64_t due_ms = processor_due_ms(it->run.processor, due.due_ms);
        struct processor_result result;

        if (due_ms > it->clock_ms) {
            break;
        }
        if (left-- == 0) {
            return luaL_error(lua,
                              "on_due has set %d new timers that are due; set "
                              "later ones, or advance less",
                              TRIAL_NEW_TIMERS_MAX);
        }
        vm_check_deadline(lua);
        result = processor_on_due(it->run.processor, due_ms);
        trial_add_emits(lua, it, &result);
    }
    return 1;
}

/* The rows of a lookup topic, which is added if it is new. */
static struct lookup_table *
trial_find_rows(lua_State *lua, struct trial_processor *it, struct str topic)
{
    struct processor_lookup *lookup = it->run.lookups;

    while (!str_is_null(lookup->topic) && !str_eq(lookup->topic, topic)) {
        if (lookup == &it->run.lookups[DRY_RUN_LOOKUPS_MAX - 1]) {
            luaL_error(lua, "a pipeline has at most %d lookup topics",
                       DRY_RUN_LOOKUPS_MAX);
        }
        lookup++;
    }
    if (str_is_null(lookup->topic)) {
        lookup->topic = arena_str(&it->arena, topic);
    }
    return lookup->rows;
}

int trial_lookup(lua_State *lua)
{
    struct trial_processor *it = trial_check_processor(lua);
    struct lookup_table *rows = trial_find_rows(lua, it, tm_check_str(lua, 2));

    luaL_checktype(lua, 3, LUA_TTABLE);
    for (lua_pushnil(lua); lua_next(lua, 3) != 0; lua_pop(lua, 2)) {
        struct lookup_row row = {0};

        lua_pushvalue(lua, -2); /* lua_next() needs its key unconverted */
        if (lua_istable(lua, -1)) {
            struct str json = tm_call_read_value(lua, -1);

            lua_pushlstring(lua, json.ptr, json.len);
            lua_replace(lua, -2);
        }
        row.key = tm_call_read_key(lua, -1, "a row's key");
        if (!lua_islightuserdata(lua, -2)) {
            row.value = tm_call_read_value(lua, -2);
        }
        lookup_table_load(rows, &row);
    }
    return 0;
}
