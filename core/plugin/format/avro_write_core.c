/* avro_write_core.c - see avro_write_core.h.
 *
 * JSON does not name the branch of a union, so the branches are tried. Misfits
 * are remembered, or nested unions would take exponential time. */
#include "plugin/format/avro_write_core.h"

#include "base/jsonscan.h"
#include "base/map.h"
#include "plugin/format/avro_json_core.h"
#include "plugin/format/convert_core.h"

/* A cheaper misfit is found again rather than remembered. */
enum { PUT_REMEMBERED_WORK = 32 * ENCODING_STEP };
enum { PUT_DAY_SECONDS = LOGICAL_DAY_NS / LOGICAL_SECOND_NS };

/* The order in which a union's branches are tried. */
enum put_rank { RANK_BEST, RANK_GOOD, RANK_FAIR, RANK_POOR, RANK_OTHER };

struct avro_writer {
    struct encoding *e;
    const struct avro_type *root;
    bool is_default;    /* the value is a field's default */
    struct map misfits; /* by the addresses of branch and value */
};

static bool put_value(struct avro_writer *w, const struct avro_type *type,
                      const struct datum *value);

static struct str put_name_at(const void *arg, size_t index)
{
    const struct avro_type *type = arg;

    return type->kind == AVRO_UNION
               ? avro_schema_name_of(type->members[index].type)
               : type->members[index].name;
}

static struct encoding_names put_names(const struct avro_type *type)
{
    return (struct encoding_names){type, type->count, put_name_at};
}

/* --- scalars --- */

/* False: the unit is too coarse for the time, or the count is out of range. */
static bool put_count_units(const struct logical_type *clock,
                            struct convert_time time, int64_t *out)
{
    if (clock->unit_ns == LOGICAL_DAY_NS) {
        *out = time.seconds / PUT_DAY_SECONDS;
        return time.seconds % PUT_DAY_SECONDS == 0 && time.nanos == 0;
    }
    return time.nanos % clock->unit_ns == 0 &&
           (clock->kind == LOGICAL_COUNT ||
            (uint64_t)time.seconds < PUT_DAY_SECONDS) &&
           !__builtin_mul_overflow(time.seconds,
                                   LOGICAL_SECOND_NS / clock->unit_ns, out) &&
           !__builtin_add_overflow(*out, time.nanos / clock->unit_ns, out);
}

/* Replaces the text of a date or time by its number, if the type is one. */
static bool put_read_time(struct encoding *e, const struct logical_type *clock,
                          struct datum *value)
{
    bool has_date = clock->kind == LOGICAL_COUNT;
    struct convert_time time;
    int64_t count;

    if (clock->unit_ns == 0 ||
        (e->is_text && str_to_i64(value->text, &count))) {
        return true;
    }
    if (!convert_time(value->text, has_date, &time)) {
        return encoding_refuse(
            e, "expected a %s: a number, or a string such as \"%s\"",
            clock->name,
            !has_date                          ? "10:00:00"
            : clock->unit_ns == LOGICAL_DAY_NS ? "2026-11-25"
                                               : "2026-11-25T10:00:00Z");
    }
    if (time.has_offset && !clock->has_zone) {
        return encoding_refuse(
            e, "expected a %s, which has no time zone; remove the offset",
            clock->name);
    }
    value->kind = DATUM_INTEGER;
    return put_count_units(clock, time, &value->integer) ||
           encoding_refuse(e,
                           "expected a %s, which cannot hold this time exactly",
                           clock->name);
}

static bool put_integer(struct avro_writer *w, const struct avro_type *type,
                        struct datum value)
{
    static const struct convert_range ints = {"an int", INT32_MIN, INT32_MAX,
                                              false};
    static const struct convert_range longs = {"a long", INT64_MIN, INT64_MAX,
                                               false};
    const struct logical_type *logical = avro_logical_of(type);
    /* A default may stand for "no time". */
    bool is_time =
        avro_is_time(type) && !w->is_default && !w->e->takes_any_time;
    struct encoding *e = w->e;
    uint64_t bits;

    /* Each valid time fits its type, and its check gives the better reason. */
    if ((value.kind == DATUM_TEXT && !put_read_time(e, logical, &value)) ||
        !convert_integer(e, &value,
                         type->kind == AVRO_INT && !is_time ? &ints : &longs,
                         &bits) ||
        (is_time && !convert_check_time(e, logical, (int64_t)bits))) {
        return false;
    }
    writer_varlong(&e->writer, (int64_t)bits);
    return true;
}

