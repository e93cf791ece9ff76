/* features.h - the feature levels that the brokers of the cluster announce.
 *
 * core/metadata/README.md explains feature levels. Heartbeats carry the
 * announcements, so every node knows them all. Control loop. */
#ifndef CLUSTER_FEATURES_H
#define CLUSTER_FEATURES_H

#include "cluster/controller/controller.h"
#include "cluster/controller/features_core.h"

/* Notes the announcement in the heartbeat of another node. */
void features_hear(struct controller *controller, int32_t id,
                   const struct control_heartbeat *beat);
/* The controller heard that broker at at_ms. */
void features_vouch(struct controller *controller, int32_t id, int64_t at_ms);
/* The link to that node is down, so its announcement ends. */
void features_forget(struct controller *controller, int32_t id);
/* The announcement of this node. */
struct features_claim features_own_claim(const struct controller *controller);
/* Lists all members of the quorum and all registered brokers, in the arena;
 * returns their number. */
int32_t features_list(const struct controller *controller, struct arena *arena,
                      struct features_member **out);
/* Whether the controller should propose the next level now. */
bool features_may_rise(const struct controller *controller);
/* Whether all brokers have announced the next level, so that it is near. */
bool features_will_rise(const struct controller *controller);

#endif
