/* csv_table.c - see csv_table.h. */
#include "tools/topic/csv_table.h"

#include "base/array.h"
#include <inttypes.h>

enum { TABLE_WIDTH_MAX = 16384 }; /* as in Excel */

struct table_row {
    struct csv_cell *cells; /* the first TABLE_WIDTH_MAX + 1 */
    size_t count;
    size_t broken; /* the first cell with a wrong quote, from 1; 0: none */
    bool is_filled;
};

/* The separator that the header has outside quotes. A title is more likely to
 * contain a comma than a semicolon or a tab, so these come first. */
static char table_find_separator(struct str text)
{
    static const char separators[] = "\t;,|";
    const char *best = NULL;
    bool may_open = true;
    bool is_quoted = false;

    for (size_t i = 0; i < text.len && (is_quoted || text.ptr[i] != '\n');
         i++) {
        char c = text.ptr[i];

        if (c == '"' && may_open) {
            is_quoted = !is_quoted;
        } else if (!is_quoted && c != ' ') {
            const char *found = memchr(separators, c, sizeof(separators) - 1);

            may_open = found != NULL;
            best = may_open && (best == NULL || found < best) ? found : best;
        }
    }
    return *(best == NULL ? "," : best);
}

static struct table_row table_split(struct csv_reader *reader)
{
    struct table_row row = {.count = 0};
    struct csv_cell cell;

    reader->rest = text_without_mark(reader->rest); /* after `cat *.csv` */
    do {
        cell = csv_read_cell(reader);
        if (row.count <= TABLE_WIDTH_MAX) {
            *ARRAY_PUSH_LEAN(reader->arena, row.cells, row.count) = cell;
        }
        row.broken = row.broken == 0 && cell.is_broken ? row.count : row.broken;
        csv_skip(&cell.text, " \t", SIZE_MAX);
        row.is_filled |= cell.text.len > 0;
    } while (!cell.is_last);
    return row;
}

/* Makes UTF-8 of all cells. A file has one encoding. */
static enum err table_recode(struct csv_table *table,
                             const struct table_row *row, struct arena *arena,
                             struct why *why)
{
    for (size_t i = 0; i < row->count; i++) {
        struct str *text = &row->cells[i].text;
        size_t characters;

        if (text_count(*text, &characters)) {
            table->is_unicode |= characters < text->len;
        } else {
            *text = csv_from_western(*text, arena);
            if (str_is_null(table->western_cell)) {
                table->western_cell = arena_str(&table->arena, *text);
            }
        }
        if (str_is_null(*text) ||
            (table->is_unicode && !str_is_null(table->western_cell))) {
            return why_set(
                why, ERR_INVALID,
                "column %zu %s; save the file as \"CSV UTF-8\"", i + 1,
                str_is_null(*text) ? "is not UTF-8"
                                   : "has another encoding than earlier cells");
        }
    }
    return ERR_NONE;
}

/* Removes the apostrophe that `sql --csv` and others put before a formula. */
static void table_remove_guards(struct csv_table *table,
                                const struct table_row *row)
{
    for (size_t i = 0; i < row->count; i++) {
        struct str cell = row->cells[i].text;

        row->cells[i].text = csv_decode(cell, CSV_SAFE, NULL);
        if (row->cells[i].text.len < cell.len &&
            str_is_null(table->guarded_cell)) {
            table->guarded_cell = arena_str(&table->arena, cell);
        }
    }
}

/* Whether a title looks like data. Years are common titles. */
static bool table_is_data(struct str title)
{
    int64_t year;

    return csv_is_number(title) &&
           !(str_to_i64(title, &year) && year >= 1900 && year <= 2100);
}

static enum err table_take_header(struct csv_table *table,
                                  const struct table_row *row, struct why *why)
{
    table->width = row->count;
    table->columns =
        arena_array(&table->arena, row->count, sizeof(*table->columns));
    for (size_t i = 0; i < row->count; i++) {
        struct str title = arena_str(&table->arena, row->cells[i].text);

        if (table_is_data(title)) {
            return why_set(why, ERR_INVALID,
                           "column %zu is named \"%.*s\", which looks like "
                           "data; begin the file with a row of names",
                           i + 1, CSV_SHOWN(title));
        }
        table->columns[i].title = title;
        table->columns[i].separator = table->separator;
    }
    return ERR_NONE;
}

