/* print.c - output for people and for programs.
 *
 * Tables: columns as wide as their widest cell, numbers to the right; counted
 * in the columns of a terminal, after escaping. JSON: one object a line; bytes
 * that are not UTF-8 become U+FFFD in a text, and "..._base64" where every byte
 * counts. */
#include "base/escape.h"
#include "tools/cli/print.h"
#include <inttypes.h>
#include <ctype.h>
#include <time.h>

void print_table_add(struct print_table *table, const struct str *cells)
{
    struct print_row *row = ARENA_NEW(table->arena, struct print_row);

    for (size_t i = 0; i < table->columns; i++) {
        row->cells[i] = cells[i];
    }
    if (table->last == NULL) {
        table->first = row;
    } else {
        table->last->next = row;
    }
    table->last = row;
}

static bool print_is_number(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (!isdigit((unsigned char)text.ptr[i]) && text.ptr[i] != ',' &&
            text.ptr[i] != '-') {
            return false;
        }
    }
    return true;
}

static void print_cell(FILE *out, struct str text, size_t width, bool right,
                       bool last)
{
    size_t blanks = width - MIN(width, escape_width(text));

    if (right) {
        fprintf(out, "%*s", (int)blanks, "");
    }
    print_field(out, text);
    if (!right && !last) {
        fprintf(out, "%*s", (int)blanks, "");
    }
    fputs(last ? "\n" : "  ", out);
}

/* The width of a column. right: set to whether it has only numbers. */
static size_t print_column(const struct print_table *table, size_t column,
                           bool *right)
{
    size_t width = MAX(table->widths[column], strlen(table->titles[column]));

    *right = table->first != NULL;
    for (struct print_row *row = table->first; row; row = row->next) {
        width = MAX(width, escape_width(row->cells[column]));
        *right = *right && print_is_number(row->cells[column]);
    }
    return width;
}

void print_table_continue(struct print_table *table)
{
    bool right;

    for (size_t i = 0; i < table->columns; i++) {
        table->widths[i] = print_column(table, i, &right);
    }
    table->first = NULL;
    table->last = NULL;
    table->continues = true;
}

void print_table_out(const struct print_table *table, FILE *out)
{
    size_t widths[PRINT_COLUMNS_MAX];
    bool right[PRINT_COLUMNS_MAX];

    for (size_t i = 0; i < table->columns; i++) {
        widths[i] = print_column(table, i, &right[i]);
    }
    for (size_t i = 0; i < table->columns && !table->continues; i++) {
        print_cell(out, str_of(table->titles[i]), widths[i], right[i],
                   i + 1 == table->columns);
    }
    for (struct print_row *row = table->first; row != NULL; row = row->next) {
        for (size_t i = 0; i < table->columns; i++) {
            print_cell(out, row->cells[i], widths[i], right[i],
                       i + 1 == table->columns);
        }
    }
}

void print_text(FILE *out, struct str text)
{
    if (text.len > 0) {
        fwrite(text.ptr, 1, text.len, out);
    }
}

void print_field(FILE *out, struct str text)
{
    char room[ESCAPE_BYTES];

    while (text.len > 0) {
        print_text(out, escape_next(&text, room));
    }
}

void print_warning(const char *text)
{
    fputs("warning: ", stderr);
    print_field(stderr, str_of(text));
    fputc('\n', stderr);
}

const char *print_time(int64_t ms, char text[PRINT_TIME_BYTES])
{
    time_t seconds = ms / 1000;
    struct tm tm;
    size_t bytes;

    if (ms < 0 || gmtime_r(&seconds, &tm) == NULL) {
        return "-";
    }
    bytes = strftime(text, PRINT_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(text + bytes, PRINT_TIME_BYTES - bytes, ".%03uZ",
             (unsigned)(ms % 1000));
    return text;
}

struct str print_number(struct arena *arena, int64_t number)
{
    struct str plain = arena_printf(arena, "%" PRId64, number);
    size_t sign = number < 0 ? 1 : 0;
    size_t digits = plain.len - sign;
    char *out = arena_raw(arena, plain.len + digits / 3 + 1);
    size_t at = 0;

    for (size_t i = 0; i < plain.len; i++) {
        if (i > sign && (plain.len - i) % 3 == 0) {
            out[at++] = ',';
        }
        out[at++] = plain.ptr[i];
    }
    out[at] = '\0';
    return str_sub(out, at);
}

struct str print_ids(struct arena *arena, const int32_t *nodes, int32_t count)
{
    struct str text = STR_LIT("");

    for (int32_t i = 0; i < count; i++) {
        text = arena_printf(arena, "%.*s%s%" PRId32, STR_ARG(text),
                            i == 0 ? "" : ",", nodes[i]);
    }
    return text;
}

struct str print_bar(struct arena *arena, int64_t part, int64_t whole,
                     int width)
{
    char *bar = arena_alloc(arena, (size_t)width + 1);

    for (int i = 0; i < width; i++) {
        bar[i] = i * whole < part * width ? '#' : '.';
    }
    return str_of(bar);
}
