/* condition_take.c - see condition_take.h.
 *
 *   ["value.country"] = "DE"
 *   ["value.country"] = { "DE", "FR" }
 *   ["value.total"] = { min = 100, max = 999 }
 *
 * It refuses tests that every record would pass, such as an empty prefix. They
 * often come from a variable that is not set, and would reveal the source. */
#include "plugin/view/condition_take.h"

#include "base/decimal.h"
#include "base/text.h"
#include "plugin/lua/lookalike.h"
#include "plugin/view/path_core.h"
#include <math.h>
#include <stdlib.h>

#define CONDITION_TESTS "min, max, prefix, contains, exists, user or role"

enum condition_test {
    TEST_MIN,
    TEST_MAX,
    TEST_PREFIX,
    TEST_CONTAINS,
    TEST_EXISTS,
    TEST_USER,
    TEST_ROLE,
};

static const char *const condition_tests[] = {
    [TEST_MIN] = "min",       [TEST_MAX] = "max",
    [TEST_PREFIX] = "prefix", [TEST_CONTAINS] = "contains",
    [TEST_EXISTS] = "exists", [TEST_USER] = "user",
    [TEST_ROLE] = "role",
};

/* Returns the rest of the field, or null if it does not begin with the word. */
static struct str condition_behind(struct str field, struct str word)
{
    return field.len >= word.len && memcmp(field.ptr, word.ptr, word.len) == 0
               ? str_sub(field.ptr + word.len, field.len - word.len)
               : STR_NULL;
}

static void condition_refuse_field(const struct given *entry)
{
    struct arena *arena = entry->check->complaints->arena;
    struct str name = condition_behind(entry->key, STR_LIT("headers."));

    if (name.len > 0) {
        given_refuse(entry, "unknown field; did you mean \"header.%s\"?",
                     value_escape(arena, name).ptr);
    } else {
        given_refuse(entry,
                     "unknown field: use key, value, header.NAME or "
                     "value.PATH, such as \"value.country\"%s",
                     lookalike_remark(arena, entry->key));
    }
}

/* False: the field is unknown. */
static bool condition_take_field(const struct given *entry,
                                 struct condition *out)
{
    struct str field = arena_str(entry->check->arena, entry->key);
    struct str header = condition_behind(field, STR_LIT("header."));
    struct str path = condition_behind(field, STR_LIT("value."));
    struct str key_path = condition_behind(field, STR_LIT("key."));
    struct why why;

    out->field = field;
    if (str_eq(field, STR_LIT("key"))) {
        out->place = CONDITION_KEY;
    } else if (str_eq(field, STR_LIT("value"))) {
        out->place = CONDITION_VALUE;
    } else if (header.len > 0) {
        out->place = CONDITION_HEADER;
        out->name = header;
        if (!text_is_utf8(header)) {
            given_refuse(entry, "the name of a header must be UTF-8");
        }
    } else if (!str_is_null(path) || !str_is_null(key_path)) {
        out->place = str_is_null(path) ? CONDITION_KEY_JSON : CONDITION_JSON;
        out->name = str_is_null(path) ? key_path : path;
        if (path_check(out->name, &why)) {
            given_refuse(entry, "%s", why.text);
        }
    } else {
        condition_refuse_field(entry);
        return false;
    }
    return true;
}

static struct str condition_take_text(const struct given *given)
{
    struct str text = given->value->text;

    if (text.len > CONDITION_TEXT_BYTES_MAX) {
        given_refuse(given,
                     "a text can have %d bytes, not %zu: test its prefix",
                     CONDITION_TEXT_BYTES_MAX, text.len);
    } else if (!text_is_utf8(text)) {
        given_refuse(given, "the text is not UTF-8: test binary data in a "
                            "plugin of the view's serializers");
    }
    return arena_str(given->check->arena, text);
}

/* Lua rounds a long integer to a float, which would match another number. */
static struct str condition_take_float(const struct given *given)
{
    double number = given->value->number;
    char text[DECIMAL_BYTES_MAX] = "0";

    if (!isfinite(number)) {
        given_refuse(given, "expected a finite number: for a range without "
                            "an end, leave out min or max");
    } else if (fabs(number) > 0x1p53 && !decimal_is_round(number)) {
        given_refuse(given, "the number is too large to be exact: use an "
                            "integer below 2^63, or text");
    } else {
        decimal_print_shortest(number, text);
    }
    return arena_str(given->check->arena, str_of(text));
}

static struct condition_value condition_take_value(const struct given *given)
{
    const struct value *value = given->value;

    switch (value->kind) {
    case VALUE_TEXT:
        return (struct condition_value){JSONSCAN_TEXT,
                                        condition_take_text(given)};
    case VALUE_INT:
        return (struct condition_value){JSONSCAN_NUMBER,
                                        value_show(given->check->arena, value)};
    case VALUE_NUMBER:
        return (struct condition_value){JSONSCAN_NUMBER,
                                        condition_take_float(given)};
    case VALUE_BOOL:
        return (struct condition_value){value->flag ? JSONSCAN_TRUE
                                                    : JSONSCAN_FALSE,
                                        value_show(given->check->arena, value)};
    default:
        given_refuse(given, "expected text, a number, true or false, not %s",
                     given_show(given));
        return (struct condition_value){JSONSCAN_TEXT, STR_LIT("")};
    }
}

