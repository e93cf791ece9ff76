/* plan_masks_core.c - warns of serializers that would hide less.
 *
 * Plugins do not declare what they hide. So it reads the options of redact, and
 * suspects every other plugin that runs at a fetch. */
#include "config/plan/plan_private.h"

enum { MASKS_SHOWN_BYTES = 1000 };

static void masks_compare_redact(struct arena *arena, struct plan_item *item,
                                 struct str before, struct str after)
{
    struct str hidden = arena_printf(
        arena, "%.*s%.*s", STR_ARG(plan_member(after, STR_LIT("mask"))),
        STR_ARG(plan_member(after, STR_LIT("remove"))));
    struct str lists[] = {plan_member(before, STR_LIT("mask")),
                          plan_member(before, STR_LIT("remove"))};
    struct str reader =
        plan_find_missing(plan_member(after, STR_LIT("except")),
                          plan_member(before, STR_LIT("except")));
    size_t kept = hidden.len;

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        struct str field;

        while (hidden.len - kept < MASKS_SHOWN_BYTES &&
               !str_is_null(field = plan_find_missing(lists[i], hidden))) {
            hidden = arena_printf(arena, "%s %.*s", hidden.ptr, STR_ARG(field));
        }
    }
    if (hidden.len > kept) {
        plan_warn(
            arena, item,
            arena_printf(arena, "redact no longer hides%s", hidden.ptr + kept));
    }
    if (!str_is_null(reader)) {
        plan_warn(arena, item,
                  arena_printf(
                      arena,
                      "redact hides nothing from new exceptions, such as %.*s",
                      STR_ARG(reader)));
    }
}

static void masks_compare(struct arena *arena, struct plan_item *item,
                          const struct attachment *now,
                          const struct settings_plugin *wanted)
{
    bool stays =
        wanted != NULL && str_eq(wanted->spec.words.mode, STR_LIT("live"));
    bool at_fetch = (now->flags & ATTACHMENT_HAS_ON_FETCH) != 0;

    if (at_fetch &&
        (!stays || (wanted->spec.flags & ATTACHMENT_HAS_ON_FETCH) == 0)) {
        plan_warn(arena, item,
                  arena_printf(arena,
                               "%s no longer runs at a fetch, so readers get "
                               "everything that it hides in stored records",
                               now->plugin.ptr));
    } else if (str_eq(now->plugin, STR_LIT("redact"))) {
        masks_compare_redact(arena, item, now->options,
                             stays ? wanted->spec.options : STR_LIT("{}"));
    } else if (at_fetch) {
        plan_warn(
            arena, item,
            arena_printf(
                arena,
                "%s runs at a fetch, so readers may get data that it hides now",
                now->plugin.ptr));
    }
}

void plan_warn_of_masks(struct arena *arena, struct plan_item *item)
{
    for (size_t i = 0; i < item->chain_count && !uuid_is_zero(item->topic_id);
         i++) {
        const struct plan_plugin *pair = &item->chain[i];

        if (!pair->is_same && pair->attached != NULL &&
            pair->attached->mode == ATTACHMENT_LIVE) {
            masks_compare(arena, item, pair->attached, pair->wanted);
        }
    }
}

static bool masks_exempts(const struct lineup *serializers, struct str quoted)
{
    for (int32_t i = 0; i < lineup_count(serializers); i++) {
        const struct attachment *at = &serializers->items[i];
        struct str except = plan_member(at->options, STR_LIT("except"));

        if (at->mode == ATTACHMENT_LIVE &&
            str_eq(at->plugin, STR_LIT("redact")) &&
            memmem(except.ptr, except.len, quoted.ptr, quoted.len) != NULL) {
            return true;
        }
    }
    return false;
}

struct str plan_find_unmasked(const struct topics *topics, struct str role,
                              struct arena *arena)
{
    struct str quoted = arena_printf(arena, "\"Role:%.*s\"", STR_ARG(role));
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (masks_exempts(topic->serializers, quoted)) {
            return topic->name;
        }
    }
    for (size_t at = 0; topics_next_view(topics, &at, &topic);) {
        if (masks_exempts(topic->serializers, quoted)) {
            return topic->name;
        }
    }
    return STR_NULL;
}
