/* render_batch.h - one stored batch as a consumer gets it. It keeps its offsets
 * and their gaps, its producer, epoch, timestamps and compression. */
#ifndef ROUTE_RENDER_BATCH_H
#define ROUTE_RENDER_BATCH_H

#include "plugin/chain.h"

/* Runs decode() and on_fetch() of the input's members. input: has the batch's
 * header; its payload and limits are set here. out: `stored` itself if no
 * record changed, otherwise in the arena. Errors: ERR_CORRUPT, and those of
 * batch_payload() and chain_fetch(). */
MUST_USE enum err render_batch(struct str stored, struct chain_input *input,
                               struct arena *arena, struct str *out);

#endif
