/* skipped_core.h - the stretches of offsets that a leader skipped for readers.
 *
 * Several clients commit only behind the last record that they got. Their lag
 * would count the skipped records after it for ever. So the leader remembers
 * one stretch for each view, partition and reader. Forgetting one only makes
 * a lag look larger. Pure; belongs to one thread. */
#ifndef VIEW_SKIPPED_CORE_H
#define VIEW_SKIPPED_CORE_H

#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"

struct skipped_key {
    struct uuid view_id;
    uint64_t reader; /* 0 if the view shows the same records to all readers */
    int32_t partition;
    /* A stretch holds only while these two stay the same. */
    int32_t leader_epoch; /* of the partition */
    uint64_t view_version;
};

struct skipped {
    struct map stretches; /* private */
    struct list by_age;
    size_t count_max;
};

/* bytes_max: beyond it, the stretches that were noted longest ago are
 * forgotten. One takes about 250 bytes. */
void skipped_init(struct skipped *skipped, size_t bytes_max);
void skipped_fini(struct skipped *skipped);

/* Notes that the offsets from `first` up to `end`, without it, have no match. A
 * stretch that touches the known one joins it. Otherwise the later offsets win,
 * so a reader of old records does not disturb the readers at the end. */
void skipped_note(struct skipped *skipped, const struct skipped_key *key,
                  int64_t first, int64_t end);
/* The offset from which lag counts: the end of the stretch if the committed
 * offset lies inside it, otherwise the committed offset. */
int64_t skipped_position(const struct skipped *skipped,
                         const struct skipped_key *key, int64_t committed);

#endif
