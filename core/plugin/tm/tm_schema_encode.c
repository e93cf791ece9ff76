/* tm_schema_encode.c - see tm_schema_encode.h.
 *
 * For Avro and Protobuf, a Lua value becomes a datum without a detour through
 * JSON, which has no NaN and must decide whether {} is an array. */
#include "plugin/tm/tm_schema_encode.h"

#include "base/array.h"
#include "plugin/format/encoder.h"
#include "plugin/format/schema_cache.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/origins.h"
#include <lauxlib.h>

enum { ARGUMENT_SUBJECT = 1, ARGUMENT_VALUE, ARGUMENT_OPTIONS };
enum { ENCODE_KEPT_BYTES = 16 << 10, ENCODE_FEW_MEMBERS = 16 };

struct encode_call {
    lua_State *lua;
    struct arena *arena;
    size_t parts;
};

/* Converts the value at the top, whose strings the datum borrows. */
static void encode_take(struct encode_call *call,
                        const struct spelling_field *field, struct datum *out);

static void encode_count_parts(struct encode_call *call, size_t count)
{
    call->parts += count;
    if (call->parts > DATUM_PARTS_MAX) {
        luaL_error(call->lua, "the value has more than %d parts; split it",
                   DATUM_PARTS_MAX);
    }
}

/* False: a key is not a string. */
static bool encode_take_members(struct encode_call *call,
                                struct spelling_field *member,
                                struct datum *out)
{
    lua_State *lua = call->lua;
    struct datum few[ENCODE_FEW_MEMBERS];
    struct datum *parts = few;
    size_t capacity = ARRAY_COUNT(few);

    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        struct datum *part =
            ARRAY_PUSH(call->arena, parts, out->count, capacity);

        if (lua_type(lua, -2) != LUA_TSTRING) {
            return false;
        }
        member->name.ptr = lua_tolstring(lua, -2, &member->name.len);
        *part = (struct datum){.name = member->name};
        encode_count_parts(call, 1);
        encode_take(call, member, part);
    }
    out->kind = out->count > 0 ? DATUM_OBJECT : DATUM_EMPTY;
    out->parts = memcpy(arena_array(call->arena, out->count, sizeof(*parts)),
                        parts, out->count * sizeof(*parts));
    datum_sort(out);
    return true;
}

/* False: the keys are not the numbers from 1 to n. */
static bool encode_take_items(struct encode_call *call,
                              struct spelling_field *item, struct datum *out)
{
    lua_State *lua = call->lua;
    lua_Integer count;

    if (!luajson_is_array(lua, lua_gettop(lua), &count)) {
        return false;
    }
    encode_count_parts(call, (size_t)count);
    out->kind = DATUM_ARRAY;
    out->parts = arena_array(call->arena, (size_t)count, sizeof(*out));
    for (item->index = 1; item->index <= count; item->index++) {
        if (lua_rawgeti(lua, -1, item->index) == LUA_TNIL) {
            return false;
        }
        encode_take(call, item, &out->parts[out->count++]);
        lua_pop(lua, 1);
    }
    return true;
}

static void encode_take_table(struct encode_call *call,
                              const struct spelling_field *field,
                              struct datum *out)
{
    lua_State *lua = call->lua;
    int table = lua_gettop(lua);
    struct spelling_field part = spelling_enter(lua, table, field);

    vm_check_deadline(lua);
    if (!(lua_rawlen(lua, table) > 0 ? encode_take_items(call, &part, out)
                                     : encode_take_members(call, &part, out))) {
        spelling_refuse(lua, field,
                        "a table needs either strings or the numbers 1 to n as "
                        "keys; for a map, use tostring(key)");
    }
    if (out->count == 0 && luajson_is_array(lua, table, &(lua_Integer){0})) {
        out->kind = DATUM_ARRAY;
    }
    origins_restore(lua, out);
}

static void encode_take(struct encode_call *call,
                        const struct spelling_field *field, struct datum *out)
{
    lua_State *lua = call->lua;
    struct spelling spelling = spelling_find(lua, lua_gettop(lua), field);
    int type = lua_type(lua, -1);

    if (type == LUA_TSTRING) {
        if (spelling.form == NOTE_JSON &&
            jsonscan_has_half_pair(spelling.text)) {
            spelling_refuse(lua, field,
                            "the input has half of a surrogate pair here, "
                            "which is not UTF-8");
        }
        out->kind = DATUM_TEXT;
        out->text = tm_check_str(lua, -1);
    } else if (type == LUA_TNUMBER && spelling.form == NOTE_JSON) {
        out->kind = DATUM_DIGITS;
        out->text = arena_str(call->arena, spelling.text);
    } else if (lua_isinteger(lua, -1)) {
        out->kind = DATUM_INTEGER;
        out->integer = lua_tointeger(lua, -1);
    } else if (type == LUA_TNUMBER) {
        out->kind = DATUM_FLOAT;
        out->number = lua_tonumber(lua, -1);
    } else if (type == LUA_TBOOLEAN) {
        out->kind = DATUM_BOOL;
        out->integer = lua_toboolean(lua, -1);
    } else if (type == LUA_TTABLE) {
        encode_take_table(call, field, out);
    } else if (type == LUA_TLIGHTUSERDATA) { /* tm.NULL */
        out->may_be_number = origins_has_read_number(lua);
    } else {
        spelling_refuse(lua, field, "a %s cannot be encoded",
                        lua_typename(lua, type));
    }
}

