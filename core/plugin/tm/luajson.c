/* luajson.c - JSON as Lua values. The way back is in luajson_encode.c. */
#include "plugin/tm/luajson.h"

#include "base/decimal.h"
#include "base/jsonscan.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/asked.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>

struct luajson_decoder {
    struct jsonscan scan; /* over a text that is known to be JSON */
    const struct jsonscan_sizes *sizes; /* NULL: they are not known */
    size_t tables;                      /* created so far */
    bool is_big_text;
    /* Half a surrogate pair becomes U+FFFD, so its string needs a note. Then
     * strings that had this character all along need notes too. */
    bool has_half_pair;
    bool notes_replacements;
};

/* Their addresses are the registry's keys for the marks. */
static const char luajson_marks[LUAJSON_MARKS] = {0};

void luajson_push_null(lua_State *lua)
{
    lua_pushlightuserdata(lua, NULL);
}

void luajson_mark(lua_State *lua, enum luajson_mark mark)
{
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        if (mark == LUAJSON_EMPTY_ARRAY) {
            lua_pushboolean(lua, 0);
            lua_setfield(lua, -2, "__metatable");
        }
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]);
    }
    lua_setmetatable(lua, -2);
}

static bool luajson_is_mark(lua_State *lua, int index, enum luajson_mark mark)
{
    const void *table = lua_topointer(lua, index);
    bool is_mark;

    lua_rawgetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]);
    is_mark = lua_topointer(lua, -1) == table;
    lua_pop(lua, 1);
    return is_mark;
}

bool luajson_has_mark(lua_State *lua, int index, enum luajson_mark mark)
{
    bool has_mark;

    if (!lua_getmetatable(lua, index)) {
        return false;
    }
    has_mark = luajson_is_mark(lua, -1, mark);
    lua_pop(lua, 1);
    return has_mark;
}

bool luajson_is_hidden_mark(lua_State *lua, int index)
{
    for (enum luajson_mark mark = LUAJSON_ARRAY; mark < LUAJSON_MARKS; mark++) {
        if (luajson_is_mark(lua, index, mark)) {
            return true;
        }
    }
    return false;
}

void luajson_push_array(lua_State *lua)
{
    lua_newtable(lua);
    luajson_mark(lua, LUAJSON_EMPTY_ARRAY);
}

