/* tm_pipeline.c - tm.emit, tm.forward, tm.lookup and tm.key_name. */
#include "plugin/tm/tm_pipeline.h"

#include "base/array.h"
#include "base/registry.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/tm_call.h"
#include "plugin/tm/tm_headers.h"
#include "plugin/tm/tm_schema.h"
#include "wire/record_edit.h"
#include <lauxlib.h>

/* Each emit counts with this much more, so empty emits reach the limit too. */
enum { EMIT_OVERHEAD_BYTES = 64 };

/* Counts bytes against the call's limit. */
static void emit_charge(lua_State *lua, struct tm_call *call, size_t bytes)
{
    size_t copies_bytes =
        tm_call_record_bytes(call) * (size_t)call->options.targets_count;

    call->emitted_bytes += bytes;
    if (call->emitted_bytes > PROCESSOR_EMIT_BYTES_MAX + copies_bytes) {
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
static int32_t emit_find_target(lua_State *lua, struct tm_call *call,
                                const char *function, struct str topic)
{
    const struct processor_options *options = &call->options;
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
        return luaL_error(lua,
                          "%s: topic is missing or nil, and the pipeline has "
                          "several targets: %s",
                          function, lua_tostring(lua, -1));
    }
    call->notes.lacking_list = "to";
    return luaL_error(
        lua, "%s: topic \"%s\" is not in the pipeline's `to`, which has %s",
        function, topic.ptr, lua_tostring(lua, -1));
}

static void emit_set_target(lua_State *lua, struct tm_call *call,
                            const char *function, struct processor_emit *emit)
{
    const struct processor_target *target;

    if (call->options.targets_count == 0) {
        emit->topic = emit_copy(lua, call, emit->topic);
        return;
    }
    emit->target = emit_find_target(lua, call, function, emit->topic);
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

/* Reads the field whose name and value are at the top. Returns its bit. */
static unsigned emit_read_field(lua_State *lua, struct tm_call *call,
                                struct processor_emit *emit)
{
    struct batch_record *record = &emit->record;
    struct str name;
    unsigned field;

    if (lua_type(lua, -2) != LUA_TSTRING) {
        luaL_error(
            lua, "tm.emit: a field has no name; write tm.emit { value = ... }");
    }
    name = tm_check_str(lua, -2);
    field = sites_field(name);
    if (field == SITE_TOPIC) {
        emit->topic = tm_pipeline_read_topic(lua, -1, "tm.emit: topic");
    } else if (field == SITE_KEY) {
        record->key =
            emit_copy(lua, call, tm_call_read_key(lua, -1, "tm.emit: key"));
    } else if (field == SITE_VALUE) {
        record->value = lua_islightuserdata(lua, -1)
                            ? STR_NULL
                            : emit_copy(lua, call, tm_call_read_value(lua, -1));
    } else if (field == SITE_HEADERS) {
        emit_read_headers(lua, call, record);
    } else if (field == SITE_TIMESTAMP) {
        record->timestamp = tm_call_read_time(lua, -1, "tm.emit: timestamp");
    } else if (field == SITE_PARTITION) {
        emit->partition = emit_read_partition(lua);
    } else {
        luaL_error(lua,
                   "tm.emit: unknown field \"%s\"; the fields are topic, key, "
                   "value, headers, timestamp and partition",
                   name.ptr);
    }
    return field;
}

/* Raises an error that has no data of the record, so a plan may quote it. */
static int emit_fail(lua_State *lua, struct tm_call *call, const char *text)
{
    luaL_where(lua, 1);
    lua_pushfstring(lua, "%stm.emit: %s", lua_tostring(lua, -1), text);
    call->notes.missing_value = emit_copy(lua, call, tm_check_str(lua, -1));
    return lua_error(lua);
}

/* Fails if a field that the emit names is nil, and the emit would write the
 * record's field instead, or a timer would write a tombstone. */
static void emit_check_nil(lua_State *lua, struct tm_call *call, unsigned given,
                           struct str topic)
{
    const struct batch_record *record = &call->defaults;
    bool is_timer = !str_is_null(call->due.key);
    unsigned taken =
        (is_timer || !str_is_null(record->value) ? SITE_VALUE : 0U) |
        (!str_is_null(record->key) ? SITE_KEY : 0U) |
        (record->headers_count > 0 ? SITE_HEADERS : 0U);
    const char *name;
    struct site site;
    lua_Debug at;

    taken &= call->sites.named & ~given;
    if (taken == 0 || !lua_getstack(lua, 1, &at)) {
        return;
    }
    lua_getinfo(lua, "Sl", &at);
    site = sites_find_emit(&call->sites, str_of(at.source + 1), at.currentline,
                           given, topic);
    taken &= site.named;
    if (taken == 0) {
        return;
    }
    name = taken & SITE_VALUE ? "value" : taken & SITE_KEY ? "key" : "headers";
    emit_fail(lua, call,
              lua_pushfstring(lua,
                              "`%s` is nil; skip that emit, or write `%s = ... "
                              "or tm.NULL`",
                              name, name));
}

/* function: its name, for errors. */
static void emit_add(lua_State *lua, struct tm_call *call, const char *function,
                     struct processor_emit *emit)
{
    size_t bytes = emit->record.key.len + emit->record.value.len +
                   emit->record.headers_encoded.len;

    emit_charge(lua, call, EMIT_OVERHEAD_BYTES + bytes);
    emit_set_target(lua, call, function, emit);
    *ARRAY_PUSH_LEAN(&call->arena, call->emits, call->emits_count) = *emit;
    tm_call_add_time(lua, bytes);
    call->was_growing |= vm_is_short_of_time(vm_of(lua));
}

/* An emit inherits headers, which may name the schema of the source's bytes. */
static void emit_remove_stale(lua_State *lua, struct tm_call *call,
                              struct batch_record *emit)
{
    if (emit->headers_count > 0) {
        const struct record source =
            record_edit_of(&call->defaults, &call->arena);
        struct record record = record_edit_of(emit, &call->arena);

        tm_schema_remove_stale(lua, &source, &record, false, &call->arena);
        emit->headers_count = record.headers_count;
        emit->headers_encoded = record.headers;
    }
}

static int tm_pipeline_emit(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "emit");
    struct processor_emit emit = {.partition = -1, .record = call->defaults};
    size_t before_bytes = call->emitted_bytes;
    unsigned given = 0;

    if (!lua_istable(lua, 1) || lua_gettop(lua) > 1) {
        return luaL_error(lua, "tm.emit takes one table: write tm.emit { value "
                               "= ... }, or tm.forward() to copy the record");
    }
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
        given |= emit_read_field(lua, call, &emit);
    }
    if (call->needs_value && (given & SITE_VALUE) == 0) {
        return emit_fail(lua, call,
                         str_is_null(call->due.key)
                             ? "value is missing or nil; write tm.NULL for "
                               "none, or tm.forward() to copy the record"
                             : "value is missing or nil; write tm.NULL for "
                               "none");
    }
    emit_check_nil(lua, call, given, emit.topic);
    call->emitted_bytes = before_bytes; /* emit_add() counts the copies too */
    emit_remove_stale(lua, call, &emit.record);
    emit_add(lua, call, "tm.emit", &emit);
    return 0;
}

