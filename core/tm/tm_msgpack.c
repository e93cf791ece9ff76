/* tm_msgpack.c - tm.msgpack: MessagePack, smaller than JSON and as rich.
 *
 * Names are written sorted, so that equal values give equal bytes. What a text
 * says of its length is believed only as far as there are bytes.
 * Source: the MessagePack specification, "Formats". */
#include "tm/tm_msgpack.h"

#include "base/bytes.h"
#include "script/vm.h"
#include "tm/luajson.h"
#include <lauxlib.h>

/* --- writing --- */

static void msgpack_write(lua_State *lua, int index, int depth);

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

static void msgpack_write_table(lua_State *lua, int index, int depth)
{
    lua_Integer size;
    const struct str *names;
    size_t count;

    if (depth >= TM_DEPTH_MAX) {
        luaL_error(lua, "tables in tables, more than %d deep", TM_DEPTH_MAX);
    }
    luaL_checkstack(lua, 8, "MessagePack");
    if (luajson_is_array(lua, index, &size)) {
        msgpack_size(lua, (size_t)size, 0x90, 16, 0xdc);
        for (lua_Integer i = 1; i <= size; i++) {
            lua_rawgeti(lua, index, i);
            msgpack_write(lua, lua_gettop(lua), depth + 1);
            lua_pop(lua, 1);
        }
        return;
    }
    names = luajson_names(lua, index, &count);
    msgpack_size(lua, count, 0x80, 16, 0xde);
    for (size_t i = 0; i < count; i++) {
        msgpack_write_text(lua, names[i]);
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, index);
        msgpack_write(lua, lua_gettop(lua), depth + 1);
        lua_pop(lua, 1);
    }
}

static void msgpack_write(lua_State *lua, int index, int depth)
{
    double number;
    uint64_t bits;

    vm_check_deadline(lua);
    switch (lua_type(lua, index)) {
    case LUA_TBOOLEAN:
        msgpack_head(lua, lua_toboolean(lua, index) ? 0xc3 : 0xc2, 0, 0);
        return;
    case LUA_TNUMBER:
        if (lua_isinteger(lua, index)) {
            msgpack_write_integer(lua, lua_tointeger(lua, index));
            return;
        }
        number = lua_tonumber(lua, index);
        memcpy(&bits, &number, sizeof(bits));
        msgpack_head(lua, 0xcb, bits, 8);
        return;
    case LUA_TSTRING:
        msgpack_write_text(lua, tm_check_str(lua, index));
        return;
    case LUA_TTABLE:
        msgpack_write_table(lua, index, depth);
        return;
    default:
        if (!lua_islightuserdata(lua, index)) {
            luaL_error(lua, "MessagePack has no %s", luaL_typename(lua, index));
        }
        msgpack_head(lua, 0xc0, 0, 0);
    }
}

static int tm_msgpack_encode(lua_State *lua)
{
    luaL_checkany(lua, 1);
    arena_reset(&tm_host_of(lua)->scratch);
    tm_out_begin(lua);
    msgpack_write(lua, 1, 0);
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

/* Each element takes a byte at least. */
static bool msgpack_table(lua_State *lua, struct msgpack *in, uint64_t count,
                          bool is_map)
{
    if ((uint64_t)(in->end - in->at) < count || in->depth >= TM_DEPTH_MAX) {
        return false;
    }
    in->depth++;
    luaL_checkstack(lua, 4, "MessagePack");
    if (count == 0 && !is_map) {
        luajson_push_array(lua);
    } else {
        lua_newtable(lua);
    }
    for (uint64_t i = 1; i <= count; i++) {
        vm_check_deadline(lua);
        if (!is_map) {
            if (!msgpack_read(lua, in)) {
                return false;
            }
            lua_rawseti(lua, -2, (lua_Integer)i);
            continue;
        }
        if (!msgpack_read(lua, in) ||
            (lua_type(lua, -1) != LUA_TSTRING && !lua_isinteger(lua, -1)) ||
            !msgpack_read(lua, in)) {
            return false;
        }
        lua_rawset(lua, -3);
    }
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
static bool msgpack_integer(lua_State *lua, uint64_t bits, int shift,
                            bool is_signed)
{
    if (is_signed) {
        lua_pushinteger(lua, (int64_t)(bits << shift) >> shift);
    } else if (bits > INT64_MAX) {
        lua_pushnumber(lua, (double)bits);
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
        {0xc4, 0xc6, 1, 's'}, {0xca, 0xcb, 4, 'f'}, {0xcc, 0xcf, 1, 'u'},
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
        case 's':
            return msgpack_text(lua, in, number);
        case 'f':
            return msgpack_float(lua, number, bytes == 8);
        case 'u':
        case 'i':
            return msgpack_integer(lua, number, 64 - 8 * (int)bytes,
                                   forms[i].kind == 'i');
        default:
            return msgpack_table(lua, in, number, forms[i].kind == 'm');
        }
    }
    return false; /* an extension, or the one byte that is never used */
}

bool msgpack_read(lua_State *lua, struct msgpack *in)
{
    int first;

    if (in->at == in->end) {
        return false;
    }
    first = *in->at++;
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
        lua_pushliteral(lua, "not MessagePack, or with extensions");
        return 2;
    }
    return 1;
}

static const struct tm_function functions[] = {
    {"encode", tm_msgpack_encode, "(value: any): string",
     "A value as MessagePack, names sorted."},
    {"decode", tm_msgpack_decode, "(bytes: string): any, string?",
     "The value of MessagePack, or nil and the reason."},
    {"from_json", tm_msgpack_from_json, "(text: string): string",
     "Any text as MessagePack; only the spaces between JSON tokens are lost."},
    {"to_json", tm_msgpack_to_json, "(bytes: string): string?, string?",
     "Reverses from_json(), or gives nil and the reason."},
};

const struct tm_module tm_msgpack = {
    .name = "msgpack",
    .sentence = "MessagePack: like JSON, and smaller.",
    .functions = functions,
    .count = ARRAY_COUNT(functions),
};
