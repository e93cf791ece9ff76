/* convert_core.c - see convert_core.h. */
#include "plugin/format/convert_core.h"

#include "base/base64.h"
#include "base/date.h"
#include "base/decimal.h"
#include "base/text.h"
#include "plugin/format/avro_schema_core.h"
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CONVERT_DIGITS_MAX = 307, /* these fit into AVRO_DECIMAL_BYTES_MAX */
    CONVERT_BYTE_WORK = 4,
};

/* --- numbers as text --- */

/* Takes one of these characters off the text. */
static bool convert_skip(struct str *text, const char *characters)
{
    if (text->len == 0 || text->ptr[0] == '\0' ||
        strchr(characters, text->ptr[0]) == NULL) {
        return false;
    }
    *text = str_sub(text->ptr + 1, text->len - 1);
    return true;
}

static size_t convert_skip_digits(struct str *text)
{
    size_t count = 0;

    while (convert_skip(text, "0123456789")) {
        count++;
    }
    return count;
}

/* Unlike JSON, this allows "007", "+7" and ".5". */
static bool convert_is_number(struct str text)
{
    size_t digits;

    convert_skip(&text, "+-");
    digits = convert_skip_digits(&text);
    digits += convert_skip(&text, ".") ? convert_skip_digits(&text) : 0;
    if (digits > 0 && convert_skip(&text, "eE")) {
        convert_skip(&text, "+-");
        digits = convert_skip_digits(&text);
    }
    return digits > 0 && text.len == 0;
}

/* Turns a string that has a number into that number, if takes_text. */
static struct datum convert_number(struct encoding *e,
                                   const struct datum *value, bool takes_text)
{
    struct str text = datum_text(value);

    e->work += CONVERT_BYTE_WORK *
               (value->kind == DATUM_DIGITS ? value->text.len : text.len);
    if (!takes_text || !convert_is_number(text)) {
        return *value;
    }
    convert_skip(&text, "+");
    return datum_of_digits(text);
}

/* Returns null if the value is not a finite number. */
static struct str convert_digits(const struct datum *value,
                                 char room[static DECIMAL_BYTES_MAX])
{
    if (value->kind == DATUM_INTEGER) {
        snprintf(room, DECIMAL_BYTES_MAX, "%" PRId64, value->integer);
    } else if (value->kind == DATUM_FLOAT && isfinite(value->number)) {
        decimal_print_shortest(value->number, room);
    } else {
        return value->kind == DATUM_DIGITS ? value->text : STR_NULL;
    }
    return str_of(room);
}

/* Takes the first digit off the number. Zeros follow its last digit. */
static unsigned convert_next_digit(struct decimal *number)
{
    if (number->count == 0) {
        return 0;
    }
    number->count--;
    number->digits += *number->digits == '.';
    return (unsigned)(*number->digits++ - '0');
}

/* --- integers --- */

static bool convert_is_word(struct str text, const char *lower_case)
{
    size_t i = 0;

    while (i < text.len && (text.ptr[i] | 0x20) == lower_case[i]) {
        i++;
    }
    return i == text.len && lower_case[i] == '\0';
}

bool convert_bool(struct encoding *e, const struct datum *value, uint64_t *out)
{
    struct str cell = e->is_text ? datum_text(value) : STR_NULL;

    if (value->kind == DATUM_BOOL) {
        *out = (uint64_t)value->integer;
        return true;
    }
    *out = convert_is_word(cell, "true") || str_eq(cell, STR_LIT("1"));
    return *out || convert_is_word(cell, "false") ||
           str_eq(cell, STR_LIT("0")) || encoding_expect(e, "a boolean", value);
}

static bool convert_refuse_range(struct encoding *e,
                                 const struct convert_range *range)
{
    return encoding_refuse(
        e, "expected %s, which is a whole number from %" PRId64 " to %" PRIu64,
        range->name, range->min, range->max);
}

/* For numbers such as 12.0, 1e3 and those beyond 63 bits. */
static bool convert_is_within(struct decimal number,
                              const struct convert_range *range, uint64_t *out)
{
    uint64_t size = 0;

    for (int64_t i = 0; number.sign != 0 && i < number.exponent; i++) {
        if (__builtin_mul_overflow(size, 10, &size) ||
            __builtin_add_overflow(size, convert_next_digit(&number), &size)) {
            return false;
        }
    }
    *out = number.sign < 0 ? 0 - size : size;
    return number.count == 0 &&
           size <= (number.sign < 0 ? 0 - (uint64_t)range->min : range->max);
}

