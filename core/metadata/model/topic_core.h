/* topic_core.h - a topic: its partitions, configs and what they come to.
 *
 * A struct topic never changes: a change makes another one. So the state of
 * the control loop and the images of all loops share the same ones, and who
 * holds a reference reads without asking anybody. Counted atomically, as the
 * last reader may be on any loop. One block of memory each.
 * Pure; any thread. */
#ifndef META_TOPIC_CORE_H
#define META_TOPIC_CORE_H

#include "base/uuid.h"
#include "metadata/model/barrier_core.h"
#include "metadata/model/lineup_core.h"
#include "metadata/model/tier_core.h"
#include "metadata/model/topic_config_core.h"
#include <stdatomic.h>

enum topic_awaits {
    TOPIC_AWAITS_NOTHING,
    TOPIC_AWAITS_DISK,   /* it was replaced, and leads again when it returns */
    TOPIC_AWAITS_COPIES, /* it was rolled back; the newest of all copies leads
                          */
};

/* The disk that had the last eligible replica of a partition without a leader.
 */
struct topic_awaited {
    enum topic_awaits kind;
    int32_t broker_id;
    int64_t disk_id; /* -1: it lost a folder that all other replicas had too */
};

enum { TOPIC_START_PENDING = -1 };

/* The offset below which the replicas of a partition may delete records. */
struct topic_start {
    /* False with one replica and no tiering, and below feature level 9. The
     * offset is 0 then, and the leader's own start counts. */
    bool is_shared;
    int64_t offset; /* or TOPIC_START_PENDING, until the leader proposes one */
};

static inline bool topic_start_is_agreed(struct topic_start start)
{
    return start.is_shared && start.offset != TOPIC_START_PENDING;
}

static inline bool topic_start_eq(struct topic_start a, struct topic_start b)
{
    return a.is_shared == b.is_shared && a.offset == b.offset;
}

/* election_core.h has the rules by which it changes. */
struct topic_partition {
    int32_t leader; /* -1: none, and the ISR is empty */
    int32_t leader_epoch;
    int32_t partition_epoch; /* grows with every change but that of start */
    /* With fewer in-sync replicas, acks=all is refused and the high watermark
     * must not advance. Use this number, not the topic's settings. */
    int32_t min_insync;
    int32_t replicas_count;
    int32_t isr_count;
    int32_t elr_count;
    int32_t adding_count;
    int32_t removing_count;
    int32_t damaged_count;
    int32_t conflicting_count;
    /* The leader epoch of the last election that accepted a loss; 0: none.
     * Replicas give up the older records that the leader lacks. */
    int32_t forced_epoch;
    const int32_t *replicas; /* during a move: the target, then `removing` */
    const int32_t *isr;
    const int32_t *elr;      /* not in sync, but have all committed records */
    const int32_t *adding;   /* replicas that it did not have before the move */
    const int32_t *removing; /* replicas that it will not have afterwards */
    /* Replicas that lack some records and wait for a repair. They know which
     * offsets these are and never skip them, so they may stay in the ISR. */
    const int32_t *damaged;
    /* Replicas with other committed records than the leader. They keep them
     * until an operator chooses. The offsets [from, to) outlast that. */
    const int32_t *conflicting;
    int64_t conflict_from;
    int64_t conflict_to;
    /* Limits the traffic of a broker to all its `adding` replicas that are not
     * in sync yet. 0: no limit. */
    int64_t move_bytes_per_second;
    struct topic_awaited awaited;
    struct topic_start start; /* with tiering: the local start */
    /* NULL: it is not tiered. Otherwise its start is agreed. */
    const struct tier_partition *tier;
};

/* A copy for the partition's journal, which is never tiered. */
static inline struct topic_partition
topic_partition_untiered(const struct topic_partition *p)
{
    struct topic_partition copy = *p;

    copy.tier = NULL;
    copy.start = p->replicas_count == 1 ? (struct topic_start){0} : p->start;
    return copy;
}

