/* consumer_shell.h - the coordinator of consumer_group_world.c. It does what
 * core/coordinator/consumer/README.md asks of a shell, unless a bug is
 * planted. */
#ifndef SIM_CONSUMER_SHELL_H
#define SIM_CONSUMER_SHELL_H

#include "sim/consumer_model.h"

static void shell_send(struct message *m, enum err err)
{
    m->err = err;
    m->is_held = false;
    m->due_ms = fault(FAULT_NETWORK, 60) ? INT64_MAX : within_ms(30);
}

static void shell_release(void)
{
    for (uint32_t i = 0; i < w.effects.released.count; i++) {
        struct message *m = w.effects.released.items[i];

        w.held--;
        if (m->is_held) {
            shell_send(m, w.effects.released_err);
        }
    }
}

static void shell_start_plan(struct consumer_plan *plan)
{
    int i = w.plans[0] == NULL ? 0 : 1;

    must(w.plans[i] == NULL);
    w.plans[i] = plan;
    w.plan_ends_ms[i] = within_ms(50);
    if (plan->assignor == CONSUMER_PLUGIN && fault(FAULT_PLUGIN, 20)) {
        w.plan_ends_ms[i] = chance(10) ? INT64_MAX : within_ms(3000);
    }
}

static void shell_close(void)
{
    consumer_store_abandon(w.group, ERR_NOT_COORDINATOR, &w.effects);
    shell_release();
    consumer_effects_fini(&w.effects);
    consumer_group_close(w.group);
    w.group = NULL;
    for (int i = 0; i < PLANS; i++) {
        if (w.plans[i] != NULL) {
            consumer_plan_close(w.plans[i]);
            w.plans[i] = NULL;
        }
    }
    w.store_begins_ms = w.store_ends_ms = 0;
    each_client(c)
    {
        c->is_member = false;
    }
}

/* Carries out the effects of an event. sender: of its request, or NULL. */
static void shell_perform(const struct client *sender)
{
    struct str expression;

    consumer_group_check(w.group);
    check_removals(sender);
    check_stable_group();
    shell_release();
    if (w.effects.epoch_raised) {
        say("epoch %d: %s", w.group->epoch,
            consumer_describe_reason(w.group->reason));
    }
    if (w.effects.store) {
        must(w.store_begins_ms == 0 && w.store_ends_ms == 0);
        w.store_begins_ms = within_ms(20);
    }
    if (w.effects.plan != NULL) {
        shell_start_plan(w.effects.plan);
    }
    while (w.effects.match &&
           !str_is_null(expression = consumer_group_take_expression(w.group))) {
        w.match_ends_ms[rig_letters(expression)] = within_ms(300);
    }
    consumer_effects_fini(&w.effects);
    if (consumer_group_is_idle(w.group)) {
        shell_close();
    }
}

static void shell_load(void)
{
    w.group = consumer_store_load(STR_LIT("g"), &w.rig.disk, &w.rig.context,
                                  w.now_ms, &w.effects);
    for (uint32_t m = 0; w.bug == BUG_MATCH && m < w.group->members_count;
         m++) {
        struct str expression = w.group->members[m]->record.profile.expression;

        w.match_ends_ms[rig_letters(expression)] = within_ms(300);
        consumer_group_matched(w.group, expression, NULL, 0, w.now_ms,
                               &w.effects);
    }
}

/* --- stores --- */

static void shell_spoil_record(struct consumer_record *record)
{
    int32_t kept = 0;

    record->is_waiting &= w.bug != BUG_WAITING;
    record->previous_epoch *= w.bug != BUG_PREVIOUS;
    for (int32_t i = 0; i < record->owned.count; i++) {
        if (w.bug != BUG_REVOKING || !record->owned.items[i].is_revoking) {
            record->owned.items[kept++] = record->owned.items[i];
        }
    }
    record->owned.count = kept;
}

