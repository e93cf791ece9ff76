/* page.c - finds the tables in core/docs/reference/sql.md:
 *
 *   ### `topics`
 *
 *   One row for each topic.
 *
 *   | column | is |
 *   | --- | --- |
 *   | `name` | the topic's name; the key |
 *   | `by_file`, `by_line` | as in `acls` |
 *
 * A row may name several columns. A meaning of only "as in `TABLE`" is replaced
 * by that of the same column in TABLE. */
#include "tools/sql/page.h"

#include "server/admin/texts.h"

#include <strings.h>

/* Takes the next line, without its end; false behind the last. */
static bool page_line(struct str *text, struct str *line)
{
    const char *end =
        text->len == 0 ? NULL : memchr(text->ptr, '\n', text->len);

    if (end == NULL) {
        return false;
    }
    *line = str_sub(text->ptr, (size_t)(end - text->ptr));
    *text = str_sub(end + 1, text->len - line->len - 1);
    return true;
}

/* Takes what stands between before and after at the begin of the text; null:
 * it begins with something else, or after is missing. */
static struct str page_between(struct str *text, const char *before,
                               const char *after)
{
    size_t begin = strlen(before);
    const char *end = text->len < begin || memcmp(text->ptr, before, begin) != 0
                          ? NULL
                          : memmem(text->ptr + begin, text->len - begin, after,
                                   strlen(after));
    struct str found = STR_NULL;

    if (end != NULL) {
        found = str_sub(text->ptr + begin, (size_t)(end - text->ptr) - begin);
        end += strlen(after);
        *text = str_sub(end, text->len - (size_t)(end - text->ptr));
    }
    return found;
}

/* A line below the heading of a table. Gives where the next column goes. */
static struct page_column **page_take(struct page_table *table, struct str line,
                                      struct page_column **last,
                                      struct arena *arena)
{
    struct str row = line;
    struct str names = page_between(&row, "| ", " | ");
    struct str about = page_between(&row, "", " |");

    for (struct str name = page_between(&names, "`", "`"); !str_is_null(name);
         name = page_between(&names, ", `", "`")) {
        *last = ARENA_NEW(arena, struct page_column);
        (*last)->name = arena_str(arena, name);
        (*last)->about = arena_str(arena, about);
        last = &(*last)->next;
    }
    if (line.len > 0 && line.ptr[0] != '|' && table->columns == NULL) {
        table->about = str_is_null(table->about)
                           ? arena_str(arena, line)
                           : arena_printf(arena, "%s\n%.*s", table->about.ptr,
                                          STR_ARG(line));
    }
    return last;
}

/* The column's meaning, from another table if its row only refers to that. */
static struct str page_meaning(const struct page_table *tables,
                               const struct page_column *column)
{
    struct str rest = column->about;
    struct str name = page_between(&rest, "as in `", "`");
    const struct page_table *table =
        str_is_null(name) || rest.len > 0 ? NULL : page_find(tables, name);

    for (const struct page_column *other = table == NULL ? NULL
                                                         : table->columns;
         other != NULL; other = other->next) {
        if (str_eq(other->name, column->name)) {
            return page_meaning(tables, other);
        }
    }
    return column->about;
}

const struct page_table *page_tables(struct arena *arena)
{
    struct str text = str_of(sql_texts[SQL_TEXT_PAGE]);
    struct page_table *first = NULL;
    struct page_table **next = &first;
    struct page_table *table = NULL;
    struct page_column **last = NULL;
    struct str line;

    while (page_line(&text, &line)) {
        struct str name = page_between(&line, "### `", "`");

        if (!str_is_null(name)) {
            table = *next = ARENA_NEW(arena, struct page_table);
            table->name = arena_str(arena, name);
            next = &table->next;
            last = &table->columns;
        } else if (line.len > 0 && line.ptr[0] == '#') {
            table = NULL;
        } else if (table != NULL) {
            last = page_take(table, line, last, arena);
        }
    }
    for (table = first; table != NULL; table = table->next) {
        for (struct page_column *at = table->columns; at != NULL;
             at = at->next) {
            at->about = page_meaning(first, at);
        }
    }
    return first;
}

const struct page_table *page_find(const struct page_table *tables,
                                   struct str name)
{
    while (tables != NULL &&
           (tables->name.len != name.len ||
            strncasecmp(tables->name.ptr, name.ptr, name.len) != 0)) {
        tables = tables->next;
    }
    return tables;
}
