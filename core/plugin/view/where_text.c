/* where_text.c - see where_text.h.
 *
 * A text becomes the data that a config would give for the same condition.
 * Numbers are added afterwards, because that data would round the long ones. */
#include "plugin/view/where_text.h"

#include "plugin/lua/lookalike.h"
#include "plugin/view/condition_take.h"
#include <stdlib.h>

#define WHERE_TEXT_FORMS                                                       \
    "write FIELD=A,B, FIELD or !FIELD, or use !=, >, >=, <, <=, ^= (begins "   \
    "with) or *= (contains)"

struct where_sign {
    const char *sign;
    const char *test; /* NULL: a list of values */
    bool has_numbers;
    bool is_exclusive;
};

static const struct where_sign where_signs[] = {
    {"==", NULL, true, false},        {"=", NULL, true, false},
    {"!=", NULL, true, true},         {">=", "min", true, false},
    {">", "min", true, true},         {"<=", "max", true, false},
    {"<", "max", true, true},         {"^=", "prefix", false, false},
    {"*=", "contains", false, false},
};

struct where_text {
    struct str rest;
    bool is_json; /* the field has a type */
    bool is_exclusive;
    /* The values that are also numbers, true or false. */
    struct condition_value *typed;
    size_t typed_count;
    struct arena *arena;
    struct why *why;
};

static struct str where_text_trim(struct str text)
{
    while (text.len > 0 && text.ptr[text.len - 1] == ' ') {
        text.len--;
    }
    while (text.len > 0 && text.ptr[0] == ' ') {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    return text;
}

/* Removes so many bytes and the blanks behind them; returns those bytes. */
static struct str where_text_take(struct where_text *t, size_t bytes)
{
    struct str taken = str_sub(t->rest.ptr, bytes);

    t->rest = where_text_trim(str_sub(taken.ptr + bytes, t->rest.len - bytes));
    return where_text_trim(taken);
}

static bool where_text_skip(struct where_text *t, const char *word)
{
    size_t bytes = strlen(word);

    if (t->rest.len < bytes || memcmp(t->rest.ptr, word, bytes) != 0) {
        return false;
    }
    (void)where_text_take(t, bytes);
    return true;
}

/* Takes the field: all up to the first sign, also one that is not supported. */
static struct str where_text_take_field(struct where_text *t)
{
    size_t bytes = MIN(strcspn(t->rest.ptr, "=<>"), t->rest.len);

    if (bytes > 0 && t->rest.ptr[bytes] == '=' &&
        strchr("^*!~", t->rest.ptr[bytes - 1]) != NULL) {
        bytes--;
    }
    return where_text_take(t, bytes);
}

static enum err where_text_take_quoted(struct where_text *t, struct value *out)
{
    struct jsonscan scan = {.at = t->rest.ptr,
                            .end = t->rest.ptr + t->rest.len};
    struct jsonscan_value json;

    if (!jsonscan_read(&scan, &json) ||
        !given_from_json(&json, t->arena, out)) {
        return why_set(t->why, ERR_INVALID,
                       "a text in quotes must be JSON: close the quote, and "
                       "write \\\" and \\\\ inside it");
    }
    (void)where_text_take(t, (size_t)(scan.at - t->rest.ptr));
    return ERR_NONE;
}

/* Notes the word if it is a number, or true or false in a list. */
static enum err where_text_type(struct where_text *t, struct str word,
                                bool is_list)
{
    struct jsonscan scan = {.at = word.ptr, .end = word.ptr + word.len};
    struct jsonscan_value json;

    if (!jsonscan_read(&scan, &json) || !jsonscan_ends(&scan) ||
        json.kind > JSONSCAN_NUMBER ||
        (json.kind != JSONSCAN_NUMBER && !is_list)) {
        return ERR_NONE;
    }
    if (json.kind == JSONSCAN_NULL) {
        return why_set(
            t->why, ERR_INVALID,
            "null counts as missing: write FIELD or !FIELD, or \"null\" in "
            "double quotes for the text");
    }
    t->typed[t->typed_count++] = (struct condition_value){json.kind, word};
    return ERR_NONE;
}

/* As in "key=a and value.b=1", which would silently match nothing. */
static bool where_text_has_sign(struct str word)
{
    return (memchr(word.ptr, '=', word.len) != NULL || word.ptr[0] == '<' ||
            word.ptr[0] == '>') &&
           (strchr("=<>", word.ptr[0]) != NULL ||
            memchr(word.ptr, ' ', word.len) != NULL ||
            memmem(word.ptr, word.len, "value.", strlen("value.")) != NULL ||
            memmem(word.ptr, word.len, "header.", strlen("header.")) != NULL);
}

/* Takes one value as text. */
static enum err where_text_take_value(struct where_text *t,
                                      const struct where_sign *sign,
                                      struct value *text)
{
    bool is_list = sign->test == NULL;
    const char *comma = is_list ? memchr(t->rest.ptr, ',', t->rest.len) : NULL;
    struct str word;