/* Takes a list, or a single value. Keys and headers have no types, so they are
 * compared as text. */
static void condition_take_values(const struct given *given,
                                  struct condition *out)
{
    bool is_list = given->value->kind == VALUE_LIST;
    size_t count = is_list ? given->value->table.count : 1;
    struct condition_value *values =
        arena_array(given->check->arena, count, sizeof(*values));

    for (size_t i = 0; i < count; i++) {
        struct given item = is_list ? given_entry(given, i) : *given;

        values[i] = condition_take_value(&item);
        if (!condition_has_path(out)) {
            values[i].kind = JSONSCAN_TEXT;
        }
    }
    qsort(values, count, sizeof(*values), condition_order);
    out->values = values;
    out->values_count = 1;
    for (size_t i = 1; i < count; i++) {
        if (condition_order(&values[out->values_count - 1], &values[i]) != 0) {
            values[out->values_count++] = values[i];
        }
    }
}

static struct str condition_take_part(const struct given *given)
{
    if (given->value->kind != VALUE_TEXT) {
        given_refuse(given, "expected text in quotes, not %s",
                     given_show(given));
        return STR_NULL;
    }
    if (given->value->text.len == 0) {
        given_refuse(given, "the text is empty: give one, or remove the test");
    }
    return condition_take_text(given);
}

static struct condition_value condition_take_bound(const struct given *given)
{
    enum value_kind kind = given->value->kind;

    if (kind == VALUE_TEXT) {
        return (struct condition_value){JSONSCAN_TEXT,
                                        condition_take_part(given)};
    }
    if (kind == VALUE_INT || kind == VALUE_NUMBER) {
        return condition_take_value(given);
    }
    given_refuse(given, "expected a number or text, not %s", given_show(given));
    return (struct condition_value){0};
}

static bool condition_take_true(const struct given *given)
{
    if (given->value->kind != VALUE_BOOL || !given->value->flag) {
        given_refuse(given,
                     "expected true, not %s: this test compares the field "
                     "with the reader's own %s",
                     given_show(given),
                     str_eq(given->key, STR_LIT("user")) ? "name" : "roles");
    }
    return true;
}

static void condition_take_test(const struct given *test, struct condition *out)
{
    switch (given_find_key(test, condition_tests, ARRAY_COUNT(condition_tests),
                           "use " CONDITION_TESTS "; a field inside another "
                           "is written as [\"value.customer.id\"]")) {
    case TEST_MIN:
        out->min = condition_take_bound(test);
        break;
    case TEST_MAX:
        out->max = condition_take_bound(test);
        break;
    case TEST_PREFIX:
        out->prefix = condition_take_part(test);
        break;
    case TEST_CONTAINS:
        out->contains = condition_take_part(test);
        break;
    case TEST_EXISTS:
        out->must_exist = given_flag(test);
        out->must_be_missing =
            test->value->kind == VALUE_BOOL && !out->must_exist;
        break;
    case TEST_USER:
        out->must_be_user = condition_take_true(test);
        break;
    case TEST_ROLE:
        out->must_be_role = condition_take_true(test);
        break;
    default:
        break;
    }
}

/* A decimal can lie between "200" and "1000", although no text does. */
static bool condition_is_decimal_range(const struct condition *c)
{
    return condition_has_path(c) && decimal_is_valid(c->min.text) &&
           decimal_is_valid(c->max.text) &&
           decimal_compare(c->min.text, c->max.text) <= 0;
}

static void condition_check_range(const struct given *entry,
                                  const struct condition *c)
{
    if (str_is_null(c->min.text) || str_is_null(c->max.text)) {
        return;
    }
    if (c->min.kind != c->max.kind) {
        given_refuse(entry,
                     "min and max must both be numbers, or both be text");
    } else if (condition_order(&c->min, &c->max) > 0 &&
               !condition_is_decimal_range(c)) {
        given_refuse(entry, "min is greater than max, so no record matches: "
                            "swap them");
    }
}

static void condition_take_tests(const struct given *entry,
                                 struct condition *out)
{
    size_t count = entry->value->table.count;

    if (count == 0) {
        given_refuse(entry, "the table is empty: give values, or the "
                            "tests " CONDITION_TESTS);
        return;
    }
    if (str_eq(entry->value->table.keys[0], STR_LIT("1"))) {
        given_refuse(entry, "give a list of values without gaps or a table "
                            "of tests, but not both");
        return;
    }
    for (size_t i = 0; i < count; i++) {
        struct given test = given_entry(entry, i);

        condition_take_test(&test, out);
    }
    condition_check_range(entry, out);
    if (out->must_be_missing && count > 1) {
        given_refuse(entry, "a missing field passes no other test: remove "
                            "exists = false, or the other tests");
    } else if (out->must_be_missing && out->place == CONDITION_VALUE) {
        given_refuse(entry, "a record without a value passes no test of its "
                            "value: name a field, as in value.id");
    }
}

struct condition condition_take(const struct given *entry)
{
    struct condition out = {0};

    if (!condition_take_field(entry, &out)) {
        return out;
    }
    if (entry->value->kind == VALUE_MAP) {
        condition_take_tests(entry, &out);
    } else {
        condition_take_values(entry, &out);
    }
    return out;
}
