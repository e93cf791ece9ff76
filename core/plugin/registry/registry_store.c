/* registry_store.c - each function has the struct registry_store as its
 * upvalue. */
#include "plugin/registry/registry_store.h"

#include "base/array.h"
#include "plugin/host/plugin_shipped.h"
#include "plugin/tm/tm.h"
#include "wire/commands.h"
#include <lauxlib.h>

static struct registry_store *store_of(lua_State *lua)
{
    return lua_touserdata(lua, lua_upvalueindex(1));
}

static int32_t check_int32(lua_State *lua, int index)
{
    lua_Integer number = luaL_checkinteger(lua, index);

    luaL_argcheck(lua, number >= 0 && number <= INT32_MAX, index, "no int32");
    return (int32_t)number;
}

/* --- reading --- */

static void set_text(lua_State *lua, const char *name, struct str text)
{
    if (!str_is_null(text)) {
        lua_pushlstring(lua, text.ptr, text.len);
        lua_setfield(lua, -2, name);
    }
}

static void set_number(lua_State *lua, const char *name, int32_t number)
{
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
}

/* Pops a value, and appends it to the list below it. */
static void append(lua_State *lua)
{
    lua_rawseti(lua, -2, (lua_Integer)lua_rawlen(lua, -2) + 1);
}

static void push_version(lua_State *lua, const struct registry_version *version)
{
    lua_createtable(lua, 0, 4);
    set_text(lua, "subject", version->subject);
    set_number(lua, "version", version->version);
    set_number(lua, "id", version->schema_id);
    if (version->is_deleted) {
        lua_pushboolean(lua, true);
        lua_setfield(lua, -2, "deleted");
    }
}

static int store_schema(lua_State *lua)
{
    const struct registry_schema *schema =
        registry_find(store_of(lua)->registry, REGISTRY_SCHEMAS,
                      &(struct registry_schema){.id = check_int32(lua, 1)});

    if (schema == NULL) {
        return 0;
    }
    lua_createtable(lua, 0, 6);
    set_number(lua, "id", schema->id);
    set_text(lua, "type", str_of(registry_type_name(schema->type)));
    set_text(lua, "fingerprint", schema->fingerprint);
    set_text(lua, "text", schema->text);
    set_text(lua, "references", schema->references);
    set_text(lua, "form", schema->form);
    return 1;
}

static int store_id_of_guid(lua_State *lua)
{
    const struct registry_schema *schema =
        registry_find_guid(store_of(lua)->registry, tm_check_str(lua, 1));

    return schema == NULL ? 0 : (lua_pushinteger(lua, schema->id), 1);
}

static int store_ids(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    const struct registry_schema key = {.fingerprint = tm_check_str(lua, 1)};
    int32_t place = registry_seek(registry, REGISTRY_FINGERPRINTS, &key);
    const struct registry_schema *schema;

    lua_newtable(lua);
    while ((schema = registry_at(registry, REGISTRY_FINGERPRINTS, place++)) &&
           str_eq(schema->fingerprint, key.fingerprint)) {
        lua_pushinteger(lua, schema->id);
        append(lua);
    }
    return 1;
}

static int store_referrers(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    struct str part = tm_check_str(lua, 1);
    const struct registry_schema *schema;

    lua_newtable(lua);
    for (int32_t i = 0; (schema = registry_at(registry, REGISTRY_SCHEMAS, i));
         i++) {
        if (schema->references.len > 0 &&
            memmem(schema->references.ptr, schema->references.len, part.ptr,
                   part.len) != NULL) {
            lua_pushinteger(lua, schema->id);
            append(lua);
        }
    }
    return 1;
}