/* Check 1 holds on the disk too. */
static void shell_write(void)
{
    struct map owners = {0};

    w.delta.left_count *= w.bug != BUG_LEFT;
    for (int32_t i = 0; i < w.delta.members_count; i++) {
        shell_spoil_record(&w.delta.members[i]);
    }
    rig_store(&w.rig, &w.delta);
    w.classics_count = 0;
    w.stores++;
    for (int32_t m = 0; m < w.rig.disk.members_count; m++) {
        const struct consumer_partitions *owned = &w.rig.stored[m].owned;

        for (int32_t i = 0; i < owned->count; i++) {
            struct str key = str_sub(
                &owned->items[i], offsetof(struct consumer_partition, epoch));

            if (map_put(&owners, key, &w) != NULL) {
                wrong("a stored partition has two owners");
            }
        }
    }
    map_fini(&owners);
}

static void shell_store(void)
{
    if (w.store_begins_ms != 0 && w.store_begins_ms <= w.now_ms) {
        w.store_begins_ms = 0;
        w.delta = consumer_store_begin(w.group, &w.rig.arena);
        w.store_ends_ms = within_ms(fault(FAULT_STORE, 40) ? 1000 : 30);
    } else if (w.store_ends_ms != 0 && w.store_ends_ms <= w.now_ms) {
        bool fails = fault(FAULT_STORE, 30);

        say("the store of epoch %d %s", w.delta.epoch,
            fails ? "fails" : "ends");
        w.store_ends_ms = 0;
        if (!fails || chance(50)) {
            shell_write();
        }
        consumer_store_end(w.group,
                           fails && w.bug != BUG_FAILED ? ERR_REQUEST_TIMED_OUT
                                                        : ERR_NONE,
                           w.now_ms, &w.effects);
        shell_perform(NULL);
    }
}

static void shell_fail_over(void)
{
    say("the coordinator fails");
    if (w.store_ends_ms != 0 && chance(50)) {
        shell_write();
    }
    if (w.group != NULL) {
        shell_close();
    }
    w.down_until_ms = within_ms(500);
}

/* --- plans, matches and time --- */

static void shell_end_plan(int i)
{
    struct consumer_plan *plan = w.plans[i];
    bool fails = plan->assignor == CONSUMER_PLUGIN && fault(FAULT_PLUGIN, 20);

    say("the plan of epoch %d %s", plan->seating.generation,
        fails ? "fails" : "ends");
    w.plans[i] = NULL;
    if (!fails) {
        rig_plan(plan);
    }
    consumer_group_planned(w.group, plan, fails ? "it failed" : NULL, w.now_ms,
                           &w.effects);
    consumer_plan_close(plan);
    shell_perform(NULL);
}

static void shell_refresh(void)
{
    struct str expression;
    void *unused;

    if (w.group == NULL || w.bug == BUG_TOPICS) {
        return;
    }
    for (size_t at = 0;
         map_next(&w.group->patterns, &at, &expression, &unused);) {
        w.match_ends_ms[rig_letters(expression)] = within_ms(300);
    }
    consumer_group_refresh(w.group, w.now_ms, &w.effects);
    shell_perform(NULL);
}

static void shell_step(void)
{
    if (w.group == NULL && w.now_ms >= w.down_until_ms &&
        w.rig.disk.members_count > 0) {
        say("a coordinator loads epoch %d", w.rig.disk.epoch);
        shell_load();
        shell_perform(NULL);
    }
    shell_store();
    for (int i = 0; i < PLANS; i++) {
        if (w.plans[i] != NULL && w.plan_ends_ms[i] <= w.now_ms) {
            shell_end_plan(i);
        }
    }
    for (unsigned i = 1; w.group != NULL && i < MATCHES; i++) {
        if (w.match_ends_ms[i] != 0 && w.match_ends_ms[i] <= w.now_ms) {
            w.match_ends_ms[i] = 0;
            rig_match(&w.rig, w.group, rig_expression(i, &w.rig.arena),
                      w.now_ms, &w.effects);
            shell_perform(NULL);
        }
    }
    if (w.group != NULL && consumer_group_deadline_ms(w.group) <= w.now_ms) {
        consumer_group_tick(w.group, w.now_ms, &w.effects);
        shell_perform(NULL);
    }
}

/* --- requests --- */

/* The bug lets a second process in, as if the first one had stopped. */
static void shell_send_away(const struct message *m)
{
    struct consumer_member *old =
        map_find(&w.group->by_instance, m->beat.instance_id);

    if (old != NULL && m->beat.member_epoch == CONSUMER_EPOCH_JOIN) {
        old->record.is_away = true;
    }
}

