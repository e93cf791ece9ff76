/* tm_json_rewrite.c - tm.json.rewrite: replaces or removes every occurrence of
 * some fields, including repeated names, escaped names and items of arrays.
 * tm_mask.c does the same for Avro and Protobuf.
 *
 * The rules are at index 2 of the stack. The top holds the path of the current
 * value: empty, or ending in a dot. */
#include "plugin/tm/tm_json.h"

#include "base/jsonpath.h"
#include "base/registry.h"
#include "metadata/model/registry_core.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_schema.h"
#include <lauxlib.h>

struct rewrite {
    bool is_changed;
    bool has_nested_text; /* a string on a path may itself be JSON */
};

static void rewrite_value(lua_State *lua, struct rewrite *state,
                          const struct jsonscan_value *value);

/* Writes a member of an object, unless it is removed. Returns whether it did.
 */
static bool rewrite_member(lua_State *lua, struct rewrite *state,
                           const struct jsonscan_value *name,
                           const struct jsonscan_value *value, struct str comma)
{
    int rule;

    lua_pushvalue(lua, -1);
    luajson_push_text(lua, name);
    lua_concat(lua, 2);
    lua_pushvalue(lua, -1);
    rule = lua_rawget(lua, 2);
    if (rule == LUA_TBOOLEAN && !lua_toboolean(lua, -1)) {
        state->is_changed = true;
        return false;
    }
    tm_out_add(lua, comma);
    tm_out_add(lua, tm_json_whole(name));
    tm_out_add(lua, STR_LIT(":"));
    if (rule == LUA_TNIL) {
        tm_out_add(lua, tm_json_whole(value));
    } else if (rule == LUA_TBOOLEAN) {
        lua_pop(lua, 1);
        lua_pushliteral(lua, ".");
        lua_concat(lua, 2);
        rewrite_value(lua, state, value);
    } else {
        state->is_changed = true;
        tm_json_check_rule(lua);
        tm_out_add(lua, tm_check_str(lua, -1));
    }
    return true;
}

static void rewrite_container(lua_State *lua, struct rewrite *state,
                              const struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct str comma = STR_LIT("");
    struct jsonscan_value name;
    struct jsonscan_value inner;
    int path = lua_gettop(lua);

    luaL_checkstack(lua, 8, "JSON");
    tm_out_add(lua, str_sub(scan.at, 1));
    while (jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        if (!is_object) {
            tm_out_add(lua, comma);
            rewrite_value(lua, state, &inner);
            comma = STR_LIT(",");
        } else if (rewrite_member(lua, state, &name, &inner, comma)) {
            comma = STR_LIT(",");
        }
        lua_settop(lua, path);
    }
    tm_out_add(lua, str_sub(scan.end - 1, 1));
}

static void rewrite_value(lua_State *lua, struct rewrite *state,
                          const struct jsonscan_value *value)
{
    if (value->kind == JSONSCAN_OBJECT || value->kind == JSONSCAN_ARRAY) {
        rewrite_container(lua, state, value);
        return;
    }
    if (value->kind == JSONSCAN_TEXT) {
        struct str text;

        luajson_push_text(lua, value);
        text = tm_check_str(lua, -1);
        state->has_nested_text |= memchr(text.ptr, '{', text.len) != NULL;
        lua_pop(lua, 1);
    }
    tm_out_add(lua, tm_json_whole(value));
}

static int rewrite_fail(lua_State *lua, const char *reason)
{
    lua_pushnil(lua);
    lua_pushstring(lua, reason);
    return 2;
}

/* Warns of a rule such as "$.email": it hides nothing. It looks only at the
 * first rules, because it runs for each record. MAY_LJMP. */
static void rewrite_check_rules(lua_State *lua, struct str json)
{
    enum { RULES_MAX = 8 };
    int top = lua_gettop(lua);

    lua_pushnil(lua);
    for (int i = 0; i < RULES_MAX && lua_next(lua, 2) != 0; i++) {
        if (lua_type(lua, -2) == LUA_TSTRING && lua_rawlen(lua, -2) > 1 &&
            jsonpath_has_root_in(json, tm_check_str(lua, -2))) {
            luaL_where(lua, 1);
            tm_log_pitfall(lua,
                           "%sthe rule \"%s\" of tm.json.rewrite changes "
                           "nothing: write its path without \"$.\"",
                           lua_tostring(lua, -1), lua_tostring(lua, -3));
            break;
        }
        lua_pop(lua, 1);
    }
    lua_settop(lua, top);
}

/* Pushes the path without its last name. Returns false, and pushes nothing, if
 * it has only one name. MAY_LJMP. */
