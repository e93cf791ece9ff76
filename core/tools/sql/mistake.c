/* mistake.c - SQLite's errors for people who use this broker.
 *
 * SQLite tells names by its messages only ("no such column: x"). A message that
 * is not known here is passed on as it is. */
#include "tools/sql/mistake.h"

#include "base/args.h"
#include "metadata/model/feature_core.h"
#include "tools/sql/page.h"
#include "tools/sql/tokens.h"

#include <ctype.h>
#include <sqlite3.h>

/* What follows the begin of a message; null: it begins in another way. */
static struct str mistake_after(const char *message, const char *begin)
{
    size_t bytes = strlen(begin);

    return strncmp(message, begin, bytes) == 0 ? str_of(message + bytes)
                                               : STR_NULL;
}

/* "t.name" -> "name" */
static struct str mistake_last_name(struct str name)
{
    const char *dot = memrchr(name.ptr, '.', name.len);

    return dot == NULL
               ? name
               : str_sub(dot + 1, name.len - (size_t)(dot + 1 - name.ptr));
}

static bool mistake_is_word(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (c & 0x80) != 0;
}

/* Where the name stands in the text, as a word; SIZE_MAX: nowhere. */
static size_t mistake_find(struct str text, struct str name)
{
    for (size_t i = 0; i + name.len <= text.len; i++) {
        if (sqlite3_strnicmp(text.ptr + i, name.ptr, (int)name.len) == 0 &&
            (i == 0 || !mistake_is_word(text.ptr[i - 1])) &&
            (i + name.len == text.len ||
             !mistake_is_word(text.ptr[i + name.len]))) {
            return i;
        }
    }
    return SIZE_MAX;
}

static enum err mistake_table(struct str text, struct str name,
                              struct sql_mistake *mistake)
{
    struct args_guess guess = {.typed = mistake_last_name(name)};
    struct arena arena = {0};

    for (const struct page_table *table = page_tables(&arena); table != NULL;
         table = table->next) {
        args_guess(&guess, table->name, table->name);
    }
    mistake->at = mistake_find(text, name);
    if (str_is_null(guess.nearest)) {
        (void)why_set(&mistake->why, ERR_INVALID,
                      "there is no table \"%.*s\"; `tidemark sql .tables` "
                      "lists all",
                      STR_ARG(name));
    } else if (str_eq(guess.nearest, name)) {
        (void)why_set(
            &mistake->why, ERR_INVALID,
            "the table \"%.*s\" needs a higher feature level: " FEATURE_REMEDY,
            STR_ARG(name));
    } else {
        (void)why_set(&mistake->why, ERR_INVALID,
                      "there is no table \"%.*s\"; did you mean \"%.*s\"?",
                      STR_ARG(name), STR_ARG(guess.nearest));
    }
    arena_reset(&arena);
    return ERR_INVALID;
}

/* Suggests a column of the tables that the text names. */
static enum err mistake_column(struct str text, struct str name,
                               struct sql_mistake *mistake)
{
    struct args_guess guess = {.typed = mistake_last_name(name)};
    struct arena arena = {0};
    struct str table_name = STR_LIT("TABLE");

    if (mistake->at < text.len && text.ptr[mistake->at] == '"') {
        return why_set(&mistake->why, ERR_INVALID,
                       "there is no column \"%.*s\"; a text stands in single "
                       "quotes: '%.*s'",
                       STR_ARG(name), STR_ARG(name));
    }
    for (const struct page_table *table = page_tables(&arena); table != NULL;
         table = table->next) {
        if (mistake_find(text, table->name) == SIZE_MAX) {
            continue;
        }
        table_name = table->name;
        for (const struct page_column *column = table->columns; column != NULL;
             column = column->next) {
            args_guess(&guess, column->name, column->name);
        }
    }
    if (str_is_null(guess.nearest)) {
        (void)why_set(&mistake->why, ERR_INVALID,
                      "there is no column \"%.*s\"; `tidemark sql '.schema "
                      "%.*s'` lists all",
                      STR_ARG(name), STR_ARG(table_name));
    } else {
        (void)why_set(&mistake->why, ERR_INVALID,
                      "there is no column \"%.*s\"; did you mean \"%.*s\"?",
                      STR_ARG(name), STR_ARG(guess.nearest));
    }
    arena_reset(&arena);
    return ERR_INVALID;
}

