/* controller_private.h - what the files of the controller share. All of it
 * belongs to the control loop. */
#ifndef CLUSTER_CONTROLLER_PRIVATE_H
#define CLUSTER_CONTROLLER_PRIVATE_H

#include "cluster/controller/catch_up.h"
#include "cluster/controller/clocks_core.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/forward.h"
#include "cluster/controller/liveness.h"
#include "cluster/controller/membership.h"
#include "cluster/controller/seal_fetch.h"
#include "wire/control.h"

struct controller_boot {
    /* Each is under way while its `done` is set. */
    struct controller_change duty;
    struct controller_change registration;
    struct controller_change skip;
    bool may_lack_schemas;   /* so schema ids must skip */
    const char *replay_wait; /* why the registration waits; NULL: it does not */
    struct arena
        opening;       /* the command that a single node's term begins with */
    bool has_reported; /* the metadata has the defaults of this run */
    bool has_logs;
    int64_t has_logs_ms; /* since when */
};

struct controller_disk {
    struct disk_facts facts;
    bool is_stored;  /* this run has written log/.disk, or has tried to */
    bool is_durable; /* its last write succeeded */
    bool is_judged;
    bool was_old;
    bool was_registered; /* log/.disk had the registered disk and run */
    bool is_in_doubt; /* the controller counts on entries that the log lacks */
    int64_t doubt_ms; /* since when */
    /* Until the logs are open: the topics as the last run knew them, by id. */
    struct map last_topics;
};

struct controller_peer_clock {
    int32_t node;
    int64_t offset_ms; /* its wall clock minus this machine's monotonic one */
};

struct controller_clocks {
    struct controller_peer_clock *peers;
    uint32_t count;
    bool has_heard; /* a heartbeat, even one without a clock */
    struct clocks_verdict verdict;
    int64_t late_clock_ms; /* its later time minus the monotonic time */
};

struct controller_stop {
    int64_t begun_ms;
    struct controller_change change;
    struct quorum_proposal transfer;
    bool is_busy;            /* with one of the two */
    void (*done)(void *arg); /* NULL: no hand-over is under way */
    void *arg;
};

struct controller_news {
    struct controller_watch watch;
    struct brokers *brokers;         /* before the last command */
    struct cluster_configs *configs; /* the same */
    int64_t waiting_ms;              /* then it says why the start waits */
};

struct controller_refusal {
    struct why why; /* empty: there is none */
    bool is_of_security;
    char name[TOPIC_NAME_BYTES_MAX + 1];
    uint64_t version; /* of the resource, at that time */
};

struct controller {
    struct controller_options options;
    struct controller_refusal refusal;
    struct env *env;
    char *meta_path;
    char *quorum_folder;
    char *log_folder;
    struct meta *meta;
    struct mesh *mesh;
    struct list watches;
    _Atomic int64_t broker_epoch;
    _Atomic bool may_lead;
    _Atomic bool is_clustered;
    struct membership *membership;
    struct quorum *quorum;
    int32_t applied_term;
    struct controller_member *members; /* room for QUORUM_MEMBERS_MAX */
    int32_t members_count;             /* that the controller has listed */
    struct intake *intake;
    struct forward *forward;
    struct catch_up *catch_up;
    struct liveness *liveness; /* NULL: a single node */
    struct map claims; /* features.c: what other nodes announce, by id */
    struct arena claims_arena;
    struct env_timer tick; /* runs while its `fire` is set */
    struct quorum_machine machine;
    struct db_checkpoint db_checkpoint;
    struct quorum_checkpoint *quorum_checkpoint; /* the one under way */
    struct controller_replicas *replicas;
    int32_t changes_count; /* under way, also those that wait for logs */
    int64_t promised;      /* partitions of changes that are not applied yet */
    bool opened;           /* logs follow the state from here on */
    bool awaits_mirror;    /* see controller_await_mirror() */
    bool is_stopping;      /* it hands over, or has done so */
    bool has_left;         /* the cluster has removed it */
    bool closing;          /* changes are refused */
    bool closing_logs;

    struct str remedy; /* for damaged metadata; null: none was found */
    struct arena remedy_arena;
    struct controller_report report;
    /* NULL: it was called. */
    void (*ready)(void *arg, const struct controller_report *report);
    struct uuid incarnation; /* of this start */
    struct controller_boot boot;
    struct controller_disk disk;
    struct controller_clocks clocks;
    struct controller_stop stop;
    struct controller_news news;
    struct seal_fetch seal_fetch;

    void (*closed)(void *arg);
    void *closed_arg;
};

/* The node that is known to be the controller; -1: none. */
int32_t controller_leader_id(const struct controller *controller);
/* Goes on with a close once no change is under way. */
void controller_close_logs(struct controller *controller);

/* controller_change.c. Checks expect() against the present state. */
MUST_USE enum err controller_change_expect(struct controller_change *change);
/* The change's command was applied just now. */
void controller_change_applied(struct controller_change *change,
                               const struct state_result *result);
