/* store_pool.c - see store_pool.h. */
#include "io/store/store_pool.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/loop.h"

#include <string.h>
#include <unistd.h>

enum {
    POOL_STACK_BYTES = 512 << 10,
    POOL_CLOSE_LOOKS = 50,
    POOL_CLOSE_LOOK_US = 10000,
};

struct store_pool {
    struct store *store;
    struct loop *loop;
    const char *name;
    unsigned threads_max;
    pthread_mutex_t lock; /* guards all below */
    pthread_cond_t change;
    struct list waiting;
    unsigned jobs_count; /* waiting or running */
    unsigned threads_count;
    _Atomic unsigned ended_count;
    bool is_stopped;
    pthread_t threads[];
};

static void store_pool_deliver(struct mail *mail)
{
    struct store_job *job = container_of(mail, struct store_job, mail);

    job->done(job);
}

static void *store_pool_thread(void *arg)
{
    struct store_pool *pool = arg;
    struct store_client *client = store_client_open(pool->store);

    pthread_setname_np(pthread_self(), pool->name);
    must(pthread_mutex_lock(&pool->lock) == 0);
    while (!pool->is_stopped) {
        struct store_job *job;

        if (list_is_empty(&pool->waiting)) {
            must(pthread_cond_wait(&pool->change, &pool->lock) == 0);
            continue;
        }
        job = container_of(list_pop(&pool->waiting), struct store_job, node);
        must(pthread_mutex_unlock(&pool->lock) == 0);
        job->run(job, client);
        must(pthread_mutex_lock(&pool->lock) == 0);
        pool->jobs_count--;
        if (!pool->is_stopped) {
            job->mail.deliver = store_pool_deliver;
            mail_send(pool->loop, &job->mail);
        }
    }
    must(pthread_mutex_unlock(&pool->lock) == 0);
    store_client_close(client);
    pool->ended_count++;
    return NULL;
}

struct store_pool *store_pool_open(struct store *store, struct loop *loop,
                                   const char *name, unsigned threads_max)
{
    struct store_pool *pool =
        mem_zalloc(sizeof(*pool) + threads_max * sizeof(pool->threads[0]));

    pool->store = store;
    pool->loop = loop;
    pool->name = name;
    pool->threads_max = threads_max;
    must(pthread_mutex_init(&pool->lock, NULL) == 0);
    must(pthread_cond_init(&pool->change, NULL) == 0);
    list_init(&pool->waiting);
    return pool;
}

/* If a thread cannot be started, the next job tries again. */
static void store_pool_add_thread(struct store_pool *pool)
{
    int status = loop_thread_start(&pool->threads[pool->threads_count],
                                   POOL_STACK_BYTES, store_pool_thread, pool);

    if (status == 0) {
        pool->threads_count++;
    } else {
        trace(TRACE_WARN, "could not start a %s thread beside %u others: %s",
              pool->name, pool->threads_count, strerror(status));
    }
}

void store_pool_submit(struct store_pool *pool, struct store_job *job)
{
    must(pthread_mutex_lock(&pool->lock) == 0);
    if (!pool->is_stopped) {
        (job->is_urgent ? list_push_first : list_push)(&pool->waiting,
                                                       &job->node);
        pool->jobs_count++;
        if (pool->threads_count < MIN(pool->jobs_count, pool->threads_max)) {
            store_pool_add_thread(pool);
        }
    }
    must(pthread_mutex_unlock(&pool->lock) == 0);
    pthread_cond_signal(&pool->change);
}

void store_pool_stop(struct store_pool *pool)
{
    must(pthread_mutex_lock(&pool->lock) == 0);
    pool->is_stopped = true;
    must(pthread_mutex_unlock(&pool->lock) == 0);
    pthread_cond_broadcast(&pool->change);
}

bool store_pool_close(struct store_pool *pool)
{
    must(pool->is_stopped);
    for (int i = 0; pool->ended_count < pool->threads_count; i++) {
        if (i == POOL_CLOSE_LOOKS) {
            return false;
        }
        (void)usleep(POOL_CLOSE_LOOK_US);
    }
    for (unsigned i = 0; i < pool->threads_count; i++) {
        must(pthread_join(pool->threads[i], NULL) == 0);
    }
    must(pthread_cond_destroy(&pool->change) == 0);
    must(pthread_mutex_destroy(&pool->lock) == 0);
    mem_free(pool);
    return true;
}
