/* csv.c - see csv.h.
 *
 * Source: RFC 4180; OWASP, "CSV Injection". */
#include "base/csv.h"

#include "base/base64.h"
#include <ctype.h>
#include <strings.h>

#define CSV_BASE64 "base64:"

static struct str csv_from(struct str text, size_t at)
{
    return str_sub(text.ptr + at, text.len - at);
}

static bool csv_starts_with(struct str text, const char *start)
{
    return text.len >= strlen(start) &&
           memcmp(text.ptr, start, strlen(start)) == 0;
}

static bool csv_is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

size_t csv_skip(struct str *text, const char *set, size_t most)
{
    size_t count = 0;

    while (count < MIN(text->len, most) &&
           csv_is_one_of(text->ptr[count], set)) {
        count++;
    }
    *text = count == 0 ? *text : csv_from(*text, count);
    return count;
}

bool csv_is_number(struct str text)
{
    static const char digits[] = "0123456789";
    size_t count;

    csv_skip(&text, "+-", 1);
    count = csv_skip(&text, digits, SIZE_MAX);
    csv_skip(&text, ".", 1);
    count += csv_skip(&text, digits, SIZE_MAX);
    if (count > 0 && csv_skip(&text, "eE", 1) > 0) {
        csv_skip(&text, "+-", 1);
        count = csv_skip(&text, digits, SIZE_MAX);
    }
    return count > 0 && text.len == 0;
}

/* Some spreadsheets drop blanks at the start, or take the full-width signs. */
bool csv_is_formula(struct str text)
{
    static const char *const signs[] = {"=",      "+",      "-",     "@",
                                        "\t",     "\r",     "\n",    "\uff1d",
                                        "\uff0b", "\uff0d", "\uff20"};

    csv_skip(&text, " ", SIZE_MAX);
    for (size_t i = 0; i < ARRAY_COUNT(signs); i++) {
        if (csv_starts_with(text, signs[i])) {
            return !csv_is_number(text);
        }
    }
    return false;
}

/* A text that looks guarded already gets an apostrophe too, so that a reader
 * can always remove one. */
static bool csv_needs_guard(struct str text)
{
    csv_skip(&text, "'", SIZE_MAX);
    return csv_is_formula(text);
}

/* Whether the text needs quotes. The empty text does, to differ from NULL. */
static bool csv_needs_quotes(struct str text, enum csv_style style)
{
    /* In many countries a spreadsheet splits at semicolons. */
    const char *special = style == CSV_RAW ? ",\"\r\n" : ",\"\r\n;\t";

    if (text.len == 0 || text.ptr[0] == ' ' || text.ptr[text.len - 1] == ' ') {
        return true;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\0' || csv_is_one_of(text.ptr[i], special)) {
            return true;
        }
    }
    return false;
}

/* Whether a spreadsheet keeps the text, and a reader cannot mistake it for
 * encoded bytes. */
static bool csv_is_plain_text(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = (uint8_t)text.ptr[i];
        bool is_c1 = i > 0 && text.ptr[i - 1] == '\xc2' && c < 0xa0;

        if ((c < ' ' && !csv_is_one_of(text.ptr[i], "\t\r\n")) || c == 0x7f ||
            is_c1) {
            return false;
        }
    }
    return text_is_utf8(text) && !csv_starts_with(text, CSV_BASE64);
}

static void csv_write_base64(FILE *out, struct str bytes)
{
    fputs(CSV_BASE64, out);
    base64_write(out, bytes);
}

void csv_write_text(FILE *out, struct str text, enum csv_style style)
{
    const char *quote;

    if (style == CSV_SPREADSHEET && !csv_is_plain_text(text)) {
        csv_write_base64(out, text);
        return;
    }
    quote = csv_needs_quotes(text, style) ? "\"" : "";
    fputs(quote, out);
    if (style != CSV_RAW && csv_needs_guard(text)) {
        fputc('\'', out);
    }
    while (text.len > 0) {
        const char *found = memchr(text.ptr, '"', text.len);
        size_t bytes =
            found == NULL ? text.len : (size_t)(found - text.ptr) + 1;

        fwrite(text.ptr, 1, bytes, out);
        fputs(found == NULL ? "" : "\"", out);
        text = csv_from(text, bytes);
    }
    fputs(quote, out);
}

