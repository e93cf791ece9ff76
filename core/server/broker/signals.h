/* signals.h - the signals that would end a broker without a word.
 *
 * SIGINT, SIGTERM, SIGHUP and SIGUSR1 come through loop 0 (io/loop/loop.h).
 * This covers the time before that loop runs and after it has ended, and the
 * signals that the broker has no use for.
 *
 * SIGHUP means one of two things. Service managers send it to make a program
 * read its settings again. The system sends it when the terminal is closed that
 * the program was started on, which ends programs unless nohup started them.
 *
 * Threads: main, before any other runs and after all have ended; once loop 0
 * runs, signals_lost_terminal() there. */
#ifndef BROKER_SIGNALS_H
#define BROKER_SIGNALS_H

#include "base/base.h"

struct signals {
    bool has_terminal; /* the broker was started on one */
    bool has_nohup;    /* and shall outlive it */
};

/* The first thing that a broker does. From here on a file that reaches the
 * limit of its size (ulimit -f) is an error of the write, not the end. */
void signals_prepare(struct signals *signals);
/* After SIGHUP: whether the broker shall stop, because its terminal is gone. */
bool signals_lost_terminal(const struct signals *signals);
/* When no loop takes signals any more: SIGHUP and SIGUSR1 end nothing. */
void signals_block(void);

/* Before an exec(): the next start sees whether nohup started this process. */
void signals_restore(const struct signals *signals);

#endif
