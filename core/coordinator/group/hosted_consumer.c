/* hosted_consumer.c - a consumer group of KIP-848 at work: carries out the
 * effects of consumer_group_core.h.
 *
 * Matches, plans and stores all end in later turns. Answers leave last, when
 * nothing of the group is in use any more. */
#include "coordinator/group/coordinator_private.h"

#include "base/mem.h"
#include "coordinator/consumer/consumer_command_core.h"
#include "coordinator/consumer/consumer_describe_core.h"

/* A store that a group has asked for. It counts in coordinator->changes. */
struct hosted_store {
    struct queued_delta delta;
    struct coordinator *coordinator;
    struct hosted *hosted; /* void without delta.group */
};

static void hosted_consumer_stored(struct queued_delta *delta)
{
    struct hosted_store *store =
        container_of(delta, struct hosted_store, delta);
    struct coordinator *coordinator = store->coordinator;
    struct consumer_effects effects = {0};

    if (delta->group != NULL) {
        store->hosted->store = NULL;
        consumer_store_end(delta->group, coordinator_change_err(delta->err),
                           env_now_ms(coordinator->env), &effects);
        hosted_consumer_perform(store->hosted, &effects);
    }
    mem_free(store);
    coordinator_change_done(coordinator);
}

static void hosted_consumer_store(struct hosted *hosted)
{
    struct hosted_store *store = MEM_NEW(struct hosted_store);

    store->delta.group = hosted->consumer;
    store->delta.done = hosted_consumer_stored;
    store->coordinator = hosted->coordinator;
    store->hosted = hosted;
    hosted->store = store;
    hosted->coordinator->changes++;
    committed_add_delta(hosted->coordinator, &store->delta);
}

static void hosted_consumer_take_answers(const struct consumer_effects *effects,
                                         struct list *ready)
{
    for (uint32_t i = 0; i < effects->released.count; i++) {
        struct coordinator_ask *ask =
            coordinator_redeem(effects->released.items[i]);

        if (ask != NULL) {
            ask->err = effects->released_err;
            list_push(ready, &ask->node);
        }
    }
}

static void hosted_consumer_report(struct hosted *hosted,
                                   const struct consumer_effects *effects)
{
    struct coordinator *coordinator = hosted->coordinator;
    const struct consumer_group *group = hosted->consumer;
    const struct consumer_limits *limits = &coordinator->context.limits;
    enum consumer_state state = consumer_describe_state(group);

    if (effects->epoch_raised) {
        hosted_begin_rebalance(hosted, consumer_describe_reason(group->reason));
    }
    if (state == CONSUMER_STABLE || state == CONSUMER_EMPTY) {
        hosted_finish_rebalance(hosted);
    }
    if (effects->limit_reached && coordinator->context.is_memory_spent) {
        trace_gated(
            &coordinator->refusals, hosted_now_ms(hosted), 1,
            "group \"%.*s\" leaves partitions unassigned, because all "
            "groups together take %d MiB: stop some groups, or let them "
            "subscribe to fewer topics",
            STR_ARG(group->id), COORDINATOR_GROWN_BYTES_MAX >> 20);
    } else if (effects->limit_reached) {
        trace_gated(&coordinator->refusals, hosted_now_ms(hosted), 1,
                    "group \"%.*s\" leaves partitions unassigned, because it "
                    "has reached %u partitions, %u subscriptions or %u MiB of "
                    "topic names, or its patterns match too many topics that "
                    "its members may not describe: split the group, or narrow "
                    "its patterns",
                    STR_ARG(group->id), limits->partitions,
                    limits->subscriptions, (unsigned)(limits->bytes >> 20));
    }
}

void hosted_consumer_follow(struct hosted *hosted,
                            struct consumer_effects *effects,
                            struct list *ready)
{
    struct consumer_group *group = hosted->consumer;

    matcher_follow(&hosted->coordinator->matcher, &hosted->matching, effects);
    hosted_consumer_report(hosted, effects);
    if (effects->plan != NULL) {
        assigning_run_plan(hosted, effects->plan);
    }
    if (effects->store) {
        hosted_consumer_store(hosted);
    }
    hosted_consumer_take_answers(effects, ready);
    consumer_effects_fini(effects);
    hosted_account(hosted, consumer_group_deadline_ms(group),
                   consumer_group_bytes(group));
    if (consumer_group_is_idle(group)) {
        hosted_close(hosted);
    }
}

void hosted_consumer_perform(struct hosted *hosted,
                             struct consumer_effects *effects)
{
    struct coordinator *coordinator = hosted->coordinator;
    struct list ready;

    list_init(&ready);
    hosted_consumer_follow(hosted, effects, &ready);
    coordinator_send(coordinator, &ready);
}

void hosted_consumer_matched(struct matcher_user *user,
                             struct consumer_effects *effects)
{
    hosted_consumer_perform(container_of(user, struct hosted, matching),
                            effects);
}

void hosted_consumer_load(struct coordinator *coordinator,
                          const struct stored_group *stored)
{
    struct arena arena = {0};
    struct consumer_delta delta = consumer_command_to_delta(stored, &arena);
    struct consumer_effects effects = {0};
    struct consumer_group *group =
        consumer_store_load(stored->group_id, &delta, &coordinator->context,
                            env_now_ms(coordinator->env), &effects);

    arena_reset(&arena);
    hosted_consumer_perform(hosted_open(coordinator, NULL, group), &effects);
}

void hosted_consumer_abandon(struct hosted *hosted, enum err err,
                             struct list *answers)
{
    struct consumer_effects effects = {0};

    consumer_store_abandon(hosted->consumer, err, &effects);
    hosted_consumer_take_answers(&effects, answers);
    consumer_effects_fini(&effects);
    if (hosted->store != NULL) {
        hosted->store->delta.group = NULL;
    }
    hosted_close(hosted);
}
