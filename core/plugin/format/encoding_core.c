/* encoding_core.c - see encoding_core.h. */
#include "plugin/format/encoding_core.h"

#include "base/text.h"
#include <stdarg.h>
#include <stdio.h>

enum { ENCODING_NAME_BYTES = 60, ENCODING_PATH_BYTES = 160 };

/* The path, such as "items.0.name". A long one loses its beginning. */
static struct str encoding_path(const struct encoding *e)
{
    struct arena *arena = e->writer.arena;
    struct str path = STR_LIT("");

    for (const struct encoding_place *at = e->place; at != NULL;
         at = at->parent) {
        struct str name = str_is_null(at->name)
                              ? arena_printf(arena, "%zu", at->index)
                              : at->name;
        size_t shown =
            text_utf8(str_sub(name.ptr, MIN(name.len, ENCODING_NAME_BYTES)));

        if (path.len > ENCODING_PATH_BYTES) {
            return arena_printf(arena, "...%s", path.ptr);
        }
        path = arena_printf(arena, "%.*s%s%s%s", (int)shown, name.ptr,
                            shown < name.len ? "?" : "",
                            at == e->place ? "" : ".", path.ptr);
    }
    return path;
}

bool encoding_refuse(struct encoding *e, const char *format, ...)
{
    va_list arguments;

    if (e->is_quiet) {
        return false;
    }
    va_start(arguments, format);
    vsnprintf(e->why->text, sizeof(e->why->text), format, arguments);
    va_end(arguments);
    if (e->place != NULL) {
        why_wrap(e->why, ERR_INVALID, "field \"%s\"", encoding_path(e).ptr);
    }
    return false;
}

bool encoding_expect(struct encoding *e, const char *expected,
                     const struct datum *got)
{
    static const char *const kinds[] = {
        [DATUM_NULL] = "null",
        [DATUM_BOOL] = "a boolean",
        [DATUM_INTEGER] = "a number",
        [DATUM_FLOAT] = "a number",
        [DATUM_DIGITS] = "a number",
        [DATUM_TEXT] = "a string",
        [DATUM_ARRAY] = "an array",
        [DATUM_OBJECT] = "an object",
        [DATUM_EMPTY] = "an empty table",
    };

    return encoding_refuse(e, "expected %s, got %s", expected,
                           kinds[got->kind]);
}

bool encoding_expect_one_of(struct encoding *e, struct encoding_names names)
{
    struct str list = STR_LIT("");
    size_t i = 0;

    for (; i < names.count && !e->is_quiet && list.len < ENCODING_PATH_BYTES;
         i++) {
        struct str name = names.at(names.type, i);

        list = arena_printf(e->writer.arena, "%s%s%.*s", list.ptr,
                            i > 0 ? ", " : "", STR_ARG(name));
    }
    return encoding_refuse(e, "expected one of %s%s", list.ptr,
                           i < names.count ? ", ..." : "");
}

void encoding_give_up(struct encoding *e, enum err err)
{
    e->fatal = err;
    e->is_quiet = false;
}

bool encoding_spend(struct encoding *e, size_t work)
{
    e->work += work;
    if (e->work > ENCODING_WORK_MAX ||
        writer_total(&e->writer) > ENCODING_BYTES_MAX) {
        encoding_give_up(e, ERR_TOO_LARGE);
        return encoding_refuse(
            e, "the value is too large for this schema; split it");
    }
    if (e->depth > FORMAT_DEPTH_MAX) {
        encoding_give_up(e, ERR_TOO_LARGE);
        return encoding_refuse(e,
                               "the value is nested more than %d levels deep",
                               FORMAT_DEPTH_MAX);
    }
    return true;
}

static void encoding_refuse_name(struct encoding *e, struct str name,
                                 struct encoding_names fields)
{
    enum { TYPOS_MAX = 3 };
    const struct encoding_place place = {.parent = e->place, .name = name};
    unsigned fewest = (unsigned)MIN(name.len, TYPOS_MAX);
    struct str remedy = STR_LIT("remove it, or register a version that has it");

    for (size_t i = 0; i < fields.count; i++) {
        struct str field = fields.at(fields.type, i);
        unsigned typos = str_distance(name, field, TYPOS_MAX);

        if (typos < fewest) {
            fewest = typos;
            remedy = arena_printf(e->writer.arena, "did you mean \"%.*s\"?",
                                  STR_ARG(field));
        }
    }
    e->place = &place;
    encoding_refuse(e, "the schema has no such field; %s", remedy.ptr);
    e->place = place.parent;
}

bool encoding_refuse_object(struct encoding *e, const struct datum *object,
                            struct encoding_names fields)
{
    bool *is_known;

    if (e->is_quiet || e->fatal) {
        return false;
    }
    is_known = arena_array(e->writer.arena, object->count, sizeof(bool));
    for (size_t i = 0; i < fields.count; i++) {
        const struct datum *member =
            datum_find(object, fields.at(fields.type, i));

        if (member != NULL) {
            is_known[member - object->parts] = true;
        }
    }
    for (size_t i = 0; i < object->count; i++) {
        if (!is_known[i]) {
            encoding_refuse_name(e, object->parts[i].name, fields);
            break;
        }
    }
    return false;
}

const struct datum *encoding_open(struct encoding *e, const struct datum *value,
                                  enum datum_kind kind)
{
    const char *expected = kind == DATUM_ARRAY ? "an array" : "an object";

    if (e->is_text && value->kind == DATUM_TEXT) {
        struct datum *parsed = ARENA_NEW(e->writer.arena, struct datum);
        struct why why;

        e->is_text = false;
        if (!encoding_spend(e, value->text.len * ENCODING_STEP)) {
            return NULL;
        }
        if (datum_parse(value->text, e->writer.arena, parsed, &why)) {
            encoding_refuse(e, "expected %s in JSON%s: %s", expected,
                            kind == DATUM_ARRAY
                                ? ""
                                : ", or a column FIELD.NAME for each member",
                            why.text);
            return NULL;
        }
        value = parsed;
    }
    if (value->kind != kind && value->kind != DATUM_EMPTY) {
        encoding_expect(e, expected, value);
        return NULL;
    }
    return value;
}

bool encoding_is_blank(const struct encoding *e, const struct datum *value)
{
    if (!e->is_text || value->kind != DATUM_OBJECT) {
        return e->is_text && str_eq(datum_text(value), STR_LIT(""));
    }
    for (size_t i = 0; i < value->count; i++) {
        if (!encoding_is_blank(e, &value->parts[i])) {
            return false;
        }
    }
    return value->count > 0;
}

void encoding_put_fixed(struct encoding *e, uint64_t bits, size_t count)
{
    uint8_t *room = writer_take(&e->writer, count);

    for (size_t i = 0; i < count; i++) {
        room[i] = (uint8_t)(bits >> (8 * i));
    }
}
