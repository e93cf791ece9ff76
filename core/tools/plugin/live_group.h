/* live_group.h - a running group as its assignor would see it.
 *
 * It is read with Kafka's requests, so it works from any machine. These do not
 * tell a partition's rate, which is estimated from the records' timestamps. */
#ifndef CLI_PLUGIN_LIVE_GROUP_H
#define CLI_PLUGIN_LIVE_GROUP_H

#include "base/args.h"
#include "tools/client/client.h"
#include "plugin/tm/seating_core.h"
#include "wire/describe_groups.h"

struct live_group {
    const struct describe_groups_response_described_group *described;
    bool is_classic;
    const struct group_partition *commits; /* private, both */
    size_t commits_count;
};

/* Asks for the members and commits of a stable group, and waits a while for a
 * rebalance to end. out: in the arena, which must be empty.
 * Errors: ERR_GROUP_ID_NOT_FOUND, ERR_INVALID (it has no members), ERR_TIMEOUT,
 *         and those of group_state_ask(). */
MUST_USE enum err live_group_ask(struct client *client, struct str name,
                                 struct arena *arena, struct live_group *out,
                                 struct why *why);

/* Creates the partitions of the seating's topics, with leader, lag and rate.
 * Errors: those of seating_lay_out() and of the client. */
MUST_USE enum err live_group_survey(struct client *client,
                                    const struct live_group *group,
                                    struct seating *seating,
                                    struct arena *arena, struct why *why);

/* Sets when the members joined, if this user may ask the command's broker. */
void live_group_add_join_times(const struct args *args,
                               struct seating *seating);

#endif
