/* tier_meta.h - the copy of a cluster's meta.db in the store: the object
 * meta/CLUSTER_ID. For the broker's store threads and for commands. All calls
 * block. */
#ifndef TIER_TIER_META_H
#define TIER_TIER_META_H

#include "cluster/tier/tier_store.h"
#include "io/loop/file.h"
#include "metadata/state/state_core.h"

/* One moment of a running broker's meta.db, in a file without a name. */
struct tier_meta {
    struct file *file; /* for file_close() */
    uint64_t index;    /* of its last command */
};

/* Copies and checks the meta.db of the data folder.
 * scratch: the name that the copy has there for a moment.
 * Errors: those of db_copy_file() and db_read_state(). */
MUST_USE enum err tier_take_meta(const char *folder, const char *scratch,
                                 struct tier_meta *out,
                                 struct store_failure *failure);
/* Errors: those of store_put(). */
MUST_USE enum err tier_put_meta(struct store_client *client,
                                const struct owner *own,
                                const struct tier_meta *meta,
                                struct store_failure *failure);
/* Downloads the owner's copy to the path, and loads it. Call state_fini()
 * unless it fails.
 * Errors: ERR_NOT_FOUND, ERR_DAMAGED, ERR_UNSUPPORTED (a newer version wrote
 *         it), ERR_CANCELLED, ERR_FULL, ERR_DISK. */
MUST_USE enum err tier_get_meta(struct store_client *client,
                                const struct owner *owner, const char *path,
                                struct state *state,
                                struct store_failure *failure);

#endif
