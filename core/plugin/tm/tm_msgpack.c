/* tm_msgpack.c - tm.msgpack: MessagePack, smaller than JSON and as rich.
 *
 * Names are written sorted, so that equal values give equal bytes. What a text
 * says of its length is believed only as far as there are bytes.
 * Source: the MessagePack specification, "Formats". */
#include "plugin/tm/tm_msgpack.h"

#include "base/bytes.h"
#include "base/decimal.h"
#include "base/must.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include <errno.h>
#include <inttypes.h>
#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

/* --- writing --- */

static void msgpack_write(lua_State *lua, int index,
                          const struct spelling_field *field);

void msgpack_head(lua_State *lua, int first, uint64_t number, int bytes)
{
    char *into = tm_out_room(lua, 1 + (size_t)bytes);

    into[0] = (char)first;
    for (int i = bytes; i > 0; i--, number >>= 8) {
        into[i] = (char)number;
    }
}

void msgpack_size(lua_State *lua, size_t size, int small, size_t limit,
                  int first)
{
    if (size < limit) {
        msgpack_head(lua, small | (int)size, 0, 0);
    } else if (limit == 32 && size <= UINT8_MAX) { /* texts have such a form */
        msgpack_head(lua, first - 1, size, 1);
    } else if (size <= UINT16_MAX) {
        msgpack_head(lua, first, size, 2);
    } else {
        msgpack_head(lua, first + 1, size, 4);
    }
}

void msgpack_write_integer(lua_State *lua, int64_t number)
{
    if (number >= -32 && number <= INT8_MAX) {
        msgpack_head(lua, (int)number, 0, 0);
    } else if (number >= 0) {
        int bytes = number <= UINT8_MAX    ? 1
                    : number <= UINT16_MAX ? 2
                    : number <= UINT32_MAX ? 4
                                           : 8;

        msgpack_head(lua, 0xcc + __builtin_ctz((unsigned)bytes),
                     (uint64_t)number, bytes);
    } else {
        int bytes = number >= INT8_MIN    ? 1
                    : number >= INT16_MIN ? 2
                    : number >= INT32_MIN ? 4
                                          : 8;

        msgpack_head(lua, 0xd0 + __builtin_ctz((unsigned)bytes),
                     (uint64_t)number, bytes);
    }
}

void msgpack_write_text(lua_State *lua, struct str text)
{
    msgpack_size(lua, text.len, 0xa0, 32, 0xda);
    tm_out_add(lua, text);
}

static void msgpack_write_string(lua_State *lua, struct str text,
                                 struct spelling spelling,
                                 const struct spelling_field *field)
{
    int bytes = text.len <= UINT8_MAX ? 1 : text.len <= UINT16_MAX ? 2 : 4;

    if (spelling.form == NOTE_JSON) {
        spelling_refuse(lua, field,
                        "MessagePack cannot hold half a surrogate pair; use "
                        "tm.msgpack.from_json");
    }
    if (spelling.form != NOTE_BINARY) {
        msgpack_write_text(lua, text);
        return;
    }
    msgpack_head(lua, 0xc4 + __builtin_ctz((unsigned)bytes), text.len, bytes);
    tm_out_add(lua, text);
}

/* Writes a JSON number as a uint 64, and returns false if it is not one. */
static bool msgpack_write_unsigned(lua_State *lua, const char *digits)
{
    uint64_t number;

    if (digits[strspn(digits, "0123456789")] != '\0') {
        return false;
    }
    errno = 0;
    number = strtoull(digits, NULL, 10);
    if (errno != 0) {
        return false;
    }
    msgpack_head(lua, 0xcf, number, 8);
    return true;
}

static void msgpack_write_float(lua_State *lua, double number,
                                struct spelling spelling,
                                const struct spelling_field *field)
{
    char digits[DECIMAL_BYTES_MAX];
    uint64_t bits;

    if (spelling.form == NOTE_FLOAT32) {
        float small = (float)number;
        uint32_t low;

        memcpy(&low, &small, sizeof(low));
        msgpack_head(lua, 0xca, low, 4);
        return;
    }
    if (spelling.form == NOTE_JSON) {
        must(str_copy(spelling.text, digits, sizeof(digits)));
        if (msgpack_write_unsigned(lua, digits)) {
            return;
        }
        if (!decimal_fits(spelling.text, number)) {
            spelling_refuse(lua, field,
                            "MessagePack cannot hold the number %s; use "
                            "tm.msgpack.from_json",
                            digits);
        }
    }
    memcpy(&bits, &number, sizeof(bits));
    msgpack_head(lua, 0xcb, bits, 8);
}

