/* schema_ids_core.h - keeps new schema ids away from those that the metadata
 * may lack.
 *
 * Records and producers outlive lost metadata, and so do their schema ids. A
 * *skip* passes over the ids that may have followed the last known one. It has
 * a random part, because one backup can be restored twice. The proposer draws
 * that part, so a skip is an ordinary change of the registry. Pure. */
#ifndef META_SCHEMA_IDS_CORE_H
#define META_SCHEMA_IDS_CORE_H

#include "metadata/state/state_core.h"

/* The last id after a skip from this one. */
int32_t schema_ids_beyond(int32_t id, uint32_t random);
/* The command for a skip. At the end of the ids, it uses up the rest. */
struct command schema_ids_skip(const struct state *state, uint32_t random);

/* Whether the registry's only change is the fixed skip of `migrate`, after a
 * recovery below REGISTRY_LEVEL. Its random part is then still due. */
bool schema_ids_lack_random(const struct state *state);

/* Whether a promotion must skip. It need not if an earlier promotion of this
 * mirror has skipped, and no id was given out since. */
bool schema_ids_promotion_skips(const struct state *state, struct str mirror);

/* After a recovery or a promotion, an import of a high id would lead back to
 * ids that another cluster has given out. This adds a skip to such a change. */
void schema_ids_follow_import(const struct state *state,
                              struct command_change_registry *change,
                              uint32_t random);

#endif
