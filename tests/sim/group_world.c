/* A consumer group whose members join, leave and die, under an assignor that is
 * slow, wrong, forgetful or missing, and never makes the same plan twice.
 *
 * Always: no partition has two readers, no live member loses its session, and
 * the leader's assignment waits only a bounded time. Each generation has the
 * script's plan if that was valid and in time, and otherwise the leader's.
 * After the storm the group comes to rest, and every partition is read. */
#include "group_model.h"

#include "plugin/tm/assign_core.h"
#include <stdlib.h>

enum { STORM_MS = 300000, CALM_MS = 60000 };

static void drop_round(void)
{
    if (w.round != NULL) {
        arena_reset(&w.round->arena);
    }
    w.round = NULL;
    w.plans_at_ms = 0;
}

static void begin_round(void)
{
    struct round *round = ARENA_NEW(&w.arena, struct round);

    w.must_use_plan = false;
    if (!w.is_calm && below(8) == 0) { /* it has no assignor */
        drop_round();
        return;
    }
    round_begin(round, w.group, w.round);
    if (w.round != NULL && w.is_planned) {
        round_inherit(round, w.round);
    }
    drop_round();
    w.round = round;
    w.is_planned = false;
    w.plans_at_ms = w.now_ms + below(w.is_calm || below(3) > 0 ? 500 : 9000);
    group_expect_plan(w.group);
}

/* A careless script names any member and any partition. */
static enum err run_script(struct seating *seating)
{
    bool is_careless = !w.is_calm && below(4) == 0;
    enum err err = ERR_NONE;

    if (below(4) == 0) {
        for (int32_t i = 0; i < seating->partitions_count; i++) {
            seating->partitions[i].weight = 1 << below(10);
        }
        assign_sticky(seating, below(3) / 10.0);
        return ERR_NONE;
    }
    for (int32_t i = 0; !err && i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];
        int32_t member = below(seating->members_count);
        bool slips = is_careless && below(4) == 0;

        if (slips || seating_subscribes(seating, member, p->topic)) {
            err = seating_give(seating, member, seating->topics[p->topic].name,
                               slips ? below(PARTITIONS + 1) : p->id, NULL);
        }
    }
    assign_rest(seating);
    return err;
}

static void note_plan(const struct seating *seating)
{
    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        c->by_script = 0;
        for (int32_t i = 0; i < seating->partitions_count; i++) {
            const struct seating_partition *p = &seating->partitions[i];

            must(p->planned != SEATING_NONE);
            if (str_eq(seating->members[p->planned].id, c->id)) {
                c->by_script |= bit(seating->topics[p->topic].name, p->id);
            }
        }
    }
}

static void finish_round(void)
{
    struct seating *seating = &w.round->seating;

    w.plans_at_ms = 0;
    must(round_read(w.round, NULL) == ERR_NONE);
    for (int32_t t = 0; t < seating->topics_count; t++) {
        seating->topics[t].count = PARTITIONS;
    }
    must(seating_lay_out(seating, &w.round->arena, NULL) == ERR_NONE);
    w.is_planned = round_resume(w.round) || run_script(seating) == ERR_NONE;
    if (w.is_planned) {
        note_plan(seating);
        round_finish(w.round);
    }
    w.must_use_plan = w.is_planned;
    group_planned(w.group, seating->generation,
                  w.is_planned ? &w.round->plan : NULL, w.now_ms, &w.effects);
}

/* The generation that is about to be stored. */
static void check_generation(void)
{
    uint32_t wanted = 0;
    uint32_t given = 0;

    expect(w.group->state == GROUP_COMPLETING, "a void generation is stored");
    expect(w.plans_at_ms == 0 ||
               w.now_ms - w.leader_synced_ms >= GROUP_PLAN_WAIT_MS,
           "the group did not wait for its plan");
    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        uint32_t got;

        if (member_of(c) == NULL || w.failure != NULL) {
            continue;
        }
        got = read_assignment(c, member_of(c)->assignment);
        expect((got & given) == 0, "a partition has two owners");
        expect((got & ~c->wants) == 0, "a member got a foreign topic");
        expect(got == (w.must_use_plan ? c->by_script & ~claimed_by_others(c)
                                       : c->by_leader),
               "the wrong plan is in force");
        wanted |= c->wants;
        given |= got;
    }
    expect((given | claimed_by_others(NULL)) == wanted,
           "a partition has no owner");
    if (w.is_loud) {
        printf("%lld ms: generation %d (%s) follows the %s\n",
               (long long)w.now_ms, w.group->generation,
               group_reason_text(w.group->reason),
               w.must_use_plan ? "script" : "leader");
    }
}

