/* security_verbs.h - the verbs about users, ACLs and quotas. */
#ifndef ADMIN_SECURITY_VERBS_H
#define ADMIN_SECURITY_VERBS_H

#include "server/admin/admin.h"

#define SECURITY_KEEP_OLD_MS_MAX (INT64_C(366) * 24 * 3600 * 1000)

extern const struct admin_verb admin_security_verbs[];

/* In security_lists.c. The first row of each answer is {"mode","stale"}. */
void security_list_users(struct admin_call *call);
void security_list_acls(struct admin_call *call);
void security_list_quotas(struct admin_call *call);
void security_check_acl(struct admin_call *call);

/* In ca_verb.c. */
void security_renew_ca(struct admin_call *call);

#endif
