/* coordinator_private.h - what the files of the shell share. All of it belongs
 * to the control loop. */
#ifndef COORD_COORDINATOR_PRIVATE_H
#define COORD_COORDINATOR_PRIVATE_H

#include "base/heap.h"
#include "base/roster.h"
#include "base/trace.h"
#include "coordinator/consumer/consumer_group_core.h"
#include "coordinator/group/assigning.h"
#include "coordinator/group/committed.h"
#include "coordinator/group/coordinator.h"
#include "coordinator/group/expiry.h"
#include "coordinator/group/growth.h"
#include "coordinator/group/matcher.h"
#include "coordinator/group/rebalances.h"
#include "metadata/model/author_core.h"

#define COORDINATOR_GROUPS_REMEDY                                              \
    "`tidemark group delete --unused 30d` makes room"

enum {
    /* What a group may hold in members' texts, and all groups together. */
    HOSTED_BYTES_MAX = 16 << 20,
    COORDINATOR_BYTES_MAX = 256 << 20,
    /* New topics and partitions enlarge consumer groups without a join. */
    COORDINATOR_GROWN_BYTES_MAX = 2 * COORDINATOR_BYTES_MAX,
    /* Of the command that stores a group, beside its members: its id, its
     * protocol and the protocol's type, its leader, and some numbers. */
    HOSTED_STORED_HEAD_BYTES = 4 * (2 + INT16_MAX) + 64,
    COORDINATOR_LINES_A_SECOND = 5, /* of each kind that clients can cause */
    /* Other clients of the loop are served between two portions of the answers
     * that a large group gets at once. */
    COORDINATOR_ANSWERS_A_TURN = 256,
};

#define COORDINATOR_IS_SHARE                                                   \
    "the group is a share group: use another group.id; or stop its members, "  \
    "and run `tidemark group delete` and then `tidemark group undo`, which "   \
    "keeps its offsets"

/* The passes of group_refresh.c. */
struct group_refresh {
    struct env_timer timer;
    bool is_running; /* the timer is set */
    bool is_due;     /* the metadata has changed since the last pass began */
    uint32_t next_group; /* in the roster */
    int64_t work;        /* of this pass so far */
    int64_t pause_until_ms;
};

struct coordinator {
    struct coordinator_options options;
    struct env *env;
    struct group_limits limits;
    struct controller_watch watch;
    int32_t term;    /* in which this node is the controller; 0: none */
    uint64_t opened; /* groups so far */
    uint32_t consumer_groups; /* in the map */
    struct map groups;        /* id -> struct hosted */
    struct roster roster;     /* of the same */
    struct heap deadlines;    /* of struct hosted */
    struct env_timer timer;
    int64_t timer_due_ms; /* INT64_MAX: it does not run */
    uint64_t bytes;       /* of all groups */
    uint32_t changes;     /* commands and planners under way */
    struct list answers;  /* asks that are answered in later turns */
    struct env_timer next_answers;
    bool stopping;
    void (*closed)(void *arg);
    void *closed_arg;
    struct committed committed;
    struct expiry expiry;
    struct consumer_context context;
    struct matcher matcher;
    struct group_refresh refresh;
    struct growth growth;
    struct trace_gate refusals; /* lines about groups there is no place for */
    struct trace_gate failures; /* and about what could not be stored */
    struct trace_gate rebalance_lines; /* and about groups that rebalance */
    struct trace_gate conversions;     /* and about those that change type */
    struct trace_gate removals;        /* and about groups that were deleted */
    struct trace_gate second_users;    /* and about second users of views */
    struct trace_gate repairs;         /* and about incomplete plans */
    struct rebalances rebalances;
    struct plugin_set *assignors; /* NULL: none */
};

/* A group in memory, and what the shell has to know of it. */
struct hosted {
    struct coordinator *coordinator;
    /* Exactly one of these two is set. */
    struct group *group;             /* of the classic protocol */
    struct consumer_group *consumer; /* of KIP-848, or a share group */
    struct heap_node deadline;
    uint64_t bytes;     /* as counted in coordinator->bytes */
    uint32_t saves;     /* commands under way */
    uint32_t number;    /* in coordinator->roster */
    uint64_t rebalance; /* under way, in coordinator->rebalances; 0: none */
    bool unsaved;       /* the last save failed: memory knows more */
    uint64_t serial;    /* tells it from other groups that had its id */
    struct assigning assigning;
    struct hosted_store *store;   /* of a consumer group; NULL: none is due */
    struct matcher_user matching; /* of a consumer group */
};