/* Whether the mistake at this place is another database's way to write times.
 */
static bool mistake_is_foreign_time(struct str text, size_t at)
{
    struct str rest = text;
    struct token before = {0};
    struct token token;

    if (at >= text.len) {
        return false;
    }
    while ((token = token_take(&rest)).kind != TOKEN_END &&
           token.text.ptr < text.ptr + at) {
        before = token;
    }
    return token_is(token, "date_trunc date_part date_format date_add date_sub "
                           "dateadd datediff to_char to_date to_timestamp "
                           "from_unixtime unix_timestamp getdate") ||
           token_is(before, "interval") ||
           (token_is(before, "date timestamp") && token.kind == TOKEN_STRING);
}

/* A remedy for the word at this place, or NULL. */
static const char *mistake_word(struct str text, size_t at)
{
    struct str rest =
        at < text.len ? str_sub(text.ptr + at, text.len - at) : STR_LIT("");
    struct token token = token_take(&rest);

    if (token_is(token, "group") && !token_is(token_take(&rest), "by")) {
        return "\"group\" is a keyword, and the column is called group_id";
    }
    if (token_is(token, "median percentile percentile_cont percentile_disc")) {
        return "sort the rows and pick one, as in: select lag from lag order "
               "by lag limit 1 offset (select count(*) / 2 from lag)";
    }
    if (token.kind == TOKEN_WORD && token.text.ptr[0] == ':') {
        return "a parameter stands for one value, not for a name or a list";
    }
    if (token_is(token, "ilike")) {
        return "write like, which ignores the case of ASCII letters";
    }
    return token_is(token, "rlike regexp_like ~") ? "write value regexp 'a|b'"
                                                  : NULL;
}

static enum err mistake_by_message(sqlite3 *db, struct str text,
                                   struct sql_mistake *mistake)
{
    const char *message = sqlite3_errmsg(db);
    struct str table = mistake_after(message, "no such table: ");
    struct str column = mistake_after(message, "no such column: ");
    const char *remedy = mistake_word(text, mistake->at);

    if (!str_is_null(table)) {
        return mistake_table(text, table, mistake);
    }
    if (!str_is_null(column)) {
        return mistake_column(text, column, mistake);
    }
    if (mistake_is_foreign_time(text, mistake->at)) {
        return why_set(&mistake->why, ERR_INVALID,
                       "%s; write a time as ago('1h') or '2026-01-31 12:00', "
                       "and format it with date(at) or strftime('%%H:%%M', at)",
                       message);
    }
    if (remedy != NULL) {
        return why_set(&mistake->why, ERR_INVALID, "%s; %s", message, remedy);
    }
    if (strcmp(message, "incomplete input") == 0) {
        mistake->at = text.len;
        return why_set(&mistake->why, ERR_INVALID,
                       "the query ends before it is complete");
    }
    return why_set(&mistake->why, ERR_INVALID, "%s", message);
}

/* A remedy if the query is a command of another SQL program; null otherwise. */
static struct str mistake_command(struct str query, struct arena *arena)
{
    struct token first;
    struct token last;
    struct token next;

    do {
        first = token_take(&query);
    } while (token_is(first, "; \\"));
    last = first;
    while ((next = token_take(&query)).kind != TOKEN_END &&
           !token_is(next, ";")) {
        last = next;
    }
    if (token_is(first, "exit quit q")) {
        return STR_LIT(".quit or Ctrl-D leaves the prompt");
    }
    if (token_is(first, "help h ?")) {
        return STR_LIT(".help lists the commands");
    }
    if (token_is(first, ".")) {
        return STR_LIT(
            "pass such a command alone, as in `tidemark sql .tables`");
    }
    if (!token_is(first, "show describe desc d dt tables")) {
        return STR_NULL;
    }
    return page_find(page_tables(arena), token_value(last, arena)) == NULL
               ? STR_LIT(".tables lists the tables, and .schema TABLE explains "
                         "the columns of a table")
               : arena_printf(arena,
                              ".schema %s explains the columns of this "
                              "table, and select * from %s shows its rows",
                              token_value(last, arena).ptr,
                              token_value(last, arena).ptr);
}

