/* print.h - output for people (tables) and for programs (JSON).
 *
 * stdout and stderr escape control characters themselves (base/streams.h), all
 * but newline and tab. Tables and print_field() escape these too. */
#ifndef CLI_PRINT_H
#define CLI_PRINT_H

#include "base/arena.h"
#include <stdio.h>

enum { PRINT_COLUMNS_MAX = 11, PRINT_TIME_BYTES = 40 };

struct print_row {
    struct str cells[PRINT_COLUMNS_MAX];
    struct print_row *next;
};

/* A table: columns as wide as they must be, numbers to the right. */
struct print_table {
    struct arena *arena; /* borrowed */
    const char *titles[PRINT_COLUMNS_MAX];
    size_t columns;
    struct print_row *first; /* private from here on */
    struct print_row *last;
    size_t widths[PRINT_COLUMNS_MAX]; /* at least */
    bool continues;                   /* the titles are printed already */
};

/* cells: columns of them, borrowed until printed. */
void print_table_add(struct print_table *table, const struct str *cells);
void print_table_out(const struct print_table *table, FILE *out);
/* Forgets the rows, which are printed: others follow below them. */
void print_table_continue(struct print_table *table);

/* Prints a text that may have several lines. Null prints nothing. */
void print_text(FILE *out, struct str text);
/* Prints a name or a value within a line, which it cannot break. */
void print_field(FILE *out, struct str text);

/* Prints "warning: " and the text as one line on stderr. */
void print_warning(const char *text);

/* "2026-11-25T10:00:00.123Z"; "-" for a time below 0. Gives text, or "-". */
const char *print_time(int64_t ms, char text[PRINT_TIME_BYTES]);
/* "12,345,678" */
struct str print_number(struct arena *arena, int64_t number);
/* "1,2,3" */
struct str print_ids(struct arena *arena, const int32_t *nodes, int32_t count);
/* "####......", rounded up. */
struct str print_bar(struct arena *arena, int64_t part, int64_t whole,
                     int width);

#endif
