/* policy_text.h - the items of a policy's plan for people. Any thread. */
#ifndef POLICY_POLICY_TEXT_H
#define POLICY_POLICY_TEXT_H

#include "config/plan/policy_core.h"

/* "mode", "superuser", "user", "role", "acl" or "quota". */
const char *policy_part(enum auth_change_kind kind);

/* These two are printable, and in the arena. */
/* "user shop", "acl" */
struct str policy_subject(const struct policy_item *item, struct arena *arena);
/* "new password from env:SHOP", `allow User:shop write on topic "a"` */
struct str policy_text(const struct policy_item *item, struct arena *arena);
/* '+', '~', '-' or '?' */
char policy_mark(const struct policy_item *item);
/* For a plan with withheld items: the cause and the remedy. */
struct str policy_withheld_text(const struct policy_plan *plan,
                                struct arena *arena);

#endif
