/* text.c - text as people save it, on its way to clean UTF-8.
 *
 *  1. text_decode() holds the first bytes until they are a byte-order mark or
 *     cannot become one; the mark decides the form.
 *  2. UTF-16 is joined to characters and written as UTF-8 (text_unit).
 *  3. All of it goes through text_put(), which makes each line end "\n". */
#include "base/text.h"

struct text_mark {
    enum text_form form;
    struct str bytes;
};

static const struct text_mark text_marks[] = {
    {TEXT_UTF8, {"\xef\xbb\xbf", 3}},
    {TEXT_UTF16_LE, {"\xff\xfe", 2}},
    {TEXT_UTF16_BE, {"\xfe\xff", 2}},
};

/* Writes UTF-8 to *out, with the line ends changed. A "\r" is written when the
 * character behind it is known. */
static void text_put(struct text *text, struct str in, char **out)
{
    const char *end = in.ptr + in.len;

    for (const char *at = in.ptr; at < end;) {
        const char *cr;
        size_t bytes;

        if (text->cr) {
            text->cr = false;
            if (text->cr_ends_line && *at == '\n') {
                at++; /* that line has ended already */
                continue;
            }
            if (!text->cr_ends_line && *at != '\n') {
                *(*out)++ = '\r';
            }
        }
        cr = text->keeps_cr ? NULL : memchr(at, '\r', (size_t)(end - at));
        bytes = (size_t)((cr == NULL ? end : cr) - at);
        memcpy(*out, at, bytes);
        *out += bytes;
        at += bytes;
        if (cr != NULL) {
            at++;
            text->cr = true;
            if (text->cr_ends_line) {
                *(*out)++ = '\n';
            }
        }
    }
}

/* Writes a code point; half a pair becomes three bytes that are not UTF-8. */
static void text_put_code(struct text *text, uint32_t code, char **out)
{
    char bytes[4];
    size_t count = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    static const uint8_t first[] = {0, 0, 0xc0, 0xe0, 0xf0};

    for (size_t i = count - 1; i > 0; i--) {
        bytes[i] = (char)(0x80 | (code & 0x3f));
        code >>= 6;
    }
    bytes[0] = (char)(first[count] | code);
    text_put(text, str_sub(bytes, count), out);
}

/* Takes a unit of UTF-16: a character, or half of one. */
static void text_unit(struct text *text, uint16_t unit, char **out)
{
    uint16_t high = text->high;

    text->high = 0;
    if (high != 0 && (unit & 0xfc00) == 0xdc00) {
        text_put_code(text, 0x10000 + ((high & 0x3ffu) << 10) + (unit & 0x3ffu),
                      out);
        return;
    }
    if (high != 0) {
        text_put_code(text, high, out);
    }
    if ((unit & 0xfc00) == 0xd800) {
        text->high = unit;
    } else {
        text_put_code(text, unit, out);
    }
}

static void text_take(struct text *text, struct str in, char **out)
{
    if (text->form == TEXT_UTF8) {
        text_put(text, in, out);
        return;
    }
    for (size_t i = 0; i < in.len; i++) {
        uint8_t byte = (uint8_t)in.ptr[i];

        if (text->held_count == 0) {
            text->held[text->held_count++] = byte;
            continue;
        }
        text->held_count = 0;
        text_unit(text,
                  (uint16_t)(text->form == TEXT_UTF16_LE
                                 ? byte << 8 | text->held[0]
                                 : text->held[0] << 8 | byte),
                  out);
    }
}

/* Takes bytes off the front of *in until they decide the form. What was held
 * and is not a mark is text. */
static void text_recognize(struct text *text, struct str *in, char **out)
{
    while (text->form == TEXT_UNKNOWN && in->len > 0) {
        char front[sizeof(text->held) + 1];
        size_t count = text->held_count;
        bool may_be_mark = false;

        memcpy(front, text->held, count);
        front[count++] = in->ptr[0];
        for (size_t i = 0; i < ARRAY_COUNT(text_marks); i++) {
            const struct text_mark *mark = &text_marks[i];

            if (memcmp(mark->bytes.ptr, front, MIN(count, mark->bytes.len)) ==
                0) {
                may_be_mark = true;
                text->form = count == mark->bytes.len ? mark->form : text->form;
            }
        }
        if (!may_be_mark) {
            text->form = TEXT_UTF8;
            text_put(text, str_sub(front, count - 1), out);
        } else {
            *in = str_sub(in->ptr + 1, in->len - 1);
        }
        if (text->form == TEXT_UNKNOWN) {
            text->held[text->held_count++] = (uint8_t)front[count - 1];
        } else {
            text->held_count = 0;
        }
    }
}

