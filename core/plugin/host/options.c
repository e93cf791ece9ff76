/* options.c - the options of a plugin: what it accepts, and what it gets.
 *
 * options_declare() reads each declaration and converts its default;
 * options_push() goes over what the user gave: first what nobody declared, so
 * that a typing error is read before "is missing", then each option in the
 * order of its name. Values are checked in option_types.c. */
#include "plugin/host/options.h"

#include "plugin/host/option_types.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>

/* Names that the host takes for itself where a plugin is attached. */
static const char *const options_reserved[] = {
    "apply_to",       "fallback",
    "granularity",    "keep",
    "limits",         "mode",
    "on_error",       "rebalance",
    "recompress",     "to",
    "transactions",   "allow_key_change",
    "on_fetch_error", "allow_unassigned"};

static const char *const options_keys[] = {"default",  "doc",  "max",   "min",
                                           "required", "type", "values"};

/* Complains about a declaration, with its line. */
static void options_refuse(struct options *o, struct str path,
                           const char *format, struct str text)
{
    const struct value_place place = {o->file, names_line(o->fields, path)};

    complaint_add(o->complaints, place, path.ptr, "%s%.*s", format,
                  STR_ARG(text));
}

bool options_have_names(lua_State *lua)
{
    bool have = true;

    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        have = have && lua_type(lua, -2) == LUA_TSTRING;
    }
    return have;
}

/* Whether the value of a key in the declaration at the top is of the type. */
static void options_check_type(lua_State *lua, struct options *o,
                               struct str path, const char *key, int type,
                               const char *expected)
{
    int given = lua_getfield(lua, -1, key);

    lua_pop(lua, 1);
    if (given != LUA_TNIL && given != type) {
        options_refuse(o, path, key,
                       arena_printf(o->arena, ": expected %s, got a %s",
                                    expected, lua_typename(lua, given)));
    }
}

/* Whether the declaration at the top has only known keys. */
static void options_check_keys(lua_State *lua, struct options *o,
                               struct str path)
{
    size_t count;
    const struct str *names = luajson_names(lua, -1, &count);

    for (size_t i = 0; i < count; i++) {
        const char *near = complaint_nearest(names[i], options_keys,
                                             ARRAY_COUNT(options_keys));

        if (near == NULL || !str_eq(names[i], str_of(near))) {
            options_refuse(
                o, path, "a declaration has no ",
                arena_printf(o->arena, "\"%.*s\"; %s%s%s", STR_ARG(names[i]),
                             near == NULL ? "it has " : "did you mean \"",
                             near == NULL ? "type, default, doc, required, "
                                            "min, max and values"
                                          : near,
                             near == NULL ? "" : "\"?"));
        }
    }
}

/* A text of the declaration at the top; empty: there is none. */
static struct str options_text(lua_State *lua, struct arena *arena,
                               const char *key)
{
    struct str text = {"", 0};

    lua_getfield(lua, -1, key);
    if (lua_type(lua, -1) == LUA_TSTRING) {
        text.ptr = lua_tolstring(lua, -1, &text.len);
    }
    text = arena_str(arena, text);
    lua_pop(lua, 1);
    return text;
}

/* Converts the default of the declaration at the top, and writes it down. */
static void options_declare_default(lua_State *lua, struct options *o,
                                    struct str path, struct plugin_option *out)
{
    const struct option_type *type = option_type_parse(o->arena, out->type);

    if (type == NULL) {
        options_refuse(
            o, path,
            out->type.len == 0 ? "a declaration needs a type" : "there is no ",
            arena_printf(o->arena,
                         out->type.len == 0 ? "%s, such as \"string\""
                                            : "type \"%s\"; write one such as "
                                              "\"string\", \"integer[]\" or "
                                              "\"map<string,partition>\"",
                         out->type.ptr));
        return;
    }
    option_type_check(lua, type, o, path);
    if (lua_getfield(lua, -1, "default") != LUA_TNIL) {
        size_t before = o->complaints->count;

        lua_pushvalue(lua, -1);
        option_type_convert(
            lua, type, o, lua_absindex(lua, -3),
            arena_printf(o->arena, "%.*s.default", STR_ARG(path)));
        lua_pop(lua, 1);
        if (o->complaints->count == before) {
            tm_out_begin(lua);
            luajson_encode(lua, -1);
            tm_out_push(lua);
            out->initial = arena_str(o->arena, tm_check_str(lua, -1));
            lua_pop(lua, 1);
        }
    }
    lua_pop(lua, 1);
}

/* The declaration at the top. */
static void options_declare_one(lua_State *lua, struct options *o,
                                struct str name, struct plugin_option *out)
{
    struct str path = arena_printf(o->arena, "options.%.*s", STR_ARG(name));

