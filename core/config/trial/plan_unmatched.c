/* plan_unmatched.c - see plan_unmatched.h. */
#include "config/trial/plan_unmatched.h"

#include "base/text.h"
#include "config/plan/plan_private.h"
#include "plugin/lua/value.h"
#include "plugin/tm/key_name.h"

enum { UNMATCHED_FIELDS_MAX = 6, UNMATCHED_FIELD_BYTES_MAX = 60 };

static struct str unmatched_describe_record(const struct key_name *name,
                                            struct arena *arena)
{
    size_t count = name->members_count;
    struct str text = arena_printf(arena, "a record with %s",
                                   count == 0   ? "no field"
                                   : count == 1 ? "the field"
                                                : "the fields");

    for (size_t i = 0; i < MIN(count, (size_t)UNMATCHED_FIELDS_MAX); i++) {
        struct str field = name->members[i].field;

        field.len = MIN(field.len, (size_t)UNMATCHED_FIELD_BYTES_MAX);
        text = arena_printf(arena, "%s%s %s", text.ptr, i == 0 ? "" : ",",
                            value_escape(arena, field).ptr);
    }
    return count > UNMATCHED_FIELDS_MAX
               ? arena_printf(arena, "%s and more", text.ptr)
               : text;
}

static const char *unmatched_describe_scalar(struct str text)
{
    int64_t number;

    if (str_to_i64(text, &number)) {
        return "a number";
    }
    return text_is_utf8(text) && memchr(text.ptr, '\0', text.len) == NULL
               ? "text"
               : "binary data";
}

void unmatched_see_key(struct unmatched_side *side,
                       const struct decoder *decoder,
                       const struct record *record, struct arena *arena)
{
    struct str key = record->key;
    struct decoder_found found;
    struct key_name name;

    if (!str_is_null(side->shape) || str_is_null(key)) {
        return;
    }
    found = decoder_identify(decoder, record, SCHEMA_KEY, arena);
    name =
        key_name_read(decoder, found.schema != NULL ? found.bytes : key, arena);
    side->is_composite = name.is_record && str_is_null(key_name_value(&name));
    side->is_single = !name.is_record;
    side->shape = name.is_record
                      ? unmatched_describe_record(&name, arena)
                      : str_of(unmatched_describe_scalar(
                            str_is_null(name.text) ? key : name.text));
}

void unmatched_warn_of_join(const struct unmatched_join *join,
                            struct plan_item *item, struct arena *arena)
{
    const struct unmatched_side *a = &join->sources[0];
    const struct unmatched_side *b = &join->sources[1];
    bool has_shapes =
        join->is_by_key && !str_is_null(a->shape) && !str_is_null(b->shape);
    bool cannot_match = has_shapes && ((a->is_composite && b->is_single) ||
                                       (a->is_single && b->is_composite));
    const char *cause;

    /* The partners of a part may be among the other records. But a key of
     * several fields never equals a single value. */
    if (a->calls == 0 || b->calls == 0 || (join->is_partial && !cannot_match)) {
        return;
    }
    if (has_shapes && join->may_quote && !str_eq(a->shape, b->shape)) {
        cause = arena_printf(arena,
                             "a key of \"%.*s\" is %s, and a key of \"%.*s\" "
                             "is %s; if they are never equal, join `by` a "
                             "field of the values, or else check `within`",
                             STR_ARG(a->topic), a->shape.ptr, STR_ARG(b->topic),
                             b->shape.ptr)
                    .ptr;
    } else if (join->is_by_key) {
        cause = "check that partners have equal keys, and timestamps that "
                "differ by at most `within`";
    } else {
        cause = "check that the fields of `by` are equal in partners, and that "
                "their timestamps differ by at most `within`";
    }
    plan_warn(arena, item,
              arena_printf(arena,
                           "the join finds no pair in the last %d records: %s",
                           a->calls + b->calls, cause));
}

void unmatched_warn_of_lookup(const struct unmatched_side *lookup,
                              bool may_quote, struct plan_item *item,
                              struct arena *arena)
{
    if (lookup->has_match || lookup->calls == 0) {
        return;
    }
    plan_warn(arena, item,
              arena_printf(arena,
                           "tm.lookup finds no row of \"%.*s\" in %d call%s%s%s"
                           ": check the key that the script passes",
                           STR_ARG(lookup->topic), lookup->calls,
                           lookup->calls == 1 ? "" : "s",
                           may_quote ? "; a key of that topic is " : "",
                           may_quote ? lookup->shape.ptr : ""));
}
