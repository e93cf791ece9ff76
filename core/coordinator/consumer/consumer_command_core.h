/* consumer_command_core.h - a delta as a part of COMMAND_CHANGE_GROUPS, and a
 * stored group as a delta. Pure; any thread. */
#ifndef CONSUMER_CONSUMER_COMMAND_CORE_H
#define CONSUMER_CONSUMER_COMMAND_CORE_H

#include "coordinator/consumer/consumer_store_core.h"
#include "metadata/model/groups_core.h"

/* Fills *out, except for coordinator_epoch and at_ms. The delta must lie in the
 * same arena; group_id is copied. Returns the bytes that it adds to a command,
 * at most. */
size_t consumer_command_from_delta(struct str group_id,
                                   const struct consumer_delta *delta,
                                   struct arena *arena,
                                   struct command_change_groups_group *out);
/* For consumer_store_load(). stored: not a classic group. The result lies in
 * the arena and in stored, so it is valid until the next command. */
struct consumer_delta
consumer_command_to_delta(const struct stored_group *stored,
                          struct arena *arena);

#endif
