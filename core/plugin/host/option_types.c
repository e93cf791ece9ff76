/* option_types.c - the types of a plugin's options.
 *
 * A type is a tree: map<string,integer[]> has two inner types, the second is a
 * list. Values are converted along it, so that a complaint has the whole path:
 * "regions.eu[2]". */
#include "plugin/host/option_types.h"

#include "base/text.h"
#include "base/units.h"
#include "plugin/lua/secret.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include <ctype.h>
#include <lauxlib.h>
#include <math.h>

enum option_kind {
    OPTION_STRING,
    OPTION_INTEGER,
    OPTION_NUMBER,
    OPTION_BOOLEAN,
    OPTION_DURATION,
    OPTION_BYTES,
    OPTION_ENUM,
    OPTION_PATTERN,
    OPTION_TOPIC,
    OPTION_PARTITION,
    OPTION_SECRET,
    OPTION_JSON,
    OPTION_TABLE,
    OPTION_LIST,
    OPTION_MAP,
};

struct option_type {
    enum option_kind kind;
    const struct option_type *key;  /* of a map */
    const struct option_type *item; /* of a map or a list */
    bool takes_one;                 /* a text stands for the list of it alone */
};

enum { OPTION_DEPTH_MAX = 8, OPTION_SHOWN_MAX = 60, TOPIC_BYTES_MAX = 249 };

/* The simple types: what a declaration calls them, and a message. */
static const struct {
    const char *name;
    const char *expected;
} option_kinds[] = {
    [OPTION_STRING] = {"string", "text"},
    [OPTION_INTEGER] = {"integer", "a whole number"},
    [OPTION_NUMBER] = {"number", "a number"},
    [OPTION_BOOLEAN] = {"boolean", "true or false"},
    [OPTION_DURATION] = {"duration", "a duration such as \"10s\""},
    [OPTION_BYTES] = {"bytes", "a size such as \"64KiB\""},
    [OPTION_ENUM] = {"enum", "a text"},
    [OPTION_PATTERN] = {"pattern", "a pattern of Lua such as \"^eu%-\""},
    [OPTION_TOPIC] = {"topic", "the name of a topic"},
    [OPTION_PARTITION] = {"partition", "the number of a partition"},
    [OPTION_SECRET] = {"secret", "a secret text"},
    [OPTION_JSON] = {"json", "a table, JSON text or include \"file.json\""},
    [OPTION_TABLE] = {"table", "a table"},
};

/* --- types --- */

static bool option_skip(struct str *text, char sign)
{
    while (text->len > 0 && text->ptr[0] == ' ') {
        text->ptr++;
        text->len--;
    }
    if (text->len == 0 || text->ptr[0] != sign) {
        return false;
    }
    text->ptr++;
    text->len--;
    return true;
}

static const struct option_type *option_parse(struct arena *arena,
                                              struct str *text, int depth);

static struct option_type *option_parse_map(struct arena *arena,
                                            struct str *text, int depth)
{
    struct option_type *type = ARENA_NEW(arena, struct option_type);

    type->kind = OPTION_MAP;
    type->key =
        option_skip(text, '<') ? option_parse(arena, text, depth + 1) : NULL;
    type->item =
        option_skip(text, ',') ? option_parse(arena, text, depth + 1) : NULL;
    return type->key != NULL && type->key->item == NULL &&
                   type->key->kind != OPTION_TABLE &&
                   type->key->kind != OPTION_JSON && type->item != NULL &&
                   option_skip(text, '>')
               ? type
               : NULL;
}

static struct option_type *option_parse_word(struct arena *arena,
                                             struct str *text, int depth)
{
    struct option_type *type;
    struct str word;

