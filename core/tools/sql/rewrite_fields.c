/* rewrite_fields.c - follows the fields of records.decoded through a query, and
 * tells decimal_watch.h which of them are compared. It inserts no text. */
#include "tools/sql/rewrite_private.h"

#include "base/decimal.h"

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

void field_order(struct rewrite *r, const struct term *term)
{
    decimal_watch_add(&r->watch, term->type.field, STR_NULL);
}

void field_compare(struct rewrite *r, const struct term *term,
                   const struct term *other, bool is_ordered)
{
    struct token token = rewrite_token(r, other->first);

    if (term->type.field == NULL || other->type.converts_text) {
        return;
    }
    if (is_ordered || other->type.kind == TYPE_NUMBER) {
        field_order(r, term);
    } else if (other->first == other->last && token.kind == TOKEN_STRING) {
        struct str text = token_value(token, r->arena);

        if (decimal_is_valid(text)) {
            decimal_watch_add(&r->watch, term->type.field, text);
        }
    }
}
