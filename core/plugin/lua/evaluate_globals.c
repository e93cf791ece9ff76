/* evaluate_globals.c - what a config file can say: its environment.
 *
 * The environment is an empty table with a metatable that nobody can take away:
 *
 * writing NAME   into the table of assigned globals, which becomes the result;
 *                a name of the language is refused; a table is joined with the
 *                one that the name had (evaluate_join)
 * reading NAME   the assigned value, else a function of the language, else nil
 *                where the name has a meaning, else an error with the name that
 *                was probably meant: a typo stops instead of being nil
 *
 * A secret, Lua source and a missing env are opaque userdata: they print as
 * "***", and text joined with one gives the same opaque value.
 *
 * Bounds: EVALUATE_FILES_MAX files, 16 includes inside each other, none of
 * itself. MAY_LJMP: all of this runs under vm_run(); nothing here owns more
 * than arena memory when it raises. */
#include "plugin/lua/evaluate_private.h"
#include "base/wildcard.h"
#include "plugin/lua/explain.h"
#include <lauxlib.h>
#include <stdlib.h>

enum { EVALUATE_NAMES_MAX = 64 };

/* Pushes an opaque value; the text on top of the stack goes into it. */
static void evaluate_push_opaque(lua_State *lua, enum value_kind kind)
{
    struct evaluate_opaque *opaque = lua_newuserdatauv(lua, sizeof(*opaque), 1);

    opaque->kind = kind;
    luaL_setmetatable(lua, EVALUATE_OPAQUE);
    lua_insert(lua, -2);
    lua_setiuservalue(lua, -2, 1);
}

/* Joining with an opaque value gives that value: what is missing or secret
 * stays so. */
static int evaluate_concat(lua_State *lua)
{
    int which = luaL_testudata(lua, 1, EVALUATE_OPAQUE) != NULL ? 1 : 2;

    lua_pushvalue(lua, which);
    return 1;
}

static int evaluate_tostring(lua_State *lua)
{
    lua_pushliteral(lua, "***");
    return 1;
}

/* env(name [, default]). What is not set goes on as a value that is missing:
 * all of them are told at once. */
static int evaluate_env(lua_State *lua)
{
    struct evaluate *e = evaluate_of(lua);
    const char *name = luaL_checkstring(lua, 1);
    const char *value = e->input->env == NULL ? NULL : e->input->env(name);

    if (value != NULL) {
        lua_pushstring(lua, value);
        return 1;
    }
    if (!lua_isnoneornil(lua, 2)) {
        lua_settop(lua, 2);
        return 1;
    }
    complaint_add(e->complaints, evaluate_place(lua, 1), NULL,
                  "the environment variable %s is not set: set it, or write "
                  "env(\"%s\", \"default\")",
                  name, name);
    e->lacks_variable = true;
    lua_pushliteral(lua, "");
    evaluate_push_opaque(lua, VALUE_MISSING);
    return 1;
}

static int evaluate_secret(lua_State *lua)
{
    const char *where = luaL_checkstring(lua, 1);

    if (strncmp(where, "env:", 4) != 0 && strncmp(where, "file:", 5) != 0) {
        return luaL_error(lua,
                          "secret() takes \"env:NAME\" or \"file:/path\": the "
                          "secret itself does not belong into this file");
    }
    lua_settop(lua, 1);
    evaluate_push_opaque(lua, VALUE_SECRET);
    return 1;
}

static int evaluate_inline(lua_State *lua)
{
    luaL_checkstring(lua, 1);
    lua_settop(lua, 1);
    evaluate_push_opaque(lua, VALUE_INLINE);
    return 1;
}

/* The files of a folder that a pattern means. */
struct evaluate_matches {
    struct arena *arena;
    const char *pattern; /* of the name alone */
    const char *names[EVALUATE_FILES_MAX];
    size_t count;
    bool too_many;
};

static void evaluate_match(void *arg, const char *name, bool is_folder)
{
    struct evaluate_matches *matches = arg;

    if (is_folder || !wildcard_matches(matches->pattern, name) ||
        (name[0] == '.' && matches->pattern[0] != '.')) {
        return;
    }
    if (matches->count == EVALUATE_FILES_MAX) {
        matches->too_many = true;
        return;
    }
    matches->names[matches->count++] =
        arena_str(matches->arena, str_of(name)).ptr;
}

