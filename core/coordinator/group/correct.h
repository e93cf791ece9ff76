/* correct.h - offsets of groups that somebody resets, restores or deletes.
 *
 * All groups of a correction change in one command, or none does. A group with
 * members is refused: they hold offsets of their own, and would commit them.
 * Only the offsets of topics that they do not read can be deleted or restored.
 */
#ifndef COORD_CORRECT_H
#define COORD_CORRECT_H

#include "coordinator/group/coordinator.h"

struct correct {
    struct coordinator_ask ask; /* its group_id is not looked at */
    /* What is to change; epochs and the time are filled in here. */
    struct command_correct_groups command;
    bool keeps_groups; /* a deletion removes only the named offsets */
    /* NULL, or fills command.groups in the turn that proposes the command, so
     * that no group can change in between. It may choose none. */
    void (*choose)(struct correct *correct);
    struct why why; /* out, with an error */

    struct controller_change change; /* private */
};

/* Any loop.
 * Errors: ERR_NON_EMPTY_GROUP (why names members), ERR_INVALID_REQUEST (the
 *         group has committed something since; or the command contradicts
 *         itself), ERR_GROUP_ID_NOT_FOUND, ERR_UNKNOWN_TOPIC_OR_PARTITION,
 *         ERR_NOT_COORDINATOR, ERR_COORDINATOR_NOT_AVAILABLE,
 *         ERR_UNKNOWN_SERVER_ERROR (larger than a command can be). */
void correct_groups(struct correct *correct);

/* Control loop. Whether the group could be corrected now.
 * Errors: ERR_NON_EMPTY_GROUP, ERR_NOT_COORDINATOR,
 *         ERR_COORDINATOR_NOT_AVAILABLE. */
MUST_USE enum err correct_check_group(const struct coordinator *coordinator,
                                      struct str group_id, struct why *why);
/* Control loop. Whether the group has members, or a commit on its way. */
bool correct_is_busy(const struct coordinator *coordinator,
                     struct str group_id);
/* correct_check_group() for a deletion or an undo in one topic. topic: NULL is
 * accepted. */
MUST_USE enum err correct_check_unread(const struct coordinator *coordinator,
                                       struct str group_id,
                                       const struct topic *topic,
                                       struct why *why);

#endif
