/* plugin_record.c - a record as a script sees it: fields and methods.
 *
 * Both are found in one table, the upvalue of __index: a number is a field that
 * is read from the record, anything else is a method and is returned as it is.
 */
#include "plugin/host/plugin_record.h"

#include "base/bytes.h"
#include "base/registry.h"
#include "base/text.h"
#include "metadata/model/narrow_core.h"
#include "plugin/host/plugin_private.h"
#include "plugin/lua/complaint.h"
#include "plugin/tm/asked.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/origins.h"
#include "plugin/tm/show.h"
#include "plugin/tm/tm_format.h"
#include "plugin/tm/tm_json.h"
#include "plugin/tm/tm_schema.h"
#include <lauxlib.h>

/* In the order of plugin_record_fields; 0 is no field. */
enum plugin_field {
    FIELD_KEY = 1,
    FIELD_VALUE,
    FIELD_TIMESTAMP,
    FIELD_HEADERS,
    FIELD_SIZE,
    FIELD_OFFSET,
    FIELD_PARTITION,
    FIELD_KEY_SIZE,
    FIELD_VALUE_SIZE,
    FIELD_VALUE_IS_UTF8,
    FIELD_TOPIC,
    FIELD_UNKNOWN, /* a name that the script was warned of */
};

enum { RECORD_NAMES_MAX = 64 }; /* fields and methods */

const struct plugin_record_field plugin_record_fields[] = {
    [FIELD_KEY - 1] = {"key", "string?", "Bytes; nil where there is none."},
    [FIELD_VALUE - 1] = {"value", "string?",
                         "Bytes, copied when they are read; nil where there is "
                         "none."},
    [FIELD_TIMESTAMP - 1] = {"timestamp", "integer",
                             "Milliseconds since 1970."},
    [FIELD_HEADERS - 1] = {"headers", "table<string, string>",
                           "The last value of each name."},
    [FIELD_SIZE - 1] = {"size", "integer", "Bytes of key, value and headers."},
    [FIELD_OFFSET -
        1] = {"offset", "integer?",
              "Its place in the partition; nil before the record is stored."},
    [FIELD_PARTITION - 1] = {"partition", "integer",
                             "The partition that the client chose."},
    [FIELD_KEY_SIZE - 1] = {"key_size", "integer", "-1 where there is no key."},
    [FIELD_VALUE_SIZE - 1] = {"value_size", "integer",
                              "-1 where there is no value."},
    [FIELD_VALUE_IS_UTF8 - 1] = {"value_is_utf8", "boolean",
                                 "Whether there is a value, and it is UTF-8. A "
                                 "registry's prefix before JSON is ignored."},
    [FIELD_TOPIC - 1] = {"topic", "string", "Its source; only in a processor."},
    {NULL, NULL, NULL},
};

static const char plugin_record_name[] = "record";

/* Raises unless the record's call is still running. MAY_LJMP. */
static struct plugin_record *plugin_record_present(lua_State *lua,
                                                   struct plugin_record *it)
{
    if (!it->is_there) {
        luaL_error(lua, "the record is gone: it can be read only during the "
                        "call that it was given to");
    }
    return it;
}

/* The record that a method was called for. MAY_LJMP. */
static struct plugin_record *plugin_record_check(lua_State *lua)
{
    struct plugin_record *it =
        container_of(vm_of(lua), struct plugin, vm)->record;

    /* A state has one record. Its address is much cheaper to check than its
     * metatable. */
    luaL_argexpected(lua, lua_touserdata(lua, 1) == it, 1, plugin_record_name);
    it->was_read = true;
    return plugin_record_present(lua, it);
}

/* Precedes each read of the value. A script that expects a value ends here for
 * a tombstone, before it can count or log a bad record. MAY_LJMP. */
static struct plugin_record *plugin_record_touch(lua_State *lua,
                                                 struct plugin_record *it)
{
    if (it->is_probe) {
        it->needs_value = true;
        luaL_error(lua, "a tombstone has no value");
    }
    return it;
}

static void plugin_push_str(lua_State *lua, struct str s)
{
    if (str_is_null(s)) {
        lua_pushnil(lua);
    } else {
        lua_pushlstring(lua, s.ptr, s.len);
    }
}

void plugin_push_headers(lua_State *lua, const struct record *record)
{
    struct reader reader;
    struct record_header header;

    reader_init(&reader, record->headers.ptr, record->headers.len);
    lua_createtable(lua, 0, record->headers_count);
    for (int32_t i = 0; i < record->headers_count; i++) {
        if (!record_header_next(&reader, &header)) {
            break;
        }
        lua_pushlstring(lua, header.key.ptr, header.key.len);
        plugin_push_str(lua, header.value);
        lua_rawset(lua, -3);
    }
}

