/* auth_json.h - changes of security and ACLs as JSON, the form in which the
 * command line and the verbs of admin.sock exchange them. Any thread. */
#ifndef AUTH_AUTH_JSON_H
#define AUTH_AUTH_JSON_H

#include "auth/auth_change_core.h"
#include "base/jsontree.h"

#include <stdio.h>

/* Writes the seven members that identify an ACL, without braces. */
void auth_json_write_acl(FILE *out, const struct acl *acl);
/* The reverse. Texts are borrowed. acl_check() finds a missing member. */
struct acl auth_json_read_acl(const struct jsontree *object);
/* Writes "by", "at", "file" and "line", each with a comma in front. File and
 * line are null unless a config declares the item. */
void auth_json_write_origin(FILE *out, const struct auth_origin *origin);

/* Writes a change of a user, superuser, role, password, ACL or quota as an
 * object, without its origin. It contains the secret, so it must not be shown
 * or logged. */
void auth_json_write_change(FILE *out, const struct auth_change *change);
/* The reverse. Texts are borrowed or in the arena. It refuses all other
 * kinds of changes.
 * Errors: ERR_INVALID, and those of auth_change_check(). */
MUST_USE enum err auth_json_read_change(const struct jsontree *object,
                                        struct arena *arena,
                                        struct auth_change *out,
                                        struct why *why);

#endif