static int evaluate_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The folder of the file that calls, with its '/', or "". */
static struct str evaluate_folder(lua_State *lua)
{
    const char *file = evaluate_place(lua, 1).file;
    const char *slash = strrchr(file, '/');

    return str_sub(file, slash == NULL ? 0 : (size_t)(slash - file) + 1);
}

/* Runs a file, that does not run already and is not too deep; leaves what it
 * returned. */
static void evaluate_include_one(lua_State *lua, const char *path)
{
    struct evaluate *e = evaluate_of(lua);
    int running = 0;

    for (int i = 0; i < e->file_count; i++) {
        if (e->files[i].running) {
            running++;
            if (strcmp(e->files[i].path, path) == 0) {
                luaL_error(lua, "%s includes itself", path);
            }
        }
    }
    if (running > 16) {
        luaL_error(lua, "%s: includes are nested too deeply", path);
    }
    luaL_checkstack(lua, 8, NULL);
    evaluate_chunk(lua, path);
}

/* Includes all files of a pattern with '*' or '?' in its last name; none is
 * fine if the folder exists. Gives nothing. */
static int evaluate_include_all(lua_State *lua, struct str folder,
                                const char *pattern)
{
    struct evaluate *e = evaluate_of(lua);
    struct arena *arena = e->complaints->arena;
    struct evaluate_matches *matches =
        ARENA_NEW(arena, struct evaluate_matches);
    const char *slash = strrchr(pattern, '/');
    struct str below =
        str_sub(pattern, slash == NULL ? 0 : (size_t)(slash - pattern) + 1);
    struct str all =
        arena_printf(arena, "%.*s%.*s", STR_ARG(folder), STR_ARG(below));
    const char *where = all.len == 0 ? "." : all.ptr;
    struct why why = {{0}};
    enum err err;

    matches->arena = arena;
    matches->pattern = pattern + below.len;
    if (strpbrk(below.ptr, "*?") != NULL &&
        strpbrk(below.ptr, "*?") < below.ptr + below.len) {
        return luaL_error(lua,
                          "include(): only the last name of \"%s\" may "
                          "hold * or ?",
                          pattern);
    }
    err = disk_list(e->input->disk, where, evaluate_match, matches, &why);
    if (err && err != ERR_NOT_FOUND) {
        return luaL_error(lua, "%s", why.text);
    }
    if (err && e->input->is_incomplete != NULL) {
        *e->input->is_incomplete = true;
    }
    if (err && e->input->doubts != NULL) {
        complaint_add(e->input->doubts, evaluate_place(lua, 1), NULL,
                      "include \"%s\": the folder %s does not exist: correct "
                      "its name, or create it",
                      pattern, where);
    }
    if (matches->too_many) {
        return luaL_error(lua, "more than %d files", EVALUATE_FILES_MAX);
    }
    if (matches->count > 0) {
        qsort(matches->names, matches->count, sizeof(matches->names[0]),
              evaluate_compare);
    }
    for (size_t i = 0; i < matches->count; i++) {
        evaluate_include_one(
            lua,
            arena_printf(arena, "%.*s%s", STR_ARG(all), matches->names[i]).ptr);
        evaluate_assign_result(lua);
        lua_settop(lua, 1);
    }
    return 0;
}

/* The source of a file that has run, by its path. */
static struct str evaluate_source(const struct evaluate *e, const char *path)
{
    for (int i = 0; i < e->file_count; i++) {
        if (strcmp(e->files[i].path, path) == 0) {
            return e->files[i].source;
        }
    }
    return STR_LIT("");
}

/* Whether the result of the include at this place is unused. */
static bool evaluate_is_statement(const struct evaluate *e,
                                  struct value_place place)
{
    return explain_is_statement(e->complaints->arena,
                                evaluate_source(e, place.file), place.line,
                                "include");
}

