/* rewrite_select.c - reads SELECT, VALUES and WITH, and resolves the names of
 * columns as SQLite does. */
#include "tools/sql/rewrite_private.h"

#include "tools/sql/mistake.h"

#include <ctype.h>
#include <sqlite3.h>

/* A table of a WITH clause. It is read at its first use: it may name tables
 * that follow it, and SQLite has not checked one that is never used. */
struct common_table {
    struct str name;
    size_t names; /* the "(" of its column names; 0: it has none */
    size_t body;  /* the "(" of its query */
    bool is_read;
    struct term *columns;
    struct common_table *next;
};

/* The names of one SELECT, or of one WITH clause. */
struct scope {
    struct term *columns; /* of the tables after FROM */
    struct term *results; /* WHERE and later clauses may use their aliases */
    struct common_table *tables;
    struct scope *outer;
};

static const char select_compounds[] = "union intersect except";

static struct term *select_query(struct rewrite *r, size_t end,
                                 struct common_table *table);

static bool select_is_named(struct str a, struct str b)
{
    return !str_is_null(a) && !str_is_null(b) &&
           sqlite3_stricmp(a.ptr, b.ptr) == 0;
}

static struct str select_name(const struct rewrite *r, size_t at)
{
    return token_value(rewrite_token(r, at), r->arena);
}

static struct term *select_column(struct term *columns, struct str table,
                                  struct str name)
{
    while (columns != NULL &&
           (!select_is_named(columns->name, name) ||
            (!str_is_null(table) && !select_is_named(columns->table, table)))) {
        columns = columns->next;
    }
    return columns;
}

struct type select_find(const struct rewrite *r, struct str table,
                        struct str name)
{
    for (const struct scope *at = r->scope; at != NULL; at = at->outer) {
        const struct term *found = select_column(at->columns, table, name);

        if (found == NULL && str_is_null(table)) {
            found = select_column(at->results, table, name);
        }
        if (found != NULL) {
            return found->type;
        }
    }
    /* The alias of a join in parentheses is not recorded. */
    return str_is_null(table) ? (struct type){0}
                              : select_find(r, STR_NULL, name);
}

enum records_column select_find_record(const struct rewrite *r,
                                       struct str table, struct str name)
{
    const struct term *found = select_column(r->scope->columns, table, name);

    return found == NULL ? 0 : found->record;
}

const struct term *select_find_alias(const struct rewrite *r, struct str name)
{
    const struct term *found =
        r->scope == NULL || select_column(r->scope->columns, STR_NULL, name)
            ? NULL
            : select_column(r->scope->results, STR_NULL, name);

    return found == NULL ? NULL : found->expression;
}

bool select_has_result(const struct rewrite *r, struct str name)
{
    return select_column(r->scope->results, STR_NULL, name) != NULL;
}

/* Appends a column at *last; gives the place for the next one. */
static struct term **select_add(struct rewrite *r, struct term **last,
                                struct str name, struct type type)
{
    *last = ARENA_NEW(r->arena, struct term);
    (*last)->name = name;
    (*last)->type = type;
    return &(*last)->next;
}

/* The first token from `at` on that is one of the words and is not inside
 * parentheses; `end` if there is none. */
static size_t select_seek(const struct rewrite *r, size_t at, size_t end,
                          const char *words)
{
    for (; at < end; at = rewrite_skip(r, at)) {
        /* IS DISTINCT FROM is an operator, and WINDOW may be a name. */
        bool is_other =
            (rewrite_is(r, at, "from") && rewrite_is(r, at - 1, "distinct")) ||
            (rewrite_is(r, at, "window") &&
             !(rewrite_is(r, at + 2, "as") && rewrite_is(r, at + 3, "(")));

        if (!is_other && rewrite_is(r, at, words)) {
            return at;
        }
    }
    return end;
}

/* ---- tables ---- */

