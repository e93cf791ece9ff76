/* child_run.h - runs a short child to its end, and gathers its output.
 *
 * The child must bound its output itself. Control loop. */
#ifndef RUN_CHILD_RUN_H
#define RUN_CHILD_RUN_H

#include "io/loop/child.h"
#include "io/loop/env.h"

/* Caller's memory, in use until done. */
struct child_run {
    struct loop *loop;
    const char *argument; /* the child's only one */
    struct str input;     /* borrowed until done */
    struct arena *arena;  /* takes the output */
    int64_t timeout_ms;   /* then the child is killed */
    /* Serves a socket of child_connect(), or closes it. */
    void (*serve)(void *arg, int socket);
    void *serve_arg;
    /* output: all that the child wrote, also after a failure. failure: NULL
     * after exit code 0; else the cause, such as "signal 9". */
    void (*done)(struct child_run *run, struct str output, const char *failure);
    bool is_late; /* out: it was killed after timeout_ms */

    struct child *child; /* private from here on */
    const char *argv[3];
    uint8_t *output;
    size_t output_bytes;
    size_t room_bytes;
    struct env_timer timer;
};

/* Calls done in a later turn. */
void child_run_start(struct child_run *run);
/* Kills the child; done follows. False: none runs. run: may be all zero. */
bool child_run_kill(struct child_run *run);

#endif
