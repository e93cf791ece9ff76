/* audit_scope.h - which rows of the table `audit` a query needs.
 *
 * Reading a full audit log takes longer than a query may run. Without this, a
 * flood of failed logins would make the changes unreadable. */
#ifndef SQL_AUDIT_SCOPE_H
#define SQL_AUDIT_SCOPE_H

#include "base/str.h"

/* The one event that the query can match; a slice of it. Null: it may match
 * any. Only "from audit where event = '...'" is recognized, in a query that has
 * no OR and names the table once. */
struct str audit_scope_event(struct str query);

#endif