static struct term *select_stored(struct rewrite *r, struct str schema,
                                  struct str name)
{
    char *text = str_is_null(schema)
                     ? sqlite3_mprintf("select * from \"%w\"", name.ptr)
                     : sqlite3_mprintf("select * from \"%w\".\"%w\"",
                                       schema.ptr, name.ptr);
    sqlite3_stmt *all = NULL;
    struct term *columns = NULL;
    struct term **last = &columns;
    char *table = arena_alloc(r->arena, name.len + 1);

    for (size_t i = 0; i <= name.len; i++) {
        table[i] = (char)tolower((unsigned char)name.ptr[i]);
    }
    if (text == NULL ||
        sqlite3_prepare_v2(r->db, text, -1, &all, NULL) == SQLITE_NOMEM) {
        rewrite_fail(r, r->at, "out of memory" MISTAKE_MEMORY_REMEDY);
    }
    for (int i = 0; i < sqlite3_column_count(all); i++) {
        struct str column =
            arena_str(r->arena, str_of(sqlite3_column_name(all, i)));

        last = select_add(
            r, last, column,
            type_of_column(table, column.ptr, sqlite3_column_decltype(all, i)));
    }
    sqlite3_finalize(all);
    sqlite3_free(text);
    return columns;
}

/* Marks the columns of `records` that may have JSON, and adds the hidden texts.
 */
static struct term *select_records(struct rewrite *r, struct term *columns)
{
    struct term **last = &columns;

    for (int i = 0; *last != NULL; last = &(*last)->next, i++) {
        (*last)->record = (enum records_column)(i >= RECORDS_KEY ? i : 0);
    }
    (void)select_add(r, last, STR_LIT("decoded"), (struct type){.field = ""});
    (*last)->record = RECORDS_DECODED;
    (*last)->is_hidden = true;
    last = &(*last)->next;
    (void)select_add(r, last, STR_LIT("decoded_key"),
                     (struct type){.field = TYPE_WATCH_KEY});
    (*last)->record = RECORDS_DECODED_KEY;
    (*last)->is_hidden = true;
    last = &(*last)->next;
    (void)select_add(r, last, STR_LIT("codec"),
                     type_of_column("records", "codec", "text"));
    (*last)->is_hidden = true;
    r->watch.tables_count++;
    return columns;
}

/* A copy of the table's columns. scope: that of its WITH clause. */
static struct term *select_common(struct rewrite *r, struct scope *scope,
                                  struct common_table *table)
{
    struct term *columns = NULL;
    struct term **last = &columns;
    size_t name = table->names + 1;

    if (!table->is_read) {
        struct scope *inner = r->scope;
        size_t at = r->at;

        table->is_read = true;
        r->scope = scope;
        r->at = table->body + 1;
        (void)select_query(r, r->tokens[table->body].close, table);
        r->scope = inner;
        r->at = at;
    }
    for (const struct term *at = table->columns; at != NULL; at = at->next) {
        struct type type = at->type;

        type.is_column &= table->names == 0; /* as for an alias */
        last = select_add(
            r, last, table->names == 0 ? at->name : select_name(r, name), type);
        name += 2;
    }
    return columns;
}

struct term *select_table(struct rewrite *r)
{
    struct str schema = STR_NULL;
    struct str name = select_name(r, r->at++);

    if (rewrite_take(r, ".")) {
        schema = name;
        name = select_name(r, r->at++);
    }
    for (struct scope *scope = r->scope; scope != NULL && str_is_null(schema);
         scope = scope->outer) {
        for (struct common_table *at = scope->tables; at; at = at->next) {
            if (select_is_named(at->name, name)) {
                return select_common(r, scope, at);
            }
        }
    }
    return select_is_named(name, STR_LIT("records"))
               ? select_records(r, select_stored(r, schema, name))
               : select_stored(r, schema, name);
}

/* Reads the alias of a table or of a result, if one follows before `end`. */
static struct str select_alias(struct rewrite *r, size_t end)
{
    if (r->at >= end ||
        (!rewrite_take(r, "as") &&
         rewrite_is(r, r->at,
                    ", on using natural left right full inner cross join "
                    "indexed not"))) {
        return STR_NULL;
    }
    return select_name(r, r->at++);
}

/* ---- FROM ---- */

