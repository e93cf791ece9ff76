/* decimal_watch.c - see decimal_watch.h. */
#include "tools/sql/decimal_watch.h"

#include "base/decimal.h"
#include "plugin/format/json_decimals.h"

void decimal_watch_add(struct decimal_watch *watch, const char *path,
                       struct str equal_to)
{
    if (path == NULL || watch->count == DECIMAL_WATCH_FIELDS_MAX) {
        return;
    }
    for (size_t i = 0; i < watch->count; i++) {
        if (strcmp(watch->fields[i].path, path) == 0 &&
            str_is_null(watch->fields[i].equal_to)) {
            return;
        }
    }
    watch->fields[watch->count++] =
        (struct decimal_field){.path = path, .equal_to = equal_to};
}

static void watch_judge(struct decimal_field *field,
                        const struct jsonscan_value *value,
                        const struct json_decimals *decimals)
{
    if (!json_decimals_has(decimals, value)) {
        field->has_other_type |= value->kind != JSONSCAN_NULL;
    } else if (str_is_null(field->equal_to) ||
               (decimal_is_valid(value->text) &&
                decimal_equal(value->text, field->equal_to) &&
                !str_eq(value->text, field->equal_to))) {
        field->is_misread = true;
    }
}

/* Reads the next value, and judges its parts at the rest of the path. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static void watch_visit(struct decimal_field *field, const char *path,
                        struct jsonscan *scan,
                        const struct json_decimals *decimals)
{
    struct jsonscan_value value = {0};
    struct jsonscan_level level;
    struct str name;

    if (path[0] == '\0' || !jsonscan_enter(scan, &level)) {
        if (jsonscan_read(scan, &value) && path[0] == '\0') {
            watch_judge(field, &value, decimals);
        }
        return;
    }
    name = str_sub(path + 1, strcspn(path + 1, "."));
    while (jsonscan_member(scan, &level, &value)) {
        if (str_eq(name, STR_LIT("*")) ||
            (level.is_object && str_eq(name, value.text))) {
            watch_visit(field, name.ptr + name.len, scan, decimals);
        } else {
            (void)jsonscan_read(scan, &value);
        }
    }
}

void decimal_watch_see(struct decimal_watch *watch, struct str value,
                       const struct json_decimals *decimals)
{
    if (value.len == 0 || (decimals->count == 0 && watch->tables_count < 2)) {
        return;
    }
    for (size_t i = 0; i < watch->count; i++) {
        struct decimal_field *field = &watch->fields[i];
        struct jsonscan scan = {.at = value.ptr, .end = value.ptr + value.len};

        if (watch->tables_count < 2 ? !field->is_misread
                                    : !field->has_other_type) {
            watch_visit(field, field->path, &scan, decimals);
        }
    }
}

void decimal_watch_warn(const struct decimal_watch *watch, struct why *warning)
{
    for (size_t i = 0; i < watch->count; i++) {
        const struct decimal_field *field = &watch->fields[i];

        /* A join may compare only the table in which it has another type. */
        if (field->is_misread &&
            (watch->tables_count < 2 || !field->has_other_type)) {
            (void)why_set(warning, ERR_INVALID,
                          "the decimal $%s is compared as text, so 9.50 is "
                          "greater than 10.00 and differs from 9.5; put "
                          "cast(... as real) around it",
                          field->path);
            return;
        }
    }
}