    *out = (struct plugin_option){.name = arena_str(o->arena, name),
                                  .type = STR_LIT(""),
                                  .doc = STR_LIT(""),
                                  .line = names_line(o->fields, path)};
    o->place = (struct value_place){o->file, out->line};
    if (!lua_istable(lua, -1) || !options_have_names(lua)) {
        options_refuse(o, path, "is declared by a table such as ",
                       STR_LIT("{ type = \"string\" }"));
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(options_reserved); i++) {
        if (str_eq(name, str_of(options_reserved[i]))) {
            options_refuse(o, path,
                           "is a name of Tidemark's own settings; "
                           "choose another",
                           STR_LIT(""));
        }
    }
    options_check_keys(lua, o, path);
    options_check_type(lua, o, path, "doc", LUA_TSTRING, "text");
    options_check_type(lua, o, path, "required", LUA_TBOOLEAN, "true or false");
    out->type = options_text(lua, o->arena, "type");
    out->doc = options_text(lua, o->arena, "doc");
    lua_getfield(lua, -1, "required");
    out->is_required = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    options_declare_default(lua, o, path, out);
}

void options_declare(lua_State *lua, struct options *o, int index,
                     struct plugin_manifest *manifest)
{
    const struct str *names;
    struct plugin_option *known;

    if (!lua_istable(lua, index)) {
        return;
    }
    if (!options_have_names(lua)) {
        options_refuse(o, STR_LIT("options"), "a value has no name: write ",
                       STR_LIT("field = { type = \"string\" }"));
        return;
    }
    names = luajson_names(lua, index, &o->count);
    known = arena_array(o->arena, o->count, sizeof(known[0]));
    for (size_t i = 0; i < o->count; i++) {
        lua_getfield(lua, index, names[i].ptr);
        options_declare_one(lua, o, names[i], &known[i]);
        lua_pop(lua, 1);
    }
    o->known = known;
    manifest->options = known;
    manifest->options_count = o->count;
}

/* What to write instead of an option that nobody declared. */
static struct str options_remedy(const struct options *o, struct str name)
{
    static const char *const host[] = {"apply_to", "keep", "mode", "narrow",
                                       "on_error"};
    const char **names =
        (const char **)arena_array(o->arena, o->count, sizeof(names[0]));
    struct str all = STR_LIT("");
    const char *near;

    for (size_t i = 0; i < o->count; i++) {
        names[i] = o->known[i].name.ptr;
        all = arena_printf(o->arena, "%s%s%s", all.ptr, i == 0 ? "" : ", ",
                           names[i]);
    }
    near = complaint_nearest(name, names, o->count);
    for (size_t i = 0; i < o->count; i++) {
        if (names[i] == near) {
            return arena_printf(o->arena, "did you mean \"%s\"? (%s:%d)", near,
                                o->file, o->known[i].line);
        }
    }
    near = complaint_nearest(name, host, ARRAY_COUNT(host));
    if (near != NULL && o->kind == PLUGIN_ROUTER) {
        return strcmp(near, "on_error") != 0
                   ? STR_LIT("routers have no such setting: remove it")
                   : STR_LIT("remove it: if a router fails, the record becomes "
                             "a dead letter, or stays open in a queue with "
                             "dead_letter = false");
    }
    if (near != NULL && !str_eq(name, str_of(near))) {
        return arena_printf(o->arena, "did you mean \"%s\"?", near);
    }
    return o->count == 0 ? STR_LIT("it has none")
                         : arena_printf(o->arena, "it has %s", all.ptr);
}

/* Complains about an option that nobody declared. */
static void options_unknown(struct options *o, struct str name)
{
    complaint_add(o->complaints, (struct value_place){0},
                  arena_str(o->arena, name).ptr,
                  "%s has no option \"%.*s\"; %s", o->plugin, STR_ARG(name),
                  options_remedy(o, name).ptr);
}

static bool options_is_known(const struct options *o, struct str name)
{
    for (size_t i = 0; i < o->count; i++) {
        if (str_eq(o->known[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* Pushes the value of one option, or nil. */
static void options_push_one(lua_State *lua, struct options *o,
                             const struct plugin_option *option, int index,
                             int given)
{
    const struct option_type *type = option_type_parse(o->arena, option->type);
    int declared;

    lua_getfield(lua, index, option->name.ptr);
    declared = lua_gettop(lua);
    if (lua_getfield(lua, given, option->name.ptr) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_getfield(lua, declared, "default");
    }
    if (!lua_isnil(lua, -1)) {
        option_type_convert(lua, type, o, declared, option->name);
    } else if (option->is_required) {
        complaint_add_missing(o->complaints, o->place, option->name.ptr,
                              "is missing; %s needs it: %s%s%s", o->plugin,
                              option->type.ptr, option->doc.len > 0 ? ", " : "",
                              option->doc.ptr);
    }
    lua_remove(lua, declared);
}

void options_push(lua_State *lua, struct options *o, int index, int given)
{
    size_t count;
    const struct str *names = luajson_names(lua, given, &count);
    int out;

    o->place = (struct value_place){0};
    for (size_t i = 0; i < count; i++) {
        if (!options_is_known(o, names[i])) {
            options_unknown(o, names[i]);
        }
    }
    lua_newtable(lua);
    out = lua_gettop(lua);
    for (size_t i = 0; i < o->count; i++) {
        options_push_one(lua, o, &o->known[i], index, given);
        lua_setfield(lua, out, o->known[i].name.ptr);
    }
}
