/* replica_manager_private.h - the state that the manager's files share.
 * Control loop. */
#ifndef REPLICA_REPLICA_MANAGER_PRIVATE_H
#define REPLICA_REPLICA_MANAGER_PRIVATE_H

#include "cluster/replica/loss_check.h"
#include "cluster/replica/gate.h"
#include "cluster/replica/replica_manager.h"
#include "storage/wal/wals.h"

struct replica_manager {
    /* Fixed after the open, so any loop may read these. */
    struct replica_manager_options options;
    struct controller *controller;
    struct env *env; /* of the control loop */
    const char *log_folder;
    struct wall *wall;
    struct disk_names log_names; /* the folders of partitions */
    struct wals *wals;
    struct replication *replication;
    struct gate_joiner joiner; /* its function belongs to the control loop */
    struct loss_checker checker;
    int32_t node_id;
    bool trusts_lists; /* the last run kept the lists of segments */

    struct controller_report report;
    struct controller_replicas calls;
    struct controller_watch watch;
    struct map topics;     /* struct local_topic, by name */
    struct list touched;   /* topics to reconcile at the end of the turn */
    struct env_task turn;  /* reconciles them */
    struct map known_ids;  /* until the start: topics that exist or existed */
    size_t starting_count; /* topics that `opened` waits for */
    void (*opened)(struct controller *, const struct controller_report *);
    void (*closed)(struct controller *controller);
    int32_t open_count; /* replicas */
    bool is_started;
    bool is_closing;
    bool has_closed_logs;

    struct list openings; /* topics with partitions left to open */
    struct list unsynced; /* open partitions that wait to be synced together */
    uint32_t opening_count; /* partitions that are being opened */
    bool is_mailed;
    bool is_retry_set;
    struct mail opening_mail; /* to this loop: open more in the next turn */
    struct env_timer retry;   /* of partitions that could not be opened */

    struct env_timer rescue; /* of partitions that nobody serves */
    bool began_empty;        /* this run began without metadata */
    bool is_rescue_set;
    struct controller_change rescue_change; /* in use while done is set */

    void (*damage_changed)(void *arg); /* NULL: nobody watches */
    void *damage_arg;
    struct mail damage_mail; /* from any loop */
    _Atomic bool is_damage_mailed;

    struct map losses; /* of folders; see replica_manager_lost.c */

    struct map joined;     /* see replica_manager_gates.c */
    uint64_t txn_commands; /* rises whenever transactions may have changed */

    struct list droppings;   /* topics with partitions left to close */
    uint32_t dropping_count; /* partitions that are being closed */
};

enum local_partition_state {
    LOCAL_PARTITION_ABSENT,
    LOCAL_PARTITION_OPEN,
    LOCAL_PARTITION_FAILED, /* could not be opened; its folder may exist */
    LOCAL_PARTITION_RETRY,  /* the same, and it is time for another attempt */
};

/* The partitions of one topic name on this node. They belong to a name, not to
 * an id, because folders do: a topic that is created again must wait until the
 * old folders are gone. */
struct local_topic {
    struct replica_manager *manager;
    struct topic *topic;       /* the last version that the replicas got */
    struct replica **replicas; /* by partition; NULL: not open */
    uint8_t *states;           /* by partition: enum local_partition_state */
    bool is_published;         /* the topic has a row in replicas.h */
    bool may_lead;       /* controller_may_lead(), as the replicas know it */
    bool is_output;      /* an async topic that is synced for a pipeline */
    bool is_starting;    /* counted in manager->starting_count */
    bool is_from_start;  /* the name existed when the manager started */
    bool is_settled;     /* it matches the state */
    struct list touched; /* in manager->touched */
    struct list waits;   /* of struct controller_replicas_wait */
    uint32_t assigning_count; /* calls of replica_manager_assign() under way */

    /* The step under way, opening or dropping, ends when this is 0 again. */
    uint32_t pending;
    struct list queued; /* in manager->openings or manager->droppings */
    int32_t next;       /* the next partition to look at for opening */
    struct list drops;  /* partitions that wait to be closed */
    struct env_fence fence;
};

/* The manager that a table of calls belongs to. */
static inline struct replica_manager *
replica_manager_of(struct controller_replicas *calls)
{
    return container_of(calls, struct replica_manager, calls);
}

/* replica_manager_damage.c */
/* Any loop. For replica_options.damage_changed; arg: the manager. */
void replica_manager_note_damage(void *arg);

/* replica_manager_topic.c */
/* A local topic without replicas, entered in manager->topics. */
struct local_topic *replica_manager_add_topic(struct replica_manager *manager,
                                              struct topic *topic);
