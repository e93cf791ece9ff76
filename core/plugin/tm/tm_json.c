/* tm_json.c - tm.json: JSON read, written, and changed without being read.
 *
 * edit() splices: what it does not touch keeps its bytes, its order and its
 * numbers. Each change walks to its place in the text once more. */
#include "plugin/tm/tm_json.h"

#include "base/jsonscan.h"
#include "base/must.h"
#include "base/registry.h"
#include "base/text.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_schema.h"
#include <lauxlib.h>

struct str tm_json_check(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);

    luaL_argcheck(lua, text.len <= tm_bytes_max(lua), 1,
                  "more than 1 MiB of JSON");
    return text;
}

struct str tm_json_payload(lua_State *lua, struct str text)
{
    if (registry_has_prefix(text)) {
        tm_host_of(lua)->has_read_prefixed = true;
    }
    return registry_payload(text);
}

bool tm_json_is_valid(struct str text)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan);
}

bool tm_json_wants_big_text(lua_State *lua, int index)
{
    if (lua_isnoneornil(lua, index)) {
        return false;
    }
    luaL_checktype(lua, index, LUA_TTABLE);
    lua_pushliteral(lua, "big");
    if (lua_rawget(lua, index) == LUA_TNIL) {
        return false;
    }
    luaL_argcheck(lua,
                  lua_type(lua, -1) == LUA_TSTRING &&
                      str_eq(tm_check_str(lua, -1), STR_LIT("string")),
                  index, "big can only be \"string\"");
    return true;
}

static int tm_json_decode(lua_State *lua)
{
    struct str text = tm_json_check(lua);

    if (tm_schema_refuse_binary(lua, text)) {
        return 2;
    }
    text = tm_json_payload(lua, text);
    return luajson_decode(lua, text, tm_json_wants_big_text(lua, 2));
}

/* Pushes the value at index as JSON. path: for errors; null if it has none. */
static void tm_json_push_encoded(lua_State *lua, int index, struct str path)
{
    const struct spelling_field root = {0};
    const struct spelling_field named = {.parent = &root, .name = path};

    tm_out_begin(lua);
    luajson_encode_field(lua, index, str_is_null(path) ? &root : &named);
    tm_out_push(lua);
}

static int tm_json_encode(lua_State *lua)
{
    luaL_checkany(lua, 1);
    arena_reset(&tm_host_of(lua)->scratch);
    tm_json_push_encoded(lua, 1, STR_NULL);
    tm_host_of(lua)->has_encoded = true;
    return 1;
}

static int tm_json_get(lua_State *lua)
{
    struct str text = tm_json_check(lua);

    if (tm_schema_refuse_binary(lua, text)) {
        return 2;
    }
    text = tm_json_payload(lua, text);
    return luajson_push_at(lua, text, tm_check_str(lua, 2), false);
}

static int tm_json_array(lua_State *lua)
{
    luajson_push_array(lua);
    return 1;
}

/* --- edit --- */

struct str tm_json_whole(const struct jsonscan_value *value)
{
    return value->kind == JSONSCAN_TEXT
               ? str_sub(value->text.ptr - 1, value->text.len + 2)
               : value->text;
}

/* Replaces the text at the top of the stack by one in which `with` stands in
 * place of old, which is a part of it. */
static void tm_json_splice(lua_State *lua, struct str old, struct str with)
{
    struct str text = tm_check_str(lua, -1);
    size_t before = (size_t)(old.ptr - text.ptr);
    size_t after = text.len - before - old.len;
    size_t bytes = before + with.len + after;
    luaL_Buffer out;
    char *into = luaL_buffinitsize(lua, &out, bytes);

    memcpy(into, text.ptr, before);
    memcpy(into + before, with.ptr, with.len);
    memcpy(into + before + with.len, old.ptr + old.len, after);
    luaL_pushresultsize(&out, bytes);
    lua_remove(lua, -2);
}

/* Splits "a.b.c" into "a.b" and "c". */
static struct str tm_json_parent(struct str path, struct str *name)
{
    size_t at = path.len;

    while (at > 0 && path.ptr[at - 1] != '.') {
        at--;
    }
    *name = str_sub(path.ptr + at, path.len - at);
    return str_sub(path.ptr, at == 0 ? 0 : at - 1);
}

