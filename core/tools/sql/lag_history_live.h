/* lag_history_live.h - the table `lag_history`, and two functions on it:
 *
 *   sample_at(time)   the time of the last sample up to it; fails in a gap
 *   live_lag_chart(span_ms, topic, group_id)   see lag_chart.h
 */
#ifndef SQL_LAG_HISTORY_LIVE_H
#define SQL_LAG_HISTORY_LIVE_H

#include "tools/sql/lag_reader.h"

/* reader: borrowed until the connection is closed.
 * Errors: those of time_table_register(). */
MUST_USE enum err lag_history_register(struct sqlite3 *db,
                                       struct lag_reader *reader,
                                       struct why *why);

#endif
