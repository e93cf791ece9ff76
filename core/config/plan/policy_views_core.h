/* policy_views_core.h - who may read views: the readers that may also read the
 * source, and the ACLs that would add readers.
 * Pure; any thread. */
#ifndef POLICY_POLICY_VIEWS_CORE_H
#define POLICY_POLICY_VIEWS_CORE_H

#include "base/map.h"
#include "config/plan/policy_core.h"
#include "security/acl/principal_core.h"

struct policy_reader {
    struct str name;
    struct principal principal;
};

struct policy_readers {
    const struct auth *auth;
    struct policy_reader *items;
    size_t count;
};

/* The principals of ACLs and the stored users, in the arena. */
struct policy_readers policy_views_readers(const struct auth *auth,
                                           struct arena *arena);
/* Those of them that may read both, without superusers: "Role:eu, User:ann and
 * 2 more", in the arena; empty: there is none. */
struct str policy_views_bypassers(const struct policy_readers *readers,
                                  struct str view, struct str source,
                                  struct arena *arena);

/* An ACL of `before` whose prefix or "*" opens a new view to a reader that may
 * not read the source; NULL: there is none. */
const struct acl *policy_views_find_prefix(const struct policy_readers *readers,
                                           const struct auth *before,
                                           struct str view, struct str source);

/* A client with only the ACL's principal, at an address of its host. role: room
 * that the result borrows. */
struct principal policy_views_reader_of(const struct acl *acl,
                                        struct str *role);
/* Whether the ACL allows or denies reading one of the views, a set of names. */
bool policy_views_covers_read(const struct acl *acl, const struct map *views);
/* Whether the item allows reading one of the views, or lifts such a denial.
 * views: a set of names. */
bool policy_views_grants_read(const struct policy_item *item,
                              const struct map *views);

#endif
