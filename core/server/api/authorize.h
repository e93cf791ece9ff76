/* authorize.h - the one place where requests are allowed or denied.
 *
 * A handler checks a right before it looks whether the resource exists, and for
 * each item by itself. The operation comes from the request's row in
 * dispatch.c. Every denial is logged and counted here. In the mode "audit" it
 * is then allowed, unless the row says is_always_enforced.
 *
 * All on the connection's loop. With the mode "off", a check is one comparison.
 */
#ifndef API_AUTHORIZE_H
#define API_AUTHORIZE_H

#include "server/api/api.h"
#include "security/acl/authorizer_core.h"

struct lookup_topic;

/* The operation that a request needs on each type of resource that it names. A
 * check of a type that has none here is a bug. */
struct api_rights {
    enum acl_operation topic;
    enum acl_operation group;
    enum acl_operation cluster;
    enum acl_operation transactional_id;
    /* On the cluster: stands in for the right on every topic or group. */
    enum acl_operation or_cluster;
    /* Also in the mode "audit": requests about users and ACLs, admin verbs. */
    bool is_always_enforced;
    bool needs_none; /* it names nothing, or it checks rights of its own */
};

/* One loop's memory of decisions and log lines. */
struct authorize_loop *authorize_open(void);
void authorize_free(struct authorize_loop *loop);
/* Call it when a connection logs in again: a new token may have other roles. */
void authorize_forget(const struct api_request *r);

/* Borrowed for the turn. */
const struct auth *authorize_auth(const struct api_request *r);

/* Checks the row's operation on the resource.
 * text: may be NULL; is set only on a denial, to the message for the client.
 * Errors: Kafka's ERR_..._AUTHORIZATION_FAILED for the type of resource. */
MUST_USE enum err authorize(struct api_request *r, enum acl_resource resource,
                            struct str name, struct str *text);
MUST_USE enum err authorize_cluster(struct api_request *r, struct str *text);
/* The same for a topic that may be named by id. The text never has the name
 * that belongs to an id, and an unknown id may give ERR_UNKNOWN_TOPIC_ID.
 * Allowed topics are remembered, so Produce and Fetch search no ACLs. */
MUST_USE enum err authorize_topic(struct api_request *r,
                                  const struct lookup_topic *named,
                                  struct str *text);
/* For requests about ACLs and users: authorize_cluster(), but with the mode
 * "off" it gives ERR_SECURITY_DISABLED. */
MUST_USE enum err authorize_security(struct api_request *r, struct str *text);
/* For InitProducerId: the right to write any topic, else authorize_cluster().
 */
MUST_USE enum err authorize_idempotence(struct api_request *r);
/* For automatic creation: create on the cluster, else on the topic. */
MUST_USE enum err authorize_creation(struct api_request *r, struct str topic);
/* For a group's dead letters: write on their topic, unless that is empty.
 * Copies may come from any topic that the group reads later, so they also need
 * alter on the cluster. text: not NULL. */
MUST_USE enum err authorize_letters(struct api_request *r, struct str topic,
                                    bool may_copy, struct str *text);
/* For a deletion by name: delete on the cluster, else both delete and describe
 * on the topic. */
MUST_USE enum err authorize_deletion(struct api_request *r, struct str topic,
                                     struct str *text);

/* The functions below log and count nothing. */
/* Whether a list may have this item: authorize() would allow it. */
bool authorize_lists(const struct api_request *r, enum acl_resource resource,
                     struct str name);
/* The same for an operation that is not the row's. */
bool authorize_permits(const struct api_request *r,
                       enum acl_operation operation, enum acl_resource resource,
                       struct str name);
/* Kafka's bit field of the operations that the caller may do (KIP-430). */
int32_t authorize_operations(const struct api_request *r,
                             enum acl_resource resource, struct str name);

#endif
