/* view_write.c - see view_write.h. */
#include "view/view_write.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"

static void view_write_value(FILE *out, struct condition_value value)
{
    if (value.kind == JSONSCAN_TEXT) {
        jsonwrite_text(out, value.text);
    } else {
        (void)fwrite(value.text.ptr, 1, value.text.len, out);
    }
}

static struct condition_value view_write_flag(bool is_given, bool flag)
{
    return (struct condition_value){flag ? JSONSCAN_TRUE : JSONSCAN_FALSE,
                                    is_given ? str_of(flag ? "true" : "false")
                                             : STR_NULL};
}

static void view_write_tests(FILE *out, const struct condition *c)
{
    const struct {
        const char *name;
        struct condition_value value;
    } tests[] = {
        {"contains", {JSONSCAN_TEXT, c->contains}},
        {"exists",
         view_write_flag(c->must_exist || c->must_be_missing, c->must_exist)},
        {"max", c->max},
        {"min", c->min},
        {"prefix", {JSONSCAN_TEXT, c->prefix}},
        {"role", view_write_flag(c->must_be_role, true)},
        {"user", view_write_flag(c->must_be_user, true)},
    };
    char before = '{';

    for (size_t i = 0; i < ARRAY_COUNT(tests); i++) {
        if (!str_is_null(tests[i].value.text)) {
            fputc(before, out);
            jsonwrite_text(out, str_of(tests[i].name));
            fputc(':', out);
            view_write_value(out, tests[i].value);
            before = ',';
        }
    }
    fputc('}', out);
}

static void view_write_condition(FILE *out, const struct condition *c)
{
    jsonwrite_text(out, c->field);
    fputc(':', out);
    if (c->values_count == 0) {
        view_write_tests(out, c);
        return;
    }
    for (size_t i = 0; i < c->values_count; i++) {
        fputc(i == 0 ? '[' : ',', out);
        view_write_value(out, c->values[i]);
    }
    fputc(']', out);
}

struct str view_write(const struct topic_view *view, struct arena *arena)
{
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct str written;

    fputs("{\"from\":", out);
    jsonwrite_text(out, view->from);
    fputs(",\"on_error\":", out);
    fputs(view->stops_on_error ? "\"stop\"" : "\"skip\"", out);
    for (size_t i = 0; i < view->select.count; i++) {
        fputs(i == 0 ? ",\"select\":[" : ",", out);
        jsonwrite_text(out, view->select.paths[i]);
    }
    fputs(view->select.count > 0 ? "],\"tombstones\":" : ",\"tombstones\":",
          out);
    fputs(view->has_tombstones ? "true" : "false", out);
    for (size_t i = 0; i < view->where.count; i++) {
        fputs(i == 0 ? ",\"where\":{" : ",", out);
        view_write_condition(out, &view->where.conditions[i]);
    }
    fputs(view->where.count > 0 ? "}}" : "}", out);
    written = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return written;
}
