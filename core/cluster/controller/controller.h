/* controller.h - the metadata of the cluster on this node: who changes it, and
 * what follows from a change.
 *
 * A change goes: prepare (on the control loop, against the state) -> a command
 * -> the quorum -> applied to the state in memory, on every node -> rows for
 * SQLite, a new image for the loops, logs opened or removed here -> the answer.
 * So when a change is answered, every loop of this node sees it.
 *
 * Every node has this object. *The* controller of the cluster is the node that
 * leads the quorum; the other nodes forward their commands to it.
 *
 * The state belongs to the control loop (loop 0); other loops read the image.
 */
#ifndef CLUSTER_CONTROLLER_H
#define CLUSTER_CONTROLLER_H

#include "cluster/controller/intake.h"
#include "metadata/db/meta.h"
#include "cluster/quorum/quorum.h"
#include "io/loop/call.h"

struct audit;
struct controller;
struct membership;
struct mesh;
struct mesh_config;

enum {
    /* The longest command: a group of 5,000 members, each with some 1,600
     * bytes of texts, is one. */
    CONTROLLER_COMMAND_BYTES = 8 << 20,
};

/* The kinds of MESH_CONTROL; schema/commands/control.wire has the bodies. */
enum {
    CONTROLLER_HEARTBEAT,
    CONTROLLER_PROPOSE,
    CONTROLLER_READ,
    CONTROLLER_ORPHANS,
    CONTROLLER_SEAL_KEY, /* no body; the reply is the key, or empty */
};

struct controller_options {
    struct loops *loops;
    const char *data_folder; /* borrowed while it runs */
    struct audit *audit;     /* borrowed while it runs; may be NULL */
    /* Records an applied command in `audit`. Give both or neither. */
    void (*audit_change)(struct audit *audit, const struct state *state,
                         const struct command *command, const struct author *by,
                         const struct state_result *result);
    int32_t node_id;
    const struct mesh_config *peers; /* NULL, or none in it: a single node */
    struct str rack;                 /* null: none */
    const struct broker_listener *listeners;
    int32_t listeners_count;
    struct topic_settings topic_defaults;
    const struct topic_override *defaults; /* its report of them; borrowed */
    int32_t defaults_count;
    int64_t partitions_max;    /* of all topics together */
    bool has_store;            /* of tiered storage */
    int32_t max_feature_level; /* it holds the cluster there; 0: no limit */
    uint64_t reserve_bytes;    /* of the disk: what grows is refused below it */
    uint64_t clean_start;      /* the run that ended cleanly; 0: none */
    /* The volume is full but for a little, and something wants to be written
     * that is needed, or that makes room: gives back what is held ready for it.
     * NULL: nothing is. */
    void (*make_room)(void *arg);
    /* The node cannot go on (a disk failed, the state is not ours). */
    void (*failed)(void *arg, const struct why *why);
    /* The state is current, and no log is open yet. Gives NULL, or in a cluster
     * a static reason to wait and ask again. May be NULL. */
    const char *(*finish_replay)(void *arg);
    /* With peers only. The start takes long, for this reason; repeated. */
    void (*waiting)(void *arg, const char *reason);
    /* With peers only. The cluster has removed this node, which should stop. */
    void (*left)(void *arg, const struct why *why);
    /* With peers only. The process must start again, to join as a new voter. */
    void (*restart)(void *arg);
    void *arg; /* of all functions */
};

/* What start found, for the line that the broker prints. */
struct controller_report {
    int32_t topics;
    int32_t partitions;
    int32_t strays;  /* folders of no topic, set aside */
    int32_t cuts;    /* partitions with a torn tail */
    int32_t damaged; /* partitions with damage below the flushed point */
};

/* Caller's memory, in use until done. */
struct controller_replicas_wait {
    void (*done)(struct controller_replicas_wait *wait);
    struct list node; /* private */
};