void csv_write_blob(FILE *out, struct str bytes, enum csv_style style)
{
    if (style == CSV_SPREADSHEET) {
        csv_write_base64(out, bytes);
    } else {
        csv_write_text(out, bytes, style);
    }
}

struct str csv_decode(struct str cell, enum csv_style style,
                      struct arena *arena)
{
    struct str bytes;

    if (style == CSV_SPREADSHEET && csv_starts_with(cell, CSV_BASE64) &&
        base64_read(csv_from(cell, strlen(CSV_BASE64)), arena, &bytes)) {
        return bytes;
    }
    return style != CSV_RAW && csv_starts_with(cell, "'") &&
                   csv_needs_guard(cell)
               ? csv_from(cell, 1)
               : cell;
}

/* Reading. */

/* Moves on by so many bytes, and counts the lines that end in them. */
static void csv_advance(struct csv_reader *reader, size_t bytes)
{
    struct str rest = reader->rest;

    for (size_t i = 0; i < bytes; i++) {
        reader->line += rest.ptr[i] == '\n' ||
                        (rest.ptr[i] == '\r' &&
                         !csv_starts_with(csv_from(rest, i), "\r\n"));
    }
    reader->rest = csv_from(rest, bytes);
}

/* Returns the text up to the next line end or `stop`. */
static struct str csv_peek(const struct csv_reader *reader, char stop)
{
    struct str rest = reader->rest;
    size_t at = 0;

    while (at < rest.len && rest.ptr[at] != stop && rest.ptr[at] != '\n' &&
           rest.ptr[at] != '\r') {
        at++;
    }
    return str_sub(rest.ptr, at);
}

struct str csv_peek_line(const struct csv_reader *reader)
{
    return csv_peek(reader, '\n');
}

void csv_skip_line(struct csv_reader *reader)
{
    csv_advance(reader, csv_peek_line(reader).len);
    csv_advance(reader, csv_starts_with(reader->rest, "\r\n")
                            ? 2
                            : MIN(reader->rest.len, 1));
}

/* Makes one quote of each two. */
static struct str csv_undouble(struct str text, struct arena *arena)
{
    size_t count = 0;
    char *out;

    if (memchr(text.ptr, '"', text.len) == NULL) {
        return text;
    }
    out = arena_raw(arena, text.len);
    for (size_t i = 0; i < text.len; i += text.ptr[i] == '"' ? 2 : 1) {
        out[count++] = text.ptr[i];
    }
    return str_sub(out, count);
}

/* Reads from behind an opening quote to behind the closing quote. */
static void csv_read_quoted(struct csv_reader *reader, struct csv_cell *cell)
{
    struct str rest = reader->rest;
    size_t at = 0;

    while (at < rest.len && (rest.ptr[at] != '"' ||
                             csv_starts_with(csv_from(rest, at), "\"\""))) {
        at += rest.ptr[at] == '"' ? 2 : 1;
    }
    cell->text = csv_undouble(str_sub(rest.ptr, at), reader->arena);
    cell->is_broken = at == rest.len;
    csv_advance(reader, MIN(at + 1, rest.len));
}

struct csv_cell csv_read_cell(struct csv_reader *reader)
{
    struct csv_cell cell = {.is_broken = false};
    struct str bare;

