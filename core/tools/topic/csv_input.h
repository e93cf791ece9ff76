/* csv_input.h - records out of the CSV on standard input.
 *
 * A file is read three times: to find the types of its columns, to check its
 * rows, and to send them. A pipe may never end, so only its start is kept for
 * the first two passes. */
#ifndef TOPIC_CSV_INPUT_H
#define TOPIC_CSV_INPUT_H

#include "tools/cli/input.h"
#include "tools/topic/csv_record.h"

/* After ERR_INVALID, input->lines.number is the first line of the bad row. */
struct csv_input {
    struct input *input; /* gives the lines, and takes the records */
    int64_t from_line;   /* rows that begin earlier are left out */
    struct csv_record record;
    struct csv_table table; /* private from here on */
    struct str text;        /* the whole lines in memory */
    size_t taken_bytes;     /* of the text */
    bool is_surveying;
    bool has_rows;
    struct arena arena; /* of one row */
};

/* Runs the first two passes, and returns to the first line. input->add() gets
 * the records of the second pass, and must not send them.
 * Errors: ERR_INVALID, ERR_DISK, those of add(). */
MUST_USE enum err csv_input_check(struct csv_input *csv, struct why *why);
/* Takes the next row, and hands its record to input->add().
 * has_taken: false if more must be read, or the input is over.
 * Errors: ERR_INVALID, those of add(). */
MUST_USE enum err csv_input_take(struct csv_input *csv, bool *has_taken,
                                 struct why *why);
/* Like lines_read(). */
MUST_USE enum err csv_input_read(struct csv_input *csv, struct why *why);
/* Tells the user if the encoding was a guess, and frees all memory. */
void csv_input_end(struct csv_input *csv);

#endif