bool convert_integer(struct encoding *e, const struct datum *value,
                     const struct convert_range *range, uint64_t *out)
{
    struct datum number =
        convert_number(e, value, e->is_text || range->takes_text);
    int64_t whole = number.integer;

    if (number.kind == DATUM_DIGITS) {
        return convert_is_within(decimal_parse(number.text), range, out) ||
               convert_refuse_range(e, range);
    }
    if (number.kind == DATUM_FLOAT) {
        if (isnan(number.number) || fabs(number.number) >= 0x1p53) {
            return encoding_refuse(e,
                                   "expected %s, got a float that may have "
                                   "lost digits; compute with integers",
                                   range->name);
        }
        whole = (int64_t)number.number;
        if ((double)whole != number.number) {
            return convert_refuse_range(e, range);
        }
    } else if (number.kind != DATUM_INTEGER) {
        return encoding_expect(e, range->name, value);
    }
    *out = (uint64_t)whole;
    return (whole < 0 ? whole >= range->min : *out <= range->max) ||
           convert_refuse_range(e, range);
}

/* --- floats --- */

/* False: the number overflows, becomes zero, or is an integer that changes. */
static bool convert_parse_float(struct encoding *e, struct str text,
                                bool is_single, double *out)
{
    struct str rest = text;

    if (!decimal_read_short(text, out)) {
        *out = strtod(arena_str(e->writer.arena, text).ptr, NULL);
    }
    *out = is_single ? (float)*out : *out;
    if (*out == 0 || isinf(*out)) {
        return decimal_parse(text).sign == 0;
    }
    convert_skip(&rest, "-");
    convert_skip_digits(&rest);
    return rest.len > 0 || decimal_fits(text, *out) ||
           decimal_equal(text, arena_printf(e->writer.arena, "%.0f", *out));
}

static uint64_t convert_float_bits(double number, bool is_single)
{
    uint64_t bits;
    uint32_t low;

    number = isnan(number) ? NAN : number; /* its sign depends on the machine */
    memcpy(&bits, &number, sizeof(bits));
    memcpy(&low, &(float){(float)number}, sizeof(low));
    return is_single ? low : bits;
}

bool convert_float(struct encoding *e, const struct datum *value, size_t count,
                   uint64_t *out)
{
    bool is_single = count == sizeof(float);
    const char *name = is_single ? "a float" : "a double";
    struct datum given = convert_number(e, value, e->is_text);
    struct str word = datum_text(&given);
    bool is_negative = convert_skip(&word, "-");
    double number = NAN;
    bool fits = true;

    if (given.kind == DATUM_INTEGER) {
        number = is_single ? (float)given.integer : (double)given.integer;
        fits = number < 0x1p63 && (int64_t)number == given.integer;
    } else if (given.kind == DATUM_FLOAT) {
        number = is_single ? (float)given.number : given.number;
        fits = number == given.number || (number != 0 && !isinf(number));
    } else if (given.kind == DATUM_DIGITS) {
        fits = convert_parse_float(e, given.text, is_single, &number);
    } else if (str_eq(word, STR_LIT("Infinity"))) {
        number = is_negative ? -INFINITY : INFINITY;
    } else if (given.kind == DATUM_NULL) {
        return given.may_be_number
                   ? encoding_refuse(e, "this null may be a copy of a NaN or "
                                        "an infinity; leave it in its decoded "
                                        "table, or write \"NaN\" or nil")
                   : encoding_refuse(e,
                                     "expected %s, got null; write a number, "
                                     "\"NaN\" or \"Infinity\"",
                                     name);
    } else if (!str_eq(word, STR_LIT("NaN"))) {
        return encoding_expect(e, name, value);
    }
    *out = convert_float_bits(number, is_single);
    return fits ||
           encoding_refuse(e, "expected %s, got a number that %s cannot hold",
                           name, name);
}

/* --- decimals --- */

/* The first digits of the number, in the fewest bytes. */
static struct str convert_unscaled(struct decimal number, int digits,
                                   struct arena *arena)
{
    size_t count = (size_t)digits / 2 + 1;
    int8_t *bytes = arena_alloc(arena, count);

    for (int digit = 0; digit < digits; digit++) {
        int carry = number.sign * (int)convert_next_digit(&number);

        for (size_t i = count; i-- > 0; carry >>= 8) {
            carry += (uint8_t)bytes[i] * 10;
            bytes[i] = (int8_t)carry;
        }
    }
    for (; count > 1 && bytes[0] == (bytes[1] < 0 ? -1 : 0); count--) {
        bytes++;
    }
    return str_sub(bytes, count);
}

/* The scale that keeps all digits, also the zero of "1.50". */
static int convert_own_scale(struct str text, struct decimal number)
{
    int64_t written;

    convert_skip(&text, "-");
    convert_skip_digits(&text);
    convert_skip(&text, ".");
    written = (int64_t)convert_skip_digits(&text);
    if (text.len > 0) { /* an exponent */
        written = MAX(number.count - number.exponent, 0);
    }
    return (int)MIN(written, AVRO_SCALE_MAX);
}

bool convert_decimal(struct encoding *e, const struct datum *value,
                     struct convert_decimal *decimal)
{
    struct datum given = convert_number(e, value, true);
    char room[DECIMAL_BYTES_MAX];
    struct str text = convert_digits(&given, room);
    struct decimal number;
    int64_t digits;

