/* compact_turn.h - lets one log of the process compact at a time, because each
 * run needs memory for its map. The others wait in order, on any loop. */
#ifndef LOG_COMPACT_TURN_H
#define LOG_COMPACT_TURN_H

#include "io/loop/env.h"

/* A log's place in the queue. Zero is valid once env and mail.deliver are set.
 * All calls for it are on that loop. */
struct compact_turn {
    struct env *env;
    struct mail mail; /* delivered when a waiting log gets the turn */
    struct list node; /* private from here on */
    bool is_waiting;
};

/* False: the log waits, and gets its mail later. A waiting log keeps its place.
 * Do not call it from the mail's delivery, nor while the log compacts. */
MUST_USE bool compact_turn_take(struct compact_turn *turn);
/* The log has the turn, and gives it to the one that has waited longest. */
void compact_turn_pass(struct compact_turn *turn);
/* For a log that does not compact: leaves the queue, if it is in it. False: its
 * mail is on the way, and it must pass the turn after that. */
bool compact_turn_leave(struct compact_turn *turn);
/* After a simulated crash. It sends no mail, because all loops may be gone. */
void compact_turn_abandon(struct compact_turn *turn);
/* The logs that wait. Any thread. */
size_t compact_turn_waiting(void);

#endif
