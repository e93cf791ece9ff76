/* wals.h - the write-ahead log of the process, with a side for each loop. */
#ifndef WAL_WALS_H
#define WAL_WALS_H

#include "io/loop/loop.h"
#include "storage/wal/wal.h"

struct wals;

/* Control loop. options: for all logs; env and is_allowed are ignored. They
 * take no append before wals_allow(). */
struct wals *wals_open(struct loops *loops, const struct wal_options *options);
void wals_allow(struct wals *wals);
/* Any loop: its own side. */
struct wal *wals_here(struct wals *wals);
/* Any thread. Adds the counts of all loops to out. */
void wals_count(const struct wals *wals, struct wal_counts *out);
/* Control loop, after all logs are closed. Removes the files; done: later. */
void wals_close(struct wals *wals, void (*done)(void *arg), void *arg);

#endif
