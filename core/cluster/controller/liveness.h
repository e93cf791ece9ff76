/* liveness.h - exchanges heartbeats, and acts on the verdicts of
 * liveness_core.h: the controller fences and unfences brokers, and a broker
 * that is cut off or stuck stops leading.
 *
 * Only a node with peers has it. Private to the controller. Control loop. */
#ifndef CLUSTER_LIVENESS_H
#define CLUSTER_LIVENESS_H

#include "cluster/controller/controller.h"
#include "cluster/rpc/mesh.h"

struct liveness;
struct step_back_report;

/* Sends nothing before the first tick. */
struct liveness *liveness_new(struct controller *controller);
/* After the quorum is closed. liveness: NULL is accepted. */
void liveness_free(struct liveness *liveness);

/* Call it every LIVENESS_TICK_MS, and when the controller has changed. */
void liveness_tick(struct liveness *liveness);
/* The brokers of the state have changed. */
void liveness_review(struct liveness *liveness);
/* A ControlHeartbeat has come. */
void liveness_hear(struct liveness *liveness, int32_t from, struct str body);
void liveness_link(struct liveness *liveness, int32_t node,
                   enum mesh_state state);

/* The next heartbeats carry this report on the disk. It is copied. */
void liveness_set_report(struct liveness *liveness,
                         const struct step_back_report *report);
/* NULL: the registered run of that broker has not reported lately. */
const struct step_back_report *liveness_report_of(struct liveness *liveness,
                                                  const struct broker *broker);

/* Whether this node has not been in touch with a majority for some seconds. */
bool liveness_is_cut_off(const struct liveness *liveness);
/* Whether this node is neither cut off nor stuck. */
bool liveness_is_fit(const struct liveness *liveness);

#endif
