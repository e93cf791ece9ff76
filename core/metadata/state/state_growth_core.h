/* state_growth_core.h - which groups get the offset 0 in new partitions.
 *
 * Clients begin at the end of a partition in which their group has no offset.
 * So they would skip the records that come before they learn of it. Pure. */
#ifndef META_STATE_GROWTH_CORE_H
#define META_STATE_GROWTH_CORE_H

#include "metadata/state/state_core.h"

/* Whether the group would get no offset in new partitions of this topic or
 * view, and is not a queue or pipeline, which needs none. */
bool state_growth_may_skip(const struct state *state, struct str group_id,
                           const struct topic *topic);

#endif
