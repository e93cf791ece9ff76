/* csv_table.h - splits CSV text into a header and rows that fit it. */
#ifndef TOPIC_CSV_TABLE_H
#define TOPIC_CSV_TABLE_H

#include "base/csv.h"
#include "tools/topic/csv_column.h"

/* Zero is ready for the first line. */
struct csv_table {
    struct csv_column *columns; /* with the cells of the current row */
    size_t width;
    int64_t header_line; /* 0: it is not read yet */
    /* The first cell that was read as Windows-1252; null: none. */
    struct str western_cell;
    /* The first cell that lost its guard against formulas; null: none. */
    struct str guarded_cell;
    bool is_unicode; /* it has UTF-8 beyond ASCII, or came as UTF-16 */
    char separator;  /* private from here on */
    struct arena arena;
};

enum csv_row {
    CSV_ROW_PARTIAL, /* a quote is open: call again with more text */
    CSV_ROW_NONE,    /* empty, or the header again */
    CSV_ROW_HEADER,
    CSV_ROW_DATA,
};

/* Reads one row, and moves the reader behind it, also after an error. The cells
 * borrow from the reader's text and arena. The text may be read several times.
 *
 * reader: has whole lines; this call sets its separator.
 * Errors: ERR_INVALID; why has the remedy. */
MUST_USE enum err csv_table_read(struct csv_table *table,
                                 struct csv_reader *reader, bool has_more,
                                 enum csv_row *out, struct why *why);
void csv_table_fini(struct csv_table *table);

#endif
