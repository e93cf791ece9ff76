/* evaluate_json.c - json.decode(), and the errors for a config that uses an
 * included text as if it were decoded.
 *
 * An included file is a plain string, because schemas and options need its
 * text. Lua finds no items and no fields in a string, and does not complain. So
 * ipairs, pairs, next and the indexing of strings look for such a text.
 *
 * MAY_LJMP: all of this runs under vm_run(). */
#include "plugin/lua/evaluate_private.h"

#include "base/decimal.h"
#include "base/jsonscan.h"
#include "base/text.h"
#include <lauxlib.h>

#define JSON_OBJECT_MARK "tidemark.object" /* metatable of decoded objects */
#define JSON_LOOP        "%s is a text, so a loop finds nothing in it: "
#define JSON_REMEDY                                                            \
    "write json.decode(include \"FILE\") for JSON, or "                        \
    "text:gmatch(\"[^\\n]+\") for lines"

/* The included file whose text is the value at index; NULL: there is none. */
static struct evaluate_included *json_find_file(lua_State *lua, int index)
{
    size_t bytes;
    const char *text;

    if (lua_type(lua, index) != LUA_TSTRING) {
        return NULL;
    }
    vm_check_deadline(lua);
    text = lua_tolstring(lua, index, &bytes);
    return evaluate_find_included(evaluate_of(lua), str_sub(text, bytes));
}

void evaluate_json_check(lua_State *lua, struct str text, const char *name)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;
    struct why why;
    int column = 1;

    if (text_check_utf8(text, str_of(name), 1, &why)) {
        luaL_error(lua, "%s", why.text);
    }
    if (jsonscan_read(&scan, &value) && jsonscan_ends(&scan)) {
        return;
    }
    for (const char *at = scan.at; at > text.ptr && at[-1] != '\n'; at--) {
        column += (at[-1] & 0xc0) != 0x80;
    }
    luaL_error(lua, "%s is not JSON at line %d, near column %d: %s", name,
               text_line_at(text, (size_t)(scan.at - text.ptr)), column,
               scan.at == scan.end
                   ? "it is empty, or its end is missing or wrong"
                   : "look for a missing or extra comma, quote or bracket, or "
                     "a comment");
}

/* ---- decoding ---- */

static void json_push_text(lua_State *lua, const struct jsonscan_value *value)
{
    luaL_Buffer buffer;
    char *into;

    if (!value->is_escaped) {
        lua_pushlstring(lua, value->text.ptr, value->text.len);
        return;
    }
    into = luaL_buffinitsize(lua, &buffer, value->text.len);
    luaL_pushresultsize(&buffer, jsonscan_unescape(value->text, into));
}

/* A number that Lua cannot hold keeps its digits, as a string. */
static void json_push_number(lua_State *lua, const struct jsonscan_value *value)
{
    char digits[DECIMAL_BYTES_MAX];
    int64_t whole;

    if (value->is_integer && str_to_i64(value->text, &whole)) {
        lua_pushinteger(lua, whole);
    } else if (value->is_integer ||
               !str_copy(value->text, digits, sizeof(digits)) ||
               lua_stringtonumber(lua, digits) == 0) {
        lua_pushlstring(lua, value->text.ptr, value->text.len);
    }
}

static void json_push(lua_State *lua, struct jsonscan *scan,
                      const struct jsonscan_value *value);

/* The scan is behind the opening bracket. A null item becomes false, because
 * ipairs would stop at nil. */
static void json_push_table(lua_State *lua, struct jsonscan *scan,
                            bool is_object)
{
    struct jsonscan_value token;
    lua_Integer count = 0;

    luaL_checkstack(lua, 8, NULL);
    lua_newtable(lua);
    if (is_object) {
        luaL_setmetatable(lua, JSON_OBJECT_MARK);
    }
    while (jsonscan_token(scan, &token)) {
        if (++evaluate_of(lua)->json_members % 1024 == 0) {
            vm_check_deadline(lua);
        }
        if (is_object) {
            json_push_text(lua, &token);
            (void)jsonscan_token(scan, &token);
        } else {
            lua_pushinteger(lua, ++count);
            token.kind =
                token.kind == JSONSCAN_NULL ? JSONSCAN_FALSE : token.kind;
        }
        json_push(lua, scan, &token);
        lua_rawset(lua, -3);
    }
}

/* evaluate_json_check() has accepted the syntax and the depth. */
static void json_push(lua_State *lua, struct jsonscan *scan,
                      const struct jsonscan_value *value)
{
    switch (value->kind) {
    case JSONSCAN_NULL:
        lua_pushnil(lua);
        return;
    case JSONSCAN_FALSE:
    case JSONSCAN_TRUE:
        lua_pushboolean(lua, value->kind == JSONSCAN_TRUE);
        return;
    case JSONSCAN_NUMBER:
        json_push_number(lua, value);
        return;
    case JSONSCAN_TEXT:
        json_push_text(lua, value);
        return;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        json_push_table(lua, scan, value->kind == JSONSCAN_OBJECT);
        return;
    }
}

