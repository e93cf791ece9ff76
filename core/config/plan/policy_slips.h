/* policy_slips.h - ACLs of a command that probably deny less, or allow more,
 * than their author means. Any thread that may read the state. */
#ifndef POLICY_POLICY_SLIPS_H
#define POLICY_POLICY_SLIPS_H

#include "metadata/state/state_core.h"

/* A warning about a new ACL, in the arena; null: there is none. */
struct str policy_slips_check(const struct state *state, const struct acl *acl,
                              struct arena *arena);

#endif
