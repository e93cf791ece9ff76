/* mirror_masks.c - see mirror_masks.h. */
#include "server/api/mirror_masks.h"

#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "config/plan/dataflow_trace_core.h"
#include "plugin/host/traits_core.h"
#include "server/api/authorize.h"
#include "server/api/lookup.h"
#include "server/api/session.h"

static void masks_append(struct arena *arena, struct str *list, struct str item)
{
    *list = arena_printf(arena, "%s%s%.*s", list->ptr, list->len > 0 ? "," : "",
                         STR_ARG(item));
}

struct str mirror_masks_describe(const struct api_request *r,
                                 const struct lineup *serializers)
{
    const struct image *image = controller_image(r->api->options.controller);
    struct str plugins = STR_LIT("");
    struct str lists = STR_LIT("");
    bool lists_all = true;
    bool is_exempt = false;

    for (int32_t i = 0; i < lineup_count(serializers); i++) {
        const struct attachment *a = &serializers->items[i];
        struct traits traits;

        if ((a->flags & ATTACHMENT_HAS_ON_FETCH) == 0 ||
            a->mode == ATTACHMENT_SHADOW) {
            continue;
        }
        traits = traits_of_stored(a, image->plugins);
        masks_append(r->arena, &plugins, a->plugin);
        for (int32_t o = 0; o < traits.options_count; o++) {
            struct jsonscan_value list =
                jsonscan_get(a->options, traits.options[o]);

            if (!str_is_null(list.text) && list.kind == JSONSCAN_ARRAY) {
                masks_append(r->arena, &lists, list.text);
            }
        }
        lists_all &= traits.lists_all;
        is_exempt |=
            dataflow_exempts(authorize_auth(r), api_principal(r),
                             jsonscan_get(a->options, STR_LIT("except")).text);
    }
    return plugins.len == 0
               ? plugins
               : JSON_PRINT(r->arena, JSON_TEXT("plugins", plugins),
                            JSON_ARRAY("lists", JSON_SPLICE(lists)),
                            JSON_BOOL("lists_all", lists_all),
                            JSON_BOOL("is_exempt", is_exempt));
}
