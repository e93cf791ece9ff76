/* isr_review.c - looks after followers that stay outside the ISR.
 *
 * An idle partition has no traffic that would reveal a broken session. So its
 * leader logs why a live follower does not join, and renews the session. The
 * timer runs only while an ISR is incomplete. */
#include "replica/copy.h"

enum { REVIEW_LAGS = 2 }; /* between two reviews, in multiples of lag_ms */

static const char *const review_reasons[] = {
    [STALL_NO_SESSION] = "it does not fetch the partition; see its log",
    [STALL_OTHER_EPOCH] = "it fetches under a registration that is not the "
                          "current one; check that its node.id is unique",
    [STALL_NO_PROGRESS] = "it reports no progress; check its disk",
    [STALL_NOT_ADMITTED] = "it has caught up, but the controller has not "
                           "admitted it",
};

static void review_schedule(struct copies *copies)
{
    env_timer_set(copies->env, &copies->review,
                  REVIEW_LAGS * copies->replication->options.replica_lag_ms);
}

void isr_review_watch(struct copy *copy)
{
    const struct replica_core *core = &copy->replica->core;
    struct copies *copies = copy->copies;

    if (core->isr_count > core->followers_count) {
        list_remove(&copy->short_of_isr);
    } else if (list_is_empty(&copy->short_of_isr)) {
        if (list_is_empty(&copies->short_of_isr)) {
            review_schedule(copies);
        }
        list_push(&copies->short_of_isr, &copy->short_of_isr);
    }
}

/* The pause between two lines about one follower doubles. */
static void review_log(struct copy *copy,
                       const struct replica_follower *follower,
                       enum isr_stall stall)
{
    uint32_t reviews = follower->stalled_reviews;
    char name[COPY_NAME_BYTES];

    if ((reviews & (reviews - 1)) == 0) {
        trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                    "partition \"%s\": broker %d stays outside the in-sync "
                    "replicas and gets a new session: %s",
                    copy_name(copy, name), follower->node,
                    review_reasons[stall]);
    }
}

static void review_copy(struct copy *copy, const struct brokers *brokers)
{
    struct replica_core *core = &copy->replica->core;
    struct replica_ends ends = replica_ends(copy->replica);
    bool has_stall = false;

    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];
        enum isr_stall stall = isr_core_review(
            follower, &ends, brokers_is_live(brokers, follower->node));

        if (stall != STALL_NONE) {
            review_log(copy, follower, stall);
            feeds_renew(copy, follower->node);
            has_stall = true;
        }
    }
    if (has_stall) {
        replica_advance(copy->replica);
    }
}

void isr_review_run(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, review);
    const struct image *image = controller_image(copies->controller);

    list_each(node, &copies->short_of_isr)
    {
        review_copy(container_of(node, struct copy, short_of_isr),
                    image->brokers);
    }
    if (!list_is_empty(&copies->short_of_isr)) {
        review_schedule(copies);
    }
}