static int tm_pipeline_forward(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "forward");
    struct processor_emit emit = {.partition = -1, .record = call->defaults};

    if (!str_is_null(call->due.key)) {
        return luaL_error(lua, "tm.forward: on_due has no record to copy; "
                               "write tm.emit { value = ... }");
    }
    if (lua_gettop(lua) > 1) {
        return luaL_error(lua, "tm.forward takes only a topic; to change the "
                               "record, write tm.emit { value = ... }");
    }
    if (!lua_isnoneornil(lua, 1)) {
        emit.topic = tm_pipeline_read_topic(lua, 1, "tm.forward: topic");
    }
    emit_add(lua, call, "tm.forward", &emit);
    return 0;
}

/* The key with a prefix, if a header of the record names its schema. */
static struct str key_with_schema(lua_State *lua, struct str key)
{
    struct decoder_found found = tm_schema_find(lua, key);

    return found.schema != NULL ? found.bytes : key;
}

/* key: the JSON of a table, or else bytes. Returns the value, or null. */
static struct str lookup_find_value(lua_State *lua, struct lookup_table *table,
                                    struct str key, bool is_table)
{
    struct tm_host *host = tm_host_of(lua);
    struct str value = is_table ? STR_NULL : lookup_table_get(table, key);
    struct key_name name = {.text = key};

