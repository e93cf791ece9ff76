/* store_verbs.h - the verbs about the store of tiered storage. */
#ifndef ADMIN_STORE_VERBS_H
#define ADMIN_STORE_VERBS_H

#include "server/admin/admin.h"

/* The run() of live.store and verify.objects. */
void live_store(struct admin_call *call);
void verify_objects(struct admin_call *call);

#endif
