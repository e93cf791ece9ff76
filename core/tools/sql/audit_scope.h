/* audit_scope.h - which rows of the table `audit` a query needs.
 *
 * Reading a full audit log takes longer than a query may run. Without this, a
 * flood of failed logins would make the changes unreadable. */
#ifndef SQL_AUDIT_SCOPE_H
#define SQL_AUDIT_SCOPE_H

#include "base/arena.h"

/* The values that matching rows have. A null text says nothing. */
struct audit_scope {
    struct str event;
    struct str principal;
    struct str since; /* a constant in SQL, such as ago('1h') */
};

/* Looks at the conditions that AND joins behind "from audit where", in a query
 * that names the table once. The texts are in the query or in the arena. */
struct audit_scope audit_scope_of(struct str query, struct arena *arena);

#endif
