/* tm_msgpack_extension.c - MessagePack's extensions as Lua tables.
 *
 * A timestamp is { seconds =, nanoseconds = }, and any other extension is
 * { type =, data = }. A hidden metatable tells them from maps.
 * Source: the MessagePack specification, "Extension types". */
#include "plugin/tm/tm_msgpack.h"

#include "plugin/tm/luajson.h"
#include <lauxlib.h>
#include <stdio.h>
#include <time.h>

enum {
    MSGPACK_TIMESTAMP = -1,
    MSGPACK_FIXEXT1 = 0xd4,
    MSGPACK_FIXEXT16 = 0xd8,
    MSGPACK_SECONDS_BITS = 34, /* in a timestamp of 8 bytes */
    MSGPACK_NANOSECONDS_MAX = 999999999,
};

struct timestamp {
    int64_t seconds;
    uint64_t nanoseconds;
};

/* Returns the size of the shortest form: 4, 8 or 12 bytes. */
static size_t timestamp_size(struct timestamp time)
{
    if ((uint64_t)time.seconds >> MSGPACK_SECONDS_BITS != 0) {
        return 12;
    }
    return time.nanoseconds == 0 && time.seconds <= UINT32_MAX ? 4 : 8;
}

/* --- reading --- */

bool msgpack_is_extension(int first)
{
    return (first >= MSGPACK_EXT8 && first <= MSGPACK_EXT32) ||
           (first >= MSGPACK_FIXEXT1 && first <= MSGPACK_FIXEXT16);
}

bool msgpack_read_extension(struct msgpack *in, int first,
                            struct msgpack_extension *out)
{
    uint64_t size = 0;

    if (first >= MSGPACK_FIXEXT1) {
        size = 1u << (first - MSGPACK_FIXEXT1);
    } else if (!msgpack_number(in, 1u << (first - MSGPACK_EXT8), &size)) {
        return false;
    }
    if ((uint64_t)(in->end - in->at) <= size) {
        return false;
    }
    out->type = *in->at > INT8_MAX ? *in->at - 256 : *in->at;
    out->data = str_sub(in->at + 1, size);
    in->at += 1 + size;
    return true;
}

/* False: the extension is not a valid timestamp. */
static bool timestamp_read(struct msgpack_extension extension,
                           struct timestamp *out)
{
    size_t size = extension.data.len;
    struct msgpack in = {.at = (const uint8_t *)extension.data.ptr,
                         .end = (const uint8_t *)extension.data.ptr + size};
    uint64_t bits = 0;

    if (extension.type != MSGPACK_TIMESTAMP ||
        (size != 4 && size != 8 && size != 12)) {
        return false;
    }
    msgpack_number(&in, size == 12 ? 4 : 0, &out->nanoseconds);
    msgpack_number(&in, MIN(size, 8), &bits);
    if (size == 8) {
        out->nanoseconds = bits >> MSGPACK_SECONDS_BITS;
        bits &= (UINT64_C(1) << MSGPACK_SECONDS_BITS) - 1;
    }
    out->seconds = (int64_t)bits;
    return out->nanoseconds <= MSGPACK_NANOSECONDS_MAX;
}

static void extension_set(lua_State *lua, const char *name, lua_Integer number)
{
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
}

static void timestamp_push(lua_State *lua, struct timestamp time)
{
    lua_createtable(lua, 0, 2);
    extension_set(lua, "seconds", time.seconds);
    extension_set(lua, "nanoseconds", (lua_Integer)time.nanoseconds);
    luajson_mark(lua, LUAJSON_TIMESTAMP);
}

void msgpack_push_extension(lua_State *lua, struct msgpack_extension extension)
{
    struct timestamp time = {0};

    if (timestamp_read(extension, &time)) {
        timestamp_push(lua, time);
        if (extension.data.len > timestamp_size(time)) {
            extension_set(lua, "size", (lua_Integer)extension.data.len);
        }
        return;
    }
    lua_createtable(lua, 0, 2);
    extension_set(lua, "type", extension.type);
    lua_pushlstring(lua, extension.data.ptr, extension.data.len);
    lua_setfield(lua, -2, "data");
    luajson_mark(lua, LUAJSON_EXTENSION);
}

