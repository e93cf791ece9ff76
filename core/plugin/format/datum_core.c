/* datum_core.c - see datum_core.h. */
#include "plugin/format/datum_core.h"

#include "base/array.h"
#include "base/jsonscan.h"
#include <stdlib.h>

enum { DATUM_FEW = 32 };

struct datum_parser {
    struct jsonscan scan;
    struct arena *arena;
    struct datum *stack; /* the parts of all open arrays and objects */
    size_t count;
    size_t capacity;
    size_t parts;
    struct why *why;
};

/* str_cmp(), but most names differ in their first byte. */
static inline int datum_order(struct str a, struct str b)
{
    return a.len > 0 && b.len > 0 && a.ptr[0] != b.ptr[0]
               ? (uint8_t)a.ptr[0] - (uint8_t)b.ptr[0]
               : str_cmp(a, b);
}

static int datum_compare(const void *a, const void *b)
{
    return datum_order(((const struct datum *)a)->name,
                       ((const struct datum *)b)->name);
}

void datum_sort(struct datum *object)
{
    struct datum *parts = object->parts;

    if (object->count > DATUM_FEW) {
        qsort(parts, object->count, sizeof(*parts), datum_compare);
        return;
    }
    for (size_t i = 1; i < object->count; i++) {
        struct datum part = parts[i];
        size_t at = i;

        for (; at > 0 && datum_order(parts[at - 1].name, part.name) > 0; at--) {
            parts[at] = parts[at - 1];
        }
        parts[at] = part;
    }
}

const struct datum *datum_find(const struct datum *object, struct str name)
{
    const struct datum key = {.name = name};

    return object->kind != DATUM_OBJECT || object->count == 0
               ? NULL
               : bsearch(&key, object->parts, object->count, sizeof(key),
                         datum_compare);
}

const struct datum *datum_member(const struct datum *object, const char *name)
{
    static const struct datum none = {.kind = DATUM_NULL};
    const struct datum *member = datum_find(object, str_of(name));

    return member != NULL ? member : &none;
}

void datum_detach(struct datum *datum, const struct format_memory *memory)
{
    size_t bytes = datum->count * sizeof(*datum);

    if (!str_is_null(datum->name)) {
        datum->name = format_join(memory, STR_NULL, datum->name);
    }
    if (datum->kind == DATUM_TEXT || datum->kind == DATUM_DIGITS) {
        datum->text = format_join(memory, STR_NULL, datum->text);
    } else if (bytes > 0) {
        datum->parts =
            memcpy(memory->take(memory->arg, bytes), datum->parts, bytes);
    }
    for (size_t i = 0; i < datum->count; i++) {
        datum_detach(&datum->parts[i], memory);
    }
}

struct datum datum_of_digits(struct str digits)
{
    int64_t integer;

    /* As a float, -0 has a sign. */
    return str_to_i64(digits, &integer) &&
                   (integer != 0 || digits.ptr[0] != '-')
               ? (struct datum){.kind = DATUM_INTEGER, .integer = integer}
               : (struct datum){.kind = DATUM_DIGITS, .text = digits};
}

/* --- parsing --- */

static enum err datum_read_text(const struct datum_parser *parser,
                                const struct jsonscan_value *value,
                                struct str *out)
{
    char *room;

    *out = value->text;
    if (!value->is_escaped) {
        return ERR_NONE;
    }
    if (jsonscan_has_half_pair(value->text)) {
        return why_set(parser->why, ERR_INVALID,
                       "a string has half of a surrogate pair; write the whole "
                       "character");
    }
    room = arena_raw(parser->arena, value->text.len);
    *out = str_sub(room, jsonscan_unescape(value->text, room));
    return ERR_NONE;
}

static enum err datum_read_scalar(struct datum_parser *parser,
                                  struct datum *out)
{
    struct jsonscan_value value;

    *out = (struct datum){.kind = DATUM_NULL};
    if (!jsonscan_read(&parser->scan, &value)) {
        parser->scan.failed = true;
    } else if (value.kind == JSONSCAN_TEXT) {
        out->kind = DATUM_TEXT;
        return datum_read_text(parser, &value, &out->text);
    } else if (value.kind == JSONSCAN_NUMBER) {
        *out = datum_of_digits(value.text);
    } else if (value.kind != JSONSCAN_NULL) {
        out->kind = DATUM_BOOL;
        out->integer = value.kind == JSONSCAN_TRUE;
    }
    return ERR_NONE;
}

/* Moves the parts of an array or object off the stack. */
static enum err datum_close(struct datum_parser *parser, struct datum *whole)
{
    parser->count -= whole->count;
    whole->parts =
        memcpy(arena_array(parser->arena, whole->count, sizeof(*whole)),
               parser->stack + parser->count, whole->count * sizeof(*whole));
    if (whole->kind == DATUM_ARRAY) {
        return ERR_NONE;
    }
    datum_sort(whole);
    for (size_t i = 1; i < whole->count; i++) {
        if (str_eq(whole->parts[i - 1].name, whole->parts[i].name)) {
            return why_set(parser->why, ERR_INVALID,
                           "an object has \"%.*s\" twice; remove one",
                           STR_ARG(whole->parts[i].name));
        }
    }
    return ERR_NONE;
}

/* Bad syntax sets scan.failed, and gives no error. */
static enum err datum_read(struct datum_parser *parser, struct datum *out)
{
    struct jsonscan_level level;
    struct jsonscan_value name;
    struct datum part;

    if (!jsonscan_enter(&parser->scan, &level)) {
        return datum_read_scalar(parser, out);
    }
    *out = (struct datum){.kind = level.is_object ? DATUM_OBJECT : DATUM_ARRAY};
    while (jsonscan_member(&parser->scan, &level, &name)) {
        if (++parser->parts > DATUM_PARTS_MAX) {
            return why_set(parser->why, ERR_INVALID,
                           "the value has more than %d parts; split it",
                           DATUM_PARTS_MAX);
        }
        if (datum_read(parser, &part) ||
            (level.is_object && datum_read_text(parser, &name, &part.name))) {
            return ERR_INVALID;
        }
        *ARRAY_PUSH(parser->arena, parser->stack, parser->count,
                    parser->capacity) = part;
        out->count++;
    }
    return datum_close(parser, out);
}

enum err datum_parse(struct str json, struct arena *arena, struct datum *out,
                     struct why *why)
{
    struct datum stack[DATUM_FEW];
    struct datum_parser parser = {
        .scan = {.at = json.ptr, .end = json.ptr + json.len},
        .arena = arena,
        .stack = stack,
        .capacity = ARRAY_COUNT(stack),
        .why = why};

    if (datum_read(&parser, out)) {
        return ERR_INVALID;
    }
    return !parser.scan.failed && jsonscan_ends(&parser.scan)
               ? ERR_NONE
               : why_set(why, ERR_INVALID, "not JSON near byte %zu",
                         (size_t)(parser.scan.at - json.ptr) + 1);
}