/* Reconciles the topic at the end of this turn. */
void replica_manager_touch(struct local_topic *local);
/* Takes the next step towards the state. May free the local topic. */
void replica_manager_reconcile(struct local_topic *local);
/* Whether the topic has a replica of this partition on this node. */
bool replica_manager_is_assigned(const struct replica_manager *manager,
                                 const struct topic *topic, int32_t partition);
/* Lets all loops find the replicas that are open now, and no others. */
void replica_manager_publish(struct local_topic *local);
/* The folder of a partition; the caller frees it. */
char *replica_manager_folder(const struct local_topic *local,
                             int32_t partition);

/* replica_manager_load.c */
/* Whether a partition is assigned here and due to be opened. */
bool replica_manager_must_load(const struct local_topic *local);
/* Starts the step that opens and publishes those partitions. */
void replica_manager_load(struct local_topic *local);

/* replica_manager_lost.c */
/* The file which says that the replica has had records; the caller frees the
 * path. Any loop. */
char *replica_manager_marker(const struct replica_manager *manager,
                             const struct topic *topic, int32_t partition);
/* Before a partition is opened: reports it if its folder is lost, or was.
 * Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err replica_manager_check_lost(struct local_topic *local,
                                             int32_t partition,
                                             const char *folder,
                                             struct why *why);
/* Whether this node had records of the partition in a folder that is lost. */
bool replica_manager_was_emptied(const struct replica_manager *manager,
                                 struct uuid topic_id, int32_t partition);
/* Before an open replica serves in a new role: reports its lost folder if it
 * leads without records. */
void replica_manager_review_lost(struct local_topic *local, int32_t partition);
/* After a partition was removed from this node. */
void replica_manager_forget_partition(struct local_topic *local,
                                      int32_t partition);
/* At the start: removes the markers of deleted and moved partitions. */
void replica_manager_sweep_markers(struct replica_manager *manager);
void replica_manager_free_losses(struct replica_manager *manager);

/* replica_manager_offline.c */
/* Looks for another leader if this node leads a partition that it could not
 * open, or if no replica may lead one. */
void replica_manager_check_offline(struct local_topic *local);
/* Takes a ControlOrphans message from another broker. */
void replica_manager_hear_orphans(struct controller_replicas *calls,
                                  struct str body);

/* replica_manager_drop.c */
enum replica_manager_drop {
    REPLICA_DROP_MOVED,   /* removes partitions that are not assigned here */
    REPLICA_DROP_DELETED, /* removes all partitions */
    REPLICA_DROP_STOP,    /* closes all partitions and keeps their files */
};

/* Starts the step that unpublishes and closes partitions. False: there was
 * nothing to close. */
bool replica_manager_drop(struct local_topic *local,
                          enum replica_manager_drop kind);

/* replica_manager_assign.c */
/* Hands local->topic to the open replicas of `count` partitions from `first`
 * on. before: the version that they know. */
void replica_manager_assign(struct local_topic *local,
                            const struct topic *before, bool was_output,
                            int32_t first, int32_t count);
/* Whether the replica of a partition gets the role that the topic gives it. A
 * node that may not lead still follows. */
bool replica_manager_takes_role(const struct local_topic *local,
                                int32_t partition);
/* The settings of a topic, as a log needs them. Any loop. */
struct log_config
replica_manager_log_config(const struct replica_manager *manager,
                           const struct topic_settings *settings,
                           bool is_output);

/* replica_manager_gates.c */
/* The transactions that have joined a partition. */
struct local_gates {
    int32_t leader_epoch; /* -1: this node does not lead it */
    uint32_t count;
    struct gate_txn *txns;
};

struct local_gates replica_manager_list_gates(const struct local_topic *local,
                                              int32_t partition);
/* On the replica's loop, after replica_assign(). Hands the gates over, and
 * frees the list. replica: NULL is accepted. */
void replica_manager_load_gates(struct replica *replica,
                                struct local_gates *gates);
/* For a replica that has missed changes while it was being opened. */
void replica_manager_resend_gates(const struct local_topic *local,
                                  int32_t partition);
/* After a command that has changed transactions. */
void replica_manager_change_gates(struct replica_manager *manager,
                                  const struct state_result *result);
/* After the whole state may have changed. */
void replica_manager_rebuild_gates(struct replica_manager *manager);
void replica_manager_free_joined(struct replica_manager *manager);

/* replica_manager_strays.c */
/* Removes the folders of partitions that were deleted or moved away, and sets
 * unknown folders aside. Blocks. */
MUST_USE enum err replica_manager_clear_strays(struct replica_manager *manager,
                                               struct why *why);

#endif
