/* lag_chart.h - the points of the console's charts of lag, from `lag_history`.
 *
 *   live_lag_chart(span_ms, topic, group_id)
 *   {"first_at":1795600800000,"step_ms":60000,"lag":[7,null],"behind_ms":[...]}
 *
 * A name that is NULL matches all. A point has the largest sum of lag, and the
 * largest behind_ms, of the samples in its step; null is a gap. A query of the
 * table gives the same, but would take too long for a week of all groups.
 *
 * The chart of all groups reads only the stored totals, if the viewer may see
 * them. Otherwise, beside thousands of unused offsets, a point has only the
 * first sample of its step. */
#ifndef SQL_LAG_CHART_H
#define SQL_LAG_CHART_H

#include "tools/sql/lag_reader.h"

/* reader: borrowed until the connection is closed. */
void lag_chart_register(struct sqlite3 *db, struct lag_reader *reader);

#endif
