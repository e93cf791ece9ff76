/* rewrite.c - the tokens of a query, and the text that is inserted between
 * them. */
#include "tools/sql/rewrite_private.h"

#include <sqlite3.h>

enum { REWRITE_DEPTH_MAX = 1000 };

struct token rewrite_token(const struct rewrite *r, size_t at)
{
    return r->tokens[MIN(at, r->count)].token;
}

bool rewrite_is(const struct rewrite *r, size_t at, const char *words)
{
    return token_is(rewrite_token(r, at), words);
}

const char *rewrite_string(const struct rewrite *r, const struct term *term)
{
    struct token token = rewrite_token(r, term->first);

    return term->first == term->last && token.kind == TOKEN_STRING
               ? token_value(token, r->arena).ptr
               : NULL;
}

bool rewrite_take(struct rewrite *r, const char *words)
{
    bool is_taken = rewrite_is(r, r->at, words);

    r->at += is_taken;
    return is_taken;
}

size_t rewrite_skip(const struct rewrite *r, size_t at)
{
    return (rewrite_is(r, at, "(") ? r->tokens[at].close : at) + 1;
}

void rewrite_wrap(struct rewrite *r, const struct term *term,
                  const char *before, const char *after)
{
    struct rewrite_token *first = &r->tokens[MIN(term->first, r->count)];
    struct rewrite_token *last = &r->tokens[MIN(term->last, r->count)];

    first->before = arena_printf(r->arena, " %s%s", before,
                                 first->before == NULL ? "" : first->before)
                        .ptr;
    last->after = arena_printf(r->arena, "%s%s",
                               last->after == NULL ? "" : last->after, after)
                      .ptr;
    r->is_changed = true;
}

void rewrite_replace(struct rewrite *r, size_t at, const char *text)
{
    r->tokens[MIN(at, r->count)].instead = text;
    r->is_changed = true;
}

int rewrite_evaluate(const struct rewrite *r, const char *expression,
                     int64_t *whole)
{
    const char *text = arena_printf(r->arena, "select %s", expression).ptr;
    sqlite3_stmt *query = NULL;
    int type = 0;

    if (sqlite3_prepare_v2(r->db, text, -1, &query, NULL) == SQLITE_OK &&
        sqlite3_step(query) == SQLITE_ROW) {
        type = sqlite3_column_type(query, 0);
    }
    if (type != 0 && whole != NULL) {
        *whole = sqlite3_column_int64(query, 0);
    }
    sqlite3_finalize(query);
    return type;
}

void rewrite_fail(struct rewrite *r, size_t at, const char *message)
{
    if (r->err == ERR_NONE) {
        r->err = why_set(&r->mistake->why, ERR_INVALID, "%s", message);
        r->mistake->at = (size_t)(rewrite_token(r, at).text.ptr - r->text);
    }
}

void rewrite_warn(struct rewrite *r, const char *message)
{
    r->warning = r->warning == NULL ? message : r->warning;
}

bool rewrite_enter(struct rewrite *r)
{
    if (r->depth == REWRITE_DEPTH_MAX) {
        rewrite_fail(r, r->at, "the query is nested too deeply");
        return false;
    }
    r->depth++;
    return true;
}

/* Splits the text into tokens, without the ";" around the query. */
static void rewrite_split(struct rewrite *r)
{
    struct str rest = str_of(r->text);
    size_t open = SIZE_MAX; /* the innermost "(" that is not closed yet */
    size_t count = 1;

    while (token_take(&rest).kind != TOKEN_END) {
        count++;
    }
    r->tokens = arena_array(r->arena, count, sizeof(r->tokens[0]));
    rest = str_of(r->text);
    for (;;) {
        struct rewrite_token *it = &r->tokens[r->count];

        it->token = token_take(&rest);
        if (it->token.kind == TOKEN_END) {
            break;
        }
        if (token_is(it->token, "(")) {
            it->close = open; /* a stack, until the ")" is found */
            open = r->count;
        } else if (token_is(it->token, ")") && open != SIZE_MAX) {
            size_t outer = r->tokens[open].close;

            r->tokens[open].close = r->count;
            open = outer;
        }
        r->has_collation |= token_is(it->token, "collate");
        r->has_switch |= r->count > 2 && it->token.kind == TOKEN_STRING &&
                         token_is(it[-1].token, "= == != <>") &&
                         it[-2].token.kind == TOKEN_STRING &&
                         !token_is(it[-3].token, "-> ->> ||");
        r->count +=
            it->token.kind != TOKEN_UNCLOSED && !token_is(it->token, ";");
    }
}

static char *rewrite_append(char *at, struct str text)
{
    return text.len == 0 ? at : mempcpy(at, text.ptr, text.len);
}

/* The text from `copied` to the end of the token before `end`, with the
 * insertions of the tokens from `first` on. */
static struct str rewrite_join(const struct rewrite *r, const char *copied,
                               size_t first, size_t end)
{
    struct str final = r->tokens[end - 1].token.text;
    size_t bytes = (size_t)(final.ptr + final.len - copied);
    char *text;
    char *at;

    for (size_t i = first; i < end; i++) {
        const struct rewrite_token *it = &r->tokens[i];

        bytes += str_of(it->alias).len + str_of(it->before).len +
                 str_of(it->instead).len + str_of(it->after).len;
    }
    at = text = arena_alloc(r->arena, bytes + 1);
    for (size_t i = first; i < end; i++) {
        struct str token = r->tokens[i].token.text;

        at = rewrite_append(at, str_sub(copied, (size_t)(token.ptr - copied)));
        at = rewrite_append(at, str_of(r->tokens[i].alias));
        at = rewrite_append(at, str_of(r->tokens[i].before));
        at = rewrite_append(at, r->tokens[i].instead == NULL
                                    ? token
                                    : str_of(r->tokens[i].instead));
        at = rewrite_append(at, str_of(r->tokens[i].after));
        copied = token.ptr + token.len;
    }
    return str_sub(text, (size_t)(at - text));
}

struct str rewrite_text(const struct rewrite *r, const struct term *term)
{
    return rewrite_join(r, r->tokens[term->first].token.text.ptr, term->first,
                        term->last + 1);
}

enum err rewrite_query(sqlite3_stmt *query, struct arena *arena,
                       struct rewritten *out, struct sql_mistake *mistake)
{
    struct rewrite r = {.db = sqlite3_db_handle(query),
                        .arena = arena,
                        .mistake = mistake,
                        .text =
                            arena_str(arena, str_of(sqlite3_sql(query))).ptr,
                        .earliest_ms = INT64_MIN};
    size_t count = (size_t)sqlite3_column_count(query);
    const struct term *column = NULL;

    if (sqlite3_bind_parameter_count(query) > 0) {
        r.warning = "a parameter such as ? or :name has no value here, so it "
                    "is NULL: write the value into the query";
    }
    rewrite_split(&r);
    while (rewrite_take(&r, "explain query plan")) {
    }
    if (rewrite_is(&r, r.at, "select with values")) {
        column = select_read(&r, r.count);
    }
    out->text = r.is_changed ? rewrite_join(&r, r.text, 0, r.count) : STR_NULL;
    out->warning = r.warning == NULL ? "" : r.warning;
    out->earliest_ms = r.earliest_ms;
    out->watch = r.watch;
    out->fields = r.fields;
    out->is_time = arena_array(arena, count, sizeof(out->is_time[0]));
    for (size_t i = 0; i < count && column != NULL; i++) {
        out->is_time[i] =
            column->type.is_column && !sqlite3_stmt_isexplain(query);
        column = column->next;
    }
    return r.err;
}
