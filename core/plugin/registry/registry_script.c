/* registry_script.c - a Lua state that calls lib/routes.lua. It is opened for
 * the first request, and closed after one that failed or took much memory. */
#include "plugin/registry/registry_script.h"

#include "base/jsonwrite.h"
#include "base/libraries.h"
#include "base/mem.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/lua/vm.h"
#include "plugin/registry/registry_store.h"
#include "plugin/tm/tm.h"
#include <ctype.h>
#include <lauxlib.h>

enum {
    SCRIPT_MS = 2000,
    SCRIPT_BYTES = 64 << 20,
    SCRIPT_KEPT_KIB = 8 << 10,
    SCRIPT_ANSWER_BYTES = 32 << 20,
};

struct registry_script {
    struct vm vm;
    struct tm_host host;
    struct registry_store store;
    const struct registry_request *request;
};

/* require(name). The upvalue has the modules that are loaded. */
static int script_require(lua_State *lua)
{
    const char *name = luaL_checkstring(lua, 1);
    const char *chunk;
    const char *text;

    if (lua_getfield(lua, lua_upvalueindex(1), name) != LUA_TNIL) {
        return 1;
    }
    chunk = lua_pushfstring(lua, "@%s.lua", luaL_gsub(lua, name, ".", "/"));
    text = registry_store_file(chunk + 1);
    luaL_argcheck(lua, text != NULL, 1, "no such module");
    vm_load_text(lua, str_of(text), chunk);
    lua_call(lua, 0, 1);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, lua_upvalueindex(1), name);
    return 1;
}

static int script_make_globals(lua_State *lua)
{
    struct registry_script *script = lua_touserdata(lua, 1);

    plugin_globals_open(lua);
    lua_newtable(lua);
    registry_store_push(lua, &script->store);
    lua_setfield(lua, -2, "store");
    lua_pushcclosure(lua, script_require, 1);
    lua_setglobal(lua, "require");
    return 0;
}

static enum err script_load(struct registry_script *script, struct why *why)
{
    enum err err = vm_open(&script->vm, SCRIPT_BYTES, SCRIPT_MS, why);

    /* Loads the libraries now, so that this does not count against the time
     * limit of a request. */
    libraries_load();
    script->vm.host = &script->host;
    script->host.plugin = "registry";
    script->host.spellings.is_off = true;
    script->host.bytes_max = SCRIPT_ANSWER_BYTES;
    return err ? err : vm_run(&script->vm, script_make_globals, script, why);
}

static void script_unload(struct registry_script *script)
{
    vm_close(&script->vm);
    tm_host_fini(&script->host);
}

static int script_call(lua_State *lua)
{
    struct registry_script *script = lua_touserdata(lua, 1);
    const struct registry_request *request = script->request;
    struct registry_answer *answer = &script->store.answer;

    lua_getglobal(lua, "require");
    lua_pushliteral(lua, "lib.routes");
    lua_call(lua, 1, 1);
    lua_pushlstring(lua, request->method.ptr, request->method.len);
    lua_pushlstring(lua, request->target.ptr, request->target.len);
    lua_pushlstring(lua, request->body.ptr, request->body.len);
    lua_pushboolean(lua, request->is_declared);
    lua_call(lua, 4, 3);
    answer->status = (int)lua_tointeger(lua, -3);
    answer->body = arena_str(script->store.arena, tm_check_str(lua, -2));
    answer->is_final = lua_toboolean(lua, -1);
    /* A failed request stores nothing, even if it has begun a change. */
    if (answer->status != 200) {
        answer->change = NULL;
    }
    return 0;
}

static struct registry_answer
script_failure(const struct registry_request *request, enum err err,
               struct why *why, struct arena *arena)
{
    if (err != ERR_LIMIT) {
        why_wrap(why, err, "the registry failed; please report this");
        return registry_script_error(arena, 50001, why->text);
    }
    why_set(why, err, "the request needs more than %d s or %d MiB: %s",
            SCRIPT_MS / 1000, SCRIPT_BYTES >> 20,
            request->body.len > 0
                ? "make the schema smaller, or compare it with fewer versions"
                : "ask for less, with subjectPrefix, offset and limit");
    return registry_script_error(arena, 42209, why->text);
}

bool registry_script_try(struct registry_script *script,
                         const struct registry *registry,
                         const struct registry_request *request, int limit_ms,
                         struct arena *arena, struct registry_answer *out)
{
    const struct allowance time = {.base_ns = limit_ms * INT64_C(1000000)};
    struct why why;
    enum err err =
        script->vm.lua == NULL ? script_load(script, &why) : ERR_NONE;

    script->request = request;
    script->store =
        (struct registry_store){.registry = registry, .arena = arena};
    if (!err) {
        err = vm_run_watched(&script->vm, script_call, script, time, &why);
    }
    *out =
        err ? script_failure(request, err, &why, arena) : script->store.answer;
    tm_host_trim(&script->host);
    if (err || lua_gc(script->vm.lua, LUA_GCCOUNT) > SCRIPT_KEPT_KIB) {
        script_unload(script);
    }
    return err != ERR_LIMIT;
}

struct registry_answer
registry_script_run(struct registry_script *script,
                    const struct registry *registry,
                    const struct registry_request *request, struct arena *arena)
{
    struct registry_answer answer;

    registry_script_try(script, registry, request, SCRIPT_MS, arena, &answer);
    return answer;
}

struct registry_script *registry_script_open(void)
{
    return MEM_NEW(struct registry_script);
}

void registry_script_close(struct registry_script *script)
{
    if (script != NULL) {
        script_unload(script);
        mem_free(script);
    }
}

struct registry_answer registry_script_error(struct arena *arena, int code,
                                             const char *message)
{
    return (struct registry_answer){
        .status = code / 100,
        .body = JSON_PRINT(arena, JSON_NUMBER("error_code", code),
                           JSON_WORD("message", message))};
}

struct str registry_script_target(struct arena *arena, const char *before,
                                  struct str subject, const char *after)
{
    char *segment = arena_alloc(arena, 3 * subject.len + 1);
    char *end = segment;

    for (size_t i = 0; i < subject.len; i++) {
        unsigned char c = (unsigned char)subject.ptr[i];
        bool is_plain = c > 0 && c < 128 && (isalnum(c) || strchr("-_.", c));

        end += snprintf(end, 4, is_plain ? "%c" : "%%%02X", c);
    }
    return arena_printf(arena, "%s%s%s", before, segment, after);
}
