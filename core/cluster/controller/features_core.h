/* features_core.h - decides whether the cluster's feature level may rise.
 *
 * The level must never rise above a broker, because that broker would stop. An
 * operator may take a broker back to an older program at any time, so an
 * announcement counts only for the run that made it, and only while that run
 * answers. Pure; times are those of this node's monotonic clock. */
#ifndef CLUSTER_FEATURES_CORE_H
#define CLUSTER_FEATURES_CORE_H

#include "wire/control.h"

enum {
    /* The level of a program that announces none. */
    FEATURES_FIRST_LEVEL = 7,
    /* An announcement expires this long after the last round trip began. */
    FEATURES_FRESH_MS = 1500,
    FEATURES_VERSION_BYTES = 32,
};

/* The announcement of one run of a broker. Zero: there is none. */
struct features_claim {
    struct uuid incarnation;
    int32_t supported; /* the highest level of its program */
    int32_t allowed;   /* the same, or less by cluster.max_feature_level */
    char version[FEATURES_VERSION_BYTES]; /* of its program; "": unknown */
    int64_t since_ms;                     /* the run had begun at this time */
    int64_t proved_ms; /* and still ran at this time; -1: no round trip yet */
    /* The controller heard some run of the broker at this time. That is enough
     * for the status, but not to raise the level. */
    int64_t vouched_ms;
};

struct features_member {
    int32_t id;
    struct features_claim claim;
};

/* Why a broker keeps the cluster from the next level. */
enum features_hold {
    FEATURES_READY, /* it does not */
    FEATURES_ABSENT,
    FEATURES_OLD_PROGRAM,
    FEATURES_SETTING,
};

/* Updates a broker's claim from its heartbeat. */
void features_core_hear(struct features_claim *claim,
                        const struct control_heartbeat *beat, int64_t now_ms);
/* level: the cluster's. */
enum features_hold features_core_hold(const struct features_claim *claim,
                                      int32_t level, int64_t now_ms);
/* Whether the cluster may go from level to the next one: no member holds it,
 * and there was a moment at which all the announcing runs ran together. */
bool features_core_may_rise(int32_t level,
                            const struct features_member *members,
                            int32_t count, int64_t now_ms);

#endif
