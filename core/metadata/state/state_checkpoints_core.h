/* state_checkpoints_core.h - the last checkpoint of each pipeline.
 *
 * A worker commits it as the metadata of an offset. The copy here outlives a
 * reset or a deletion of the group, and ends with the pipeline. No command
 * parses it; metadata/model/checkpoint_core.h has its format. Pure. */
#ifndef META_STATE_CHECKPOINTS_CORE_H
#define META_STATE_CHECKPOINTS_CORE_H

#include "metadata/state/state_core.h"

enum { STATE_SCHEMA_OF_CHECKPOINTS = 10 };

/* Borrowed until the next command. Null: the pipeline has had none. */
struct str state_find_checkpoint(const struct state *state,
                                 struct str pipeline);
/* text: copied; null deletes it. rows: NULL while the tables are loaded. */
void state_put_checkpoint(struct state *state, struct str pipeline,
                          struct str text, struct rows *rows);
/* Stores the checkpoint of an offset that commits, if it has one. Returns the
 * part of its metadata that stays with the offset. */
struct str state_commit_checkpoint(struct state *state,
                                   const struct txn_offset *offset,
                                   struct rows *rows);
/* Whether checkpoints name offsets and leader epochs of this topic. */
bool state_is_in_checkpoints(const struct state *state,
                             const struct topic *topic);

#endif
