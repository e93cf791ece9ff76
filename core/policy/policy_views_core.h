/* policy_views_core.h - the readers of a view that may also read its source.
 * Pure; any thread. */
#ifndef POLICY_POLICY_VIEWS_CORE_H
#define POLICY_POLICY_VIEWS_CORE_H

#include "auth/auth_core.h"

/* "Role:eu, User:ann and 2 more", in the arena; empty: there is none. It looks
 * at the principals of ACLs and at stored users, but not at superusers. That
 * takes a decision for each ACL and user. */
struct str policy_views_bypassers(const struct auth *auth, struct str view,
                                  struct str source, struct arena *arena);

#endif
