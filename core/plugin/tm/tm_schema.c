/* tm_schema.c - tm.schema, and the decoding behind record:json(). */
#include "plugin/tm/tm_schema.h"

#include "base/registry.h"
#include "plugin/format/schema_cache.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/asked.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/origins.h"
#include "plugin/tm/tm_call.h"
#include "plugin/tm/tm_format.h"
#include "plugin/tm/tm_schema_encode.h"
#include "plugin/tm/tm_json.h"
#include "plugin/tm/tm_shared.h"
#include <lauxlib.h>

/* Results are kept in up to this share of the plugin's memory. */
enum { SCHEMA_KEPT_SHARE = 8, SCHEMA_TABLE_BYTES = 512 };

static const char schema_kept_key; /* of their table, in Lua's registry */

static int schema_load_now(lua_State *lua)
{
    schema_cache_load(lua_touserdata(lua, 1));
    return 0;
}

/* A large schema takes longer to load than a record may. MAY_LJMP. */
static void schema_load(lua_State *lua, const struct registry_schema *schema)
{
    if (schema->type != REGISTRY_JSON && schema_cache_find(schema) == NULL) {
        vm_mark_input_large(vm_of(lua));
        lua_pushcfunction(lua, schema_load_now);
        lua_pushlightuserdata(lua, (void *)(uintptr_t)schema);
        vm_call_setup(lua, 1);
    }
}

/* The loaded Avro or Protobuf schema of the bytes, or NULL. MAY_LJMP. */
static const struct registry_schema *schema_find_binary(lua_State *lua,
                                                        struct str bytes)
{
    const struct registry_schema *schema =
        decoder_find(&tm_host_of(lua)->schemas.decoder, bytes);

    if (schema == NULL || schema->type == REGISTRY_JSON) {
        return NULL;
    }
    schema_load(lua, schema);
    return schema;
}

bool tm_schema_is_binary(lua_State *lua, struct str bytes)
{
    const struct registry_schema *schema = schema_find_binary(lua, bytes);
    struct why why;

    return schema != NULL && !decoder_check(schema, bytes, &why);
}

void tm_schema_warn(lua_State *lua, const char *text)
{
    struct asked *asked = tm_host_of(lua)->shared->asked;

    luaL_where(lua, 1);
    tm_log_pitfall(lua, "%s%s", lua_tostring(lua, -1), text);
    if (asked != NULL && str_is_null(asked->warning)) {
        asked->warning =
            arena_printf(&asked->arena, "%s%s", lua_tostring(lua, -1), text);
    }
    lua_pop(lua, 1);
}

bool tm_schema_refuse_binary(lua_State *lua, struct str bytes)
{
    static const char reason[] =
        "not JSON but Avro or Protobuf: read it with tm.schema.decode, and "
        "write it with tm.schema.encode";

    if (!registry_has_prefix(bytes) || !tm_schema_is_binary(lua, bytes)) {
        return false;
    }
    tm_schema_warn(lua, reason);
    lua_pushnil(lua);
    lua_pushstring(lua, reason);
    return true;
}

struct str tm_schema_read(lua_State *lua, struct str bytes, int opaque_depth)
{
    struct tm_schemas *own = &tm_host_of(lua)->schemas;
    const struct registry_schema *schema;
    struct vm *vm = vm_of(lua);
    struct why why;
    enum err err;

    if (!registry_has_prefix(bytes) || own->has_own) {
        return bytes;
    }
    if (own->bytes.ptr == bytes.ptr && own->input == vm->time.inputs) {
        return own->json;
    }
    schema = schema_find_binary(lua, bytes);
    if (schema == NULL) {
        return bytes;
    }
    arena_reset(&own->arena);
    own->input = vm->time.inputs;
    own->bytes = own->json = bytes;
    own->origins = (struct json_origins){0};
    err = opaque_depth > 0
              ? decoder_json_opaque(schema, bytes, opaque_depth, &own->arena,
                                    &own->json, &why)
              : decoder_json_traced(schema, bytes, &own->arena, &own->json,
                                    own->never_encodes ? NULL : &own->origins,
                                    &why);
    vm_grow_input(vm, err ? arena_used_bytes(&own->arena) : own->json.len);
    return own->json;
}

