/* condition_core.c - see condition_core.h.
 *
 * A JSON text with escapes is decoded on the stack. Only its start is needed
 * for comparisons, because it is longer than any text that it is compared with.
 */
#include "plugin/view/condition_core.h"

#include "metadata/model/names_core.h"
#include "base/decimal.h"
#include <stdlib.h>

enum {
    CONDITION_START_BYTES = CONDITION_TEXT_BYTES_MAX + JSONSCAN_CHARACTER_BYTES,
};

struct condition_reader condition_reader_of(struct str principal,
                                            const struct str *roles,
                                            int32_t roles_count)
{
    struct condition_reader out = {.roles = roles, .roles_count = roles_count};
    struct str type = STR_LIT("User:");

    if (principal.len > type.len &&
        memcmp(principal.ptr, type.ptr, type.len) == 0) {
        struct str user =
            str_sub(principal.ptr + type.len, principal.len - type.len);

        out.user = names_check_user(user, NULL) ? STR_NULL : user;
    }
    return out;
}

int condition_order(const void *a, const void *b)
{
    const struct condition_value *x = a;
    const struct condition_value *y = b;

    if (x->kind != y->kind) {
        return x->kind < y->kind ? -1 : 1;
    }
    return x->kind == JSONSCAN_NUMBER ? decimal_compare(x->text, y->text)
                                      : str_cmp(x->text, y->text);
}

static bool condition_is_in_range(const struct condition *c,
                                  const struct condition_value *field)
{
    int gap = c->is_exclusive ? 1 : 0;

    return (str_is_null(c->min.text) ||
            (field->kind == c->min.kind &&
             condition_order(field, &c->min) >= gap)) &&
           (str_is_null(c->max.text) ||
            (field->kind == c->max.kind &&
             condition_order(&c->max, field) >= gap));
}

static bool condition_passes_list(const struct condition *c,
                                  const struct condition_value *field)
{
    return c->values_count == 0 ||
           (bsearch(field, c->values, c->values_count, sizeof(*c->values),
                    condition_order) == NULL) == c->is_exclusive;
}

/* A longer text may have been cut, so it is nobody's name. */
static bool condition_is_name(struct str text, struct str name)
{
    return text.len > 0 && text.len <= CONDITION_TEXT_BYTES_MAX &&
           str_eq(text, name);
}

static bool condition_is_role(struct str text,
                              const struct condition_reader *reader)
{
    for (int32_t i = 0; i < reader->roles_count; i++) {
        if (condition_is_name(text, reader->roles[i])) {
            return true;
        }
    }
    return false;
}

/* The tests that only a text can pass, but for `contains`. text: null if the
 * field is not a text. */
static bool condition_passes_text(const struct condition *c, struct str text,
                                  const struct condition_reader *reader)
{
    return (c->prefix.len == 0 ||
            (text.len >= c->prefix.len &&
             memcmp(text.ptr, c->prefix.ptr, c->prefix.len) == 0)) &&
           (!c->must_be_user || condition_is_name(text, reader->user)) &&
           (!c->must_be_role || condition_is_role(text, reader));
}

static bool condition_bytes_contain(struct str bytes, struct str part)
{
    return part.len == 0 ||
           (bytes.len >= part.len &&
            memmem(bytes.ptr, bytes.len, part.ptr, part.len) != NULL);
}

bool condition_passes_bytes(const struct condition *c, struct str bytes,
                            const struct condition_reader *reader)
{
    struct condition_value field = {
        str_is_null(bytes) ? JSONSCAN_NULL : JSONSCAN_TEXT, bytes};

    if (c->must_be_missing || !condition_passes_list(c, &field)) {
        return false;
    }
    if ((c->min.kind == JSONSCAN_NUMBER || c->max.kind == JSONSCAN_NUMBER) &&
        bytes.len > 0 && decimal_is_valid(bytes)) {
        field.kind = JSONSCAN_NUMBER;
    }
    return condition_is_in_range(c, &field) &&
           condition_passes_text(c, bytes, reader) &&
           condition_bytes_contain(bytes, c->contains);
}

