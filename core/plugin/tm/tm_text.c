/* tm_text.c - tm.base64, tm.hex and tm.gzip: bytes in other clothes. */
#include "plugin/tm/tm.h"

#include "plugin/lua/vm.h"
#include "wire/compress.h"
#include <lauxlib.h>

static int tm_push_failed(lua_State *lua, const char *why)
{
    lua_pushnil(lua);
    lua_pushstring(lua, why);
    return 2;
}

/* --- hex --- */

static int tm_hex_encode(lua_State *lua)
{
    static const char digits[] = "0123456789abcdef";
    struct str text = tm_check_str(lua, 1);
    char *into;

    tm_out_begin(lua);
    into = tm_out_room(lua, text.len * 2);
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        into[i * 2] = digits[c >> 4];
        into[i * 2 + 1] = digits[c & 15];
    }
    tm_out_push(lua);
    return 1;
}

static int tm_hex_digit(char c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

static int tm_hex_decode(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);
    char *into;

    tm_out_begin(lua);
    into = tm_out_room(lua, text.len / 2);
    for (size_t i = 0; i < text.len / 2; i++) {
        int high = tm_hex_digit(text.ptr[i * 2]);
        int low = tm_hex_digit(text.ptr[i * 2 + 1]);

        if (high < 0 || low < 0) {
            return tm_push_failed(lua, "not hexadecimal");
        }
        into[i] = (char)(high << 4 | low);
    }
    if (text.len % 2 != 0) {
        return tm_push_failed(lua, "an odd number of digits");
    }
    tm_out_push(lua);
    return 1;
}

static const struct tm_function hex_functions[] = {
    {"encode", tm_hex_encode, "(bytes: string): string",
     "Two lowercase hexadecimal digits for each byte."},
    {"decode", tm_hex_decode, "(text: string): string?, string?",
     "The bytes of hexadecimal digits, or nil and the reason."},
};

const struct tm_module tm_hex = {
    .name = "hex",
    .sentence = "Bytes as hexadecimal digits.",
    .functions = hex_functions,
    .count = ARRAY_COUNT(hex_functions),
};

/* --- base64, RFC 4648 --- */

static const char tm_base64_digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static int tm_base64_encode(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);
    char *into;

    tm_out_begin(lua);
    into = tm_out_room(lua, (text.len + 2) / 3 * 4);
    for (size_t i = 0; i < text.len; i += 3, into += 4) {
        uint32_t bits = 0;

        for (size_t j = 0; j < 3; j++) {
            bits =
                bits << 8 | (i + j < text.len ? (uint8_t)text.ptr[i + j] : 0);
        }
        for (size_t j = 0; j < 4; j++) {
            into[j] = i + j > text.len
                          ? '='
                          : tm_base64_digits[bits >> (18 - 6 * j) & 63];
        }
    }
    tm_out_push(lua);
    return 1;
}

static int tm_base64_digit(char c)
{
    const char *at = c == '-'   ? tm_base64_digits + 62
                     : c == '_' ? tm_base64_digits + 63
                     : c == 0   ? NULL
                                : strchr(tm_base64_digits, c);

    return at == NULL ? -1 : (int)(at - tm_base64_digits);
}

static int tm_base64_decode(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);
    uint32_t bits = 0;
    char *into;
    size_t bytes;

    while (text.len > 0 && text.ptr[text.len - 1] == '=') {
        text.len--;
    }
    bytes = text.len / 4 * 3 + (text.len % 4 == 0 ? 0 : text.len % 4 - 1);
    tm_out_begin(lua);
    into = tm_out_room(lua, bytes);
    for (size_t i = 0; i < text.len; i++) {
        int digit = tm_base64_digit(text.ptr[i]);

        if (digit < 0 || text.len % 4 == 1) {
            return tm_push_failed(lua, "not base64");
        }
        bits = bits << 6 | (uint32_t)digit;
        if (i % 4 != 0) { /* a whole byte is there */
            *into++ = (char)(bits >> (6 - 2 * (i % 4)));
        }
    }
    tm_out_push(lua);
    return 1;
}

static const struct tm_function base64_functions[] = {
    {"encode", tm_base64_encode, "(bytes: string): string",
     "The bytes in base64, with its padding."},
    {"decode", tm_base64_decode, "(text: string): string?, string?",
     "The bytes of base64, also of the form for URLs and without padding, or "
     "nil and the reason."},
};

const struct tm_module tm_base64 = {
    .name = "base64",
    .sentence = "Base64 encoding.",
    .functions = base64_functions,
    .count = ARRAY_COUNT(base64_functions),
};

/* --- gzip --- */

/* Packs or unpacks the first argument, both within TM_BYTES_MAX, so that no
 * call takes long. */
static int tm_gzip_run(lua_State *lua, bool is_encode)
{
    struct str text = tm_check_str(lua, 1);
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct str out;
    enum err err;

    luaL_argcheck(lua, text.len <= TM_BYTES_MAX, 1, "more than 1 MiB");
    arena_reset(scratch);
    err = is_encode
              ? compress_encode(CODEC_GZIP, COMPRESS_LEVEL_DEFAULT, text,
                                scratch, &out)
              : compress_decode(CODEC_GZIP, text, TM_BYTES_MAX, scratch, &out);
    vm_check_deadline(lua);
    if (err) {
        return tm_push_failed(lua, err == ERR_TOO_LARGE
                                       ? "unpacks to more than 1 MiB"
                                       : "not gzip, or damaged");
    }
    if (!is_encode) {
        vm_grow_input(vm_of(lua), out.len);
    }
    lua_pushlstring(lua, out.ptr, out.len);
    arena_reset(scratch);
    return 1;
}

static int tm_gzip_encode(lua_State *lua)
{
    return tm_gzip_run(lua, true);
}

static int tm_gzip_decode(lua_State *lua)
{
    return tm_gzip_run(lua, false);
}

static const struct tm_function gzip_functions[] = {
    {"encode", tm_gzip_encode, "(bytes: string): string",
     "Compresses at most 1 MiB."},
    {"decode", tm_gzip_decode, "(bytes: string): string?, string?",
     "The decompressed bytes, at most 1 MiB, or nil and the reason."},
};

const struct tm_module tm_gzip = {
    .name = "gzip",
    .sentence = "Gzip compression.",
    .functions = gzip_functions,
    .count = ARRAY_COUNT(gzip_functions),
};
