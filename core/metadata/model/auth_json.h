/* auth_json.h - changes of security and ACLs as JSON, the form in which the
 * command line and the verbs of admin.sock exchange them. Any thread. */
#ifndef AUTH_AUTH_JSON_H
#define AUTH_AUTH_JSON_H

#include "metadata/model/auth_change_core.h"
#include "base/jsonwrite.h"

/* Adds the seven members that identify an ACL. */
void auth_json_write_acl(struct json *object, const struct acl *acl);
/* The reverse. Texts are borrowed. acl_check() finds a missing member. */
struct acl auth_json_read_acl(const struct jsontree *object);
/* Adds "by", "at", "file" and "line". File and line are null unless a config
 * declares the item. */
void auth_json_write_origin(struct json *object,
                            const struct auth_origin *origin);

/* Adds a change of a user, superuser, role, password, ACL or quota as an
 * object, without its origin. It contains the secret, so it must not be shown
 * or logged. It can remove a request_percentage, but not set one. */
void auth_json_write_change(struct json *list,
                            const struct auth_change *change);
/* The reverse. Texts are borrowed or in the arena. It refuses all other
 * kinds of changes.
 * Errors: ERR_INVALID, and those of auth_change_check(). */
MUST_USE enum err auth_json_read_change(const struct jsontree *object,
                                        struct arena *arena,
                                        struct auth_change *out,
                                        struct why *why);

#endif
