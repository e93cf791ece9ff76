/* tm_protobuf.c - tm.protobuf: reads Protobuf values as Lua values.
 *
 * A message's table starts with its defaults, and each entry is then applied to
 * it. That also merges a message that occurs several times. */
#include "plugin/format/protobuf_core.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_format.h"
#include <lauxlib.h>

static const char protobuf_schema_name[] = "Protobuf schema";

struct protobuf_schema {
    const struct protobuf_type *type;
};

/* Its functions return ERR_INVALID for bad data, and may then leave parts on
 * the stack. */
struct builder {
    lua_State *lua;
    struct protobuf_reader reader;
    int depth;
};

static void build_push_name(lua_State *lua, const struct protobuf_field *field)
{
    lua_pushlstring(lua, field->name.ptr, field->name.len);
}

/* Pushes the default that the field declares. */
static void build_push_declared(lua_State *lua,
                                const struct protobuf_field *field)
{
    luaL_Buffer out;
    char *room;

    if (field->kind != PROTOBUF_BYTES) {
        tm_format_push(lua, protobuf_declared(field, NULL));
        return;
    }
    room = luaL_buffinitsize(lua, &out, field->initial.len);
    luaL_pushresultsize(&out, protobuf_declared(field, room).bytes.len);
}

static enum err build_check_type(const struct builder *builder,
                                 const struct protobuf_field *field)
{
    return field->type == NULL && !str_is_null(field->type_name)
               ? protobuf_lacks_type(field, builder->reader.why)
               : ERR_NONE;
}

/* Pushes the value of a field that is not set, which may be nil. */
static enum err build_push_default(const struct builder *builder,
                                   const struct protobuf_field *field)
{
    lua_State *lua = builder->lua;

    if (field->is_repeated) {
        lua_newtable(lua);
        if (!protobuf_is_map(field)) {
            luajson_mark(lua, LUAJSON_ARRAY);
        }
    } else if (field->kind == PROTOBUF_MESSAGE ||
               (field->has_presence && str_is_null(field->initial))) {
        lua_pushnil(lua);
    } else if (!str_is_null(field->initial)) {
        build_push_declared(lua, field);
    } else if (build_check_type(builder, field)) {
        return ERR_INVALID;
    } else {
        tm_format_push(lua, protobuf_zero(field));
    }
    return ERR_NONE;
}

/* Pushes a table with the defaults of all fields, or only of one field. */
static enum err build_push_table(const struct builder *builder,
                                 const struct protobuf_type *type,
                                 const struct protobuf_field *only)
{
    const struct protobuf_field *fields = only != NULL ? only : type->fields;
    size_t count = only != NULL ? 1 : type->count;

    luaL_checkstack(builder->lua, 12, "Protobuf");
    lua_newtable(builder->lua);
    for (size_t i = 0; i < count; i++) {
        build_push_name(builder->lua, &fields[i]);
        if (build_push_default(builder, &fields[i])) {
            return ERR_INVALID;
        }
        lua_rawset(builder->lua, -3);
    }
    return ERR_NONE;
}

static enum err build_fill(struct builder *builder,
                           const struct protobuf_type *type, struct str bytes,
                           const struct protobuf_field *only);

static enum err build_push_message(struct builder *builder,
                                   const struct protobuf_type *type,
                                   struct str bytes,
                                   const struct protobuf_field *only)
{
    enum err err = build_push_table(builder, type, only);

    return err ? err : build_fill(builder, type, bytes, only);
}

/* Pushes the current value of the walk. */
static enum err build_push_value(struct builder *builder,
                                 const struct protobuf_walk *walk)
{
    if (walk->field->kind == PROTOBUF_MESSAGE) {
        return build_push_message(builder, walk->field->type, walk->entry.bytes,
                                  NULL);
    }
    tm_format_push(builder->lua, protobuf_scalar(walk->field, &walk->entry));
    return ERR_NONE;
}