/* Expressions of a FROM clause. They are read when all names are known. */
struct deferred {
    size_t first;
    size_t end;
    struct term *each; /* for the arguments of json_each(): its `value` */
    struct deferred *next;
};

static void select_defer(struct rewrite *r, struct deferred **list,
                         size_t first, size_t end)
{
    struct deferred *it = ARENA_NEW(r->arena, struct deferred);

    *it = (struct deferred){first, end, NULL, *list};
    *list = it;
}

static struct term *select_joins(struct rewrite *r, size_t end,
                                 struct deferred **later);

/* Reads a table, a subquery or a join in parentheses, with its alias. */
static struct term *select_source(struct rewrite *r, size_t end,
                                  struct deferred **later)
{
    size_t after = rewrite_skip(r, r->at);
    struct str name = STR_NULL;
    struct term *columns;
    struct str alias;

    if (rewrite_take(r, "(")) {
        columns = rewrite_is(r, r->at, "select with values")
                      ? select_read(r, after - 1)
                      : select_joins(r, after - 1, later);
        /* SQLite makes a subquery of such a join, without hidden columns. */
        for (struct term *at = columns; at != NULL; at = at->next) {
            at->record = 0;
        }
        r->at = after;
    } else {
        columns = select_table(r);
        name = select_name(r, r->at - 1);
        if (rewrite_is(r, r->at, "(")) {
            select_defer(r, later, r->at, rewrite_skip(r, r->at));
            if (select_is_named(name, STR_LIT("json_each"))) {
                (*later)->each =
                    select_column(columns, STR_NULL, STR_LIT("value"));
            }
            r->at = rewrite_skip(r, r->at);
        }
    }
    alias = select_alias(r, end);
    name = str_is_null(alias) ? name : alias;
    for (struct term *at = columns; at != NULL && !str_is_null(name);
         at = at->next) {
        at->table = name;
    }
    return columns;
}

/* Joins a column of the right table with the left column of its name. */
static void select_merge(struct rewrite *r, size_t at, struct term *left,
                         struct term *right)
{
    left = right == NULL ? NULL : select_column(left, STR_NULL, right->name);
    if (left != NULL) {
        right->is_merged = true;
        left->record = 0; /* the name may now mean either column */
        type_require_alike(r, at, left->type, right->type);
    }
}

/* Reads the tables up to the token `end`, and gives all their columns. */
static struct term *select_joins(struct rewrite *r, size_t end,
                                 struct deferred **later)
{
    struct term *columns = NULL;
    struct term **last = &columns;
    bool is_natural = false;

    if (!rewrite_enter(r)) {
        return NULL;
    }
    while (r->at < end) {
        size_t first = r->at;
        struct term *added = select_source(r, end, later);
        size_t next = select_seek(r, r->at, end, ", join");
        size_t how = select_seek(r, r->at, next, "on using");

        for (struct term *at = added; at != NULL && is_natural; at = at->next) {
            select_merge(r, first, columns, at->is_hidden ? NULL : at);
        }
        if (how < next && rewrite_is(r, how, "on")) {
            select_defer(r, later, how + 1, next);
        } else if (how < next) {
            for (size_t i = how + 2; i < rewrite_skip(r, how + 1); i += 2) {
                select_merge(r, i, columns,
                             select_column(added, STR_NULL, select_name(r, i)));
            }
        }
        for (*last = added; *last != NULL;) {
            last = &(*last)->next;
        }
        is_natural = select_seek(r, r->at, next, "natural") < next;
        r->at = next + 1;
    }
    r->depth--;
    return columns;
}

/* Reads the arguments of each json_each() early, from left to right, because
 * the type of its column `value` depends on them. */
static void select_read_each(struct rewrite *r, struct deferred *list)
{
    if (list == NULL) {
        return;
    }
    select_read_each(r, list->next);
    if (list->each != NULL) {
        r->at = list->first + 1;
        list->each->type.field =
            field_of_each(r, expr_read_all(r, list->end - 1));
        list->first = list->end;
    }
}

/* ---- results ---- */