/* All calls of the controller to the partitions of this node. Control loop. */
struct controller_replicas {
    /* Clears stray folders and opens the logs. Called once this run's
     * registration is applied, because an older state could lack partitions
     * with acknowledged records. opened: later, unless a stop comes first. */
    void (*start)(struct controller_replicas *replicas,
                  void (*opened)(struct controller *,
                                 const struct controller_report *));
    /* After each command, before the watches; also before start(). */
    void (*follow)(struct controller_replicas *replicas,
                   const struct state_result *result);
    /* The same after a snapshot has replaced the state. */
    void (*follow_all)(struct controller_replicas *replicas);
    /* Ends when the topic's logs match the state, perhaps inside this call. A
     * partition that could not be opened does not delay it. */
    void (*wait)(struct controller_replicas *replicas, struct str topic,
                 struct controller_replicas_wait *wait);
    /* Another broker has sent CONTROLLER_ORPHANS. */
    void (*hear_orphans)(struct controller_replicas *replicas, struct str body);
    /* Closes the logs, then replication. No change is under way. */
    void (*close)(struct controller_replicas *replicas,
                  void (*closed)(struct controller *));
    /* After the quorum has closed, as commands are applied until then. */
    void (*free)(struct controller_replicas *replicas);
};

/* Loads the state, and applies no command yet. Control loop.
 * Errors: those of meta_open(). */
MUST_USE enum err controller_open(const struct controller_options *options,
                                  struct controller **out, struct why *why);
/* Joins the quorum. Control loop, in the turn of controller_open(). ready:
 * once, later, when this node is registered and its logs are open.
 * Errors: those of mesh_configure() and membership_open(). */
MUST_USE enum err
controller_start(struct controller *controller,
                 struct controller_replicas *replicas,
                 void (*ready)(void *arg, const struct controller_report *),
                 struct why *why);
/* After a failed open or start, and in options.failed: the lines that tell the
 * operator how to repair damaged metadata. NULL: the cause was another one. */
const char *controller_remedy(const struct controller *controller);
/* Gives a running node its first peers, or other ones. Control loop.
 * Errors: those of mesh_configure(); nothing has changed then. */
MUST_USE enum err controller_set_peers(struct controller *controller,
                                       const struct mesh_config *peers,
                                       struct why *why);
/* The first step of a stop: other brokers take over this one's partitions and
 * its role as the controller. Takes 3 s at most; on a single node, done is
 * called at once. Later changes wait only briefly. Control loop. */
void controller_hand_over(struct controller *controller,
                          void (*done)(void *arg), void *arg);
/* Whether the start still waits for the cluster. After controller_hand_over()
 * such a node never becomes ready, and can be closed. Control loop. */
bool controller_is_waiting(const struct controller *controller);
/* Closes all logs, then the quorum and the database: everything is on disk.
 * Changes under way end first, others are refused with ERR_STOPPING. Control
 * loop, the last call. */
void controller_close(struct controller *controller, void (*done)(void *arg),
                      void *arg);

/* Caller's memory, in use until done. */
struct controller_barrier {
    struct controller *controller;
    /* A majority must confirm that the controller still leads, which costs a
     * write. Without it, a controller that was just replaced may answer. */
    bool is_confirmed;
    void (*done)(struct controller_barrier *barrier); /* on the asking loop */
    enum err err; /* out: ERR_NOT_CONTROLLER, ERR_STOPPING */

    struct call call; /* private from here on */
    struct list node;
    int64_t begun_ms;
};

/* Ends when the state and the image of this node have every change that any
 * node has answered before this call. Costs a round trip to the controller,
 * which concurrent calls share. On a single node it ends at once, perhaps
 * inside this call. Any loop. */
void controller_catch_up(struct controller_barrier *barrier);

#define CONTROLLER_DEFAULTS_REMEDY                                             \
    "write the right values into each broker's config and restart it, or set " \
    "them with `tidemark apply`"
/* How this broker's own defaults differ from the cluster's; null: they do not.
 */
struct str controller_defaults_problem(const struct controller *controller,
                                       struct arena *arena);
/* Logs the defaults of this broker's config that are not in force. */
void controller_defaults_warn(const struct controller *controller);

