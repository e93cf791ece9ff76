/* tm_headers.c - turns a script's table into the headers of a record. */
#include "plugin/tm/tm_headers.h"

#include "base/text.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include "wire/record_edit.h"

/* Writes the header whose name and value are at the top, and pops both. */
static const char *tm_headers_write(lua_State *lua, size_t bytes_max,
                                    struct writer *out)
{
    struct record_header header = {0};

    if (lua_type(lua, -1) == LUA_TSTRING) {
        header.value = tm_check_str(lua, -1);
    } else if (!lua_islightuserdata(lua, -1) && !lua_isnil(lua, -1)) {
        return "a header that is not a string or tm.NULL";
    }
    if (lua_type(lua, -2) == LUA_TSTRING) {
        header.key = tm_check_str(lua, -2);
    }
    if (str_is_null(header.key) || !text_is_utf8(header.key)) {
        return "a header name that is not UTF-8 text";
    }
    if (writer_total(out) > bytes_max) {
        return "more headers than fit in a record";
    }
    vm_check_deadline(lua);
    record_edit_write_header(out, &header);
    lua_pop(lua, 2);
    return NULL;
}

const char *tm_headers_read(lua_State *lua, size_t bytes_max,
                            struct record *record)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    int table = lua_gettop(lua);
    const struct str *names = NULL;
    const char *mistake = NULL;
    struct writer out;
    lua_Integer size;
    size_t count;

    if (!lua_istable(lua, table)) {
        return "headers that are not a table";
    }
    arena_reset(scratch);
    if (luajson_is_array(lua, table, &size)) {
        count = (size_t)size;
    } else {
        names = luajson_names(lua, table, &count);
    }
    writer_init(&out, scratch, 256);
    for (size_t i = 0; i < count && mistake == NULL; i++) {
        if (names != NULL) {
            lua_pushlstring(lua, names[i].ptr, names[i].len);
            lua_pushvalue(lua, -1);
            lua_rawget(lua, table);
        } else if (lua_rawgeti(lua, table, (lua_Integer)i + 1) == LUA_TTABLE) {
            lua_rawgeti(lua, -1, 1);
            lua_rawgeti(lua, -2, 2);
            lua_remove(lua, -3);
        } else {
            return "a header that is not { name, value }";
        }
        mistake = tm_headers_write(lua, bytes_max, &out);
    }
    if (mistake == NULL) {
        record->headers = writer_output(&out);
        record->headers_count = (int32_t)count;
    }
    return mistake;
}