static inline bool topic_partition_is_moving(const struct topic_partition *p)
{
    return p->adding_count > 0 || p->removing_count > 0;
}

static inline bool topic_partition_had_loss(const struct topic_partition *p)
{
    return p->conflict_to > 0 || p->forced_epoch > 0;
}

/* How many replicas it has once its move, if any, is complete. */
static inline int32_t
topic_partition_target_count(const struct topic_partition *p)
{
    return p->replicas_count - p->removing_count;
}

/* Values of replication_factor that are not a number of replicas. */
enum {
    TOPIC_FACTOR_UNSET = 0,    /* follows the cluster, up to three */
    TOPIC_FACTOR_BY_HAND = -1, /* somebody chose the replicas */
};

/* One that was set for this topic. */
struct topic_override {
    struct str name;
    struct str value;
};

/* The parsed definition of a view, which view/view_read.h fills in. */
struct topic_parsed {
    struct arena arena;
    const struct topic_view *view; /* in the arena; NULL: it is unreadable */
};

struct topic {
    _Atomic uint32_t refs; /* private */
    int32_t partitions_count;
    int32_t writable_count; /* of them: see topic_partition_is_writable() */
    int32_t active_count; /* its partitioner chooses among the first so many */
    int32_t overrides_count;
    /* The plugin that places its records; NULL: it never had one. */
    const struct attachment *partitioner;
    const struct attachment *shadow; /* beside the partitioner; likewise */
    struct lineup *serializers;      /* NULL: it never had any */
    struct order_barrier *barrier; /* of its last change in order; NULL: none */
    struct uuid lanes_id; /* of __lanes.NAME; zero until a plugin needs it */
    bool is_lanes;        /* of another topic: no client may know of it */
    int16_t replication_factor; /* as asked for, or a TOPIC_FACTOR_ value */
    struct uuid id;
    /* Counts the topics of this name that NAME.dlq has seen; 0: NAME.dlq did
     * not exist when it was created, or the feature level was below 8. */
    int64_t incarnation;
    struct str name;   /* with a NUL behind it */
    struct str source; /* what made it: "client", "auto", "config.lua", ... */
    int64_t created_at_ms;
    const struct topic_partition *partitions;
    const struct topic_override *overrides; /* sorted by name */
    struct topic_settings settings; /* defaults, overridden and settled */
    /* Only a view has these; null otherwise. Both texts end in a NUL. */
    struct str view_of;         /* the name of the topic that it reads */
    struct str view_definition; /* in the form of view/view_write.h */
    bool has_legacy_fields;     /* of a view's definition; see FIELDS_LEVEL */
    struct topic_parsed *_Atomic parsed; /* set once; freed with the topic */
};

/* Whether it has a leader and enough in-sync replicas. */
static inline bool topic_partition_is_writable(const struct topic_partition *p)
{
    return p->leader >= 0 && p->isr_count >= p->min_insync;
}

/* A view has no partitions, configs or lanes, and its settings mean nothing.
 * topics_resolve() and image_resolve() give the topic that has them. */
static inline bool topic_is_view(const struct topic *topic)
{
    return !str_is_null(topic->view_of);
}

/* Whether produced batches go through lanes. Once true, it stays true. */
static inline bool topic_has_lanes(const struct topic *topic)
{
    return !uuid_is_zero(topic->lanes_id);
}

static inline bool topic_has_partitioner(const struct topic *topic)
{
    return topic->partitioner != NULL &&
           !str_is_null(topic->partitioner->plugin);
}

/* Whether its partitioning may change only behind a barrier. */
static inline bool topic_keeps_order(const struct topic *topic)
{
    return topic->partitioner != NULL &&
           !str_is_null(topic->partitioner->keep_order);
}

/* Whether a shadow_partitioner is attached now. */
static inline bool topic_has_shadow(const struct topic *topic)
{
    return topic->shadow != NULL && !str_is_null(topic->shadow->plugin);
}