/* Appends the columns of `*`, or of `table.*`. */
static struct term **select_star(struct rewrite *r, struct term **last,
                                 struct str table)
{
    for (const struct term *at = r->scope->columns; at != NULL; at = at->next) {
        if (!at->is_hidden &&
            (str_is_null(table) ? !at->is_merged
                                : select_is_named(at->table, table))) {
            last = select_add(r, last, at->name, at->type);
        }
    }
    return last;
}

/* Keeps the name of a subquery's column if its expression changes. */
static void select_keep_name(struct rewrite *r, size_t end, struct str name)
{
    char *alias = sqlite3_mprintf(" as \"%w\" ", name.ptr);

    if (alias == NULL) {
        rewrite_fail(r, r->at, "out of memory" MISTAKE_MEMORY_REMEDY);
        return;
    }
    r->tokens[end].alias = arena_str(r->arena, str_of(alias)).ptr;
    sqlite3_free(alias);
}

/* Appends the result that ends before the token `end`. */
static struct term **select_result(struct rewrite *r, struct term **last,
                                   size_t end)
{
    struct term *term = expr_read(r);
    struct str name = select_alias(r, end);
    struct str first = rewrite_token(r, term->first).text;
    struct str final = rewrite_token(r, term->last).text;
    struct term **next;

    if (!str_is_null(name)) {
        /* An alias such as `at as n` or `max(at) as ms` asks for the number. */
        term->type.is_column &=
            str_is_null(term->name) && sqlite3_strlike("%ms", name.ptr, 0) != 0;
    } else if (!str_is_null(term->name)) {
        name = term->name;
    } else {
        name = arena_str(
            r->arena,
            str_sub(first.ptr, (size_t)(final.ptr + final.len - first.ptr)));
        if (r->depth > 1 && term->first != term->last) {
            select_keep_name(r, end, name);
        }
    }
    next = select_add(r, last, name, term->type);
    (*last)->expression = term;
    return next;
}

static struct term *select_results(struct rewrite *r, size_t end)
{
    struct term *results = NULL;
    struct term **last = &results;

    (void)rewrite_take(r, "distinct all");
    while (r->at < end) {
        size_t next = select_seek(r, r->at, end, ",");

        if (rewrite_is(r, next - 1, "*")) {
            last = select_star(
                r, last, next - 1 == r->at ? STR_NULL : select_name(r, r->at));
        } else {
            last = select_result(r, last, next);
        }
        r->at = next + 1;
    }
    return results;
}

/* ---- queries ---- */

/* Reads from after SELECT up to the token `end`. */
static struct term *select_core(struct rewrite *r, size_t end)
{
    struct scope scope = {.outer = r->scope};
    struct deferred *later = NULL;
    size_t results = r->at;
    size_t rest =
        select_seek(r, results, end, "where group having window order limit");
    size_t from = select_seek(r, results, rest, "from");
    size_t group = select_seek(r, rest, end, "group");

    r->at = from + 1;
    scope.columns = select_joins(r, rest, &later);
    r->scope = &scope;
    r->last_record = 0;
    select_read_each(r, later);
    r->at = results;
    scope.results = select_results(r, from);
    select_defer(r, &later, rest, end);
    for (; later != NULL; later = later->next) {
        r->at = later->first;
        (void)expr_read_all(r, later->end);
    }
    if (group < end && select_seek(r, from, rest, ", join") == rest &&
        select_find_record(r, STR_NULL, STR_LIT("value")) != 0) {
        json_rewrite_count(r, results, rest, group, end);
    }
    r->scope = scope.outer;
    return scope.results;
}

/* Adds the rows of another part of a compound query to the columns. */
static void select_unite(struct term *columns, const struct term *other)
{
    for (; columns != NULL && other != NULL; columns = columns->next) {
        columns->type = type_either(columns->type, other->type);
        other = other->next;
    }
}

/* Reads from after VALUES up to the token `end`. */
static struct term *select_values(struct rewrite *r, size_t end)
{
    const struct term *rows = expr_read_all(r, end);
    struct term *columns = NULL;
    struct term **last = &columns;
    int number = 0;