/* The same for a path with a root. False: it names no single field. */
static bool tm_json_split_rooted(lua_State *lua, struct str path,
                                 struct str *parent, struct str *name)
{
    struct str rest = jsonpath_steps(path);

    do {
        size_t bytes = path.len - rest.len;
        struct jsonpath_step step = jsonpath_take(&rest);

        if (!luajson_check_step(lua, path, step) ||
            (tm_host_of(lua)->has_legacy_fields &&
             memchr(step.name.ptr, '.', step.name.len) != NULL)) {
            return false;
        }
        *parent = str_sub(path.ptr, bytes - (path.ptr[bytes - 1] == '.'));
        *name = step.name;
    } while (rest.len > 0);
    return true;
}

enum tm_json_notation {
    TM_JSON_PLAIN,
    TM_JSON_LITERAL, /* brackets and "$" are parts of names */
    TM_JSON_ROOTED,
};

/* Searches the text at the top. */
static bool tm_json_find(lua_State *lua, struct str path,
                         enum tm_json_notation notation,
                         struct jsonpath_search *out)
{
    struct str text = tm_check_str(lua, -1);

    *out = (struct jsonpath_search){0};
    if (notation == TM_JSON_ROOTED) {
        jsonpath_search(out, text, path);
        return !str_is_null(out->value.text);
    }
    return notation == TM_JSON_LITERAL
               ? jsonscan_find(text, path, &out->value, &out->failed)
               : luajson_find(lua, text, path, out);
}

/* The place of a field in the text that is edited. */
struct tm_json_place {
    struct jsonscan_value in;    /* the object or array */
    struct jsonscan_value value; /* its text is null if the field is missing */
    struct str name;             /* for a missing field */
};

/* Finds the field, or the place that it would have, in the text at the top.
 * Without a root, "a[0]" stays a name: it may be that of a new member. False:
 * there is no such place. MAY_LJMP. */
static bool tm_json_find_place(lua_State *lua, struct str path,
                               struct tm_json_place *out)
{
    struct str text = tm_check_str(lua, -1);
    enum tm_json_notation notation = TM_JSON_PLAIN;
    struct str parent = tm_json_parent(path, &out->name);
    struct jsonpath_search found;
    bool is_found;

    if (path.len > 1 && jsonpath_has_root_in(text, path)) {
        notation = TM_JSON_ROOTED;
        if (!tm_json_split_rooted(lua, path, &parent, &out->name)) {
            return false;
        }
    } else if (out->name.len == 0 || path.ptr[0] == '.') {
        /* A search takes a path without a name for the whole text. */
        luaL_error(lua, "a path neither begins nor ends with a dot, and is not "
                        "empty");
    } else if (str_eq(path, STR_LIT("$")) ||
               memchr(path.ptr, '[', path.len) != NULL) {
        notation = TM_JSON_LITERAL;
    }
    is_found = tm_json_find(lua, path, notation, &found);
    out->value = is_found ? found.value : (struct jsonscan_value){0};
    if (is_found && found.parent != NULL) {
        struct jsonscan scan = {.at = found.parent, .end = text.ptr + text.len};

        return jsonscan_read(&scan, &out->in);
    }
    is_found = tm_json_find(lua, parent, notation, &found);
    out->in = found.value;
    return is_found &&
           (out->in.kind == JSONSCAN_OBJECT || out->in.kind == JSONSCAN_ARRAY);
}

/* Where the member with this value begins: at its name, if it has one. */
static const char *tm_json_member(const struct jsonscan_value *in,
                                  const struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = in->text.ptr,
                            .end = in->text.ptr + in->text.len};
    struct jsonscan_value name = {0};
    struct jsonscan_value inner = {0};
    bool is_object = in->kind == JSONSCAN_OBJECT;

    while (inner.text.ptr != value->text.ptr) {
        must(jsonscan_next(&scan, is_object ? &name : NULL, &inner));
    }
    return tm_json_whole(is_object ? &name : value).ptr;
}

static bool tm_json_is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Behind the blanks; a bracket ends them. */
static const char *tm_json_skip(const char *at)
{
    while (tm_json_is_blank(*at)) {
        at++;
    }
    return at;
}