static int store_forms(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    int64_t least = luaL_checkinteger(lua, 1);
    int64_t most = luaL_checkinteger(lua, 2);
    int last = lua_gettop(lua);
    const struct registry_schema *schema;

    lua_newtable(lua);
    for (int32_t i = 0; (schema = registry_at(registry, REGISTRY_SCHEMAS, i));
         i++) {
        struct str form = schema->form;
        bool fits =
            (int64_t)form.len >= MAX(least, 1) && (int64_t)form.len <= most;

        for (int at = 3; fits && at <= last; at++) {
            struct str part = tm_check_str(lua, at);

            fits = memmem(form.ptr, form.len, part.ptr, part.len) != NULL;
        }
        if (fits) {
            lua_pushinteger(lua, schema->id);
            append(lua);
        }
    }
    return 1;
}

static int store_last_id(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;

    lua_pushinteger(lua, registry_last_id(registry));
    return 1;
}

static int store_version_below(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    const struct registry_version key = {.subject = tm_check_str(lua, 1),
                                         .version = check_int32(lua, 2)};
    const struct registry_version *version =
        registry_at(registry, REGISTRY_VERSIONS,
                    registry_seek(registry, REGISTRY_VERSIONS, &key) - 1);

    if (version == NULL || !str_eq(version->subject, key.subject)) {
        return 0;
    }
    push_version(lua, version);
    return 1;
}

static int store_uses(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    const struct registry_version key = {
        .schema_id = check_int32(lua, 1),
        .subject = str_of(luaL_optstring(lua, 2, ""))};
    int32_t place = registry_seek(registry, REGISTRY_USES, &key);
    const struct registry_version *version;

    lua_newtable(lua);
    while ((version = registry_at(registry, REGISTRY_USES, place++)) &&
           version->schema_id == key.schema_id &&
           (key.subject.len == 0 || str_eq(version->subject, key.subject))) {
        push_version(lua, version);
        append(lua);
    }
    return 1;
}

static int store_subject(lua_State *lua)
{
    const struct registry_subject key = {.name = tm_check_str(lua, 1)};
    const struct registry_subject *subject =
        registry_find(store_of(lua)->registry, REGISTRY_SUBJECTS, &key);

    lua_createtable(lua, 0, 3);
    set_text(lua, "name", key.name);
    if (subject != NULL) {
        set_text(lua, "compatibility", subject->compatibility);
        set_text(lua, "mode", subject->mode);
        set_text(lua, "normalize", subject->normalize);
    }
    return 1;
}

static int store_subjects(lua_State *lua)
{
    const struct registry *registry = store_of(lua)->registry;
    const struct registry_subject key = {.name = tm_check_str(lua, 1)};
    int32_t place = registry_seek(registry, REGISTRY_SUBJECTS, &key);
    const struct registry_subject *subject;

    lua_newtable(lua);
    while ((subject = registry_at(registry, REGISTRY_SUBJECTS, place++)) &&
           subject->name.len >= key.name.len &&
           memcmp(subject->name.ptr, key.name.ptr, key.name.len) == 0) {
        lua_pushlstring(lua, subject->name.ptr, subject->name.len);
        append(lua);
    }
    return 1;
}

static const char *find_file(const char *const *texts, const char *path)
{
    size_t bytes = strlen(path);

    for (; texts[0] != NULL; texts += 2) {
        size_t all = strlen(texts[0]);

        if (all > bytes && texts[0][all - bytes - 1] == '/' &&
            strcmp(texts[0] + all - bytes, path) == 0) {
            return texts[1];
        }
    }
    return NULL;
}

const char *registry_store_file(const char *path)
{
    const char *text = find_file(registry_store_texts, path);

    return text != NULL ? text : find_file(plugin_shipped_texts, path);
}

static int store_file(lua_State *lua)
{
    const char *path = luaL_checkstring(lua, 1);

    lua_pushstring(lua, strstr(path, "google/protobuf/") == path
                            ? registry_store_file(path)
                            : NULL);
    return 1;
}

/* --- writing --- */

/* Each reads a field of the first argument. */
static struct str get_text(lua_State *lua, const char *name)
{
    return lua_getfield(lua, 1, name) == LUA_TNIL
               ? STR_NULL
               : arena_str(store_of(lua)->arena, tm_check_str(lua, -1));
}

