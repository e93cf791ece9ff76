/* tls_queue.h - handshakes that wait for their next step.
 *
 * A step can cost milliseconds of CPU. A queue runs steps for about 2 ms, in
 * the order of their arrival, and then pauses for as long as they took. So a
 * flood of handshakes leaves half of the loop to others. One loop only. */
#ifndef NET_TLS_QUEUE_H
#define NET_TLS_QUEUE_H

#include "io/loop/env.h"

struct tls_queue {
    struct env *env; /* private from here on */
    void (*step)(struct list *node);
    struct list waiting;
    struct env_timer timer;
    int64_t next_ms; /* the end of the pause */
};

/* The queue must stay where it is. */
void tls_queue_init(struct tls_queue *queue, struct env *env,
                    void (*step)(struct list *node));
/* No node may wait any more. */
void tls_queue_fini(struct tls_queue *queue);
/* Calls step() later, once. list_remove() of the node cancels that. */
void tls_queue_add(struct tls_queue *queue, struct list *node);

#endif
