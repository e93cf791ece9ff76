/* render_batch.h - one stored batch as a consumer gets it. It keeps its offsets
 * and their gaps, its producer, epoch, timestamps and compression. */
#ifndef ROUTE_RENDER_BATCH_H
#define ROUTE_RENDER_BATCH_H

#include "plugin/host/chain.h"

/* Sets the payload and the limits of an input that has the batch's header.
 * Errors: ERR_CORRUPT, and those of batch_payload(). */
MUST_USE enum err render_batch_unpack(struct str stored,
                                      struct chain_input *input,
                                      struct arena *arena);
/* Compresses a sealed batch at a fast level. out: `plain` itself for
 * CODEC_NONE, otherwise in the arena. Errors: those of compress_encode(). */
MUST_USE enum err render_batch_pack(struct str plain, int codec,
                                    struct arena *arena, struct str *out);
/* Runs decode() and on_fetch() of the input's members. input: has the batch's
 * header; its payload and limits are set here. out: `stored` itself if no
 * record changed, otherwise in the arena. Errors: ERR_POLICY_VIOLATION (the
 * reader must wait at its first record), ERR_CORRUPT, and those of
 * batch_payload() and chain_fetch(). */
MUST_USE enum err render_batch(struct str stored, struct chain_input *input,
                               struct arena *arena, struct str *out);
/* The offset behind a rendered batch, which a slow hook may have cut. */
int64_t render_batch_end_offset(struct str batch);
/* Stands for an aborted batch: the same producer and offsets, with one record
 * that has no key and no value. The stored bytes would bypass a mask, and some
 * clients stall at batches without records. out: in the arena. */
MUST_USE enum err render_batch_placeholder(const struct batch_header *header,
                                           struct arena *arena,
                                           struct str *out);

#endif