/* A new topic with plugins takes no records until it has lanes. */
static inline bool topic_awaits_lanes(const struct topic *topic)
{
    return (lineup_count(topic->serializers) > 0 ||
            topic_has_partitioner(topic) || topic_has_shadow(topic)) &&
           !topic_has_lanes(topic) && !topic_is_view(topic);
}

/* Its partitioner or its shadow, as the stage says; NULL: it never had one. */
static inline const struct attachment *
topic_partitioner_at(const struct topic *topic, enum attachment_stage stage)
{
    return stage == ATTACHMENT_PARTITIONER ? topic->partitioner : topic->shadow;
}

/* Whether the controller keeps NAME.dlq complete for it. */
static inline bool topic_has_dead_letters(const struct topic *topic)
{
    return (topic->serializers != NULL &&
            topic->serializers->has_dead_letters) ||
           (topic_has_partitioner(topic) &&
            topic->partitioner->on_error == ATTACHMENT_DEAD_LETTER);
}

/* Codecs of stored batches count too. */
static inline bool topic_has_plugins(const struct topic *topic)
{
    return topic_has_partitioner(topic) || topic_has_shadow(topic) ||
           lineup_at(topic->serializers, 0) != NULL;
}

/* What a topic is made of; all borrowed for the call of topic_new(). */
struct topic_parts {
    struct str name;
    struct uuid id;
    int64_t incarnation;
    struct str source;
    int64_t created_at_ms;
    const struct topic_partition *partitions;
    int32_t partitions_count;
    const struct topic_override *overrides; /* in any order */
    int32_t overrides_count;
    const struct attachment *partitioner; /* NULL: none */
    const struct attachment *shadow;      /* NULL: none */
    struct lineup *serializers;           /* NULL: none */
    struct order_barrier *barrier;        /* NULL: none */
    struct uuid lanes_id;
    const struct topic_settings *defaults;
    int16_t replication_factor;
    struct str view_of; /* null: it is not a view */
    struct str view_definition;
    bool has_legacy_fields;
};

/* Gives a reference. An override that this version does not know, or whose
 * value it does not accept, stays a text without effect: it was checked by
 * whoever proposed it, with a table of another version. */
struct topic *topic_new(const struct topic_parts *parts);
/* What the topic is made of, borrowed from it: to make another one that differs
 * in some part. defaults: those that the topic was made with. */
struct topic_parts topic_parts_of(const struct topic *topic,
                                  const struct topic_settings *defaults);
struct topic *topic_ref(struct topic *topic);
/* topic: NULL is accepted. */
void topic_unref(struct topic *topic);

/* Refuses a change of the records or partitions of a view or a mirror's copy.
 * Errors: ERR_POLICY_VIOLATION. why: may be NULL; it does not name the source,
 *         which the caller may have no right to see. */
MUST_USE enum err topic_check_writable(const struct topic *topic,
                                       struct why *why);

/* The value that was set, null when there is none. */
struct str topic_find_override(const struct topic *topic, struct str name);
/* Whether config.lua has forbidden its deletion. */
bool topic_is_protected(const struct topic *topic);
/* Errors: ERR_POLICY_VIOLATION (it is protected, and would keep less). */
MUST_USE enum err topic_check_protection(const struct topic *topic,
                                         const struct topic_settings *after,
                                         struct why *why);
/* The value of a read-only config that shows plugins: "tidemark.partitioner" or
 * "tidemark.serializers". Null for other names. topic: NULL has no plugins. */
struct str topic_show_plugins(const struct topic *topic, struct str name,
                              struct arena *arena);
/* Changes the settings that were set for this topic, and leaves the others. */
void topic_override_settings(const struct topic *topic,
                             struct topic_settings *settings);
/* Whether the broker holds a replica of any of its partitions. */
bool topic_has_replica_on(const struct topic *topic, int32_t broker_id);
/* It grows when a partition is added or gets another leader epoch. */
int64_t topic_sum_epochs(const struct topic *topic);
/* The topic's part of the digest; see base/fingerprint.h. */
uint64_t topic_fingerprint(const struct topic *topic);

#endif