static bool rewrite_push_parent(lua_State *lua, int path)
{
    struct str text = tm_check_str(lua, path);
    const char *dot = memrchr(text.ptr, '.', text.len);

    if (dot != NULL) {
        lua_pushlstring(lua, text.ptr, (size_t)(dot - text.ptr));
    }
    return dot != NULL;
}

/* Whether the rules lack the parent of some path. MAY_LJMP. */
static bool rewrite_lacks_parent(lua_State *lua)
{
    int top = lua_gettop(lua);
    bool is_lacking = false;

    for (lua_pushnil(lua); !is_lacking && lua_next(lua, 2) != 0;
         lua_settop(lua, top + 1)) {
        is_lacking = lua_type(lua, top + 1) == LUA_TSTRING &&
                     rewrite_push_parent(lua, top + 1) &&
                     lua_rawget(lua, 2) == LUA_TNIL;
    }
    lua_settop(lua, top);
    return is_lacking;
}

/* Replaces the rules by a copy that searches each parent without a rule of its
 * own. Otherwise a rule for "a.b" alone would hide nothing. MAY_LJMP. */
static void rewrite_add_parents(lua_State *lua)
{
    int copy = lua_gettop(lua) + 1;

    lua_newtable(lua);
    for (lua_pushnil(lua); lua_next(lua, 2) != 0; lua_settop(lua, copy + 1)) {
        lua_pushvalue(lua, copy + 1);
        lua_insert(lua, -2);
        lua_rawset(lua, copy);
        lua_pushvalue(lua, copy + 1);
        while (lua_type(lua, -1) == LUA_TSTRING &&
               rewrite_push_parent(lua, -1)) {
            vm_check_deadline(lua);
            lua_replace(lua, -2);
            lua_pushvalue(lua, -1);
            if (lua_rawget(lua, 2) == LUA_TNIL) {
                lua_pushvalue(lua, -2);
                lua_pushboolean(lua, true);
                lua_rawset(lua, copy);
            }
            lua_pop(lua, 1);
        }
    }
    lua_replace(lua, 2);
}

/* For a value that names a schema. Returns the number of results, or 0 if the
 * value is to be rewritten as JSON. json: NULL if it is not JSON. */
static int rewrite_binary(lua_State *lua, const struct decoder_found *found,
                          const struct jsonscan_value *json)
{
    const struct registry_schema *schema = found->schema;
    bool has_json_id = schema != NULL && schema->type == REGISTRY_JSON;
    /* An Avro string of digits can be a JSON number: its length is a blank for
     * 16 digits, and a "4" for 26. */
    bool is_json =
        json != NULL && (json->kind != JSONSCAN_NUMBER ||
                         (has_json_id && json->text.ptr == found->payload.ptr));
    struct why why;
    enum err err;

    if (has_json_id ? is_json || json == NULL : is_json && schema == NULL) {
        return 0;
    }
    err = tm_mask_push(lua, found, &why);
    if (err == ERR_NOT_FOUND) {
        return is_json
                   ? 0
                   : rewrite_fail(lua, lua_pushfstring(lua, "not JSON, and %s",
                                                       why.text));
    }
    return err ? rewrite_fail(lua, why.text) : 1;
}

int tm_json_rewrite(lua_State *lua)
{
    struct str text = tm_json_check(lua);
    struct decoder_found found = tm_schema_identify(lua, text);
    struct str json = found.payload;
    struct jsonscan scan = {.at = json.ptr, .end = json.ptr + json.len};
    struct rewrite state = {0};
    struct jsonscan_value value;
    bool is_json = jsonscan_read(&scan, &value) && jsonscan_ends(&scan);

    luaL_checktype(lua, 2, LUA_TTABLE);
    if (registry_has_prefix(found.bytes)) {
        int results = rewrite_binary(lua, &found, is_json ? &value : NULL);

        if (results > 0) {
            return results;
        }
    }
    if (!is_json) {
        return rewrite_fail(lua, "not JSON");
    }
    if (rewrite_lacks_parent(lua)) {
        rewrite_add_parents(lua);
    }
    lua_pushliteral(lua, "");
    tm_out_begin(lua);
    tm_out_add(lua, str_sub(text.ptr, text.len - json.len));
    rewrite_value(lua, &state, &value);
    if (state.has_nested_text) {
        return rewrite_fail(lua, "an object is encoded as a string");
    }
    if (state.is_changed) {
        tm_out_push(lua);
    } else {
        rewrite_check_rules(lua, json);
        lua_pushvalue(lua, 1);
    }
    return 1;
}
