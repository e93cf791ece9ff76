/* claim_verb.h - the verb tier.claim. */
#ifndef ADMIN_CLAIM_VERB_H
#define ADMIN_CLAIM_VERB_H

#include "server/admin/admin.h"

extern const struct admin_verb admin_claim_verbs[];

#endif
