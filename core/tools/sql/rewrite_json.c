/* rewrite_json.c - makes JSON operators and functions read a field that was cut
 * out before: by a hidden column of `records`, or else by json_field().
 *
 *   value ->> 'country'   becomes   json_field_value("$0")
 *   lower(x) -> 'a.b'     becomes   (json_field(lower(x), 'a.b') -> '$')
 *
 * A field of `decoded` also gets its use, as in json_field_value("$0", 3): see
 * field_types.h. */
#include "tools/sql/rewrite_private.h"

#include "tools/sql/json_field.h"

#include <ctype.h>

/* A place where the query reads the value of a field from a hidden column. */
struct json_site {
    struct records_field *field;
    size_t path;     /* the token that the use replaces */
    size_t function; /* the token json_extract; 0: it is an operator */
    enum field_use use;
};

/* Returns the name of the hidden column for the field; NULL: none is left. */
static const char *json_assign(struct rewrite *r, struct records_field field)
{
    struct records_fields *fields = &r->fields;
    size_t at = 0;

    while (at < fields->count &&
           (fields->items[at].column != field.column ||
            fields->items[at].is_weight != field.is_weight ||
            !str_eq(str_of(fields->items[at].path), str_of(field.path)))) {
        at++;
    }
    if (at == RECORDS_FIELDS_MAX || r->matching_count > 0) {
        return NULL;
    }
    if (at == fields->count) {
        fields->items[fields->count++] = field;
    }
    r->last_field = &fields->items[at];
    return arena_printf(r->arena, "\"$%zu\"", at).ptr;
}

/* Replaces a column of `records` with the hidden column for this path. False:
 * the term is something else, or no column is left. */
static bool json_use_column(struct rewrite *r, const struct term *json,
                            const char *path)
{
    struct records_field field = {.column = json->record, .path = path};
    const char *name = json->record == 0 ? NULL : json_assign(r, field);

    if (name != NULL) {
        rewrite_replace(r, json->last, name);
        r->last_record = json->record;
    }
    return name != NULL;
}

/* Call it after json_use_column(). */
static struct json_site *json_add_site(struct rewrite *r, size_t path,
                                       size_t function)
{
    struct json_site *site = ARENA_NEW(r->arena, struct json_site);

    *site = (struct json_site){r->last_field, path, function, FIELD_AS_IS};
    return site;
}

/* more: further arguments. */
static void json_pass_use(struct rewrite *r, const struct json_site *site,
                          const char *more)
{
    if (site->function != 0) {
        rewrite_replace(r, site->function, "json_field_value");
    }
    rewrite_replace(r, site->path,
                    arena_printf(r->arena, "%s%d%s",
                                 site->function == 0 ? ", " : "",
                                 (int)site->use, more)
                        .ptr);
}

bool json_rewrite_use(struct rewrite *r, struct json_site *site,
                      enum field_use use)
{
    if (site == NULL || site->field->column < RECORDS_DECODED) {
        return false;
    }
    site->use = MAX(site->use, use);
    site->field->uses |= 1U << use;
    json_pass_use(r, site, "");
    return true;
}

void json_rewrite_day(struct rewrite *r, const struct term *term)
{
    if (term->site != NULL) {
        json_pass_use(r, term->site, ", 1");
    } else {
        rewrite_wrap(r, term, "time_day(", ")");
    }
}

/* Whether all versions of SQLite read the short path as one name, and no JSON
 * writer escapes that name. */
static bool json_is_word(const char *path)
{
    const char *at = path;

    while (isalpha((unsigned char)*at) || *at == '_' ||
           (at > path && isdigit((unsigned char)*at))) {
        at++;
    }
    return *at == '\0';
}

