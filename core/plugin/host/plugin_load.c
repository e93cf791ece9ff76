/* plugin_load.c - from source files to the function that is asked.
 *
 * 1. plugin_load_check(), once for a program: Lua compiles each file, names.c
 *    looks for names that are not there.
 * 2. plugin_load_run(), in each state: the file runs and returns its table, the
 *    options are converted, init() gets them.
 *
 * Complaints are collected, so that all of a step are told at once; the next
 * step does not run then. */
#include "plugin/host/plugin_load.h"

#include "plugin/host/message.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/traceback.h"
#include "plugin/host/validator.h"
#include "plugin/lua/explain.h"
#include "base/base64.h"
#include "plugin/lua/data_file.h"
#include "plugin/lua/secret.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include <lauxlib.h>

/* Its address stands for a file that is running. */
static const char load_running;

/* --- the check of the source --- */

/* Pushes the file as a function. */
static void load_push_file(lua_State *lua, const struct plugin_file *file)
{
    lua_pushfstring(lua, "@%s", file->name.ptr);
    vm_load_text(lua, file->text, lua_tostring(lua, -1));
    lua_remove(lua, -2);
}

static int load_compile(lua_State *lua)
{
    const struct plugin_spec *spec = lua_touserdata(lua, 1);

    for (int32_t i = 0; i < spec->files_count; i++) {
        load_push_file(lua, &spec->files[i]);
        lua_pop(lua, 1);
    }
    return 0;
}

void plugin_load_complain(struct plugin_load *load, const struct why *why)
{
    const struct message message = message_split(str_of(why->text));
    const struct value_place place = {
        str_is_null(message.file) ? load->spec->files[0].name.ptr
                                  : arena_str(load->arena, message.file).ptr,
        message.line};

    complaint_add(&load->complaints, place, NULL, "%.*s",
                  STR_ARG(message.text));
}

/* What Lua says about the syntax of a file, in words that help. */
static void load_explain(struct plugin_load *load, const struct why *why)
{
    const struct plugin_spec *spec = load->spec;
    struct message message = message_split(str_of(why->text));
    struct why better = *why;

    for (int32_t i = 0; i < spec->files_count && message.line > 0; i++) {
        if (str_eq(spec->files[i].name, message.file)) {
            int line = message.line;
            const char *text =
                explain_code(load->arena, spec->files[i].text, &line,
                             arena_str(load->arena, message.text).ptr);

            why_set(&better, ERR_INVALID, "%.*s:%d: %s", STR_ARG(message.file),
                    line, text);
            break;
        }
    }
    plugin_load_complain(load, &better);
}

enum err plugin_load_check(struct plugin_load *load, struct why *why)
{
    const struct plugin_spec *spec = load->spec;
    struct vm vm;
    enum err err;

    for (int32_t i = 0; i < spec->files_count; i++) {
        if (spec->files[i].text.len > PLUGIN_SOURCE_BYTES_MAX) {
            return why_set(why, ERR_LIMIT, "%s has more than %d KiB",
                           spec->files[i].name.ptr,
                           PLUGIN_SOURCE_BYTES_MAX >> 10);
        }
    }
    err = vm_open(&vm, spec->limits.memory_bytes, spec->limits.load_ms, why);
    if (err) {
        return err;
    }
    err = vm_run(&vm, load_compile, (void *)(uintptr_t)spec, why);
    vm_close(&vm);
    if (err) {
        load_explain(load, why);
    }
    for (int32_t i = 0; i < spec->files_count && !err; i++) {
        names_check(&load->complaints, spec->files[i].text,
                    spec->files[i].name.ptr, plugin_globals_names,
                    i == 0 ? &load->fields : NULL);
    }
    return err || load->complaints.count == 0 ? err : ERR_INVALID;
}

/* --- require --- */

/* The file of "lib.geo": lib/geo.lua, in any folder. */
static const struct plugin_file *load_find(const struct plugin_spec *spec,
                                           struct str path)
{
    for (int32_t i = 1; i < spec->files_count; i++) {
        struct str name = spec->files[i].name;

        if (name.len >= path.len &&
            memcmp(name.ptr + name.len - path.len, path.ptr, path.len) == 0 &&
            (name.len == path.len ||
             name.ptr[name.len - path.len - 1] == '/')) {
            return &spec->files[i];
        }
    }
    return NULL;
}