/* Returns the start of a JSON text without its escapes. Returns null for other
 * values, and for half a surrogate pair, which readers decode in many ways. */
static struct str condition_start_of(const struct jsonscan_value *value,
                                     char room[static CONDITION_START_BYTES])
{
    struct str rest = value->text;

    if (value->kind != JSONSCAN_TEXT ||
        (value->is_escaped && jsonscan_has_half_pair(rest))) {
        return STR_NULL;
    }
    return value->is_escaped
               ? str_sub(room, jsonscan_unescape_start(&rest, room,
                                                       CONDITION_START_BYTES))
               : rest;
}

/* Decodes the text in pieces that overlap by the length of the part. */
static bool condition_escaped_contains(struct str rest, struct str part)
{
    char room[4 * CONDITION_TEXT_BYTES_MAX];
    size_t kept = 0;

    while (rest.len > 0) {
        size_t bytes = kept + jsonscan_unescape_start(&rest, room + kept,
                                                      sizeof(room) - kept);

        if (condition_bytes_contain(str_sub(room, bytes), part)) {
            return true;
        }
        kept = MIN(bytes, part.len);
        memmove(room, room + bytes - kept, kept);
    }
    return false;
}

static bool condition_array_contains(struct str array, struct str wanted)
{
    struct jsonscan scan = {.at = array.ptr, .end = array.ptr + array.len};
    char room[CONDITION_START_BYTES];
    struct jsonscan_value item;

    while (jsonscan_next(&scan, NULL, &item)) {
        if (str_eq(condition_start_of(&item, room), wanted)) {
            return true;
        }
    }
    return false;
}

/* start: of condition_start_of(). */
static bool condition_json_contains(const struct jsonscan_value *value,
                                    struct str start, struct str part)
{
    if (value->kind == JSONSCAN_ARRAY) {
        return condition_array_contains(value->text, part);
    }
    return value->is_escaped && !str_is_null(start)
               ? condition_escaped_contains(value->text, part)
               : condition_bytes_contain(start, part);
}

bool condition_passes_json(const struct condition *c,
                           const struct jsonscan_value *value,
                           const struct condition_reader *reader)
{
    char room[CONDITION_START_BYTES];
    struct str start = condition_start_of(value, room);
    struct condition_value field = {value->kind, value->text};

    if (value->kind == JSONSCAN_TEXT) {
        field.kind = str_is_null(start) ? JSONSCAN_NULL : JSONSCAN_TEXT;
        field.text = start;
    }
    return !c->must_be_missing && condition_passes_list(c, &field) &&
           condition_is_in_range(c, &field) &&
           condition_passes_text(c, start, reader) &&
           (c->contains.len == 0 ||
            condition_json_contains(value, start, c->contains));
}

struct condition_value condition_as_number(struct condition_value value)
{
    if (value.kind == JSONSCAN_TEXT && value.text.len > 0 &&
        decimal_is_valid(value.text)) {
        value.kind = JSONSCAN_NUMBER;
    }
    return value;
}

bool condition_passes_decimal(const struct condition *c, struct str text,
                              const struct condition_reader *reader)
{
    struct condition_value field =
        condition_as_number((struct condition_value){JSONSCAN_TEXT, text});

    return !c->must_be_missing && condition_passes_list(c, &field) &&
           condition_is_in_range(c, &field) &&
           condition_passes_text(c, text, reader) &&
           condition_bytes_contain(text, c->contains);
}

static bool condition_is_json(struct str bytes)
{
    struct jsonscan scan = {.at = bytes.ptr, .end = bytes.ptr + bytes.len};
    struct jsonscan_value value;

    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan);
}

bool condition_is_found_in(const struct condition *c, struct str bytes)
{
    return condition_bytes_contain(bytes, c->contains) ||
           (condition_bytes_contain(bytes, STR_LIT("\\")) &&
            condition_is_json(bytes) &&
            condition_escaped_contains(bytes, c->contains));
}
