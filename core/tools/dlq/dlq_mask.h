/* dlq_mask.h - follows the broker's verdict on a masked dead letter: see
 * plugin/render/replay_core.h. */
#ifndef CLI_PLUGIN_DLQ_MASK_H
#define CLI_PLUGIN_DLQ_MASK_H

#include "plugin/render/replay_core.h"
#include "tools/dlq/dlq_replay.h"

/* Checks that the item loses no data to a mask, and exposes none. With --force
 * it may replace item->fixed by its masked form, in the arena.
 * Errors: ERR_INVALID (the replay must stop before this letter). */
MUST_USE enum err dlq_mask_check(struct dlq_replay *replay,
                                 struct dlq_item *item, struct arena *arena,
                                 struct why *why);

#endif