static bool put_string(struct encoding *e, const struct datum *value)
{
    struct str text;

    if (!convert_string(e, value, &text)) {
        return false;
    }
    writer_varlong(&e->writer, (int64_t)text.len);
    writer_raw(&e->writer, text.ptr, text.len);
    return true;
}

/* In a default, each character up to U+00FF stands for one byte. */
static bool put_read_latin1(struct encoding *e, const struct datum *value,
                            struct str *out)
{
    struct str text;
    char *bytes;

    if (!convert_string(e, value, &text)) {
        return false;
    }
    bytes = arena_raw(e->writer.arena, text.len);
    *out = str_sub(bytes, 0);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = (uint8_t)text.ptr[i];

        if (c > 0xc3) {
            return false;
        }
        bytes[out->len++] =
            (char)(c < 0x80 ? c : c << 6 | (text.ptr[++i] & 0x3f));
    }
    return true;
}

static bool put_read_decimal(struct encoding *e, const struct avro_type *type,
                             const struct datum *value, struct str *out)
{
    struct convert_decimal decimal = {.scale = type->scale};

    if (!convert_decimal(e, value, &decimal)) {
        return false;
    }
    *out = decimal.bytes;
    if (out->len < type->count && type->count <= AVRO_DECIMAL_BYTES_MAX) {
        char *wide = arena_raw(e->writer.arena, type->count);

        memset(wide, (int8_t)out->ptr[0] < 0 ? 0xff : 0, type->count);
        memcpy(wide + type->count - out->len, out->ptr, out->len);
        *out = str_sub(wide, type->count);
    }
    return decimal.digits <= type->precision ||
           encoding_refuse(
               e, "expected a decimal with at most %d digits before the point",
               type->precision - type->scale);
}

/* For bytes and fixed. */
static bool put_bytes(struct avro_writer *w, const struct avro_type *type,
                      const struct datum *value)
{
    struct encoding *e = w->e;
    bool is_decimal = type->logical == AVRO_DECIMAL;
    struct str bytes = STR_NULL;
    bool fits = w->is_default ? put_read_latin1(e, value, &bytes)
                : is_decimal  ? put_read_decimal(e, type, value, &bytes)
                : type->logical == AVRO_UUID ? convert_uuid(e, value, &bytes)
                                             : convert_bytes(e, value, &bytes);

    if (!fits || (is_decimal && bytes.len > AVRO_DECIMAL_BYTES_MAX)) {
        return false;
    }
    if (type->kind == AVRO_FIXED && bytes.len != type->count) {
        return encoding_refuse(e, "expected %zu bytes, got %zu", type->count,
                               bytes.len);
    }
    /* Confluent's serializers write a whole value of bytes without a length. */
    if (type->kind == AVRO_BYTES && type != w->root) {
        writer_varlong(&e->writer, (int64_t)bytes.len);
    }
    writer_raw(&e->writer, bytes.ptr, bytes.len);
    return encoding_spend(e, (size_t)type->scale);
}

static bool put_symbol(struct encoding *e, const struct avro_type *type,
                       struct str symbol)
{
    e->work += type->count + symbol.len;
    for (size_t i = 0; i < type->count; i++) {
        if (str_eq(type->members[i].name, symbol)) {
            writer_varlong(&e->writer, (int64_t)i);
            return true;
        }
    }
    return encoding_expect_one_of(e, put_names(type));
}

/* For a boolean, a float and a double. */
static bool put_fixed_size(struct encoding *e, const struct datum *value,
                           size_t count)
{
    uint64_t bits = 0;
    bool fits = count == 1 ? convert_bool(e, value, &bits)
                           : convert_float(e, value, count, &bits);

    encoding_put_fixed(e, bits, count);
    return fits;
}

/* --- records, arrays and maps --- */

/* Whether the type, or one of its branches, is of this kind. */
static bool put_allows(const struct avro_type *type, enum avro_kind kind)
{
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->count; i++) {
        if (put_allows(type->members[i].type, kind)) {
            return true;
        }
    }
    return type->kind == kind && type->logical == AVRO_PLAIN;
}

