/* link_hub.c - the links of one loop, and the memory of their frames. */
#include "io/net/link_private.h"

#include "base/mem.h"

/* Smaller frames come from malloc, so pings do not keep the pool filled. */
enum { POOLED_BYTES_MIN = BLOCK_BYTES_MIN / 2 };

/* A block that comes back to a closed hub must not start the pool's timer. */
static void link_hub_unref(struct link_hub *hub)
{
    if (hub->done != NULL) {
        block_pool_fini(&hub->pool);
    }
    if (--hub->refs == 0) {
        pthread_mutex_destroy(&hub->keys_lock);
        mem_free(hub);
    }
}

static void link_hub_block_given(void *arg)
{
    link_hub_unref(arg);
}

struct link_frame *link_frame_new(struct link_hub *hub,
                                  struct link_header header)
{
    bool is_pooled = header.bytes >= POOLED_BYTES_MIN;
    struct link_frame *frame =
        mem_alloc(sizeof(*frame) + (is_pooled ? 0 : header.bytes));

    *frame =
        (struct link_frame){.header = header, .body = (uint8_t *)(frame + 1)};
    if (is_pooled) {
        frame->block = block_new(&hub->pool, header.bytes);
        frame->body = frame->block->bytes;
        hub->refs++;
    }
    return frame;
}

void link_frame_free(struct link_frame *frame)
{
    if (frame != NULL) {
        block_unref(frame->block);
        mem_free(frame);
    }
}

void link_hub_schedule(struct link *link)
{
    struct link_hub *hub = link->hub;

    if (list_is_empty(&link->due_node)) {
        list_push(&hub->due, &link->due_node);
        env_soon(hub->env, &hub->task);
    }
}

static void link_hub_settle(struct env_task *task)
{
    struct link_hub *hub = container_of(task, struct link_hub, task);
    /* A callback below may close the hub, which queues this task again. */
    void (*done)(void *arg) = hub->done;
    void *arg = hub->done_arg;
    struct list *node;

    while ((node = list_pop(&hub->due)) != NULL) {
        link_settle(container_of(node, struct link, due_node));
    }
    if (done != NULL) {
        link_tls_free_context(hub);
        link_hub_unref(hub);
        done(arg);
    }
}

struct link_hub *link_hub_open(const struct link_hub_options *options)
{
    struct link_hub *hub = MEM_NEW(struct link_hub);

    hub->options = *options;
    hub->options.secret = STR_NULL;
    if (options->tick_ms == 0) {
        hub->options.tick_ms = LINK_TICK_MS;
    }
    hub->env = loop_env(options->loop);
    hub->task.run = link_hub_settle;
    hub->refs = 1;
    pthread_mutex_init(&hub->keys_lock, NULL);
    link_hub_set_secrets(hub, options->secret, STR_NULL);
    list_init(&hub->links);
    list_init(&hub->strangers);
    list_init(&hub->due);
    /* Produce requests that fill the clients' budget wait for replication, so
     * links must never wait for that budget. */
    budget_init(&hub->budget, INT64_MAX);
    block_pool_init(&hub->pool, hub->env, &hub->budget, link_hub_block_given,
                    hub);
    return hub;
}

void link_hub_close(struct link_hub *hub, void (*done)(void *arg), void *arg)
{
    hub->done = done;
    hub->done_arg = arg;
    list_move(&hub->strangers, &hub->links);
    while (!list_is_empty(&hub->links)) {
        struct link *link = container_of(hub->links.next, struct link, node);

        /* The last words of a broker that stops are often a hand-over. */
        if (link->stage == STAGE_UP) {
            link_out_flush(link);
        }
        link_close(link);
    }
    env_soon(hub->env, &hub->task);
}
