/* plan_masks_core.c - finds serializers that would hide less.
 *
 * A plugin's `hides` names the options that list its fields, and its option
 * `except` lists the readers that see them. Weakening such a mask needs
 * --allow-reveal. So does removing any plugin that runs at a fetch, or changing
 * one of a view. Editing another plugin of a topic only gets a warning. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "cluster/controller/plugin_attach_core.h"
#include "plugin/host/hiding_core.h"

enum { MASKS_SHOWN_BYTES = 1000 };

static void masks_reveal(struct arena *arena, struct plan_item *item,
                         struct str text)
{
    item->reveals =
        item->reveals.len == 0
            ? text
            : arena_printf(arena, "%s; %s", item->reveals.ptr, text.ptr);
}

/* Whether the option is not set, or is a list of texts. */
static bool masks_is_list(struct str options, struct str name)
{
    struct jsonscan_value value;

    return !plan_option_find(options, name, &value) ||
           (value.kind != JSONSCAN_TEXT &&
            (str_eq(value.text, STR_LIT("{}")) ||
             str_eq(value.text, STR_LIT("[]")) ||
             !str_is_null(plan_find_missing(value.text, STR_LIT("")))));
}

/* Whether the option changes in a way that cannot be compared name by name. */
static bool masks_is_unclear(struct str before, struct str after,
                             struct str name)
{
    return !str_eq(plan_member(before, name), plan_member(after, name)) &&
           (!masks_is_list(before, name) || !masks_is_list(after, name));
}

/* The fields that only the stored plugin hides, each after a blank. wanted: may
 * be NULL. */
static const char *masks_list_uncovered(const struct attachment *now,
                                        const struct traits *before,
                                        const struct settings_plugin *wanted,
                                        struct arena *arena)
{
    struct attachment_spec stored = attachment_spec_of(now);
    struct str text = STR_LIT("");
    struct hidings kept = {0};
    struct hidings old = {0};

    if (wanted != NULL) {
        struct traits after = settings_traits(wanted);

        hiding_add(&kept, &wanted->spec, &after, arena);
    }
    hiding_add(&old, &stored, before, arena);
    for (size_t i = 0; i < old.count && text.len < MASKS_SHOWN_BYTES; i++) {
        struct str field = old.items[i].field;

        if (!str_is_null(field) && !hiding_lists(&kept, field)) {
            text = arena_printf(arena, "%s \"%s\"", text.ptr, field.ptr);
            *ARRAY_PUSH_LEAN(arena, kept.items, kept.count) = old.items[i];
        }
    }
    return text.ptr;
}

/* Reports uncovered fields and new exceptions. Returns false if the options do
 * not tell whether the plugin hides less. wanted: NULL if it stops running. */
static bool masks_compare_options(struct arena *arena, struct plan_item *item,
                                  const struct attachment *now,
                                  const struct traits *traits,
                                  const struct settings_plugin *wanted)
{
    struct str after = wanted == NULL ? STR_LIT("{}") : wanted->spec.options;
    struct str except = STR_LIT("except");
    struct str reader = plan_find_missing(plan_member(after, except),
                                          plan_member(now->options, except));
    const char *fields = masks_list_uncovered(now, traits, wanted, arena);

    if (fields[0] != '\0') {
        masks_reveal(arena, item,
                     arena_printf(arena, "%s no longer hides%s",
                                  now->plugin.ptr, fields));
    }
    if (!str_is_null(reader)) {
        masks_reveal(
            arena, item,
            arena_printf(arena,
                         "%s hides nothing from new exceptions, such as %.*s",
                         now->plugin.ptr, STR_ARG(reader)));
    }
    if (!str_is_null(reader) || fields[0] != '\0') {
        return true;
    }
    for (int32_t i = 0; i < traits->options_count; i++) {
        if (masks_is_unclear(now->options, after, traits->options[i])) {
            return false;
        }
    }
    return traits->options_count > 0 &&
           !masks_is_unclear(now->options, after, except);
}

/* Whether `others` has each of these options, apart from the lists. */
static bool masks_has_options(struct str options, struct str others,
                              const struct traits *traits)
{
    struct jsonscan scan = {.at = options.ptr,
                            .end = options.ptr + options.len};
    struct jsonscan_value name;
    struct jsonscan_value value;

    while (jsonscan_next(&scan, &name, &value)) {
        bool is_list = str_eq(name.text, STR_LIT("except"));

        for (int32_t i = 0; i < traits->options_count; i++) {
            is_list |= str_eq(name.text, traits->options[i]);
        }
        if (!is_list && !str_eq(value.text, plan_member(others, name.text))) {
            return false;
        }
    }
    return true;
}

/* Whether the mask treats its listed fields as it did. A new version of the
 * shipped mask is trusted, and so are its other options. */
