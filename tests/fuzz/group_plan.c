/* group_plan.c - fuzzes the subscriptions and assignments that the coordinator
 * reads for an assignor.
 *
 * The input: one byte that chooses the protocol, then texts with two bytes of
 * length each: two subscriptions and the leader's assignment. */
#include "base/must.h"
#include "coordinator/group/round_core.h"
#include "plugin/tm/assign_core.h"
#include "wire/reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

enum { SESSION_MS = 10000 };

static void join(struct group *group, const char *id, const char *protocol,
                 struct reader *r, struct group_effects *effects)
{
    const struct group_protocol offer = {str_of(protocol),
                                         reader_str(r, false)};
    const struct group_join asked = {.token = group,
                                     .new_member_id = str_of(id),
                                     .protocol_type = STR_LIT("consumer"),
                                     .protocols = &offer,
                                     .protocols_count = 1,
                                     .session_timeout_ms = SESSION_MS,
                                     .rebalance_timeout_ms = SESSION_MS};

    group_join(group, &asked, effects);
}

/* NULL: the subscriptions are refused. */
static const struct group_plan *plan(struct round *round)
{
    struct seating *seating = &round->seating;

    if (round_read(round, NULL) != ERR_NONE) {
        return NULL;
    }
    for (int32_t t = 0; t < seating->topics_count; t++) {
        seating->topics[t].count = (t + 3) % 4;
    }
    must(seating_lay_out(seating, &round->arena, NULL) == ERR_NONE);
    must(!round_resume(round));
    assign_sticky(seating, 0);
    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];

        must(p->planned >= 0 &&
             seating_subscribes(seating, p->planned, p->topic));
    }
    round_finish(round);
    return &round->plan;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const struct group_limits limits = {
        .session_ms_max = SESSION_MS, .members = 2, .stored_bytes = 1 << 20};
    struct group *group = group_open(STR_LIT("g"), &limits);
    struct group_protocol given = {.name = STR_LIT("a")};
    const struct group_sync sync = {.token = group,
                                    .member_id = given.name,
                                    .generation = 1,
                                    .assignments = &given,
                                    .assignments_count = 1};
    struct group_effects effects = {0};
    struct round round = {0};
    const char *protocol;
    struct reader r;

    reader_init(&r, data, bytes);
    protocol = reader_bool(&r) ? "cooperative-sticky" : "range";
    join(group, "a", protocol, &r, &effects);
    join(group, "b", protocol, &r, &effects);
    given.metadata = reader_str(&r, false);
    group_tick(group, 0, &effects);
    group_expect_plan(group);
    group_sync(group, &sync, &effects);
    round_begin(&round, group, NULL); /* it reads that assignment too */
    group_planned(group, 1, plan(&round), 0, &effects);
    group_saved(group, 1, ERR_NONE, 0, &effects);
    must(group->state == GROUP_STABLE);
    group_check(group);
    group_close(group);
    group_effects_fini(&effects);
    arena_reset(&round.arena);
    return 0;
}