/* Pushes the key and the value of a map's entry. */
static enum err build_push_pair(struct builder *builder,
                                const struct protobuf_type *type,
                                struct str entry)
{
    const struct protobuf_field *value = &type->fields[1];
    lua_State *lua = builder->lua;
    char digits[PROTOBUF_KEY_BYTES];
    struct str key;

    if (build_check_type(builder, value) ||
        protobuf_map_key(&builder->reader, type, entry, digits, &key)) {
        return ERR_INVALID;
    }
    lua_pushlstring(lua, key.ptr, key.len);
    if (build_push_message(builder, type, entry, value)) {
        return ERR_INVALID;
    }
    build_push_name(lua, value);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    if (lua_isnil(lua, -1)) { /* a message that is not set */
        lua_pop(lua, 1);
        return build_push_table(builder, value->type, NULL);
    }
    return ERR_NONE;
}

/* Removes the other members of the field's oneof from the table at the top. */
static void build_clear_oneof(lua_State *lua, const struct protobuf_type *type,
                              const struct protobuf_field *field)
{
    for (size_t i = 0; i < type->count; i++) {
        const struct protobuf_field *other = &type->fields[i];

        if (other != field && other->oneof.ptr == field->oneof.ptr) {
            build_push_name(lua, other);
            lua_pushnil(lua);
            lua_rawset(lua, -3);
        }
    }
}

/* Applies the current value of the walk to the message's table at the top. */
static enum err build_apply(struct builder *builder,
                            const struct protobuf_walk *walk)
{
    const struct protobuf_field *field = walk->field;
    lua_State *lua = builder->lua;
    int table = lua_gettop(lua);
    bool is_table;
    enum err err;

    if (!str_is_null(field->oneof)) {
        build_clear_oneof(lua, walk->type, field);
    }
    build_push_name(lua, field);
    is_table = lua_rawget(lua, table) == LUA_TTABLE;
    if (is_table && protobuf_is_map(field)) {
        err = build_push_pair(builder, field->type, walk->entry.bytes);
    } else if (is_table && field->is_repeated) {
        lua_pushinteger(lua, (lua_Integer)lua_rawlen(lua, -1) + 1);
        err = build_push_value(builder, walk);
    } else if (is_table && field->kind == PROTOBUF_MESSAGE) {
        err = build_fill(builder, field->type, walk->entry.bytes, NULL);
        lua_settop(lua, table);
        return err;
    } else {
        lua_pop(lua, 1);
        build_push_name(lua, field);
        err = build_push_value(builder, walk);
    }
    if (!err) {
        lua_rawset(lua, -3);
        lua_settop(lua, table);
    }
    return err;
}

/* Applies a message's entries to the table at the top. only: as in a walk. */
static enum err build_fill(struct builder *builder,
                           const struct protobuf_type *type, struct str bytes,
                           const struct protobuf_field *only)
{
    struct protobuf_walk walk = {.reader = &builder->reader,
                                 .type = type,
                                 .only = only,
                                 .scan.rest = bytes};

    if (builder->depth++ > FORMAT_DEPTH_MAX) {
        return why_set(builder->reader.why, ERR_INVALID,
                       "a Protobuf %s is nested more than %d levels deep; read "
                       "its fields by their paths",
                       type->name.ptr, FORMAT_DEPTH_MAX);
    }
    luaL_checkstack(builder->lua, 12, "Protobuf");
    while (protobuf_walk_next(&walk)) {
        vm_check_deadline(builder->lua);
        if (build_check_type(builder, walk.field) ||
            build_apply(builder, &walk)) {
            return ERR_INVALID;
        }
    }
    builder->depth--;
    return walk.err;
}

