/* history.h - the rates and the lag of the last day, for charts and SQL.
 *
 * Every broker answers the questions of the others. Only a broker with a
 * console takes samples, and it keeps those of the whole cluster. So its
 * history survives the loss of any other broker. Control loop. */
#ifndef HISTORY_HISTORY_H
#define HISTORY_HISTORY_H

struct activity;
struct controller;
struct history;
struct history_store;
struct replicas;

/* Sets no timer, and takes next to no memory. The arguments are borrowed. */
struct history *history_open(struct controller *controller,
                             struct replicas *replicas,
                             struct activity *activity);
/* Takes samples from now on. A second call does nothing. */
void history_start(struct history *history);
void history_close(struct history *history);

/* The samples up to now, borrowed for this turn. NULL: it was not started. */
const struct history_store *history_read(struct history *history);

#endif
