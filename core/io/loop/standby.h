/* standby.h - a thread that takes a loop over while the loop's own thread hangs
 * in a sync.
 *
 * It checks every 20 ms, and only while such syncs happen. So a disk that hangs
 * stops a loop for at most 40 ms. All calls belong to the loop's own thread. */
#ifndef LOOP_STANDBY_H
#define LOOP_STANDBY_H

#include "io/loop/loop.h"

struct standby;

/* NULL: no thread can be started. */
struct standby *standby_open(struct loop *loop);
/* standby: NULL is accepted. */
void standby_close(struct standby *standby);
/* Between two turns. The caller must not touch the loop until it has called
 * standby_take_loop(). */
void standby_offer_loop(struct standby *standby);
/* If the standby runs the loop, waits for the end of its turn. */
void standby_take_loop(struct standby *standby);

#endif