    option_skip(text, '\0'); /* blanks */
    word = str_sub(text->ptr, 0);
    while (text->len > 0 && islower((unsigned char)text->ptr[0])) {
        text->ptr++;
        text->len--;
        word.len++;
    }
    if (str_eq(word, STR_LIT("map"))) {
        return option_parse_map(arena, text, depth);
    }
    if (str_eq(word, STR_LIT("strings"))) {
        static const struct option_type item = {.kind = OPTION_STRING};

        type = ARENA_NEW(arena, struct option_type);
        *type = (struct option_type){
            .kind = OPTION_LIST, .item = &item, .takes_one = true};
        return type;
    }
    for (size_t i = 0; i < ARRAY_COUNT(option_kinds); i++) {
        if (str_eq(word, str_of(option_kinds[i].name))) {
            type = ARENA_NEW(arena, struct option_type);
            type->kind = (enum option_kind)i;
            return type;
        }
    }
    return NULL;
}

static const struct option_type *option_parse(struct arena *arena,
                                              struct str *text, int depth)
{
    const struct option_type *type =
        depth > OPTION_DEPTH_MAX ? NULL : option_parse_word(arena, text, depth);

    while (type != NULL && option_skip(text, '[')) {
        struct option_type *list = ARENA_NEW(arena, struct option_type);

        list->kind = OPTION_LIST;
        list->item = type;
        type =
            option_skip(text, ']') && ++depth <= OPTION_DEPTH_MAX ? list : NULL;
    }
    return type;
}

const struct option_type *option_type_parse(struct arena *arena,
                                            struct str text)
{
    const struct option_type *type = option_parse(arena, &text, 0);

    option_skip(&text, '\0');
    return text.len == 0 ? type : NULL;
}

/* The simple type inside: of integer[][] it is integer. */
static enum option_kind option_leaf(const struct option_type *type)
{
    while (type->item != NULL) {
        type = type->item;
    }
    return type->kind;
}

/* --- values --- */

/* The value at the top as a message shows it. */
static const char *option_show(lua_State *lua, struct arena *arena)
{
    struct str text;

    if (lua_istable(lua, -1)) {
        return lua_rawlen(lua, -1) > 0 ? "a list" : "a table";
    }
    if (lua_islightuserdata(lua, -1)) {
        return "null";
    }
    if (!str_is_null(secret_text(lua, -1))) {
        return "a secret";
    }
    if (lua_isfunction(lua, -1)) {
        return "a function";
    }
    text.ptr = luaL_tolstring(lua, -1, &text.len);
    lua_pop(lua, 1); /* a text of ours is kept by the value itself */
    text = arena_printf(arena, "%.*s%s", OPTION_SHOWN_MAX, text.ptr,
                        text.len > OPTION_SHOWN_MAX ? "..." : "");
    return lua_type(lua, -1) != LUA_TSTRING
               ? text.ptr
               : arena_printf(arena, "\"%s\"", text.ptr).ptr;
}

static void option_complain(lua_State *lua, struct options *o, struct str path,
                            const char *expected)
{
    complaint_add(o->complaints, o->place, path.ptr, "expected %s, got %s",
                  expected, option_show(lua, o->arena));
}

/* Whether the pattern can be used: Lua finds out only where it gets to. */
static bool option_is_pattern(struct str text)
{
    const char *at = text.ptr;
    const char *end = at + text.len;
    int open = 0;

    while (at < end && open >= 0) {
        char c = *at++;

        if (c == '(' || c == ')') {
            open += c == '(' ? 1 : -1;
        } else if (c == '%') {
            size_t needs = at < end && *at == 'b' ? 3 : 1;

            if ((size_t)(end - at) < needs ||
                (*at == 'f' && (end - at < 2 || at[1] != '['))) {
                return false;
            }
            at += needs;
        } else if (c == '[') {
            at += at < end && *at == '^';
            do {
                at += at < end && *at == '%' ? 2 : 1;
            } while (at < end && *at != ']');
            if (at++ >= end) {
                return false;
            }
        }
    }
    return open == 0;
}

static bool option_is_topic(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (c >= 0x80 || (!isalnum(c) && c != '.' && c != '_' && c != '-')) {
            return false;
        }
    }
    return text.len > 0 && text.len <= TOPIC_BYTES_MAX &&
           !str_eq(text, STR_LIT(".")) && !str_eq(text, STR_LIT(".."));
}

