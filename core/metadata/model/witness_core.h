/* witness_core.h - compares this node's digests with those of other brokers.
 *
 * A digest that differs does not say which side is wrong. So a node that sees
 * one shows its own (the command show_digest), and gives up only when most
 * brokers agree with each other and not with it. Digests are sums: brokers that
 * agree differ from this node by the same amount, also at different indexes.
 * Pure; belongs to the control loop. */
#ifndef META_WITNESS_CORE_H
#define META_WITNESS_CORE_H

#include "metadata/model/command_core.h"

enum {
    WITNESS_INDEXES = 256,   /* older digests are not compared */
    WITNESS_DISSENTERS = 32, /* further ones are ignored */
};

/* Zero is a valid empty one. */
struct witness {
    uint64_t disputes;        /* grows when this node should show its digest */
    int32_t disputed_by;      /* the broker of the last dispute */
    int32_t dissenters_count; /* brokers that differ now */

    /* Private from here on. */
    struct witness_dissenter {
        int32_t broker_id;
        uint64_t difference;
    } dissenters[WITNESS_DISSENTERS];
    struct witness_digest {
        uint64_t index;
        int64_t digest;
    } own[WITNESS_INDEXES];
};

/* Remembers this node's digest at an index. */
void witness_note(struct witness *witness, uint64_t index, int64_t digest);
/* Compares the digest of an envelope. Returns how many brokers, the sender
 * included, differ from this node as the sender does; 0 if it agrees or cannot
 * be compared. */
int32_t witness_compare(struct witness *witness,
                        const struct command_envelope *envelope);
/* Forgets that the broker differs: it has restarted or left. */
void witness_forget(struct witness *witness, int32_t broker_id);

#endif
