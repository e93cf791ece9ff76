/* tm_schema.c - tm.schema, and the decoding behind record:json(). */
#include "plugin/tm/tm_schema.h"

#include "base/registry.h"
#include "base/text.h"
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

/* MAY_LJMP. */
static bool schema_fits(lua_State *lua, const struct registry_schema *schema,
                        struct str bytes)
{
    struct why why;

    if (schema == NULL) {
        return false;
    }
    schema_load(lua, schema);
    return !decoder_check(schema, bytes, &why);
}

static bool schema_is_binary(const struct registry_schema *schema)
{
    return schema != NULL && schema->type != REGISTRY_JSON;
}

/* The result is valid until the next call. */
static struct decoder_found schema_identify(struct tm_schemas *own,
                                            const struct record *record,
                                            enum schema_part part)
{
    if (arena_used_bytes(&own->framed) > 0) {
        arena_reset(&own->framed);
    }
    return decoder_identify(&own->decoder, record, part, &own->framed);
}

/* Finds the part of the hook's record that has these bytes, if a header may
 * name its schema. Of an equal key and value, it is the one read last. */
static bool schema_find_part(const struct tm_schemas *own, struct str bytes,
                             enum schema_part *out)
{
    if (own->record == NULL || !schema_header_is_possible(own->record)) {
        return false;
    }
    *out = own->last_part;
    if (str_eq(schema_part_of(own->record, *out), bytes)) {
        return true;
    }
    *out = *out == SCHEMA_KEY ? SCHEMA_VALUE : SCHEMA_KEY;
    return str_eq(schema_part_of(own->record, *out), bytes);
}

static struct decoder_found schema_find_by_prefix(const struct tm_schemas *own,
                                                  struct str bytes)
{
    return (struct decoder_found){.schema =
                                      registry_has_prefix(bytes)
                                          ? decoder_find(&own->decoder, bytes)
                                          : NULL,
                                  .bytes = bytes,
                                  .payload = registry_payload(bytes)};
}

/* Undoes a header's effect for a plugin with legacy fields, and tells a trial.
 */
static struct decoder_found schema_keep_legacy(lua_State *lua,
                                               struct decoder_found found)
{
    if (found.added_bytes == 0 || !tm_host_of(lua)->has_legacy_fields) {
        return found;
    }
    if (schema_is_binary(found.schema) && asked_of_legacy(lua) != NULL) {
        asked_of_legacy(lua)->misses_as_legacy = true;
    }
    return schema_find_by_prefix(&tm_host_of(lua)->schemas, found.payload);
}

struct decoder_found tm_schema_identify(lua_State *lua, struct str bytes)
{
    struct tm_schemas *own = &tm_host_of(lua)->schemas;
    enum schema_part part = SCHEMA_VALUE;
    struct record record;

    if (!schema_find_part(own, bytes, &part)) {
        return schema_find_by_prefix(own, bytes);
    }
    /* The results point into the script's string. */
    record = *own->record;
    record.key = record.value = bytes;
    return schema_identify(own, &record, part);
}

struct decoder_found tm_schema_find(lua_State *lua, struct str bytes)
{
    return schema_keep_legacy(lua, tm_schema_identify(lua, bytes));
}

bool tm_schema_is_contested(lua_State *lua, struct str bytes,
                            const struct decoder_found *found)
{
    const struct tm_schemas *own = &tm_host_of(lua)->schemas;
    enum schema_part part = SCHEMA_VALUE;

    return schema_find_part(own, bytes, &part) &&
           (schema_header_find(own->record, part).is_contested ||
            (found->added_bytes > 0 &&
             schema_fits(lua, decoder_find(&own->decoder, bytes), bytes)));
}

/* A short text such as "p1" often fits a binary schema by chance. */
static bool schema_is_text(struct str bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        if ((uint8_t)bytes.ptr[i] < ' ') {
            return false;
        }
    }
    return text_is_utf8(bytes);
}

