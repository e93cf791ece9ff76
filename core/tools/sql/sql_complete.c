/* sql_complete.c - words for a place of a query. */
#include "tools/sql/sql_complete.h"

#include <ctype.h>
#include <strings.h>

/* Behind the dot. */
static const char *const complete_commands[] = {"help", "quit", "schema",
                                                "tables"};

/* Those that queries of people have. */
static const char *const complete_keywords[] = {
    "ago('",  "and",   "as",     "asc",       "avg(",       "between",
    "by",     "case",  "count(", "datetime(", "desc",       "distinct",
    "else",   "end",   "except", "exists",    "from",       "group",
    "having", "in",    "is",     "join",      "json_each(", "left",
    "like",   "limit", "max(",   "min(",      "not",        "now()",
    "null",   "on",    "or",     "order",     "select",     "sum(",
    "then",   "union", "using",  "when",      "where",      "with",
};

/* Keeps the words in order. */
static void complete_offer(struct sql_word **first, struct str word,
                           struct str typed, struct arena *arena)
{
    struct sql_word *added;
    int order = 1;

    if (word.len < typed.len ||
        strncasecmp(word.ptr, typed.ptr, typed.len) != 0) {
        return;
    }
    while (*first != NULL && (order = str_cmp((*first)->text, word)) < 0) {
        first = &(*first)->next;
    }
    if (*first != NULL && order == 0) {
        return;
    }
    added = ARENA_NEW(arena, struct sql_word);
    *added = (struct sql_word){arena_str(arena, word), *first};
    *first = added;
}

static bool complete_is_word(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

/* Takes the next word; null: there is none. */
static struct str complete_word(struct str *text)
{
    size_t begin = 0;
    size_t end;
    struct str word;

    while (begin < text->len && !complete_is_word(text->ptr[begin])) {
        begin++;
    }
    for (end = begin; end < text->len && complete_is_word(text->ptr[end]);) {
        end++;
    }
    word = begin == end ? STR_NULL : str_sub(text->ptr + begin, end - begin);
    *text = str_sub(text->ptr + end, text->len - end);
    return word;
}

static bool complete_is(struct str word, const char *text)
{
    return word.len == strlen(text) &&
           strncasecmp(word.ptr, text, word.len) == 0;
}

/* Whether a table stands at the end of the text. */
static bool complete_wants_table(struct str before)
{
    struct str last = STR_NULL;

    for (struct str word; !str_is_null(word = complete_word(&before));) {
        last = word;
    }
    return complete_is(last, "from") || complete_is(last, "join") ||
           complete_is(last, "schema");
}

static void complete_columns(struct sql_word **first,
                             const struct page_table *table, struct str typed,
                             struct arena *arena)
{
    for (const struct page_column *column = table->columns; column != NULL;
         column = column->next) {
        complete_offer(first, column->name, typed, arena);
    }
}

/* Offers the columns of the tables that the line names; false: it names none.
 */
static bool complete_named(struct sql_word **first,
                           const struct page_table *tables, struct str line,
                           struct str typed, struct arena *arena)
{
    bool is_named = false;

    for (struct str word; !str_is_null(word = complete_word(&line));) {
        if (complete_is(word, "from") || complete_is(word, "join")) {
            const struct page_table *table =
                page_find(tables, complete_word(&line));

            if (table != NULL) {
                complete_columns(first, table, typed, arena);
                is_named = true;
            }
        }
    }
    return is_named;
}

struct sql_word *sql_complete(const struct page_table *tables, struct str line,
                              struct str before, struct str typed,
                              struct arena *arena)
{
    bool is_member = before.len > 0 && before.ptr[before.len - 1] == '.';
    struct sql_word *first = NULL;

    if (is_member && strspn(before.ptr, " .") >= before.len) {
        for (size_t i = 0; i < ARRAY_COUNT(complete_commands); i++) {
            complete_offer(&first, str_of(complete_commands[i]), typed, arena);
        }
        return first;
    }
    if (complete_wants_table(before)) {
        for (; tables != NULL; tables = tables->next) {
            complete_offer(&first, tables->name, typed, arena);
        }
        return first;
    }
    if (!complete_named(&first, tables, line, typed, arena)) {
        for (; tables != NULL; tables = tables->next) {
            complete_columns(&first, tables, typed, arena);
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(complete_keywords) && !is_member; i++) {
        complete_offer(&first, str_of(complete_keywords[i]), typed, arena);
    }
    return first;
}
