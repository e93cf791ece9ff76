/* csv.h - writes and reads cells of CSV (RFC 4180), also as spreadsheets save
 * them.
 *
 * A spreadsheet runs a cell that begins with =, +, - or @ as a formula, and any
 * client can choose such a name. An apostrophe in front keeps it text. */
#ifndef BASE_CSV_H
#define BASE_CSV_H

#include "base/arena.h"
#include "base/text.h"
#include <stdio.h>

/* How text is spelled in a cell. Each style adds to the one before it. */
enum csv_style {
    CSV_RAW,         /* the exact bytes */
    CSV_SAFE,        /* '=1+1 for =1+1, and so ''=1+1 for '=1+1 */
    CSV_SPREADSHEET, /* base64:/wA= for bytes that are not plain text */
    CSV_STYLES,
};

/* Writes a cell, in quotes if it needs them. The empty text is "". */
void csv_write_text(FILE *out, struct str text, enum csv_style style);
/* Writes a cell of bytes, which CSV_SPREADSHEET always encodes. */
void csv_write_blob(FILE *out, struct str bytes, enum csv_style style);
/* Returns the text that a cell stands for: a part of it, or in the arena. */
struct str csv_decode(struct str cell, enum csv_style style,
                      struct arena *arena);
/* Whether a spreadsheet could run the text. Only CSV_RAW writes such a cell. */
bool csv_is_formula(struct str text);

/* Set all members. A copy of the struct remembers a position. */
struct csv_reader {
    struct str rest; /* borrowed */
    char separator;
    int64_t line;        /* at which `rest` begins */
    struct arena *arena; /* for cells that contain quotes */
};

struct csv_cell {
    struct str text; /* without its quotes, and without blanks outside them */
    bool is_quoted;
    bool is_last;   /* of its row */
    bool is_broken; /* its closing quote is missing, or text follows that */
};

/* Reads the next cell. Rows end with "\n", "\r\n", "\r" or the input. */
struct csv_cell csv_read_cell(struct csv_reader *reader);
/* Returns the rest of the current line, without its end. */
struct str csv_peek_line(const struct csv_reader *reader);
/* Moves to the start of the next line, whatever quotes this line has. */
void csv_skip_line(struct csv_reader *reader);
/* Takes Excel's first line "sep=;", and sets the separator. False: the current
 * line is something else. */
bool csv_take_separator(struct csv_reader *reader);

/* Removes up to `most` characters of the set from the front; counts them. */
size_t csv_skip(struct str *text, const char *set, size_t most);
/* "-5", "+1.5", "-2e-3" */
bool csv_is_number(struct str text);
/* Compares without case, blanks and punctuation: "Group ID" is "groupid". */
bool csv_is_same_title(struct str a, struct str b);

/* Looks at the first bytes of a file. Errors: ERR_INVALID. */
MUST_USE enum err csv_refuse_workbook(struct str start, struct why *why);
/* Recognizes UTF-16 without a byte-order mark; otherwise TEXT_UNKNOWN. */
enum text_form csv_guess_form(struct str start);
/* Converts a cell from Windows-1252 or Latin-1, in which Western spreadsheets
 * save plain "CSV". Null: it looks like another encoding. */
struct str csv_from_western(struct str cell, struct arena *arena);

#endif