static int encode_load_now(lua_State *lua)
{
    schema_cache_load_detailed(lua_touserdata(lua, 1), lua_touserdata(lua, 2));
    return 0;
}

void tm_schema_load_detailed(lua_State *lua, const struct registry *registry,
                             const struct registry_schema *schema)
{
    const struct loaded_schema *loaded = schema_cache_find(schema);

    if (schema->type != REGISTRY_JSON &&
        (loaded == NULL || !loaded->has_details)) {
        vm_mark_input_large(vm_of(lua));
        lua_pushcfunction(lua, encode_load_now);
        lua_pushlightuserdata(lua, (void *)(uintptr_t)registry);
        lua_pushlightuserdata(lua, (void *)(uintptr_t)schema);
        vm_call_setup(lua, 2);
    }
}

enum err tm_schema_validate(lua_State *lua,
                            const struct registry_schema *schema,
                            struct str json, struct why *why)
{
    struct spellings *spellings = &tm_host_of(lua)->spellings;
    bool was_off = spellings->is_off;
    enum err err = ERR_NONE;
    int status;

    lua_getfield(lua, LUA_REGISTRYINDEX, TM_SCHEMA_VALIDATOR);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)schema);
    lua_pushlstring(lua, json.ptr, json.len);
    /* The schema's numbers must not lend their spelling to the script's. */
    spellings->is_off = true;
    status = lua_pcall(lua, 2, 1, 0);
    spellings->is_off = was_off;
    if (status != LUA_OK) {
        lua_error(lua);
    }
    if (!lua_isnil(lua, -1)) {
        err = why_set(why, ERR_INVALID, "%s", lua_tostring(lua, -1));
    }
    lua_pop(lua, 1);
    return err;
}

/* Converts the value only to the form that the schema needs. */
static enum err encode_prepare(void *arg, const struct registry *registry,
                               const struct registry_schema *schema,
                               struct encoder_value *value, struct why *why)
{
    struct encode_call *call = arg;
    lua_State *lua = call->lua;

    vm_check_deadline(lua);
    if (schema->type == REGISTRY_JSON) {
        if (str_is_null(value->json)) {
            arena_reset(&tm_host_of(lua)->scratch);
            tm_out_begin(lua);
            luajson_encode_field(lua, ARGUMENT_VALUE,
                                 &(struct spelling_field){0});
            tm_out_push(lua);
            value->json = tm_check_str(lua, -1);
        }
        return tm_schema_validate(lua, schema, value->json, why);
    }
    tm_schema_load_detailed(lua, registry, schema);
    if (value->datum == NULL) {
        struct datum *root = ARENA_NEW(call->arena, struct datum);

        lua_pushvalue(lua, ARGUMENT_VALUE);
        encode_take(call, &(struct spelling_field){0}, root);
        lua_pop(lua, 1);
        value->datum = root;
    }
    return ERR_NONE;
}

static void encode_read_options(lua_State *lua, struct encoder_options *options)
{
    luaL_checktype(lua, ARGUMENT_OPTIONS, LUA_TTABLE);
    for (lua_pushnil(lua); lua_next(lua, ARGUMENT_OPTIONS) != 0;
         lua_pop(lua, 1)) {
        struct str name =
            lua_type(lua, -2) == LUA_TSTRING ? tm_check_str(lua, -2) : STR_NULL;
        lua_Integer version = lua_tointeger(lua, -1);

        if (str_eq(name, STR_LIT("version")) && version > 0 &&
            version <= INT32_MAX) {
            options->version = (int32_t)version;
        } else if (str_eq(name, STR_LIT("message")) &&
                   lua_type(lua, -1) == LUA_TSTRING) {
            options->message = tm_check_str(lua, -1);
        } else {
            luaL_argerror(lua, ARGUMENT_OPTIONS,
                          "the options are version, a number from 1, and "
                          "message, a string");
        }
    }
}

int tm_schema_encode(lua_State *lua)
{
    struct tm_schemas *own = &tm_host_of(lua)->schemas;
    struct encode_call call = {.lua = lua, .arena = &own->encoding};
    struct encoder_options options = {
        .subject = tm_check_str(lua, ARGUMENT_SUBJECT),
        .takes_any_time = tm_host_of(lua)->has_legacy_fields,
        .prepare = encode_prepare,
        .arg = &call};
    struct str bytes;
    struct why why;

    if (lua_isnoneornil(lua, ARGUMENT_VALUE)) {
        return luaL_error(lua, "the value is nil: the record may not be JSON; "
                               "for a null, use tm.NULL");
    }
    if (arena_used_bytes(call.arena) > ENCODE_KEPT_BYTES) {
        arena_reset(call.arena);
    }
    if (!lua_isnoneornil(lua, ARGUMENT_OPTIONS)) {
        encode_read_options(lua, &options);
    }
    if (encoder_write(&own->decoder, &options, &(struct encoder_value){0},
                      call.arena, &bytes, &why)) {
        /* The collector runs by itself only while a plugin is loaded. */
        bool is_loading = own->decoder.registry == NULL &&
                          own->decoder.look_up == NULL &&
                          lua_gc(lua, LUA_GCISRUNNING) != 0;

        return luaL_error(
            lua, "%s",
            is_loading ? "tm.schema.encode works only in hooks that get records"
                       : why.text);
    }
    tm_out_begin(lua);
    tm_out_add(lua, bytes);
    tm_out_push(lua);
    return 1;
}