struct json_site *json_rewrite_arrow(struct rewrite *r, const struct term *json,
                                     const struct term *step)
{
    struct token token = rewrite_token(r, step->first);
    struct term all = {.first = json->first, .last = step->last};
    size_t sign = json->last + 1;
    bool is_number = step->first == step->last && token.kind == TOKEN_NUMBER;
    const char *path =
        is_number ? arena_printf(r->arena, "$[%.*s]", STR_ARG(token.text)).ptr
                  : rewrite_string(r, step);
    struct json_site *site = NULL;

    if (path != NULL && json_field_is_path(path) &&
        json_use_column(r, json, path)) {
        rewrite_replace(r, sign, "");
        rewrite_replace(r, step->first, "");
        site = json_add_site(r, step->first, 0);
    } else if (!is_number && (path == NULL || !json_is_word(path))) {
        rewrite_replace(r, sign, ",");
        rewrite_wrap(r, &all, "json_field(", ")");
    } else {
        return NULL;
    }
    if (rewrite_is(r, sign, "->")) {
        rewrite_wrap(r, &all, "(", " -> '$')");
        return NULL;
    }
    rewrite_wrap(r, &all, "json_field_value(", ")");
    return site;
}

struct json_site *json_rewrite_call(struct rewrite *r, struct token function,
                                    const struct term *arguments)
{
    const struct term *step = arguments == NULL ? NULL : arguments->next;
    const char *path =
        step == NULL || step->next != NULL ? NULL : rewrite_string(r, step);

    if (arguments != NULL && step == NULL && token_is(function, "json_valid")) {
        (void)json_use_column(r, arguments, NULL);
    }
    if (path == NULL || *path != '$' || !json_field_is_path(path) ||
        !token_is(function, "json_extract json_type json_array_length")) {
        return NULL;
    }
    if (!json_use_column(r, arguments, path)) {
        rewrite_wrap(
            r, &(struct term){.first = arguments->first, .last = step->last},
            "json_field(", "), '$'");
        return NULL;
    }
    rewrite_replace(r, step->first, "'$'");
    return rewrite_is(r, arguments->first - 2, "json_extract")
               ? json_add_site(r, step->first, arguments->first - 2)
               : NULL;
}

/* Whether count(*) or count(1) begins at this token. */
static bool json_is_count(const struct rewrite *r, size_t at)
{
    return rewrite_is(r, at, "count") && rewrite_is(r, at + 1, "(") &&
           rewrite_is(r, at + 3, ")") &&
           (rewrite_is(r, at + 2, "*") ||
            rewrite_token(r, at + 2).kind == TOKEN_NUMBER);
}

/* Whether the token treats equal rows alike, and ignores how many they are.
 * Any word before a parenthesis may be an aggregate, or random(). */
static bool json_ignores_repeats(const struct rewrite *r, size_t at)
{
    if (rewrite_is(r, at, "select values over window")) {
        return false;
    }
    return !rewrite_is(r, at + 1, "(") ||
           rewrite_token(r, at).kind == TOKEN_SIGN ||
           (rewrite_is(r, at, "count") && rewrite_is(r, at + 2, "distinct")) ||
           rewrite_is(r, at,
                      "where by having and or not in is between case when "
                      "then else cast min max ago now date time datetime "
                      "strftime unixepoch coalesce ifnull iif nullif typeof "
                      "abs round lower upper length substr instr trim replace "
                      "json_valid json_extract json_type json_array_length");
}

void json_rewrite_count(struct rewrite *r, size_t first, size_t where,
                        size_t group, size_t end)
{
    struct records_field field = {.column = r->last_record, .is_weight = true};
    const char *weight;

    for (size_t at = first; at < end; at++) {
        if (!json_is_count(r, at) && !json_ignores_repeats(r, at)) {
            return;
        }
    }
    if (field.column == 0 || (weight = json_assign(r, field)) == NULL) {
        return;
    }
    for (size_t at = first; at < end; at++) {
        if (json_is_count(r, at)) {
            rewrite_replace(r, at, "sum");
            rewrite_replace(r, at + 2, weight);
        }
    }
    if (where < group) {
        rewrite_replace(r, where, "where (");
    }
    rewrite_replace(r, group,
                    arena_printf(r->arena, " %s %s group",
                                 where < group ? ") and" : "where", weight)
                        .ptr);
}