/* Writes a table with the keys 1 to size: an array, unless it was a map. */
static void msgpack_write_items(lua_State *lua, int index, lua_Integer size,
                                struct spelling_field *item)
{
    bool is_map = luajson_has_mark(lua, index, LUAJSON_MAP);

    msgpack_size(lua, (size_t)size, is_map ? 0x80 : 0x90, 16,
                 is_map ? 0xde : 0xdc);
    for (item->index = 1; item->index <= size; item->index++) {
        if (is_map) {
            msgpack_write_integer(lua, item->index);
        }
        lua_rawgeti(lua, index, item->index);
        msgpack_write(lua, lua_gettop(lua), item);
        lua_pop(lua, 1);
    }
}

static void msgpack_write_table(lua_State *lua, int index,
                                const struct spelling_field *field)
{
    struct spelling_field member = spelling_enter(lua, index, field);
    lua_Integer size;
    const struct str *names;
    size_t count;

    if (msgpack_write_extension(lua, index, field)) {
        return;
    }
    if (luajson_is_array(lua, index, &size)) {
        msgpack_write_items(lua, index, size, &member);
        return;
    }
    names = luajson_field_names(lua, index, field, &count);
    msgpack_size(lua, count, 0x80, 16, 0xde);
    for (size_t i = 0; i < count; i++) {
        member.name = names[i];
        msgpack_write_string(lua, names[i], spelling_find_name(lua, &member),
                             &member);
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, index);
        msgpack_write(lua, lua_gettop(lua), &member);
        lua_pop(lua, 1);
    }
}

static void msgpack_write(lua_State *lua, int index,
                          const struct spelling_field *field)
{
    struct spelling spelling = spelling_find(lua, index, field);

    vm_check_deadline(lua);
    switch (lua_type(lua, index)) {
    case LUA_TBOOLEAN:
        msgpack_head(lua, lua_toboolean(lua, index) ? 0xc3 : 0xc2, 0, 0);
        return;
    case LUA_TNUMBER:
        if (lua_isinteger(lua, index)) {
            msgpack_write_integer(lua, lua_tointeger(lua, index));
        } else {
            msgpack_write_float(lua, lua_tonumber(lua, index), spelling, field);
        }
        return;
    case LUA_TSTRING:
        msgpack_write_string(lua, tm_check_str(lua, index), spelling, field);
        return;
    case LUA_TTABLE:
        msgpack_write_table(lua, index, field);
        return;
    default:
        if (!lua_islightuserdata(lua, index)) {
            spelling_refuse(lua, field, "MessagePack has no %s",
                            luaL_typename(lua, index));
        }
        msgpack_head(lua, 0xc0, 0, 0);
    }
}

static int tm_msgpack_encode(lua_State *lua)
{
    luaL_checkany(lua, 1);
    arena_reset(&tm_host_of(lua)->scratch);
    tm_out_begin(lua);
    msgpack_write(lua, 1, &(struct spelling_field){0});
    tm_out_push(lua);
    return 1;
}

/* --- reading --- */

bool msgpack_number(struct msgpack *in, size_t bytes, uint64_t *out)
{
    if ((size_t)(in->end - in->at) < bytes) {
        return false;
    }
    *out = 0;
    for (size_t i = 0; i < bytes; i++) {
        *out = *out << 8 | *in->at++;
    }
    return true;
}

static bool msgpack_text(lua_State *lua, struct msgpack *in, uint64_t bytes)
{
    if ((uint64_t)(in->end - in->at) < bytes) {
        return false;
    }
    lua_pushlstring(lua, (const char *)in->at, (size_t)bytes);
    in->at += bytes;
    return true;
}

/* Notes how the value at the top was written, if it needs that. table and
 * index: as for spelling_note(). */
static void msgpack_note(lua_State *lua, const struct msgpack *in,
                         struct spelling_source *table, lua_Integer index)
{
    int type = lua_type(lua, -1);