static int evaluate_include(lua_State *lua)
{
    const struct evaluate *e = evaluate_of(lua);
    struct arena *arena = e->complaints->arena;
    const char *given = luaL_checkstring(lua, 1);
    const char *pattern = evaluate_home(arena, e->input->env, given);
    struct value_place place = evaluate_place(lua, 1);
    struct str folder;
    const char *path;

    if (pattern == NULL) {
        return luaL_error(lua, "%s: " EVALUATE_NO_HOME, given);
    }
    folder = pattern[0] == '/' ? STR_LIT("") : evaluate_folder(lua);
    lua_settop(lua, 1);
    if (strpbrk(pattern, "*?") != NULL) {
        return evaluate_include_all(lua, folder, pattern);
    }
    path = arena_printf(arena, "%.*s%s", STR_ARG(folder), pattern).ptr;
    if (wildcard_matches("*.json", pattern) ||
        wildcard_matches("*.avsc", pattern)) {
        if (evaluate_is_statement(e, place)) {
            return luaL_error(lua,
                              "a JSON file can only be a value, as in schema = "
                              "include \"%s\"",
                              given);
        }
        evaluate_json(lua, path);
        return 1;
    }
    if (!wildcard_matches("*.lua", pattern) &&
        !evaluate_is_statement(e, place) && !evaluate_is_lua(lua, path)) {
        evaluate_data(lua, path);
        return 1;
    }
    evaluate_include_one(lua, path);
    vm_check_deadline(lua);
    if (lua_istable(lua, -1) && evaluate_is_statement(e, place)) {
        evaluate_assign_result(lua);
        return 0;
    }
    return 1;
}

/* Raises for a name without a value, with the nearest name that has one. */
static int evaluate_unknown(lua_State *lua, const char *name)
{
    static const char *const own[] = {
        "env",  "secret", "inline", "include", "string",     "table",
        "math", "true",   "false",  "nil",     EVALUATE_JSON};
    struct evaluate *e = evaluate_of(lua);
    const char *names[EVALUATE_NAMES_MAX];
    size_t count = 0;
    const char *nearest;

    for (size_t i = 0; i < ARRAY_COUNT(own); i++) {
        names[count++] = own[i];
    }
    for (size_t i = 0; i < e->input->name_count; i++) {
        if (count < EVALUATE_NAMES_MAX) {
            names[count++] = e->input->names[i];
        }
    }
    nearest = complaint_nearest(str_of(name), names, count);
    if (nearest != NULL) {
        return luaL_error(lua, EXPLAIN_UNKNOWN "%s\"" EXPLAIN_GUESS "\"%s\"?",
                          name, nearest);
    }
    return luaL_error(lua, EXPLAIN_UNKNOWN "%s\"", name);
}

/* Whether the value at index is the name of input->joined. */
static bool evaluate_is_joined(lua_State *lua, int index)
{
    const char *joined = evaluate_of(lua)->input->joined;

    return joined != NULL && lua_type(lua, index) == LUA_TSTRING &&
           strcmp(lua_tostring(lua, index), joined) == 0;
}

/* Upvalues: the assigned globals, the functions. */
static int evaluate_index(lua_State *lua)
{
    struct evaluate *e = evaluate_of(lua);

    for (int i = 1; i <= 2; i++) {
        lua_pushvalue(lua, 2);
        if (lua_rawget(lua, lua_upvalueindex(i)) != LUA_TNIL) {
            if (lua_istable(lua, -1) && evaluate_is_joined(lua, 2)) {
                evaluate_entries_wrap(lua);
            }
            return 1;
        }
        lua_pop(lua, 1);
    }
    if (lua_type(lua, 2) != LUA_TSTRING) {
        return 0;
    }
    for (size_t i = 0; i < e->input->name_count; i++) {
        if (strcmp(e->input->names[i], lua_tostring(lua, 2)) == 0) {
            return 0; /* has a meaning and was not assigned */
        }
    }
    return evaluate_unknown(lua, lua_tostring(lua, 2));
}

/* Adds the entries of the table at index before to the one at index now, where
 * that has none of the same name; so also in the tables that both have, levels
 * deep. A list stays as it is: it is replaced as a whole. */
