/* tm_log.c - tm.log: lines in the broker's log, not too many of them.
 *
 * Each place in the source has a gate of its own, by its file and line, so that
 * a busy line does not silence a rare one. */
#include "plugin/tm/tm_log.h"

#include "base/map.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/show.h"
#include "plugin/tm/tm.h"
#include "plugin/tm/tm_shared.h"
#include <lauxlib.h>
#include <stdarg.h>
#include <stdio.h>

enum { TM_LOG_A_SECOND = 5, TM_LOG_BYTES_MAX = 1024 };

static tm_log_cb tm_log_take;
static void *tm_log_take_arg;

void tm_log_divert(tm_log_cb take, void *arg)
{
    tm_log_take = take;
    tm_log_take_arg = arg;
}

/* more: a remark that follows the text. */
static void tm_log_emit(const struct tm_host *host, enum trace_level level,
                        struct str text, const char *more)
{
    struct str begin =
        str_sub(text.ptr, MIN(text.len, (size_t)TM_LOG_BYTES_MAX));

    /* A plan's trial reads stored records, which a line could quote. */
    if (host->shared != NULL && host->shared->asked != NULL) {
        return;
    }
    if (tm_log_take != NULL) {
        tm_log_take(tm_log_take_arg, level, begin);
    } else {
        trace(level, "plugin %s: %.*s%s%s", host->plugin, STR_ARG(begin),
              begin.len < text.len ? "..." : "", more);
    }
}

/* The gate of the line that called. */
static struct trace_gate *tm_log_gate(lua_State *lua)
{
    struct tm_host *host = tm_host_of(lua);
    lua_Debug at;
    uint64_t place = 0;

    if (lua_getstack(lua, 1, &at)) {
        lua_getinfo(lua, "Sl", &at);
        place = map_hash(str_of(at.short_src)) + (uint64_t)at.currentline;
    }
    return &host->gates[place % ARRAY_COUNT(host->gates)];
}

/* Pushes string.format(...) of the arguments; a single one is the text itself,
 * whatever it is. */
static void tm_log_push_text(lua_State *lua)
{
    int count = lua_gettop(lua);

    if (count <= 1) {
        lua_settop(lua, 1);
        show_push(lua, 1);
        return;
    }
    for (int i = 2; i <= count; i++) {
        if (lua_istable(lua, i) || lua_islightuserdata(lua, i)) {
            show_push(lua, i);
            lua_replace(lua, i);
        }
    }
    lua_pushliteral(lua, "");
    luaL_getmetafield(lua, -1, "__index");
    lua_getfield(lua, -1, "format");
    lua_replace(lua, count + 1);
    lua_settop(lua, count + 1);
    lua_insert(lua, 1);
    lua_call(lua, count, 1);
}

/* Pushes the arguments with spaces between them. */
static void tm_log_push_joined(lua_State *lua)
{
    int count = lua_gettop(lua);
    luaL_Buffer out;

    luaL_buffinit(lua, &out);
    for (int i = 1; i <= count; i++) {
        if (i > 1) {
            luaL_addchar(&out, ' ');
        }
        show_push(lua, i);
        luaL_addvalue(&out);
    }
    luaL_pushresult(&out);
}

static int tm_log_write(lua_State *lua, enum trace_level level,
                        void (*push_text)(lua_State *lua))
{
    const struct tm_host *host = tm_host_of(lua);
    char more[64] = "";
    uint32_t held = 0;
    struct str text;

    if (host->is_silent ||
        (!host->logs_all && !trace_gate_pass(tm_log_gate(lua), tm_now_ms(),
                                             TM_LOG_A_SECOND, &held))) {
        return 0;
    }
    push_text(lua);
    text = tm_check_str(lua, -1);
    if (held > 0) {
        snprintf(more, sizeof(more), " (and %u lines like it)", held);
    }
    tm_log_emit(host, level, text, more);
    return 0;
}

static int tm_log_debug(lua_State *lua)
{
    return tm_log_write(lua, TRACE_DEBUG, tm_log_push_text);
}

static int tm_log_info(lua_State *lua)
{
    return tm_log_write(lua, TRACE_INFO, tm_log_push_text);
}

static int tm_log_warn(lua_State *lua)
{
    return tm_log_write(lua, TRACE_WARN, tm_log_push_text);
}

static int tm_log_error(lua_State *lua)
{
    return tm_log_write(lua, TRACE_ERROR, tm_log_push_text);
}

int tm_log_print(lua_State *lua)
{
    return tm_log_write(lua, TRACE_INFO, tm_log_push_joined);
}

void tm_log_pitfall(lua_State *lua, const char *format, ...)
{
    struct tm_host *host = tm_host_of(lua);
    char text[TM_LOG_BYTES_MAX];
    uint64_t hash;
    va_list args;

    if (host->is_silent || host->warned_count == TM_WARNINGS_MAX) {
        return;
    }
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    hash = map_hash(str_of(text));
    for (size_t i = 0; i < host->warned_count; i++) {
        if (host->warned[i] == hash) {
            return;
        }
    }
    host->warned[host->warned_count++] = hash;
    tm_log_emit(host, TRACE_WARN, str_of(text), "");
}

static const struct tm_function log_functions[] = {
    {"debug", tm_log_debug, "(format: any, ...: any)",
     "Writes a line for `plugin run`, and for a broker with log_level debug."},
    {"info", tm_log_info, "(format: any, ...: any)",
     "Writes a line, formatted as string.format does; print() does it too."},
    {"warn", tm_log_warn, "(format: any, ...: any)", "Writes a warning."},
    {"error", tm_log_error, "(format: any, ...: any)",
     "Writes an error, and goes on."},
};

const struct tm_module tm_log = {
    .name = "log",
    .sentence = "Lines in the broker's log: from each place 5 a second, of "
                "1 KiB at most.",
    .functions = log_functions,
    .count = ARRAY_COUNT(log_functions),
};