    if (str_is_null(text)) {
        return encoding_expect(e, "a decimal such as \"12.50\"", value);
    }
    number = decimal_parse(text);
    if (decimal->scale < 0) {
        decimal->scale = convert_own_scale(text, number);
    }
    digits = number.sign == 0 ? 1 : number.exponent + decimal->scale;
    if (digits < number.count) {
        return encoding_refuse(e,
                               "expected a decimal with at most %d digits "
                               "behind the point; round it first",
                               decimal->scale);
    }
    if (digits > CONVERT_DIGITS_MAX) {
        return encoding_refuse(e, "a decimal has at most %d digits",
                               CONVERT_DIGITS_MAX);
    }
    decimal->digits = (int)digits;
    decimal->bytes = convert_unscaled(number, decimal->digits, e->writer.arena);
    return encoding_spend(e, (size_t)(digits * digits + decimal->scale));
}

/* --- texts --- */

bool convert_string(struct encoding *e, const struct datum *value,
                    struct str *out)
{
    *out = datum_text(value);
    if (str_is_null(*out)) {
        return encoding_expect(e, "a string", value);
    }
    return encoding_spend(e, out->len) &&
           (text_is_utf8(*out) ||
            encoding_refuse(
                e, "expected a string in UTF-8, but byte %zu is not UTF-8",
                text_utf8(*out) + 1));
}

bool convert_bytes(struct encoding *e, const struct datum *value,
                   struct str *out)
{
    struct str text = datum_text(value);

    if (str_is_null(text)) {
        return encoding_expect(e, "bytes in Base64", value);
    }
    /* Without the padding, most plain words would pass as Base64. */
    return encoding_spend(e, CONVERT_BYTE_WORK * text.len) &&
           ((text.len % 4 == 0 && base64_read(text, e->writer.arena, out)) ||
            encoding_refuse(e, "expected bytes in Base64, with its padding"));
}

bool convert_uuid(struct encoding *e, const struct datum *value,
                  struct str *out)
{
    static const char example[] = "123e4567-e89b-12d3-a456-426614174000";
    struct str rest = datum_text(value);
    uint8_t *bytes = arena_alloc(e->writer.arena, sizeof(struct uuid));
    bool fits = rest.len == strlen(example);

    for (size_t i = 0, count = 0; fits && example[i] != '\0'; i++) {
        char c = rest.ptr[0];

        fits = convert_skip(&rest,
                            example[i] == '-' ? "-" : "0123456789abcdefABCDEF");
        if (fits && c != '-') {
            bytes[count / 2] =
                (uint8_t)(bytes[count / 2] << 4 |
                          (c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10));
            count++;
        }
    }
    *out = str_sub(bytes, sizeof(struct uuid));
    return fits ||
           encoding_refuse(e, "expected a UUID such as \"%s\"", example);
}

/* --- times --- */

/* Takes the digits of a second's fraction off the text. False: there are more
 * than nine. */
static bool convert_nanos(struct str *text, int32_t *out)
{
    for (int32_t unit = 100000000; convert_skip(text, "0123456789");
         unit /= 10) {
        if (unit == 0) {
            return false;
        }
        *out += (text->ptr[-1] - '0') * unit;
    }
    return true;
}

bool convert_time(struct str text, bool has_date, struct convert_time *out)
{
    char whole[64] = "1970-01-01 ";
    size_t first = has_date ? 0 : strlen(whole);
    struct date date;

    if (text.len == 0 ||
        !str_copy(text, whole + first, sizeof(whole) - first) ||
        strlen(whole) != first + text.len || !date_parse(whole, &date)) {
        return false;
    }
    /* date_parse() keeps only milliseconds. */
    while (text.len > 0 && !convert_skip(&text, ".,")) {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    *out = (struct convert_time){.has_offset = date.has_offset};
    if (!convert_nanos(&text, &out->nanos)) {
        return false;
    }
    out->seconds = (date.ms - out->nanos / 1000000) / 1000;
    return true;
}

bool convert_duration(struct str text, struct convert_time *out)
{
    bool is_negative = convert_skip(&text, "-");
    struct str whole = text;

    *out = (struct convert_time){0};
    whole.len = convert_skip_digits(&text);
    if (!str_to_i64(whole, &out->seconds) ||
        (convert_skip(&text, ".") && !convert_nanos(&text, &out->nanos))) {
        return false;
    }
    if (is_negative) {
        out->seconds = -out->seconds;
        out->nanos = -out->nanos;
    }
    return str_eq(text, STR_LIT("s"));
}

bool convert_check_time(struct encoding *e, const struct logical_type *type,
                        int64_t count)
{
    bool is_of_day = type->kind == LOGICAL_TIME_OF_DAY;
    const char *unit;

    if (logical_is_in_range(type, count)) {
        return true;
    }
    unit = logical_guess_unit(type, count);
    return encoding_refuse(
        e, "the time is outside %s: a %s counts %s since %s; %s%s%s",
        is_of_day ? "one day" : "the years 1 to 9999", type->name,
        logical_unit_name(type), is_of_day ? "midnight" : "1970",
        unit == NULL ? "correct it" : "if it counts ", unit == NULL ? "" : unit,
        unit == NULL ? "" : ", convert it");
}