/* Notes a change of this broker's config that it has refused, unless an earlier
 * one still stands. name: of the resource; null: security. Control loop. */
void controller_note_refusal(struct controller *controller, struct str name,
                             struct str text);
void controller_forget_refusal(struct controller *controller);
/* Null: there is none, or its resource has changed since. */
struct str controller_find_refusal(const struct controller *controller);

/* A change of the metadata. Caller's memory, in use until done;
 * controller_change_end() then gives back what the result holds. */
struct controller_change {
    struct controller *controller;
    /* On the control loop, before prepare: refuses if the state is not what the
     * change was made for. Such a change is also refused with ERR_BUSY while
     * another one of the same configs or plugin is on its way into the state.
     * NULL: the change fits any state. */
    enum err (*expect)(void *arg, const struct state *state, struct why *why);
    void *expect_arg;
    /* On the control loop: makes change->command, for which change->arena is
     * there, or refuses. NULL: the command is there already. */
    enum err (*prepare)(struct controller_change *change,
                        const struct state *state, struct why *why);
    bool check_only; /* prepare() and nothing else */
    /* Not 0: the change is a decision of the controller of this term. It is
     * never forwarded or sent again, and fails with ERR_NOT_CONTROLLER or
     * ERR_UNKNOWN_OUTCOME unless this node leads in that term. */
    int32_t term;
    void (*done)(struct controller_change *change); /* on the asking loop */
    struct command command;
    struct author by; /* for the audit log, if the command has no author */
    struct arena arena;
    /* Out. err: of prepare(), of the quorum, or the command's own. */
    enum err err;
    struct why why;
    uint64_t index;
    struct topic *topic; /* created or deleted; a reference; NULL: none */
    int64_t first_producer_id;
    int32_t producer_id_count;
    struct state_refusal *refusals; /* of commit_offsets; in the arena */
    uint32_t refusals_count;

    struct call call; /* private from here on */
    struct controller_barrier barrier;
    struct intake_item item;
    int64_t begun_ms;
    int32_t promised; /* partitions */
};

/* Any loop of any node. Answers by mail. expect() and prepare() see every
 * change that any node has answered before this call. A command is applied at
 * most once, also when the controller fails meanwhile.
 * Errors: those of expect(), prepare() and quorum_propose(), and what
 * state_apply() refuses, as it stands in the result. After some seconds without
 * a controller: ERR_NOT_CONTROLLER (nothing was changed) or ERR_UNKNOWN_OUTCOME
 * (the command may still be applied). */
void controller_change(struct controller_change *change);
void controller_change_end(struct controller_change *change);
/* In prepare(), control loop: whether so many partitions more may be made,
 * those of changes under way counted. This change has them promised then.
 * Errors: ERR_POLICY_VIOLATION (options.partitions_max), ERR_FULL. */
MUST_USE enum err controller_promise(struct controller_change *change,
                                     const struct state *state,
                                     int32_t partitions, struct why *why);

/* Hears of events on the control loop. Caller's memory. Each function may be
 * NULL; it may start changes, and must not remove another watch. */
struct controller_watch {
    /* controller_term() or the leader of controller_quorum() has changed. */
    void (*role)(struct controller_watch *watch);
    /* A command was applied or refused. result: borrowed for the call. */
    void (*applied)(struct controller_watch *watch,
                    const struct state_result *result);
    /* A snapshot has replaced the whole state. */
    void (*installed)(struct controller_watch *watch);
    /* controller_broker_epoch() or controller_may_lead() has changed. */
    void (*standing)(struct controller_watch *watch);
    struct list node; /* private */
};

/* Control loop only. Earlier events are not repeated. */
void controller_watch(struct controller *controller,
                      struct controller_watch *watch);
void controller_unwatch(struct controller_watch *watch);

/* The term in which this node is the controller, and has applied all that was
 * ever acknowledged; 0: it is not the controller. Control loop only. */