/* Raises, with the files that are there. */
static int load_not_found(lua_State *lua, const struct plugin_spec *spec,
                          const char *name, const char *path)
{
    luaL_Buffer out;

    if (strncmp(name, "lib.", 4) != 0) {
        return luaL_error(
            lua,
            "there is no \"%s\" for plugins: require(\"lib.geo\") "
            "runs the file lib/geo.lua",
            name);
    }

    luaL_buffinit(lua, &out);
    for (int32_t i = 1; i < spec->files_count; i++) {
        luaL_addstring(&out, i == 1 ? "; there are " : ", ");
        luaL_addlstring(&out, spec->files[i].name.ptr, spec->files[i].name.len);
    }
    luaL_pushresult(&out);
    return luaL_error(lua,
                      "the plugin has no file \"%s\"%s; files are found by the "
                      "text in require(\"...\")",
                      path, lua_tostring(lua, -1));
}

/* require(name): upvalue 1 is the spec, 2 what was returned by each file. */
static int load_require(lua_State *lua)
{
    const struct plugin_spec *spec = lua_touserdata(lua, lua_upvalueindex(1));
    const char *name = luaL_checkstring(lua, 1);
    const struct plugin_file *file;
    const char *path;

    lua_settop(lua, 1);
    lua_pushvalue(lua, 1);
    if (lua_rawget(lua, lua_upvalueindex(2)) == LUA_TLIGHTUSERDATA &&
        lua_touserdata(lua, -1) == (const void *)&load_running) {
        return luaL_error(lua, "\"%s\" requires itself, by way of others",
                          name);
    }
    if (!lua_isnil(lua, -1)) {
        return 1;
    }
    luaL_gsub(lua, name, ".", "/");
    lua_pushliteral(lua, ".lua");
    lua_concat(lua, 2);
    path = lua_tostring(lua, -1);
    file = load_find(spec, str_of(path));
    if (file == NULL) {
        return load_not_found(lua, spec, name, path);
    }
    lua_pushvalue(lua, 1);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&load_running);
    lua_rawset(lua, lua_upvalueindex(2));
    load_push_file(lua, file);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushboolean(lua, 1);
    }
    lua_pushvalue(lua, 1);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, lua_upvalueindex(2));
    return 1;
}

/* --- the run --- */

/* Raises where something was complained about: the text is not read. */
static void load_stop(lua_State *lua, const struct plugin_load *load)
{
    if (load->complaints.count > 0) {
        luaL_error(lua, "there are complaints");
    }
}

void plugin_load_globals(lua_State *lua, const struct plugin_spec *spec)
{
    plugin_globals_open(lua);
    validator_install(lua);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)spec);
    lua_newtable(lua);
    lua_pushcclosure(lua, load_require, 2);
    lua_setglobal(lua, "require");
}

/* Replaces each binary file within the value at the top by its bytes. */
static void load_unwrap_files(lua_State *lua, struct arena *arena)
{
    int table = lua_gettop(lua);
    struct str bytes;

    if (!lua_istable(lua, table)) {
        return;
    }
    luaL_checkstack(lua, 8, "options");
    if (lua_getfield(lua, table, DATA_FILE_BYTES) == LUA_TSTRING &&
        base64_read(tm_check_str(lua, -1), arena, &bytes)) {
        lua_pushlstring(lua, bytes.ptr, bytes.len);
        lua_replace(lua, table);
    } else {
        for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
            load_unwrap_files(lua, arena);
            lua_pushvalue(lua, -2);
            lua_insert(lua, -2);
            lua_rawset(lua, table);
        }
    }
    lua_settop(lua, table);
}

/* Pushes the user's options, or {} if there are none. */
static void load_push_given(lua_State *lua, const struct plugin_spec *spec)
{
    if (str_is_null(spec->options)) {
        lua_newtable(lua);
        return;
    }
    luajson_decode(lua, spec->options, false);
    secret_wrap_all(lua);
    load_unwrap_files(lua, &tm_host_of(lua)->scratch);
    if (!lua_istable(lua, -1) || !options_have_names(lua)) {
        luaL_error(lua, "the options are not a JSON object");
    }
}