/* Where the record stays if no partitioner places it. */
static int32_t plugin_record_partition(const struct plugin_record *it,
                                       struct str key)
{
    int32_t lane =
        it->choice == NULL ? it->partition : narrow_choose(it->choice, key);

    return it->active > 0 ? lane % it->active : lane;
}

static lua_Integer plugin_size(struct str s)
{
    return str_is_null(s) ? -1 : (lua_Integer)s.len;
}

static bool plugin_is_utf8(struct str value)
{
    struct str json = registry_payload(value);

    return !str_is_null(value) && text_is_utf8(json) &&
           (text_is_utf8(str_sub(value.ptr, value.len - json.len)) ||
            tm_json_is_valid(json));
}

static void plugin_push_field(lua_State *lua, struct plugin_record *it,
                              enum plugin_field field)
{
    const struct record *record = &it->record;
    size_t bytes;

    if (field == FIELD_VALUE || field == FIELD_SIZE ||
        field == FIELD_VALUE_SIZE || field == FIELD_VALUE_IS_UTF8) {
        (void)plugin_record_touch(lua, it);
    }
    switch (field) {
    case FIELD_KEY:
        tm_host_of(lua)->schemas.last_part = SCHEMA_KEY;
        plugin_push_str(lua, record->key);
        return;
    case FIELD_VALUE:
        tm_host_of(lua)->schemas.last_part = SCHEMA_VALUE;
        plugin_push_str(lua, record->value);
        return;
    case FIELD_TIMESTAMP:
        lua_pushinteger(lua, it->timestamp);
        return;
    case FIELD_HEADERS:
        plugin_push_headers(lua, record);
        return;
    case FIELD_SIZE:
        bytes = record->key.len + record->value.len + record->headers.len;
        lua_pushinteger(lua, (lua_Integer)bytes);
        return;
    case FIELD_OFFSET:
        if (it->stored_in == NULL) {
            lua_pushnil(lua);
        } else {
            lua_pushinteger(lua,
                            it->stored_in->base_offset + record->offset_delta);
        }
        return;
    case FIELD_PARTITION:
        it->was_partition_read = true;
        lua_pushinteger(lua, plugin_record_partition(it, record->key));
        return;
    case FIELD_KEY_SIZE:
        lua_pushinteger(lua, plugin_size(record->key));
        return;
    case FIELD_VALUE_SIZE:
        lua_pushinteger(lua, plugin_size(record->value));
        return;
    case FIELD_VALUE_IS_UTF8:
        lua_pushboolean(lua, plugin_is_utf8(record->value));
        return;
    case FIELD_TOPIC:
        plugin_push_str(lua, it->topic);
        return;
    case FIELD_UNKNOWN:
        lua_pushnil(lua);
        return;
    }
}

bool plugin_record_lacks(const char *name, bool is_processor, struct why *why)
{
    static const char *const of_context[] = {"topic", "client_id", "principal",
                                             "roles", "host",      "listener"};
    const char *names[RECORD_NAMES_MAX];
    const char *nearest;
    size_t count = 0;

    for (size_t i = 0; plugin_record_fields[i].name != NULL; i++) {
        if (is_processor || i != FIELD_TOPIC - 1) {
            names[count++] = plugin_record_fields[i].name;
        }
    }
    for (size_t i = 0; plugin_record_methods[i].name != NULL; i++) {
        names[count++] = plugin_record_methods[i].name;
    }
    nearest = complaint_nearest(str_of(name), names, count);
    if (nearest != NULL && strcmp(nearest, name) == 0) {
        return false;
    }
    if (nearest != NULL) {
        why_set(why, ERR_INVALID, "did you mean \"%s\"?", nearest);
    } else {
        why_set(why, ERR_INVALID,
                "record:json(\"%.60s\") reads a field of the value", name);
    }
    for (size_t i = 0; i < ARRAY_COUNT(of_context); i++) {
        if (strcmp(name, of_context[i]) == 0) {
            why_set(why, ERR_INVALID, "use ctx.%s", name);
        }
    }
    why_wrap(why, ERR_INVALID, "record.%.60s is always nil", name);
    return true;
}

/* Logs that the script read the unknown name at 2. The name becomes a field
 * that is nil, so the next records do not pay for the message. MAY_LJMP. */
