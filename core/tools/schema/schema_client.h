/* schema_client.h - sends requests to the cluster's own schema registry. */
#ifndef SCHEMA_SCHEMA_CLIENT_H
#define SCHEMA_SCHEMA_CLIENT_H

#include "base/jsonwrite.h"
#include "plugin/registry/registry_script.h"
#include "tools/cli/cli.h"

/* The error codes of the API that the commands tell apart. */
enum {
    SCHEMA_NO_PATH = 404,
    SCHEMA_NO_SUBJECT = 40401,
    SCHEMA_CONFLICT = 42205,
    SCHEMA_TOO_LARGE = 42209,
    SCHEMA_UNSUPPORTED = 42210,
};

struct schema_answer {
    int64_t error;               /* 0: none; -1: there is no answer */
    struct str message;          /* of the error, with a NUL */
    const struct jsontree *body; /* after an error, it is empty */
    /* Details of an error, as in lib/errors.lua. Older brokers send none. */
    struct str reason; /* with a NUL; by default the message */
    int64_t line;      /* below 1: none */
    bool needs_reference;
};

/* Sends a request; a change overrides the subject's mode. The command fails if
 * the registry is unavailable or denies the request. Other errors are left to
 * the caller. After a failure it sends nothing. body: may be null. */
struct schema_answer schema_client_send(struct cli *cli, const char *method,
                                        struct str target, struct str body);
/* The body of an answer. Any error fails the command. */
const struct jsontree *schema_client_need(struct cli *cli,
                                          struct schema_answer answer);
/* The latest version. A missing subject fails the command with a suggestion,
 * unless it may be new: then the result is empty. */
const struct jsontree *schema_client_latest(struct cli *cli, struct str subject,
                                            bool may_be_new);

/* The "schemaType" of a version, or its default. */
struct str schema_client_type(const struct jsontree *version);

#endif
