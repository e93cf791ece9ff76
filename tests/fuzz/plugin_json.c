/* plugin_json.c - fuzzes the JSON of plugins: base/jsonscan.c finds, luajson.c
 * reads and writes, tm_json.c changes it in place.
 *
 * The first line is a path, the rest the text. What was read and written once
 * must be the same when it is read and written again; a value that was set must
 * be found. */
#include "base/jsonpath.h"
#include "base/must.h"
#include "base/registry.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_json.h"
#include "plugin/tm/tm_msgpack.h"

enum { MEMORY_BYTES = 32 << 20, LIMIT_MS = 5000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct input {
    struct str path;
    struct str text;
};

/* Replaces the value at the top by its JSON. */
static void encode(lua_State *lua)
{
    tm_out_begin(lua);
    luajson_encode(lua, -1);
    tm_out_push(lua);
    lua_replace(lua, -2);
}

/* Leaves the value of the text at the top; false: it is not JSON. */
static bool decode(lua_State *lua, struct str text)
{
    if (luajson_decode(lua, registry_payload(text), false) == 1) {
        return true;
    }
    lua_pop(lua, 2);
    return false;
}

static void read_and_write(lua_State *lua, struct str text)
{
    if (!decode(lua, text)) {
        return;
    }
    encode(lua);
    must(decode(lua, tm_check_str(lua, -1)));
    encode(lua);
    must(lua_rawequal(lua, -1, -2));
    lua_pop(lua, 2);
}

/* tm.json.edit(text, { [how] = changes }), the changes at the top. False: it
 * refused. */
static bool edit(lua_State *lua, const struct input *input, const char *how)
{
    lua_newtable(lua);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, how);
    lua_getglobal(lua, "tm");
    lua_getfield(lua, -1, "json");
    lua_getfield(lua, -1, "edit");
    lua_pushlstring(lua, input->text.ptr, input->text.len);
    lua_pushvalue(lua, -5);
    return lua_pcall(lua, 2, 1, 0) == LUA_OK;
}

static void change(lua_State *lua, const struct input *input)
{
    struct jsonpath_search found = {0};

    lua_newtable(lua);
    lua_pushlstring(lua, input->path.ptr, input->path.len);
    lua_pushinteger(lua, 77);
    lua_rawset(lua, -3);
    if (edit(lua, input, "set")) {
        must(jsonpath_find(&found, registry_payload(tm_check_str(lua, -1)),
                           input->path));
        must(str_eq(found.value.text, STR_LIT("77")));
    }
    lua_settop(lua, 0);
    lua_newtable(lua);
    lua_pushlstring(lua, input->path.ptr, input->path.len);
    lua_rawseti(lua, -2, 1);
    if (edit(lua, input, "remove") && decode(lua, input->text)) {
        lua_pop(lua, 1);
        must(decode(lua, tm_check_str(lua, -1)));
    }
    lua_settop(lua, 0);
}

/* Replaces the value at the top by the function's result for it. */
static bool convert(lua_State *lua, lua_CFunction function)
{
    lua_pushcfunction(lua, function);
    lua_insert(lua, -2);
    return lua_pcall(lua, 1, 1, 0) == LUA_OK && lua_isstring(lua, -1);
}

/* A text comes back from MessagePack with nothing missing but blanks. */
static void pack(lua_State *lua, struct str text)
{
    struct str back;
    size_t at = 0;

    lua_pushlstring(lua, text.ptr, text.len);
    convert(lua, tm_msgpack_to_json); /* any bytes */
    lua_pushlstring(lua, text.ptr, text.len);
    if (!convert(lua, tm_msgpack_from_json)) {
        return;
    }
    must(convert(lua, tm_msgpack_to_json));
    back = tm_check_str(lua, -1);
    for (size_t i = 0; i < text.len; i++) {
        bool is_kept = at < back.len && back.ptr[at] == text.ptr[i];

        must(is_kept || memchr(" \t\r\n", text.ptr[i], 4) != NULL);
        at += is_kept;
    }
    must(at == back.len);
}

/* After tm.json.rewrite removed a name, the text is JSON without that name. */
static void rewrite(lua_State *lua, const struct input *input)
{
    lua_pushcfunction(lua, tm_json_rewrite);
    lua_pushlstring(lua, input->text.ptr, input->text.len);
    lua_newtable(lua);
    lua_pushlstring(lua, input->path.ptr, input->path.len);
    lua_pushboolean(lua, 0);
    lua_rawset(lua, -3);
    lua_call(lua, 2, 1);
    if (!lua_isnil(lua, -1)) {
        must(decode(lua, tm_check_str(lua, -1)));
        lua_pushlstring(lua, input->path.ptr, input->path.len);
        must(!lua_istable(lua, -2) || lua_rawget(lua, -2) == LUA_TNIL);
    }
}

static int run(lua_State *lua)
{
    const struct input *input = lua_touserdata(lua, 1);

    lua_settop(lua, 0);
    plugin_globals_open(lua);
    luajson_push_at(lua, input->text, input->path, false);
    lua_settop(lua, 0);
    pack(lua, input->text);
    rewrite(lua, input);
    read_and_write(lua, input->text);
    change(lua, input);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *line = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    size_t before = line == NULL ? 0 : (size_t)(line - data);
    struct tm_host host = {.plugin = "fuzz", .is_silent = true};
    struct input input;
    struct why why;
    struct vm vm;

    if (line == NULL) {
        return 0;
    }
    input.path = str_sub(data, before);
    input.text = str_sub(line + 1, bytes - before - 1);
    must(vm_open(&vm, MEMORY_BYTES, LIMIT_MS, &why) == ERR_NONE);
    vm.host = &host;
    /* It may refuse only depth, length, and what a table cannot keep. */
    if (vm_run(&vm, run, &input, &why) != ERR_NONE) {
        must(strstr(why.text, "deep") != NULL ||
             strstr(why.text, "repeats this name") != NULL ||
             strstr(why.text, "tell apart") != NULL ||
             strstr(why.text, "more than") != NULL);
    }
    vm_close(&vm);
    tm_host_fini(&host);
    return 0;
}
