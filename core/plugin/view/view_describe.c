/* view_describe.c - see view_describe.h. Equal values have equal texts, because
 * the form is canonical. */
#include "plugin/view/view_describe.h"

#include "base/jsonscan.h"
#include "wire/writer.h"

struct describer {
    struct arena *arena;
    struct writer w;
    bool is_new;
};

/* The JSON of the member with this undecoded name; null: it is missing. */
static struct str describe_member(struct str object, struct str name)
{
    struct jsonscan_value value = jsonscan_get(object, name);

    return value.kind == JSONSCAN_TEXT
               ? str_sub(value.text.ptr - 1, value.text.len + 2)
               : value.text;
}

static struct str describe_or(struct str text, const char *otherwise)
{
    return str_is_null(text) ? str_of(otherwise) : text;
}

static void describe_key(struct describer *d, const char *prefix,
                         struct str name, struct str before, struct str after)
{
    struct str from = describe_or(describe_member(before, name), "not set");
    struct str to = describe_or(describe_member(after, name), "not set");
    struct str part;

    if (str_eq(from, to)) {
        return;
    }
    from = d->is_new ? STR_LIT("")
                     : arena_printf(d->arena, "%.*s -> ", STR_ARG(from));
    part = arena_printf(d->arena, "%s%s%.*s %s%.*s",
                        writer_output(&d->w).len > 0 ? ", " : "", prefix,
                        STR_ARG(name), from.ptr, STR_ARG(to));
    writer_raw(&d->w, part.ptr, part.len);
}

/* The conditions that the view gets, then those that it loses. */
static void describe_where(struct describer *d, struct str before,
                           struct str after)
{
    struct jsonscan scan = {.at = after.ptr, .end = after.ptr + after.len};
    struct jsonscan_value key;
    struct jsonscan_value value;

    while (jsonscan_next(&scan, &key, &value)) {
        describe_key(d, "where ", key.text, before, after);
    }
    scan = (struct jsonscan){.at = before.ptr, .end = before.ptr + before.len};
    while (jsonscan_next(&scan, &key, &value)) {
        if (str_is_null(describe_member(after, key.text))) {
            describe_key(d, "where ", key.text, before, after);
        }
    }
}

static bool describe_tests_value(struct str definition)
{
    struct str where =
        describe_or(describe_member(definition, STR_LIT("where")), "{}");
    struct jsonscan scan = {.at = where.ptr, .end = where.ptr + where.len};
    struct jsonscan_value key;
    struct jsonscan_value value;

    while (jsonscan_next(&scan, &key, &value)) {
        if (key.text.len >= strlen("value") &&
            memcmp(key.text.ptr, "value", strlen("value")) == 0) {
            return true;
        }
    }
    return false;
}

struct str view_describe(struct str before, struct str after,
                         struct arena *arena)
{
    struct describer d = {.arena = arena, .is_new = str_is_null(before)};
    struct str where = STR_LIT("where");

    /* A new view shows only what differs from the usual settings. */
    before = describe_or(before,
                         describe_tests_value(after)
                             ? "{\"on_error\":\"stop\",\"tombstones\":false}"
                             : "{\"on_error\":\"stop\",\"tombstones\":true}");
    writer_init(&d.w, arena, 256);
    describe_key(&d, "", STR_LIT("from"), before, after);
    describe_where(&d, describe_or(describe_member(before, where), "{}"),
                   describe_or(describe_member(after, where), "{}"));
    describe_key(&d, "", STR_LIT("select"), before, after);
    describe_key(&d, "", STR_LIT("on_error"), before, after);
    describe_key(&d, "", STR_LIT("tombstones"), before, after);
    return arena_str(arena, describe_or(writer_output(&d.w), ""));
}
