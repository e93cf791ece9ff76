/* rewrite_fields.c - follows the fields of records.decoded through a query, and
 * finds out how it uses them. A field that is read in the same expression gets
 * a converted column. For the others, type_watch.h warns. */
#include "tools/sql/rewrite_private.h"

#include "base/decimal.h"

#include <sqlite3.h>

enum { FIELD_PATH_BYTES_MAX = 256 };

const char *field_below(struct rewrite *r, const char *parent,
                        const struct term *step)
{
    struct token token = rewrite_token(r, step->last);
    const char *text;
    char *path;
    char *at;

    if (parent == NULL || step->first != step->last ||
        (token.kind != TOKEN_STRING && token.kind != TOKEN_NUMBER) ||
        strlen(parent) + token.text.len > FIELD_PATH_BYTES_MAX) {
        return NULL;
    }
    text = token.kind == TOKEN_NUMBER ? "*" : token_value(token, r->arena).ptr;
    path = arena_alloc(r->arena, strlen(parent) + strlen(text) + sizeof("."));
    at = stpcpy(path, parent);
    if (*text == '$') {
        text++;
    } else if (*text != '[') {
        *at++ = '.';
    }
    for (; *text != '\0'; text++) {
        if (*text == '[' && strchr(text, ']') != NULL) {
            at = stpcpy(at, ".*");
            text = strchr(text, ']');
        } else if (*text != '"') {
            *at++ = *text;
        }
    }
    return path;
}

const char *field_of_call(struct rewrite *r, struct token function,
                          const struct term *arguments)
{
    const char *path = NULL;

    if (arguments == NULL) {
        return NULL;
    }
    if (token_is(function, "json_extract") && arguments->next != NULL) {
        return field_below(r, arguments->type.field, arguments->next);
    }
    if (!token_is(function, "min max nullif coalesce ifnull iif lag lead "
                            "first_value last_value nth_value")) {
        return NULL;
    }
    for (const struct term *at = token_is(function, "iif") ? arguments->next
                                                           : arguments;
         at != NULL; at = at->next) {
        path = path == NULL ? at->type.field : path;
        if (token_is(function, "min max")) {
            field_order(r, at);
        }
    }
    return path;
}

const char *field_of_each(struct rewrite *r, const struct term *arguments)
{
    const char *path = arguments == NULL ? NULL : arguments->type.field;

    if (path != NULL && arguments->next != NULL) {
        path = field_below(r, path, arguments->next);
    }
    return path == NULL ? NULL : arena_printf(r->arena, "%s.*", path).ptr;
}

const struct term *field_choices(struct token function,
                                 const struct term *arguments)
{
    if (arguments != NULL && token_is(function, "iif")) {
        return arguments->next;
    }
    return token_is(function, "min max nullif coalesce ifnull lower upper trim")
               ? arguments
               : NULL;
}

/* The expression as the user wrote it. The column of a query has no tokens. */
static struct str field_source(const struct rewrite *r, const struct term *term)
{
    struct str first = rewrite_token(r, term->first).text;
    struct str last = rewrite_token(r, term->last).text;

    return term->last == 0
               ? term->name
               : str_sub(first.ptr, (size_t)(last.ptr + last.len - first.ptr));
}

/* how: has the use, and says whether conversion is allowed. */
// NOLINTNEXTLINE(misc-no-recursion): REWRITE_DEPTH_MAX bounds it
static bool field_note(struct rewrite *r, const struct term *term,
                       struct watched_field how)
{
    bool is_converted = false;

    /* Another unit would change the outcome of that comparison. */
    how.is_converted &= !term->compares_choices || how.use == FIELD_VALUE;
    for (const struct term *at = term->choices; at != NULL; at = at->next) {
        is_converted |= field_note(r, at, how);
    }
    if (term->choices != NULL) {
        return is_converted;
    }
    how.is_converted =
        how.is_converted && json_rewrite_use(r, term->site, how.use);
    how.path = term->type.field;
    how.expression = field_source(r, term);
    if (how.path != NULL || how.is_converted) {
        type_watch_add(&r->watch, how);
    }
    return how.is_converted;
}

bool field_use(struct rewrite *r, const struct term *term, enum field_use use)
{
    return field_note(
        r, term,
        (struct watched_field){.use = use, .is_converted = use >= FIELD_VALUE});
}