int32_t controller_term(const struct controller *controller);
/* The epoch of this run's registration; -1: not applied here yet. Any loop. */
int64_t controller_broker_epoch(const struct controller *controller);
/* Whether this broker may present itself as the leader of the partitions that
 * its state gives it. False until it is registered, and while it is cut off
 * from the majority or its disk is stuck: others take over. Any loop. */
bool controller_may_lead(const struct controller *controller);
/* Whether this node has peers. Once true, it stays true. Any loop. */
bool controller_is_clustered(const struct controller *controller);
/* The links to other brokers; idle on a single node. Any loop. */
struct mesh *controller_mesh(const struct controller *controller);
/* The audit log of this node, for audit_record(). Any loop. */
struct audit *controller_audit(const struct controller *controller);
/* The voters of the quorum. Control loop only. */
struct membership *controller_membership(const struct controller *controller);

/* Any loop, within a turn; image_ref() what is needed longer. */
const struct image *controller_image(const struct controller *controller);
/* Control loop only. */
const struct state *controller_state(const struct controller *controller);
/* Control loop only. See images_await_queues(). */
void controller_await_queues(struct controller *controller, uint64_t index);
/* Control loop only. Waits until readers of meta.db see all that was applied;
 * db.h says what it promises. */
void controller_wait_db(struct controller *controller, struct db_wait *wait);
/* Control loop only. */
struct db_wal controller_db_wal(const struct controller *controller);
/* Control loop only. */
struct quorum_files
controller_quorum_files(const struct controller *controller);
struct loop *controller_loop(const struct controller *controller);
/* Control loop, from ready on: the number of this run, for the next one's
 * options.clean_start. */
uint64_t controller_starts(const struct controller *controller);
/* Whether this broker's config has `tier`. Any loop. */
bool controller_has_store(const struct controller *controller);
int32_t controller_node_id(const struct controller *controller);
/* Whether the last run ended with an orderly stop. Any loop, once started. */
bool controller_was_clean(const struct controller *controller);
/* Whether this run began with an old copy of the data folder. Control loop. */
bool controller_had_old_folder(const struct controller *controller);
/* Whether log/ is known to be that of this broker's last run. Control loop. */
bool controller_had_own_logs(const struct controller *controller);
/* Whether the last run saw all replicas of the partition in sync, with flush =
 * "commit". False once the logs are open. Control loop. */
bool controller_saw_all_in_sync(const struct controller *controller,
                                const struct topic *topic, int32_t index);

/* The cluster's time minus env_now_ms(). Unlike env_wall_ms(), it also corrects
 * a difference of seconds. Of two clocks it takes the later one, so that
 * nothing is dated before it happened. Control loop. */
int64_t controller_agreed_clock_ms(const struct controller *controller);

#define CONTROLLER_CLOCK_REMEDY                                                \
    "correct the wrong clock, and run NTP on all brokers"
/* Says how this broker's clock differs from the others; null: it does not.
 * Control loop. */
struct str controller_clock_problem(const struct controller *controller,
                                    struct arena *arena);
/* The folder that holds the partitions' folders. Any loop. */
const char *controller_log_folder(const struct controller *controller);

/* A member of the quorum, as the controller sees it. */
struct controller_member {
    int32_t node_id;
    bool is_voter;     /* false: it copies the log, and does not vote */
    int64_t end;       /* the next index after its last one; -1: unknown */
    int64_t silent_ms; /* since the controller heard from it; -1: unknown */
};

/* Where the quorum stands. */
struct controller_quorum {
    int32_t leader_id;     /* -1: unknown */
    int32_t term;          /* the leader's */
    int64_t committed_end; /* the next index after the last one applied, ... */
    int64_t end;           /* ... and after the last one in this node's log */
    /* On other nodes, as of the controller's last heartbeat.
     * Borrowed until the end of the turn. */
    const struct controller_member *members;
    int32_t members_count;
};

/* Control loop only. */
struct controller_quorum controller_quorum(const struct controller *controller);
/* The peer address with which the node last joined, until the end of the turn;
 * NULL: it is not a member. Control loop only. */
const char *controller_member_address(const struct controller *controller,
                                      int32_t node_id);

#endif
