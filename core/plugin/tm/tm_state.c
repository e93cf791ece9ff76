/* tm_state.c - tm.state: the keys, values and timers of a pipeline. */
#include "plugin/tm/tm_call.h"

#include "plugin/lua/vm.h"
#include <lauxlib.h>

/* A call may exceed the limit by this much, if it deletes as much later. */
enum { STATE_SLACK_BYTES = 4 << 20 };

/* An entry for a large record must still fit a segment of NAME.state. */
enum { STATE_LARGE_ENTRY_BYTES = 8000000 };

/* In 1973. A smaller `due` beside a larger timestamp is meant as a duration. */
#define STATE_DATE_MS_MIN INT64_C(100000000000)

static struct str tm_state_read_key(lua_State *lua, const char *field)
{
    struct str key = tm_call_read_key(lua, 1, field);

    if (key.len == 0) {
        tm_call_refuse(lua, 1, field, "a string that is not empty");
    }
    return key;
}

static int tm_state_get(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "state");
    struct store_entry entry;

    call->notes.has_read_state = true;
    if (store_lookup(call->options.state,
                     tm_state_read_key(lua, "tm.state.get: key"), &entry)) {
        tm_call_push_value(lua, &entry);
    } else {
        lua_pushnil(lua);
    }
    return 1;
}

static void tm_state_note_growth(lua_State *lua, struct tm_call *call)
{
    size_t bytes = store_bytes(call->options.state);

    call->was_growing |= vm_is_short_of_time(vm_of(lua));
    if (bytes <= call->state_bytes_max) {
        return;
    }
    luaL_where(lua, 1);
    why_set(&call->excess, ERR_LIMIT,
            "%sthe state and the lookups need more than %.4g MiB; raise the "
            "pipeline's `memory`, or let entries be due sooner",
            lua_tostring(lua, -1),
            (double)call->options.memory_bytes / (1 << 20));
    if (bytes - call->state_bytes_max > STATE_SLACK_BYTES) {
        tm_call_halt(lua, call);
    }
}

/* A timer that sets itself without a later time would run for ever. */
static void tm_state_check_timer(lua_State *lua, struct tm_call *call,
                                 const struct store_entry *entry)
{
    if (entry->due_ms > 0 && entry->due_ms < STATE_DATE_MS_MIN &&
        call->defaults.timestamp >= STATE_DATE_MS_MIN) {
        tm_log_pitfall(lua, "tm.state.set: the entry is due at once, because "
                            "`due` counts milliseconds since 1970; write, for "
                            "example, record.timestamp + 60000");
    } else if (entry->due_ms < STATE_DATE_MS_MIN &&
               call->defaults.timestamp < 0) {
        tm_log_pitfall(lua, "tm.state.set: the entry is due at once; this "
                            "record has no timestamp, so record.timestamp is "
                            "-1: use tm.time.now() for such records");
    }
    if (str_eq(entry->key, call->due.key) &&
        entry->due_ms <= call->due.due_ms) {
        luaL_where(lua, 1);
        why_set(&call->excess, ERR_LIMIT,
                "%son_due sets its own key again without a later time; `due` "
                "counts milliseconds since 1970, not from now",
                lua_tostring(lua, -1));
        tm_call_halt(lua, call);
    }
}

/* Returns whether the time is late. If so, `pipelines.late` counts the record.
 */
static bool tm_state_note_late(struct tm_call *call, int64_t due_ms)
{
    int64_t time_ms = store_time_ms(call->options.state);
    bool is_late = time_ms != STORE_NO_TIME &&
                   store_add_ms(due_ms, call->retention_ms) <= time_ms;

    call->notes.is_late |= is_late && str_is_null(call->due.key);
    return is_late;
}

static int tm_state_is_late(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "state");

    /* The broker would not hold the clock for the writers of the sources. */
    if (!call->asks_late) {
        return luaL_error(lua, "is_late needs its full name in the script: "
                               "write tm.state.is_late");
    }
    call->notes.asked_due_ms =
        tm_call_read_time(lua, 1, "tm.state.is_late: due");
    lua_pushboolean(lua, tm_state_note_late(call, call->notes.asked_due_ms));
    return 1;
}

static int tm_state_set(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "state");
    struct state_store *state = call->options.state;
    size_t before_bytes = store_bytes(state);
    struct store_entry entry = {.key =
                                    tm_state_read_key(lua, "tm.state.set: key"),
                                .due_ms = STORE_NEVER};
    size_t bytes_max = MIN(
        MAX(4 * tm_call_record_bytes(call), (size_t)PROCESSOR_ENTRY_BYTES_MAX),
        (size_t)STATE_LARGE_ENTRY_BYTES);
    struct store_entry old;

    if (lua_isnone(lua, 2)) {
        return luaL_error(
            lua,
            "tm.state.set: the value is missing; pass nil to delete the key");
    }
    if (!lua_isnoneornil(lua, 3)) {
        entry.due_ms = tm_call_read_time(lua, 3, "tm.state.set: due");
    }
    if (!lua_isnil(lua, 2)) {
        entry.is_json = lua_type(lua, 2) != LUA_TSTRING;
        entry.value = tm_call_read_value(lua, 2);
    } else if (!store_lookup(state, entry.key, &old)) {
        return 0;
    }
    if (entry.key.len + entry.value.len > bytes_max) {
        return luaL_error(lua,
                          "tm.state.set: key and value have more than %d "
                          "bytes; spread the data over several keys",
                          (int)bytes_max);
    }
    tm_state_check_timer(lua, call, &entry);
    /* A script that asks has decided for itself whether the record is late. */
    if (!call->asks_late && !str_is_null(entry.value)) {
        (void)tm_state_note_late(call, entry.due_ms);
    }
    tm_call_add_time(lua, entry.key.len + entry.value.len);
    store_set(state, &entry);
    if (store_bytes(state) > before_bytes) {
        tm_state_note_growth(lua, call);
    }
    return 0;
}

static const struct tm_function state_functions[] = {
    {"get", tm_state_get, "(key: string): any",
     "A copy of the key's value, or nil."},
    {"set", tm_state_set, "(key: string, value: any, due?: integer)",
     "Stores a string or a JSON value; nil deletes. At the time `due`, the "
     "entry is deleted and on_due is called."},
    {"is_late", tm_state_is_late, "(due: integer): boolean",
     "Whether an entry with this time, or a later one, has been due already."},
};

const struct tm_module tm_state = {
    .name = "state",
    .sentence = "The state of a pipeline, committed together with its output.",
    .need = TM_NEEDS_STATE,
    .functions = state_functions,
    .count = ARRAY_COUNT(state_functions),
};