/* False: the default does not fit its field, which the registry tolerates. */
static bool put_default(struct avro_writer *w, const struct avro_member *field)
{
    struct encoding *e = w->e;
    size_t mark = writer_total(&e->writer);
    bool was_default = w->is_default;
    bool was_quiet = e->is_quiet;
    bool was_text = e->is_text;
    bool fits;

    w->is_default = e->is_quiet = true;
    e->is_text = false;
    fits = put_value(w, field->type, field->initial);
    w->is_default = was_default;
    e->is_quiet = was_quiet;
    e->is_text = was_text;
    if (!fits) {
        e->writer.at = e->writer.start + mark;
    }
    return fits;
}

/* value: NULL if it is missing. */
static bool put_field(struct avro_writer *w, const struct avro_member *field,
                      const struct datum *value)
{
    static const struct datum null = {.kind = DATUM_NULL};
    const struct avro_type *type = field->type;
    struct str name;

    if (value != NULL && encoding_is_blank(w->e, value)) {
        if (put_allows(type, AVRO_NULL)) {
            value = &null;
        } else if (value->kind == DATUM_TEXT &&
                   !put_allows(type, AVRO_STRING) &&
                   !put_allows(type, AVRO_BYTES)) {
            value = NULL;
        }
    }
    if (value != NULL) {
        return put_value(w, type, value);
    }
    if ((field->initial != NULL && put_default(w, field)) || w->e->fatal) {
        return !w->e->fatal;
    }
    name = avro_schema_name_of(type);
    return put_allows(type, AVRO_NULL)
               ? put_value(w, type, &null)
               : encoding_refuse(
                     w->e,
                     "it is missing and has no default; expected the type %.*s",
                     STR_ARG(name));
}

static bool put_record(struct avro_writer *w, const struct avro_type *type,
                       const struct datum *object)
{
    struct encoding *e = w->e;
    struct encoding_place place = {.parent = e->place};
    size_t used = 0;
    bool fits = true;

    e->place = &place;
    for (size_t i = 0; fits && i < type->count; i++) {
        const struct avro_member *field = &type->members[i];
        const struct datum *value = datum_find(object, field->name);

        place.name = field->name;
        used += value != NULL;
        e->work += field->name.len;
        fits = put_field(w, field, value);
    }
    e->place = place.parent;
    return (fits && (used >= object->count || w->is_default)) ||
           encoding_refuse_object(e, object, put_names(type));
}

/* For an array or a map. */
static bool put_list(struct avro_writer *w, const struct avro_type *type,
                     const struct datum *list)
{
    struct encoding *e = w->e;
    struct encoding_place place = {.parent = e->place};
    bool fits = true;

    if (list->count > 0) {
        writer_varlong(&e->writer, list->count);
    }
    e->place = &place;
    for (; fits && place.index < list->count; place.index++) {
        const struct datum *item = &list->parts[place.index];
        const struct datum key = {.kind = DATUM_TEXT, .text = item->name};

        place.name = item->name;
        fits = (type->kind == AVRO_ARRAY || put_string(e, &key)) &&
               put_value(w, type->item, item);
    }
    e->place = place.parent;
    writer_u8(&e->writer, 0);
    return fits;
}

static bool put_parts(struct avro_writer *w, const struct avro_type *type,
                      const struct datum *value)
{
    struct encoding *e = w->e;
    bool was_text = e->is_text;
    bool fits;

    value = encoding_open(
        e, value, type->kind == AVRO_ARRAY ? DATUM_ARRAY : DATUM_OBJECT);
    e->depth++;
    fits = value != NULL && encoding_spend(e, 0) &&
           (type->kind == AVRO_RECORD ? put_record(w, type, value)
                                      : put_list(w, type, value));
    e->depth--;
    e->is_text = was_text;
    return fits;
}

/* --- unions --- */

/* The kind that a cell would have without quotes. "007" stays a text. */
static enum datum_kind put_kind_of_cell(struct str text)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    if (!jsonscan_read(&scan, &value) || !jsonscan_ends(&scan)) {
        return DATUM_TEXT;
    }
    if (value.kind == JSONSCAN_NUMBER) {
        return value.is_integer ? DATUM_INTEGER : DATUM_DIGITS;
    }
    return value.kind == JSONSCAN_TRUE || value.kind == JSONSCAN_FALSE
               ? DATUM_BOOL
               : DATUM_TEXT;
}

/* Prefers the branch that decodes to the same JSON. count: of the members. */
static enum put_rank put_rank(const struct avro_type *branch,
                              enum datum_kind kind, size_t count)
{
    bool is_number = kind >= DATUM_INTEGER && kind <= DATUM_DIGITS;
    bool is_object = kind == DATUM_OBJECT || kind == DATUM_EMPTY;

