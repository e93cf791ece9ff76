/* storage_private.h - struct storage, for the files that share the work on it:
 *
 * storage.c       the queue of what the disk has to do; checkpoints, end
 * storage_term.c  term, vote and mark
 * storage_load.c  from files to a storage, and whether it may vote
 * storage_install.c  an image replaces the log
 * storage_read.c  entries for followers, from memory or from the disk */
#ifndef QUORUM_STORAGE_PRIVATE_H
#define QUORUM_STORAGE_PRIVATE_H

#include "storage/log/log_job.h"
#include "cluster/quorum/storage.h"

enum {
    STORAGE_READ_BYTES = 1048576, /* of a log in one go */
};

/* Brings old entries into the page cache, for a member that catches up. */
struct storage_warming {
    struct log_job job;  /* runs while it has a log */
    uint64_t next_first; /* where it reads */
    uint64_t first;   /* the last job has read the entries from here on, ... */
    int64_t until_ms; /* ... which count as cached until then */
};

/* A write of the file `term` on a disk thread. */
struct storage_term_job {
    struct work work;
    struct stable_slots slots;
    struct stable_term term;
    struct why why;
    enum err err;
    bool is_running;
};

struct storage {
    struct env *env;
    struct storage_options options;
    char *folder;
    struct log *log;
    struct stable_slots slots;
    struct stable_term kept; /* ahead of the disk while term_job runs */
    struct storage_term_job term_job;
    bool is_new;
    bool clean;        /* the run before this one ended cleanly */
    bool may_lack_end; /* of the log, as this start found it */
    bool is_older;     /* than the run that stopped last in this data folder */
    bool begun;        /* this run is counted in kept.starts */
    struct arena checkpoint_arena;
    struct stable_checkpoint checkpoint;
    struct tail tail;
    struct storage_warming warming;
    uint64_t applied;
    uint64_t last_command;
    uint64_t durable;  /* on disk, and not cut */
    struct list queue; /* of struct storage_job: first those under way */
    uint32_t under_way;
    struct env_task pump;
    uint64_t left_bytes;   /* on the volume, as far as is known */
    int64_t left_until_ms; /* then it is asked again */
    bool is_full;          /* as it was said last */
    bool stalled;          /* an entry found no space: nothing is begun */
    bool lacked_room;      /* as it was said last */
    struct env_timer retry;
    bool saving; /* a checkpoint, on a disk thread */
    bool broken;
    bool abandoned; /* the log is being closed, or was never open */
    void (*closed)(void *arg);
    void *closed_arg;
};

/* Tells the owner, once; nothing is done after that. */
void storage_fail(struct storage *storage, const struct why *why);

/* Fills in what a start needs: small files, log, entries; storage has its
 * options. Errors: as storage_open(). */
MUST_USE enum err storage_load(struct storage *storage, struct why *why);

/* At a start, once the log is open: finishes or drops an interrupted install.
 * Sets *is_emptied if it has emptied the log.
 * Errors: as storage_open(). */
MUST_USE enum err storage_install_recover(struct storage *storage,
                                          bool *is_emptied, struct why *why);

#endif