bool msgpack_add_time(lua_State *lua, struct msgpack_extension extension)
{
    const int64_t year_0 = -62167219200;
    const int64_t year_10000 = 253402300800;
    struct timestamp time = {0};
    char text[128];
    struct tm utc;

    if (!timestamp_read(extension, &time) || time.seconds < year_0 ||
        time.seconds >= year_10000 ||
        gmtime_r(&(time_t){time.seconds}, &utc) == NULL) {
        return false;
    }
    snprintf(text, sizeof(text), "\"%04d-%02d-%02dT%02d:%02d:%02d",
             utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour,
             utc.tm_min, utc.tm_sec);
    tm_out_add(lua, str_of(text));
    snprintf(text, sizeof(text), ".%09u", (unsigned)time.nanoseconds);
    tm_out_add(lua, time.nanoseconds == 0 ? STR_LIT("") : str_of(text));
    tm_out_add(lua, STR_LIT("Z\""));
    return true;
}

/* --- writing --- */

static void extension_write_head(lua_State *lua, int type, size_t size)
{
    int bytes = size <= UINT8_MAX ? 1 : size <= UINT16_MAX ? 2 : 4;

    if (size > 0 && size <= 16 && (size & (size - 1)) == 0) {
        msgpack_head(lua, MSGPACK_FIXEXT1 + __builtin_ctzl(size), 0, 0);
    } else {
        msgpack_head(lua, MSGPACK_EXT8 + __builtin_ctz((unsigned)bytes), size,
                     bytes);
    }
    msgpack_head(lua, type, 0, 0);
}

static void extension_write_number(lua_State *lua, uint64_t number, size_t size)
{
    char *into = tm_out_room(lua, size);

    for (size_t i = size; i-- > 0; number >>= 8) {
        into[i] = (char)number;
    }
}

/* Returns an integer of the table at index. Raises unless it is in the range.
 */
static lua_Integer extension_get(lua_State *lua, int index, const char *name,
                                 lua_Integer low, lua_Integer high,
                                 const struct spelling_field *field)
{
    int is_whole = 0;
    lua_Integer number;

    lua_getfield(lua, index, name);
    number = lua_tointegerx(lua, -1, &is_whole);
    lua_pop(lua, 1);
    if (!is_whole || number < low || number > high) {
        spelling_refuse(lua, field, "%s must be an integer from %I to %I", name,
                        low, high);
    }
    return number;
}

static void timestamp_write(lua_State *lua, int index,
                            const struct spelling_field *field)
{
    const struct timestamp time = {
        extension_get(lua, index, "seconds", INT64_MIN, INT64_MAX, field),
        (uint64_t)extension_get(lua, index, "nanoseconds", 0,
                                MSGPACK_NANOSECONDS_MAX, field)};
    size_t size = timestamp_size(time);
    uint64_t bits = (uint64_t)time.seconds;
    lua_Integer had;

    lua_getfield(lua, index, "size");
    had = lua_tointeger(lua, -1);
    lua_pop(lua, 1);
    if (had == 8 || had == 12) {
        size = MAX(size, (size_t)had);
    }
    if (size == 8) {
        bits |= time.nanoseconds << MSGPACK_SECONDS_BITS;
    }
    extension_write_head(lua, MSGPACK_TIMESTAMP, size);
    extension_write_number(lua, time.nanoseconds, size == 12 ? 4 : 0);
    extension_write_number(lua, bits, MIN(size, 8));
}

bool msgpack_write_extension(lua_State *lua, int index,
                             const struct spelling_field *field)
{
    lua_Integer type;

    if (luajson_has_mark(lua, index, LUAJSON_TIMESTAMP)) {
        timestamp_write(lua, index, field);
        return true;
    }
    if (!luajson_has_mark(lua, index, LUAJSON_EXTENSION)) {
        return false;
    }
    type = extension_get(lua, index, "type", INT8_MIN, INT8_MAX, field);
    if (lua_getfield(lua, index, "data") != LUA_TSTRING) {
        spelling_refuse(lua, field, "an extension's data must be a string");
    }
    extension_write_head(lua, (int)type, lua_rawlen(lua, -1));
    tm_out_add(lua, tm_check_str(lua, -1));
    lua_pop(lua, 1);
    return true;
}

int tm_msgpack_timestamp(lua_State *lua)
{
    const struct timestamp time = {luaL_checkinteger(lua, 1),
                                   (uint64_t)luaL_optinteger(lua, 2, 0)};

    luaL_argcheck(lua, time.nanoseconds <= MSGPACK_NANOSECONDS_MAX, 2,
                  "expected 0 to 999999999");
    timestamp_push(lua, time);
    return 1;
}

int tm_msgpack_extension(lua_State *lua)
{
    lua_Integer type = luaL_checkinteger(lua, 1);

    luaL_argcheck(lua, type >= INT8_MIN && type <= INT8_MAX, 1,
                  "expected -128 to 127");
    msgpack_push_extension(
        lua, (struct msgpack_extension){(int)type, tm_check_str(lua, 2)});
    return 1;
}
