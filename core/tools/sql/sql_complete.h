/* sql_complete.h - which words may stand at a place of a query. */
#ifndef CLI_SQL_COMPLETE_H
#define CLI_SQL_COMPLETE_H

#include "tools/sql/page.h"

struct sql_word {
    struct str text;
    struct sql_word *next;
};

/* The words that begin like typed, without regard to case: tables behind "from"
 * and "join"; commands behind a dot that begins the line; else columns of the
 * tables that the line names (of all, where it names none), functions and
 * keywords, of which none follows a dot. Sorted, each once; in the arena.
 * line: all of the query. before: what stands before typed in it. */
struct sql_word *sql_complete(const struct page_table *tables, struct str line,
                              struct str before, struct str typed,
                              struct arena *arena);

#endif