/* Ends the change with an error; explains it unless change->why does. */
void controller_change_fail(struct controller_change *change, enum err err);
/* The change is over: the answer travels home. */
void controller_change_finish(struct controller_change *change);

/* controller_watch.c: tells the watches. */
void controller_watch_role(struct controller *controller);
void controller_watch_applied(struct controller *controller,
                              const struct state_result *result);
void controller_watch_installed(struct controller *controller);
/* Updates the broker's epoch and whether it may lead; tells of a change. */
void controller_watch_standing(struct controller *controller);

/* controller_peers.c. The mesh is configured: heartbeats begin. */
void controller_peers_start(struct controller *controller);
void controller_peers_stop(struct controller *controller);
/* Something has changed: brings the next tick forward. */
void controller_peers_review(struct controller *controller);
/* Whether the link to another node works. */
bool controller_peers_is_up(const struct controller *controller, int32_t node);
/* Whether this node has working links to enough voters for a majority. */
bool controller_peers_have_majority(const struct controller *controller);
/* Whether a change or a barrier has waited long enough for the controller. */
bool controller_peers_is_late(const struct controller *controller,
                              int64_t begun_ms);
/* Sends a ControlAnswer. */
void controller_peers_reply(struct mesh_request *request, enum err err,
                            const char *why, uint64_t index);
/* Reads it. A call that failed gives ERR_UNKNOWN_OUTCOME, or ERR_NOT_CONTROLLER
 * if it was never sent. */
struct control_answer controller_peers_answer(struct mesh_call *call);

/* controller_stop.c: takes the next step of a hand-over, if one is due. */
void controller_stop_next(struct controller *controller);

/* controller_news.c: logs events of the cluster from now on. */
void controller_news_start(struct controller *controller);
/* Warns of listeners that cannot lead clients to their broker. */
void controller_news_listeners(const struct controller *controller);
/* Calls options.waiting if that is due. */
void controller_news_waiting(struct controller *controller);

/* controller_boot.c: starts the next missing step of the controller's duties
 * and of this broker's start. It may be called at any time. */
void controller_boot_next(struct controller *controller);
/* This broker's registration, for the entry that its term begins with; null
 * when it is to come later, or is there. */
struct str controller_boot_opening(struct controller *controller);

/* controller_schema_ids.c */
/* Whether this broker must store a skip before it gives out a schema id. */
bool controller_skip_is_due(const struct controller *controller);
/* Before any change is proposed: delays a change of the registry while a skip
 * is due, and adds one to an import that needs it. Errors: ERR_BUSY. */
MUST_USE enum err controller_guard_schema_ids(struct controller_change *change);

/* controller_clocks.c */

/* Notes the clock in a heartbeat. */
void controller_clocks_hear(struct controller *controller, int32_t from,
                            const struct control_heartbeat *beat);
/* Compares the clocks, and acts on the result. Call it with each tick. */
void controller_clocks_review(struct controller *controller);
/* Whether the first heartbeat is on its way. The logs open after it, so that a
 * wrong clock deletes nothing. */
bool controller_clocks_are_due(const struct controller *controller);

/* controller_defaults.c */
/* Whether this broker has yet to report the defaults of its config file. */
bool controller_defaults_are_due(struct controller *controller);
struct command controller_defaults_report(const struct controller *controller,
                                          struct arena *arena);

/* controller_disk.c */

/* Reads log/.disk. Errors: ERR_INVALID (the folder is another node's). */
MUST_USE enum err controller_disk_load(struct controller *controller,
                                       struct why *why);
/* The quorum has just opened. */
void controller_disk_note_quorum(struct controller *controller);
/* The disk id of a registration that checks nothing. */
int64_t controller_disk_id(const struct controller *controller);
/* In the prepare() of a run's first registration: judges the folder, and stores
 * this run in log/.disk. */
void controller_disk_register(struct controller *controller,
                              struct command_register_broker *command);
/* After the registration: writes log/.disk once the level and peers call for
 * it. */
void controller_disk_review(struct controller *controller);
/* Makes the next registration say that the folder is old. */
void controller_disk_mark_old(struct controller *controller);
/* These two notice a snapshot that was taken during the last run: that run had
 * applied, or the controller has seen it store, entries that the log lacks.
 * end: of this node's log, as the controller has it. */
void controller_disk_note_command(struct controller *controller,
                                  const struct state_result *result);
void controller_disk_note_end(struct controller *controller, int64_t end);

/* controller_missing.c */

/* Keep disk.last_topics: at the start, and after each command. */
void controller_missing_begin(struct controller *controller);
void controller_missing_note_command(struct controller *controller,
                                     const struct state_result *result);
/* Empties it, when it is no longer needed or a snapshot has skipped commands.
 */
void controller_missing_forget(struct controller *controller);
/* The prepare() of a registration: adds the partitions whose segments are gone.
 * Lists one folder for each partition that this broker could lead. */
enum err controller_missing_list(struct controller_change *change,
                                 const struct state *state, struct why *why);

#endif
