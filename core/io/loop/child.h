/* child.h - this program as a child process, without blocking the loop.
 *
 * The child runs the same code as this process, also after an upgrade has
 * replaced the file. It has five descriptors: its input, its output, /dev/null
 * for errors, a socket for child_connect(), and a pipe by which it dies with
 * this process. Of the environment it gets only TZ and LD_LIBRARY_PATH. It
 * shares this process's time (cluster_time.h). All calls and callbacks happen
 * on the control loop. */
#ifndef RUN_CHILD_H
#define RUN_CHILD_H

#include "base/jsontree.h"

enum { CHILD_SOCKET_FD = 3 }; /* in the child */

struct child;
struct loop;

/* The texts are borrowed until the child has ended. */
struct child_options {
    struct loop *loop;
    const char *const *argv; /* up to a NULL */
    const char *variable;    /* "NAME=VALUE" for its environment; may be NULL */
    struct str input;
    void (*started)(void *arg);
    /* socket: the other end of a child_connect(); the callee closes it. */
    void (*connected)(void *arg, int socket);
    /* Answers child_read(). bytes: valid until it returns. */
    void (*output)(void *arg, struct str bytes);
    /* The last callback: in place of started, or as the answer to child_read().
     * failure: NULL after exit code 0; else the cause, such as "signal 9". The
     * child is freed when it returns. */
    void (*ended)(void *arg, const char *failure);
    void *arg;
};

/* Calls started or ended, in a later turn. */
struct child *child_start(const struct child_options *options);
/* After started or output: asks for the next part of the output. Until then the
 * child waits as soon as the kernel's buffer is full. */
void child_read(struct child *child);
/* Sends SIGKILL, also to a child that is still being started. The caller goes
 * on reading until the child has ended. */
void child_kill(struct child *child);
/* The same with SIGTERM, which the child may catch. */
void child_terminate(struct child *child);
/* After started. */
int child_pid(const struct child *child);
/* The processor time that the child has used; 0 unless it runs. */
int64_t child_cpu_ms(const struct child *child);
/* After started: makes the child's main thread give way to other processes. */
void child_lower_priority(struct child *child);

/* Whether child_start() may have started this process. */
bool child_is_self(void);
/* The child calls this first. It ties the child's life to the parent's, names
 * the process, and turns off core dumps. Returns the input, which must be JSON.
 */
const struct jsontree *child_enter(const char *name, struct arena *arena);
/* In the child: ignores the signals that are meant for the parent, which a
 * terminal and `pkill` send to both. SIGTERM still ends it. */
void child_ignore_signals(void);
/* In the child: writes to its output, or exits if the parent is gone. */
void child_write(struct str bytes);
/* In the child, on any thread: opens a socket to the parent. -1: errno says
 * why. */
int child_connect(void);

#endif
