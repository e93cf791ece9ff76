/* store_pool.h - threads that call the store. They start on demand, and keep
 * their connections.
 *
 * A store may hang, so unlike with env_work(), no loop waits for a job: a stop
 * abandons it. A job must therefore not use anything that a stop closes. */
#ifndef IO_STORE_STORE_POOL_H
#define IO_STORE_STORE_POOL_H

#include "base/list.h"
#include "io/loop/mail.h"
#include "io/store/store.h"

struct store_pool;

/* Caller's memory, in use until done, or until store_pool_close() succeeds. */
struct store_job {
    void (*run)(struct store_job *job, struct store_client *client);
    void (*done)(struct store_job *job); /* on the pool's loop */
    bool is_urgent;   /* it begins before the jobs that wait */
    struct list node; /* private from here on */
    struct mail mail;
};

/* store: borrowed. name: of the threads; static. */
struct store_pool *store_pool_open(struct store *store, struct loop *loop,
                                   const char *name, unsigned threads_max);
/* Any thread. Jobs that are not urgent begin in order. */
void store_pool_submit(struct store_pool *pool, struct store_job *job);
/* No more jobs begin or are sent to the loop. Some may be on their way. */
void store_pool_stop(struct store_pool *pool);
/* After that and store_cancel(): waits a moment for the threads, and frees the
 * pool. False: one hangs, and the jobs' memory must stay. */
MUST_USE bool store_pool_close(struct store_pool *pool);

#endif
