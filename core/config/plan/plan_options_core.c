/* plan_options_core.c - reads the JSON of options and definitions. */
#include "config/plan/plan_private.h"

bool plan_option_find(struct str options, struct str name,
                      struct jsonscan_value *out)
{
    *out = jsonscan_get(options, name);
    return !str_is_null(out->text);
}

struct str plan_member(struct str object, struct str name)
{
    struct jsonscan_value value;

    return plan_option_find(object, name, &value) ? value.text : STR_LIT("");
}

struct jsonscan plan_texts(struct str list)
{
    list = list.len > 0 && list.ptr[0] == '[' ? list : STR_LIT("[]");
    return (struct jsonscan){.at = list.ptr, .end = list.ptr + list.len};
}

bool plan_next_text(struct jsonscan *texts, struct str *out)
{
    struct jsonscan_value value;

    if (!jsonscan_next(texts, NULL, &value) || value.kind != JSONSCAN_TEXT) {
        return false;
    }
    *out = value.text;
    return true;
}

struct str plan_find_missing(struct str list, struct str others)
{
    struct jsonscan texts = plan_texts(list);
    struct str text;

    while (plan_next_text(&texts, &text)) {
        struct str quoted = str_sub(text.ptr - 1, text.len + 2);

        if (memmem(others.ptr, others.len, quoted.ptr, quoted.len) == NULL) {
            return quoted;
        }
    }
    return STR_NULL;
}
