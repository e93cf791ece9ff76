/* consumer_group_core.h - a consumer group of KIP-848: its members, their
 * epochs and the owner of each partition.
 *
 * A change of members, subscriptions, topics or the assignor raises the group's
 * epoch. An assignor makes a plan, which becomes the target of that epoch. Each
 * member then moves to its target in its own heartbeats:
 *
 *   stable --new target--> revoking --has given up--> waiting --all free--+
 *     ^                    (old epoch)                (target's epoch)    |
 *     +-------------------------------------------------------------------+
 *
 * Invariants, all of which consumer_group_check() asserts:
 *   1. a partition has at most one owner, and is in at most one target;
 *   2. no member's epoch, and no target's, is above the group's;
 *   3. a member of the new protocol that must revoke has a deadline for it;
 *   4. a target that is behind the group's epoch has a plan or a match coming;
 *   5. the group's counts are those that a walk over the members finds.
 *
 * A share group (KIP-932) has no plans and no owners: each member gets all
 * partitions of its topics, and a new epoch when they change.
 *
 * Pure: an event in, effects out. README.md says what the shell must do.
 * Source: KIP-848, KIP-1082. */
#ifndef CONSUMER_CONSUMER_GROUP_CORE_H
#define CONSUMER_CONSUMER_GROUP_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"

struct consumer_limits {
    int32_t session_ms;   /* classic members bring their own */
    int32_t interval_ms;  /* between heartbeats */
    int32_t plan_wait_ms; /* for a plugin */
    uint32_t members;
    uint64_t bytes;         /* of all profiles; also of all matched names */
    uint32_t subscriptions; /* pairs of a member and a topic */
    uint32_t partitions;    /* that have an owner */
};

struct consumer_client {
    struct str id;
    struct str host;
    struct str principal; /* any bytes, for may_describe() */
};

struct consumer_topic {
    struct str name;
    struct uuid id;
    int32_t partitions_count;
};

struct consumer_plugin {
    struct str name;  /* null: the group has none */
    uint64_t version; /* the same on all brokers; changes with the plugin */
};

/* The settings and the metadata. The functions only read, and their results are
 * borrowed until the event ends. */
struct consumer_context {
    struct consumer_limits limits;
    /* Members keep what they have, but get no more topics or partitions. */
    bool is_memory_spent;
    /* False: clients cannot read such a topic. */
    bool (*find_topic)(const struct consumer_context *context, struct str name,
                       struct consumer_topic *out);
    bool (*may_describe)(const struct consumer_context *context,
                         const struct consumer_client *client,
                         struct str topic);
    struct consumer_plugin (*find_plugin)(
        const struct consumer_context *context, struct str group_id);
    /* The limits with a share group's own session and interval. */
    struct consumer_limits (*find_share_limits)(
        const struct consumer_context *context, struct str group_id);
};

/* A member's ids and settings. Any text but the id may be null. */
struct consumer_profile {
    struct str id;
    struct str instance_id;
    struct str rack;
    struct consumer_client client;
    struct str assignor;
    struct str expression;
    struct str protocol;     /* of a classic member; null for the others */
    const struct str *names; /* of topics; sorted, each once */
    int32_t names_count;
    int32_t session_timeout_ms; /* of a classic member */
    int32_t rebalance_timeout_ms;
};

struct consumer_partition {
    struct uuid topic_id;
    int32_t index;
    int32_t epoch;    /* in which its owner got it; 0 in a target */
    bool is_revoking; /* its owner was told to give it up */
};

/* Sorted by topic id, then by index. */
struct consumer_partitions {
    struct consumer_partition *items;
    int32_t count;
};

/* The part of a member that is stored. */
struct consumer_record {
    struct consumer_profile profile;
    int32_t epoch;
    int32_t previous_epoch;
    bool is_waiting; /* another member still owns a part of its target */
    bool is_away;    /* a static member that has left with epoch -2 */
    struct consumer_partitions owned;
};

enum consumer_timer_kind {
    CONSUMER_TIMER_SESSION,
    CONSUMER_TIMER_REBALANCE, /* to revoke, or for a classic join or sync */
    CONSUMER_TIMER_PLAN,
    CONSUMER_TIMER_STORE, /* the pause after a failed store */
};

struct consumer_timer {
    struct heap_node node;
    enum consumer_timer_kind kind;
};

struct consumer_member {
    struct consumer_record record;
    struct consumer_partitions target;
    int64_t joined_at_ms; /* since 1970; -1: under an earlier coordinator */

    void *texts; /* private from here on; the memory of the profile */
    struct consumer_pattern *pattern;  /* NULL: it has no expression */
    struct consumer_followed **topics; /* that it may read; sorted by id */
    int32_t topics_count;
    int32_t denied_count;     /* topics that it may not describe */
    uint64_t digest;          /* its part of the group's */
    int32_t seat;             /* in the awaited plan; -1: it joined later */
    int32_t awaited_epoch;    /* whose target first has its subscription */
    int64_t waiting_since_ms; /* -1: it waits for nothing */
    bool is_stable;
    bool is_confirmed;   /* it has reported exactly its assignment */
    uint64_t store;      /* the number of the store with its last change */
    struct list changed; /* in the group's */
    struct consumer_timer session;
    struct consumer_timer rebalance;
};

enum consumer_assignor {
    CONSUMER_UNIFORM,
    CONSUMER_RANGE,
    CONSUMER_PLUGIN,
};

/* Why the group's epoch rose. */
enum consumer_reason {
    CONSUMER_REASON_NONE,
    CONSUMER_REASON_JOINED,
    CONSUMER_REASON_LEFT,
    CONSUMER_REASON_SESSION_EXPIRED,
    CONSUMER_REASON_REBALANCE_EXPIRED,
    CONSUMER_REASON_SUBSCRIPTION,
    CONSUMER_REASON_TOPICS,
    CONSUMER_REASON_ASSIGNOR,
    CONSUMER_REASON_INTERRUPTED, /* by a change of the coordinator */
};

