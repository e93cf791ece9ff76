/* author_core.h - who asked for a change of the metadata.
 *
 * A client, or a line of a config file. Each command that somebody asks for has
 * these fields, and so has the row that it writes. Pure; any thread. */
#ifndef META_AUTHOR_CORE_H
#define META_AUTHOR_CORE_H

#include "base/author.h"
#include "metadata/model/rows_core.h"

/* Each command has a struct of its own for the same fields: copies one to
 * another, either way. */
#define AUTHOR_COPY(to, from)                                                  \
    ((to)->principal = (from)->principal, (to)->client_id = (from)->client_id, \
     (to)->address = (from)->address, (to)->file = (from)->file,               \
     (to)->line = (from)->line)

/* The five cells of a row. */
static inline void author_cells(const struct author *author, struct rows *rows)
{
    rows_text(rows, author->principal);
    rows_text(rows, author->client_id);
    rows_text(rows, author->address);
    rows_text(rows, author->file);
    if (author->line > 0) {
        rows_i64(rows, author->line);
    } else {
        rows_null(rows);
    }
}

static inline bool author_is_known(const struct author *author)
{
    return !str_is_null(author->principal) || !str_is_null(author->client_id) ||
           !str_is_null(author->address) || !str_is_null(author->file);
}

#endif
