/* tier_draft_core.h - changes the objects of a partition in a draft, and writes
 * their rows. Pure; for the files that apply commands. */
#ifndef STATE_TIER_DRAFT_CORE_H
#define STATE_TIER_DRAFT_CORE_H

#include "metadata/state/draft_core.h"

/* The draft's own copy of the tiered partition at the index. */
struct tier_partition *tier_draft_edit(const struct draft *draft,
                                       int32_t index);
/* A copy of the object in another state, with one reference. Writes its row. */
struct tier_object *tier_draft_move(struct state_step *step,
                                    const struct tier_object *object,
                                    enum tier_state state);
void tier_draft_write(struct rows *rows, const struct tier_object *object);
/* Turns the partition's upload, if it has one, to `deleting`. */
void tier_draft_drop_upload(struct state_step *step,
                            struct tier_partition *tier);
/* Lifts log_start and tiered_end, and drops the objects below them. */
void tier_draft_raise_start(const struct draft *draft, int32_t index,
                            int64_t offset);
/* Before the draft is committed: begins and ends tiering, drops the uploads of
 * former leader epochs, and writes the rows of tier_partitions. Returns whether
 * the draft has copies of its own. */
bool tier_draft_settle(const struct draft *draft);
/* Releases those copies, once the new topic has taken its references. */
void tier_draft_release(const struct draft *draft);
/* The topic is deleted: all its objects turn to `deleting`. */
void tier_draft_forget_topic(struct state_step *step,
                             const struct topic *topic);

#endif