size_t text_decode(struct text *text, const void *bytes, size_t count,
                   char *out)
{
    struct str in = str_sub(bytes, count);
    char *at = out;

    text_recognize(text, &in, &at);
    text_take(text, in, &at);
    return (size_t)(at - out);
}

size_t text_decode_end(struct text *text, char *out)
{
    char *at = out;

    if (text->high != 0) {
        text_put_code(text, text->high, &at);
        text->high = 0;
    }
    if (text->form == TEXT_UNKNOWN) {
        text_put(text, str_sub(text->held, text->held_count), &at);
    } else if (text->held_count > 0) {
        text_put(text, STR_LIT("\xff"), &at); /* half a unit */
    }
    text->held_count = 0;
    if (text->cr && !text->cr_ends_line) {
        *at++ = '\r';
    }
    text->cr = false;
    return (size_t)(at - out);
}

size_t text_character(struct str text)
{
    static const uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t first = (uint8_t)text.ptr[0];
    size_t bytes = first < 0x80             ? 1
                   : (first & 0xe0) == 0xc0 ? 2
                   : (first & 0xf0) == 0xe0 ? 3
                   : (first & 0xf8) == 0xf0 ? 4
                                            : 0;
    uint32_t code = bytes < 2 ? first : first & (0x7fu >> bytes);

    if (bytes == 0 || bytes > text.len) {
        return 0;
    }
    for (size_t i = 1; i < bytes; i++) {
        uint8_t c = (uint8_t)text.ptr[i];

        if ((c & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (c & 0x3f);
    }
    if (bytes > 1 && (code < smallest[bytes] || code > 0x10ffff ||
                      (code >= 0xd800 && code < 0xe000))) {
        return 0;
    }
    return bytes;
}

/* Returns the position of the first byte from `at` on that is not ASCII. */
static size_t text_skip_ascii(struct str text, size_t at)
{
    uint64_t words[2];

    for (; text.len - at >= sizeof(words); at += sizeof(words)) {
        memcpy(words, text.ptr + at, sizeof(words));
        if (((words[0] | words[1]) & UINT64_C(0x8080808080808080)) != 0) {
            break;
        }
    }
    while (at < text.len && (uint8_t)text.ptr[at] < 0x80) {
        at++;
    }
    return at;
}

/* Does text_utf8(), and counts the characters in the valid bytes. */
static size_t text_measure(struct str text, size_t *count)
{
    size_t continuations = 0;
    size_t at = 0;

    while (at < text.len) {
        size_t bytes;

        if ((uint8_t)text.ptr[at] < 0x80) {
            at = text_skip_ascii(text, at);
            continue;
        }
        bytes = text_character(str_sub(text.ptr + at, text.len - at));
        if (bytes == 0) {
            break;
        }
        continuations += bytes - 1;
        at += bytes;
    }
    *count = at - continuations;
    return at;
}

size_t text_utf8(struct str text)
{
    size_t count;

    return text_measure(text, &count);
}

bool text_count(struct str text, size_t *count)
{
    return text_measure(text, count) == text.len;
}

struct str text_without_mark(struct str text)
{
    struct str mark = STR_LIT("\xef\xbb\xbf");

    return text.len >= mark.len && memcmp(text.ptr, mark.ptr, mark.len) == 0
               ? str_sub(text.ptr + mark.len, text.len - mark.len)
               : text;
}

int text_line_at(struct str text, size_t offset)
{
    int line = 1;

    for (size_t i = 0; i < offset && i < text.len; i++) {
        line += text.ptr[i] == '\n';
    }
    return line;
}

enum err text_check_utf8(struct str text, struct str name, int first_line,
                         struct why *why)
{
    size_t good_bytes = text_utf8(text);

    if (good_bytes == text.len) {
        return ERR_NONE;
    }
    return why_set(
        why, ERR_INVALID,
        "%.*s is not UTF-8 at line %d: save the file with the encoding UTF-8",
        STR_ARG(name), first_line - 1 + text_line_at(text, good_bytes));
}