/* Takes the member out of the text at the top, with one comma beside it. */
static void tm_json_remove(lua_State *lua, struct str path)
{
    struct tm_json_place at;
    const char *begin;
    const char *end;
    const char *next;

    if (!tm_json_find_place(lua, path, &at) || str_is_null(at.value.text)) {
        return;
    }
    begin = tm_json_member(&at.in, &at.value);
    end = tm_json_whole(&at.value).ptr + tm_json_whole(&at.value).len;
    next = tm_json_skip(end);
    if (*next == ',') {
        end = tm_json_skip(next + 1);
    } else { /* the last one: the comma stands before it */
        while (tm_json_is_blank(begin[-1])) {
            begin--;
        }
        begin -= begin[-1] == ',' ? 1 : 0;
    }
    tm_json_splice(lua, str_sub(begin, (size_t)(end - begin)), STR_LIT(""));
}

/* Sets the value, which is JSON, in the text at the top. */
static void tm_json_set(lua_State *lua, struct str path, struct str json)
{
    struct tm_json_place at;
    const char *end;

    if (!tm_json_find_place(lua, path, &at)) {
        luaL_error(lua, "there is no object for \"%s\"", path.ptr);
        return;
    }
    if (!str_is_null(at.value.text)) {
        tm_json_splice(lua, tm_json_whole(&at.value), json);
        return;
    }
    if (at.in.kind == JSONSCAN_ARRAY) {
        luaL_error(lua, "the array has no element for \"%s\"", path.ptr);
    }
    end = at.in.text.ptr + at.in.text.len - 1;
    while (tm_json_is_blank(end[-1])) {
        end--;
    }
    tm_out_begin(lua);
    tm_out_add(lua, end[-1] == '{' ? STR_LIT("") : STR_LIT(","));
    luajson_encode_text(lua, at.name);
    tm_out_add(lua, STR_LIT(":"));
    tm_out_add(lua, json);
    tm_out_push(lua);
    lua_insert(lua, -2);
    tm_json_splice(lua, str_sub(end, 0), tm_check_str(lua, -2));
    lua_remove(lua, -2);
}

/* Applies changes.remove, a list of paths. The text is at the top. */
static void tm_json_remove_all(lua_State *lua)
{
    lua_Integer count;
    int paths;

    lua_pushliteral(lua, "remove");
    if (lua_rawget(lua, 2) != LUA_TNIL) {
        luaL_argcheck(lua, lua_istable(lua, -1), 2, "remove is not a list");
        paths = lua_gettop(lua);
        if (!luajson_is_array(lua, paths, &count)) {
            lua_pushnil(lua);
            luaL_argcheck(lua, lua_next(lua, paths) == 0, 2,
                          "remove is not a list");
        }
        lua_pushvalue(lua, paths - 1);
        for (lua_Integer i = 1; i <= count; i++) {
            vm_check_deadline(lua);
            lua_rawgeti(lua, paths, i);
            lua_insert(lua, -2);
            tm_json_remove(lua, tm_check_str(lua, -2));
            lua_remove(lua, -2);
        }
        lua_replace(lua, paths - 1);
    }
    lua_pop(lua, 1);
}

/* Applies changes.set, a table of paths and values, in the order of the
 * paths. */
static void tm_json_set_all(lua_State *lua)
{
    const struct str *names;
    size_t count;
    int values;

    lua_pushliteral(lua, "set");
    if (lua_rawget(lua, 2) != LUA_TNIL) {
        luaL_argcheck(lua, lua_istable(lua, -1), 2, "set is not a table");
        values = lua_gettop(lua);
        names = luajson_names(lua, values, &count);
        for (size_t i = 0; i < count; i++) {
            vm_check_deadline(lua);
            lua_pushlstring(lua, names[i].ptr, names[i].len);
            lua_rawget(lua, values);
            tm_json_push_encoded(lua, -1, names[i]);
            lua_replace(lua, -2);
            lua_pushvalue(lua, values - 1);
            tm_json_set(lua, names[i], tm_check_str(lua, -2));
            lua_replace(lua, values - 1);
            lua_pop(lua, 1);
        }
    }
    lua_pop(lua, 1);
}