static void plugin_record_warn(lua_State *lua)
{
    struct why why;

    if (lua_type(lua, 2) != LUA_TSTRING ||
        tm_host_of(lua)->warned_count == TM_WARNINGS_MAX ||
        !plugin_record_lacks(lua_tostring(lua, 2),
                             tm_host_of(lua)->call != NULL, &why)) {
        return;
    }
    luaL_where(lua, 1);
    tm_log_pitfall(lua, "%s%s", lua_tostring(lua, -1), why.text);
    lua_pushvalue(lua, 2);
    lua_pushinteger(lua, FIELD_UNKNOWN);
    lua_rawset(lua, lua_upvalueindex(1));
}

/* Scripts cannot reach this function, so its argument is always the record. */
static int plugin_record_index(lua_State *lua)
{
    struct plugin_record *it =
        plugin_record_present(lua, lua_touserdata(lua, 1));

    lua_pushvalue(lua, 2);
    if (lua_rawget(lua, lua_upvalueindex(1)) == LUA_TNIL ||
        (lua_tointeger(lua, -1) == FIELD_TOPIC && str_is_null(it->topic))) {
        plugin_record_warn(lua);
        lua_pushnil(lua);
    } else if (lua_isinteger(lua, -1)) {
        it->was_read |= lua_tointeger(lua, -1) != FIELD_KEY;
        plugin_push_field(lua, it, (enum plugin_field)lua_tointeger(lua, -1));
    }
    return 1;
}

const char *plugin_record_read_only(bool is_processor)
{
    return is_processor ? "a record is read-only; tm.emit { value = ... } "
                          "writes a changed copy"
                        : "a record is read-only; a serializer changes it by "
                          "returning the new value, or a table such as { value "
                          "= ..., headers = ... }";
}

static int plugin_record_assign(lua_State *lua)
{
    return luaL_error(lua, "%s",
                      plugin_record_read_only(tm_host_of(lua)->call != NULL));
}

/* __tostring: key, headers and value. */
static int plugin_record_show(lua_State *lua)
{
    const struct plugin_record *it = lua_touserdata(lua, 1);

    lua_createtable(lua, 0, 3);
    if (it->is_there) {
        plugin_set_text(lua, "key", it->record.key);
        plugin_set_text(lua, "value", it->record.value);
        plugin_push_headers(lua, &it->record);
        lua_setfield(lua, -2, "headers");
    }
    show_push(lua, lua_gettop(lua));
    return 1;
}

/* record:json() and record:key_json(): returns a value, or nil and a reason if
 * the text is not JSON. */
static int plugin_record_json_of(lua_State *lua, struct str text)
{
    size_t bytes;
    const char *path = luaL_optlstring(lua, 2, "", &bytes);
    /* In record:json(path:gsub(...)), a count is in the place of options. */
    bool is_big_text = lua_istable(lua, 3) && tm_json_wants_big_text(lua, 3);
    const struct tm_schemas *schemas = &tm_host_of(lua)->schemas;
    /* luajson_decode() also checks the end of the text. */
    int count =
        bytes == 0 && !str_is_null(text)
            ? luajson_decode(lua, text, is_big_text)
            : luajson_push_at(lua, text, str_sub(path, bytes), is_big_text);

    if (!str_is_null(schemas->bytes) && text.ptr == schemas->json.ptr) {
        origins_keep(lua, &schemas->origins, text, str_sub(path, bytes));
    }
    return count;
}

/* Returns the value as it was before a codec's encode(). MAY_LJMP. */
static struct str plugin_record_plain_value(lua_State *lua)
{
    const struct plugin_record *it =
        plugin_record_touch(lua, plugin_record_check(lua));

    return it->plain_value != NULL ? *it->plain_value : it->record.value;
}

/* If a plugin with a schema of its own reads registered Avro or Protobuf as
 * JSON, pushes nil and the reason. Its ids may be those of another registry. */
static bool plugin_record_refuse_binary(lua_State *lua, struct str bytes)
{
    static const char reason[] =
        "not JSON but Avro or Protobuf, and tm.avro.schema or "
        "tm.protobuf.schema switches off their decoding in record:json; remove "
        "that call, or use tm.schema.decode";
    struct plugin *plugin = container_of(tm_host_of(lua), struct plugin, host);

    if (!plugin->host.schemas.has_own || !tm_schema_is_binary(lua, bytes)) {
        return false;
    }
    lua_pushnil(lua);
    if (plugin_program_manifest(plugin->program)->reads_only_json) {
        lua_pushliteral(lua, "not JSON but Avro or Protobuf");
    } else {
        tm_schema_warn(lua, reason);
        lua_pushstring(lua, reason);
    }
    return true;
}