static enum err shell_beat(struct message *m, struct consumer_call *call)
{
    struct consumer_group_heartbeat_request request = m->beat;

    must(consumer_heartbeat_check(&request, 1, NULL) == ERR_NONE);
    if (w.bug == BUG_REPORT) {
        request.topic_partitions_count = MAX(request.topic_partitions_count, 0);
    }
    if (w.bug == BUG_REBALANCE) {
        request.rebalance_timeout_ms = INT32_MAX;
    }
    if (w.bug == BUG_INSTANCE) {
        shell_send_away(m);
    }
    return consumer_heartbeat(w.group, call, &request, &m->response,
                              &w.effects);
}

static enum err shell_translate(struct message *m, struct consumer_call *call)
{
    struct consumer_sync sync = {.caller = m->caller};
    enum err err = ERR_NONE;

    switch (m->verb) {
    case BEAT:
        return shell_beat(m, call);
    case JOIN:
        return consumer_classic_join(w.group, call, &m->join, true, &m->joined,
                                     &w.effects);
    case SYNC:
        err = consumer_classic_sync(w.group, call, &sync);
        m->synced = rig_synced(sync.assignment, call->arena);
        break;
    case HEARTBEAT:
        return consumer_classic_heartbeat(w.group, &m->caller, w.now_ms);
    case LEAVE:
        consumer_classic_leave(w.group, call, &m->caller, 1, &err, &w.effects);
        break;
    }
    return err;
}

/* The classic group is not simulated: its members wait until it is converted.
 */
static enum err shell_open(const struct message *m)
{
    if (w.now_ms < w.down_until_ms) {
        return ERR_NOT_COORDINATOR;
    }
    if (w.group != NULL) {
        return ERR_NONE;
    }
    if (w.classics_count == 0) {
        shell_load();
        return ERR_NONE;
    }
    if (m->verb != BEAT || m->beat.member_epoch != CONSUMER_EPOCH_JOIN) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    say("the classic group is converted");
    w.group = consumer_group_open(STR_LIT("g"), GENERATION, &w.rig.context);
    must(consumer_classic_convert(w.group, w.classics, w.classics_count,
                                  w.now_ms, NULL) == ERR_NONE);
    check_removals(NULL);
    return ERR_NONE;
}

static void shell_handle(struct message *m)
{
    bool converts = w.group == NULL && w.classics_count > 0;
    struct consumer_call call = {
        .token = m,
        .now_ms = w.now_ms,
        .client = rig_client(m->client->user),
        .new_member_id = arena_printf(&w.rig.arena, "c%d", ++w.lives),
        .arena = &w.rig.arena};
    enum err err = shell_open(m);

    m->is_answered = true;
    memcpy(m->incarnations, w.rig.incarnations, sizeof(m->incarnations));
    if (!err) {
        err = shell_translate(m, &call);
        w.held += call.is_held;
        if (err && converts) {
            shell_close();
        } else {
            shell_perform(m->client);
        }
    }
    m->removals = m->client->removals;
    m->is_held = true;
    m->due_ms = INT64_MAX;
    if (!call.is_held || w.bug == BUG_EARLY) {
        shell_send(m, err);
    }
}

/* Check 4. is_fresh: the client still owns the partition. */
static void shell_commit(struct commit *c, bool is_fresh)
{
    int topic = c->partition / RIG_WIDTH;
    enum err err;

    if (w.group == NULL || !uuid_eq(c->topic_id, rig_id(&w.rig, topic))) {
        return;
    }
    err = consumer_offsets_check_commit(w.group, &c->commit);
    if (!err && w.bug != BUG_COMMIT) {
        err = consumer_offsets_check_partition(&c->commit, c->topic_id,
                                               c->partition % RIG_WIDTH);
    }
    if (err && is_fresh) {
        wrong("the owner of partition %d cannot commit: %s", c->partition,
              err_name(err));
    }
    if (!err && c->commit.ahead != NULL && !c->has_twin &&
        c->handovers != w.handovers[c->partition]) {
        wrong("an old commit for partition %d follows its next owner",
              c->partition);
    }
}

#endif