    if (t->rest.len > 0 && t->rest.ptr[0] == '"') {
        return where_text_take_quoted(t, text);
    }
    word = where_text_take(t, comma == NULL ? t->rest.len
                                            : (size_t)(comma - t->rest.ptr));
    if (word.len == 0) {
        return why_set(t->why, ERR_INVALID,
                       "a value is missing: for the empty text, write \"\"");
    }
    if (word.ptr[0] == '\'') {
        return why_set(t->why, ERR_INVALID,
                       "put the value in double quotes, not in single quotes");
    }
    if (where_text_has_sign(word)) {
        return why_set(t->why, ERR_INVALID,
                       "the value looks like another condition: give each "
                       "condition its own --where, or put the value in double "
                       "quotes");
    }
    *text =
        (struct value){.kind = VALUE_TEXT, .text = arena_str(t->arena, word)};
    return sign->has_numbers && (t->is_json || !is_list)
               ? where_text_type(t, text->text, is_list)
               : ERR_NONE;
}

/* Returns an empty table with room for so many entries. */
static struct value where_text_table(struct where_text *t, enum value_kind kind,
                                     size_t room)
{
    return (struct value){
        .kind = kind,
        .table = {.items = arena_array(t->arena, room, sizeof(struct value)),
                  .keys = arena_array(t->arena, room, sizeof(struct str))}};
}

static void where_text_add(struct value *table, const char *key,
                           struct value value)
{
    table->table.keys[table->table.count] = str_of(key);
    table->table.items[table->table.count++] = value;
}

/* Takes the rest behind the sign. */
static enum err where_text_take_values(struct where_text *t,
                                       const struct where_sign *sign,
                                       struct value *out)
{
    bool is_list = sign->test == NULL;
    struct value text = {0};

    /* A value and its comma have two bytes or more, and give two entries. */
    t->typed = arena_array(t->arena, t->rest.len + 1, sizeof(*t->typed));
    t->is_exclusive = sign->is_exclusive;
    *out = where_text_table(t, is_list ? VALUE_LIST : VALUE_MAP,
                            is_list ? t->rest.len + 1 : 1);
    do {
        enum err err = where_text_take_value(t, sign, &text);

        if (err) {
            return err;
        }
        where_text_add(out, is_list ? "item" : sign->test, text);
    } while (is_list && where_text_skip(t, ","));
    return t->rest.len == 0
               ? ERR_NONE
               : why_set(t->why, ERR_INVALID,
                         "there is more text behind the closing quote: give "
                         "each condition its own --where");
}

static enum err where_text_take_entry(struct where_text *t, struct str *field,
                                      struct value *out)
{
    bool is_negated = where_text_skip(t, "!");
    struct where_text start = *t;

