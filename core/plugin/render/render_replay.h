/* render_replay.h - a batch of dead letters as `dlq replay` gets it: see
 * replay_core.h. On a plugin thread. */
#ifndef RENDER_RENDER_REPLAY_H
#define RENDER_RENDER_REPLAY_H

#include "plugin/render/render.h"
#include "plugin/render/render_chain.h"

/* As render_chain_mask() and render_batch(). No value counts as withheld: the
 * replay either gets it, or stops and names the mask. chain: has the input's
 * members. */
MUST_USE enum err render_replay_run(const struct render_replay *replay,
                                    struct render_chain *chain,
                                    struct str stored,
                                    const struct chain_input *input,
                                    struct arena *arena, struct str *out);

#endif
