/* base64.c - see base64.h. */
#include "base/base64.h"

/* Four digits for the bytes from position at on. */
static void base64_group(struct str bytes, size_t at, char out[4])
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                 "abcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t left = MIN(bytes.len - at, (size_t)3);
    uint32_t word = (uint32_t)(uint8_t)bytes.ptr[at] << 16;

    word |= left > 1 ? (uint32_t)(uint8_t)bytes.ptr[at + 1] << 8 : 0;
    word |= left > 2 ? (uint32_t)(uint8_t)bytes.ptr[at + 2] : 0;
    for (size_t j = 0; j < 4; j++) {
        out[j] = (char)(j <= left ? digits[word >> (18 - 6 * j) & 63] : '=');
    }
}

void base64_write(FILE *out, struct str bytes)
{
    for (size_t i = 0; i < bytes.len; i += 3) {
        char group[4];

        base64_group(bytes, i, group);
        fwrite(group, 1, sizeof(group), out);
    }
}

struct str base64_text(struct str bytes, struct arena *arena)
{
    size_t count = (bytes.len + 2) / 3 * 4;
    char *text = arena_raw(arena, count + 1);

    for (size_t i = 0; i < bytes.len; i += 3) {
        base64_group(bytes, i, text + i / 3 * 4);
    }
    text[count] = '\0';
    return str_sub(text, count);
}

static int base64_digit(char c)
{
    return c >= 'A' && c <= 'Z'   ? c - 'A'
           : c >= 'a' && c <= 'z' ? c - 'a' + 26
           : c >= '0' && c <= '9' ? c - '0' + 52
           : c == '+'             ? 62
           : c == '/'             ? 63
                                  : -1;
}

bool base64_read(struct str in, struct arena *arena, struct str *out)
{
    char *bytes = arena_raw(arena, in.len / 4 * 3 + 3);
    size_t count = 0;
    uint32_t word = 0;
    size_t padding = 0;

    while (in.len > 0 && padding < 2 && in.ptr[in.len - 1] == '=') {
        in.len--;
        padding++;
    }
    if (in.len % 4 == 1 || (padding > 0 && (in.len + padding) % 4 != 0)) {
        return false;
    }
    for (size_t i = 0; i < in.len; i++) {
        int digit = base64_digit(in.ptr[i]);

        if (digit < 0) {
            return false;
        }
        word = word << 6 | (uint32_t)digit;
        if (i % 4 > 0) {
            bytes[count++] = (char)(word >> (6 - 2 * (i % 4)) & 0xff);
        }
    }
    *out = str_sub(bytes, count);
    return true;
}
