/* verbs.h - sends the verbs of admin.sock over request 10000.
 *
 * A login costs milliseconds and a command may send thousands of verbs, so
 * connections are kept for the next verb. Any thread; blocks. */
#ifndef CLIENT_VERBS_H
#define CLIENT_VERBS_H

#include "tools/client/client.h"

/* One verb and its answer. */
struct verbs_call;

/* The login of all later calls. credentials: borrowed; NULL: none. Call it
 * before other threads run. */
void verbs_set_credentials(const struct credentials *credentials);

/* Sends a request, which is one line without its end. servers: as for
 * client_open(). *out is set also after an error, and needs verbs_end().
 * Errors: those of client_open(), client_connect() and exchange_run(). */
MUST_USE enum err verbs_start(const char *servers, struct str request,
                              struct verbs_call **out, struct why *why);
/* Waits for the next bytes of the answer. *count: how many it has read; 0: the
 * answer was cut off. Errors: those of exchange_run(). */
MUST_USE enum err verbs_read(struct verbs_call *call, char *into,
                             size_t capacity, size_t *count, struct why *why);
/* call: NULL is accepted. */
void verbs_end(struct verbs_call *call);
/* Closes the connections that are kept for later calls. Call it before a fork,
 * as two processes cannot share a TLS session. No other thread may run. */
void verbs_disconnect(void);

#endif
