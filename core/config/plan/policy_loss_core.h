/* policy_loss_core.h - the rights that a client would lose by a plan.
 * Pure; any thread. */
#ifndef POLICY_POLICY_LOSS_CORE_H
#define POLICY_POLICY_LOSS_CORE_H

#include "config/plan/policy_core.h"
#include "security/acl/principal_core.h"

struct policy_loss {
    const struct auth *before; /* borrowed */
    const struct auth *after;  /* without the plan's passwords */
    const struct policy_plan *plan;
};

/* Whether the plan could take a right from anybody. */
bool policy_may_take_rights(const struct policy_plan *plan);

/* Ends with policy_loss_close(). */
struct policy_loss policy_loss_open(const struct auth *before,
                                    const struct policy_plan *plan);
void policy_loss_close(struct policy_loss *loss);

/* Such as `would lose write on topic "a"`, in the arena; null: it loses
 * nothing. uses_password: it has logged in with one. */
struct str policy_loss_of_client(const struct policy_loss *loss,
                                 const struct principal *client,
                                 bool uses_password, struct arena *arena);
/* Whether the caller could not run `apply` again afterwards. */
bool policy_loss_locks_out(const struct policy_loss *loss,
                           const struct principal *caller);
/* The same, or its password changes. */
bool policy_loss_ends_session(const struct policy_loss *loss,
                              const struct principal *caller);

#endif