/* Replaces the text at the top by its number of milliseconds or bytes. */
static bool option_convert_unit(lua_State *lua, enum option_kind kind)
{
    int64_t number;
    struct str text;

    if (lua_isinteger(lua, -1)) {
        return lua_tointeger(lua, -1) == 0 ||
               (kind == OPTION_BYTES && lua_tointeger(lua, -1) > 0);
    }
    if (lua_type(lua, -1) != LUA_TSTRING) {
        return false;
    }
    text.ptr = lua_tolstring(lua, -1, &text.len);
    if (kind == OPTION_DURATION ? !units_duration(text, &number)
                                : !units_size(text, &number)) {
        return false;
    }
    lua_pop(lua, 1);
    lua_pushinteger(lua, number);
    return true;
}

/* Converts the value at the top, which is not a table; false: it is not of the
 * kind. */
static bool option_convert_plain(lua_State *lua, enum option_kind kind)
{
    struct str text = STR_NULL;
    int is_whole = 0;

    if (lua_type(lua, -1) == LUA_TSTRING) {
        text.ptr = lua_tolstring(lua, -1, &text.len);
    }
    switch (kind) {
    case OPTION_INTEGER:
    case OPTION_PARTITION:
        if (lua_type(lua, -1) == LUA_TNUMBER) {
            lua_Integer number = lua_tointegerx(lua, -1, &is_whole);

            lua_pop(lua, is_whole); /* 2.0 becomes 2 */
            if (is_whole) {
                lua_pushinteger(lua, number);
            }
        }
        return is_whole;
    case OPTION_NUMBER:
        return lua_type(lua, -1) == LUA_TNUMBER;
    case OPTION_BOOLEAN:
        return lua_isboolean(lua, -1);
    case OPTION_DURATION:
    case OPTION_BYTES:
        return option_convert_unit(lua, kind);
    case OPTION_PATTERN:
        return !str_is_null(text) && option_is_pattern(text);
    case OPTION_TOPIC:
        return !str_is_null(text) && option_is_topic(text);
    case OPTION_SECRET:
        if (!str_is_null(text)) {
            secret_push(lua, text);
            lua_replace(lua, -2);
        }
        return !str_is_null(secret_text(lua, -1));
    case OPTION_STRING:
    case OPTION_ENUM:
        return !str_is_null(text);
    case OPTION_JSON:
        if (!str_is_null(text)) {
            if (luajson_decode(lua, text_without_mark(text), false) != 1) {
                lua_pop(lua, 2);
                return false;
            }
            lua_replace(lua, -2);
        }
        return lua_istable(lua, -1) || lua_type(lua, -1) == LUA_TSTRING;
    case OPTION_TABLE:
    case OPTION_LIST:
    case OPTION_MAP:
        break;
    }
    return false;
}

/* Complains where the converted value at the top is beyond a bound. given: as
 * it was written. */
static void option_check_bound(lua_State *lua, const struct option_type *type,
                               struct options *o, int declared, struct str path,
                               const char *given)
{
    static const char *const names[] = {"min", "max"};

    for (int i = 0; i < 2; i++) {
        bool is_beyond = false;
        const char *bound = "";

        if (lua_getfield(lua, declared, names[i]) != LUA_TNIL) {
            bound = option_show(lua, o->arena);
            is_beyond = option_convert_plain(lua, type->kind) &&
                        (i == 0 ? lua_compare(lua, -2, -1, LUA_OPLT)
                                : lua_compare(lua, -1, -2, LUA_OPLT));
        }
        lua_pop(lua, 1);
        if (is_beyond) {
            complaint_add(o->complaints, o->place, path.ptr,
                          "expected at %s %s, got %s",
                          i == 0 ? "least" : "most", bound, given);
        }
    }
}
/* Complains where the text at the top is not one of the declared values. */
static void option_check_enum(lua_State *lua, struct options *o, int declared,
                              struct str path)
{
    const char *all = "one of";
    lua_Integer count;
    bool is_there = false;
    int value = lua_gettop(lua);

