/* object_core.h - gathers the batches of an upload: where the object ends, its
 * row, its trailer, and the transactions that span its end. Pure. */
#ifndef TIER_OBJECT_CORE_H
#define TIER_OBJECT_CORE_H

#include "cluster/tier/trailer_core.h"
#include "storage/producer/open_txns_core.h"

enum {
    OBJECT_BYTES_MAX = 256 << 20, /* unless one batch is larger */
    OBJECT_ABORTS_MAX = 16384,    /* markers; they bound the trailer */
};

/* A producer's last batch with records, which may turn out to be aborted. */
struct object_tail {
    int64_t producer_id;
    int64_t end_offset;
};

struct object_draft {
    struct tier_object *row; /* one reference; `index` is not set */
    struct trailer trailer;
    struct str encoded;      /* the trailer, after object_finish() */
    struct tier_span *spans; /* the same */
    int32_t spans_count;
    struct open_txns open; /* private from here on */
    struct object_tail *tails;
    uint32_t tails_count;
    uint32_t aborts_count;
};

/* Begins at first_offset. The spans are those that reach across it. */
void object_begin(struct object_draft *draft, const struct tier_object *place,
                  struct str topic, const struct tier_partition *spans);
/* Takes the next batch. False: it belongs into the next object. */
MUST_USE bool object_add(struct object_draft *draft,
                         const struct batch_header *header,
                         const uint8_t *batch);
/* Call it once trailer.aborted is complete. file_ms: the time for retention if
 * no batch has one. */
void object_finish(struct object_draft *draft, int64_t file_ms);
/* Whether it has the bytes of this stored object. */
bool object_equals(const struct object_draft *draft,
                   const struct tier_object *stored);
/* Zero is accepted. */
void object_fini(struct object_draft *draft);

#endif