    switch (branch->kind) {
    case AVRO_NULL:
        return kind == DATUM_NULL ? RANK_BEST : RANK_OTHER;
    case AVRO_BOOLEAN:
        return kind == DATUM_BOOL ? RANK_BEST : RANK_OTHER;
    case AVRO_INT:
    case AVRO_LONG:
        return kind == DATUM_INTEGER ? RANK_BEST : RANK_OTHER;
    case AVRO_DOUBLE:
        return is_number ? RANK_GOOD : RANK_OTHER;
    case AVRO_FLOAT:
        return is_number ? RANK_POOR : RANK_OTHER;
    case AVRO_ENUM:
        return kind == DATUM_TEXT ? RANK_BEST : RANK_OTHER;
    case AVRO_STRING:
        return kind == DATUM_TEXT ? RANK_GOOD : RANK_OTHER;
    case AVRO_RECORD:
        return !is_object               ? RANK_OTHER
               : count == branch->count ? RANK_BEST
                                        : RANK_POOR;
    case AVRO_MAP:
        return is_object ? RANK_GOOD : RANK_OTHER;
    case AVRO_ARRAY:
        return kind == DATUM_ARRAY || kind == DATUM_EMPTY ? RANK_FAIR
                                                          : RANK_OTHER;
    default:
        if (branch->logical == AVRO_DECIMAL &&
            (is_number || kind == DATUM_TEXT)) {
            return RANK_FAIR;
        }
        return kind == DATUM_TEXT ? RANK_POOR : RANK_OTHER;
    }
}

static bool put_branch(struct avro_writer *w, const struct avro_type *type,
                       size_t index, const struct datum *value)
{
    writer_varlong(&w->e->writer, (int64_t)index);
    return put_value(w, type->members[index].type, value);
}

/* The same, but a misfit leaves neither output nor a reason. */
static bool put_try_branch(struct avro_writer *w, const struct avro_type *type,
                           size_t index, const struct datum *value)
{
    struct encoding *e = w->e;
    const uintptr_t pair[] = {(uintptr_t)type->members[index].type,
                              (uintptr_t)value};
    struct str key = str_sub(pair, sizeof(pair));
    size_t mark = writer_total(&e->writer);
    bool was_quiet = e->is_quiet;
    size_t work = e->work;
    bool fits;

    if (e->fatal || map_find(&w->misfits, key) != NULL) {
        return false;
    }
    e->is_quiet = true;
    fits = put_branch(w, type, index, value);
    e->is_quiet = was_quiet;
    if (!fits) {
        e->writer.at = e->writer.start + mark;
    }
    if (!fits && e->work - work > PUT_REMEMBERED_WORK) {
        map_put(&w->misfits, key, w);
    }
    return fits;
}

/* Refuses a value that also fits a later record of the same rank. A guess could
 * turn one kind of event into another. */
static bool put_check_rivals(struct avro_writer *w,
                             const struct avro_type *type, size_t chosen,
                             const struct datum *value)
{
    const struct avro_type *first = type->members[chosen].type;

    for (size_t i = chosen + 1; i < type->count; i++) {
        const struct avro_type *rival = type->members[i].type;

        if (rival->kind == AVRO_RECORD &&
            put_rank(rival, value->kind, value->count) ==
                put_rank(first, value->kind, value->count) &&
            put_try_branch(w, type, i, value)) {
            encoding_give_up(w->e, ERR_INVALID);
            return encoding_refuse(w->e,
                                   "the value fits both %.*s and %.*s; name "
                                   "one, as in {\"%.*s\": VALUE}",
                                   STR_ARG(first->name), STR_ARG(rival->name),
                                   STR_ARG(rival->name));
        }
    }
    return !w->e->fatal;
}

/* 2 if the value has the field, and 1 if its first member may misspell it. */
static size_t put_score_field(struct str name, const struct datum *value)
{
    if (datum_find(value, name) != NULL) {
        return 2;
    }
    return value->kind == DATUM_OBJECT && value->count > 0 &&
           str_distance(value->parts->name, name, 2) < 2;
}