    lua_getfield(lua, declared, "values");
    count = lua_istable(lua, -1) ? (lua_Integer)lua_rawlen(lua, -1) : 0;
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        is_there = is_there || lua_rawequal(lua, -1, value);
        all = arena_printf(o->arena, "%s%s %s", all, i > 1 ? "," : "",
                           option_show(lua, o->arena))
                  .ptr;
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    if (!is_there) {
        option_complain(lua, o, path, all);
    }
}

static void option_check_partition(lua_State *lua, struct options *o,
                                   struct str path)
{
    lua_Integer partition = lua_tointeger(lua, -1);

    if (partition < 0 && o->partitions == 0) {
        option_complain(lua, o, path, option_kinds[OPTION_PARTITION].expected);
    } else if (partition < 0 ||
               (o->partitions > 0 && partition >= o->partitions)) {
        complaint_add(
            o->complaints, o->place, path.ptr,
            "partition %lld " OPTION_NO_PARTITION "%.*s has %d: 0-%d)",
            (long long)partition,
            STR_ARG(str_is_null(o->topic) ? STR_LIT("the topic") : o->topic),
            (int)o->partitions, (int)o->partitions - 1);
    }
}

/* A name in a path: "eu", or ["eu.west"]. */
static struct str option_path(struct arena *arena, struct str path,
                              struct str name)
{
    bool is_plain = name.len > 0 && !isdigit((unsigned char)name.ptr[0]);

    for (size_t i = 0; i < name.len; i++) {
        is_plain = is_plain &&
                   (isalnum((unsigned char)name.ptr[i]) || name.ptr[i] == '_');
    }
    return arena_printf(arena, is_plain ? "%.*s.%.*s" : "%.*s[\"%.*s\"]",
                        STR_ARG(path), STR_ARG(name));
}

/* The map at the top, into a new one. */
static void option_convert_map(lua_State *lua, const struct option_type *type,
                               struct options *o, int declared, struct str path)
{
    size_t count;
    const struct str *names = luajson_names(lua, -1, &count);
    int from = lua_gettop(lua);

    lua_createtable(lua, 0, (int)MIN(count, (size_t)1024));
    for (size_t i = 0; i < count; i++) {
        struct str inner = option_path(o->arena, path, names[i]);

        vm_check_deadline(lua);
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        if (type->key->kind != OPTION_STRING &&
            lua_stringtonumber(lua, names[i].ptr) == names[i].len + 1) {
            lua_replace(lua, -2); /* names of JSON are texts */
        }
        option_type_convert(lua, type->key, o, declared, inner);
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, from);
        option_type_convert(lua, type->item, o, declared, inner);
        lua_rawset(lua, -3);
    }
    lua_replace(lua, from);
}

/* The list at the top, into a new one. */
static void option_convert_list(lua_State *lua, const struct option_type *type,
                                struct options *o, int declared,
                                struct str path)
{
    lua_Integer count = (lua_Integer)lua_rawlen(lua, -1);
    int from = lua_gettop(lua);

    lua_newtable(lua);
    for (lua_Integer i = 1; i <= count; i++) {
        vm_check_deadline(lua);
        lua_rawgeti(lua, from, i);
        option_type_convert(
            lua, type->item, o, declared,
            arena_printf(o->arena, "%.*s[%lld]", STR_ARG(path), (long long)i));
        lua_rawseti(lua, -2, i);
    }
    lua_replace(lua, from);
}

/* Whether the table at the top has values and no names. */
static bool option_is_list(lua_State *lua)
{
    bool is_list = lua_rawlen(lua, -1) > 0;

    if (!is_list) {
        lua_pushnil(lua);
        is_list = lua_next(lua, -2) == 0;
        lua_pop(lua, is_list ? 0 : 2);
    }
    return is_list;
}