/* Stored sources of by-field have placed records by the Base64 or number of a
 * standard Protobuf type, and equal values must keep their partition. So this
 * returns the number of steps in by-field's path, and 0 for other plugins. */
static int plugin_record_opaque_depth(lua_State *lua)
{
    struct plugin *plugin = container_of(tm_host_of(lua), struct plugin, host);
    int depth = 1;

    if (!plugin_program_manifest(plugin->program)->reads_opaque) {
        return 0;
    }
    for (const char *at = luaL_optstring(lua, 2, ""); *at != '\0'; at++) {
        depth += *at == '.';
    }
    return depth;
}

/* tm_schema_read() for the plain value. MAY_LJMP. */
static struct str plugin_record_read_value(lua_State *lua, bool is_by_path)
{
    const struct plugin_record *it =
        plugin_record_touch(lua, plugin_record_check(lua));
    const struct record record = {
        .value = it->plain_value != NULL ? *it->plain_value : it->record.value,
        .headers = it->record.headers};

    return !decoder_may_identify(&record, SCHEMA_VALUE)
               ? record.value
               : tm_schema_read(lua, &record, SCHEMA_VALUE,
                                is_by_path ? plugin_record_opaque_depth(lua)
                                           : 0);
}

/* Whether the value at the top, as text, is the record's key. */
static bool plugin_record_is_key(lua_State *lua, struct str key)
{
    int64_t number = 0;

    return lua_isinteger(lua, -1)
               ? str_to_i64(key, &number) && number == lua_tointeger(lua, -1)
               : lua_type(lua, -1) == LUA_TSTRING &&
                     str_eq(tm_check_str(lua, -1), key);
}

static int plugin_record_json(lua_State *lua)
{
    struct plugin_record *it =
        container_of(vm_of(lua), struct plugin, vm)->record;
    bool was_read = it->was_read;
    struct str value = plugin_record_read_value(lua, true);
    int count = plugin_record_refuse_binary(lua, value)
                    ? 2
                    : plugin_record_json_of(lua, tm_json_payload(lua, value));

    it->was_read =
        was_read || count != 1 || !plugin_record_is_key(lua, it->record.key);
    return count;
}

/* record:json_text(): the value as JSON text, or nil and a reason. */
static int plugin_record_json_text(lua_State *lua)
{
    struct str value = plugin_record_read_value(lua, false);
    struct str text;

    if (plugin_record_refuse_binary(lua, value)) {
        return 2;
    }
    text = tm_json_payload(lua, value);
    if (str_is_null(text) || (tm_json_is_valid(text) && text_is_utf8(text))) {
        plugin_push_str(lua, text);
        return 1;
    }
    lua_pushnil(lua);
    lua_pushliteral(lua, "not JSON");
    return 2;
}

static int plugin_record_key_json(lua_State *lua)
{
    struct str key =
        tm_schema_read(lua, &plugin_record_check(lua)->record, SCHEMA_KEY, 0);

    return plugin_record_refuse_binary(lua, key)
               ? 2
               : plugin_record_json_of(lua, registry_payload(key));
}

static int plugin_record_protobuf(lua_State *lua)
{
    return tm_protobuf_read(lua, 2, plugin_record_plain_value(lua));
}

static int plugin_record_avro(lua_State *lua)
{
    return tm_avro_read(lua, 2, plugin_record_plain_value(lua));
}

/* record:header_list(): all headers in their order, each {name, value}. */
static int plugin_record_header_list(lua_State *lua)
{
    const struct record *record = &plugin_record_check(lua)->record;
    struct reader reader;
    struct record_header header;

    reader_init(&reader, record->headers.ptr, record->headers.len);
    lua_createtable(lua, record->headers_count, 0);
    for (int32_t i = 0; i < record->headers_count; i++) {
        if (!record_header_next(&reader, &header)) {
            break;
        }
        lua_createtable(lua, 2, 0);
        lua_pushlstring(lua, header.key.ptr, header.key.len);
        lua_rawseti(lua, -2, 1);
        plugin_push_str(lua, header.value);
        lua_rawseti(lua, -2, 2);
        lua_rawseti(lua, -2, i + 1);
    }
    return 1;
}

/* The bytes of the value at a position that counts from 1, as Lua's do; NULL:
 * the value is too short. MAY_LJMP. */
static const uint8_t *plugin_record_bytes(lua_State *lua, size_t count)
{
    const struct record *record =
        &plugin_record_touch(lua, plugin_record_check(lua))->record;
    lua_Integer at = luaL_checkinteger(lua, 2);

    luaL_argcheck(lua, at >= 1, 2, "positions count from 1");
    if (record->value.len < count ||
        (lua_Unsigned)(at - 1) > record->value.len - count) {
        return NULL;
    }
    return (const uint8_t *)record->value.ptr + (at - 1);
}

