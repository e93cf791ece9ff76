/* replay_core.c - see replay_core.h. */
#include "plugin/render/replay_core.h"

#include "base/jsonscan.h"
#include "base/registry.h"
#include "plugin/host/hiding_core.h"

const char *const replay_verdict_names[REPLAY_VERDICTS] = {"plain", "stored",
                                                           "denied", "exposed"};

enum replay_verdict replay_decide(struct replay_facts facts)
{
    if (!facts.is_masked_for_caller && !facts.is_masked_for_others) {
        return REPLAY_PLAIN;
    }
    if (!facts.is_covered) {
        return REPLAY_EXPOSED;
    }
    return facts.may_read_stored || !facts.is_masked_for_caller ? REPLAY_STORED
                                                                : REPLAY_DENIED;
}

/* --- JSON; a missing value has a null text --- */

static struct jsonscan replay_scan(struct str text)
{
    text = str_is_null(text) ? STR_LIT("") : text;
    return (struct jsonscan){.at = text.ptr, .end = text.ptr + text.len};
}

static struct jsonscan_value replay_next_item(struct jsonscan *array)
{
    struct jsonscan_value item;

    return array->at < array->end && jsonscan_next(array, NULL, &item)
               ? item
               : (struct jsonscan_value){0};
}

static bool replay_is_same(struct jsonscan_value a, struct jsonscan_value b)
{
    return a.kind == b.kind && str_eq(a.text, b.text);
}

/* --- masks --- */

static bool replay_passes(enum attachment_on_error policy)
{
    return policy == ATTACHMENT_MARK || policy == ATTACHMENT_PASS;
}

/* Whether the serializer is live, and shows no record that it fails for, unless
 * the mask does so too. */
static bool replay_is_strict(const struct attachment *a,
                             const struct attachment *mask)
{
    bool is_on_fetch = (a->flags & ATTACHMENT_HAS_ON_FETCH) != 0;

    return a->mode == ATTACHMENT_LIVE &&
           (is_on_fetch ? !replay_passes(a->on_fetch_error) ||
                              replay_passes(mask->on_fetch_error)
                        : !replay_passes(a->on_error));
}

/* Whether `others` has each of these options, apart from `except`. */
static bool replay_has_options(struct str options, struct str others)
{
    struct jsonscan scan = replay_scan(options);
    struct jsonscan_value name, value;

    while (options.len > 0 && jsonscan_next(&scan, &name, &value)) {
        if (!str_eq(name.text, STR_LIT("except")) &&
            !replay_is_same(value, jsonscan_get(others, name.text))) {
            return false;
        }
    }
    return true;
}

/* Adds the fields that it hides. False: it may hide others too. */
static bool replay_add_fields(struct hidings *list, const struct attachment *a,
                              const struct plugin_sources *sources,
                              struct arena *arena)
{
    struct traits traits = traits_of_stored(a, sources);
    struct attachment_spec spec = attachment_spec_of(a);

    hiding_add(list, &spec, &traits, arena);
    return traits.lists_all;
}

static bool replay_covers_fields(const struct lineup *serializers,
                                 const struct attachment *mask,
                                 const struct plugin_sources *sources)
{
    struct arena arena = {0};
    struct hidings theirs = {0};
    struct hidings own = {0};
    bool is_covered = replay_add_fields(&own, mask, sources, &arena);

    for (int32_t s = 0; s < lineup_count(serializers); s++) {
        size_t before = theirs.count;

        if (replay_is_strict(&serializers->items[s], mask) &&
            !replay_add_fields(&theirs, &serializers->items[s], sources,
                               &arena)) {
            theirs.count = before;
        }
    }
    for (size_t i = 0; is_covered && i < own.count; i++) {
        is_covered = hiding_lists(&theirs, own.items[i].field);
    }
    arena_reset(&arena);
    return is_covered;
}

bool replay_covers(const struct lineup *serializers,
                   const struct attachment *mask,
                   const struct plugin_sources *sources)
{
    for (int32_t i = 0; i < lineup_count(serializers); i++) {
        const struct attachment *a = &serializers->items[i];

        if (replay_is_strict(a, mask) && str_eq(a->plugin, mask->plugin) &&
            a->generation == mask->generation &&
            replay_has_options(a->options, mask->options) &&
            replay_has_options(mask->options, a->options)) {
            return true;
        }
    }
    return replay_covers_fields(serializers, mask, sources);
}

/* --- fixes --- */

/* The four forms of one field. */
enum {
    REPLAY_OUT,
    REPLAY_OUT_MASKED,
    REPLAY_IN,
    REPLAY_IN_MASKED,
    REPLAY_FORMS
};

struct replay_field {
    struct jsonscan_value forms[REPLAY_FORMS];
};

/* jsonscan_read() has bounded the depth. */
static bool replay_field_is_confined(const struct replay_field *field)
{
    const struct jsonscan_value *forms = field->forms;
    enum jsonscan_kind kind = forms[REPLAY_IN].kind;
    bool is_object = kind == JSONSCAN_OBJECT;
    struct jsonscan_value name = {0};
    struct replay_field inner;
    struct jsonscan scans[REPLAY_FORMS];

    if (replay_is_same(forms[REPLAY_OUT], forms[REPLAY_OUT_MASKED])) {
        return true;
    }
    if (forms[REPLAY_IN_MASKED].kind != kind ||
        (!is_object && kind != JSONSCAN_ARRAY)) {
        return !replay_is_same(forms[REPLAY_IN], forms[REPLAY_IN_MASKED]);
    }
    for (int i = 0; i < REPLAY_FORMS; i++) {
        if (forms[i].kind != kind) {
            return false;
        }
        scans[i] = replay_scan(forms[i].text);
    }
    while (jsonscan_next(&scans[REPLAY_OUT], is_object ? &name : NULL,
                         &inner.forms[REPLAY_OUT])) {
        for (int i = REPLAY_OUT + 1; i < REPLAY_FORMS; i++) {
            inner.forms[i] = is_object ? jsonscan_get(forms[i].text, name.text)
                                       : replay_next_item(&scans[i]);
        }
        if (!replay_field_is_confined(&inner)) {
            return false;
        }
    }
    return true;
}

bool replay_fix_is_confined(struct replay_pair input, struct replay_pair output)
{
    const struct str texts[REPLAY_FORMS] = {output.stored, output.masked,
                                            input.stored, input.masked};
    struct replay_field whole;

    if (str_eq(output.stored, input.stored) ||
        str_eq(output.stored, output.masked)) {
        return true;
    }
    for (int i = 0; i < REPLAY_FORMS; i++) {
        struct jsonscan scan = replay_scan(registry_payload(texts[i]));

        if (!jsonscan_read(&scan, &whole.forms[i]) || !jsonscan_ends(&scan)) {
            return false;
        }
    }
    return replay_field_is_confined(&whole);
}
