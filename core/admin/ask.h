/* ask.h - sends verbs to a broker, for the command line. Blocks.
 *
 * A place says where the broker is. It is either a data folder, whose
 * admin.sock is used, or ASK_REMOTE followed by "HOST:PORT,...": then request
 * 10000 carries the verbs, with the login of the profile. folder_find() of
 * cli/folder.h chooses the place from the flags. */
#ifndef ADMIN_ASK_H
#define ADMIN_ASK_H

#include "base/jsontree.h"

#include <stdio.h>
#include <string.h>

#define ADMIN_SOCKET "admin.sock"
#define ADMIN_NO_CONTROLLER                                                    \
    "this broker reaches no majority of the cluster: see `tidemark cluster "   \
    "status`"
#define ASK_REMOTE "kafka://"
/* ASCII's "cancel" at the end of a line: the row is incomplete, and is skipped.
 */
#define ASK_CANCEL '\030'

enum {
    ASK_TIMEOUT_MS = 10000, /* without a byte of the answer */
    /* That one group.reset, .undo or .delete may change: the control loop does
     * nothing else meanwhile. */
    ASK_GROUP_OFFSETS_MAX = 20000,
    ASK_PARTITIONS_MAX = 1000, /* in one request that lists partitions */
};

/* Whether the place is on the network, so that its files cannot be read. */
static inline bool ask_is_remote(const char *place)
{
    return strncmp(place, ASK_REMOTE, strlen(ASK_REMOTE)) == 0;
}

/* Sends a request to the broker at this place. Calls row for
 * each row of the answer, as a tree and as it came; both are valid until it
 * returns.
 * If a row begins with "attached":N, N raw bytes follow its line, and row gets
 * them in place of the text.
 * request: a JSON object. row: NULL ignores the rows.
 * Errors: ERR_CLOSED (no broker runs there, or it went away), ERR_DENIED,
 *         ERR_TIMEOUT, ERR_INVALID (the broker refuses; why has its words).
 */
MUST_USE enum err ask(const char *place, struct str request,
                      void (*row)(void *arg, const struct jsontree *row,
                                  struct str text),
                      void *arg, struct why *why);

/* The dial of a struct connection_route: gives a Kafka connection to a node
 * through admin.sock of the folder.
 * Errors: ERR_CLOSED, ERR_DENIED, ERR_TIMEOUT; ERR_UNSUPPORTED (a broker's
 *         version is too old; in a job that is ERR_INVALID). */
MUST_USE enum err ask_dial(const char *folder, int32_t node, int *fd,
                           struct why *why);

/* For a job: from now on, this process asks through sockets that have the
 * rights of the job's caller, and never through admin.sock. */
void ask_as_job(void);

/* Adds the members "user" and "host" to a request that changes something; a
 * comma comes first. Behind sudo or doas, the user is the one who called it. */
void ask_write_author(FILE *request);

/* Waits until meta.db has every change that any broker has answered.
 * Errors: those of ask(); ERR_NOT_CONTROLLER (the broker reaches no majority,
 * so meta.db has only the changes that it knows). */
MUST_USE enum err ask_sync(const char *place, struct why *why);

#endif
