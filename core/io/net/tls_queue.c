/* tls_queue.c - see tls_queue.h. */
#include "io/net/tls_queue.h"

#include <uv.h>

enum {
    MS_NS = 1000 * 1000,
    ROUND_NS = 2 * MS_NS,
    /* A round that took longer was not running all the time. */
    PERIOD_MS_MAX = 40,
};

static void queue_set_timer(struct tls_queue *queue)
{
    env_timer_set(queue->env, &queue->timer,
                  queue->next_ms - env_now_ms(queue->env));
}

static void queue_run(struct env_timer *timer)
{
    struct tls_queue *queue = container_of(timer, struct tls_queue, timer);
    uint64_t begun_ns = uv_hrtime();
    uint64_t spent_ns = 0;

    while (spent_ns < ROUND_NS && !list_is_empty(&queue->waiting)) {
        queue->step(list_pop(&queue->waiting));
        spent_ns = uv_hrtime() - begun_ns;
    }
    queue->next_ms = env_now_ms(queue->env) +
                     MIN((int64_t)(2 * spent_ns / MS_NS), PERIOD_MS_MAX);
    if (!list_is_empty(&queue->waiting)) {
        queue_set_timer(queue);
    }
}

void tls_queue_init(struct tls_queue *queue, struct env *env,
                    void (*step)(struct list *node))
{
    *queue = (struct tls_queue){
        .env = env, .step = step, .timer = {.fire = queue_run}};
    list_init(&queue->waiting);
}

void tls_queue_fini(struct tls_queue *queue)
{
    env_timer_stop(queue->env, &queue->timer);
}

void tls_queue_add(struct tls_queue *queue, struct list *node)
{
    if (list_is_empty(&queue->waiting)) {
        queue_set_timer(queue);
    }
    list_push(&queue->waiting, node);
}
