/* tm_pipeline.c - tm.emit and tm.lookup. */
#include "plugin/tm/tm_pipeline.h"

#include "base/array.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm_call.h"
#include "plugin/tm/tm_headers.h"
#include <lauxlib.h>

/* Each emit counts with this much more, so empty emits reach the limit too. */
enum { EMIT_OVERHEAD_BYTES = 64 };

/* Counts bytes against the call's limit. */
static void emit_charge(lua_State *lua, struct tm_call *call, size_t bytes)
{
    call->emitted_bytes += bytes;
    if (call->emitted_bytes > PROCESSOR_EMIT_BYTES_MAX) {
        luaL_where(lua, 1);
        why_set(&call->excess, ERR_LIMIT,
                "%sone call emits more than %d MiB; look for an endless loop, "
                "or emit less",
                lua_tostring(lua, -1), PROCESSOR_EMIT_BYTES_MAX >> 20);
        tm_call_halt(lua, call);
    }
}

/* A copy counts at once, because it stays even if the emit fails later. */
static struct str emit_copy(lua_State *lua, struct tm_call *call,
                            struct str bytes)
{
    emit_charge(lua, call, bytes.len);
    return arena_str(&call->arena, bytes);
}

/* The topic's place in the targets. topic: null for the only target. */
static int32_t emit_find_target(lua_State *lua,
                                const struct processor_options *options,
                                struct str topic)
{
    luaL_Buffer names;

    if (str_is_null(topic) && options->targets_count == 1) {
        return 0;
    }
    for (int32_t i = 0; i < options->targets_count; i++) {
        if (str_eq(topic, options->targets[i].topic)) {
            return i;
        }
    }
    luaL_buffinit(lua, &names);
    for (int32_t i = 0; i < options->targets_count; i++) {
        luaL_addstring(&names, i == 0 ? "" : ", ");
        luaL_addlstring(&names, options->targets[i].topic.ptr,
                        options->targets[i].topic.len);
    }
    luaL_pushresult(&names);
    if (str_is_null(topic)) {
        return luaL_error(
            lua,
            "tm.emit: topic is missing or nil, and the pipeline has "
            "several targets: %s",
            lua_tostring(lua, -1));
    }
    return luaL_error(
        lua,
        "tm.emit: topic \"%s\" is not in the pipeline's `to`, which has %s",
        topic.ptr, lua_tostring(lua, -1));
}

static void emit_set_target(lua_State *lua, struct tm_call *call,
                            struct processor_emit *emit)
{
    const struct processor_target *target;

    if (call->options.targets_count == 0) {
        emit->topic = emit_copy(lua, call, emit->topic);
        return;
    }
    emit->target = emit_find_target(lua, &call->options, emit->topic);
    target = &call->options.targets[emit->target];
    emit->topic = target->topic;
    if (target->partitions > 0 && emit->partition >= target->partitions) {
        luaL_error(lua,
                   "tm.emit: partition %d does not exist: \"%s\" has 0 to %d",
                   emit->partition,
                   lua_pushlstring(lua, target->topic.ptr, target->topic.len),
                   target->partitions - 1);
    }
}

static void emit_read_headers(lua_State *lua, struct tm_call *call,
                              struct batch_record *out)
{
    struct record record = {0};
    const char *mistake =
        lua_islightuserdata(lua, -1)
            ? NULL
            : tm_headers_read(lua, PROCESSOR_EMIT_BYTES_MAX, &record);

    if (mistake != NULL) {
        luaL_error(lua, "tm.emit: got %s", mistake);
    }
    out->headers_encoded = emit_copy(lua, call, record.headers);
    out->headers_count = record.headers_count;
}

static int32_t emit_read_partition(lua_State *lua)
{
    int is_whole = 0;
    lua_Integer number = lua_tointegerx(lua, -1, &is_whole);

    if (lua_type(lua, -1) != LUA_TNUMBER || !is_whole || number < 0 ||
        number > INT32_MAX) {
        tm_call_refuse(lua, -1, "tm.emit: partition",
                       "a partition's number, from 0");
    }
    return (int32_t)number;
}

static struct str tm_pipeline_read_topic(lua_State *lua, int index,
                                         const char *field)
{
    if (lua_type(lua, index) != LUA_TSTRING) {
        tm_call_refuse(lua, index, field, "a topic's name");
    }
    return tm_check_str(lua, index);
}