/* Replaces the value at the top by a list: of the parts between the commas of a
 * text, without the blanks after a comma, or else of the value alone. */
static void option_split(lua_State *lua)
{
    struct str rest;

    lua_newtable(lua);
    lua_insert(lua, -2);
    if (lua_type(lua, -1) != LUA_TSTRING) {
        lua_rawseti(lua, -2, 1);
        return;
    }
    rest.ptr = lua_tolstring(lua, -1, &rest.len);
    for (lua_Integer i = 1; rest.len > 0; i++) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        size_t bytes = comma == NULL ? rest.len : (size_t)(comma - rest.ptr);
        size_t blanks = i == 1 ? 0 : strspn(rest.ptr, " ");

        lua_pushlstring(lua, rest.ptr + blanks, bytes - blanks);
        lua_rawseti(lua, -3, i);
        bytes += comma != NULL;
        rest = str_sub(rest.ptr + bytes, rest.len - bytes);
    }
    lua_pop(lua, 1);
}

/* Replaces the value at the top by its table if it is JSON text of one. */
static void option_decode_table(lua_State *lua)
{
    int given = lua_gettop(lua);

    if (lua_type(lua, given) == LUA_TSTRING &&
        luajson_decode(lua, text_without_mark(tm_check_str(lua, given)),
                       false) == 1 &&
        lua_istable(lua, -1)) {
        lua_replace(lua, given);
    }
    lua_settop(lua, given);
}

/* Complains if the value at the top is text that looks like JSON, but is not.
 * A file may have a comment before its first brace. */
static bool option_refuse_json(lua_State *lua, struct options *o,
                               struct str path)
{
    struct jsonscan_value value;
    struct jsonscan scan;
    struct str text;
    char first;

    if (lua_type(lua, -1) != LUA_TSTRING) {
        return false;
    }
    text = text_without_mark(tm_check_str(lua, -1));
    first = text.ptr[strspn(text.ptr, " \t\r\n")];
    scan = (struct jsonscan){.at = text.ptr, .end = text.ptr + text.len};
    if ((first != '{' && first != '[' && strstr(text.ptr, "\n{") == NULL) ||
        (jsonscan_read(&scan, &value) && jsonscan_ends(&scan))) {
        return false;
    }
    complaint_add(o->complaints, o->place, path.ptr,
                  "is not JSON at line %d: look for a missing or extra comma, "
                  "quote or bracket, or a comment",
                  text_line_at(text, (size_t)(scan.at - text.ptr)));
    return true;
}

/* Replaces "file:PATH" or "env:NAME" at the top by the secret. */
static void option_read_secret(lua_State *lua, struct options *o,
                               struct str path)
{
    struct str text = tm_check_str(lua, -1);
    struct why why;

    if (secret_resolve_argument(o->arena, &text, &why)) {
        complaint_add(o->complaints, o->place, path.ptr, "%s", why.text);
        return;
    }
    secret_push(lua, text);
    lua_replace(lua, -2);
}

/* Converts the value at the top to a table, a list or a map. */
static void option_convert_table(lua_State *lua, const struct option_type *type,
                                 struct options *o, int declared,
                                 struct str path)
{
    option_decode_table(lua);
    if (option_refuse_json(lua, o, path)) {
        return;
    }
    if (o->splits_lists && type->kind == OPTION_LIST && !lua_istable(lua, -1)) {
        option_split(lua);
    } else if (type->takes_one && lua_type(lua, -1) == LUA_TSTRING) {
        lua_newtable(lua);
        lua_insert(lua, -2);
        lua_rawseti(lua, -2, 1);
    }
    if (!lua_istable(lua, -1) ||
        (type->kind == OPTION_LIST && !option_is_list(lua)) ||
        (type->kind == OPTION_MAP && lua_rawlen(lua, -1) > 0)) {
        option_complain(lua, o, path,
                        type->kind == OPTION_LIST  ? "a list"
                        : type->kind == OPTION_MAP ? "a table with names"
                                                   : "a table");
    } else if (type->kind == OPTION_LIST) {
        option_convert_list(lua, type, o, declared, path);
    } else if (type->kind == OPTION_MAP) {
        option_convert_map(lua, type, o, declared, path);
    }
}

