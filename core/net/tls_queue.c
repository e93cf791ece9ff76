/* tls_queue.c - see tls_queue.h. */
#include "net/tls_queue.h"

enum { ROUND_STEPS = 4, ROUND_MS = 4 };

static void queue_run(struct env_timer *timer)
{
    struct tls_queue *queue = container_of(timer, struct tls_queue, timer);
    int64_t now = env_now_ms(queue->env);

    if (now - queue->begun_ms >= ROUND_MS) {
        queue->begun_ms = now;
        queue->steps = 0;
    }
    while (queue->steps < ROUND_STEPS && !list_is_empty(&queue->waiting)) {
        queue->steps++;
        queue->step(list_pop(&queue->waiting));
    }
    if (!list_is_empty(&queue->waiting)) {
        env_timer_set(queue->env, timer, queue->begun_ms + ROUND_MS - now);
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
        env_timer_set(queue->env, &queue->timer, 0);
    }
    list_push(&queue->waiting, node);
}
