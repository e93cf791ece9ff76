/* replica_manager.h - keeps the logs of this node in line with the metadata.
 *
 * To reconcile a topic is to open the partitions that the state assigns to this
 * node, to remove the others, and to give each open replica its role and
 * settings. Only the state counts, not the command that made it, so an
 * installed snapshot is handled like any other change.
 *
 * The controller drives it through struct controller_replicas. Control loop. */
#ifndef REPLICA_REPLICA_MANAGER_H
#define REPLICA_REPLICA_MANAGER_H

#include "cluster/controller/controller.h"
#include "cluster/replica/replicas.h"

struct replica_manager;
struct wal_counts;

struct replica_manager_options {
    struct loops *loops;
    struct replicas *replicas; /* open replicas are published here */
    struct tier *tier;         /* borrowed; NULL: no partition is tiered */
    const char *data_folder;
    int64_t retention_check_ms;
    int64_t replica_lag_ms; /* a follower that lags longer leaves the ISR */
    uint32_t disk_threads;  /* 0: unknown */
    uint64_t memory_bytes;  /* limits.memory; it sizes the map of compaction */
    uint32_t producers_max; /* that a partition remembers; 0: any number */
    struct producer_memory *producer_memory; /* borrowed; NULL: no limit */
    uint64_t reserve_bytes; /* appends are refused when less disk is free */
    /* A log has failed, and the node cannot go on. Any loop. */
    void (*failed)(void *arg, const struct why *why);
    void *arg;
};

/* Call it between controller_open() and controller_start(): it notes which
 * topics exist, to recognise those that were deleted while this node was down.
 * Opens no log yet. controller_close() closes and frees the manager. */
struct replica_manager *
replica_manager_open(struct controller *controller,
                     const struct replica_manager_options *options);
/* The table of calls for controller_start(). */
struct controller_replicas *
replica_manager_calls(struct replica_manager *manager);
/* Calls changed on the control loop when the damage of a replica has changed,
 * or a damaged one is published. NULL: stops that. */
void replica_manager_watch_damage(struct replica_manager *manager,
                                  void (*changed)(void *arg), void *arg);
/* Where the replicas send their joins. Its functions may be set at any time. */
struct gate_joiner *replica_manager_joiner(struct replica_manager *manager);
/* The number of replicas that are open. */
int32_t replica_manager_open_count(const struct replica_manager *manager);
/* That of its options. */
struct producer_memory *
replica_manager_producer_memory(const struct replica_manager *manager);
/* For a stop that runs out of time: the logs close all at once, and stay
 * unsealed (storage/log/log_hurry.h). */
void replica_manager_hurry(struct replica_manager *manager);
/* Adds the counts of all write-ahead logs to out. */
void replica_manager_count_wals(const struct replica_manager *manager,
                                struct wal_counts *out);

/* A partition that began again at offset 0, because all its replicas lost
 * their folders. */
struct replica_loss {
    const struct topic *topic;
    int32_t partition;
    int64_t end_offset; /* the log reached at least so far; 0: unknown */
    struct str text;
    struct str remedy;
};

/* Lists the losses that nobody has accepted. The texts are in the arena. */
void replica_manager_list_losses(
    const struct replica_manager *manager, struct arena *arena,
    void (*each)(void *arg, const struct replica_loss *loss), void *arg);
/* Whether that list has a loss with this end_offset. */
bool replica_manager_has_loss(const struct replica_manager *manager,
                              struct uuid topic_id, int32_t partition,
                              int64_t end_offset);
/* Takes the partition off that list for good. Blocks. Errors: ERR_DISK. */
MUST_USE enum err replica_manager_accept_loss(struct replica_manager *manager,
                                              const struct topic *topic,
                                              int32_t partition,
                                              struct why *why);

#endif
