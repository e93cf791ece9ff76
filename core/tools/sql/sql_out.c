/* sql_out.c - rows as they come, to their format.
 *
 * A table is as wide as its first thousand rows need; later ones are printed
 * below them as they come. Where it is wider than the terminal, each value gets
 * a line of its own. In a table and for a spreadsheet, whole numbers of a
 * column "at", "..._at" or "timestamp" are times. */
#include "tools/sql/sql_out.h"

#include "base/escape.h"
#include "tools/cli/print.h"
#include "tools/sql/sql_write.h"

#include <inttypes.h>

enum {
    OUT_ROWS_WAITING_MAX = 1000,
    OUT_BYTES_WAITING_MAX = 16 << 20,
};

struct sql_out_row {
    struct sql_out_row *next;
    struct str cells[];
};

void sql_out_columns(struct sql_out *out, const struct str *names, size_t count)
{
    arena_reset(&out->columns_arena);
    out->columns = (struct sql_out_column *)arena_array(
        &out->columns_arena, count, sizeof(out->columns[0]));
    out->names = (struct str *)arena_array(&out->columns_arena, count,
                                           sizeof(out->names[0]));
    out->column_count = count;
    out->is_begun = false;
    for (size_t i = 0; i < count; i++) {
        struct str name = names[i];

        out->names[i] = out->format == SQL_FORMAT_JSON
                            ? write_json_name(&out->columns_arena, names, i)
                            : escape_text(&out->columns_arena, name);
        out->columns[i] = (struct sql_out_column){
            .is_number = true, .is_time = sql_is_time_name(name)};
        if (out->format == SQL_FORMAT_CSV) {
            fputs(i == 0 ? "" : ",", out->out);
            csv_write_text(out->out, name, out->csv_style);
        }
    }
    if (out->format == SQL_FORMAT_CSV) {
        fputc('\n', out->out);
    }
}

static struct str out_cell(struct sql_out *out, struct sql_out_column *column,
                           const struct sql_value *value)
{
    char number[WRITE_NUMBER_BYTES];
    char time[PRINT_TIME_BYTES];

    switch (value->kind) {
    case SQL_NULL:
        return STR_LIT("-");
    case SQL_WHOLE:
        if (column->is_time || value->is_time) {
            column->is_number = false;
            return arena_str(&out->arena,
                             str_of(print_time(value->whole, time)));
        }
        return arena_printf(&out->arena, "%" PRId64, value->whole);
    case SQL_REAL:
        return arena_str(&out->arena, str_of(write_real(value->real, number)));
    case SQL_TEXT:
    case SQL_BYTES:
        column->is_number = false;
        return escape_text(&out->arena, value->bytes);
    }
    return STR_NULL;
}

static void out_pad(FILE *out, size_t width, struct str text)
{
    fprintf(out, "%*s", (int)(width - MIN(width, escape_width(text))), "");
}

static void out_line_of_cells(const struct sql_out *out,
                              const struct str *cells)
{
    for (size_t i = 0; i < out->column_count; i++) {
        const struct sql_out_column *column = &out->columns[i];
        bool is_last = i + 1 == out->column_count;

        if (column->is_number) {
            out_pad(out->out, column->width, cells[i]);
        }
        fwrite(cells[i].ptr, 1, cells[i].len, out->out);
        if (!column->is_number && !is_last) {
            out_pad(out->out, column->width, cells[i]);
        }
        fputs(is_last ? "\n" : "  ", out->out);
    }
}

/* A line for each value: NAME VALUE. */
static void out_lines_of_row(const struct sql_out *out, const struct str *cells)
{
    for (size_t i = 0; i < out->column_count; i++) {
        fwrite(out->names[i].ptr, 1, out->names[i].len, out->out);
        out_pad(out->out, out->names_width + 2, out->names[i]);
        fwrite(cells[i].ptr, 1, cells[i].len, out->out);
        fputc('\n', out->out);
    }
}

/* Chooses the widths by the rows that wait, and prints the titles. */
static void out_begin(struct sql_out *out)
{
    size_t total = 0;

    out->names_width = 0;
    for (size_t i = 0; i < out->column_count; i++) {
        size_t width = escape_width(out->names[i]);

        out->names_width = MAX(out->names_width, width);
        for (struct sql_out_row *row = out->first; row; row = row->next) {
            width = MAX(width, escape_width(row->cells[i]));
        }
        out->columns[i].width = width;
        total += width + (i == 0 ? 0 : 2);
    }
    out->is_upright =
        out->width > 0 && total > out->width && out->first != NULL;
    out->is_begun = true;
    if (!out->is_upright) {
        out_line_of_cells(out, out->names);
    }
}

static void out_flush(struct sql_out *out)
{
    bool is_first = !out->is_begun;

    if (is_first) {
        out_begin(out);
    }
    for (struct sql_out_row *row = out->first; row; row = row->next) {
        if (out->is_upright) {
            fputs(is_first ? "" : "\n", out->out);
            out_lines_of_row(out, row->cells);
        } else {
            out_line_of_cells(out, row->cells);
        }
        is_first = false;
    }
    out->first = out->last = NULL;
    out->waiting = 0;
    arena_reset(&out->arena);
}

static void out_add(struct sql_out *out, const struct sql_value *values)
{
    struct sql_out_row *row = arena_alloc(
        &out->arena, sizeof(*row) + out->column_count * sizeof(row->cells[0]));

    for (size_t i = 0; i < out->column_count; i++) {
        row->cells[i] = out_cell(out, &out->columns[i], &values[i]);
    }
    if (out->last == NULL) {
        out->first = row;
    } else {
        out->last->next = row;
    }
    out->last = row;
    if (++out->waiting == OUT_ROWS_WAITING_MAX ||
        arena_used_bytes(&out->arena) > OUT_BYTES_WAITING_MAX) {
        out_flush(out);
    }
}

static void out_csv(const struct sql_out *out, const struct sql_value *values)
{
    for (size_t i = 0; i < out->column_count; i++) {
        if (i > 0) {
            fputc(',', out->out);
        }
        write_csv_value(out->out, &values[i],
                        out->columns[i].is_time || values[i].is_time,
                        out->csv_style);
    }
    fputc('\n', out->out);
}

bool sql_out_row(struct sql_out *out, const struct sql_value *values)
{
    if (out->rows == out->rows_max) {
        out->is_cut = true;
        return false;
    }
    out->rows++;
    switch (out->format) {
    case SQL_FORMAT_TABLE:
        out_add(out, values);
        break;
    case SQL_FORMAT_JSON:
        fputs(!out->is_array ? "" : out->rows == 1 ? "[" : ",\n", out->out);
        write_json(out->out, out->names, values, out->column_count);
        fputs(out->is_array ? "" : "\n", out->out);
        break;
    case SQL_FORMAT_CSV:
        out_csv(out, values);
        break;
    }
    return !ferror(out->out);
}

void sql_out_end(struct sql_out *out, bool has_failed)
{
    if (out->format == SQL_FORMAT_TABLE && out->columns != NULL &&
        (!has_failed || out->first != NULL)) {
        out_flush(out);
    }
    if (out->is_array && !has_failed) {
        fputs(out->rows == 0 ? "[]\n" : "]\n", out->out);
    }
    arena_reset(&out->columns_arena);
    out->columns = NULL;
}