    if (in->is_skipping) {
        return;
    }
    if (type == LUA_TNUMBER ? !lua_isinteger(lua, -1)
                            : type == LUA_TSTRING && in->form != NOTE_PLAIN) {
        spelling_note(lua, table, index, in->form,
                      in->form == NOTE_JSON ? str_of(in->digits) : STR_NULL);
    }
}

/* Reads a key and its value into the table at the top. */
static bool msgpack_member(lua_State *lua, struct msgpack *in,
                           struct spelling_source *table)
{
    if (!msgpack_read(lua, in)) {
        return false;
    }
    if (lua_isinteger(lua, -1)) {
        lua_pushvalue(lua, -2);
        luajson_mark(lua, LUAJSON_MAP);
        lua_pop(lua, 1);
    } else if (lua_type(lua, -1) == LUA_TSTRING) {
        msgpack_note(lua, in, NULL, 0);
    } else {
        return false;
    }
    if (!msgpack_read(lua, in)) {
        return false;
    }
    msgpack_note(lua, in, table, 0);
    if (in->is_skipping) {
        lua_pop(lua, 2);
    } else {
        spelling_set(lua, table);
    }
    return true;
}

/* Compares the values of repeated keys in the map at the top. in: at its first
 * key. */
static bool msgpack_compare(lua_State *lua, struct msgpack in, uint64_t count,
                            struct spelling_source *table)
{
    in.is_skipping = true;
    lua_newtable(lua);
    for (uint64_t i = 0; i < count; i++) {
        const uint8_t *value;

        vm_check_deadline(lua);
        if (!msgpack_read(lua, &in)) {
            return false;
        }
        value = in.at;
        if (!msgpack_read(lua, &in)) {
            return false;
        }
        lua_pop(lua, 1);
        spelling_compare(lua, table, str_sub(value, (size_t)(in.at - value)));
    }
    lua_pop(lua, 1);
    return true;
}

/* Each element takes a byte at least. */
static bool msgpack_table(lua_State *lua, struct msgpack *in, uint64_t count,
                          bool is_map)
{
    const uint8_t *first = in->at;
    struct spelling_source table;

    if ((uint64_t)(in->end - in->at) < count || in->depth >= TM_DEPTH_MAX) {
        return false;
    }
    in->depth++;
    luaL_checkstack(lua, 8, "MessagePack");
    lua_newtable(lua);
    table = spelling_begin(lua);
    for (uint64_t i = 1; i <= count; i++) {
        vm_check_deadline(lua);
        if (is_map ? !msgpack_member(lua, in, &table)
                   : !msgpack_read(lua, in)) {
            return false;
        }
        if (!is_map) {
            msgpack_note(lua, in, &table, (lua_Integer)i);
            lua_rawseti(lua, -2, (lua_Integer)i);
        }
    }
    if (table.must_compare &&
        !msgpack_compare(lua, (struct msgpack){.at = first, .end = in->at},
                         count, &table)) {
        return false;
    }
    if (!is_map) {
        luajson_mark(lua, count == 0 ? LUAJSON_EMPTY_ARRAY : LUAJSON_ARRAY);
    }
    spelling_end(lua, &table, !is_map);
    in->depth--;
    return true;
}

static bool msgpack_float(lua_State *lua, uint64_t bits, bool is_double)
{
    uint32_t low = (uint32_t)bits;
    double number;
    float small;

    memcpy(&number, &bits, sizeof(number));
    memcpy(&small, &low, sizeof(small));
    lua_pushnumber(lua, is_double ? number : (double)small);
    return true;
}

/* A whole number; one above 63 bits becomes a float. */
static bool msgpack_integer(lua_State *lua, struct msgpack *in, uint64_t bits,
                            int shift, bool is_signed)
{
    if (is_signed) {
        lua_pushinteger(lua, (int64_t)(bits << shift) >> shift);
    } else if (bits > INT64_MAX) {
        lua_pushnumber(lua, (double)bits);
        in->form = NOTE_JSON;
        snprintf(in->digits, sizeof(in->digits), "%" PRIu64, bits);
    } else {
        lua_pushinteger(lua, (int64_t)bits);
    }
    return true;
}

