/* controller_schema_ids.h - proposes the skips of schema_ids_core.h. */
#ifndef CLUSTER_CONTROLLER_SCHEMA_IDS_H
#define CLUSTER_CONTROLLER_SCHEMA_IDS_H

#include "cluster/controller/controller.h"

/* The prepare() of a skip. The change ends with ERR_BUSY if another change of
 * the registry comes first. */
enum err controller_prepare_skip(struct controller_change *change,
                                 const struct state *state, struct why *why);
/* While it awaits a mirror, this broker gives out no schema id. */
void controller_await_mirror(struct controller *controller, bool awaits);

#endif