struct consumer_tokens {
    void **items;
    uint32_t count;
    uint32_t capacity; /* private */
};

/* One store is under way at a time. Stores are numbered from 1. */
struct consumer_storing {
    uint64_t begun;
    uint64_t durable;
    bool is_due;       /* memory differs from the last store that began */
    bool is_requested; /* effects have asked for the next one */
    bool is_running;
    bool is_whole;       /* the next one replaces all stored members */
    struct list changed; /* members */
    struct map left;     /* a set of ids */
    struct map expired;  /* those of a share group that have timed out */
    uint64_t left_bytes; /* of both */
    struct consumer_tokens running; /* answers that wait for this store */
    struct consumer_tokens next;    /* and for the next one */
    struct consumer_timer pause;
};

struct consumer_planning {
    /* Only compared, because the shell owns the plans. */
    const struct consumer_plan *awaited;
    const struct consumer_plan *late; /* its plugin still runs */
    int32_t epoch;                    /* of the last plan that began */
    bool falls_back; /* the next plan is made without the plugin */
    struct consumer_timer timer;
};

struct consumer_group {
    struct str id;
    bool is_share; /* set it before the first event */
    int32_t epoch;
    int32_t target_epoch;
    enum consumer_reason reason;
    struct consumer_member **members; /* sorted by id */
    uint32_t members_count;
    struct map patterns; /* its keys are the members' expressions */
    /* Why a built-in assignor replaced the plugin; NULL: none did. */
    char *fallback;

    const struct consumer_context *context; /* private from here on */
    uint32_t members_capacity;
    uint32_t stable_count;
    uint32_t votes[CONSUMER_PLUGIN]; /* by assignor */
    struct map by_id;
    struct map by_instance;
    struct map owners;   /* topic id and index -> member */
    struct map topics;   /* id -> struct consumer_followed */
    struct list unasked; /* patterns that the shell has not taken yet */
    uint32_t unmatched_count;
    uint64_t profile_bytes;
    uint64_t matched_bytes;
    uint32_t subscriptions;
    uint32_t denied_count;      /* the sum of the members' */
    int64_t partitions_count;   /* of all its topics */
    uint64_t members_digest;    /* of the members' topics as they are now */
    uint64_t topics_digest;     /* the same, when the epoch began */
    uint64_t assignor_digest;   /* of the assignor, when the epoch began */
    enum consumer_reason cause; /* the current event must raise the epoch */
    bool is_cut;                /* the current event has met a limit */
    struct heap timers;
    struct consumer_storing storing;
    struct consumer_planning planning;
};

/* Zero is valid. Carry them out after each event; then consumer_effects_fini().
 */
struct consumer_effects {
    /* Held answers that leave now. With an error, only that error leaves. */
    struct consumer_tokens released;
    enum err released_err;
    bool store;                 /* call consumer_store_begin() soon */
    bool match;                 /* call consumer_group_take_expression() */
    struct consumer_plan *plan; /* run it; it is the shell's now */
    bool epoch_raised;          /* group->reason says why */
    bool limit_reached; /* some topics or partitions are left unassigned */
};

/* The fields that all requests of members share. */
struct consumer_call {
    void *token; /* stands for the answer while it is held */
    int64_t now_ms;
    int64_t wall_ms;
    struct consumer_client client;
    struct str new_member_id; /* a fresh one, if the request has none */
    bool is_memory_short;     /* the group must not grow */
    struct arena *arena;      /* gets the answer */
    /* Out: the answer must wait until effects release the token. */
    bool is_held;
    struct why why; /* out, with an error */
};

/* An empty group. id: copied. epoch: its stored epoch, or its generation as a
 * classic group, or 0. context: borrowed. */
struct consumer_group *
consumer_group_open(struct str id, int32_t epoch,
                    const struct consumer_context *context);
/* No answer may be held: see consumer_store_abandon(). */
void consumer_group_close(struct consumer_group *group);

/* Call it when topics, their numbers of partitions, rights or the group's
 * plugin may have changed. It visits each member. */
void consumer_group_refresh(struct consumer_group *group, int64_t now_ms,
                            struct consumer_effects *out);
/* The next expression that needs its first match, or null. It is borrowed until
 * the next event. */
struct str consumer_group_take_expression(struct consumer_group *group);
/* Gives all names that an expression matches, whoever may describe them. An
 * expression that no member has is ignored. names: copied. */
void consumer_group_matched(struct consumer_group *group, struct str expression,
                            const struct str *names, int32_t count,
                            int64_t now_ms, struct consumer_effects *out);
/* Handles all deadlines up to now_ms. */
void consumer_group_tick(struct consumer_group *group, int64_t now_ms,
                         struct consumer_effects *out);
/* When consumer_group_tick() is due; INT64_MAX: never. */
int64_t consumer_group_deadline_ms(const struct consumer_group *group);

/* The assignment of a share group's member, in the arena. */
struct consumer_partitions
consumer_group_list_shared(const struct consumer_member *member,
                           struct arena *arena);
/* Whether it has no member and everything is stored, so it can be closed. */
bool consumer_group_is_idle(const struct consumer_group *group);
/* Roughly the memory that it takes. */
uint64_t consumer_group_bytes(const struct consumer_group *group);
/* Aborts unless the invariants hold. It visits everything: for tests. */
void consumer_group_check(const struct consumer_group *group);

/* Frees the list of tokens, and leaves empty effects. */
void consumer_effects_fini(struct consumer_effects *effects);

#endif