/* Sets a field of the table at the top, unless there are no names. */
static void load_set_names(lua_State *lua, const char *field,
                           const struct str *names, int32_t count)
{
    if (count == 0) {
        return;
    }
    lua_createtable(lua, count, 0);
    for (int32_t i = 0; i < count; i++) {
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawseti(lua, -2, i + 1);
    }
    lua_setfield(lua, -2, field);
}

/* Pushes the second argument of init(). */
static void load_push_env(lua_State *lua, const struct plugin_spec *spec)
{
    lua_createtable(lua, 0, 4);
    if (!str_is_null(spec->topic)) {
        lua_pushlstring(lua, spec->topic.ptr, spec->topic.len);
        lua_setfield(lua, -2, "topic");
    }
    load_set_names(lua, "sources", spec->pipeline.sources,
                   spec->pipeline.sources_count);
    load_set_names(lua, "targets", spec->pipeline.targets,
                   spec->pipeline.targets_count);
    lua_pushinteger(lua, spec->partitions);
    lua_setfield(lua, -2, "partitions");
    lua_pushinteger(lua, spec->node_id);
    lua_setfield(lua, -2, "node_id");
    lua_pushinteger(lua, spec->generation);
    lua_setfield(lua, -2, "generation");
    if (spec->is_check) {
        lua_pushboolean(lua, 1);
        lua_setfield(lua, -2, "check");
    }
}

/* Lua's message handler: "FILE:LINE: init failed: the message". A list of
 * messages stays as it is. Upvalue 1 is the plugin's file. */
static int load_init_failed(lua_State *lua)
{
    const char *text = lua_tostring(lua, 1);
    const char *at = text == NULL ? NULL : strstr(text, ".lua:");
    const char *end = at == NULL ? NULL : strstr(at, ": ");

    if (lua_istable(lua, 1) && lua_rawgeti(lua, 1, 1) == LUA_TSTRING) {
        lua_settop(lua, 1);
    } else if (text == NULL) {
        luaL_where(lua, 2); /* the caller of error() */
        lua_pushliteral(lua, "init failed: an error that is not text");
        lua_concat(lua, 2);
    }
    if (end != NULL) {
        lua_pushlstring(lua, text, (size_t)(end + 2 - text));
        lua_pushfstring(lua, "init failed: %s", end + 2);
        lua_concat(lua, 2);
        traceback_extend(lua, lua_tostring(lua, lua_upvalueindex(1)), NULL);
    }
    return 1;
}

/* Makes a complaint of each text in the list at the top. So init() can report
 * more mistakes than fit in one message. */
static void load_complain_of_list(lua_State *lua, struct plugin_load *load)
{
    for (int i = 1; i <= COMPLAINTS_MAX; i++) {
        struct why why;

        if (lua_rawgeti(lua, -1, i) == LUA_TSTRING) {
            why_set(&why, ERR_INVALID, "%s", lua_tostring(lua, -1));
            plugin_load_complain(load, &why);
        }
        lua_pop(lua, 1);
    }
}

/* Reads a duration that init() has put into env, which is at the top. */
static int64_t load_read_ms(lua_State *lua, const struct plugin_spec *spec,
                            const char *name)
{
    int64_t ms;

    if (lua_getfield(lua, -1, name) != LUA_TNIL &&
        (!lua_isinteger(lua, -1) || lua_tointeger(lua, -1) < 0)) {
        luaL_error(lua, "%s: env.%s takes milliseconds, such as env.%s = 5000",
                   spec->files[0].name.ptr, name, name);
    }
    ms = lua_tointeger(lua, -1);
    lua_pop(lua, 1);
    return ms;
}