static enum err mistake_in_query(sqlite3 *db, struct str text, size_t at,
                                 struct sql_mistake *mistake)
{
    struct arena arena = {0};
    struct str remedy =
        mistake_command(str_sub(text.ptr + at, text.len - at), &arena);
    enum err err = str_is_null(remedy)
                       ? mistake_by_message(db, text, mistake)
                       : why_set(&mistake->why, ERR_INVALID,
                                 "this is not a query; %s", remedy.ptr);

    arena_reset(&arena);
    return err;
}

enum err mistake_explain(sqlite3 *db, struct str text, size_t at,
                         const char *denied, struct sql_mistake *mistake)
{
    int rc = sqlite3_errcode(db) & 0xff;
    int offset = sqlite3_error_offset(db);

    mistake->at = offset < 0 ? SIZE_MAX : at + (size_t)offset;
    if (denied[0] != '\0') {
        mistake->at = SIZE_MAX;
        return why_set(&mistake->why, ERR_DENIED,
                       "a query only reads: it cannot %s", denied);
    }
    switch (rc) {
    case SQLITE_INTERRUPT:
        return why_set(&mistake->why, ERR_CANCELLED, "the query was ended");
    case SQLITE_NOMEM:
        return why_set(&mistake->why, ERR_TOO_LARGE, MISTAKE_MEMORY);
    case SQLITE_TOOBIG:
        return why_set(&mistake->why, ERR_TOO_LARGE,
                       "a value is larger than a quarter of the memory that "
                       "the query may use" MISTAKE_MEMORY_REMEDY);
    case SQLITE_AUTH: /* these two come from records.c */
    case SQLITE_PROTOCOL:
        return why_set(&mistake->why, rc == SQLITE_AUTH ? ERR_DENIED : ERR_DISK,
                       "%s", sqlite3_errmsg(db));
    case SQLITE_ERROR:
    case SQLITE_RANGE:
    case SQLITE_MISMATCH:
        return mistake_in_query(db, text, at, mistake);
    default:
        return why_set(&mistake->why, ERR_DISK, "could not read the tables: %s",
                       sqlite3_errmsg(db));
    }
}

static bool mistake_is_in_topic(char c)
{
    return mistake_is_word(c) || c == '.' || c == '-';
}

/* The name after FROM or JOIN that includes this place; null: there is none.
 * Without quotes, "web-orders" is a syntax error and not an unknown table. */
static struct str mistake_name_at(struct str text, size_t at)
{
    struct str rest = text;
    struct token before = {0};
    struct token token;

    while ((token = token_take(&rest)).kind != TOKEN_END) {
        size_t begin = (size_t)(token.text.ptr - text.ptr);
        size_t end = begin;

        while (token_is(before, "from join") && end < text.len &&
               mistake_is_in_topic(text.ptr[end])) {
            end++;
        }
        if (begin <= at && at < end) {
            return str_sub(text.ptr + begin, end - begin);
        }
        before = token;
    }
    return STR_NULL;
}

void mistake_explain_topic(sqlite3 *db, struct partition_live *partitions,
                           struct str text, struct sql_mistake *mistake)
{
    struct str name = mistake_after(sqlite3_errmsg(db), "no such table: ");
    struct partition_range log;
    struct why ignored;

    name = str_is_null(name) ? mistake_name_at(text, mistake->at) : name;
    if (str_is_null(name) ||
        partition_live_range(partitions, name, 0, &log, &ignored)) {
        return;
    }
    (void)why_set(&mistake->why, ERR_INVALID,
                  "\"%.*s\" is a %s, not a table; write: from records where "
                  "topic = '%.*s'",
                  STR_ARG(name), str_is_null(log.view_of) ? "topic" : "view",
                  STR_ARG(name));
}
