/* traceback.c - names the plugin's line in the errors of its libraries. */
#include "plugin/host/traceback.h"

#include "plugin/host/message.h"
#include "plugin/lua/vm.h"

#include <lauxlib.h>

/* Lua finds each level by walking from the top of the stack. */
enum { TRACEBACK_LEVELS_MAX = 100 };

static bool traceback_is_in(const lua_Debug *at, const char *file)
{
    return at->source != NULL && at->source[0] == '@' &&
           strcmp(at->source + 1, file) == 0;
}

/* All other userdata have names of their own. A name for null would change
 * tostring(tm.NULL), and so the partitions of plugins that hash it. */
static void traceback_name_null(lua_State *lua)
{
    static const char *const phrases[][2] = {
        {"a userdata value", "JSON null"},
        {"two userdata values", "two JSON nulls"},
        {"got light userdata", "got JSON null"},
        {"got userdata)", "got JSON null)"},
        {"compare userdata with", "compare JSON null with"},
        {"number with userdata", "number with JSON null"},
        {"string with userdata", "string with JSON null"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(phrases); i++) {
        size_t bytes;
        const char *text = lua_tolstring(lua, -1, &bytes);

        if (bytes <= MESSAGE_BYTES_MAX && strstr(text, phrases[i][0]) != NULL) {
            luaL_gsub(lua, text, phrases[i][0], phrases[i][1]);
            lua_remove(lua, -2);
        }
    }
}

/* Lua names no line if a C function fails at an operation, as the iterator of
 * ipairs(nil) does. */
static void traceback_add_line(lua_State *lua)
{
    static const char start[] = "attempt to ";

    if (strncmp(lua_tostring(lua, -1), start, sizeof(start) - 1) == 0) {
        luaL_where(lua, 2);
        lua_insert(lua, -2);
        lua_concat(lua, 2);
    }
}

void traceback_extend(lua_State *lua, const char *file, const lua_Debug *entry)
{
    bool is_in_library = false;
    lua_Debug at;

    /* The host recognizes a lack of time or memory by its text. */
    if (lua_type(lua, -1) != LUA_TSTRING || vm_is_over_limit(vm_of(lua))) {
        return;
    }
    traceback_name_null(lua);
    traceback_add_line(lua);
    for (int level = 1;
         level < TRACEBACK_LEVELS_MAX && lua_getstack(lua, level, &at);
         level++) {
        lua_getinfo(lua, "Sl", &at);
        if (!traceback_is_in(&at, file)) {
            is_in_library |= at.currentline > 0;
            continue;
        }
        if (is_in_library) {
            lua_pushfstring(lua, " (called from %s:%d)", file, at.currentline);
            lua_concat(lua, 2);
        }
        return;
    }
    if (is_in_library && entry != NULL && traceback_is_in(entry, file)) {
        lua_pushfstring(lua, " (called from the function at %s:%d)", file,
                        entry->linedefined);
        lua_concat(lua, 2);
    }
}
