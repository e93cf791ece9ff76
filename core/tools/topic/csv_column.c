/* csv_column.c - see csv_column.h. */
#include "tools/topic/csv_column.h"

#include "base/csv.h"
#include "base/jsonscan.h"
#include "base/shell_word.h"
#include <strings.h>

/* Readers that parse JSON into floats would round longer integers. */
enum { COLUMN_DIGITS_MAX = 15 };
/* Spreadsheets count days from 1900. These are their years 2000 to 2050, which
 * as Avro's dates would be 70 years later. */
enum { COLUMN_SERIAL_MIN = 36526, COLUMN_SERIAL_MAX = 55153 };
/* Dates without hyphens, which would count as days or milliseconds. */
enum { COLUMN_COMPACT_MIN = 19000101, COLUMN_COMPACT_MAX = 21001231 };

/* How a cell spells a number. */
struct column_number {
    bool is_valid;
    bool is_code;          /* 007, +4930123, 12E3, or too many digits */
    char mark;             /* before its fraction: '.', ',' or 0 */
    bool may_be_thousands; /* 1.234 or 1,234 */
    struct str digits;     /* all that follows the sign and needless zeros */
};

static struct column_number column_read_number(const struct csv_column *column)
{
    static const char digits[] = "0123456789";
    struct column_number number = {.is_valid = false};
    struct str rest = column->cell;
    bool has_plus = csv_skip(&rest, "+", 1) > 0;
    size_t whole;
    size_t zeros;

    csv_skip(&rest, "-", has_plus ? 0 : 1);
    number.digits = rest;
    whole = csv_skip(&rest, digits, SIZE_MAX);
    zeros = csv_skip(&number.digits, "0", MAX(whole, 1u) - 1);
    if (csv_skip(&rest, column->separator == ',' ? "." : ".,", 1) > 0) {
        size_t fraction;

        number.mark = rest.ptr[-1];
        fraction = csv_skip(&rest, digits, SIZE_MAX);
        if (fraction == 0) {
            return number;
        }
        number.may_be_thousands = fraction == 3 && whole > 0 && whole <= 3 &&
                                  rest.len == 0 && number.digits.ptr[0] != '0';
    }
    number.is_code = zeros > 0 || (number.mark == 0 &&
                                   (has_plus || whole > COLUMN_DIGITS_MAX));
    if (csv_skip(&rest, "eE", 1) > 0) {
        number.is_code |= csv_skip(&rest, "+-", 1) == 0 && number.mark == 0;
        if (csv_skip(&rest, digits, SIZE_MAX) == 0) {
            return number;
        }
    }
    number.is_valid = rest.len == 0 && (whole > 0 || number.mark != 0);
    return number;
}

static bool column_says(const struct csv_column *column, const char *word)
{
    return column->cell.len == strlen(word) &&
           strncasecmp(column->cell.ptr, word, column->cell.len) == 0;
}

void csv_column_survey(struct csv_column *column)
{
    struct column_number number = column_read_number(column);
    struct str rest = column->cell;

    /* "1,234.5" must not turn the other numbers of its column into text. */
    csv_skip(&rest, "-", rest.len > 1 ? 1 : 0);
    csv_skip(&rest, "0123456789.,' \u00a0\u202f", SIZE_MAX);
    if (number.is_valid) {
        column->counts[CSV_NUMBER]++;
        column->is_text |= number.is_code;
        if (!number.may_be_thousands) {
            column->has_decimal_point |= number.mark == '.';
            column->has_decimal_comma |= number.mark == ',';
        }
    } else if (column_says(column, "true") || column_says(column, "false")) {
        column->counts[CSV_BOOL]++;
    } else if (rest.len > 0) {
        column->counts[CSV_TEXT]++;
    }
}

static enum csv_type column_type(const struct csv_column *column)
{
    const int64_t *counts = column->counts;
    int64_t all = counts[CSV_TEXT] + counts[CSV_NUMBER] + counts[CSV_BOOL];
    enum csv_type most =
        counts[CSV_BOOL] > counts[CSV_NUMBER] ? CSV_BOOL : CSV_NUMBER;

    return column->is_text || 2 * counts[most] <= all ? CSV_TEXT : most;
}

/* Spreadsheets separate with semicolons where the comma is the decimal mark. */
static char column_decimal_mark(const struct csv_column *column)
{
    return !column->has_decimal_point &&
                   (column->has_decimal_comma || column->separator == ';')
               ? ','
               : '.';
}

/* The fault of a number that probably means another date; or NULL. */
static const char *column_doubt_time(const struct csv_column *column,
                                     const struct logical_type *type,
                                     struct arena *arena)
{
    const char *unit;
    int64_t whole;

