/* escape.c - see escape.h. */
#include "base/escape.h"

#include "base/text.h"
#include <locale.h>
#include <pthread.h>
#include <stdio.h>
#include <wchar.h>

/* Decodes the UTF-8 character of so many bytes at `at`. */
static uint32_t escape_decode(const char *at, size_t bytes)
{
    uint32_t code = (uint8_t)at[0] & (bytes == 1 ? 0x7fu : 0x7fu >> bytes);

    for (size_t i = 1; i < bytes; i++) {
        code = code << 6 | ((uint8_t)at[i] & 0x3fu);
    }
    return code;
}

/* The classes Cc, Zl and Zp of Unicode, and its property Bidi_Control. */
static bool escape_is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x061c ||
           code == 0x200e || code == 0x200f ||
           (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

size_t escape_safe_bytes(struct str text)
{
    size_t at = 0;

    while (at < text.len) {
        size_t bytes = 1;

        if (text.ptr[at] < ' ' || text.ptr[at] > '~') {
            bytes = text_character(str_sub(text.ptr + at, text.len - at));
            if (bytes == 0 ||
                escape_is_control(escape_decode(text.ptr + at, bytes))) {
                break;
            }
        }
        at += bytes;
    }
    return at;
}

/* Writes the escape of the text's first character. Returns its bytes. */
static size_t escape_first(struct str text, char room[ESCAPE_BYTES])
{
    size_t bytes = text_character(text);
    uint8_t first = (uint8_t)text.ptr[0];

    if (first == '\n' || first == '\t') {
        snprintf(room, ESCAPE_BYTES, "\\%c", first == '\n' ? 'n' : 't');
    } else if (bytes == 0 || first < ' ') {
        snprintf(room, ESCAPE_BYTES, "\\x%02x", first);
    } else {
        snprintf(room, ESCAPE_BYTES, "\\u%04x",
                 (uint16_t)escape_decode(text.ptr, bytes));
    }
    return MAX(bytes, 1);
}

struct str escape_next(struct str *rest, char room[ESCAPE_BYTES])
{
    struct str piece = str_sub(rest->ptr, escape_safe_bytes(*rest));
    size_t taken = piece.len;

    if (taken == 0) {
        taken = escape_first(*rest, room);
        piece = str_of(room);
    }
    *rest = str_sub(rest->ptr + taken, rest->len - taken);
    return piece;
}

struct str escape_text(struct arena *arena, struct str text)
{
    char room[ESCAPE_BYTES];
    size_t bytes = 0;
    char *out;
    char *at;

    for (struct str rest = text; rest.len > 0;) {
        bytes += escape_next(&rest, room).len;
    }
    out = at = arena_raw(arena, bytes + 1);
    while (text.len > 0) {
        struct str piece = escape_next(&text, room);

        at = mempcpy(at, piece.ptr, piece.len);
    }
    *at = '\0';
    return str_sub(out, bytes);
}

static locale_t escape_locale; /* 0: the system has no C.UTF-8 */

static void escape_load_locale(void)
{
    escape_locale = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

/* The output is always UTF-8, so the user's locale must not decide. */
static size_t escape_columns(uint32_t code)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    locale_t before;
    int columns;

    if (code < 0x300 || pthread_once(&once, escape_load_locale) != 0 ||
        escape_locale == (locale_t)0) {
        return 1;
    }
    before = uselocale(escape_locale);
    columns = wcwidth((wchar_t)code);
    uselocale(before);
    return columns < 0 ? 1 : (size_t)columns;
}

size_t escape_width(struct str text)
{
    char room[ESCAPE_BYTES];
    size_t width = 0;

    while (text.len > 0) {
        struct str piece = escape_next(&text, room);

        while (piece.len > 0) {
            size_t bytes = text_character(piece);

            width += escape_columns(escape_decode(piece.ptr, bytes));
            piece = str_sub(piece.ptr + bytes, piece.len - bytes);
        }
    }
    return width;
}