/* The request that a group's token stands for. Its connection may close before
 * the group answers (coordinator_gone()): then ask is NULL, and the answer is
 * dropped. */
struct coordinator_waiter {
    struct coordinator_ask *ask;
};

/* Whether this node coordinates groups and takes requests. */
static inline bool coordinator_is_active(const struct coordinator *coordinator)
{
    return coordinator->term != 0 && !coordinator->stopping;
}

/* The id of a group of either type. */
static inline struct str hosted_id(const struct hosted *hosted)
{
    return hosted->group != NULL ? hosted->group->id : hosted->consumer->id;
}

/* coordinator.c */
/* ERR_NONE: this node coordinates the group, and takes requests. */
MUST_USE enum err coordinator_admit(const struct coordinator *coordinator,
                                    struct str group_id);
/* The group, from memory or from the stored state; NULL: there is none. A
 * stored group is read as a classic one: consumer groups with members are in
 * memory. */
struct hosted *coordinator_find(struct coordinator *coordinator,
                                struct str group_id);
/* The same; where there is none, a new one. NULL: a limit is reached. */
struct hosted *coordinator_make(struct coordinator *coordinator,
                                struct str group_id);
/* A group that does not exist counts as classic. */
enum group_type coordinator_type(const struct coordinator *coordinator,
                                 struct str group_id);
/* The error that a client gets when a command failed: one that it retries at
 * this coordinator, or by looking for another one. */
enum err coordinator_change_err(enum err err);
/* Proposes a command of this tenure. Its done() must end with
 * coordinator_change_done(). */
void coordinator_change(struct coordinator *coordinator,
                        struct controller_change *change);
/* A command of this coordinator is done. */
void coordinator_change_done(struct coordinator *coordinator);
/* The timer is set for the first deadline. */
void coordinator_set_timer(struct coordinator *coordinator);
/* "NAME-6ba7b810-9dad-41d1-80b4-00c04fd430c8", as Kafka has it. */
struct str coordinator_new_member_id(struct coordinator *coordinator,
                                     struct str name, struct arena *arena);

/* coordinator_consumer.c */
/* Prepares a reset: the share group must be empty, and is created if needed.
 * Errors: ERR_NON_EMPTY_GROUP, ERR_GROUP_ID_NOT_FOUND (it has another type),
 *         ERR_COORDINATOR_LOAD_IN_PROGRESS, ERR_COORDINATOR_NOT_AVAILABLE. */
MUST_USE enum err coordinator_prepare_share(struct coordinator *coordinator,
                                            struct str group_id);
/* These answer the requests of classic members whose
 * group is a consumer group. */
void coordinator_mixed_join(struct hosted *hosted,
                            struct coordinator_join *join);
void coordinator_mixed_sync(struct hosted *hosted,
                            struct coordinator_sync *sync);
void coordinator_mixed_heartbeat(struct hosted *hosted,
                                 struct coordinator_heartbeat *heartbeat);
void coordinator_mixed_leave(struct hosted *hosted,
                             struct coordinator_leave *leave);

/* eviction.c */
/* Removes the members that took their positions before a cut. */
void eviction_run(struct coordinator *coordinator);
/* After each command: follows a cut, and logs a commit that was ignored. */
void eviction_note(struct coordinator *coordinator,
                   const struct state_result *result);

/* group_refresh.c */
/* Sets coordinator->context, and follows the metadata through its watch. */
void group_refresh_init(struct coordinator *coordinator);
/* Ends the pass under way. */
void group_refresh_stop(struct coordinator *coordinator);

/* tenure.c */
/* Takes the groups over or gives them up, as controller_term() says. */
void tenure_follow(struct controller_watch *watch);
/* Stops the timers, answers all parked requests with err and closes all groups.
 * The coordinator must not be active any more. */