static void schema_push_text(lua_State *lua, struct str text)
{
    tm_host_of(lua)->schemas.kept_bytes += text.len;
    vm_grow_input(vm_of(lua), text.len);
    lua_pushlstring(lua, text.ptr, text.len);
}

static void schema_push_subjects(lua_State *lua,
                                 const struct registry *registry, int32_t id)
{
    const struct registry_version first = {.schema_id = id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    const struct registry_version *use;
    struct str last = STR_NULL;
    lua_Integer count = 0;

    lua_newtable(lua);
    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        if (!use->is_deleted && !str_eq(use->subject, last)) {
            last = use->subject;
            schema_push_text(lua, last);
            lua_rawseti(lua, -2, ++count);
        }
    }
}

static void schema_push_new(lua_State *lua, const struct registry *registry,
                            const struct registry_schema *schema)
{
    lua_createtable(lua, 0, 5);
    lua_pushinteger(lua, schema->id);
    lua_setfield(lua, -2, "id");
    lua_pushstring(lua, registry_type_name(schema->type));
    lua_setfield(lua, -2, "type");
    schema_push_subjects(lua, registry, schema->id);
    lua_setfield(lua, -2, "subjects");
    schema_push_text(lua, schema->text);
    lua_setfield(lua, -2, "text");
    if (schema->type == REGISTRY_JSON) {
        schema_push_text(lua, schema->form);
        lua_setfield(lua, -2, "form");
    }
}

/* Pushes the result of tm.schema.of(), above other values. */
static void schema_push(lua_State *lua, const struct registry *registry,
                        const struct registry_schema *schema,
                        struct str message)
{
    struct tm_schemas *own = &tm_host_of(lua)->schemas;
    lua_Integer key = schema->id;
    bool is_current =
        lua_rawgetp(lua, LUA_REGISTRYINDEX, &schema_kept_key) == LUA_TTABLE &&
        own->revision == registry->revision;
    int kept = lua_gettop(lua);

    if (!str_is_null(message)) {
        key ^= (lua_Integer)json_origins_hash(message);
    }
    if (is_current && lua_rawgeti(lua, kept, key) == LUA_TTABLE) {
        return;
    }
    if (!is_current ||
        own->kept_bytes > vm_of(lua)->limit_bytes / SCHEMA_KEPT_SHARE) {
        lua_newtable(lua);
        lua_copy(lua, -1, kept);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &schema_kept_key);
        own->revision = registry->revision;
        own->kept_bytes = 0;
    }
    own->kept_bytes += SCHEMA_TABLE_BYTES;
    schema_push_new(lua, registry, schema);
    if (!str_is_null(message)) {
        schema_push_text(lua, message);
        lua_setfield(lua, -2, "message");
    }
    lua_pushvalue(lua, -1);
    lua_rawseti(lua, kept, key);
}

static int tm_schema_of(lua_State *lua)
{
    struct str bytes = tm_format_optional(lua, 1);
    struct decoder known =
        decoder_resolve(&tm_host_of(lua)->schemas.decoder, bytes);
    const struct registry *registry = known.registry;
    const struct registry_schema *schema;
    struct str message = STR_NULL;
    struct why why;

    if (!registry_has_prefix(bytes)) {
        why_set(&why, ERR_INVALID,
                "it has no schema id: write it with a registry's serializer, "
                "tm.schema.encode or `produce --encode`");
        return tm_format_fail(lua, &why);
    }
    schema = registry_find_schema(registry, registry_id(bytes));
    if (schema == NULL) {
        why_set(&why, ERR_INVALID, "schema id %d is unknown",
                registry_id(bytes));
        return tm_format_fail(lua, &why);
    }
    if (registry_has_conflict(registry, known.mirror_key, schema->id)) {
        why_set(&why, ERR_INVALID,
                "schema id %d has two meanings in this topic, because a mirror "
                "has copied it; " REGISTRY_CONFLICT_REMEDY,
                schema->id);
        return tm_format_fail(lua, &why);
    }
    if (!lua_toboolean(lua, 2)) {
        schema_load(lua, schema);
        if (decoder_check(schema, bytes, &why)) {
            why_wrap(&why, ERR_INVALID, "it does not fit schema id %d",
                     schema->id);
            return tm_format_fail(lua, &why);
        }
        message = decoder_message(schema, bytes);
    }
    schema_push(lua, registry, schema, message);
    return 1;
}

