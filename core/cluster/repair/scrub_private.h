/* scrub_private.h - struct scrub, and the slices that its files share. */
#ifndef SCRUB_SCRUB_PRIVATE_H
#define SCRUB_SCRUB_PRIVATE_H

#include "base/map.h"
#include "base/trace.h"
#include "storage/log/verify.h"
#include "cluster/repair/scrub.h"

enum {
    SCRUB_METADATA_FILES = 2, /* meta.db and its WAL */
    SCRUB_SLICE_BYTES = 1 << 20,
    SCRUB_SLICE_COST_MIN = 16 << 10, /* counts against a rate, at least */
};

/* One step of storage/log/verify.h, from the control loop. Caller's memory, in
 * use until done. */
struct scrub_slice {
    /* The caller sets all of its inputs but log and done. A zero topic_id
     * stands for the metadata. ERR_CLOSED: the copy is not open here. */
    struct verify verify;
    int32_t partition;
    void (*done)(struct scrub_slice *slice); /* in a later turn */
    struct scrub *scrub;                     /* private from here on */
    struct list node;
    struct call call;
};

struct scrub_metadata {
    uint64_t inodes[SCRUB_METADATA_FILES]; /* at the start; 0: unknown */
    struct scrub_fault fault;
    struct arena arena;       /* of its texts */
    bool is_noted;            /* the file metadata-damaged exists */
    struct env_timer recheck; /* after a start with that file */
    struct scrub_slice slice;
    struct quorum_files files; /* from here on: while a check runs */
    uint64_t index_min;        /* a start cannot use a meta.db below this */
    bool is_of_tables;         /* only meta.db is damaged */
    struct work work;
    struct verify verify;
};

struct scrub_round;

struct scrub {
    struct scrub_options options;
    struct env *env;
    struct scrub_stats stats;
    struct list slices;          /* that wait */
    struct scrub_slice *running; /* NULL: none */
    struct env_timer next;       /* starts the first one that waits */
    struct scrub_round *round;   /* NULL: no background scan */
    struct list requests;
    int64_t tickets;
    struct scrub_conflict *conflicts;
    struct scrub_metadata metadata;
    struct map unreadable; /* scrub_unreadable.c: its files, by path */
    struct trace_gate unreadable_lines;
    bool is_closing;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* Slices run one after the other, so they take one disk thread at most. */
void scrub_submit(struct scrub *scrub, struct scrub_slice *slice);
/* Ends the slice that is running. */
void scrub_finish(struct scrub_slice *slice);
/* Frees a scrub that is closing, unless something is still under way. */
void scrub_close_step(struct scrub *scrub);

/* scrub_metadata.c */
/* Notes which files the broker has open, and checks them at once if the last
 * run has found damage. */
void scrub_metadata_open(struct scrub *scrub);
/* Runs scrub->running. ERR_DAMAGED: scrub_metadata_fault() has a text. */
void scrub_metadata_check(struct scrub *scrub);

/* scrub_round.c */
struct scrub_round *scrub_round_open(struct scrub *scrub);
/* Stores its position, frees it, clears scrub->round and calls
 * scrub_close_step(), in a later turn. */
void scrub_round_close(struct scrub_round *round);

/* scrub_unreadable.c */
void scrub_unreadable_open(struct scrub *scrub);
/* Forgets each file at once, or when its slice has ended. */
void scrub_unreadable_close(struct scrub *scrub);

/* scrub_request.c. No slice may be under way. */
void scrub_request_free_all(struct scrub *scrub);

#endif
