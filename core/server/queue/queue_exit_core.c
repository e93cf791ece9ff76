/* queue_exit_core.c - decides which deliveries count when a member leaves.
 *
 * Clients fetch more records than their program has begun, and return the rest
 * when they close. A record that ends its worker comes back in the same way. So
 * the delivery counts only if the program must have been working on that very
 * record. Other deliveries are excused, but only so often: a record that ends
 * each worker must die even if there is always some doubt. */
#include "base/mem.h"
#include "server/queue/span_core.h"

enum {
    EXCUSES_IF_POSSIBLE = 20, /* that the record has ended the worker */
    EXCUSES_IF_UNLIKELY = 100,
    /* A client's sessions on different brokers end about this far apart. */
    EXIT_SPREAD_MS = 1000,
};

void queue_exit_begin(struct queue_member *member)
{
    member->is_leaving = true;
}

void queue_exit_add(struct queue_exit *exit, const struct queue_member *member)
{
    list_each(node, &member->held)
    {
        const struct span *span = SPAN_OF(node, link);

        if (exit->oldest_records == 0 || span->answer < exit->oldest_answer) {
            exit->oldest_answer = span->answer;
            exit->oldest_records = 0;
        }
        if (span->answer == exit->oldest_answer) {
            exit->oldest_records += span_size(span);
        }
    }
}

/* How many excused deliveries the record may have after this exit. */
static int queue_exit_excuses(const struct queue *queue,
                              const struct queue_exit *exit,
                              const struct span *span)
{
    /* The member's latest work on other brokers may not be stored yet. So this
     * looks back to the exit that ended the record's previous delivery, or to
     * the start of its first lock. */
    int64_t since_ms = span->range.deliveries > 0
                           ? span->failed_ms
                           : span->timer.key - queue->settings.lock_ms;
    bool has_other_work = exit->elsewhere_ms > 0 &&
                          exit->elsewhere_ms > since_ms - EXIT_SPREAD_MS;

    if (span->answer != exit->oldest_answer || exit->oldest_records > 1) {
        return EXCUSES_IF_UNLIKELY;
    }
    if (span->answer == exit->unread_answer &&
        (span->answer > 1 || has_other_work)) {
        return exit->is_crash ? EXCUSES_IF_POSSIBLE : EXCUSES_IF_UNLIKELY;
    }
    return has_other_work ? EXCUSES_IF_POSSIBLE : 0;
}

static void queue_exit_release(struct queue *queue,
                               const struct queue_exit *exit, struct span *span)
{
    int32_t limit = queue->settings.deliveries;
    int excuses = queue_exit_excuses(queue, exit, span);

    /* With a limit of 1, the user wants no record to run twice. */
    if (exit->may_excuse && limit > 1 && span->range.excused < excuses) {
        span->range.excused++;
    } else if (excuses == 0 && exit->is_crash && span->answer == 1 &&
               span->range.deliveries + 1 >= limit) {
        /* A worker has crashed on its very first record, which explains the
         * earlier exits too. */
        span->range.excused = 0;
    }
    span_release(queue, span, QUEUE_RELEASED, !span->is_given_up);
}

void queue_leave(struct queue_member *member, const struct queue_exit *exit,
                 struct queue_time time)
{
    member->queue->time = time;
    list_each_safe(node, &member->reserved)
    {
        span_settle(member->queue, SPAN_OF(node, link));
    }
    list_each_safe(node, &member->held)
    {
        queue_exit_release(member->queue, exit, SPAN_OF(node, link));
    }
    list_remove(&member->link);
    mem_free(member);
}
