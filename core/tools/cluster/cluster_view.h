/* cluster_view.h - the cluster as one of its brokers knows it.
 *
 * Brokers and partitions come from its meta.db, the quorum from its admin.sock.
 * So a view needs no majority, and not even a running broker. */
#ifndef CLI_OPS_CLUSTER_VIEW_H
#define CLI_OPS_CLUSTER_VIEW_H

#include "metadata/state/state_core.h"

enum { CLUSTER_MEMBERS_MAX = 128 };

struct cluster_member {
    int32_t id;
    bool is_voter;
    bool is_reachable;  /* from the broker of this view */
    bool is_silent;     /* it neither answers nor refuses connections */
    bool has_lost_disk; /* it runs with another data folder, so cannot vote */
};

struct cluster_partition {
    const struct topic *topic;
    int32_t index;
    const struct topic_partition *is;
    /* Set by cluster_view_measure(). */
    int64_t bytes;          /* on the leader */
    int64_t *replica_bytes; /* in the order of is->replicas; NULL: all are 0 */
    int64_t spare_bytes;    /* on the largest replica that is not in sync */
    int32_t spare_broker;   /* which has it, if spare_bytes is above 0 */
};

struct cluster_disk {
    int64_t room_bytes; /* that moves may still write; -1: unknown */
    int64_t owed_bytes; /* that must be freed before there is any room */
};

/* Zero with a folder is valid. */
struct cluster_view {
    const char *folder; /* borrowed */
    bool is_loaded;     /* the state and the partitions are there */
    bool is_running;
    bool is_stalled; /* it accepts connections, but does not answer */
    bool has_peers;
    int32_t self;       /* -1: the broker does not run */
    int32_t controller; /* -1: none */
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
    int32_t members_count;
    struct state state;
    struct cluster_partition *partitions; /* sorted; without lanes */
    size_t partitions_count;
    struct cluster_disk *disks; /* private */
    struct arena arena;         /* until the next read; callers may use it */
};

/* Reads the view, or replaces it. After an error it may still be loaded, with
 * a state that can be out of date.
 * Errors: those of ask_sync() and db_load(). */
MUST_USE enum err cluster_view_read(struct cluster_view *view, struct why *why);
/* Asks all brokers for the sizes of partitions, and for their free space.
 * Unknown sizes stay 0. */
void cluster_view_measure(struct cluster_view *view);
struct cluster_disk cluster_view_disk(const struct cluster_view *view,
                                      int32_t id);
void cluster_view_close(struct cluster_view *view);

/* All false if the broker is not in the quorum. */
struct cluster_member cluster_view_member(const struct cluster_view *view,
                                          int32_t id);
/* NULL: there is no such partition. */
struct cluster_partition *cluster_view_find(const struct cluster_view *view,
                                            struct str topic, int64_t index);
/* Says why cluster_view_find() gave NULL. Returns ERR_INVALID. */
enum err cluster_view_tell_missing(const struct cluster_view *view,
                                   const char *name, int64_t index,
                                   struct why *why);

static inline bool cluster_partition_is_on(const struct cluster_partition *p,
                                           int32_t id)
{
    return broker_ids_have(p->is->replicas, p->is->replicas_count, id);
}

static inline bool
cluster_partition_is_in_sync(const struct cluster_partition *p, int32_t id)
{
    return broker_ids_have(p->is->isr, p->is->isr_count, id);
}

#endif
