/* tm_msgpack_json.c - converts JSON to MessagePack and back without loss.
 *
 * No Lua table is built, so members keep their order. The extension type
 * MSGPACK_VERBATIM holds text that no other type would restore exactly: numbers
 * other than 64-bit integers, strings with escapes, and input that is not JSON.
 * Topics store this format, so to_json() must always be able to read it. */
#include "plugin/tm/tm_msgpack.h"

#include "base/text.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_json.h"
#include <lauxlib.h>

enum {
    MSGPACK_VERBATIM = 1,
    MSGPACK_FIXMAP = 0x80,
    MSGPACK_FIXARRAY = 0x90,
    MSGPACK_FIXSTR = 0xa0,
    MSGPACK_NIL = 0xc0,
    MSGPACK_FALSE = 0xc2,
    MSGPACK_TRUE = 0xc3,
    MSGPACK_ARRAY16 = 0xdc,
    MSGPACK_MAP16 = 0xde,
    MSGPACK_MAP32 = 0xdf,
};

static void pack_verbatim(lua_State *lua, struct str text)
{
    bool is_short = text.len <= UINT8_MAX;

    msgpack_head(lua, is_short ? MSGPACK_EXT8 : MSGPACK_EXT32, text.len,
                 is_short ? 1 : 4);
    msgpack_head(lua, MSGPACK_VERBATIM, 0, 0);
    tm_out_add(lua, text);
}

static void pack_value(lua_State *lua, const struct jsonscan_value *value);

static void pack_container(lua_State *lua, const struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    struct jsonscan counting = scan;
    bool is_map = value->kind == JSONSCAN_OBJECT;
    struct jsonscan_value name = {0};
    struct jsonscan_value inner;
    size_t count = 0;

    while (jsonscan_next(&counting, is_map ? &name : NULL, &inner)) {
        count++;
    }
    msgpack_size(lua, count, is_map ? MSGPACK_FIXMAP : MSGPACK_FIXARRAY, 16,
                 is_map ? MSGPACK_MAP16 : MSGPACK_ARRAY16);
    while (jsonscan_next(&scan, is_map ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        if (is_map) {
            pack_value(lua, &name);
        }
        pack_value(lua, &inner);
    }
}

static void pack_value(lua_State *lua, const struct jsonscan_value *value)
{
    int64_t number;

    switch (value->kind) {
    case JSONSCAN_NULL:
        msgpack_head(lua, MSGPACK_NIL, 0, 0);
        return;
    case JSONSCAN_FALSE:
        msgpack_head(lua, MSGPACK_FALSE, 0, 0);
        return;
    case JSONSCAN_TRUE:
        msgpack_head(lua, MSGPACK_TRUE, 0, 0);
        return;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        pack_container(lua, value);
        return;
    case JSONSCAN_NUMBER:
        if (value->is_integer && !str_eq(value->text, STR_LIT("-0")) &&
            str_to_i64(value->text, &number)) {
            msgpack_write_integer(lua, number);
            return;
        }
        break;
    case JSONSCAN_TEXT:
        if (!value->is_escaped) {
            msgpack_write_text(lua, value->text);
            return;
        }
        break;
    }
    pack_verbatim(lua, tm_json_whole(value));
}

int tm_msgpack_from_json(lua_State *lua)
{
    struct str text = tm_json_check(lua);
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    tm_out_begin(lua);
    if (jsonscan_read(&scan, &value) && jsonscan_ends(&scan)) {
        pack_value(lua, &value);
    } else {
        pack_verbatim(lua, text);
    }
    tm_out_push(lua);
    return 1;
}

static bool unpack_value(lua_State *lua, struct msgpack *in);

static bool unpack_extension(lua_State *lua, struct msgpack *in, int first)
{
    struct msgpack_extension extension;

    if (!msgpack_read_extension(in, first, &extension)) {
        return false;
    }
    if (extension.type == MSGPACK_VERBATIM &&
        (first == MSGPACK_EXT8 || first == MSGPACK_EXT32)) {
        tm_out_add(lua, extension.data);
        return true;
    }
    return msgpack_add_time(lua, extension);
}

/* False also if the name is not a string. */
static bool unpack_name(lua_State *lua, struct msgpack *in)
{
    const struct tm_out *out = &tm_host_of(lua)->out;
    size_t begin = out->bytes;
    bool is_read = unpack_value(lua, in);

    tm_out_add(lua, STR_LIT(":"));
    return is_read && out->ptr[begin] == '"';
}

static bool unpack_container(lua_State *lua, struct msgpack *in, uint64_t count,
                             bool is_map)
{
    if (++in->depth > JSONSCAN_DEPTH_MAX) {
        return false;
    }
    *tm_out_room(lua, 1) = is_map ? '{' : '[';
    for (uint64_t i = 0; i < count; i++) {
        if (i > 0) {
            tm_out_add(lua, STR_LIT(","));
        }
        if ((is_map && !unpack_name(lua, in)) || !unpack_value(lua, in)) {
            return false;
        }
    }
    *tm_out_room(lua, 1) = is_map ? '}' : ']';
    in->depth--;
    return true;
}

static bool unpack_value(lua_State *lua, struct msgpack *in)
{
    uint64_t first;
    uint64_t size;

    if (!msgpack_number(in, 1, &first)) {
        return false;
    }
    if (first >= MSGPACK_FIXMAP && first < MSGPACK_FIXSTR) {
        return unpack_container(lua, in, first & 15, first < MSGPACK_FIXARRAY);
    }
    if (first >= MSGPACK_ARRAY16 && first <= MSGPACK_MAP32) {
        return msgpack_number(in, first % 2 == 0 ? 2 : 4, &size) &&
               unpack_container(lua, in, size, first >= MSGPACK_MAP16);
    }
    if (msgpack_is_extension((int)first)) {
        return unpack_extension(lua, in, (int)first);
    }
    in->at--;
    if (!msgpack_read(lua, in) ||
        (in->form == NOTE_BINARY && !text_is_utf8(tm_check_str(lua, -1)))) {
        return false;
    }
    if (in->form == NOTE_JSON) {
        tm_out_add(lua, str_of(in->digits));
    } else {
        luajson_encode_plain(lua, -1, NULL);
    }
    lua_pop(lua, 1);
    return true;
}

int tm_msgpack_to_json(lua_State *lua)
{
    struct str bytes = tm_check_str(lua, 1);
    struct msgpack in = {.at = (const uint8_t *)bytes.ptr,
                         .end = (const uint8_t *)bytes.ptr + bytes.len};

    tm_out_begin(lua);
    if (!unpack_value(lua, &in) || in.at != in.end) {
        lua_pushnil(lua);
        lua_pushliteral(lua, "not MessagePack that JSON can express");
        return 2;
    }
    tm_out_push(lua);
    return 1;
}
