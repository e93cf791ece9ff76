/* where_miss.c - see where_miss.h. */
#include "plugin/view/where_miss.h"

#include "base/jsonpath.h"
#include "base/registry.h"
#include "plugin/format/json_marks.h"
#include "plugin/format/schema_header_core.h"
#include "plugin/tm/key_name_core.h"

/* Later records are only counted, so that a long search keeps its speed. */
enum { WHERE_MISS_RECORDS_MAX = 10000 };

/* The findings about one condition in all examined records. */
struct where_clue {
    struct where alone;  /* only this condition */
    struct where exists; /* only that its field exists */
    bool has_passed;
    bool has_field;
    const struct logical_type *message; /* that the field is; or NULL */
    bool has_kind[JSONSCAN_ARRAY + 1];
    size_t array_bytes; /* of the path to an array that lacks an index, or 0 */
};

static const struct condition_reader where_miss_reader;

static void where_miss_begin(struct where_miss *miss)
{
    struct arena *arena = &miss->arena;

    miss->clues = arena_array(arena, miss->where->count, sizeof(*miss->clues));
    for (size_t i = 0; i < miss->where->count; i++) {
        struct condition *c = ARENA_NEW(arena, struct condition);
        struct condition *exists = ARENA_NEW(arena, struct condition);

        *c = miss->where->conditions[i];
        /* Such a clue gets the key in place of the value. */
        c->place = condition_has_path(c) ? CONDITION_JSON : c->place;
        *exists = (struct condition){
            .place = c->place, .name = c->name, .must_exist = true};
        miss->clues[i] =
            (struct where_clue){.alone = where_compile(c, 1, arena),
                                .exists = where_compile(exists, 1, arena)};
    }
}

/* A missing field counts as null, and a decimal as a number. message: gets the
 * type of a wrapper or the like; may be NULL. */
static enum jsonscan_kind where_miss_kind(struct str value, struct str path,
                                          const struct json_marks *marks,
                                          const struct logical_type **message)
{
    struct jsonscan scan = path_scan(value);
    struct str json = str_sub(scan.at, (size_t)(scan.end - scan.at));
    struct jsonpath_search found = {0};
    const struct logical_type *type;

    if (!jsonpath_find(&found, json, path)) {
        return JSONSCAN_NULL;
    }
    type = json_mark_type(json_marks_find(marks, &found.value));
    if (type->part != NULL && message != NULL) {
        *message = type;
    }
    return type->kind == LOGICAL_DECIMAL ? JSONSCAN_NUMBER : found.value.kind;
}

static void where_miss_examine(struct where_clue *clue,
                               const struct record *record,
                               const struct json_marks *marks)
{
    const struct condition *c = clue->alone.conditions;
    struct str path = c->name;

    clue->has_passed =
        clue->has_passed ||
        where_matches_decoded(&clue->alone, record, marks, &where_miss_reader);
    clue->has_field = clue->has_field ||
                      where_matches(&clue->exists, record, &where_miss_reader);
    if (clue->has_passed || c->place != CONDITION_JSON ||
        record->value.len == 0) {
        return;
    }
    clue->has_kind[where_miss_kind(record->value, path, marks,
                                   &clue->message)] = true;
    for (size_t i = 0; !clue->has_field && i + 1 < path.len; i++) {
        if (path.ptr[i] == '.' &&
            strchr("0123456789", path.ptr[i + 1]) == NULL &&
            where_miss_kind(record->value, str_sub(path.ptr, i), NULL, NULL) ==
                JSONSCAN_ARRAY) {
            clue->array_bytes = i;
        }
    }
}

/* The key that conditions test. If a list such as key=7 has the value of a
 * registered key, that value stands for the key's bytes. */
static struct str where_miss_key(const struct where *where,
                                 const struct where_record *in,
                                 struct arena *arena)
{
    struct str key = in->fetched->key;
    bool is_decoded = in->decoded->key.ptr != key.ptr;
    bool is_registered =
        is_decoded ||
        !str_is_null(schema_header_find(in->fetched, SCHEMA_KEY).value);

    for (size_t i = 0; is_registered && i < where->count; i++) {
        const struct condition *c = &where->conditions[i];
        const struct condition list = {.values = c->values,
                                       .values_count = c->values_count};

        if (c->place == CONDITION_KEY && c->values_count > 0) {
            struct key_name name = key_name_of(in->decoded->key, arena);
            struct str value;

            name.is_registered = true;
            value = key_name_value(&name);
            /* Avro without a prefix can look like another text. */
            if (!str_is_null(value) &&
                ((is_decoded && !registry_has_prefix(key)) ||
                 condition_passes_bytes(&list, value, &where_miss_reader))) {
                return value;
            }
        }
    }
    return key;
}

static void where_miss_note(struct where_miss *miss,
                            const struct record *tested,
                            const struct where_record *in)
{
    const struct record key = {.value = in->decoded->key};

    if (miss->clues == NULL) {
        where_miss_begin(miss);
    }
    for (size_t i = 0; i < miss->where->count; i++) {
        bool is_key = miss->where->conditions[i].place == CONDITION_KEY_JSON;

        where_miss_examine(&miss->clues[i], is_key ? &key : tested,
                           is_key ? in->key_marks : in->marks);
    }
}

