/* policy_views_core.h - who may read views: the readers that may also read the
 * source, and the ACLs that would add readers.
 * Pure; any thread. */
#ifndef POLICY_POLICY_VIEWS_CORE_H
#define POLICY_POLICY_VIEWS_CORE_H

#include "base/map.h"
#include "config/plan/policy_core.h"
#include "security/acl/principal_core.h"

/* "Role:eu, User:ann and 2 more", in the arena; empty: there is none. It looks
 * at the principals of ACLs and at stored users, but not at superusers. That
 * takes a decision for each ACL and user. before: its bypassers are left out;
 * may be NULL. */
struct str policy_views_bypassers(const struct auth *auth,
                                  const struct auth *before, struct str view,
                                  struct str source, struct arena *arena);

/* A client with only the ACL's principal, at an address of its host. role: room
 * that the result borrows. */
struct principal policy_views_reader_of(const struct acl *acl,
                                        struct str *role);
/* Whether the ACL allows or denies reading one of the views, a set of names. */
bool policy_views_covers_read(const struct acl *acl, const struct map *views);
/* Whether the item adds an ACL that allows reading one of the views. views: a
 * set of names. */
bool policy_views_grants_read(const struct policy_item *item,
                              const struct map *views);

#endif
