/* mirror_masks.c - see mirror_masks.h. */
#include "server/api/mirror_masks.h"

#include "base/fingerprint.h"
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "config/plan/dataflow_trace_core.h"
#include "plugin/host/traits_core.h"
#include "server/api/authorize.h"
#include "server/api/lookup.h"
#include "server/api/session.h"

/* A config's value has at most 32 KiB. */
enum { MASKS_LISTS_BYTES_MAX = 30000 };

struct masks {
    struct str plugins;
    struct str lists;
    uint64_t digest;
    bool lists_all;
    bool is_exempt;
};

static void masks_append(struct arena *arena, struct str *list, struct str item)
{
    *list = arena_printf(arena, "%s%s%.*s", list->ptr, list->len > 0 ? "," : "",
                         STR_ARG(item));
}

static void masks_add(const struct api_request *r, const struct attachment *a,
                      struct masks *masks)
{
    const struct image *image = controller_image(r->api->options.controller);
    struct traits traits = traits_of_stored(a, image->plugins);
    bool is_exempt =
        dataflow_exempts(authorize_auth(r), api_principal(r),
                         jsonscan_get(a->options, STR_LIT("except")).text);
    bool may_see = is_exempt || principal_mirror(api_principal(r)).len > 0;

    masks_append(r->arena, &masks->plugins, a->plugin);
    fingerprint_text(&masks->digest, a->plugin);
    masks->is_exempt |= is_exempt;
    masks->lists_all &= traits.lists_all && may_see;
    for (int32_t i = 0; i < traits.options_count; i++) {
        struct jsonscan_value list =
            jsonscan_get(a->options, traits.options[i]);

        if (str_is_null(list.text) || list.kind != JSONSCAN_ARRAY) {
            continue;
        }
        fingerprint_text(&masks->digest, list.text);
        if (masks->lists.len + list.text.len > MASKS_LISTS_BYTES_MAX) {
            masks->lists_all = false;
        } else if (may_see) {
            masks_append(r->arena, &masks->lists, list.text);
        }
    }
}

struct str mirror_masks_describe(const struct api_request *r,
                                 const struct lineup *serializers)
{
    struct masks masks = {STR_LIT(""), STR_LIT(""), .lists_all = true};

    for (int32_t i = 0; i < lineup_count(serializers); i++) {
        const struct attachment *a = &serializers->items[i];

        if ((a->flags & ATTACHMENT_HAS_ON_FETCH) != 0 &&
            a->mode != ATTACHMENT_SHADOW) {
            masks_add(r, a, &masks);
        }
    }
    return masks.plugins.len == 0
               ? masks.plugins
               : JSON_PRINT(r->arena, JSON_TEXT("plugins", masks.plugins),
                            JSON_NUMBER("digest", (int64_t)(masks.digest >> 1)),
                            JSON_ARRAY("lists", JSON_SPLICE(masks.lists)),
                            JSON_BOOL("lists_all", masks.lists_all),
                            JSON_BOOL("is_exempt", masks.is_exempt));
}
