/* where_core.c - see where_core.h.
 *
 * One pass over the value tests all JSON fields. It stops at the first test
 * that fails; a match needs the whole text to be JSON. If the pass meets a name
 * with a dot, a path may have several readings, and each gets its own search.
 */
#include "plugin/view/where_core.h"

#include "base/array.h"
#include "base/jsonpath.h"
#include "base/must.h"
#include "plugin/format/json_marks.h"
#include <stdio.h>

/* The conditions of one JSON field; the `end` of its node. */
struct where_link {
    const struct condition *condition;
    struct condition for_decimals;
    const struct where_link *next;
    const struct where_link *next_of_all;
};

struct where_walk {
    struct jsonscan scan;
    const struct condition_reader *reader;
    const struct json_marks *marks;
    size_t passed_count;
    bool saw_dot;
    bool saw_misfit; /* an array or a text, where a path expects an object */
};

static struct condition where_for_decimals(const struct condition *c,
                                           struct arena *arena)
{
    struct condition out = *c;

    out.min = condition_as_number(c->min);
    out.max = condition_as_number(c->max);
    if (c->values_count > 0) {
        struct condition_value *values =
            arena_array(arena, c->values_count, sizeof(*values));

        for (size_t i = 0; i < c->values_count; i++) {
            values[i] = condition_as_number(c->values[i]);
        }
        qsort(values, c->values_count, sizeof(*values), condition_order);
        out.values = values;
    }
    return out;
}

// NOLINTNEXTLINE(misc-no-recursion): the copies are not about the key
static const struct where *where_compile_key(const struct where *where,
                                             struct arena *arena)
{
    struct condition *copies = NULL;
    struct where *of_key = NULL;
    size_t count = 0;

    for (size_t i = 0; i < where->count; i++) {
        if (where->conditions[i].place == CONDITION_KEY_JSON) {
            struct condition *copy = ARRAY_PUSH_LEAN(arena, copies, count);

            *copy = where->conditions[i];
            copy->place = CONDITION_JSON;
        }
    }
    if (count > 0) {
        of_key = ARENA_NEW(arena, struct where);
        *of_key = where_compile(copies, count, arena);
    }
    return of_key;
}

// NOLINTNEXTLINE(misc-no-recursion): see where_compile_key()
struct where where_compile(const struct condition *conditions, size_t count,
                           struct arena *arena)
{
    struct where where = {.conditions = conditions, .count = count};

    must(count <= WHERE_CONDITIONS_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct condition *c = &conditions[i];

        where.needs_reader |= c->must_be_user || c->must_be_role;
        if (c->place == CONDITION_JSON) {
            struct path_node *node = path_add(&where.paths, c->name, arena);
            struct where_link *link = ARENA_NEW(arena, struct where_link);

            *link = (struct where_link){c, where_for_decimals(c, arena),
                                        node->end, where.links};
            node->end = where.links = link;
            where.has_quotes |= memchr(c->name.ptr, '"', c->name.len) != NULL;
            where.required_count += !c->must_be_missing;
        }
    }
    where.of_key = where_compile_key(&where, arena);
    return where;
}

/* Every header of that name must pass: some readers take the first one, and
 * others take the last. */
static bool where_header_passes(const struct condition *c,
                                const struct record *record,
                                const struct condition_reader *reader)
{
    struct record_header header;
    struct reader headers;
    bool is_found = false;

    if (record->headers_count == 0) {
        return c->must_be_missing;
    }
    reader_init(&headers, record->headers.ptr, record->headers.len);
    for (int32_t i = 0; i < record->headers_count; i++) {
        if (!record_header_next(&headers, &header)) {
            return false;
        }
        if (str_eq(header.key, c->name)) {
            if (!condition_passes_bytes(c, header.value, reader)) {
                return false;
            }
            is_found = true;
        }
    }
    return is_found || c->must_be_missing;
}

static bool where_key_passes(const struct condition *c, struct str key,
                             const struct condition_reader *reader)
{
    return str_is_null(key) ? c->must_be_missing
                            : condition_passes_bytes(c, key, reader);
}

bool where_matches_key_and_headers(const struct where *where,
                                   const struct record *record,
                                   const struct condition_reader *reader)
{
    for (size_t i = 0; i < where->count; i++) {
        const struct condition *c = &where->conditions[i];

        if ((c->place == CONDITION_KEY &&
             !where_key_passes(c, record->key, reader)) ||
            (c->place == CONDITION_HEADER &&
             !where_header_passes(c, record, reader))) {
            return false;
        }
    }
    return true;
}

/* A standard enum matches by its name or by its number. */
static bool where_marked_passes(const struct where_walk *walk,
                                const struct where_link *link,
                                const struct jsonscan_value *value,
                                const struct json_mark *mark)
{
    char digits[sizeof("255")];
    const struct condition *c = link->condition;
    bool by_name;
    bool by_number;
    struct jsonscan_value number = {.kind = JSONSCAN_NUMBER};

    if (mark->logical_id == LOGICAL_ID_DECIMAL) {
        return condition_passes_decimal(&link->for_decimals, value->text,
                                        walk->reader);
    }
    /* A wrapper stays an object, or an upgrade would widen running views. */
    if (mark->logical_id != 0) {
        return condition_passes_json(c, value, walk->reader);
    }
    snprintf(digits, sizeof(digits), "%d", mark->enum_number);
    number.text = str_of(digits);
    by_name = condition_passes_json(c, value, walk->reader);
    by_number = condition_passes_json(c, &number, walk->reader);
    return c->is_exclusive && c->values_count > 0 ? by_name && by_number
                                                  : by_name || by_number;
}