bool field_meet(struct rewrite *r, const struct term *term, struct type other)
{
    /* With another unit, the query has converted the time itself. */
    bool is_ms = other.kind == TYPE_STAMP ||
                 (other.kind == TYPE_TIME && other.unit_ms == 1);
    bool is_seconds = other.kind == TYPE_TIME && other.unit_ms == 1000;

    return field_use(r, term,
                     is_ms        ? FIELD_MS
                     : is_seconds ? FIELD_SECONDS
                                  : FIELD_VALUE);
}

void field_pass(struct rewrite *r, struct token function,
                const struct term *arguments)
{
    if (arguments != NULL &&
        token_is(function, "sum total avg abs round floor ceil ceiling trunc "
                           "length iif")) {
        (void)field_use(r, arguments, FIELD_VALUE);
    }
}

void field_match(struct rewrite *r, const struct term *term,
                 const struct term *pattern)
{
    const char *text = rewrite_string(r, pattern);

    /* Other patterns may be written for the JSON of a wrapper. */
    if (text != NULL && strpbrk(text, "\"{}:") == NULL) {
        (void)field_use(r, term, FIELD_VALUE);
    }
}

void field_order(struct rewrite *r, const struct term *term)
{
    type_watch_add(&r->watch, (struct watched_field){.path = term->type.field});
    (void)field_use(r, term->expression == NULL ? term : term->expression,
                    FIELD_ORDER);
}

static void field_compare_decimal(struct rewrite *r, const struct term *term,
                                  const struct term *other, bool is_ordered)
{
    const char *text = rewrite_string(r, other);
    struct watched_field field = {.path = term->type.field};

    if (field.path == NULL || other->type.converts_text) {
        return;
    }
    if (is_ordered || other->type.kind == TYPE_NUMBER) {
        type_watch_add(&r->watch, field);
    } else if (text != NULL && decimal_is_valid(str_of(text))) {
        field.equal_to = str_of(text);
        type_watch_add(&r->watch, field);
    }
}

/* For a comparison with a date or a time of day as text. */
static void field_compare_text(struct rewrite *r, const struct term *term,
                               const struct term *other, enum field_use use)
{
    /* SQLite may look a column up by a hash, which ignores the collation. */
    struct watched_field how = {.use = use,
                                .is_converted = !r->has_collation &&
                                                str_is_null(other->name)};
    const char *after = r->tokens[term->last].after;

    if (field_note(r, term, how) &&
        (after == NULL || strstr(after, "field_time") == NULL)) {
        rewrite_wrap(r, term, "((", ") collate field_time)");
    }
}

/* For a test of equality with a value that may be an object too. */
static void field_equal(struct rewrite *r, const struct term *term,
                        struct type other)
{
    (void)field_note(
        r, term,
        (struct watched_field){.use = FIELD_EQUAL, .peer = other.field});
}

void field_compare(struct rewrite *r, const struct term *term,
                   const struct term *other, bool is_ordered)
{
    const char *text = rewrite_string(r, other);
    struct token first = rewrite_token(r, other->first);
    struct type type = other->type;

    field_compare_decimal(r, term, other, is_ordered);
    if ((text != NULL && text[0] == '{') ||
        token_is(first, "null json json_object")) {
        return;
    }
    if (type.kind == TYPE_DATE) {
        field_compare_text(r, term, other, FIELD_DATE_TEXT);
    } else if (text != NULL
                   ? sqlite3_strglob("[0-2][0-9]:[0-5][0-9]*", text) == 0
                   : token_is(first, "time") && str_is_null(other->name)) {
        field_compare_text(r, term, other, FIELD_CLOCK_TEXT);
    } else if (type.field == NULL &&
               (type.kind != TYPE_UNKNOWN || text != NULL ||
                other->record == RECORDS_KEY)) {
        (void)field_meet(r, term, type);
    } else if (is_ordered) {
        (void)field_use(r, term, FIELD_ORDER);
    } else {
        field_equal(r, term, type);
    }
}

void field_compare_in(struct rewrite *r, const struct term *term,
                      const struct term *column)
{
    const struct term *result =
        column->expression == NULL ? column : column->expression;

    if (column->type.kind == TYPE_DATE) {
        (void)field_note(r, term,
                         (struct watched_field){.use = FIELD_DATE_TEXT});
    } else if (column->type.kind != TYPE_UNKNOWN &&
               column->type.field == NULL) {
        (void)field_meet(r, term, column->type);
    } else {
        field_equal(r, term, column->type);
    }
    field_equal(r, result, term->type);
}
