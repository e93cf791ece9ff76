/* work_turn.h - lets a long job share its thread with other jobs. */
#ifndef RUN_WORK_TURN_H
#define RUN_WORK_TURN_H

/* For the run() of a job of env_compute(), before it returns unfinished. run()
 * is called again, on any thread, after a job of each other client and of each
 * other key of its client. Later jobs of its key wait, and so does done(). */
void work_ask_for_turn(void);

#endif
