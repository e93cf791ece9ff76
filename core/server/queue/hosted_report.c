/* hosted_report.c - a queue's part of the broker's totals and of its log. */
#include "server/queue/queues_private.h"

#include <stdarg.h>
#include <stdio.h>

enum { REPORT_PAUSE_MS = 2000 };

/* A topic that was deleted meanwhile is named by its id. */
static const char *hosted_report_name(const struct hosted_queue *queue,
                                      struct arena *arena)
{
    const struct queue_place *place = &queue->writer.place;
    const struct topic *topic =
        image_find_topic_id(queue->group->image, place->topic_id);
    char id[UUID_TEXT_BYTES];

    uuid_text(place->topic_id, id);
    return arena_printf(arena, "group \"%.255s\", %s-%d", queue->group->id.ptr,
                        topic == NULL ? id : topic->name.ptr,
                        (int)place->partition)
        .ptr;
}

void hosted_queue_warn(struct hosted_queue *queue, const char *format, ...)
{
    struct queues_loop *loop = queue->group->loop;
    struct arena arena = {0};
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    trace_gated(&loop->gate, env_now_ms(loop->env), 2, "%s: %s",
                hosted_report_name(queue, &arena), text);
    arena_reset(&arena);
}

/* These lines bypass the loop's gate, because their numbers must add up. */
static void hosted_report_log(struct hosted_queue *queue)
{
    static const char *const causes[] = {
        [QUEUE_DEATH_LIMIT] = "reached the limit of deliveries",
        [QUEUE_DEATH_REJECTED] = "was rejected by a member",
        [QUEUE_DEATH_VERDICT] = "was rejected by the router",
        [QUEUE_DEATH_FAILURE] = "made a plugin fail"};
    const struct queue_range *latest = &queue->counted.discarded;
    long long dead = queue->unreported_dead;
    long long lost = queue->unreported_lost;
    struct arena arena = {0};
    const char *name = hosted_report_name(queue, &arena);

    if (dead > 0) {
        trace(TRACE_WARN,
              "%s: dropped %lld dead record%s (offset %lld %s); to keep such "
              "records, give the group's queue dead_letter = true",
              name, dead, dead == 1 ? "" : "s", (long long)latest->last,
              causes[latest->death]);
    }
    if (lost > 0) {
        trace(TRACE_WARN,
              "%s: retention deleted %lld open record%s; raise the topic's "
              "retention",
              name, lost, lost == 1 ? "" : "s");
    }
    queue->unreported_dead = queue->unreported_lost = 0;
    arena_reset(&arena);
}

void hosted_report(struct hosted_queue *queue, bool is_last)
{
    struct queues_loop *loop = queue->group->loop;
    struct queue_stats stats = queue_stats(queue->core);
    int64_t now_ms = env_now_ms(loop->env);

    for (int i = 0; i < QUEUE_EVENT_COUNT; i++) {
        int64_t more = stats.events[i] - queue->counted.events[i];

        counter_add(&loop->events[i], (uint64_t)more);
        queue->unreported_dead += i == QUEUE_DISCARDED ? more : 0;
        queue->unreported_lost += i == QUEUE_LOST ? more : 0;
    }
    share_group_add_bytes(queue->group, (is_last ? 0 : (int64_t)stats.bytes) -
                                            (int64_t)queue->counted.bytes);
    queue->counted = stats;
    if (hosted_report_wait_ms(queue, now_ms) > 0 &&
        (is_last || now_ms >= queue->report_at_ms)) {
        hosted_report_log(queue);
        queue->report_at_ms = now_ms + REPORT_PAUSE_MS;
    }
}

int64_t hosted_report_wait_ms(const struct hosted_queue *queue, int64_t now_ms)
{
    return queue->unreported_dead + queue->unreported_lost > 0
               ? MAX(queue->report_at_ms - now_ms, 1)
               : 0;
}