    t->is_json =
        where_text_skip(&start, "value.") || where_text_skip(&start, "key.");
    *field = where_text_take_field(t);
    if (t->rest.len == 0) {
        *out = where_text_table(t, VALUE_MAP, 1);
        where_text_add(out, "exists",
                       (struct value){.kind = VALUE_BOOL, .flag = !is_negated});
        return ERR_NONE;
    }
    for (size_t i = 0; i < ARRAY_COUNT(where_signs) && !is_negated; i++) {
        if (where_text_skip(t, where_signs[i].sign)) {
            return where_text_take_values(t, &where_signs[i], out);
        }
    }
    return why_set(t->why, ERR_INVALID,
                   "this comparison is not supported: " WHERE_TEXT_FORMS);
}

/* A bound becomes a number. A list gets its values in both forms. */
static void where_text_add_types(struct where_text *t, struct condition *c)
{
    if (t->typed_count == 0) {
        return;
    }
    if (c->values_count == 0) {
        *(str_is_null(c->min.text) ? &c->max : &c->min) = t->typed[0];
        return;
    }
    memcpy(t->typed + t->typed_count, c->values,
           c->values_count * sizeof(*c->values));
    c->values = t->typed;
    c->values_count += t->typed_count;
    qsort(t->typed, c->values_count, sizeof(*t->typed), condition_order);
}

/* Whether the text begins with a field. "headers." is a common slip. */
static bool where_text_has_field(struct where_text t)
{
    struct str field;

    if (where_text_skip(&t, "!") || where_text_skip(&t, "value.") ||
        where_text_skip(&t, "key.") || where_text_skip(&t, "header.") ||
        where_text_skip(&t, "headers.")) {
        return true;
    }
    field = where_text_take_field(&t);
    return str_eq(field, STR_LIT("key")) || str_eq(field, STR_LIT("value"));
}

/* Takes a text to search for, as if it followed "value*=". */
static enum err where_text_take_search(struct where_text *t, struct str *field,
                                       struct value *out)
{
    if (t->rest.len == 0 ||
        (t->rest.ptr[0] != '"' && strpbrk(t->rest.ptr, "=<>") != NULL)) {
        return why_set(
            t->why, ERR_INVALID,
            "unknown field: use key, key.PATH, value, header.NAME or "
            "value.PATH, such as \"value.country\"; to search for "
            "this text, put it in double quotes%s",
            lookalike_remark(t->arena, where_text_take_field(t)));
    }
    *field = STR_LIT("value");
    return where_text_take_values(t, &(struct where_sign){.test = "contains"},
                                  out);
}

static enum err where_text_condition(const char *text, struct arena *arena,
                                     struct condition *out, struct why *why)
{
    struct where_text t = {
        .rest = where_text_trim(str_of(text)), .arena = arena, .why = why};
    struct complaints complaints = {.arena = arena};
    struct given_check check = {.complaints = &complaints, .arena = arena};
    struct value value;
    struct given entry = {.check = &check, .value = &value};
    bool has_field = where_text_has_field(t);
    enum err err = has_field ? where_text_take_entry(&t, &entry.key, &value)
                             : where_text_take_search(&t, &entry.key, &value);

    if (err) {
        return err;
    }
    *out = condition_take(&entry);
    if (check.is_wrong) {
        return complaint_tell(&complaints, ERR_INVALID, why);
    }
    out->place = has_field ? out->place : CONDITION_KEY_OR_VALUE;
    out->is_exclusive = t.is_exclusive;
    where_text_add_types(&t, out);
    return ERR_NONE;
}

enum err where_text_parse(const char *const *texts, size_t count,
                          struct arena *arena, struct where *out,
                          struct why *why)
{
    struct condition *conditions;

    if (count > WHERE_CONDITIONS_MAX) {
        return why_set(why, ERR_INVALID,
                       "there can be %d conditions, not %zu: put the values of "
                       "one field into a list, as in key=A,B",
                       WHERE_CONDITIONS_MAX, count);
    }
    conditions = arena_array(arena, count, sizeof(*conditions));
    for (size_t i = 0; i < count; i++) {
        if (where_text_condition(texts[i], arena, &conditions[i], why)) {
            struct value shown = {.kind = VALUE_TEXT, .text = str_of(texts[i])};

            return why_wrap(why, ERR_INVALID, "the condition %s",
                            value_show(arena, &shown).ptr);
        }
    }
    *out = where_compile(conditions, count, arena);
    return ERR_NONE;
}
