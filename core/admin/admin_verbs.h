/* admin_verbs.h - all verbs of admin.sock. */
#ifndef ADMIN_ADMIN_VERBS_H
#define ADMIN_ADMIN_VERBS_H

#include "admin/admin.h"

/* The value for admin_options.verbs. */
extern const struct admin_verb *const admin_verbs[];

#endif
