/* tier_store.h - reads and writes `owner`, and reads the parts of objects with
 * their checks. For the broker's store threads and for commands. All calls
 * block. */
#ifndef TIER_TIER_STORE_H
#define TIER_TIER_STORE_H

#include "cluster/tier/owner_core.h"
#include "cluster/tier/trailer_core.h"
#include "io/store/store.h"

/* Errors: ERR_NOT_FOUND, ERR_DAMAGED (it has another text), ERR_CANCELLED,
 * ERR_DISK. */
MUST_USE enum err tier_read_owner(struct store_client *client,
                                  struct owner *out,
                                  struct store_failure *failure);
MUST_USE enum err tier_write_owner(struct store_client *client,
                                   const struct owner *owner,
                                   struct store_failure *failure);
/* Reads `owner`, and compares it. failure: set unless the store is owned. */
enum tier_standing tier_check_owner(struct store_client *client,
                                    const struct owner *own,
                                    struct store_failure *failure);

/* Fills an empty trailer.
 * Errors: ERR_DAMAGED (the object is missing, short or changed; that means
 *         nothing unless `owner` is readable), ERR_CANCELLED, ERR_DISK. */
MUST_USE enum err tier_get_trailer(struct store_client *client,
                                   const struct tier_object *object,
                                   struct trailer *out,
                                   struct store_failure *failure);

/* A block of an object, and where it goes. */
struct tier_block_get {
    const struct tier_object *object;
    const struct trailer_block *block;
    uint8_t *bytes; /* with room for the block */
    struct block_batches batches;
};

/* Errors: as tier_get_trailer(); `batches` is empty then. */
MUST_USE enum err tier_get_block(struct store_client *client,
                                 struct tier_block_get *get,
                                 struct store_failure *failure);

#endif
