/* ask.h - sends verbs to a broker, for the command line. Blocks.
 *
 * A place says where the broker is. It is either a data folder, whose
 * admin.sock is used, or ASK_REMOTE followed by "HOST:PORT,...": then request
 * 10000 carries the verbs, with the login of the profile. folder_find() of
 * tools/cli/folder.h chooses the place from the flags. */
#ifndef ADMIN_ASK_H
#define ADMIN_ASK_H

#include "server/admin/admin_protocol.h"
#include "base/jsonwrite.h"

#include <stdio.h>
#include <string.h>

struct registry_answer;
struct registry_request;

#define ASK_REMOTE "kafka://"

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
 *         ERR_TIMEOUT; if the broker refuses, those of verb_error_read().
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
bool ask_is_in_job(void);

/* Adds the members "user" and "host" to a request that changes something.
 * Behind sudo or doas, the user is the one who called it. */
void ask_write_author(struct json *request);
/* Sends a request of the schema registry's REST API, as from a config file.
 * Sets the answer's status, and its body in the arena. Errors: as ask(). */
MUST_USE enum err ask_registry(const char *place,
                               const struct registry_request *request,
                               struct arena *arena, struct registry_answer *out,
                               struct why *why);
/* As ask(), for a request with these members and the author. */
MUST_USE enum err ask_change(const char *place, struct json_member members,
                             void (*row)(void *arg, const struct jsontree *row,
                                         struct str text),
                             void *arg, struct why *why);

/* Waits until meta.db has every change that any broker has answered.
 * Errors: those of ask(); ERR_NOT_CONTROLLER (the broker reaches no majority,
 * so meta.db has only the changes that it knows). */
MUST_USE enum err ask_sync(const char *place, struct why *why);

#endif
