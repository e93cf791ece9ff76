/* repair.h - fetches the damaged ranges of this broker's logs from other
 * replicas, and serves such ranges to them.
 *
 * It has no timer and no link while no log is damaged. Control loop. */
#ifndef REPAIR_REPAIR_H
#define REPAIR_REPAIR_H

#include "storage/log/log_repair.h"
#include "cluster/repair/repair_text.h"
#include "cluster/replica/replica_manager.h"

struct repair;

/* All are borrowed until the close. */
struct repair_options {
    struct controller *controller;
    struct replica_manager *manager;
    struct replicas *replicas;
    struct tier *tier; /* NULL: no partition is tiered */
};

/* Once the logs are open. */
struct repair *repair_open(const struct repair_options *options);
/* Before controller_close(). No acceptance may be open. done: later. */
void repair_close(struct repair *repair, void (*done)(void *arg), void *arg);

/* Calls each for all damaged ranges. finding: borrowed for the call. */
void repair_list(const struct repair *repair,
                 void (*each)(void *arg, const struct repair_finding *finding),
                 void *arg);

/* The same for one partition. Damage that is only just found may be missing. */
void repair_list_partition(
    const struct repair *repair, struct uuid topic_id, int32_t partition,
    void (*each)(void *arg, const struct repair_finding *finding), void *arg);

/* Since the start of this broker. */
struct repair_counts {
    uint64_t found_ranges;
    uint64_t repaired_ranges;
    uint64_t repaired_bytes;
};

struct repair_counts repair_counts(const struct repair *repair);

/* An operator accepts a loss. Caller's memory, in use until done. */
struct repair_acceptance {
    struct uuid topic_id;
    int32_t partition;
    struct repair_consent consent;
    void (*done)(struct repair_acceptance *acceptance); /* perhaps at once */
    enum err err;                                       /* out */
    struct why why;                                     /* out */
    struct log_repair_hidden hidden; /* out; begins as zero */
};

/* On the partition's leader. Asks all replicas once more, and makes a gap of
 * the offsets that none delivers. Followers copy that gap with their own
 * repairs. Errors (in acceptance->err): ERR_NOT_LEADER_OR_FOLLOWER, ERR_BUSY
 * (the offsets are still damaged), ERR_UNSUPPORTED_VERSION (feature level 7).
 */
void repair_accept(struct repair *repair, struct repair_acceptance *acceptance);

#endif
