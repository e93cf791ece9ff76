/* scrub_position.h - the file scan-position in the data folder, with which the
 * background scan goes on after a restart. It is only a hint. Both calls block.
 */
#ifndef SCRUB_SCRUB_POSITION_H
#define SCRUB_SCRUB_POSITION_H

#include "base/uuid.h"
#include "io/loop/file.h"

struct scrub_position {
    int64_t ended_ms;     /* of the last whole round, since 1970; 0: none */
    struct uuid topic_id; /* the next one to verify; zero: no round is begun */
    int32_t partition;
    int64_t offset;
};

/* All zero if the file cannot be read. */
struct scrub_position scrub_position_load(struct disk *disk,
                                          const char *folder);
/* Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err scrub_position_save(struct disk *disk, const char *folder,
                                      const struct scrub_position *position,
                                      struct why *why);

#endif
