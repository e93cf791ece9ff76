/* registry_verb.h - the schema registry's REST API as an admin verb. */
#ifndef SERVER_REGISTRY_VERB_H
#define SERVER_REGISTRY_VERB_H

#include "server/admin/admin.h"

/* registry.request */
extern const struct admin_verb registry_verbs[];

#endif