static int plugin_record_u8(lua_State *lua)
{
    const uint8_t *at = plugin_record_bytes(lua, 1);

    return at == NULL ? 0 : (lua_pushinteger(lua, *at), 1);
}

static int plugin_record_u16(lua_State *lua)
{
    const uint8_t *at = plugin_record_bytes(lua, 2);

    return at == NULL ? 0 : (lua_pushinteger(lua, at[0] << 8 | at[1]), 1);
}

static int plugin_record_u32(lua_State *lua)
{
    const uint8_t *at = plugin_record_bytes(lua, 4);

    return at == NULL ? 0 : (lua_pushinteger(lua, bytes_get_u32(at)), 1);
}

static int plugin_record_i64(lua_State *lua)
{
    const uint8_t *at = plugin_record_bytes(lua, 8);

    return at == NULL ? 0 : (lua_pushinteger(lua, bytes_get_i64(at)), 1);
}

static int plugin_record_f64(lua_State *lua)
{
    const uint8_t *at = plugin_record_bytes(lua, 8);
    int64_t bits;
    double number;

    if (at == NULL) {
        return 0;
    }
    bits = bytes_get_i64(at);
    memcpy(&number, &bits, sizeof(number));
    lua_pushnumber(lua, number);
    return 1;
}

#define SELF "(self: tidemark.Record"
#define JSON_SIGNATURE                                                         \
    SELF ", path?: string, options?: { big: \"string\" }): any, string?"

const struct tm_function plugin_record_methods[] = {
    {"json", plugin_record_json, JSON_SIGNATURE,
     "The value at a path such as \"address.country\" or \"items.0\"; without "
     "one all of it. nil and a reason unless the value is JSON, or has a "
     "registered schema."},
    {"key_json", plugin_record_key_json, JSON_SIGNATURE,
     "The same for the key."},
    {"json_text", plugin_record_json_text, SELF "): string?, string?",
     "The whole value as JSON text; nil for a tombstone, or with a reason."},
    {"protobuf", plugin_record_protobuf,
     SELF ", schema: tidemark.ProtobufSchema, path?: string): any, string?",
     "A field of the Protobuf value; nil and a reason for bad data."},
    {"avro", plugin_record_avro,
     SELF ", schema: tidemark.AvroSchema, path?: string): any, string?",
     "A field of the Avro value; nil and a reason for bad data."},
    {"header_list", plugin_record_header_list, SELF "): string[][]",
     "All headers in their order, each { name, value }."},
    {"u8", plugin_record_u8, SELF ", position: integer): integer?",
     "A byte of the value, from 1 on; nil behind its end."},
    {"u16", plugin_record_u16, SELF ", position: integer): integer?",
     "Two bytes of the value, big-endian, without a sign."},
    {"u32", plugin_record_u32, SELF ", position: integer): integer?",
     "Four bytes: the id of a schema is at 2."},
    {"i64", plugin_record_i64, SELF ", position: integer): integer?",
     "Eight bytes, with a sign."},
    {"f64", plugin_record_f64, SELF ", position: integer): number?",
     "Eight bytes, a floating point number."},
    {NULL, NULL, NULL, NULL},
};

struct plugin_record *plugin_record_new(lua_State *lua)
{
    struct plugin_record *it = lua_newuserdatauv(lua, sizeof(*it), 0);

    *it = (struct plugin_record){0};
    if (luaL_newmetatable(lua, plugin_record_name)) {
        lua_newtable(lua);
        for (const struct tm_function *m = plugin_record_methods;
             m->name != NULL; m++) {
            asked_push_function(lua, m);
            lua_setfield(lua, -2, m->name);
        }
        for (int i = 0; plugin_record_fields[i].name != NULL; i++) {
            lua_pushinteger(lua, i + 1);
            lua_setfield(lua, -2, plugin_record_fields[i].name);
        }
        lua_pushcclosure(lua, plugin_record_index, 1);
        lua_setfield(lua, -2, "__index");
        lua_pushcfunction(lua, plugin_record_assign);
        lua_setfield(lua, -2, "__newindex");
        lua_pushcfunction(lua, plugin_record_show);
        lua_setfield(lua, -2, "__tostring");
        lua_pushboolean(lua, 0);
        lua_setfield(lua, -2, "__metatable");
    }
    lua_setmetatable(lua, -2);
    return it;
}