void tm_schema_remove_stale(lua_State *lua, const struct record *before,
                            struct record *after, bool spares_opaque,
                            struct arena *arena)
{
    for (enum schema_part part = SCHEMA_KEY;
         part <= SCHEMA_VALUE && schema_header_is_possible(after); part++) {
        struct str bytes = schema_part_of(after, part);
        struct decoder_found found;

        if (str_eq(bytes, schema_part_of(before, part)) ||
            !str_eq(schema_header_find(before, part).value,
                    schema_header_find(after, part).value) ||
            (spares_opaque && !registry_has_prefix(bytes) &&
             !tm_json_is_valid(bytes))) {
            continue;
        }
        found = schema_identify(&tm_host_of(lua)->schemas, after, part);
        if (found.has_stale_header ||
            (found.added_bytes > 0 && found.schema != NULL &&
             (!schema_fits(lua, found.schema, found.bytes) ||
              (part == SCHEMA_KEY && schema_is_binary(found.schema) &&
               schema_is_text(bytes))))) {
            schema_header_remove(after, part, arena);
        }
    }
}

bool tm_schema_is_binary(lua_State *lua, struct str bytes)
{
    struct decoder_found found = tm_schema_find(lua, bytes);

    return schema_is_binary(found.schema) &&
           schema_fits(lua, found.schema, found.bytes);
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

    if (!tm_schema_is_binary(lua, bytes)) {
        return false;
    }
    tm_schema_warn(lua, reason);
    lua_pushnil(lua);
    lua_pushstring(lua, reason);
    return true;
}

struct str tm_schema_read(lua_State *lua, const struct record *record,
                          enum schema_part part, int opaque_depth)
{
    struct tm_schemas *own = &tm_host_of(lua)->schemas;
    struct str bytes = schema_part_of(record, part);
    struct decoder_found found;
    struct vm *vm = vm_of(lua);
    struct why why;
    enum err err;

    if (!decoder_may_identify(record, part) || own->has_own) {
        return bytes;
    }
    if (own->bytes.ptr == bytes.ptr && own->input == vm->time.inputs) {
        return own->json;
    }
    found = schema_keep_legacy(lua, schema_identify(own, record, part));
    if (!schema_is_binary(found.schema)) {
        return bytes;
    }
    schema_load(lua, found.schema);
    arena_reset(&own->arena);
    own->input = vm->time.inputs;
    own->bytes = own->json = bytes;
    own->origins = (struct json_origins){0};
    err = opaque_depth > 0
              ? decoder_json_opaque(found.schema, found.bytes, opaque_depth,
                                    &own->arena, &own->json, &why)
              : decoder_json_traced(
                    found.schema, found.bytes, &own->arena, &own->json,
                    own->never_encodes ? NULL : &own->origins, &why);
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

static enum err schema_explain_unknown(const struct decoder_found *found,
                                       struct why *why)
{
    return found->added_bytes > 0 && registry_id(found->bytes) == 0
               ? why_set(why, ERR_NOT_FOUND,
                         "its header names no schema of this registry")
               : why_set(why, ERR_NOT_FOUND, "schema id %d is unknown",
                         registry_id(found->bytes));
}

static int tm_schema_of(lua_State *lua)
{
    struct decoder_found found =
        tm_schema_find(lua, tm_format_optional(lua, 1));
    struct str bytes = found.bytes;
    struct decoder known =
        decoder_resolve(&tm_host_of(lua)->schemas.decoder, bytes);
    const struct registry *registry = known.registry;
    const struct registry_schema *schema;
    struct str message = STR_NULL;
    struct why why;

    if (!registry_has_prefix(bytes)) {
        lua_pushnil(lua);
        lua_pushliteral(lua,
                        "it has no schema id: write it with a registry's "
                        "serializer, tm.schema.encode or `produce --encode`");
        return 2;
    }
    schema = registry_find_schema(registry, registry_id(bytes));
    if (schema == NULL) {
        schema_explain_unknown(&found, &why);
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
static enum err schema_to_json(lua_State *lua,
                               const struct decoder_found *found,
                               struct str *out, struct json_origins *origins,
                               struct why *why)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct str bytes = found->bytes;
    struct decoder known =
        decoder_resolve(schema_find_decoder(lua, bytes), bytes);
    const struct registry_schema *schema = decoder_find(&known, bytes);
    enum err err;

    if (schema == NULL) {
        return known.is_off
                   ? why_set(why, ERR_NOT_FOUND,
                             "schema id %d is not used, because the topic has "
                             "tidemark.decode=false",
                             registry_id(bytes))
                   : schema_explain_unknown(found, why);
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
    struct decoder_found found = tm_schema_find(lua, bytes);
    struct str json = bytes;
    struct why why;
    int count;

    if (str_is_null(bytes)) {
        lua_pushnil(lua);
        return 1;
    }
    if (registry_has_prefix(found.bytes) &&
        schema_to_json(lua, &found, &json, &origins, &why)) {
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