static bool masks_works_alike(const struct plan_plugin *pair,
                              const struct traits *traits)
{
    const struct attachment_spec *wanted = &pair->wanted->spec;
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];

    if (pair->source == NULL) {
        return false;
    }
    plugin_attach_digest(pair->source->files, pair->source->files_count,
                         digest);
    if (traits_of_name(wanted->plugin).hides) {
        return strcmp(digest, pair->digest) == 0 ||
               !str_eq(pair->source->version, wanted->version);
    }
    return strcmp(digest, pair->digest) == 0 &&
           masks_has_options(pair->attached->options, wanted->options,
                             traits) &&
           masks_has_options(wanted->options, pair->attached->options, traits);
}

static void masks_compare(const struct plan_work *work, struct plan_item *item,
                          const struct plan_plugin *pair)
{
    struct arena *arena = work->arena;
    const struct attachment *now = pair->attached;
    const struct settings_plugin *wanted = pair->wanted;
    struct traits traits = traits_of_stored(now, work->input->state->plugins);
    bool stays =
        wanted != NULL && str_eq(wanted->spec.words.mode, STR_LIT("live"));
    bool at_fetch = (now->flags & ATTACHMENT_HAS_ON_FETCH) != 0;
    bool reveals = traits.hides || item->resource == RESOURCE_VIEW;
    const char *text = NULL;

    if (at_fetch &&
        (!stays || (wanted->spec.flags & ATTACHMENT_HAS_ON_FETCH) == 0)) {
        reveals = true;
        text = "no longer runs at a fetch, so readers get everything that it "
               "hides in stored records";
    } else if (traits.hides &&
               masks_compare_options(arena, item, now, &traits,
                                     stays ? wanted : NULL) &&
               (!stays || masks_works_alike(pair, &traits))) {
        return;
    } else if (at_fetch) {
        text = "runs at a fetch, so readers may get data that it hides now";
    } else if (traits.hides && !traits.is_guess) {
        text = "hides fields, which new records may keep after this change";
    }
    if (text != NULL) {
        (reveals ? masks_reveal : plan_warn)(
            arena, item, arena_printf(arena, "%s %s", now->plugin.ptr, text));
    }
}

/* The setting's word if the mask's failures let records through; else null. */
static struct str masks_find_lenient(const struct attachment_spec *spec)
{
    struct str word = (spec->flags & ATTACHMENT_HAS_ON_FETCH) != 0
                          ? spec->words.on_fetch_error
                          : spec->words.on_error;

    return str_eq(word, STR_LIT("pass")) || str_eq(word, STR_LIT("mark"))
               ? word
               : STR_NULL;
}

static void masks_check_failures(const struct plan_work *work,
                                 struct plan_item *item,
                                 const struct plan_plugin *pair)
{
    const struct attachment_spec *spec = &pair->wanted->spec;
    struct attachment_spec now = {0};
    struct str word = masks_find_lenient(spec);
    struct traits traits;

    if (pair->attached != NULL) {
        now = attachment_spec_of(pair->attached);
    }
    if (str_is_null(word) || !str_is_null(masks_find_lenient(&now))) {
        return;
    }
    traits = settings_traits(pair->wanted);
    if (traits.hides && !traits.is_guess) {
        (pair->attached != NULL && !plan_item_is_new(item) ? masks_reveal
                                                           : plan_warn)(
            work->arena, item,
            arena_printf(work->arena,
                         "%s = \"%s\" lets a record through unmasked if "
                         "%s fails for it: remove that setting",
                         (spec->flags & ATTACHMENT_HAS_ON_FETCH) != 0
                             ? "on_fetch_error"
                             : "on_error",
                         word.ptr, spec->plugin.ptr));
    }
}

/* The masks of a deleted topic still hide its dead letters. */
static bool masks_have_records(const struct plan_work *work,
                               const struct plan_item *item)
{
    return !plan_item_is_new(item) ||
           topics_find(&work->input->state->topics,
                       arena_printf(work->arena, "%.*s.dlq",
                                    STR_ARG(item->name))) != NULL;
}

void plan_warn_of_masks(const struct plan_work *work, struct plan_item *item)
{
    for (size_t i = 0; i < item->chain_count; i++) {
        const struct plan_plugin *pair = &item->chain[i];

        if (pair->is_same) {
            continue;
        }
        if (pair->wanted != NULL &&
            pair->wanted->spec.stage == ATTACHMENT_SERIALIZER) {
            masks_check_failures(work, item, pair);
        }
        if (pair->attached != NULL &&
            pair->attached->stage == ATTACHMENT_SERIALIZER &&
            pair->attached->mode == ATTACHMENT_LIVE &&
            masks_have_records(work, item)) {
            masks_compare(work, item, pair);
        }
    }
}