static bool table_is_header(const struct csv_table *table,
                            const struct table_row *row)
{
    bool is_same = row->count == table->width && row->count > 1;

    for (size_t i = 0; is_same && i < row->count; i++) {
        is_same = str_eq(row->cells[i].text, table->columns[i].title);
    }
    return is_same;
}

static enum err table_take_cells(struct csv_table *table,
                                 const struct table_row *row, struct why *why)
{
    if (row->count != table->width) {
        return why_set(
            why, ERR_INVALID,
            "the row has %zu cell%s, but the header in line %" PRId64
            " has %zu; %s",
            row->count, row->count == 1 ? "" : "s", table->header_line,
            table->width,
            row->count < table->width
                ? "add the missing cells, or remove the row"
                : "put quotes around a cell that contains the "
                  "separator, and remove any lines above the header");
    }
    for (size_t i = 0; i < row->count; i++) {
        table->columns[i].cell = row->cells[i].text;
        if (table->columns[i].title.len == 0 && row->cells[i].text.len > 0) {
            return why_set(why, ERR_INVALID,
                           "column %zu has \"%.*s\", but no name in line "
                           "%" PRId64 "; name it, and remove any lines above "
                           "the header",
                           i + 1, CSV_SHOWN(row->cells[i].text),
                           table->header_line);
        }
    }
    return ERR_NONE;
}

/* Refuses the other kinds of files that people give by mistake. */
static enum err table_check_start(struct str text, struct why *why)
{
    struct str rest = text;

    if (csv_skip(&rest, "[{", SIZE_MAX) > 0 && csv_skip(&rest, "\"\n", 1) > 0) {
        return why_set(why, ERR_INVALID,
                       "this is JSON, not CSV; leave out --csv");
    }
    return csv_refuse_workbook(text, why);
}

static enum err table_check_row(const struct table_row *row, struct why *why)
{
    if (row->broken > 0) {
        return why_set(why, ERR_INVALID,
                       "column %zu has a quote that is not closed at the end "
                       "of the cell; write \"\" for a quote inside quotes",
                       row->broken);
    }
    return row->count > TABLE_WIDTH_MAX
               ? why_set(why, ERR_INVALID,
                         "the row has more than %d cells; is the input CSV?",
                         TABLE_WIDTH_MAX)
               : ERR_NONE;
}

enum err csv_table_read(struct csv_table *table, struct csv_reader *reader,
                        bool has_more, enum csv_row *out, struct why *why)
{
    int64_t line = reader->line;
    struct table_row row;
    enum err err = ERR_NONE;

    *out = CSV_ROW_NONE;
    reader->separator = table->separator;
    if (line == 1 && csv_take_separator(reader)) {
        table->separator = reader->separator;
        return ERR_NONE;
    }
    /* A header of one cell may be a title above a table with any separator. */
    if (table->separator == 0 || table->width == 1) {
        reader->separator = table_find_separator(reader->rest);
    }
    if (table->header_line == 0) {
        err = table_check_start(reader->rest, why);
    }
    row = table_split(reader);
    if (!err && row.broken > 0 && reader->rest.len == 0 && has_more) {
        *out = CSV_ROW_PARTIAL;
        return ERR_NONE;
    }
    if (line <= table->header_line) {
        return ERR_NONE;
    }
    err = err ? err : table_check_row(&row, why);
    err = err ? err : table_recode(table, &row, reader->arena, why);
    if (!err) {
        table_remove_guards(table, &row);
    }
    if (err || !row.is_filled || table_is_header(table, &row)) {
        return err;
    }
    if (table->header_line > 0) {
        *out = CSV_ROW_DATA;
        return table_take_cells(table, &row, why);
    }
    *out = CSV_ROW_HEADER;
    table->header_line = line;
    table->separator = reader->separator;
    return table_take_header(table, &row, why);
}

void csv_table_fini(struct csv_table *table)
{
    arena_reset(&table->arena);
}
