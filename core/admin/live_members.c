/* live_members.c - the verbs live.members, live.rebalances and live.rates. */
#include "admin/live.h"

#include "coord/assigned.h"
#include "coord/lag.h"
#include "coord/member_walk.h"

#include <math.h>

static void live_members_assignment(struct admin_call *call,
                                    const struct member_view *member)
{
    const struct consumer_member *consumer = member->consumer;
    const struct topics *topics =
        &controller_state(call->options->controller)->topics;

    fputs(",\"assignment\":", call->out);
    if (consumer != NULL) {
        assigned_write_set(call->out, &consumer->record.owned, topics);
        live_number(call, ",\"epoch\":", consumer->record.epoch);
        fputs(",\"target\":", call->out);
        assigned_write_set(call->out, &consumer->target, topics);
    } else if (!str_is_null(member->assignment)) {
        assigned_write_json(call->out, member->assignment);
    } else {
        fputs("null", call->out);
    }
}

static bool live_members_row(struct admin_call *call)
{
    struct member_view member;

    if (!member_walk_next(call->own, &member)) {
        return false;
    }
    live_text(call, "{\"group_id\":", member.group_id);
    live_text(call, ",\"member_id\":", member.id);
    live_text(call, ",\"instance_id\":", member.instance_id);
    live_text(call, ",\"client_id\":", member.client_id);
    live_text(call, ",\"client_host\":", member.client_host);
    live_text(call, ",\"state\":", str_of(member.group_state));
    live_number(call, ",\"joined_at\":", member.joined_at_ms);
    live_members_assignment(call, &member);
    fputc('}', call->out);
    admin_end_row(call);
    return true;
}

static void live_members_end(struct admin_call *call)
{
    member_walk_end(call->own);
    admin_done(call);
}

void live_members(struct admin_call *call)
{
    struct member_walk *walk = ARENA_NEW(&call->arena, struct member_walk);

    walk->coordinator = call->options->coordinator;
    call->own = walk;
    admin_rows(call, live_members_row, live_members_end);
}

static bool live_rebalances_row(struct admin_call *call)
{
    uint64_t *at = call->own;
    const struct rebalance *rebalance =
        rebalances_next(coordinator_rebalances(call->options->coordinator), at);

    if (rebalance == NULL) {
        return false;
    }
    live_number(call, "{\"at\":", rebalance->at_ms);
    live_text(call, ",\"group_id\":", rebalance->group_id);
    live_number(call, ",\"generation\":", rebalance->generation);
    live_text(call, ",\"reason\":", str_of(rebalance->reason));
    live_number(call, ",\"members\":", rebalance->members);
    live_number(call, ",\"duration_ms\":", rebalance->duration_ms);
    fputc('}', call->out);
    admin_end_row(call);
    return true;
}

void live_rebalances(struct admin_call *call)
{
    call->own = ARENA_NEW(&call->arena, uint64_t);
    admin_rows(call, live_rebalances_row, admin_done);
}

/* Records in 1,000 seconds, because jsontree keeps no fractions. */
static void live_rate(struct admin_call *call, const char *before,
                      double per_second)
{
    live_number(call, before,
                per_second < 0 ? -1 : (int64_t)round(per_second * 1000));
}

static bool live_rates_row(struct admin_call *call)
{
    struct lag_rates rates;

    if (!lag_walk_next_rates(call->own, &rates)) {
        return false;
    }
    if (rates.replica != NULL) {
        live_text(call, "{\"group_id\":", rates.group_id);
        live_text(call, ",\"topic\":", rates.topic);
        live_number(call, ",\"partition\":", rates.partition);
        live_rate(call, ",\"produced\":", rates.produced);
        live_rate(call, ",\"consumed\":", rates.consumed);
        live_number(call, ",\"position\":", rates.position);
        fputc('}', call->out);
        admin_end_row(call);
    }
    return true;
}

static void live_rates_end(struct admin_call *call)
{
    lag_walk_end(call->own);
    admin_done(call);
}

void live_rates(struct admin_call *call)
{
    struct lag_walk *walk = ARENA_NEW(&call->arena, struct lag_walk);

    walk->controller = call->options->controller;
    walk->replicas = call->options->replicas;
    lag_walk_begin(walk, admin_text(call, "group"), &call->arena);
    call->own = walk;
    admin_rows(call, live_rates_row, live_rates_end);
}