/* The decoder of the topic that the bytes come from. */
static const struct decoder *schema_find_decoder(lua_State *lua,
                                                 struct str bytes)
{
    const struct tm_host *host = tm_host_of(lua);
    const struct tm_call *call = host->call;

    for (int32_t i = 0; call != NULL && i < call->options.lookups_count; i++) {
        if (str_eq(call->found[i], bytes)) {
            return &call->options.lookups[i].rows->decoder;
        }
    }
    return &host->schemas.decoder;
}

/* The JSON of bytes with a prefix, by the schema of their id. */
static enum err schema_to_json(lua_State *lua, struct str bytes,
                               struct str *out, struct json_origins *origins,
                               struct why *why)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct decoder known =
        decoder_resolve(schema_find_decoder(lua, bytes), bytes);
    const struct registry_schema *schema = decoder_find(&known, bytes);
    enum err err;

    if (schema == NULL) {
        return why_set(
            why, ERR_NOT_FOUND, "schema id %d is %s", registry_id(bytes),
            known.is_off
                ? "not used, because the topic has tidemark.decode=false"
                : "unknown");
    }
    schema_load(lua, schema);
    arena_reset(scratch);
    tm_host_of(lua)->has_read_prefixed |= schema->type == REGISTRY_JSON;
    err = decoder_json_traced(
        schema, bytes, scratch, out,
        tm_host_of(lua)->schemas.never_encodes ? NULL : origins, why);
    vm_grow_input(vm_of(lua), arena_used_bytes(scratch));
    return err ? why_wrap(why, err, "cannot decode it with schema id %d",
                          schema->id)
               : ERR_NONE;
}

static int tm_schema_decode(lua_State *lua)
{
    struct str bytes = tm_format_optional(lua, 1);
    bool is_big_text = tm_json_wants_big_text(lua, 2);
    struct json_origins origins = {0};
    struct str json = bytes;
    struct why why;
    int count;

    if (str_is_null(bytes)) {
        lua_pushnil(lua);
        return 1;
    }
    if (registry_has_prefix(bytes) &&
        schema_to_json(lua, bytes, &json, &origins, &why)) {
        json = tm_json_payload(lua, bytes); /* JSON needs no schema */
        if (!tm_json_is_valid(json)) {
            return tm_format_fail(lua, &why);
        }
    }
    count = luajson_decode(lua, json, is_big_text);
    origins_keep(lua, &origins, json, STR_LIT(""));
    return count;
}

static const struct tm_function schema_functions[] = {
    {"decode", tm_schema_decode,
     "(bytes: string?, options?: { big: \"string\" }): any, string?",
     "The value of JSON, or of registered Avro or Protobuf, as record:json() "
     "gives it; or nil and the reason."},
    {"of", tm_schema_of,
     "(bytes: string?, only_id?: boolean): tidemark.RegisteredSchema?, string?",
     "The registered schema of a key or value; nil and a reason if its id is "
     "unknown or its bytes do not fit."},
    {"encode", tm_schema_encode,
     "(subject: string, value: any, options?: { version?: integer, message?: "
     "string }): string",
     "The value in the format of the subject's newest version that it fits, "
     "with the schema's id. Raises an error if it fits none."},
};

const struct tm_module tm_schema = {
    .name = "schema",
    .sentence = "Asks the cluster's schema registry.",
    .functions = schema_functions,
    .count = ARRAY_COUNT(schema_functions),
};