    if (!str_is_null(value) || str_is_null(key)) {
        return value;
    }
    arena_reset(&host->scratch);
    if (is_table) {
        name = key_name_of(key, &host->scratch);
    } else {
        key = key_with_schema(lua, key);
        if (registry_has_prefix(key)) {
            name = key_name_read(&host->schemas.decoder, key, &host->scratch);
        }
    }
    if (!name.is_record && table->has_wide_keys && !table->has_other_keys) {
        tm_schema_warn(lua, "tm.lookup finds nothing, because the topic's keys "
                            "are records; pass a table with all their fields");
    }
    return lookup_table_find(table, name, &host->scratch);
}

static int tm_pipeline_lookup(lua_State *lua)
{
    struct tm_call *call = tm_call_of(lua, "lookup");
    const struct processor_options *options = &call->options;
    struct str topic = tm_pipeline_read_topic(lua, 1, "tm.lookup: topic");
    bool is_table = lua_istable(lua, 2);
    struct str key = is_table ? tm_call_read_value(lua, 2)
                              : tm_call_read_key(lua, 2, "tm.lookup: key");

    lua_pushnil(lua);
    for (int32_t i = 0; i < options->lookups_count; i++) {
        if (str_eq(topic, options->lookups[i].topic)) {
            struct store_entry row = {
                .value = lookup_find_value(lua, options->lookups[i].rows, key,
                                           is_table)};

            if (!str_is_null(row.value)) {
                call->found[i] = row.value;
                call->notes.found_lookups |= 1U << i;
                tm_call_push_value(lua, &row);
            } else if (!str_is_null(key)) {
                call->notes.missed_lookups |= 1U << i;
            }
            return 1;
        }
    }
    if (options->targets_count > 0) {
        call->notes.lacking_list = "lookup";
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

/* A record with one field is named by its value, so that a script finds all
 * keys that may be equal under one name. */
static int tm_pipeline_key_name(lua_State *lua)
{
    struct tm_host *host = tm_host_of(lua);
    bool is_table = lua_istable(lua, 1);
    struct str key = is_table ? tm_call_read_value(lua, 1)
                              : tm_call_read_key(lua, 1, "tm.key_name: key");
    const struct key_member *only;
    struct key_name name;

    arena_reset(&host->scratch);
    name = is_table ? key_name_of(key, &host->scratch)
                    : key_name_read(&host->schemas.decoder,
                                    key_with_schema(lua, key), &host->scratch);
    only = key_name_only_member(&name);
    if (only != NULL) {
        lua_pushlstring(lua, only->name.ptr, only->name.len);
        lua_pushlstring(lua, only->field.ptr, only->field.len);
        lua_pushboolean(lua, !str_is_null(key_name_value(&name)));
        return 3;
    }
    key = str_is_null(name.text) ? key : name.text;
    if (str_is_null(key)) {
        lua_pushnil(lua);
    } else {
        lua_pushlstring(lua, key.ptr, key.len);
    }
    return 1;
}

static const struct tm_function pipeline_functions[] = {
    {"emit", tm_pipeline_emit, "(record: tidemark.Emit)",
     "Writes a record to a target of the pipeline. Only in processors."},
    {"forward", tm_pipeline_forward, "(topic: string?)",
     "Copies the record to a target of the pipeline. Only in on_record."},
    {"lookup", tm_pipeline_lookup,
     "(topic: string, key: string|integer|table|nil): string?",
     "The key's latest value in a lookup topic; a table names a key that is a "
     "record. Only in processors."},
    {"key_name", tm_pipeline_key_name,
     "(key: string|integer|table|nil): string?, string?, boolean?",
     "The name that equal keys share. For a record with one field: the name of "
     "its value, the field, and whether the record also equals that value."},
};

const struct tm_module tm_pipeline = {
    .name = "",
    .sentence = "The topics of a pipeline.",
    .functions = pipeline_functions,
    .count = ARRAY_COUNT(pipeline_functions),
};
