/* round_masks.c - warns if a copy shows fields that its source hides, or has
 * masked values. server/api/mirror_masks.h describes the masks of each side. */
#include "tools/mirror/round_private.h"

#include "base/mem.h"
#include "plugin/host/hiding_core.h"
#include "tools/client/configs.h"

enum { MASKS_TEXT_BYTES = 200 };

/* The last comparison of a topic that has masks at the source. */
struct round_masks {
    bool has_ours;
    bool are_same;
    bool exempts_mirror; /* so even a masked copy gets hidden fields */
    char theirs[MASKS_TEXT_BYTES];     /* the names of the plugins */
    char open_field[MASKS_TEXT_BYTES]; /* shown only here; or empty */
};

/* NULL: the topic has no mask. */
static const struct jsontree *
masks_read(const struct describe_configs_response_result *configs,
           struct arena *arena)
{
    struct str text = configs_value(configs, STR_LIT(TOPIC_MASKS));
    struct jsontree *masks;

    return text.len == 0 || jsontree_parse(text, arena, &masks, NULL) ? NULL
                                                                      : masks;
}

/* A mask that does not list its fields is trusted. */
static bool masks_hide(const struct jsontree *masks, struct str field)
{
    bool hides = jsontree_member(masks, "lists_all")->whole == 0;

    for (const struct jsontree *list = jsontree_member(masks, "lists")->first;
         list != NULL; list = list->next) {
        for (const struct jsontree *at = list->first; at != NULL && !hides;
             at = at->next) {
            hides = at->kind == JSONTREE_TEXT &&
                    hiding_covers(at->text, field, false);
        }
    }
    return hides;
}

/* A field that only the source hides, or an empty text. */
static struct str masks_find_open(const struct jsontree *theirs,
                                  const struct jsontree *ours)
{
    for (const struct jsontree *list = jsontree_member(theirs, "lists")->first;
         list != NULL; list = list->next) {
        for (const struct jsontree *at = list->first; at != NULL;
             at = at->next) {
            if (at->kind == JSONTREE_TEXT && !masks_hide(ours, at->text)) {
                return at->text;
            }
        }
    }
    return STR_LIT("");
}

void round_compare_masks(struct round *round, const struct round_topic *topic,
                         const struct describe_configs_response_result *there,
                         const struct describe_configs_response_result *here)
{
    const struct jsontree *theirs = masks_read(there, &round->arena);
    const struct jsontree *ours = masks_read(here, &round->arena);
    struct round_masks *noted;
    struct str plugins;
    struct str open;

    mem_free(map_remove(&round->masks, topic->name));
    if (theirs == NULL) {
        return;
    }
    plugins = jsontree_member(theirs, "plugins")->text;
    noted = MEM_NEW(struct round_masks);
    noted->has_ours = ours != NULL;
    noted->are_same = ours != NULL && jsontree_number(ours, "digest") ==
                                          jsontree_number(theirs, "digest");
    open = ours == NULL || noted->are_same ? STR_LIT("")
                                           : masks_find_open(theirs, ours);
    noted->exempts_mirror = jsontree_member(theirs, "is_exempt")->whole != 0;
    snprintf(noted->theirs, sizeof(noted->theirs), "%.*s", STR_ARG(plugins));
    snprintf(noted->open_field, sizeof(noted->open_field), "%.*s",
             STR_ARG(open));
    (void)map_put(&round->masks, topic->name, noted);
}

static bool masks_have_changed_records(const struct mirror_topic *copy)
{
    bool is_masked = false;

    for (int32_t i = 0; copy != NULL && i < copy->partitions_count; i++) {
        is_masked |= copy->facts[i].is_masked;
    }
    return is_masked;
}

bool round_lacks_mask(const struct round *round,
                      const struct round_topic *topic)
{
    const struct round_masks *masks = map_find(&round->masks, topic->name);

    return masks != NULL &&
           (!masks->has_ours || masks->open_field[0] != '\0') &&
           (masks->exempts_mirror || !masks_have_changed_records(topic->copy));
}

static struct mirror_fault masks_warn_of_open(const struct round_masks *masks,
                                              struct arena *arena)
{
    struct str text =
        masks->has_ours
            ? arena_printf(
                  arena,
                  "the source hides the field \"%s\", but readers here "
                  "see it",
                  masks->open_field)
            : arena_printf(arena,
                           "the source has the mask %s and the copy has none, "
                           "so readers here see the hidden fields",
                           masks->theirs);

    return (struct mirror_fault){
        .severity = MIRROR_WARNING,
        .cause = "no_mask",
        .subject = masks->has_ours ? masks->open_field : masks->theirs,
        .text = text.ptr,
        .remedy = "declare the source's serializers here too"};
}

/* The broker has this warning too, but knows nothing of the source's masks. A
 * copy with the same masks was meant to get the stored values. */
static struct mirror_fault masks_warn_of_values(const struct round_masks *masks,
                                                struct arena *arena)
{
    return (struct mirror_fault){
        .severity = masks->are_same ? MIRROR_WARNING : MIRROR_NOTE,
        .cause = "masked",
        .text = arena_printf(arena, MIRROR_MASKED ", by %s at the source",
                             masks->theirs)
                    .ptr,
        .remedy = MIRROR_MASKED_REMEDY};
}

void round_warn_of_masks(struct round *round, struct round_topic *topic)
{
    const struct round_masks *masks = map_find(&round->masks, topic->name);

    if (round_lacks_mask(round, topic)) {
        round_warn(round, &topic->warnings,
                   masks_warn_of_open(masks, &round->arena));
    } else if (masks != NULL && masks_have_changed_records(topic->copy)) {
        round_warn(round, &topic->warnings,
                   masks_warn_of_values(masks, &round->arena));
    }
}
