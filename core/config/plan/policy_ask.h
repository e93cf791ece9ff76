/* policy_ask.h - the side of `plan` and `apply` that has the passwords.
 *
 * It runs in the command line, on any machine, and needs only the verbs
 * security.salts, security.compare and security.apply. Blocks. */
#ifndef POLICY_POLICY_ASK_H
#define POLICY_POLICY_ASK_H

#include "base/jsonwrite.h"
#include "config/plan/policy_core.h"

/* ask() and ask_write_author() of tools/client/ask.h, and the broker to ask. */
struct policy_asker {
    enum err (*ask)(const char *folder, struct str request,
                    void (*row)(void *arg, const struct jsontree *row,
                                struct str text),
                    void *arg, struct why *why);
    void (*write_author)(struct json *request);
    const char *folder;
};

/* Reads the declared passwords, and sets `is_stored` of their items. Call it
 * before policy_compare().
 * Errors: ERR_INVALID (a password cannot be read), and those of ask(). */
MUST_USE enum err policy_ask_passwords(const struct policy_asker *asker,
                                       struct auth_wanted *wanted,
                                       struct why *why);
/* Reads the passwords that the plan sets, and makes their keys in the arena.
 * Errors: ERR_INVALID. */
MUST_USE enum err policy_ask_prepare(const struct policy_plan *plan,
                                     struct arena *arena, struct why *why);
/* Has the broker carry out a prepared plan. Stops at the first error.
 * done_count: gets the number of the first items that were carried out.
 * Errors: those of ask(). */
MUST_USE enum err policy_ask_apply(const struct policy_asker *asker,
                                   const struct policy_plan *plan,
                                   size_t *done_count, struct why *why);

#endif
