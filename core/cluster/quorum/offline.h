/* offline.h - reads and creates the folder of a quorum that is not open.
 * Blocks; any thread. */
#ifndef QUORUM_OFFLINE_H
#define QUORUM_OFFLINE_H

#include "base/str.h"
#include "io/loop/file.h"

struct offline_reader {
    uint64_t after; /* the last command that the machine has, and its term */
    int32_t term;
    /* Gets each later command. An error ends the reading. */
    enum err (*apply)(void *arg, uint64_t index, int32_t term,
                      struct str command, struct why *why);
    void *arg;
    uint64_t last; /* out: the last entry that the machine has now */
};

/* The id of the member that owns the folder; 0: it cannot be read. */
uint64_t offline_read_id(struct disk *disk, const char *folder);

/* Hands over all stored commands that follow reader->after without a gap, also
 * those that no majority has confirmed. Changes nothing.
 * Errors, after which later commands may be missing: ERR_NOT_FOUND,
 * ERR_DAMAGED, ERR_DISK, and those of apply(). */
MUST_USE enum err offline_read(struct disk *disk, const char *folder,
                               struct offline_reader *reader, struct why *why);

/* Creates the folder of a quorum whose only voter is `id`, for a machine whose
 * last command has this index and term. Durable on return, but for the name of
 * the folder. Errors: ERR_DISK, ERR_FULL. */
MUST_USE enum err offline_create(struct disk *disk, const char *folder,
                                 uint64_t id, uint64_t index, int32_t term,
                                 struct why *why);

#endif