static void luajson_push_number(lua_State *lua,
                                const struct jsonscan_value *value,
                                bool is_big_text)
{
    char number[DECIMAL_BYTES_MAX];
    int64_t whole;
    double fraction;

    if (value->is_integer && str_to_i64(value->text, &whole)) {
        lua_pushinteger(lua, whole);
        return;
    }
    if (!value->is_integer && decimal_read_short(value->text, &fraction)) {
        lua_pushnumber(lua, fraction);
        return;
    }
    if (!str_copy(value->text, number, sizeof(number)) ||
        lua_stringtonumber(lua, number) == 0) {
        luaL_error(lua, "a number with more than %d characters",
                   DECIMAL_BYTES_MAX - 1);
    }
    if (is_big_text && value->is_integer && !lua_isinteger(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushlstring(lua, value->text.ptr, value->text.len);
    }
}

void luajson_push_text(lua_State *lua, const struct jsonscan_value *value)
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

/* Notes the string at the top if it had half a surrogate pair, or could be
 * mistaken for such a string. */
static void luajson_note_text(lua_State *lua, struct luajson_decoder *decoder,
                              const struct jsonscan_value *value,
                              struct spelling_source *in, lua_Integer index)
{
    const struct str replacement = STR_LIT("\xef\xbf\xbd");

    if (value->is_escaped && jsonscan_has_half_pair(value->text)) {
        decoder->has_half_pair = true;
        spelling_note(lua, in, index, NOTE_JSON, value->text);
    } else if (decoder->notes_replacements &&
               memmem(lua_tostring(lua, -1), lua_rawlen(lua, -1),
                      replacement.ptr, replacement.len) != NULL) {
        spelling_note(lua, in, index, NOTE_PLAIN, STR_NULL);
    }
}

/* Notes the spelling of the value at the top if it needs that. in and index: as
 * for spelling_note(). */
static void luajson_note(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value,
                         struct spelling_source *in, lua_Integer index)
{
    if (value->kind == JSONSCAN_TEXT) {
        luajson_note_text(lua, decoder, value, in, index);
    } else if (value->kind != JSONSCAN_NUMBER) {
        return;
    } else if (!value->is_integer && !decimal_is_unusual(value->text)) {
        spelling_note(lua, in, index, NOTE_PLAIN, STR_NULL);
    } else if (lua_isinteger(lua, -1) ? str_eq(value->text, STR_LIT("-0"))
                                      : lua_type(lua, -1) == LUA_TNUMBER) {
        spelling_note(lua, in, index, NOTE_JSON, value->text);
    }
}

static void luajson_push(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value);

/* Compares the values of repeated names in the object at the top. */
static void luajson_compare(lua_State *lua, struct str object,
                            struct spelling_source *source)
{
    struct jsonscan scan = {.at = object.ptr, .end = object.ptr + object.len};
    struct jsonscan_value name;
    struct jsonscan_value inner;

    lua_newtable(lua);
    while (jsonscan_next(&scan, &name, &inner)) {
        size_t quote = inner.kind == JSONSCAN_TEXT;

        vm_check_deadline(lua);
        luajson_push_text(lua, &name);
        spelling_compare(
            lua, source,
            str_sub(inner.text.ptr - quote, inner.text.len + 2 * quote));
    }
    lua_pop(lua, 1);
}

/* Pushes a table with room for the members of the next object or array. */
static void luajson_new_table(lua_State *lua, struct luajson_decoder *decoder,
                              bool is_object)
{
    int size = 0;

    if (decoder->sizes != NULL && decoder->tables < decoder->sizes->count) {
        size = decoder->sizes->members[decoder->tables++];
    }
    lua_createtable(lua, is_object ? 0 : size, is_object ? size : 0);
}

/* Returns one of 64 bits. Names with different bits are different; a name with
 * an escape has all bits. */
static uint64_t luajson_name_bit(const struct jsonscan_value *name)
{
    const uint8_t *at = (const uint8_t *)name->text.ptr;
    size_t bytes = name->text.len;

    if (name->is_escaped || bytes == 0) {
        return UINT64_MAX;
    }
    return UINT64_C(1) << (at[0] + at[bytes - 1] * 5u + bytes * 11) % 64;
}

/* Reads the members of an object into the table at the top. */
static void luajson_fill_object(lua_State *lua, struct luajson_decoder *decoder,
                                struct spelling_source *source)
{
    struct jsonscan_value name;
    struct jsonscan_value inner;
    uint64_t seen = 0;

    while (jsonscan_token(&decoder->scan, &name) &&
           jsonscan_token(&decoder->scan, &inner)) {
        uint64_t bit = luajson_name_bit(&name);

        vm_check_deadline(lua);
        luajson_push_text(lua, &name);
        luajson_note_text(lua, decoder, &name, NULL, 0);
        luajson_push(lua, decoder, &inner);
        luajson_note(lua, decoder, &inner, source, 0);
        if ((seen & bit) == 0) {
            lua_rawset(lua, -3); /* the name is not repeated */
        } else {
            spelling_set(lua, source);
        }
        seen |= bit;
    }
}

/* Reads the items of an array into the table at the top. */
static void luajson_fill_array(lua_State *lua, struct luajson_decoder *decoder,
                               struct spelling_source *source)
{
    struct jsonscan_value inner;
    lua_Integer count = 0;

    while (jsonscan_token(&decoder->scan, &inner)) {
        vm_check_deadline(lua);
        luajson_push(lua, decoder, &inner);
        luajson_note(lua, decoder, &inner, source, ++count);
        lua_rawseti(lua, -2, count);
    }
    luajson_mark(lua, count == 0 ? LUAJSON_EMPTY_ARRAY : LUAJSON_ARRAY);
}

/* Pushes the object or array that begins at value, and moves the decoder's scan
 * behind it. jsonscan_read() has already checked its syntax and depth. */
static void luajson_push_table(lua_State *lua, struct luajson_decoder *decoder,
                               const struct jsonscan_value *value)
{
    const char *from = value->text.ptr;
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct spelling_source source;

    luaL_checkstack(lua, 8, "JSON");
    luajson_new_table(lua, decoder, is_object);
    source = spelling_begin(lua);
    decoder->scan.at = from + 1;
    if (is_object) {
        luajson_fill_object(lua, decoder, &source);
    } else {
        luajson_fill_array(lua, decoder, &source);
    }
    if (source.must_compare) {
        luajson_compare(lua, str_sub(from, (size_t)(decoder->scan.at - from)),
                        &source);
    }
    spelling_end(lua, &source, !is_object);
}

static void luajson_push(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value)
{
    switch (value->kind) {
    case JSONSCAN_NULL:
        luajson_push_null(lua);
        return;
    case JSONSCAN_FALSE:
    case JSONSCAN_TRUE:
        lua_pushboolean(lua, value->kind == JSONSCAN_TRUE);
        return;
    case JSONSCAN_NUMBER:
        luajson_push_number(lua, value, decoder->is_big_text);
        return;
    case JSONSCAN_TEXT:
        luajson_push_text(lua, value);
        return;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        luajson_push_table(lua, decoder, value);
        return;
    }
}

/* Pushes a value that is decoded alone. sizes: NULL is accepted. */
static void luajson_push_root(lua_State *lua,
                              const struct jsonscan_value *value,
                              const struct jsonscan_sizes *sizes,
                              bool is_big_text)
{
    struct luajson_decoder decoder = {.scan.end =
                                          value->text.ptr + value->text.len,
                                      .sizes = sizes,
                                      .is_big_text = is_big_text};

    luajson_push(lua, &decoder, value);
    if (decoder.has_half_pair) {
        lua_pop(lua, 1);
        decoder.tables = 0;
        decoder.notes_replacements = true;
        luajson_push(lua, &decoder, value);
    }
    luajson_note(lua, &decoder, value, NULL, 0);
}

static int luajson_push_failed(lua_State *lua)
{
    lua_pushnil(lua);
    lua_pushliteral(lua, "not JSON");
    return 2;
}

bool luajson_check_step(lua_State *lua, struct str path,
                        struct jsonpath_step step)
{
    if (!str_is_null(step.name) &&
        (step.is_quoted || !str_eq(step.name, STR_LIT("*")))) {
        return true;
    }
    luaL_where(lua, 1);
    tm_log_pitfall(lua,
                   "%sthe path \"%.*s\" finds nothing: wildcards and filters "
                   "are not supported; write a path such as \"items.0.id\"",
                   lua_tostring(lua, -1), STR_ARG(path));
    lua_pop(lua, 1);
    return false;
}

static void luajson_check_steps(lua_State *lua, struct str path)
{
    struct str rest = jsonpath_steps(path);
    bool is_good = true;

    while (is_good && rest.len > 0) {
        is_good = luajson_check_step(lua, path, jsonpath_take(&rest));
    }
}

bool luajson_find(lua_State *lua, struct str text, struct str path,
                  struct jsonpath_search *out)
{
    *out = (struct jsonpath_search){.is_exact =
                                        tm_host_of(lua)->has_legacy_fields};
    if (jsonpath_find(out, text, path)) {
        return true;
    }
    if (asked_of_legacy(lua) != NULL &&
        jsonpath_find(&(struct jsonpath_search){0}, text, path)) {
        asked_of_legacy(lua)->misses_as_legacy = true;
    }
    if (jsonpath_has_root_in(text, path)) {
        luajson_check_steps(lua, path);
    }
    return false;
}

int luajson_push_at(lua_State *lua, struct str text, struct str path,
                    bool is_big_text)
{
    struct jsonpath_search found = {0};

    if (!str_is_null(text) && luajson_find(lua, text, path, &found)) {
        luajson_push_root(lua, &found.value, NULL, is_big_text);
        return 1;
    }
    if (found.failed) {
        return luajson_push_failed(lua);
    }
    lua_pushnil(lua);
    return 1;
}

int luajson_decode(lua_State *lua, struct str text, bool is_big_text)
{
    struct jsonscan_sizes sizes = {0};
    struct jsonscan scan = {
        .at = text.ptr, .end = text.ptr + text.len, .sizes = &sizes};
    struct jsonscan_value value;

    if (!jsonscan_read(&scan, &value) || !jsonscan_ends(&scan)) {
        return luajson_push_failed(lua);
    }
    luajson_push_root(lua, &value, &sizes, is_big_text);
    return 1;
}