static enum err build_push_found(struct builder *builder,
                                 const struct protobuf_found *found)
{
    lua_State *lua = builder->lua;

    switch (found->shape) {
    case PROTOBUF_FOUND_NOTHING:
        lua_pushnil(lua);
        break;
    case PROTOBUF_FOUND_DEFAULT:
        return build_push_default(builder, found->field);
    case PROTOBUF_FOUND_SCALAR:
        tm_format_push(lua, protobuf_scalar(found->field, &found->entry));
        break;
    case PROTOBUF_FOUND_MESSAGE:
        return build_push_message(builder, found->type, found->entry.bytes,
                                  NULL);
    case PROTOBUF_FOUND_ALL:
        if (build_push_message(builder, found->type, found->entry.bytes,
                               found->field)) {
            return ERR_INVALID;
        }
        build_push_name(lua, found->field);
        lua_rawget(lua, -2);
        break;
    case PROTOBUF_FOUND_ONEOF:
        build_push_name(lua, found->field);
        break;
    }
    return ERR_NONE;
}

int tm_protobuf_read(lua_State *lua, int schema, struct str value)
{
    const struct protobuf_schema *it =
        luaL_checkudata(lua, schema, protobuf_schema_name);
    struct str path = tm_format_optional(lua, 3);
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct protobuf_found found = {.shape = PROTOBUF_FOUND_NOTHING};
    struct why why;
    struct builder builder = {
        .lua = lua,
        .reader = {.value = value, .scratch = scratch, .why = &why}};
    bool is_scalar;

    if (protobuf_check_path(it->type, path, &is_scalar, &why)) {
        return tm_format_refuse_path(lua, path, &why);
    }
    arena_reset(scratch);
    if ((!str_is_null(value) &&
         protobuf_find(&builder.reader, it->type, path, &found)) ||
        build_push_found(&builder, &found)) {
        lua_settop(lua, 0);
        return tm_format_fail(lua, &why);
    }
    return 1;
}

static int tm_protobuf_get(lua_State *lua)
{
    return tm_protobuf_read(lua, 1, tm_format_optional(lua, 2));
}

static int tm_protobuf_is_scalar(lua_State *lua)
{
    const struct protobuf_schema *it =
        luaL_checkudata(lua, 1, protobuf_schema_name);
    struct str path = tm_check_str(lua, 2);
    struct why why;
    bool is_scalar;

    if (protobuf_check_path(it->type, path, &is_scalar, &why)) {
        return tm_format_refuse_path(lua, path, &why);
    }
    lua_pushboolean(lua, is_scalar);
    return 1;
}

static int tm_protobuf_schema(lua_State *lua)
{
    struct str set = tm_check_str(lua, 1);
    struct str name = tm_format_optional(lua, 2);
    struct protobuf_schema *schema;
    struct format_memory memory;
    struct why why;

    luaL_argcheck(lua, set.len <= TM_BYTES_MAX, 1, "more than 1 MiB");
    if (name.len > 0 && name.ptr[0] == '.') {
        name = str_sub(name.ptr + 1, name.len - 1);
    }
    schema = tm_format_new(lua, sizeof(*schema), protobuf_schema_name, &memory);
    lua_pushvalue(lua, 1);
    tm_format_keep(lua);
    if (protobuf_schema_load(set, name, &memory, &schema->type, &why)) {
        return luaL_error(lua, "%s", why.text);
    }
    return 1;
}

static const struct tm_function protobuf_functions[] = {
    {"schema", tm_protobuf_schema,
     "(descriptors: string, message?: string): tidemark.ProtobufSchema",
     "Loads a message such as \"shop.Order\" from the output of protoc "
     "--descriptor_set_out; call it in init()."},
    {"get", tm_protobuf_get,
     "(schema: tidemark.ProtobufSchema, bytes: string?, path?: string): any, "
     "string?",
     "The field at a path, or the whole message; nil and a reason for bad "
     "data."},
    {"is_scalar", tm_protobuf_is_scalar,
     "(schema: tidemark.ProtobufSchema, path: string): boolean",
     "Whether the field is a string, number or boolean, and not a table."},
};

const struct tm_module tm_protobuf = {
    .name = "protobuf",
    .sentence = "Reads Protobuf values.",
    .functions = protobuf_functions,
    .count = ARRAY_COUNT(protobuf_functions),
};
