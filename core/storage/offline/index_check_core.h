/* index_check_core.h - compares the entries of .txnindex with the batches of a
 * partition, which are reported in the order of their offsets.
 *
 * An entry may name an earlier first offset than the batches show, because
 * retention and compaction remove batches. So the first offset must be exact
 * only where the check has seen every offset. Pure. */
#ifndef INSPECT_INDEX_CHECK_CORE_H
#define INSPECT_INDEX_CHECK_CORE_H

#include "storage/producer/open_txns_core.h"
#include "wire/marker.h"

/* Zero is valid. */
struct index_check {
    struct aborted_list entries; /* the caller adds them before their markers */
    const char *fault; /* the first one, as "lacks ..."; the caller resets it */
    int64_t fault_offset;
    int64_t end;           /* of the last batch */
    struct open_txns open; /* private from here on */
    size_t at;
    int64_t complete_from;
};

/* marker: NULL if the batch is not one. */
void index_check_note(struct index_check *check, const struct batch_header *h,
                      const struct control_marker *marker);
/* The batches before offset are unknown, and may include markers. */
void index_check_skip(struct index_check *check, int64_t offset);
/* No marker follows for the remaining entries. Empties the list. */
void index_check_end_entries(struct index_check *check);
void index_check_fini(struct index_check *check);

#endif
