/* acl_list.h - asks a broker for all of its ACLs. */
#ifndef CLIENT_ACL_LIST_H
#define CLIENT_ACL_LIST_H

#include "metadata/model/acl_core.h"
#include "tools/client/client.h"

struct acl_list {
    struct acl *items; /* in the arena */
    size_t count;
    int16_t
        error_code; /* the broker's; a broker without the request has none */
};

/* Errors: those of exchange.h. */
MUST_USE enum err acl_list_ask(struct client *client, struct arena *arena,
                               struct acl_list *out, struct why *why);

#endif
