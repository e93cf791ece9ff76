/* group_status.h - the remarks of SQL below `group describe` and `group list`.
 *
 * Kafka's requests tell neither a reader's status nor the records in its lag.
 * So nothing is printed for a --server on another machine. */
#ifndef GROUP_GROUP_STATUS_H
#define GROUP_GROUP_STATUS_H

#include "tools/cli/cli.h"

/* Names the group's topics in which it is stopped, stalled or falling behind.
 * Then it prints the note about lag, if that applies. */
void group_status_describe(struct cli *cli, struct str group);
/* Prints that note to stderr, if it applies to any group. */
void group_status_note_all(struct cli *cli);

#endif
