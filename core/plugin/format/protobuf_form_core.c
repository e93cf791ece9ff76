/* protobuf_form_core.c - see protobuf_form_core.h. */
#include "plugin/format/protobuf_form_core.h"

#include "base/array.h"
#include "plugin/format/convert_core.h"
#include "plugin/format/protobuf_wire_core.h"

#define FORM_DURATION_SECONDS_MAX INT64_C(315576000000)

/* Add the members in the order of their names. */
static void form_add(struct encoding *e, struct datum *object, const char *name,
                     struct datum value)
{
    size_t count = object->count++;

    value.name = str_of(name);
    *ARRAY_PUSH_LEAN(e->writer.arena, object->parts, count) = value;
}

static void form_add_number(struct encoding *e, struct datum *object,
                            const char *name, int64_t number)
{
    form_add(e, object, name,
             (struct datum){.kind = DATUM_INTEGER, .integer = number});
}

static bool form_timestamp(struct encoding *e, struct str text,
                           struct datum *out)
{
    struct convert_time time;

    if (!convert_time(text, true, &time)) {
        return encoding_refuse(
            e, "expected a Timestamp: a string such as "
               "\"2026-11-25T10:00:00Z\", or an object with seconds and nanos");
    }
    form_add_number(e, out, "nanos", time.nanos);
    form_add_number(e, out, "seconds", time.seconds);
    return true;
}

static bool form_duration(struct encoding *e, struct str text,
                          struct datum *out)
{
    struct convert_time time;

    if (!convert_duration(text, &time)) {
        return encoding_refuse(e,
                               "expected a Duration: a string such as "
                               "\"1.5s\", or an object with seconds and nanos");
    }
    form_add_number(e, out, "nanos", time.nanos);
    form_add_number(e, out, "seconds", time.seconds);
    return true;
}

static bool form_date(struct encoding *e, struct str text, struct datum *out)
{
    struct convert_time time;

    if (text.len != strlen("2026-11-25") || !convert_time(text, true, &time)) {
        return encoding_refuse(e,
                               "expected a Date: a string such as "
                               "\"2026-11-25\", or an object with year, month "
                               "and day");
    }
    form_add(e, out, "day", datum_of_digits(str_sub(text.ptr + 8, 2)));
    form_add(e, out, "month", datum_of_digits(str_sub(text.ptr + 5, 2)));
    form_add(e, out, "year", datum_of_digits(str_sub(text.ptr, 4)));
    return true;
}

/* "a.fooBar,b" has the paths "a.foo_bar" and "b". */
static bool form_field_mask(struct encoding *e, struct str text,
                            struct datum *out)
{
    struct datum paths = {.kind = DATUM_ARRAY};
    size_t count = 0;
    char *begin;
    char *at;

    if (str_is_null(text)) {
        return encoding_refuse(e, "expected a FieldMask: a string such as "
                                  "\"user.name,id\", or an object with paths");
    }
    if (!encoding_spend(e, text.len * ENCODING_STEP)) {
        return false;
    }
    begin = at = arena_raw(e->writer.arena, 2 * text.len);
    for (size_t i = 0; text.len > 0 && i <= text.len; i++) {
        if (i == text.len || text.ptr[i] == ',') {
            *ARRAY_PUSH_LEAN(e->writer.arena, paths.parts, count) =
                (struct datum){.kind = DATUM_TEXT,
                               .text = str_sub(begin, (size_t)(at - begin))};
            begin = at;
            continue;
        }
        if (text.ptr[i] >= 'A' && text.ptr[i] <= 'Z') {
            *at++ = '_';
            *at++ = (char)(text.ptr[i] - 'A' + 'a');
        } else {
            *at++ = text.ptr[i];
        }
    }
    paths.count = (uint32_t)count;
    form_add(e, out, "paths", paths);
    return true;
}

/* A cell that is not JSON is a string. */
static bool form_value(struct encoding *e, struct datum value,
                       struct datum *out)
{
    static const char *const names[] = {
        [DATUM_BOOL] = "bool_value",     [DATUM_INTEGER] = "number_value",
        [DATUM_FLOAT] = "number_value",  [DATUM_DIGITS] = "number_value",
        [DATUM_TEXT] = "string_value",   [DATUM_ARRAY] = "list_value",
        [DATUM_OBJECT] = "struct_value", [DATUM_EMPTY] = "struct_value"};

    if (e->is_text && value.kind == DATUM_TEXT) {
        struct datum parsed;
        struct why why;

        if (!encoding_spend(e, value.text.len * ENCODING_STEP)) {
            return false;
        }
        if (!datum_parse(value.text, e->writer.arena, &parsed, &why)) {
            value = parsed;
        }
        e->is_text = false;
    }
    if (value.kind == DATUM_NULL) {
        form_add_number(e, out, "null_value", 0);
    } else {
        form_add(e, out, names[value.kind], value);
    }
    return true;
}

bool protobuf_form_expand(struct encoding *e, const struct logical_type *type,
                          const struct datum *value, struct datum *out)
{
    *out = (struct datum){.kind = DATUM_OBJECT};
    if (type->kind >= LOGICAL_STRUCT) {
        e->form = ENCODING_PLAIN;
    }
    switch (type->kind) {
    case LOGICAL_TIMESTAMP:
        return form_timestamp(e, datum_text(value), out);
    case LOGICAL_DURATION:
        return form_duration(e, datum_text(value), out);
    case LOGICAL_DATE:
        return form_date(e, datum_text(value), out);
    case LOGICAL_FIELD_MASK:
        return form_field_mask(e, datum_text(value), out);
    case LOGICAL_VALUE:
        return form_value(e, *value, out);
    default:
        form_add(e, out,
                 type->kind == LOGICAL_STRUCT ? "fields"
                 : type->kind == LOGICAL_LIST ? "values"
                                              : type->part,
                 *value);
        return value->kind != DATUM_NULL ||
               encoding_expect(e, "a value", value);
    }
}

static bool form_check_duration(struct encoding *e, int64_t seconds,
                                int64_t nanos)
{
    if (seconds > FORM_DURATION_SECONDS_MAX ||
        seconds < -FORM_DURATION_SECONDS_MAX) {
        return encoding_refuse(e, "expected a Duration of at most 10,000 "
                                  "years; give it in seconds");
    }
    return (nanos < LOGICAL_SECOND_NS && nanos > -LOGICAL_SECOND_NS &&
            (seconds == 0 || nanos == 0 || (seconds < 0) == (nanos < 0))) ||
           encoding_refuse(e, "expected nanos of less than one second, with "
                              "the sign of the seconds");
}

bool protobuf_form_check(struct encoding *e, const struct logical_type *type,
                         struct str bytes)
{
    enum { SECONDS = 1, NANOS };
    struct protobuf_scan scan = {.rest = bytes};
    struct protobuf_entry entry;
    int64_t parts[NANOS + 1] = {0};

    if (e->takes_any_time ||
        (type->kind != LOGICAL_TIMESTAMP && type->kind != LOGICAL_DURATION)) {
        return true;
    }
    while (protobuf_scan_next(&scan, &entry)) {
        parts[entry.number <= NANOS ? entry.number : 0] = (int64_t)entry.bits;
    }
    if (type->kind == LOGICAL_DURATION) {
        return form_check_duration(e, parts[SECONDS], parts[NANOS]);
    }
    return convert_check_time(e, type, parts[SECONDS]) &&
           ((parts[NANOS] >= 0 && parts[NANOS] < LOGICAL_SECOND_NS) ||
            encoding_refuse(e, "expected nanos from 0 to 999999999"));
}
