/* acl_filter.h - what DescribeAcls and DeleteAcls share: Kafka's filter, as a
 * struct acl, and a walk over the ACLs that it matches. */
#ifndef API_ACL_FILTER_H
#define API_ACL_FILTER_H

#include "metadata/model/auth_core.h"

/* text: is set on an error. Errors: ERR_INVALID_REQUEST (an unknown number). */
MUST_USE enum err acl_filter_check(const struct acl *filter, struct str *text);

struct acl_walk {
    const struct auth *auth;
    const struct acl *filter;
    int32_t place; /* private */
    int32_t steps; /* out: how many ACLs were compared */
};

/* A filter that names one resource is compared with only that one's ACLs. */
struct acl_walk acl_filter_walk(const struct auth *auth,
                                const struct acl *filter);
/* The next match, in the order of acl_cmp(); NULL at the end. */
const struct acl *acl_filter_next(struct acl_walk *walk);

#endif
