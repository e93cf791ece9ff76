/* producer_table_core.h - the entries of a producer_state: where they are kept,
 * and which ones are forgotten. Private to this folder.
 *
 * Beyond state->limit, a new client evicts one that was refused, or else the
 * longest silent one. Pairs are bounded by state->memory instead, and so are
 * the recent clients of a state with keeps_recent: a topic has as many pairs as
 * clients times partitions, and each may be needed for a retry.
 *
 * An entry with an open transaction is never forgotten. Pure. */
#ifndef LOG_PRODUCER_TABLE_CORE_H
#define LOG_PRODUCER_TABLE_CORE_H

#include "storage/producer/producer_state_core.h"

/* NULL: there is none. */
struct producer_entry *producer_table_find(const struct producer_state *state,
                                           int64_t producer_id);
/* Adds an entry without an epoch, and may evict others. wall_ms: 0 if the time
 * is unknown; all others count as recent then. */
struct producer_entry *producer_table_add(struct producer_state *state,
                                          int64_t producer_id, int64_t wall_ms);
/* Gives the entry room for five batches. It may move. */
struct producer_entry *producer_table_deepen(struct producer_state *state,
                                             struct producer_entry *entry);
/* Whether the entry should keep more than its last batch. A pair needs that
 * only in a transaction. But earlier batches spare a cut of the log the replay
 * of its segment, so a limited number of pairs keep them. */
bool producer_table_may_deepen(const struct producer_state *state,
                               const struct producer_entry *entry);
/* Makes the entry the one that was heard last. */
void producer_table_file(struct producer_state *state,
                         struct producer_entry *entry, bool awaits);
/* Copies the facts and the batches, for which `to` must have room. */
void producer_table_copy(struct producer_entry *to,
                         const struct producer_entry *from);
void producer_table_remove(struct producer_state *state,
                           struct producer_entry *entry);
/* Removes all entries. */
void producer_table_clear(struct producer_state *state);

#endif
