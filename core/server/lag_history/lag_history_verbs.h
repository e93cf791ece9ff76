/* lag_history_verbs.h - the verbs that read history.db. */
#ifndef LAG_HISTORY_LAG_HISTORY_VERBS_H
#define LAG_HISTORY_LAG_HISTORY_VERBS_H

#include "server/admin/admin.h"

extern const struct admin_verb lag_history_verbs[];

#endif