/* Reads the field whose name and value are at the top. */
static void emit_read_field(lua_State *lua, struct tm_call *call,
                            struct processor_emit *emit)
{
    struct batch_record *record = &emit->record;
    struct str name;

    if (lua_type(lua, -2) != LUA_TSTRING) {
        luaL_error(
            lua, "tm.emit: a field has no name; write tm.emit { value = ... }");
    }
    name = tm_check_str(lua, -2);
    if (str_eq(name, STR_LIT("topic"))) {
        emit->topic = tm_pipeline_read_topic(lua, -1, "tm.emit: topic");
    } else if (str_eq(name, STR_LIT("key"))) {
        record->key =
            emit_copy(lua, call, tm_call_read_key(lua, -1, "tm.emit: key"));
    } else if (str_eq(name, STR_LIT("value"))) {
        record->value = lua_islightuserdata(lua, -1)
                            ? STR_NULL
                            : emit_copy(lua, call, tm_call_read_value(lua, -1));
    } else if (str_eq(name, STR_LIT("headers"))) {
        emit_read_headers(lua, call, record);
    } else if (str_eq(name, STR_LIT("timestamp"))) {
        record->timestamp = tm_call_read_time(lua, -1, "tm.emit: timestamp");
    } else if (str_eq(name, STR_LIT("partition"))) {
        emit->partition = emit_read_partition(lua);
    } else {
        luaL_error(lua,
                   "tm.emit: unknown field \"%s\"; the fields are topic, key, "
                   "value, headers, timestamp and partition",
                   name.ptr);
    }
}

static int tm_pipeline_emit(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "emit");
    struct processor_emit emit = {.partition = -1, .record = call->defaults};
    size_t before_bytes = call->emitted_bytes;
    size_t bytes;

    if (!lua_istable(lua, 1) || lua_gettop(lua) > 1) {
        return luaL_error(lua, "tm.emit takes one table: write tm.emit { value "
                               "= ... }, or tm.emit {} to copy the record");
    }
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
        emit_read_field(lua, call, &emit);
    }
    bytes = emit.record.key.len + emit.record.value.len +
            emit.record.headers_encoded.len;
    call->emitted_bytes = before_bytes; /* `bytes` includes the copies */
    emit_charge(lua, call, EMIT_OVERHEAD_BYTES + bytes);
    emit_set_target(lua, call, &emit);
    *ARRAY_PUSH_LEAN(&call->arena, call->emits, call->emits_count) = emit;
    tm_call_add_time(lua, bytes);
    call->was_growing |= vm_is_short_of_time(vm_of(lua));
    return 0;
}

static int tm_pipeline_lookup(lua_State *lua)
{
    const struct processor_options *options =
        &tm_call_of(lua, "lookup")->options;
    struct str topic = tm_pipeline_read_topic(lua, 1, "tm.lookup: topic");
    struct str key = tm_call_read_key(lua, 2, "tm.lookup: key");
    struct store_entry row;

    lua_pushnil(lua);
    for (int32_t i = 0; i < options->lookups_count; i++) {
        if (str_eq(topic, options->lookups[i].topic)) {
            if (store_get(options->lookups[i].rows, key, &row)) {
                tm_call_push_value(lua, &row);
            }
            return 1;
        }
    }
    if (options->targets_count > 0) {
        return luaL_error(lua,
                          "tm.lookup: topic \"%s\" is not declared; add it to "
                          "the pipeline's `lookup`",
                          topic.ptr);
    }
    tm_log_pitfall(lua,
                   "tm.lookup returns nil, because \"%s\" has no rows here; a "
                   "test can add them with p:lookup()",
                   topic.ptr);
    return 1;
}

static const struct tm_function functions[] = {
    {"emit", tm_pipeline_emit, "(record: tidemark.Emit)",
     "Writes a record to a target of the pipeline. Only in processors."},
    {"lookup", tm_pipeline_lookup,
     "(topic: string, key: string|integer|nil): string?",
     "The key's latest value in a lookup topic. Only in processors."},
};

const struct tm_module tm_pipeline = {
    .name = "",
    .sentence = "The topics of a pipeline.",
    .functions = functions,
    .count = ARRAY_COUNT(functions),
};