bool where_miss_test(struct where_miss *miss, const struct where_record *in)
{
    struct record tested = *in->fetched;
    struct arena scratch = {0};
    bool matches;

    tested.key = where_miss_key(miss->where, in, &scratch);
    tested.value = in->decoded->value;
    matches = where_matches_key_fields(miss->where, in->decoded->key,
                                       in->key_marks, &where_miss_reader) &&
              where_matches_decoded(miss->where, &tested, in->marks,
                                    &where_miss_reader);
    miss->has_match |= matches;
    if (!miss->has_match && ++miss->count <= WHERE_MISS_RECORDS_MAX) {
        where_miss_note(miss, &tested, in);
    }
    arena_reset(&scratch);
    return matches;
}

/* Whether the condition's field or one of its texts contains the part. */
static bool where_miss_mentions(const struct condition *c, const char *part)
{
    const struct condition search = {.contains = str_of(part)};
    const struct str texts[] = {c->name, c->min.text, c->max.text, c->prefix,
                                c->contains};
    bool is_found = false;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        is_found |= condition_is_found_in(&search, texts[i]);
    }
    for (size_t i = 0; i < c->values_count; i++) {
        is_found |= condition_is_found_in(&search, c->values[i].text);
    }
    return is_found;
}

/* A remedy for syntax from other languages; empty if there is none. */
static const char *where_miss_remedy(const struct where_clue *clue)
{
    const struct condition *c = clue->alone.conditions;

    if (where_miss_mentions(c, " and ") || where_miss_mentions(c, " AND ") ||
        where_miss_mentions(c, "&&")) {
        return "; it is read as one condition, so give each condition its own "
               "--where";
    }
    if (where_miss_mentions(c, " or ") || where_miss_mentions(c, " OR ")) {
        return "; \"or\" is read as text, so write FIELD=A,B";
    }
    if (where_miss_mentions(c, "*")) {
        return "; * is not a wildcard, so use ^= for a prefix, or *= for a "
               "part";
    }
    /* Texts come last in the sorted values. */
    if ((clue->has_kind[JSONSCAN_TRUE] || clue->has_kind[JSONSCAN_FALSE]) &&
        c->values_count > 0 && c->values[0].kind > JSONSCAN_TRUE) {
        return "; write true or false in lower case, without quotes";
    }
    return "";
}

static struct str where_miss_cause(const struct where_clue *clue,
                                   struct arena *arena)
{
    const struct condition *c = clue->alone.conditions;
    size_t bytes = clue->array_bytes;

    if (c->place == CONDITION_KEY_OR_VALUE) {
        return arena_printf(
            arena,
            "keys and values were searched for the text \"%.*s\", because it "
            "is not key, value.PATH or header.NAME",
            STR_ARG(c->contains));
    }
    if (!clue->has_field && bytes > 0) {
        return arena_printf(arena, "an array needs an index, as in %.*s.0%.*s",
                            (int)(c->field.len - c->name.len + bytes),
                            c->field.ptr, (int)(c->name.len - bytes),
                            c->name.ptr + bytes);
    }
    if (!clue->has_field && !c->must_be_missing) {
        return arena_printf(arena, "no record has the field \"%.*s\"",
                            STR_ARG(c->field));
    }
    if (clue->message != NULL && !c->must_be_missing) {
        return logical_advise_path(clue->message, c->field, arena);
    }
    if (clue->has_kind[JSONSCAN_TEXT] && !clue->has_kind[JSONSCAN_NUMBER] &&
        (c->min.kind == JSONSCAN_NUMBER || c->max.kind == JSONSCAN_NUMBER)) {
        return arena_printf(arena,
                            "the field \"%.*s\" is a text, not a number; SQL "
                            "can convert it with cast()",
                            STR_ARG(c->field));
    }
    return arena_printf(arena, "no record meets the condition on \"%.*s\"",
                        STR_ARG(c->field));
}

struct str where_miss_explain(struct where_miss *miss)
{
    struct str cause = STR_LIT("no record meets all conditions at once");
    const char *remedy = "";
    const char *scope = "";

    if (miss->has_match || miss->count == 0) {
        return STR_NULL;
    }
    for (size_t i = 0; i < miss->where->count; i++) {
        if (!miss->clues[i].has_passed) {
            cause = where_miss_cause(&miss->clues[i], &miss->arena);
            remedy = where_miss_remedy(&miss->clues[i]);
            break;
        }
    }
    if (miss->count > WHERE_MISS_RECORDS_MAX) {
        scope = arena_printf(&miss->arena, "judging by the first %d, ",
                             WHERE_MISS_RECORDS_MAX)
                    .ptr;
    }
    return arena_printf(&miss->arena, "%s%s%s", scope, cause.ptr, remedy);
}

void where_miss_fini(struct where_miss *miss)
{
    arena_reset(&miss->arena);
}