/* A value whose first byte says how many bytes its number or size has. */
static bool msgpack_long(lua_State *lua, struct msgpack *in, int first)
{
    static const struct {
        uint8_t first;
        uint8_t last;
        uint8_t bytes; /* of the first; each next one has twice as many */
        char kind;
    } forms[] = {
        {0xc4, 0xc6, 1, 'b'}, {0xca, 0xcb, 4, 'f'}, {0xcc, 0xcf, 1, 'u'},
        {0xd0, 0xd3, 1, 'i'}, {0xd9, 0xdb, 1, 's'}, {0xdc, 0xdd, 2, 'a'},
        {0xde, 0xdf, 2, 'm'},
    };
    uint64_t number;

    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        size_t bytes;

        if (first < forms[i].first || first > forms[i].last) {
            continue;
        }
        bytes = (size_t)forms[i].bytes << (first - forms[i].first);
        if (!msgpack_number(in, bytes, &number)) {
            return false;
        }
        switch (forms[i].kind) {
        case 'b':
            in->form = NOTE_BINARY;
            return msgpack_text(lua, in, number);
        case 's':
            return msgpack_text(lua, in, number);
        case 'f':
            in->form = bytes == 8 ? NOTE_PLAIN : NOTE_FLOAT32;
            return msgpack_float(lua, number, bytes == 8);
        case 'u':
        case 'i':
            return msgpack_integer(lua, in, number, 64 - 8 * (int)bytes,
                                   forms[i].kind == 'i');
        default:
            return msgpack_table(lua, in, number, forms[i].kind == 'm');
        }
    }
    return false; /* the one byte that is never used */
}

bool msgpack_read(lua_State *lua, struct msgpack *in)
{
    int first;

    if (in->at == in->end) {
        return false;
    }
    first = *in->at++;
    in->form = NOTE_PLAIN;
    if (first <= 0x7f || first >= 0xe0) {
        lua_pushinteger(lua, (int8_t)first);
    } else if (first <= 0x9f) {
        return msgpack_table(lua, in, (uint64_t)first & 15, first <= 0x8f);
    } else if (first <= 0xbf) {
        return msgpack_text(lua, in, (uint64_t)first & 31);
    } else if (first == 0xc0) {
        luajson_push_null(lua);
    } else if (first == 0xc2 || first == 0xc3) {
        lua_pushboolean(lua, first == 0xc3);
    } else if (msgpack_is_extension(first)) {
        struct msgpack_extension extension;

        if (!msgpack_read_extension(in, first, &extension)) {
            return false;
        }
        msgpack_push_extension(lua, extension);
    } else {
        return msgpack_long(lua, in, first);
    }
    return true;
}

static int tm_msgpack_decode(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);
    struct msgpack in = {.at = (const uint8_t *)text.ptr,
                         .end = (const uint8_t *)text.ptr + text.len};

    if (!msgpack_read(lua, &in) || in.at != in.end) {
        lua_pushnil(lua);
        lua_pushliteral(lua, "not MessagePack");
        return 2;
    }
    msgpack_note(lua, &in, NULL, 0);
    return 1;
}

static const struct tm_function msgpack_functions[] = {
    {"encode", tm_msgpack_encode, "(value: any): string",
     "A value as MessagePack, names sorted."},
    {"decode", tm_msgpack_decode, "(bytes: string): any, string?",
     "The value of MessagePack, or nil and the reason."},
    {"timestamp", tm_msgpack_timestamp,
     "(seconds: integer, nanoseconds?: integer): { seconds: integer, "
     "nanoseconds: integer }",
     "A table that encode() writes as a timestamp; decode() gives the same."},
    {"extension", tm_msgpack_extension,
     "(type: integer, data: string): { type: integer, data: string }",
     "A table that encode() writes as an extension; decode() gives the same."},
    {"from_json", tm_msgpack_from_json, "(text: string): string",
     "Any text as MessagePack; only the spaces between JSON tokens are lost."},
    {"to_json", tm_msgpack_to_json, "(bytes: string): string?, string?",
     "Reverses from_json(), or gives nil and the reason."},
};

const struct tm_module tm_msgpack = {
    .name = "msgpack",
    .sentence = "MessagePack: like JSON, and smaller.",
    .functions = msgpack_functions,
    .count = ARRAY_COUNT(msgpack_functions),
};
