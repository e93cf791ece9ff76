/* page.h - the tables and columns that core/docs/reference/sql.md explains.
 *
 * The page is built into the program, and tests hold it against the tables: so
 * it tells the prompt what there is, without a broker. */
#ifndef SQL_PAGE_H
#define SQL_PAGE_H

#include "base/arena.h"

struct page_column {
    struct str name;
    struct str about;
    struct page_column *next;
};

struct page_table {
    struct str name;
    struct str about; /* some sentences; may have several lines */
    struct page_column *columns;
    struct page_table *next;
};

/* In the order of the page; in the arena. */
const struct page_table *page_tables(struct arena *arena);
/* Without regard to case; NULL: there is none of this name. */
const struct page_table *page_find(const struct page_table *tables,
                                   struct str name);

#endif