void tenure_abandon_groups(struct coordinator *coordinator, enum err err);
/* Whether this node has gained or lost the role, and the state does not show
 * that yet. */
bool tenure_is_changing(const struct coordinator *coordinator);

/* coordinator_ask.c */
void coordinator_ask_start(struct coordinator_ask *ask,
                           void (*run)(struct coordinator_ask *ask));
/* On the control loop: brings the answer home. Nothing of the group may be in
 * use: the next request may come from inside. */
void coordinator_ask_answer(struct coordinator_ask *ask, enum err err);
/* Sends the answers that an event of a group gave to many asks: a portion now,
 * the others in later turns of the loop; all now when the coordinator stops. As
 * with coordinator_ask_answer(), the next request may come from inside.
 * answers: asks, by their node; the list is taken over. */
void coordinator_send(struct coordinator *coordinator, struct list *answers);
/* A token for a question that waits. */
struct coordinator_waiter *coordinator_token(struct coordinator_ask *ask);
/* Frees a token. Gives its question; NULL: the connection has gone. */
struct coordinator_ask *coordinator_redeem(struct coordinator_waiter *waiter);

/* hosted.c */
/* Takes the group over. Either group or consumer is NULL. */
struct hosted *hosted_open(struct coordinator *coordinator, struct group *group,
                           struct consumer_group *consumer);
/* Stores and plans under way end without it. No answer may be parked. */
void hosted_close(struct hosted *hosted);
/* Closes a classic group. Its parked requests get err, and join the answers. */
void hosted_abandon(struct hosted *hosted, enum err err, struct list *answers);
/* Carries out the effects of a classic group's event; afterwards the group
 * may be gone, as it may when an answer lets the next request in. Empties
 * effects. */
void hosted_perform(struct hosted *hosted, struct group_effects *effects);
int64_t hosted_now_ms(const struct hosted *hosted);
/* Keeps the group's deadline, and the sum of all groups' bytes. */
void hosted_account(struct hosted *hosted, int64_t due_ms, uint64_t bytes);
/* Prints a rebalance and lists it; an earlier one ends. reason: static. */
void hosted_begin_rebalance(struct hosted *hosted, const char *reason);
/* Ends the listed rebalance, if one is under way. */
void hosted_finish_rebalance(struct hosted *hosted);

/* hosted_consumer.c */
/* Opens a stored consumer group that has members. */
void hosted_consumer_load(struct coordinator *coordinator,
                          const struct stored_group *stored);
/* As hosted_perform(), for a consumer group. */
void hosted_consumer_perform(struct hosted *hosted,
                             struct consumer_effects *effects);
/* The same, but the answers only join `ready`, for coordinator_send(). */
void hosted_consumer_follow(struct hosted *hosted,
                            struct consumer_effects *effects,
                            struct list *ready);
/* For matcher.matched. */
void hosted_consumer_matched(struct matcher_user *user,
                             struct consumer_effects *effects);
/* As hosted_abandon(), for a consumer group. */
void hosted_consumer_abandon(struct hosted *hosted, enum err err,
                             struct list *answers);

/* removal.c */
/* Whether the group exists, if only by its stored or pending offsets. */
bool removal_knows(const struct coordinator *coordinator, struct str group_id);
/* Whether a group of either type has no members, or does not exist. */
bool removal_is_empty(const struct coordinator *coordinator,
                      struct str group_id);
/* Whether members of the group subscribe to the topic, or do not tell. */
bool removal_is_read(const struct coordinator *coordinator, struct str group_id,
                     const struct topic *topic);
/* A group that was deleted, and is still in memory as it could not be stored,
 * is let go. */
void removal_forget(struct coordinator *coordinator, struct str group_id);
/* Prints who deleted a group, or changed its offsets; some lines a second. */
void removal_tell(struct coordinator *coordinator, struct str group_id,
                  bool deleted, const struct author *by);

/* stored.c */
/* The command that stores the group as it is; texts are copied to arena. */
void stored_from_group(const struct group *group, struct arena *arena,
                       struct command_save_group *out);
/* The group that was stored. */
struct group *stored_to_group(const struct stored_group *stored,
                              const struct group_limits *limits,
                              int64_t now_ms);

#endif