/* Gives the partitions that are being read. */
static uint32_t check_readers(void)
{
    uint32_t read = 0;

    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        expect((read & c->reads) == 0, "a partition has two readers");
        read |= c->reads;
    }
    return read;
}

static void perform(void)
{
    group_check(w.group);
    if (w.effects.saved_wanted) {
        check_generation();
        w.saves_at_ms = w.now_ms + below(200);
        w.saved_generation = w.group->generation;
    }
    if (w.effects.saved_wanted || w.effects.rebalance_begun) {
        w.leader_synced_ms = 0;
    }
    if (w.effects.generation_begun) {
        begin_round();
    }
    for (uint32_t i = 0; i < w.effects.answers_count; i++) {
        client_hear(&w.effects.answers[i]);
        check_readers();
    }
    group_effects_clear(&w.effects);
}

static void step(void)
{
    w.now_ms += STEP_MS;
    w.is_calm = w.now_ms >= STORM_MS;
    group_tick(w.group, w.now_ms, &w.effects);
    perform();
    expect(w.leader_synced_ms == 0 ||
               w.now_ms - w.leader_synced_ms < GROUP_PLAN_WAIT_MS,
           "the group waits for its script");
    if (w.plans_at_ms != 0 && w.plans_at_ms <= w.now_ms) {
        finish_round();
        perform();
    }
    if (w.saves_at_ms != 0 && w.saves_at_ms <= w.now_ms) {
        w.saves_at_ms = 0;
        group_saved(w.group, w.saved_generation,
                    w.is_calm || below(10) > 0 ? ERR_NONE : ERR_NOT_COORDINATOR,
                    w.now_ms, &w.effects);
        perform();
    }
    if (!w.is_calm && w.group->state == GROUP_STABLE && below(200) == 0) {
        group_reassign(w.group, GROUP_REASON_ASSIGNOR_CHANGED, w.now_ms,
                       &w.effects);
        perform();
    }
    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        if (!w.is_calm && below(c->phase == AWAY ? 200 : 500) == 0) {
            client_toggle(c);
            perform();
        } else if (c->acts_at_ms <= w.now_ms) {
            client_act(c);
            perform();
        }
    }
}

static bool run(uint64_t seed, bool is_loud)
{
    int32_t resting = 0;
    uint32_t wanted = 0;

    w = (struct world){.random = seed,
                       .is_loud = is_loud,
                       .is_cooperative = seed % 3 != 0,
                       .limits = {.initial_delay_ms = 100,
                                  .session_ms_max = SESSION_MS,
                                  .members = CLIENTS,
                                  .stored_bytes = 1 << 20}};
    w.group = group_open(STR_LIT("g"), &w.limits);
    while (w.failure == NULL && w.now_ms < STORM_MS + CALM_MS) {
        step();
        if (w.now_ms == STORM_MS + CALM_MS / 2) {
            resting = w.group->generation;
        }
    }
    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        wanted |= c->phase == AWAY ? 0 : c->wants;
    }
    expect(resting == w.group->generation, "the group keeps rebalancing");
    expect(check_readers() == wanted, "a partition is not read in the end");
    group_abandon(w.group, ERR_NOT_COORDINATOR, &w.effects);
    group_effects_fini(&w.effects);
    group_close(w.group);
    drop_round();
    arena_reset(&w.arena);
    return w.failure == NULL;
}

int main(int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t last = argc > 2 ? strtoull(argv[2], NULL, 10) : first;
    int passed = 0;
    int failed = 0;

    for (uint64_t seed = first; seed <= last; seed++) {
        if (run(seed, first == last)) {
            passed++;
        } else {
            printf("seed %llu, at %lld ms: %s\n", (unsigned long long)seed,
                   (long long)w.now_ms, w.failure);
            failed++;
        }
    }
    printf("group_world: %d passed, %d failed\n", passed, failed);
    return failed != 0;
}