void option_type_convert(lua_State *lua, const struct option_type *type,
                         struct options *o, int declared, struct str path)
{
    const char *given;

    luaL_checkstack(lua, 10, "options");
    if (type->kind == OPTION_TABLE || type->item != NULL) {
        option_convert_table(lua, type, o, declared, path);
        return;
    }
    if (type->kind == OPTION_JSON && option_refuse_json(lua, o, path)) {
        return;
    }
    if (type->kind == OPTION_SECRET && o->splits_lists &&
        lua_type(lua, -1) == LUA_TSTRING) {
        option_read_secret(lua, o, path);
    }
    if (type->kind == OPTION_STRING && o->splits_lists &&
        lua_isinteger(lua, -1)) {
        (void)lua_tostring(lua, -1); /* a command line has no quotes */
    }
    given = lua_type(lua, -1) == LUA_TNUMBER || type->kind == OPTION_DURATION ||
                    type->kind == OPTION_BYTES
                ? option_show(lua, o->arena)
                : "";
    if (type->kind == OPTION_ENUM) {
        option_check_enum(lua, o, declared, path);
    } else if (!option_convert_plain(lua, type->kind)) {
        option_complain(lua, o, path, option_kinds[type->kind].expected);
    } else if (type->kind == OPTION_PARTITION) {
        option_check_partition(lua, o, path);
    } else if (lua_type(lua, -1) == LUA_TNUMBER) {
        option_check_bound(lua, type, o, declared, path, given);
    }
}

/* Whether the declaration at the top has a list of values where its type is
 * enum, and none elsewhere. */
static void option_check_values(lua_State *lua, struct options *o,
                                struct str path, bool is_enum)
{
    bool are_there = lua_getfield(lua, -1, "values") != LUA_TNIL;

    if (is_enum && (!lua_istable(lua, -1) || lua_rawlen(lua, -1) == 0)) {
        complaint_add(
            o->complaints, o->place, path.ptr,
            "an enum needs its values: add values = { \"a\", \"b\" }");
    } else if (!is_enum && are_there) {
        complaint_add(o->complaints, o->place, path.ptr,
                      "only an enum has values: remove them, or write "
                      "type = \"enum\"");
    }
    lua_pop(lua, 1);
}

void option_type_check(lua_State *lua, const struct option_type *type,
                       struct options *o, struct str path)
{
    static const char *const bounds[] = {"min", "max"};
    enum option_kind kind = option_leaf(type);
    bool is_number = kind == OPTION_INTEGER || kind == OPTION_NUMBER ||
                     kind == OPTION_DURATION || kind == OPTION_BYTES;
    lua_Number found[ARRAY_COUNT(bounds)] = {-HUGE_VAL, HUGE_VAL};

    option_check_values(lua, o, path, kind == OPTION_ENUM);
    for (size_t i = 0; i < ARRAY_COUNT(bounds); i++) {
        if (lua_getfield(lua, -1, bounds[i]) == LUA_TNIL) {
            lua_pop(lua, 1);
            continue;
        }
        if (!is_number) {
            complaint_add(o->complaints, o->place, path.ptr,
                          "only numbers, durations and sizes have a %s: "
                          "remove it",
                          bounds[i]);
        } else if (!option_convert_plain(lua, kind)) {
            option_complain(
                lua, o,
                arena_printf(o->arena, "%.*s.%s", STR_ARG(path), bounds[i]),
                option_kinds[kind].expected);
        } else {
            found[i] = lua_tonumber(lua, -1);
        }
        lua_pop(lua, 1);
    }
    if (found[0] > found[1]) {
        complaint_add(o->complaints, o->place, path.ptr,
                      "min is above max, so no value is right: exchange them");
    }
}
