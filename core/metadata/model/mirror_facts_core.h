/* mirror_facts_core.h - the table mirror_partitions in memory: a list that is
 * sorted by topic id and partition. Pure. An item has these facts; -1 and ""
 * mean that one is unknown:
 *
 *   cluster_id      of the source whose history the copy has
 *   epoch           the source's newest leader epoch in the copy. It is stored
 *   epoch_offset    before the batch at that offset is appended
 *   complete_at_ms  the copy has all that the source had at that time
 *   gap_end         the source's log began here when the copy ended lower
 *   promoted_end    the source's end at the promotion, as a sum in partition 0
 *   is_masked       a plugin of the source has changed copied records
 *   is_overtaken    the source's compaction may have removed tombstones or
 *                   markers before they were copied
 *   cut_epoch       the leader epoch here that a promotion with --force ended
 */
#ifndef MODEL_MIRROR_FACTS_CORE_H
#define MODEL_MIRROR_FACTS_CORE_H

#include "metadata/model/command_core.h"
#include "metadata/model/sorted_list_core.h"

/* The facts of a partition about which nothing is known. */
struct command_note_copies_partition mirror_facts_none(struct uuid topic_id,
                                                       int32_t index);
/* The place where the partition's item is, or would be. */
int32_t mirror_facts_seek(const struct sorted_list *list, struct uuid topic_id,
                          int32_t index);
/* The item at the place, if it belongs to this topic; otherwise NULL. */
const struct command_note_copies_partition *
mirror_facts_at(const struct sorted_list *list, int32_t place,
                struct uuid topic_id);
/* Borrows from the list. */
struct command_note_copies_partition
mirror_facts_find(const struct sorted_list *list, struct uuid topic_id,
                  int32_t index);
/* Stores a copy. */
void mirror_facts_put(struct sorted_list *list,
                      const struct command_note_copies_partition *facts);

/* Adds news to the facts. No fact goes back, so a replaced worker that reports
 * late does no harm. False: the news are about another cluster. */
MUST_USE bool
mirror_facts_merge(struct command_note_copies_partition *facts,
                   const struct command_note_copies_partition *news);

#endif