    csv_skip(&reader->rest, " ", SIZE_MAX);
    cell.is_quoted = csv_skip(&reader->rest, "\"", 1) > 0;
    if (cell.is_quoted) {
        csv_read_quoted(reader, &cell);
    }
    bare = csv_peek(reader, reader->separator);
    reader->rest = csv_from(reader->rest, bare.len);
    while (bare.len > 0 && bare.ptr[bare.len - 1] == ' ') {
        bare.len--;
    }
    if (cell.is_quoted) {
        cell.is_broken = cell.is_broken || bare.len > 0;
    } else {
        cell.text = bare;
    }
    cell.is_last =
        reader->rest.len == 0 || reader->rest.ptr[0] != reader->separator;
    if (cell.is_last) {
        csv_skip_line(reader);
    } else {
        reader->rest = csv_from(reader->rest, 1);
    }
    return cell;
}

/* Files as people save them. */

bool csv_take_separator(struct csv_reader *reader)
{
    struct str line = csv_peek_line(reader);

    csv_skip(&line, "\"", 1);
    if (line.len < 5 || line.len > 32 ||
        strncasecmp(line.ptr, "sep=", 4) != 0 ||
        !(line.ptr[4] == '\t' || ispunct((uint8_t)line.ptr[4]))) {
        return false;
    }
    reader->separator = line.ptr[4];
    csv_skip_line(reader);
    return true;
}

/* Takes the next byte that counts in a title, in lower case. 0: none is left.
 */
static int csv_take_letter(struct str *title)
{
    while (title->len > 0) {
        uint8_t c = (uint8_t)title->ptr[0];

        *title = csv_from(*title, 1);
        if (c >= 0x80 || isalnum(c)) {
            return tolower(c);
        }
    }
    return 0;
}

bool csv_is_same_title(struct str a, struct str b)
{
    int letter;

    do {
        letter = csv_take_letter(&a);
        if (letter != csv_take_letter(&b)) {
            return false;
        }
    } while (letter != 0);
    return true;
}

enum err csv_refuse_workbook(struct str start, struct why *why)
{
    return csv_starts_with(start, "PK\3\4") ||
                   csv_starts_with(start, "\xd0\xcf\x11\xe0") ||
                   csv_starts_with(start, "\x1f\x8b")
               ? why_set(why, ERR_INVALID,
                         "this is a workbook or an archive; save the sheet as "
                         "\"CSV UTF-8\"")
               : ERR_NONE;
}

/* The first character is nearly always ASCII, so one of its bytes is zero. */
enum text_form csv_guess_form(struct str start)
{
    if (start.len < 2 || (start.ptr[0] == 0) == (start.ptr[1] == 0)) {
        return TEXT_UNKNOWN;
    }
    return start.ptr[0] == 0 ? TEXT_UTF16_BE : TEXT_UTF16_LE;
}

/* Other scripts have long runs of bytes above 127. DOS and old Macs have their
 * letters from 0x80 to 0x9f, so only common signs are accepted there. */
struct str csv_from_western(struct str cell, struct arena *arena)
{
    static const char *const signs[32] = {
        [0x00] = "\u20ac", [0x05] = "\u2026", [0x11] = "\u2018",
        [0x12] = "\u2019", [0x13] = "\u201c", [0x14] = "\u201d",
        [0x15] = "\u2022", [0x16] = "\u2013", [0x17] = "\u2014",
        [0x19] = "\u2122", [0x1c] = "\u0153"};
    char *start = arena_raw(arena, 3 * cell.len + 1);
    char *out = start;
    int run = 0;

    for (size_t i = 0; i < cell.len; i++) {
        uint8_t c = (uint8_t)cell.ptr[i];

        run = c < 0x80 ? 0 : run + 1;
        if (c < 0x80) {
            *out++ = (char)c;
        } else if (run > 3 || (c < 0xa0 && signs[c - 0x80] == NULL)) {
            return STR_NULL;
        } else if (c < 0xa0) {
            out = stpcpy(out, signs[c - 0x80]);
        } else {
            *out++ = (char)(0xc0 | c >> 6);
            *out++ = (char)(0x80 | (c & 0x3f));
        }
    }
    return str_sub(start, (size_t)(out - start));
}