static void evaluate_join(lua_State *lua, int before, int now, int levels)
{
    unsigned count = 0;

    luaL_checkstack(lua, 8, NULL);
    vm_check_deadline(lua);
    if (lua_rawequal(lua, before, now) || lua_rawlen(lua, before) > 0 ||
        lua_rawlen(lua, now) > 0) {
        return;
    }
    lua_pushnil(lua);
    while (lua_next(lua, before) != 0) {
        int value = lua_gettop(lua);

        if (++count % 1024 == 0) { /* looking at the clock takes its time */
            vm_check_deadline(lua);
        }
        lua_pushvalue(lua, value - 1);
        if (lua_rawget(lua, now) == LUA_TNIL) {
            lua_pushvalue(lua, value - 1);
            lua_pushvalue(lua, value);
            lua_rawset(lua, now);
        } else if (levels > 0 && lua_istable(lua, -1) &&
                   lua_istable(lua, value)) {
            evaluate_join(lua, value, lua_gettop(lua), levels - 1);
        }
        lua_settop(lua, value - 1);
    }
}

/* Upvalues: the assigned globals, the functions. */
static int evaluate_newindex(lua_State *lua)
{
    bool is_joined = evaluate_is_joined(lua, 2);

    /* Working configs may use the name "json" for their own data. */
    lua_pushvalue(lua, 2);
    if (lua_rawget(lua, lua_upvalueindex(2)) != LUA_TNIL &&
        strcmp(lua_tostring(lua, 2), EVALUATE_JSON) != 0) {
        return luaL_error(
            lua, "\"%s\" is a function of config files: choose another name",
            luaL_tolstring(lua, 2, NULL));
    }
    lua_settop(lua, 3);
    evaluate_entries_unwrap(lua, 3);
    lua_pushvalue(lua, 2);
    lua_rawget(lua, lua_upvalueindex(1));
    if (is_joined && lua_istable(lua, 3)) {
        evaluate_entries_note(lua, 4, 3);
    }
    if (lua_istable(lua, 4) && lua_istable(lua, 3)) {
        evaluate_join(lua, 4, 3, is_joined ? 0 : 1);
    }
    lua_settop(lua, 3);
    lua_rawset(lua, lua_upvalueindex(1));
    return 0;
}

void evaluate_assign_result(lua_State *lua)
{
    int result = lua_gettop(lua);

    if (!lua_istable(lua, result)) {
        lua_pop(lua, 1);
        return;
    }
    luaL_checkstack(lua, 8, NULL);
    evaluate_entries_unwrap(lua, result);
    lua_getfield(lua, LUA_REGISTRYINDEX, EVALUATE_ASSIGNED);
    lua_pushnil(lua);
    while (lua_next(lua, result + 1) != 0) {
        if (lua_rawequal(lua, -1, result)) {
            lua_settop(lua, result - 1); /* `return topics`: has its name */
            return;
        }
        lua_pop(lua, 1);
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
    lua_pushnil(lua);
    while (lua_next(lua, result) != 0) {
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        lua_settable(lua, result + 2);
    }
    lua_settop(lua, result - 1);
}

void evaluate_furnish(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"env", evaluate_env},
        {"secret", evaluate_secret},
        {"inline", evaluate_inline},
        {"include", evaluate_include},
        {NULL, NULL},
    };
    static const luaL_Reg opaque[] = {
        {"__concat", evaluate_concat},
        {"__tostring", evaluate_tostring},
        {NULL, NULL},
    };
    static const luaL_Reg environment[] = {
        {"__index", evaluate_index},
        {"__newindex", evaluate_newindex},
        {NULL, NULL},
    };

    luaL_newmetatable(lua, EVALUATE_OPAQUE);
    luaL_setfuncs(lua, opaque, 0);
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_pop(lua, 1);

    lua_rawgeti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
    luaL_setfuncs(lua, functions, 0);
    evaluate_entries_furnish(lua);
    evaluate_json_furnish(lua);

    lua_newtable(lua); /* the environment */
    lua_newtable(lua); /* its metatable */
    lua_newtable(lua); /* what is assigned */
    lua_pushvalue(lua, -1);
    lua_setfield(lua, LUA_REGISTRYINDEX, EVALUATE_ASSIGNED);
    lua_pushvalue(lua, -4); /* the functions */
    luaL_setfuncs(lua, environment, 2);
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_setmetatable(lua, -2);
    lua_rawseti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
    lua_pop(lua, 1);
}