/* Reads what init() has put into env.delays. env is at the top. */
static void load_read_delays(lua_State *lua, const struct plugin_spec *spec)
{
    const struct plugin_topics *topics = &spec->pipeline;
    struct plugin *plugin = container_of(vm_of(lua), struct plugin, vm);

    if (topics->targets_count == 0 ||
        lua_getfield(lua, -1, "delays") != LUA_TTABLE) {
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        int32_t at =
            lua_type(lua, -2) == LUA_TSTRING ? 0 : topics->targets_count;

        while (at < topics->targets_count &&
               !str_eq(topics->targets[at], tm_check_str(lua, -2))) {
            at++;
        }
        if (at == topics->targets_count || !lua_isinteger(lua, -1) ||
            lua_tointeger(lua, -1) < 0) {
            luaL_error(lua,
                       "%s: env.delays takes a target and its milliseconds, "
                       "such as env.delays.totals = 60000",
                       spec->files[0].name.ptr);
        }
        plugin->delays_ms[at] = MAX(lua_tointeger(lua, -1), 1);
    }
}

/* Calls init() of the table, if it has one. The options are at the top. */
static void load_init(lua_State *lua, int table, struct plugin_load *load)
{
    int options = lua_gettop(lua);

    lua_pushstring(lua, load->spec->files[0].name.ptr);
    lua_pushcclosure(lua, load_init_failed, 1);
    load_push_env(lua, load->spec);
    if (load->manifest.kind_id == PLUGIN_PROCESSOR) {
        lua_newtable(lua);
        lua_setfield(lua, -2, "delays");
    }
    if (lua_getfield(lua, table, "init") == LUA_TFUNCTION) {
        lua_pushvalue(lua, options);
        lua_pushvalue(lua, options + 2);
        if (lua_pcall(lua, 2, 0, options + 1) != LUA_OK) {
            if (lua_istable(lua, -1)) {
                load_complain_of_list(lua, load);
            }
            lua_error(lua);
        }
        if (load->manifest.kind_id == PLUGIN_PROCESSOR) {
            struct plugin *plugin = container_of(vm_of(lua), struct plugin, vm);

            plugin->grace_ms = load_read_ms(lua, load->spec, "grace");
            plugin->retention_ms = load_read_ms(lua, load->spec, "retention");
            load_read_delays(lua, load->spec);
        }
    }
    lua_settop(lua, options - 1);
}

/* Whether init() cannot run, because nobody has chosen options yet. */
static bool load_lacks_options(const struct plugin_load *load)
{
    bool lacks = false;

    for (size_t i = 0; i < load->manifest.options_count; i++) {
        lacks = lacks || load->manifest.options[i].is_required;
    }
    return lacks && load->spec->is_check && str_is_null(load->spec->options);
}

/* Replaces the value at the top by the result of the table's hook for it. */
static void load_convert(lua_State *lua, int table, enum plugin_hook hook)
{
    lua_getfield(lua, table, plugin_hook_name(hook));
    lua_insert(lua, -2);
    plugin_push_context(lua, &(struct plugin_context){.topic = STR_LIT("")},
                        &(struct batch_header){0});
    lua_call(lua, 2, 1);
    if (lua_type(lua, -1) != LUA_TSTRING) {
        luaL_error(lua, "%s() returned a %s: expected a string",
                   plugin_hook_name(hook), luaL_typename(lua, -1));
    }
}

/* Raises unless the codec at 1 restores the sample at 2. */
static int load_round_trip(lua_State *lua)
{
    if (lua_type(lua, 2) != LUA_TSTRING) {
        luaL_error(lua, "expected a string, got a %s", luaL_typename(lua, 2));
    }
    lua_pushvalue(lua, 2);
    load_convert(lua, 1, PLUGIN_ENCODE);
    load_convert(lua, 1, PLUGIN_DECODE);
    if (!lua_rawequal(lua, 2, 3)) {
        luaL_error(lua,
                   "decode(encode(x)) must give x back, but '%s' became '%s'",
                   lua_tostring(lua, 2), lua_tostring(lua, 3));
    }
    return 0;
}

/* Complains about the first sample that the codec does not restore. */
static void load_check_samples(lua_State *lua, int table,
                               struct plugin_load *load)
{
    const struct value_place place = {
        load->spec->files[0].name.ptr,
        names_line(load->fields, STR_LIT("samples"))};

    if (lua_getfield(lua, table, "samples") != LUA_TTABLE) {
        return;
    }
    for (int i = 1; (lua_Unsigned)i <= lua_rawlen(lua, -1); i++) {
        lua_pushcfunction(lua, load_round_trip);
        lua_pushvalue(lua, table);
        lua_rawgeti(lua, -3, i);
        if (lua_pcall(lua, 2, 0, 0) != LUA_OK) {
            complaint_add(&load->complaints, place,
                          arena_printf(load->arena, "samples[%d]", i).ptr,
                          "%.300s", luaL_tolstring(lua, -1, NULL));
            return;
        }
    }
}

