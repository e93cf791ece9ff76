/* liveness_core.h - decides which brokers are alive, this one included.
 *
 * Every node keeps track of all others, so a new controller knows at once that
 * its predecessor is dead. No promise about records depends on these times: a
 * wrong verdict only moves leadership.
 *
 * The controller exchanges heartbeats with each broker at every tick, and they
 * say when it last heard the others: it vouches for them. A node is patient
 * with a peer while that news is fresh. Two nodes that are both patient skip
 * heartbeats to each other. Pure; times are monotonic. */
#ifndef CLUSTER_LIVENESS_CORE_H
#define CLUSTER_LIVENESS_CORE_H

#include "base/base.h"

enum {
    LIVENESS_TICK_MS = 200,    /* between heartbeats */
    LIVENESS_SILENT_MS = 3000, /* without a round trip */
    LIVENESS_PAUSE_MS = 1000,  /* between two ticks: this node was paused */
    LIVENESS_GRACE_MS = 1500,  /* to hear from others after a pause or a cut */
    LIVENESS_STUCK_MS = 4000,  /* to store and apply an entry of the metadata */
    LIVENESS_PATIENT_MS = 1000, /* after the time that was vouched for */
    LIVENESS_REPORT_MS = 5000,  /* a report on a disk outlasts all skips */
    LIVENESS_SKIPS_MAX = 19, /* a clock counts only with an echo within 5 s */
};

/* This node. */
struct liveness_core {
    bool is_cut_off; /* from the majority */
    bool is_stuck;   /* it cannot store the metadata */

    int64_t tick_ms; /* private from here on */
    int64_t touch_ms;
    int64_t paused_until_ms;
    int64_t deaf_until_ms;
    uint64_t goal; /* an index that it has had to apply since goal_ms */
    int64_t goal_ms;
};

/* A broker, as this node sees it. */
struct liveness_peer {
    int64_t epoch;      /* of its registration */
    int64_t since_ms;   /* when this node first saw that epoch */
    int64_t heard_ms;   /* the start of the last round trip; -1: none */
    int64_t vouched_ms; /* when the controller last heard it; 0: unknown */
    bool is_closed;     /* it closed or refused the link */
    bool is_stuck;      /* by its own word */
};

/* The heartbeats to one peer. Zero: the next heartbeat is due. */
struct liveness_pace {
    bool is_peer_patient; /* by its last heartbeat */
    bool was_patient;     /* this node, in its last heartbeat */
    int32_t skipped;
};

enum liveness_verdict {
    LIVENESS_UNSURE, /* leave it as it is */
    LIVENESS_ALIVE,  /* unfence it */
    LIVENESS_CLOSED, /* fence it, for this and the following reasons */
    LIVENESS_SILENT,
    LIVENESS_STUCK,
};

/* The node starts as if it had just been in touch. */
void liveness_core_init(struct liveness_core *core, int64_t now_ms);
/* At at_ms, this node was in touch with the controller or, as the controller,
 * with a majority. */
void liveness_core_touch(struct liveness_core *core, int64_t at_ms,
                         int64_t now_ms);
/* Call it every LIVENESS_TICK_MS. wanted: the index that this node should have
 * applied. is_term_overdue: its disk holds up an election. The node may then
 * know no controller, and so no wanted index. */
void liveness_core_tick(struct liveness_core *core, uint64_t applied,
                        uint64_t wanted, bool is_term_overdue, int64_t now_ms);
/* The shortest time within which a majority of the voters was heard. */
int64_t liveness_core_majority_ms(const int64_t *silent_ms, uint32_t voters);

/* The state has this epoch for the broker. A new epoch is a fresh start. */
void liveness_core_register(struct liveness_peer *peer, int64_t epoch,
                            int64_t now_ms);
/* The registered run of the broker has echoed the heartbeat of sent_ms. */
void liveness_core_hear(struct liveness_peer *peer, int64_t sent_ms,
                        bool is_stuck);
/* The link to the broker was closed by its end, or is up again. */
void liveness_core_link(struct liveness_peer *peer, bool is_closed);
enum liveness_verdict liveness_core_judge(const struct liveness_core *core,
                                          const struct liveness_peer *peer,
                                          int64_t now_ms);

/* The controller of a quorum with so many members heard the peer at at_ms. */
void liveness_core_vouch(struct liveness_peer *peer, int64_t at_ms,
                         int32_t members);
/* Only for a node and a peer of which neither is the controller. */
bool liveness_core_is_patient(const struct liveness_core *core,
                              const struct liveness_peer *peer, int64_t now_ms);
/* Call it at each tick. True: send a heartbeat, which says is_patient. */
bool liveness_core_pace(struct liveness_pace *pace, bool is_patient,
                        int32_t members);

#endif
