/* view_write.c - see view_write.h. */
#include "plugin/view/view_write.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"

static struct json_member view_write_value(const char *name,
                                           struct condition_value value)
{
    return value.kind == JSONSCAN_TEXT ? JSON_TEXT(name, value.text)
                                       : JSON_RAW(name, value.text);
}

static void view_write_condition(struct json *where, const struct condition *c)
{
    struct json values;

    if (c->values_count == 0) {
        JSON_ADD(where, JSON_OBJECT(
                            c->field,
                            JSON_OPTIONAL(JSON_TEXT("contains", c->contains)),
                            JSON_IF(c->must_exist || c->must_be_missing,
                                    JSON_BOOL("exists", c->must_exist)),
                            JSON_OPTIONAL(view_write_value("max", c->max)),
                            JSON_OPTIONAL(view_write_value("min", c->min)),
                            JSON_OPTIONAL(JSON_TEXT("prefix", c->prefix)),
                            JSON_IF(c->must_be_role, JSON_BOOL("role", true)),
                            JSON_IF(c->must_be_user, JSON_BOOL("user", true))));
        return;
    }
    values = jsonwrite_open(where, c->field, false);
    for (size_t i = 0; i < c->values_count; i++) {
        JSON_ADD(&values, view_write_value(NULL, c->values[i]));
    }
    jsonwrite_end(&values);
}

struct str view_write(const struct topic_view *view, struct arena *arena)
{
    struct memtext text;
    struct json object = JSON_BEGIN(
        memtext_open(&text), JSON_TEXT("from", view->from),
        JSON_WORD("on_error", view->stops_on_error ? "stop" : "skip"),
        JSON_IF(view->select.count > 0,
                JSON_TEXTS("select", view->select.paths, view->select.count)),
        JSON_BOOL("tombstones", view->has_tombstones));
    struct str written;

    if (view->where.count > 0) {
        struct json where = jsonwrite_object(&object, "where");

        for (size_t i = 0; i < view->where.count; i++) {
            view_write_condition(&where, &view->where.conditions[i]);
        }
        jsonwrite_end(&where);
    }
    jsonwrite_end(&object);
    written = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return written;
}
