/* owner_core.c - see owner_core.h. */
#include "cluster/tier/owner_core.h"

#include <stdio.h>

#define OWNER_STORE   "tidemark_store_id="
#define OWNER_CLUSTER "\ncluster_id="

enum { OWNER_ID_BYTES = UUID_TEXT_BYTES - 1 };

const char *tier_standing_name(enum tier_standing standing)
{
    static const char *const names[] = {
        [TIER_UNSET] = "unset",     [TIER_UNCHECKED] = "unchecked",
        [TIER_AWAY] = "away",       [TIER_MISSING] = "missing",
        [TIER_FOREIGN] = "foreign", [TIER_READ_ONLY] = "read-only",
        [TIER_OWNED] = "owned"};

    return names[standing];
}

struct str owner_encode(const struct owner *owner, char into[OWNER_BYTES])
{
    char id[UUID_TEXT_BYTES];

    uuid_text(owner->store_id, id);
    (void)snprintf(into, OWNER_BYTES, OWNER_STORE "%s" OWNER_CLUSTER "%s\n", id,
                   owner->cluster_id);
    return str_of(into);
}

/* Takes the key and the id behind it from the front of the text. */
static bool owner_take(struct str *text, struct str key, struct str *id)
{
    size_t bytes = key.len + OWNER_ID_BYTES;
    struct uuid parsed;

    if (text->len < bytes || memcmp(text->ptr, key.ptr, key.len) != 0) {
        return false;
    }
    *id = str_sub(text->ptr + key.len, OWNER_ID_BYTES);
    *text = str_sub(text->ptr + bytes, text->len - bytes);
    return uuid_parse(*id, &parsed);
}

bool owner_decode(struct str text, struct owner *out)
{
    struct str store;
    struct str cluster;

    return owner_take(&text, STR_LIT(OWNER_STORE), &store) &&
           owner_take(&text, STR_LIT(OWNER_CLUSTER), &cluster) &&
           str_eq(text, STR_LIT("\n")) && uuid_parse(store, &out->store_id) &&
           str_copy(cluster, out->cluster_id, sizeof(out->cluster_id));
}

enum tier_standing owner_judge(const struct owner *found,
                               const struct owner *own)
{
    if (!uuid_eq(found->store_id, own->store_id)) {
        return TIER_FOREIGN;
    }
    return strcmp(found->cluster_id, own->cluster_id) == 0 ? TIER_OWNED
                                                           : TIER_READ_ONLY;
}
