/* admin_protocol.h - the names and limits that a broker and the command line
 * must agree on to exchange verbs. */
#ifndef ADMIN_PROTOCOL_H
#define ADMIN_PROTOCOL_H

#define ADMIN_SOCKET "admin.sock"
#define ADMIN_NO_CONTROLLER                                                    \
    "this broker reaches no majority of the cluster, or a disk is too slow: "  \
    "see `tidemark cluster status`"
/* ASCII's "cancel" at the end of a line: the row is incomplete, and is skipped.
 */
#define ASK_CANCEL '\030'

enum {
    ASK_TIMEOUT_MS = 10000, /* without a byte of the answer */
    /* That one group.reset, .undo or .delete may change: the control loop does
     * nothing else meanwhile. */
    ASK_GROUP_OFFSETS_MAX = 20000,
    ASK_UNUSED_GROUPS_MAX = 1000, /* in one group.delete_unused */
    ASK_PARTITIONS_MAX = 1000,    /* in one request that lists partitions */
};

#endif
