/* schema_remote.h - sends GETs to another registry, and retries them. */
#ifndef SCHEMA_SCHEMA_REMOTE_H
#define SCHEMA_SCHEMA_REMOTE_H

#include "base/jsontree.h"
#include "io/net/http_fetch.h"
#include "tools/cli/cli.h"

enum remote_result {
    REMOTE_FOUND,
    REMOTE_MISSING, /* status 404 */
    REMOTE_REFUSED, /* such as 403; other requests may still succeed */
    REMOTE_FAILED,
};

struct schema_remote {
    enum remote_result result; /* of the last request */
    const char *problem;       /* with its remedy, unless the result is FOUND */

    struct cli *cli; /* private from here on */
    const char *url; /* without a slash at its end */
    struct http_fetch fetch;
    bool has_answered;
    int64_t quiet_until_ms; /* earlier pauses are not printed */
};

/* Takes the URL and the options of the command line. */
void schema_remote_init(struct schema_remote *remote, struct cli *cli);

/* Returns the answer, in the arena of args. It is empty unless the result is
 * FOUND. A failure is left to the caller. After the command has failed, nothing
 * is sent. */
const struct jsontree *schema_remote_get(struct schema_remote *remote,
                                         enum jsontree_kind kind,
                                         struct str target);

/* Makes the last request a failure, because its answer has the wrong shape. */
void schema_remote_reject(struct schema_remote *remote);

#endif
