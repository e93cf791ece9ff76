/* disk_watch.h - logs when the disk becomes slow or saturated, and the end.
 *
 * A loop that is awake notices the beginning. A timer runs on that loop only
 * until the end, so an idle broker stays asleep. */
#ifndef RUN_DISK_WATCH_H
#define RUN_DISK_WATCH_H

struct loop;

/* Any loop calls it now and then, on its own thread. It takes two locks. */
void disk_watch_check(struct loop *loop);

#endif
