/* key_copies_core.h - counts the keys of a table that have an outdated value in
 * another partition than their newest record. Pure; one thread. */
#ifndef TRIAL_KEY_COPIES_CORE_H
#define TRIAL_KEY_COPIES_CORE_H

#include "base/arena.h"
#include "base/map.h"

/* Zero is empty. */
struct key_copies {
    struct map keys; /* private */
    struct arena arena;
};

struct key_copies_record {
    struct str key; /* not null */
    int32_t partition;
    int64_t timestamp_ms;
    bool is_tombstone;
};

struct key_copies_counts {
    int32_t keys;
    int32_t outdated; /* their old value is still there */
    int32_t deleted;  /* of these: their newest record is a tombstone */
};

/* Call it for one partition after another, in the order of the offsets. */
void key_copies_add(struct key_copies *copies,
                    const struct key_copies_record *record);
/* Gives the counts, and frees the keys. */
struct key_copies_counts key_copies_finish(struct key_copies *copies);

#endif
