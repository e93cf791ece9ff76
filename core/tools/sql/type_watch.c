/* type_watch.c - see type_watch.h. */
#include "tools/sql/type_watch.h"

#include "base/decimal.h"
#include "plugin/format/json_marks.h"

enum { WATCH_EXPRESSION_BYTES_MAX = 60 };

/* Whether a step of a path may lead to an item of an array. */
static bool watch_is_index(const char *step)
{
    return step[0] == '*' || (step[0] >= '0' && step[0] <= '9');
}

void type_watch_add(struct type_watch *watch, struct watched_field field)
{
    const char *dot = field.path == NULL ? NULL : strrchr(field.path, '.');

    field.last_name =
        str_of(dot == NULL || watch_is_index(dot + 1) ? "" : dot + 1);
    watch->wants_times |= field.use > FIELD_VALUE;
    for (size_t i = 0; field.path != NULL && i < watch->count; i++) {
        struct watched_field *at = &watch->fields[i];

        if (strcmp(at->path, field.path) == 0 && str_is_null(at->equal_to) &&
            at->expression.ptr == field.expression.ptr) {
            *at = field.use > at->use ? field : *at;
            return;
        }
    }
    if (field.path != NULL && watch->count < TYPE_WATCH_FIELDS_MAX) {
        watch->fields[watch->count++] = field;
    }
}

static bool watch_misreads(const struct watched_field *field,
                           const struct logical_type *type)
{
    return field->use == FIELD_AS_IS
               ? type->kind == LOGICAL_DECIMAL
               : field_type_is_misread(type, field->use) &&
                     !(field->is_converted &&
                       field_type_is_converted(type, field->use));
}

static void watch_judge(struct watched_field *field,
                        const struct jsonscan_value *value,
                        const struct json_marks *marks)
{
    const struct logical_type *type =
        json_mark_type(json_marks_find(marks, value));

    if (!watch_misreads(field, type)) {
        field->has_other_type |= value->kind != JSONSCAN_NULL;
        field->has_scalar |=
            value->kind != JSONSCAN_NULL && value->kind != JSONSCAN_OBJECT;
    } else if (str_is_null(field->equal_to) ||
               (decimal_is_valid(value->text) &&
                decimal_equal(value->text, field->equal_to) &&
                !str_eq(value->text, field->equal_to))) {
        field->misread = type;
    }
}

/* Reads the next value, and judges its parts at the rest of the path. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static void watch_visit(struct watched_field *field, const char *path,
                        struct jsonscan *scan, const struct json_marks *marks)
{
    struct jsonscan_value value = {0};
    struct jsonscan_level level;
    struct str name;

    if (path[0] == '\0' || !jsonscan_enter(scan, &level)) {
        if (jsonscan_read(scan, &value) && path[0] == '\0') {
            watch_judge(field, &value, marks);
        }
        return;
    }
    name = str_sub(path + 1, strcspn(path + 1, "."));
    while (jsonscan_member(scan, &level, &value)) {
        if (level.is_object
                ? str_eq(name, STR_LIT("*")) || str_eq(name, value.text)
                : watch_is_index(name.ptr)) {
            watch_visit(field, name.ptr + name.len, scan, marks);
        } else {
            (void)jsonscan_read(scan, &value);
        }
    }
}

/* Whether a misread type follows the last name of the path. This spares most
 * values the walk. */
static bool watch_may_misread(const struct watched_field *field,
                              const struct json_marks *marks)
{
    struct str name = field->last_name;
    size_t before = name.len + strlen("\":");

    for (size_t i = 0; i < marks->count; i++) {
        const struct json_mark *mark = &marks->items[i];

        if ((name.len == 0 ||
             (mark->offset >= before &&
              marks->json[mark->offset - before] == name.ptr[0] &&
              memcmp(marks->json + mark->offset - before, name.ptr, name.len) ==
                  0)) &&
            watch_misreads(field, json_mark_type(mark))) {
            return true;
        }
    }
    return false;
}

static bool watch_is_of_key(const struct watched_field *field)
{
    return field->path[0] == TYPE_WATCH_KEY[0];
}

void type_watch_see(struct type_watch *watch, bool is_key, struct str value,
                    const struct json_marks *marks)
{
    for (size_t i = 0; value.len > 0 && i < watch->count; i++) {
        struct watched_field *field = &watch->fields[i];
        struct jsonscan scan = {.at = value.ptr, .end = value.ptr + value.len};
        bool needs_other = field->peer != NULL ? !field->has_scalar
                                               : watch->tables_count > 1 &&
                                                     !field->has_other_type;

        if (is_key == watch_is_of_key(field) &&
            (needs_other ||
             (field->misread == NULL && watch_may_misread(field, marks)))) {
            watch_visit(field,
                        field->path + (is_key ? strlen(TYPE_WATCH_KEY) : 0),
                        &scan, marks);
        }
    }
}

static bool watch_is_wrong(const struct type_watch *watch,
                           const struct watched_field *field)
{
    /* Two wrappers are equal as they are. */
    for (size_t i = 0; field->peer != NULL && i < watch->count; i++) {
        if (watch->fields[i].has_scalar &&
            strcmp(watch->fields[i].path, field->peer) == 0) {
            return true;
        }
    }
    /* A join may compare only the table in which it has another type. */
    return field->peer == NULL &&
           (watch->tables_count < 2 || !field->has_other_type);
}

static void watch_explain(const struct watched_field *field,
                          struct why *warning)
{
    const struct logical_type *type = field->misread;
    bool is_long = field->expression.len > WATCH_EXPRESSION_BYTES_MAX;
    const char *root = watch_is_of_key(field) ? "" : "$";
    struct arena arena = {0};
    const char *it;

    if (field->use == FIELD_AS_IS) {
        (void)why_set(warning, ERR_INVALID,
                      "the decimal %s%s is compared as text, so 9.50 is "
                      "greater than 10.00 and differs from 9.5; put "
                      "cast(... as real) around it",
                      root, field->path);
        return;
    }
    it = is_long ? "FIELD" : arena_str(&arena, field->expression).ptr;
    (void)why_set(
        warning, ERR_INVALID,
        "%s%.80s is a %s, which is read here as %s; write %s in place "
        "of %s",
        root, field->path, type->name,
        type->part != NULL ? "the text of an object" : "a bare number",
        field_type_remedy(type, field->use, it, &arena).ptr, it);
    arena_reset(&arena);
}

void type_watch_warn(const struct type_watch *watch, struct why *warning)
{
    for (size_t i = 0; i < watch->count; i++) {
        if (watch->fields[i].misread != NULL &&
            watch_is_wrong(watch, &watch->fields[i])) {
            watch_explain(&watch->fields[i], warning);
            return;
        }
    }
}