/* Replaces the plugin's table by its hooks and close(). */
static void load_finish(lua_State *lua, int table)
{
    lua_settop(lua, table);
    for (enum plugin_hook hook = 0; hook < PLUGIN_HOOKS; hook++) {
        lua_getfield(lua, table, plugin_hook_name(hook));
    }
    lua_getfield(lua, table, "close");
    lua_remove(lua, table);
}

/* Runs init(), which may remove hooks, and checks the result. The options are
 * at the top, above the plugin's table. */
static void load_start(lua_State *lua, int table, struct plugin_load *load,
                       struct options *options)
{
    load_init(lua, table, load);
    plugin_manifest_read_hooks(lua, options, &load->manifest);
    load_stop(lua, load);
    if (load->checks_samples &&
        (load->manifest.hooks & PLUGIN_BIT(PLUGIN_ENCODE)) != 0) {
        load_check_samples(lua, table, load);
        load_stop(lua, load);
    }
}

static void load_check_kind(lua_State *lua, const struct plugin_load *load)
{
    enum plugin_kind wanted = load->spec->kind;

    if (wanted != PLUGIN_ANY_KIND && wanted != load->manifest.kind_id) {
        luaL_error(lua, "is %s, and cannot be attached as %s",
                   plugin_kind_phrase(load->manifest.kind_id),
                   plugin_kind_phrase(wanted));
    }
}

static bool load_mentions(const struct plugin_spec *spec, const char *word)
{
    for (int32_t i = 0; i < spec->files_count; i++) {
        struct str text = spec->files[i].text;

        if (text.len > 0 &&
            memmem(text.ptr, text.len, word, strlen(word)) != NULL) {
            return true;
        }
    }
    return false;
}

void plugin_load_run(lua_State *lua, struct plugin_load *load)
{
    const struct plugin_spec *spec = load->spec;
    struct options options = {.complaints = &load->complaints,
                              .arena = load->arena,
                              .fields = load->fields,
                              .file = spec->files[0].name.ptr,
                              .topic = spec->topic,
                              .partitions = spec->partitions};
    int table;

    load->host->plugin = options.file;
    plugin_load_globals(lua, spec);
    load_push_file(lua, &spec->files[0]);
    lua_call(lua, 0, 1);
    table = lua_gettop(lua);
    plugin_manifest_read(lua, &options, &load->manifest, &load->needs);
    load_stop(lua, load);
    plugin_manifest_check_hides(lua, &options, spec, &load->manifest);
    load_stop(lua, load);
    load_check_kind(lua, load);
    load->host->plugin = load->manifest.name.ptr;
    load->host->needs = load->needs;
    /* Other kinds write no records. A partitioner may hash tm.json.encode(),
     * and then 1.50 and 1.5 must go to the same partition. */
    load->host->spellings.is_off =
        load->manifest.kind_id != PLUGIN_SERIALIZER &&
        load->manifest.kind_id != PLUGIN_PROCESSOR;
    load->host->schemas.never_encodes =
        !load_mentions(spec, "schema") || !load_mentions(spec, "encode");
    if (load_lacks_options(load)) {
        load_finish(lua, table);
        return;
    }
    if (lua_isfunction(lua, table)) {
        lua_newtable(lua); /* no options are declared */
    } else {
        lua_getfield(lua, table, "options");
    }
    /* Stored options must load whatever their digits are. */
    load->host->spellings.is_lenient = true;
    load_push_given(lua, spec);
    options.splits_lists = spec->splits_lists;
    options.kind = load->manifest.kind_id;
    options_push(lua, &options, table + 1, table + 2);
    load_stop(lua, load);
    lua_replace(lua, table + 1);
    lua_settop(lua, table + 1);
    if (lua_isfunction(lua, table)) {
        lua_pop(lua, 1);
        lua_settop(lua, table + PLUGIN_HOOKS); /* it has only partition() */
        return;
    }
    load_start(lua, table, load, &options);
    load_finish(lua, table);
}
