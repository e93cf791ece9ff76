/* names_core.h - the names that a user or a role may have, whether it is
 * stored or comes from a certificate or a token. Pure; any thread. */
#ifndef AUTH_NAMES_CORE_H
#define AUTH_NAMES_CORE_H

#include "metadata/model/acl_core.h"

/* name: without "User:". Errors: ERR_INVALID_REQUEST. */
MUST_USE enum err names_check_user(struct str name, struct why *why);
/* name: without "Role:". Errors: ERR_INVALID_REQUEST. */
MUST_USE enum err names_check_role(struct str name, struct why *why);

#endif
