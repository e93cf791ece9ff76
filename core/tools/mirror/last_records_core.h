/* last_records_core.h - compares the last records of a copy with the source's.
 * Pure.
 *
 * Either side may have compacted records, so only common offsets count. The
 * copy's last record must be among them: it proves the history before it. */
#ifndef MIRROR_LAST_RECORDS_CORE_H
#define MIRROR_LAST_RECORDS_CORE_H

#include "base/why.h"
#include "base/str.h"

enum { LAST_RECORDS_MAX = 10000 };

/* The fingerprints of one side. Set `first` and `count`, and zero the rest. */
struct last_records {
    int64_t first;
    int32_t count;  /* of offsets */
    bool is_masked; /* its values say nothing */
    struct last_record {
        uint64_t head; /* of the timestamp and the key; 0: there is no record */
        uint64_t value;
    } records[LAST_RECORDS_MAX];
};

/* Notes the records of the whole batches. Returns the offset behind the last of
 * them; -1: there is none, or one cannot be read. */
int64_t last_records_note(struct last_records *side, struct str batches);
/* Both sides have the same offsets.
 * Errors: ERR_INVALID; why says how the source differs. */
MUST_USE enum err last_records_compare(const struct last_records *ours,
                                       const struct last_records *theirs,
                                       struct why *why);

#endif