static int32_t get_number(lua_State *lua, const char *name)
{
    lua_getfield(lua, 1, name);
    return check_int32(lua, -1);
}

static bool get_flag(lua_State *lua, const char *name)
{
    lua_getfield(lua, 1, name);
    return lua_toboolean(lua, -1);
}

static struct command_change_registry *store_change(lua_State *lua)
{
    struct registry_store *store = store_of(lua);

    if (store->answer.change == NULL) {
        store->answer.change =
            ARENA_NEW(store->arena, struct command_change_registry);
        store->answer.change->revision = registry_revision(store->registry);
    }
    return store->answer.change;
}

static int store_put_schema(lua_State *lua)
{
    struct command_change_registry *change = store_change(lua);
    enum registry_type type = REGISTRY_AVRO;

    luaL_argcheck(lua, registry_type_of(get_text(lua, "type"), &type), 1,
                  "unknown type");
    *ARRAY_PUSH_LEAN(store_of(lua)->arena, change->schemas,
                     change->schemas_count) =
        (struct command_change_registry_schema){
            .id = get_number(lua, "id"),
            .type = (int8_t)type,
            .fingerprint = get_text(lua, "fingerprint"),
            .text = get_text(lua, "text"),
            .references = get_text(lua, "references"),
            .form = get_text(lua, "form")};
    return 0;
}

static int store_put_version(lua_State *lua)
{
    struct command_change_registry *change = store_change(lua);

    *ARRAY_PUSH_LEAN(store_of(lua)->arena, change->versions,
                     change->versions_count) =
        (struct command_change_registry_version){
            .subject = get_text(lua, "subject"),
            .number = get_number(lua, "version"),
            .schema_id = get_number(lua, "id"),
            .is_deleted = get_flag(lua, "deleted"),
            .is_removed = get_flag(lua, "removed")};
    return 0;
}

static int store_put_subject(lua_State *lua)
{
    struct command_change_registry *change = store_change(lua);

    *ARRAY_PUSH_LEAN(store_of(lua)->arena, change->subjects,
                     change->subjects_count) =
        (struct command_change_registry_subject){
            .name = get_text(lua, "name"),
            .compatibility = get_text(lua, "compatibility"),
            .mode = get_text(lua, "mode"),
            .normalize = get_text(lua, "normalize"),
            .is_removed = get_flag(lua, "removed")};
    return 0;
}

static int store_reserve(lua_State *lua)
{
    store_change(lua)->last_id = check_int32(lua, 1);
    return 0;
}

static int store_need(lua_State *lua)
{
    static const char *const rights[] = {"read", "write", "alter", "delete",
                                         NULL};
    struct registry_store *store = store_of(lua);

    store->answer.right =
        (enum registry_right)luaL_checkoption(lua, 1, NULL, rights);
    store->answer.subject = arena_str(store->arena, tm_check_str(lua, 2));
    store->answer.overrides_mode = lua_toboolean(lua, 3);
    return 0;
}

void registry_store_push(lua_State *lua, struct registry_store *store)
{
    static const luaL_Reg functions[] = {
        {"schema", store_schema},
        {"id_of_guid", store_id_of_guid},
        {"ids", store_ids},
        {"referrers", store_referrers},
        {"forms", store_forms},
        {"last_id", store_last_id},
        {"version_below", store_version_below},
        {"uses", store_uses},
        {"subject", store_subject},
        {"subjects", store_subjects},
        {"file", store_file},
        {"put_schema", store_put_schema},
        {"put_version", store_put_version},
        {"put_subject", store_put_subject},
        {"reserve", store_reserve},
        {"need", store_need},
        {NULL, NULL},
    };

    lua_newtable(lua);
    lua_pushlightuserdata(lua, store);
    luaL_setfuncs(lua, functions, 1);
    set_number(lua, "SCHEMA_BYTES_MAX", REGISTRY_SCHEMA_BYTES_MAX);
    set_number(lua, "NUMBER_END", INT32_MAX);
    set_text(lua, "DEFAULTS", STR_LIT(REGISTRY_DEFAULTS));
}
