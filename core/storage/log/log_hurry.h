/* log_hurry.h - closes logs quickly when a stop runs out of time. */
#ifndef LOG_LOG_HURRY_H
#define LOG_LOG_HURRY_H

#include "base/base.h"

/* Any thread; for all logs of the process. A closing log then syncs nothing
 * more once its records are flushed, and stays unsealed. If the write-ahead log
 * has its records, the log is not freed, so that the files stay for the next
 * start. The process must then end without wal_close(). */
void log_hurry(bool hurries);
bool log_hurries(void);

#endif
