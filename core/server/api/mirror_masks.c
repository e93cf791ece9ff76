/* mirror_masks.c - see mirror_masks.h. */
#include "server/api/mirror_masks.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "plugin/host/hiding_core.h"
#include "security/acl/authorizer_core.h"
#include "server/api/authorize.h"
#include "server/api/lookup.h"
#include "server/api/session.h"

/* A config's value has at most 32 KiB. */
enum { MASKS_LISTS_BYTES_MAX = 30000 };

struct masks {
    struct str plugins;
    struct str *fields;
    size_t fields_count;
    size_t fields_bytes;
    uint64_t digest;
    bool lists_all;
    bool is_exempt;
};

static void masks_append(struct arena *arena, struct str *list, struct str item)
{
    *list = arena_printf(arena, "%s%s%.*s", list->ptr, list->len > 0 ? "," : "",
                         STR_ARG(item));
}

/* At most, as an item of a JSON array. */
static size_t masks_bytes_of(struct str field)
{
    size_t bytes = strlen("\"\",");

    for (size_t i = 0; i < field.len; i++) {
        uint8_t c = (uint8_t)field.ptr[i];

        bytes +=
            c < ' ' || c > '~' || c == '"' || c == '\\' ? strlen("\\u0000") : 1;
    }
    return bytes;
}

/* Clusters of different versions compare it, so it takes the options as given.
 */
static void masks_add_to_digest(uint64_t *digest, const struct attachment *a,
                                const struct traits *traits)
{
    fingerprint_text(digest, a->plugin);
    for (int32_t i = 0; i < traits->options_count; i++) {
        struct jsonscan_value list =
            jsonscan_get(a->options, traits->options[i]);

        if (!str_is_null(list.text) && list.kind == JSONSCAN_ARRAY) {
            fingerprint_text(digest, list.text);
        }
    }
}

static void masks_add(const struct api_request *r, const struct attachment *a,
                      struct masks *masks)
{
    const struct image *image = controller_image(r->api->options.controller);
    struct traits traits = traits_of_stored(a, image->plugins);
    struct attachment_spec spec = attachment_spec_of(a);
    struct hiding_reader reader = {.name = api_principal(r)->name};
    struct hidings hidden = {0};
    bool is_exempt;
    bool may_see;

    reader.roles_count = authorizer_roles(authorize_auth(r), api_principal(r),
                                          r->arena, &reader.roles);
    is_exempt = hiding_exempts(jsonscan_get(a->options, STR_LIT("except")).text,
                               &reader);
    may_see = is_exempt || principal_mirror(api_principal(r)).len > 0;
    masks_append(r->arena, &masks->plugins, a->plugin);
    masks_add_to_digest(&masks->digest, a, &traits);
    masks->is_exempt |= is_exempt;
    masks->lists_all &= traits.lists_all && may_see;
    hiding_add(&hidden, &spec, &traits, r->arena);
    for (size_t i = 0; may_see && i < hidden.count; i++) {
        struct str field = hidden.items[i].field;

        masks->fields_bytes += masks_bytes_of(field);
        if (str_is_null(field) || masks->fields_bytes > MASKS_LISTS_BYTES_MAX) {
            masks->lists_all = false;
        } else {
            *ARRAY_PUSH_LEAN(r->arena, masks->fields, masks->fields_count) =
                field;
        }
    }
}

struct str mirror_masks_describe(const struct api_request *r,
                                 const struct lineup *serializers)
{
    struct masks masks = {STR_LIT(""), .lists_all = true};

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
                            JSON_ARRAY("lists", JSON_TEXTS(NULL, masks.fields,
                                                           masks.fields_count)),
                            JSON_BOOL("lists_all", masks.lists_all),
                            JSON_BOOL("is_exempt", masks.is_exempt));
}
