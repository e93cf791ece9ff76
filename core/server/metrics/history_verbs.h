/* history_verbs.h - history.chart, history.latest and history.points. */
#ifndef HISTORY_HISTORY_VERBS_H
#define HISTORY_HISTORY_VERBS_H

#include "server/admin/admin.h"

extern const struct admin_verb history_verbs[];

#endif
