/* tm_avro.c - tm.avro: reads Avro values as Lua values. */
#include "base/text.h"
#include "plugin/format/avro_core.h"
#include "plugin/format/avro_logical_core.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_format.h"
#include <lauxlib.h>

static const char avro_schema_name[] = "Avro schema";

struct avro_schema {
    const struct avro_type *type;
    enum avro_prefix prefix;
};

static void avro_push(lua_State *lua, struct avro_cursor *cursor,
                      const struct avro_type *type);

static void avro_push_record(lua_State *lua, struct avro_cursor *cursor,
                             const struct avro_type *type)
{
    lua_createtable(lua, 0, (int)type->count);
    for (size_t i = 0; i < type->count; i++) {
        const struct avro_member *field = &type->members[i];

        lua_pushlstring(lua, field->name.ptr, field->name.len);
        avro_push(lua, cursor, field->type);
        lua_rawset(lua, -3);
    }
}

/* Pushes an array or a map. */
static void avro_push_list(lua_State *lua, struct avro_cursor *cursor,
                           const struct avro_type *type)
{
    struct avro_list list = {0};
    lua_Integer count = 0;

    lua_newtable(lua);
    while (avro_next(cursor, type, &list)) {
        if (type->kind == AVRO_MAP) {
            lua_pushlstring(lua, list.key.ptr, list.key.len);
        } else {
            lua_pushinteger(lua, ++count);
        }
        avro_push(lua, cursor, type->item);
        lua_rawset(lua, -3);
    }
    if (type->kind == AVRO_ARRAY) {
        luajson_mark(lua, LUAJSON_ARRAY);
    }
}

static void avro_push_scalar(lua_State *lua, struct avro_cursor *cursor,
                             const struct avro_type *type)
{
    struct format_scalar scalar = avro_scalar(cursor, type);
    char text[AVRO_LOGICAL_TEXT_BYTES];

    if (type->logical != AVRO_PLAIN) {
        scalar.bytes = avro_logical_text(type, scalar.bytes, text);
    }
    tm_format_push(lua, scalar);
}

/* avro_open() has checked the value, including its depth. */
static void avro_push(lua_State *lua, struct avro_cursor *cursor,
                      const struct avro_type *type)
{
    vm_check_deadline(lua);
    luaL_checkstack(lua, 8, "Avro");
    type = avro_branch(cursor, type);
    if (type->kind == AVRO_RECORD) {
        avro_push_record(lua, cursor, type);
    } else if (type->item != NULL) {
        avro_push_list(lua, cursor, type);
    } else {
        avro_push_scalar(lua, cursor, type);
    }
}

int tm_avro_read(lua_State *lua, int schema, struct str value)
{
    const struct avro_schema *it =
        luaL_checkudata(lua, schema, avro_schema_name);
    struct str path = tm_format_optional(lua, 3);
    const struct avro_type *found = NULL;
    struct avro_cursor cursor;
    struct why why;

    if (!str_is_null(value)) {
        if (avro_open(it->type, value, it->prefix, &cursor, &why)) {
            return tm_format_fail(lua, &why);
        }
        found = avro_find(&cursor, it->type, path);
    }
    if (found != NULL) {
        avro_push(lua, &cursor, found);
    } else if (avro_check_path(it->type, path, &why)) {
        return tm_format_refuse_path(lua, path, &why);
    } else {
        lua_pushnil(lua);
    }
    return 1;
}

static int tm_avro_get(lua_State *lua)
{
    return tm_avro_read(lua, 1, tm_format_optional(lua, 2));
}

static int tm_avro_is_scalar(lua_State *lua)
{
    const struct avro_schema *it = luaL_checkudata(lua, 1, avro_schema_name);
    struct str path = tm_check_str(lua, 2);
    struct why why;

    if (avro_check_path(it->type, path, &why)) {
        return tm_format_refuse_path(lua, path, &why);
    }
    lua_pushboolean(lua, avro_is_scalar_path(it->type, path));
    return 1;
}

/* Whether the first argument is a bare type name. An option of the type json
 * makes one of an .avsc file such as "string". */
static bool tm_avro_has_type_name(lua_State *lua)
{
    struct str text =
        lua_type(lua, 1) == LUA_TSTRING ? tm_check_str(lua, 1) : STR_NULL;

    return text.len > 0 &&
           strspn(text.ptr, "abcdefghijklmnopqrstuvwxyz") == text.len;
}

/* Returns the first argument, a text or a table, as JSON. */
static struct str tm_avro_source(lua_State *lua)
{
    struct str text;

    if (lua_istable(lua, 1) || tm_avro_has_type_name(lua)) {
        tm_out_begin(lua);
        luajson_encode(lua, 1);
        tm_out_push(lua);
        lua_replace(lua, 1);
    }
    text = tm_check_str(lua, 1);
    luaL_argcheck(lua, text.len <= TM_BYTES_MAX, 1, "more than 1 MiB of JSON");
    return text_without_mark(text);
}

static int tm_avro_schema(lua_State *lua)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct str text = tm_avro_source(lua);
    enum avro_prefix prefix = AVRO_PREFIX_DETECT;
    struct format_memory memory;
    struct avro_schema *schema;
    struct jsontree *json;
    struct why why;

    if (!lua_isnoneornil(lua, 2)) {
        luaL_checktype(lua, 2, LUA_TBOOLEAN);
        prefix = lua_toboolean(lua, 2) ? AVRO_PREFIX_ALWAYS : AVRO_PREFIX_NEVER;
    }
    arena_reset(scratch);
    if (jsontree_parse(text, scratch, &json, &why)) {
        return luaL_error(lua,
                          "not an Avro schema: %s; pass the JSON of an .avsc "
                          "file, such as include \"x.avsc\"",
                          why.text);
    }
    schema = tm_format_new(lua, sizeof(*schema), avro_schema_name, &memory);
    schema->prefix = prefix;
    if (avro_schema_load(json, &memory, &schema->type, &why)) {
        return luaL_error(lua, "not an Avro schema: %s", why.text);
    }
    return 1;
}

static const struct tm_function avro_functions[] = {
    {"schema", tm_avro_schema,
     "(avsc: string|table, prefix?: boolean): tidemark.AvroSchema",
     "Loads the writer's schema; call it in init(). prefix: whether values "
     "have a registry's prefix; by default each value is examined."},
    {"get", tm_avro_get,
     "(schema: tidemark.AvroSchema, bytes: string?, path?: string): any, "
     "string?",
     "The field at a path, or the whole value; nil and a reason for bad data."},
    {"is_scalar", tm_avro_is_scalar,
     "(schema: tidemark.AvroSchema, path: string): boolean",
     "Whether the field can be a string, number or boolean."},
};

const struct tm_module tm_avro = {
    .name = "avro",
    .sentence = "Reads Avro values.",
    .functions = avro_functions,
    .count = ARRAY_COUNT(avro_functions),
};
