/* source_contact.c - asks the source the questions that a standby's declared
 * schemas and pipelines wait for (server/workers/mirror_waits.h). */
#include "tools/mirror/copier_private.h"

enum { CONTACT_PAUSE_MS = 1000 };

static enum err contact_copy_schemas(const struct mirror *mirror,
                                     struct client *source,
                                     struct str cluster_id, struct why *why)
{
    struct connection *connection;
    enum err err = client_connect(source, CLIENT_ANY, &connection, why);

    return err ? err
               : schema_copy_run(mirror, connection, cluster_id, INT64_MAX,
                                 why);
}

static bool contact_is_same_cluster(const struct mirror_listing *listing,
                                    struct str cluster_id)
{
    for (size_t i = 0; i < listing->topics_count; i++) {
        if (listing->topics[i].config.state == MIRROR_COPYING &&
            !str_is_null(
                mirror_other_cluster(&listing->topics[i], cluster_id))) {
            return false;
        }
    }
    return true;
}

/* The answer lists all topics, because such a request creates none. */
static struct map contact_find_absent(const struct mirror_listing *listing,
                                      const struct metadata_response *source)
{
    struct map absent = {0};
    struct str name;
    void *value;

    for (size_t at = 0; map_next(&listing->awaited, &at, &name, &value);) {
        (void)map_put(&absent, name, value);
    }
    for (int32_t i = 0; i < source->topics_count; i++) {
        (void)map_remove(&absent, source->topics[i].name);
    }
    return absent;
}

void source_contact_turn(struct copier *copier, struct client *source,
                         const struct mirror_listing *listing)
{
    bool is_new = listing->stores_facts && listing->topics_count == 0 &&
                  copier->contact != MIRROR_ANSWERED;
    bool awaits = map_count(&listing->awaited) > 0;
    struct metadata_response metadata;
    struct map absent = {0};
    struct arena arena = {0};
    struct why why;
    enum err err = ERR_NOT_FOUND;

    if ((is_new || awaits) && client_now_ms() < copier->contact_due_ms) {
        return;
    }
    if (is_new || awaits) {
        err = client_metadata(source, &(struct client_topics){.count = -1},
                              &arena, &metadata, &why);
        copier->contact_due_ms = client_now_ms() + CONTACT_PAUSE_MS;
    }
    if (is_new && !err &&
        !contact_copy_schemas(copier->mirror, source, metadata.cluster_id,
                              &why)) {
        copier->contact = MIRROR_ANSWERED;
    } else if (is_new && copier->contact == MIRROR_UNTRIED &&
               !schema_copy_run(copier->mirror, NULL, STR_NULL, INT64_MAX,
                                &why)) {
        copier->contact = MIRROR_UNREACHED;
    }
    if (!err && contact_is_same_cluster(listing, metadata.cluster_id)) {
        absent = contact_find_absent(listing, &metadata);
    }
    pthread_mutex_lock(&copier->lock);
    map_fini(&copier->absent);
    copier->absent = absent;
    pthread_mutex_unlock(&copier->lock);
    if (is_new || awaits) {
        copier_report(copier);
    }
    arena_reset(&arena);
}