    for (const struct term *at = rows == NULL ? NULL : rows->items; at != NULL;
         at = at->next) {
        last = select_add(r, last, arena_printf(r->arena, "column%d", ++number),
                          at->type);
    }
    for (; rows != NULL; rows = rows->next) {
        select_unite(columns, rows->items);
    }
    return columns;
}

/* Notes the tables of a WITH clause, and moves past it. */
static void select_with(struct rewrite *r, struct scope *scope, size_t end)
{
    (void)rewrite_take(r, "recursive");
    do {
        struct common_table *table = ARENA_NEW(r->arena, struct common_table);

        table->name = select_name(r, r->at++);
        table->names = rewrite_is(r, r->at, "(") ? r->at : 0;
        table->body = select_seek(r, rewrite_skip(r, r->at), end, "(");
        table->next = scope->tables;
        scope->tables = table;
        r->at = rewrite_skip(r, table->body);
    } while (rewrite_take(r, ","));
}

/* Notes the results that ORDER BY refers to by their names or positions. */
static void select_order(struct rewrite *r, const struct term *columns,
                         size_t first, size_t end)
{
    end = select_seek(r, first, end, "limit");
    for (size_t at = select_seek(r, first, end, "order") + 2; at < end;
         at = select_seek(r, at, end, ",") + 1) {
        struct str name = select_name(r, at);
        int64_t position;

        if (at + 1 < end &&
            !rewrite_is(r, at + 1, ", asc desc nulls collate")) {
            continue;
        }
        if (!str_to_i64(name, &position) || position < 0) {
            position = 0;
        }
        for (const struct term *it = columns; it != NULL; it = it->next) {
            if (--position == 0 || select_is_named(it->name, name)) {
                field_order(r, it);
                doubt_order(r, &(struct term){.first = at, .last = at},
                            it->type);
                break;
            }
        }
    }
}

/* Whether the query is compound, and its ORDER BY has an expression. */
static bool select_is_matching(const struct rewrite *r, size_t end)
{
    size_t compound = select_seek(r, r->at, end, select_compounds);
    size_t order = select_seek(r, compound, end, "order");
    size_t limit = select_seek(r, order, end, "limit");

    for (size_t at = order + 2; at < limit;
         at = select_seek(r, at, limit, ",") + 1) {
        if (at + 1 < limit &&
            !rewrite_is(r, at + 1, ", asc desc nulls collate")) {
            return true;
        }
    }
    return false;
}

/* table: the common table that this query defines, or NULL. It gets the columns
 * after the first SELECT, because the later ones may be recursive. */
static struct term *select_query(struct rewrite *r, size_t end,
                                 struct common_table *table)
{
    struct scope scope = {.outer = r->scope};
    struct term *columns = NULL;
    size_t first = r->at;
    size_t compound = end;
    bool is_matching = select_is_matching(r, end);

    if (!rewrite_enter(r)) {
        return NULL;
    }
    r->matching_count += is_matching;
    r->scope = &scope;
    if (rewrite_take(r, "with")) {
        select_with(r, &scope, end);
    }
    while (r->at < end) {
        size_t next = select_seek(r, r->at, end, select_compounds);
        struct term *part = rewrite_is(r, r->at++, "values")
                                ? select_values(r, next)
                                : select_core(r, next);

        if (compound < end && !rewrite_is(r, compound, "union")) {
            for (const struct term *a = columns, *b = part;
                 a != NULL && b != NULL; a = a->next, b = b->next) {
                type_require_alike(r, compound, a->type, b->type);
            }
        }
        select_unite(columns, part);
        columns = columns == NULL ? part : columns;
        if (table != NULL) {
            table->columns = columns;
        }
        compound = next;
        r->at = next + 1 + rewrite_is(r, next + 1, "all");
    }
    select_order(r, columns, first, end);
    r->matching_count -= is_matching;
    r->scope = scope.outer;
    r->depth--;
    return columns;
}

struct term *select_read(struct rewrite *r, size_t end)
{
    return select_query(r, end, NULL);
}