/* Raises an error that names the first field whose bytes are not UTF-8. */
static void tm_json_check_utf8(lua_State *lua,
                               const struct jsonscan_value *value,
                               const struct spelling_field *field)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct spelling_field member = {.parent = field};
    struct jsonscan_value name = {0};
    struct jsonscan_value inner;

    if (!is_object && value->kind != JSONSCAN_ARRAY) {
        luajson_check_utf8(lua, value->text, "string", field);
        return;
    }
    while (jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        member.name = name.text;
        member.index++;
        luajson_check_utf8(lua, name.text, "name", &member);
        tm_json_check_utf8(lua, &inner, &member);
    }
}

/* Raises unless the edited text at the top is UTF-8. */
static void tm_json_check_result(lua_State *lua)
{
    const struct spelling_field root = {0};
    struct str text = tm_check_str(lua, -1);
    struct jsonscan_value value;
    bool failed;

    if (text_is_utf8(text)) {
        return;
    }
    if (jsonscan_find(text, STR_LIT(""), &value, &failed)) {
        tm_json_check_utf8(lua, &value, &root);
    }
    luajson_check_utf8(lua, text, "result", &root); /* too deep to scan */
}

static int tm_json_edit(lua_State *lua)
{
    static const char *const known[] = {"remove", "set"};
    struct str text = tm_json_check(lua);
    struct str json = registry_payload(text);
    const struct str *names;
    size_t count;

    if (tm_schema_refuse_binary(lua, text)) {
        return luaL_error(lua, "%s", lua_tostring(lua, -1));
    }
    if (!tm_json_is_valid(json)) {
        return luaL_error(lua, "not JSON");
    }
    luaL_checktype(lua, 2, LUA_TTABLE);
    lua_settop(lua, 2);
    arena_reset(&tm_host_of(lua)->scratch);
    names = luajson_names(lua, 2, &count);
    for (size_t i = 0; i < count; i++) {
        if (!str_eq(names[i], str_of(known[0])) &&
            !str_eq(names[i], str_of(known[1]))) {
            return luaL_error(lua,
                              "edit can \"set\" and \"remove\", not "
                              "\"%s\"",
                              names[i].ptr);
        }
    }
    if (json.len < text.len) {
        lua_pushlstring(lua, text.ptr, REGISTRY_PREFIX_BYTES);
        lua_pushlstring(lua, json.ptr, json.len);
    } else {
        lua_pushvalue(lua, 1);
    }
    tm_json_remove_all(lua);
    tm_json_set_all(lua);
    tm_json_check_result(lua);
    lua_concat(lua, json.len < text.len ? 2 : 1);
    return 1;
}

static const struct tm_function json_functions[] = {
    {"decode", tm_json_decode,
     "(text: string, options?: { big: \"string\" }): any, string?",
     "The value of a JSON text, or nil and the reason. null is tm.NULL; a "
     "whole number above 64 bits becomes a float, or a text with big = "
     "\"string\"."},
    {"encode", tm_json_encode, "(value: any): string",
     "A value as JSON, names sorted. Decoded numbers keep their digits; "
     "strings must be UTF-8."},
    {"get", tm_json_get, "(text: string, path: string): any, string?",
     "The value at a path such as \"items.0.id\", without reading the rest."},
    {"edit", tm_json_edit,
     "(text: string, changes: { set?: table<string, any>, remove?: string[] "
     "}): string",
     "The text with values set and removed by their paths; all else keeps its "
     "bytes."},
    {"rewrite", tm_json_rewrite,
     "(text: string, rules: table<string, string|boolean>): string?, string?",
     "Applies rules to every field with their path, also within arrays: JSON "
     "text replaces it, false removes it, true searches inside it. Registered "
     "Avro and Protobuf keep their format. Gives nil "
     "and the reason if the text cannot be searched."},
    {"array", tm_json_array, "(): table",
     "An empty list that encode() writes as [] and not as {}."},
};

const struct tm_module tm_json = {
    .name = "json",
    .sentence = "Decodes, encodes and edits JSON.",
    .functions = json_functions,
    .count = ARRAY_COUNT(json_functions),
};
