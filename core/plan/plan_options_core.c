/* plan_options_core.c - compares the options of a plugin.
 *
 * The layout of a JSON text counts only if the plugin gets that text. */
#include "plan/plan_private.h"

#include "diff/diff_json_core.h"

bool plan_option_find(struct str options, struct str name,
                      struct jsonscan_value *out)
{
    struct jsonscan scan = {.at = options.ptr,
                            .end = options.ptr + options.len};
    struct jsonscan_value key;

    while (jsonscan_next(&scan, &key, out)) {
        if (str_eq(key.text, name)) {
            return true;
        }
    }
    return false;
}

bool plan_option_is_same(const struct settings_plugin *wanted, struct str name,
                         const struct jsonscan_value *from,
                         const struct jsonscan_value *to)
{
    if (from->kind == to->kind && str_eq(from->text, to->text)) {
        return true;
    }
    for (int32_t i = 0; i < wanted->tables_count; i++) {
        if (str_eq(wanted->tables[i], name)) {
            return diff_json_is_same(from, to);
        }
    }
    return false;
}

/* Both objects have their members in the order of their names. */
static bool options_are_same(const struct settings_plugin *wanted,
                             struct str stored)
{
    struct str given = wanted->spec.options;
    struct jsonscan old = {.at = stored.ptr, .end = stored.ptr + stored.len};
    struct jsonscan new = {.at = given.ptr, .end = given.ptr + given.len};
    struct jsonscan_value old_key;
    struct jsonscan_value key;
    struct jsonscan_value from;
    struct jsonscan_value to;

    while (jsonscan_next(&new, &key, &to)) {
        if (!jsonscan_next(&old, &old_key, &from) ||
            !str_eq(key.text, old_key.text) ||
            !plan_option_is_same(wanted, key.text, &from, &to)) {
            return false;
        }
    }
    return !jsonscan_next(&old, &old_key, &from) && !old.failed && !new.failed;
}

bool plan_plugin_matches(const struct plan_plugin *pair)
{
    struct attachment_spec spec = pair->wanted->spec;
    struct str stored = pair->attached->options;

    if (pair->wanted->tables_count > 0 && stored.len > 0 &&
        !str_eq(spec.options, stored) &&
        options_are_same(pair->wanted, stored)) {
        spec.options = stored;
    }
    return attachment_spec_matches(&spec, pair->attached);
}