/* Gives the reason of the branch that was probably meant. */
static bool put_refuse_union(struct avro_writer *w,
                             const struct avro_type *type,
                             const struct datum *value)
{
    bool is_optional = type->count == 2 && put_allows(type, AVRO_NULL);
    size_t best_score = 0;
    size_t best = 0;

    for (size_t i = 0; i < type->count; i++) {
        const struct avro_type *branch = type->members[i].type;
        size_t score = is_optional ? branch->kind != AVRO_NULL
                                   : put_rank(branch, value->kind,
                                              value->count) != RANK_OTHER;

        for (size_t j = 0; branch->kind == AVRO_RECORD && j < branch->count;
             j++) {
            score += put_score_field(branch->members[j].name, value);
        }
        if (score > best_score) {
            best_score = score;
            best = i;
        }
    }
    return best_score > 0 ? put_branch(w, type, best, value)
                          : encoding_expect_one_of(w->e, put_names(type));
}

/* For the only branch that the value may take. */
static bool put_only_branch(struct avro_writer *w, const struct avro_type *type,
                            size_t index, const struct datum *value)
{
    return w->e->is_quiet ? put_try_branch(w, type, index, value)
                          : put_branch(w, type, index, value);
}

/* For a value that fits no branch. It may name one, as Avro's own JSON does:
 * {"shop.Paid": {...}}. */
static bool put_named_branch(struct avro_writer *w,
                             const struct avro_type *type,
                             const struct datum *value)
{
    for (size_t i = 0; value->count == 1 && i < type->count; i++) {
        if (str_eq(value->parts->name, put_name_at(type, i))) {
            return put_only_branch(w, type, i, value->parts);
        }
    }
    return !w->e->is_quiet && put_refuse_union(w, type, value);
}

static bool put_union(struct avro_writer *w, const struct avro_type *type,
                      const struct datum *value)
{
    struct encoding *e = w->e;
    enum datum_kind kind = e->is_text && value->kind == DATUM_TEXT
                               ? put_kind_of_cell(value->text)
                               : value->kind;

    e->work += type->count * RANK_OTHER;
    if (kind == DATUM_NULL && value->may_be_number &&
        (put_allows(type, AVRO_DOUBLE) || put_allows(type, AVRO_FLOAT))) {
        return put_fixed_size(e, value, sizeof(double)); /* refuses it */
    }
    /* In another branch, a decoded refund could become a payment. */
    for (size_t i = 0; value->type != 0 && i < type->count; i++) {
        if (avro_json_origin(type->members[i].type) == value->type) {
            return put_only_branch(w, type, i, value);
        }
    }
    for (enum put_rank rank = RANK_BEST; rank <= RANK_OTHER; rank++) {
        for (size_t i = 0; i < type->count; i++) {
            const struct avro_type *branch = type->members[i].type;
            /* A default belongs to the first branch that it fits. */
            enum put_rank own = w->is_default
                                    ? RANK_BEST
                                    : put_rank(branch, kind, value->count);

            if (own == rank && put_try_branch(w, type, i, value)) {
                return branch->kind != AVRO_RECORD || w->is_default ||
                       put_check_rivals(w, type, i, value);
            }
        }
    }
    return !e->fatal && put_named_branch(w, type, value);
}

/* --- any value --- */

static bool put_value(struct avro_writer *w, const struct avro_type *type,
                      const struct datum *value)
{
    struct encoding *e = w->e;
    struct str uuid;

    if (!encoding_spend(e, ENCODING_STEP)) {
        return false;
    }
    switch (type->kind) {
    case AVRO_NULL:
        return value->kind == DATUM_NULL || encoding_expect(e, "null", value);
    case AVRO_BOOLEAN:
        return put_fixed_size(e, value, 1);
    case AVRO_INT:
    case AVRO_LONG:
        return put_integer(w, type, *value);
    case AVRO_FLOAT:
        return put_fixed_size(e, value, sizeof(float));
    case AVRO_DOUBLE:
        return put_fixed_size(e, value, sizeof(double));
    case AVRO_STRING:
        return (w->is_default || avro_logical_of(type)->kind != LOGICAL_UUID ||
                convert_uuid(e, value, &uuid)) &&
               put_string(e, value);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return put_bytes(w, type, value);
    case AVRO_ENUM:
        return put_symbol(e, type, datum_text(value));
    case AVRO_UNION:
        return put_union(w, type, value);
    default:
        return put_parts(w, type, value);
    }
}

bool avro_write(struct encoding *e, const struct avro_type *type,
                const struct datum *value)
{
    struct avro_writer w = {.e = e, .root = type};
    bool fits = put_value(&w, type, value);

    map_fini(&w.misfits);
    return fits;
}
