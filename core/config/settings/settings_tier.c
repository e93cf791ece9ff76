/* settings_tier.c - the setting `tier`: the store of tiered storage. */
#include "config/settings/settings_fields.h"

#include <stdlib.h>

/* The whole path, without "." and without a final slash. Links stay, so no call
 * waits for a store that hangs. */
static const char *tier_whole_path(struct settings_work *work, const char *key,
                                   const char *name)
{
    struct arena *arena = &work->out->arena;
    const char *path = settings_path_of(work, settings_given(work, key), name);
    char *here = path[0] == '/' ? NULL : realpath(".", NULL);
    const char *whole = "";

    path = arena_printf(arena, "%s/%s", here == NULL ? "" : here, path).ptr;
    free(here);
    while (*path != '\0') {
        size_t len = strcspn(path, "/");

        if (len > 1 || (len == 1 && *path != '.')) {
            whole = arena_printf(arena, "%s/%.*s", whole, (int)len, path).ptr;
        }
        path += len + (path[len] == '/');
    }
    return whole[0] == '\0' ? "/" : whole;
}

void settings_check_tier(struct settings_work *work)
{
    struct settings_tier *tier = &work->out->tier;
    struct store_options *store = &tier->store;
    const char **texts[] = {&store->folder, &store->url, &store->region,
                            &store->ca, &store->role_url};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        *texts[i] = (*texts[i])[0] == '\0' ? NULL : *texts[i];
    }
    if (store->url != NULL) {
        settings_fields_refuse(work, settings_given(work, "tier.url"),
                               "is not supported yet: use tier.folder");
    }
    if (store->folder != NULL) {
        store->folder = tier_whole_path(work, "tier.folder", store->folder);
    }
    tier->is_set = store->folder != NULL;
}