static bool where_link_passes(const struct where_walk *walk,
                              const struct where_link *link,
                              const struct jsonscan_value *value)
{
    const struct json_mark *mark = json_marks_find(walk->marks, value);

    return mark != NULL
               ? where_marked_passes(walk, link, value, mark)
               : condition_passes_json(link->condition, value, walk->reader);
}

static bool where_field_passes(struct where_walk *walk,
                               const struct path_node *node,
                               const struct jsonscan_value *value)
{
    for (const struct where_link *at = node->end; at != NULL; at = at->next) {
        if (!where_link_passes(walk, at, value)) {
            return false;
        }
        walk->passed_count++;
    }
    return true;
}

/* Tests the next value, into which no path leads. */
static inline bool where_visit_end(struct where_walk *walk,
                                   const struct path_node *node)
{
    struct jsonscan_value value;

    return jsonscan_read(&walk->scan, &value) &&
           (value.kind == JSONSCAN_NULL ||
            where_field_passes(walk, node, &value));
}

/* Tests the next value and the paths into it, apart from names with dots. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static bool where_visit(struct where_walk *walk, const struct path_node *node)
{
    struct jsonscan *scan = &walk->scan;
    struct path_level level = {0};
    const struct path_node *child;
    struct jsonscan_value value;
    const char *bracket;

    if (!jsonscan_enter(scan, &level.json)) {
        if (!jsonscan_read(scan, &value) || scan->depth == 0) {
            return false;
        }
        walk->saw_misfit |= value.kind != JSONSCAN_NULL;
        return value.kind == JSONSCAN_NULL ||
               where_field_passes(walk, node, &value);
    }
    if (!level.json.is_object && node->has_names) {
        walk->saw_misfit = true;
        if (scan->depth == 1) {
            return false;
        }
    }
    bracket = scan->at - 1;
    while ((child = path_next(scan, node, &level)) != NULL) {
        if (level.is_dotted) {
            walk->saw_dot = true;
            (void)jsonscan_read(scan, &value);
        } else if (!(child->children == NULL ? where_visit_end(walk, child)
                                             : where_visit(walk, child))) {
            return false;
        }
    }
    value = (struct jsonscan_value){
        .kind = level.json.is_object ? JSONSCAN_OBJECT : JSONSCAN_ARRAY,
        .text = str_sub(bracket, (size_t)(scan->at - bracket))};
    return !scan->failed && where_field_passes(walk, node, &value);
}

static bool where_search_passes(const struct where_walk *walk,
                                const struct where_link *link, struct str json)
{
    struct jsonpath_search found = {0};
    bool is_found = jsonpath_find(&found, json, link->condition->name);

    if (found.saw_repeat) {
        return false;
    }
    return is_found && found.value.kind != JSONSCAN_NULL
               ? where_link_passes(walk, link, &found.value)
               : link->condition->must_be_missing && !found.saw_misfit;
}

/* A path that does not fit the value fails, even with `exists = false`: an
 * array or a text may hold that name. */
static bool where_json_passes(const struct where *where, struct str value,
                              const struct json_marks *marks,
                              const struct condition_reader *reader)
{
    struct where_walk walk = {
        .scan = path_scan(value), .reader = reader, .marks = marks};
    struct str json =
        str_sub(walk.scan.at, (size_t)(walk.scan.end - walk.scan.at));

    if (!where_visit(&walk, &where->paths) || !jsonscan_ends(&walk.scan)) {
        return false;
    }
    if (where->has_legacy_fields || (!walk.saw_dot && !where->has_quotes)) {
        return !walk.saw_misfit && walk.passed_count == where->required_count;
    }
    for (const struct where_link *at = where->links; at != NULL;
         at = at->next_of_all) {
        if (!where_search_passes(&walk, at, json)) {
            return false;
        }
    }
    return true;
}

bool where_matches_key_fields(const struct where *where, struct str key,
                              const struct json_marks *marks,
                              const struct condition_reader *reader)
{
    return where->of_key == NULL ||
           where_matches_decoded(where->of_key, &(struct record){.value = key},
                                 marks, reader);
}

bool where_tests_value(const struct where *where)
{
    for (size_t i = 0; i < where->count; i++) {
        if (where->conditions[i].place == CONDITION_VALUE ||
            where->conditions[i].place == CONDITION_JSON) {
            return true;
        }
    }
    return false;
}

bool where_matches(const struct where *where, const struct record *record,
                   const struct condition_reader *reader)
{
    return where_matches_decoded(where, record, NULL, reader);
}

bool where_matches_decoded(const struct where *where,
                           const struct record *record,
                           const struct json_marks *marks,
                           const struct condition_reader *reader)
{
    struct str value = record->value;

    if (!where_matches_key_and_headers(where, record, reader)) {
        return false;
    }
    for (size_t i = 0; i < where->count; i++) {
        const struct condition *c = &where->conditions[i];

        if (c->place == CONDITION_VALUE &&
            (str_is_null(value) || !condition_passes_bytes(c, value, reader))) {
            return false;
        }
        if (c->place == CONDITION_KEY_OR_VALUE &&
            !condition_is_found_in(c, record->key) &&
            !condition_is_found_in(c, value)) {
            return false;
        }
    }
    return where->paths.children == NULL ||
           (!str_is_null(value) &&
            where_json_passes(where, value, marks, reader));
}
