/* json_out_core.c - see json_out_core.h. */
#include "plugin/format/json_out_core.h"

#include "base/array.h"
#include "base/base64.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { OUT_NUMBER_BYTES = 40, OUT_FIRST_MARKS = 8 };

struct json_out_key {
    struct str name; /* gets its pointer when the output no longer moves */
    size_t begin;    /* of the member in the output */
    size_t end;
};

static void out_raw(struct json_out *out, struct str text)
{
    memcpy(writer_take(&out->writer, text.len), text.ptr, text.len);
}

/* The number of leading bytes that need no escape. */
static size_t out_count_plain(struct str text)
{
    size_t i = 0;

    while (i < text.len && (uint8_t)text.ptr[i] >= ' ' && text.ptr[i] != '"' &&
           text.ptr[i] != '\\') {
        i++;
    }
    return i;
}

static void out_escape(struct json_out *out, char c)
{
    char code[] = "\\u0000";

    if (c == '"' || c == '\\' || c == '\n') {
        code[1] = (char)(c == '\n' ? 'n' : c);
        code[2] = '\0';
    }
    code[4] = (char)('0' + (c >> 4));
    code[5] = "0123456789abcdef"[c & 15];
    out_raw(out, str_of(code));
}

static void out_text(struct json_out *out, struct str text, char behind)
{
    size_t plain;
    uint8_t *room;

    text.len = MIN(text.len, out->bytes_max); /* enough to fill the output */
    writer_u8(&out->writer, '"');
    while ((plain = out_count_plain(text)) < text.len &&
           !json_out_is_full(out)) {
        out_raw(out, str_sub(text.ptr, plain));
        out_escape(out, text.ptr[plain]);
        text = str_sub(text.ptr + plain + 1, text.len - plain - 1);
    }
    room = writer_take(&out->writer, plain + 2);
    memcpy(room, text.ptr, plain);
    room[plain] = '"';
    room[plain + 1] = (uint8_t)behind;
}

/* scale: the number of digits behind the point. */
static void out_digits(struct json_out *out, bool is_negative, uint64_t digits,
                       int scale)
{
    char text[OUT_NUMBER_BYTES];
    size_t at = sizeof(text);

    text[--at] = ',';
    for (int i = 0; i <= scale || digits > 0; i++, digits /= 10) {
        if (i == scale && scale > 0) {
            text[--at] = '.';
        }
        text[--at] = (char)('0' + digits % 10);
    }
    if (is_negative) {
        text[--at] = '-';
    }
    out_raw(out, str_sub(text + at, sizeof(text) - at));
}

static bool out_is_same(double a, double b, bool is_single)
{
    return is_single ? (float)a == (float)b : a == b;
}

/* Writes the fewest digits that give the float back. A whole float of 32 bits
 * keeps all its digits, because by-field hashes them. */
static void out_float(struct json_out *out, const struct format_scalar *scalar)
{
    double size = fabs(scalar->number);
    bool is_single = scalar->is_single && size < 0x1p23;
    char text[OUT_NUMBER_BYTES];
    double power = 10;

    /* Most numbers have few digits, and need no snprintf(). */
    for (int scale = 1; scale <= 15 && size * power < 1e15; scale++) {
        uint64_t digits = ((uint64_t)(size * power * 2) + 1) / 2;

        if (out_is_same((double)digits / power, size, is_single)) {
            out_digits(out, signbit(scalar->number) != 0, digits, scale);
            return;
        }
        power *= 10;
    }
    for (int digits = is_single ? 6 : 15; digits <= 17; digits++) {
        snprintf(text, sizeof(text), "%.*g", digits, scalar->number);
        if (out_is_same(strtod(text, NULL), scalar->number, is_single)) {
            break;
        }
    }
    out_raw(out, str_of(text));
    out_raw(out, strchr(text, '.') != NULL || strchr(text, 'e') != NULL
                     ? STR_LIT(",")
                     : STR_LIT(".0,"));
}

static struct json_origin *out_add_origin(struct json_out *out)
{
    struct json_origin *origin = ARRAY_PUSH_LEAN(
        out->writer.arena, out->origins->items, out->origins->count);

