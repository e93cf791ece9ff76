/* alter_throttles.h - changes the replication throttles of a broker: the only
 * broker configs that clients may set (wire/throttle_config_core.h). */
#ifndef API_ALTER_THROTTLES_H
#define API_ALTER_THROTTLES_H

#include "cluster/controller/topic_alter.h"

/* The first config of the spec that is not a throttle; NULL: there is none. */
const struct topic_alter_config *
alter_throttles_find_other(const struct topic_alter_spec *spec);

/* Like topic_alter_start(), for a spec that names a broker's id and only
 * throttles. A spec that changes nothing succeeds for any name.
 * Errors (in change.err): ERR_INVALID_REQUEST (no such broker),
 * ERR_INVALID_CONFIG, ERR_UNSUPPORTED_VERSION (below feature level 8). */
void alter_throttles_start(struct topic_alter *alter);

#endif
