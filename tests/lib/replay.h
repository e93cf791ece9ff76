/* replay.h - a replay of the write-ahead log, for which a gap is an error. */
#ifndef TESTS_REPLAY_H
#define TESTS_REPLAY_H

#include "storage/offline/redo.h"

/* A gap gives ERR_DAMAGED, or ERR_DISK if that is its cause. */
static inline enum err replay_with(struct disk *disk, const char *folder,
                                   struct redo_options options, struct why *why)
{
    int64_t appends;
    struct gaps gaps;
    enum err err = redo_logs(disk, folder, options, &appends, &gaps, why);

    if (!err && gaps.count > 0) {
        err = why_set(
            why, gaps.items[0].kind == GAP_UNUSABLE ? ERR_DISK : ERR_DAMAGED,
            "%s", gaps.items[0].cause);
    }
    gaps_fini(&gaps);
    return err;
}

static inline enum err replay_all(struct disk *disk, const char *folder,
                                  struct why *why)
{
    return replay_with(disk, folder, (struct redo_options){0}, why);
}

#endif