    origin->offset = writer_total(&out->writer);
    return origin;
}

void json_out_mark_type(struct json_out *out, uint64_t type)
{
    out_add_origin(out)->type = type;
}

void json_out_scalar(struct json_out *out, const struct format_scalar *scalar)
{
    enum format_kind kind = scalar->kind;

    if (kind == FORMAT_BYTES) {
        out_text(out, scalar->bytes, ',');
    } else if (kind == FORMAT_INTEGER && scalar->bits > INT64_MAX) {
        out_digits(out, true, 0 - scalar->bits, 0);
    } else if (kind == FORMAT_INTEGER || kind == FORMAT_UNSIGNED) {
        out_digits(out, false, scalar->bits, 0);
    } else if (kind == FORMAT_BOOL) {
        out_raw(out, scalar->bits ? STR_LIT("true,") : STR_LIT("false,"));
    } else if (kind == FORMAT_FLOAT && isfinite(scalar->number)) {
        out_float(out, scalar);
    } else {
        if (kind == FORMAT_FLOAT && out->origins != NULL) {
            out_add_origin(out)->number = scalar->number;
            out->origins->has_numbers = true;
        }
        out_raw(out, STR_LIT("null,"));
    }
}

static struct json_mark *out_add_mark(struct json_out *out)
{
    struct json_mark *mark;

    if (out->marks_capacity == 0) {
        out->marks_capacity = OUT_FIRST_MARKS;
        out->marks.items =
            arena_array(out->writer.arena, OUT_FIRST_MARKS, sizeof(*mark));
    }
    mark = ARRAY_PUSH(out->writer.arena, out->marks.items, out->marks.count,
                      out->marks_capacity);
    *mark = (struct json_mark){.offset = (uint32_t)writer_total(&out->writer)};
    return mark;
}

void json_out_mark_enum(struct json_out *out, uint8_t number)
{
    out_add_mark(out)->enum_number = number;
}

void json_out_mark_logical(struct json_out *out, uint8_t id)
{
    out_add_mark(out)->logical_id = id;
}

void json_out_base64(struct json_out *out, struct str bytes)
{
    bytes.len = MIN(bytes.len, out->bytes_max); /* enough to fill the output */
    out_text(out, base64_text(bytes, out->writer.arena), ',');
}

void json_out_name(struct json_out *out, struct str name)
{
    out_text(out, name, ':');
}

void json_out_close(struct json_out *out, char bracket)
{
    out->writer.at -= out->writer.at[-1] == ',';
    writer_u8(&out->writer, (uint8_t)bracket);
    writer_u8(&out->writer, ',');
}

void json_out_key(struct json_out *out, struct json_out_map *map,
                  struct str key)
{
    struct json_out_key entry = {.begin = writer_total(&out->writer)};

    json_out_name(out, key);
    entry.name.len = writer_total(&out->writer) - entry.begin;
    *ARRAY_PUSH_LEAN(out->writer.arena, map->keys, map->count) = entry;
    out->unwritten_bytes += sizeof(entry);
}

static int out_compare_keys(const void *a, const void *b)
{
    const struct json_out_key *x = a;
    const struct json_out_key *y = b;
    int order = str_cmp(x->name, y->name);

    return order != 0 ? order : (x->begin > y->begin) - (x->begin < y->begin);
}

void json_out_close_map(struct json_out *out, struct json_out_map *map)
{
    struct json_out_key *keys = map->keys;
    char *text = (char *)out->writer.start;

    for (size_t i = 0; i < map->count; i++) {
        keys[i].name.ptr = text + keys[i].begin;
        keys[i].end =
            i + 1 < map->count ? keys[i + 1].begin : writer_total(&out->writer);
    }
    if (map->count > 1) {
        qsort(keys, map->count, sizeof(*keys), out_compare_keys);
    }
    for (size_t i = 0; i + 1 < map->count; i++) {
        if (str_eq(keys[i].name, keys[i + 1].name)) {
            memset(text + keys[i].begin, ' ', keys[i].end - keys[i].begin);
        }
    }
    json_out_close(out, '}');
}