/* json.decode(text) */
static int json_decode(lua_State *lua)
{
    const struct evaluate_included *file = json_find_file(lua, 1);
    struct jsonscan_value value;
    struct jsonscan scan;
    struct str text;

    if (lua_type(lua, 1) != LUA_TSTRING) {
        return luaL_error(lua, "json.decode() takes a text, as in "
                               "json.decode(include \"topics.json\")");
    }
    text = str_sub(lua_tostring(lua, 1), lua_rawlen(lua, 1));
    if (file != NULL) {
        text = file->text;
        lua_settop(lua, 0); /* The tables may need the memory of Lua's copy. */
    } else if (text.len > 5 && strcmp(text.ptr + text.len - 5, ".json") == 0) {
        return luaL_error(lua,
                          "json.decode() takes a text, not a file's name: "
                          "write json.decode(include \"%s\")",
                          text.ptr);
    }
    evaluate_json_check(lua, text,
                        file != NULL ? file->path : "the text to decode");
    scan = (struct jsonscan){.at = text.ptr, .end = text.ptr + text.len};
    (void)jsonscan_token(&scan, &value);
    json_push(lua, &scan, &value);
    return 1;
}

/* ---- texts that are not decoded ---- */

/* ipairs, pairs or next. Upvalue: the function itself. */
static int json_guard_loop(lua_State *lua)
{
    const struct evaluate_input *input = evaluate_of(lua)->input;
    const struct evaluate_included *file = json_find_file(lua, 1);

    if (file != NULL && !input->must_start) {
        return luaL_error(lua, JSON_LOOP JSON_REMEDY, file->path);
    }
    if (lua_type(lua, 1) == LUA_TSTRING && lua_rawlen(lua, 1) > 0 &&
        input->warnings != NULL) {
        complaint_add(input->warnings, evaluate_place(lua, 1), NULL,
                      JSON_LOOP JSON_REMEDY,
                      file == NULL ? "this value" : file->path);
    }
    if (lua_isnil(lua, 1)) {
        return luaL_error(lua, "the loop gets nil, not a table: correct the "
                               "name, or add `or {}` if it is optional. An "
                               "included JSON file needs json.decode()");
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* ipairs, which would skip all members of a decoded object. Upvalue: as for
 * json_guard_loop(). */
static int json_guard_ipairs(lua_State *lua)
{
    int top = lua_gettop(lua);

    if (lua_istable(lua, 1) && lua_rawlen(lua, 1) == 0 &&
        lua_getmetatable(lua, 1)) {
        luaL_getmetatable(lua, JSON_OBJECT_MARK);
        if (lua_rawequal(lua, -1, -2) && evaluate_count(lua, 1) > 0) {
            return luaL_error(
                lua, "ipairs finds nothing in a JSON object: loop over one of "
                     "its lists, such as .items, or use pairs");
        }
    }
    lua_settop(lua, top);
    return json_guard_loop(lua);
}

/* __index of strings. Upvalue: the table `string`. It only warns, because a
 * config may read a field to tell a table from a text. */
static int json_guard_field(lua_State *lua)
{
    struct evaluate *e = evaluate_of(lua);
    struct evaluate_included *file;

    if (lua_rawget(lua, lua_upvalueindex(1)) != LUA_TNIL) {
        return 1;
    }
    file = json_find_file(lua, 1);
    if (file != NULL && !file->has_warning && e->input->warnings != NULL) {
        file->has_warning = true;
        complaint_add(e->input->warnings, evaluate_place(lua, 1), NULL,
                      "%s is a text, so it has no fields or items: %s",
                      file->path, JSON_REMEDY);
    }
    return 1;
}

void evaluate_json_furnish(lua_State *lua)
{
    static const luaL_Reg loops[] = {{"ipairs", json_guard_ipairs},
                                     {"pairs", json_guard_loop},
                                     {"next", json_guard_loop}};
    static const luaL_Reg functions[] = {{"decode", json_decode}, {NULL, NULL}};

    luaL_newlib(lua, functions);
    lua_setfield(lua, -2, EVALUATE_JSON);
    for (size_t i = 0; i < ARRAY_COUNT(loops); i++) {
        lua_getfield(lua, -1, loops[i].name);
        lua_pushcclosure(lua, loops[i].func, 1);
        lua_setfield(lua, -2, loops[i].name);
    }
    lua_newtable(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, JSON_OBJECT_MARK);
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    lua_getfield(lua, -1, "__index");
    lua_pushcclosure(lua, json_guard_field, 1);
    lua_setfield(lua, -2, "__index");
    lua_pop(lua, 2);
}
