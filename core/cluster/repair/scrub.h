/* scrub.h - verifies the files of this broker: slowly in the background, after
 * a failed read, and on request for `tidemark cluster verify`
 * (scrub_request.h). Control loop. */
#ifndef SCRUB_SCRUB_H
#define SCRUB_SCRUB_H

#include "cluster/controller/controller.h"
#include "cluster/controller/step_back.h"
#include "cluster/replica/replicas.h"

struct scrub;

/* Pointers are borrowed until the close. */
struct scrub_options {
    struct controller *controller;
    struct replicas *replicas;
    struct step_back *step_back; /* hears of failed reads */
    const char *data_folder;
    int64_t bytes_per_second; /* of the background scan; 0: there is none */
    int64_t pause_ms;         /* between two of its rounds */
};

/* Only sets a timer. */
struct scrub *scrub_open(const struct scrub_options *options);
/* Nobody may wait for a request. done: perhaps at once. */
void scrub_close(struct scrub *scrub, void (*done)(void *arg), void *arg);

struct scrub_stats {
    uint64_t scanned_bytes; /* in this run */
    uint64_t rebuilt_files;
    int64_t round_ended_ms; /* since 1970; 0: never, or not loaded yet */
};

struct scrub_stats scrub_stats(const struct scrub *scrub);

/* The fault of quorum/ or meta.db. Valid for this turn. */
struct scrub_fault {
    const char *text; /* NULL: the last check found nothing */
    const char *remedy;
};

struct scrub_fault scrub_metadata_fault(const struct scrub *scrub);

/* The first offsets of a partition at which copies differ without a majority.
 * Kept in memory, until a later comparison finds the copies equal. */
struct scrub_conflict {
    struct uuid topic_id;
    int32_t partition;
    int64_t from;
    int64_t to;
    struct scrub_conflict *next;
};

/* Replaces the partition's conflict; an empty range removes it. */
void scrub_set_conflict(struct scrub *scrub,
                        const struct scrub_conflict *conflict);
bool scrub_has_conflict(const struct scrub *scrub, struct uuid topic_id,
                        int32_t partition);
/* A list, valid for this turn. Its topics may have been deleted. */
const struct scrub_conflict *scrub_conflicts(const struct scrub *scrub);

#endif
