/* view_decoded.c - see view_decoded.h. */
#include "plugin/view/view_decoded.h"

#include "metadata/model/registry_core.h"
#include "plugin/format/json_marks.h"

static bool view_tests_value(const struct where *where)
{
    for (size_t i = 0; i < where->count; i++) {
        if (where->conditions[i].place != CONDITION_KEY &&
            where->conditions[i].place != CONDITION_HEADER) {
            return true;
        }
    }
    return false;
}

/* The record as the view's decoder sees it. */
static struct record view_record(const struct topic_view *view,
                                 const struct record *record)
{
    return view->has_legacy_fields ? (struct record){.value = record->value}
                                   : *record;
}

bool view_decoded_shows(const struct topic_view *view,
                        const struct decoder *decoder,
                        const struct record *record,
                        const struct condition_reader *reader)
{
    struct json_marks marks;
    struct decoder_found found;
    struct record decoded;
    struct arena scratch;
    struct why why;
    bool is_shown;

    if (!decoder_may_identify(record, SCHEMA_VALUE) ||
        !view_tests_value(&view->where)) {
        return topic_view_shows(view, record, reader);
    }
    marks = (struct json_marks){0};
    scratch = (struct arena){0};
    decoded = view_record(view, record);
    found = decoder_identify(decoder, &decoded, SCHEMA_VALUE, &scratch);
    decoded = *record;
    is_shown =
        found.schema == NULL || found.schema->type == REGISTRY_JSON ||
                decoder_json_marked(found.schema, found.bytes, &scratch,
                                    &decoded.value, &marks, &why)
            ? topic_view_shows(view, record, reader)
            : where_matches_decoded(&view->where, &decoded, &marks, reader);
    arena_reset(&scratch);
    return is_shown;
}

enum err view_decoded_select(const struct topic_view *view,
                             const struct decoder *decoder,
                             struct record *record, struct arena *arena,
                             struct why *why)
{
    const struct record seen = view_record(view, record);
    struct str *value = &record->value;
    struct arena scratch = {0};
    struct str json =
        view->select.count > 0 && decoder_may_identify(&seen, SCHEMA_VALUE)
            ? decoder_read(decoder, &seen, SCHEMA_VALUE, &scratch)
            : *value;
    bool is_decoded = json.ptr != value->ptr;
    enum err err = select_apply(&view->select, json,
                                is_decoded ? &scratch : arena, value, why);

    if (is_decoded) {
        *value = arena_str(arena, *value);
    }
    if (is_decoded && schema_header_is_possible(&seen)) {
        schema_header_remove(record, SCHEMA_VALUE, arena);
    }
    arena_reset(&scratch);
    return err;
}