    if (type == NULL || type->kind != LOGICAL_COUNT ||
        !str_to_i64(column->cell, &whole)) {
        return NULL;
    }
    if ((whole >= COLUMN_SERIAL_MIN && whole <= COLUMN_SERIAL_MAX) ||
        (whole >= COLUMN_COMPACT_MIN && whole <= COLUMN_COMPACT_MAX)) {
        return "looks like a spreadsheet's serial number or YYYYMMDD, not like "
               "2026-11-25";
    }
    unit = logical_guess_unit(type, whole);
    return unit == NULL
               ? NULL
               : arena_printf(arena,
                              "seems to count %s, but a %s needs %s or a date "
                              "such as 2026-11-25",
                              unit, type->name, logical_unit_name(type))
                     .ptr;
}

/* Spells the cell as a JSON number. Returns NULL, or its fault. */
static const char *column_to_number(const struct csv_column *column,
                                    const struct csv_field *field,
                                    struct arena *arena, struct str *out)
{
    struct column_number number = column_read_number(column);
    bool is_integer = field->type == CSV_NUMBER && !field->takes_fraction;
    size_t count = 0;
    const char *fault;
    char *text;

    if (!number.is_valid) {
        /* The encoder reads dates and times. */
        return field->time != NULL ? NULL : "is not a number";
    }
    if ((fault = column_doubt_time(column, field->time, arena)) != NULL) {
        return fault;
    }
    if (number.is_code && field->type == CSV_UNTYPED) {
        return "would lose characters as a number";
    }
    if (number.may_be_thousands &&
        (is_integer || number.mark != column_decimal_mark(column))) {
        return "could have a decimal mark or a thousands separator";
    }
    text = arena_raw(arena, number.digits.len + 2);
    if (column->cell.ptr[0] == '-') {
        text[count++] = '-';
    }
    if (number.digits.ptr[0] == number.mark) {
        text[count++] = '0';
    }
    for (size_t i = 0; i < number.digits.len; i++) {
        text[count++] =
            (char)(number.digits.ptr[i] == ',' ? '.' : number.digits.ptr[i]);
    }
    *out = str_sub(text, count);
    return NULL;
}

static const char *column_to_bool(const struct csv_column *column,
                                  struct str *out)
{
    bool is_true = column_says(column, "true") || column_says(column, "1");

    *out = str_of(is_true ? "true" : "false");
    return is_true || column_says(column, "false") || column_says(column, "0")
               ? NULL
               : "is not true or false";
}

static bool column_is_nested(struct str cell)
{
    struct jsonscan scan = {.at = cell.ptr, .end = cell.ptr + cell.len};
    struct jsonscan_value value;

    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan) &&
           value.kind >= JSONSCAN_OBJECT;
}

static enum err column_write_empty(const struct csv_column *column,
                                   const struct csv_field *field,
                                   struct str name, struct json *out,
                                   struct why *why)
{
    if (field->is_optional && !field->is_nullable) {
        return ERR_NONE;
    }
    if (!field->is_binary &&
        (field->is_nullable || field->type == CSV_UNTYPED)) {
        JSON_ADD(out, JSON_NULL(name));
    } else if (field->is_binary || field->type == CSV_TEXT) {
        JSON_ADD(out, JSON_WORD(name, ""));
    } else {
        return why_set(why, ERR_INVALID,
                       "column \"%.*s\" is empty, but the schema requires a "
                       "value; fill it in",
                       CSV_SHOWN(column->title));
    }
    return ERR_NONE;
}

enum err csv_column_write(const struct csv_column *column,
                          const struct csv_field *field, struct str name,
                          struct json *out, struct arena *arena,
                          struct why *why)
{
    bool is_inferred = field->type == CSV_UNTYPED && !field->is_binary;
    enum csv_type type = is_inferred ? column_type(column) : field->type;
    struct str text = column->cell;
    const char *fault = NULL;

    if (text.len == 0) {
        return column_write_empty(column, field, name, out, why);
    }
    if (field->is_wrapped && column_is_nested(text)) {
        type = CSV_NESTED;
    }
    if (type == CSV_NUMBER) {
        fault = column_to_number(column, field, arena, &text);
    } else if (type == CSV_BOOL) {
        fault = column_to_bool(column, &text);
    } else if (type == CSV_NESTED && !field->is_binary &&
               !column_is_nested(text)) {
        fault = "is not a JSON list or object";
    }
    if (fault != NULL) {
        return why_set(
            why, ERR_INVALID, "column \"%.*s\": \"%.*s\" %s; correct it%s%s",
            CSV_SHOWN(column->title), CSV_SHOWN(column->cell), fault,
            is_inferred ? ", or keep the column as text with --text " : "",
            is_inferred ? shell_word(arena, column->title, "COLUMN").ptr : "");
    }
    JSON_ADD(out, field->is_binary || type == CSV_TEXT ? JSON_TEXT(name, text)
                                                       : JSON_RAW(name, text));
    return ERR_NONE;
}
