/* liveness_core.c - see liveness_core.h. */
#include "cluster/controller/liveness_core.h"

void liveness_core_init(struct liveness_core *core, int64_t now_ms)
{
    *core = (struct liveness_core){.tick_ms = now_ms, .touch_ms = now_ms};
}

void liveness_core_touch(struct liveness_core *core, int64_t at_ms,
                         int64_t now_ms)
{
    core->touch_ms = MAX(core->touch_ms, at_ms);
    core->is_cut_off = now_ms - core->touch_ms >= LIVENESS_SILENT_MS;
}

void liveness_core_tick(struct liveness_core *core, uint64_t applied,
                        uint64_t wanted, bool is_term_overdue, int64_t now_ms)
{
    bool was_paused = now_ms - core->tick_ms >= LIVENESS_PAUSE_MS;

    core->tick_ms = now_ms;
    liveness_core_touch(core, core->touch_ms, now_ms);
    if (was_paused) {
        core->paused_until_ms = now_ms + LIVENESS_GRACE_MS;
    }
    if (core->is_cut_off) {
        core->deaf_until_ms = now_ms + LIVENESS_GRACE_MS;
    }
    /* wanted falls when a new controller drops uncommitted entries. */
    if (applied >= MIN(core->goal, wanted) && !is_term_overdue) {
        core->goal = wanted;
        core->goal_ms = now_ms;
        core->is_stuck = false;
    } else if (was_paused || (core->is_cut_off && !is_term_overdue)) {
        core->goal_ms = now_ms; /* the disk is not to blame for this time */
    } else if (now_ms - core->goal_ms >= LIVENESS_STUCK_MS) {
        core->is_stuck = true;
    }
}

int64_t liveness_core_majority_ms(const int64_t *silent_ms, uint32_t voters)
{
    int64_t shortest = INT64_MAX;

    for (uint32_t i = 0; i < voters; i++) {
        uint32_t heard = 0;

        for (uint32_t j = 0; j < voters; j++) {
            heard += silent_ms[j] <= silent_ms[i];
        }
        if (heard > voters / 2) {
            shortest = MIN(shortest, silent_ms[i]);
        }
    }
    return shortest;
}

void liveness_core_register(struct liveness_peer *peer, int64_t epoch,
                            int64_t now_ms)
{
    if (epoch != peer->epoch) {
        *peer = (struct liveness_peer){
            .epoch = epoch, .since_ms = now_ms, .heard_ms = -1};
    }
}

void liveness_core_hear(struct liveness_peer *peer, int64_t sent_ms,
                        bool is_stuck)
{
    peer->heard_ms = MAX(peer->heard_ms, sent_ms);
    peer->is_stuck = is_stuck;
}

void liveness_core_link(struct liveness_peer *peer, bool is_closed)
{
    if (peer->is_closed && !is_closed) {
        /* Another run may answer now: old heartbeats must not unfence it. */
        peer->since_ms = MAX(peer->since_ms, peer->heard_ms);
        peer->heard_ms = -1;
    }
    peer->is_closed = is_closed;
}

enum liveness_verdict liveness_core_judge(const struct liveness_core *core,
                                          const struct liveness_peer *peer,
                                          int64_t now_ms)
{
    int64_t alive_ms = MAX(peer->heard_ms, peer->vouched_ms);

    /* Peers close their links to a paused node, so even that proves nothing. */
    if (now_ms - core->tick_ms >= LIVENESS_PAUSE_MS ||
        now_ms < core->paused_until_ms) {
        return LIVENESS_UNSURE;
    }
    if (peer->is_closed) {
        return LIVENESS_CLOSED;
    }
    if (now_ms - MAX(alive_ms, peer->since_ms) >= LIVENESS_SILENT_MS) {
        return now_ms < core->deaf_until_ms ? LIVENESS_UNSURE : LIVENESS_SILENT;
    }
    if (peer->is_stuck) {
        return LIVENESS_STUCK;
    }
    /* The gap to LIVENESS_SILENT_MS keeps a slow link from flapping. */
    return peer->heard_ms >= 0 && now_ms - peer->heard_ms < LIVENESS_GRACE_MS
               ? LIVENESS_ALIVE
               : LIVENESS_UNSURE;
}

/* On average, a tick has one heartbeat for all patient peers together. */
static int32_t liveness_core_skips(int32_t members)
{
    return members <= 3 ? 0 : MIN(members - 3, LIVENESS_SKIPS_MAX);
}

/* The controller's word makes up only for the heartbeats that both ends may
 * have skipped. So a peer that only this node cannot reach becomes silent. */
void liveness_core_vouch(struct liveness_peer *peer, int64_t at_ms,
                         int32_t members)
{
    int64_t skipped_ms =
        (int64_t)liveness_core_skips(members) * LIVENESS_TICK_MS;

    if (peer->heard_ms >= 0) {
        at_ms = MIN(at_ms, peer->heard_ms + 2 * skipped_ms);
        peer->vouched_ms = MAX(peer->vouched_ms, at_ms);
    }
}

bool liveness_core_is_patient(const struct liveness_core *core,
                              const struct liveness_peer *peer, int64_t now_ms)
{
    return !core->is_stuck && peer->heard_ms >= 0 &&
           now_ms - peer->vouched_ms < LIVENESS_PATIENT_MS;
}

bool liveness_core_pace(struct liveness_pace *pace, bool is_patient,
                        int32_t members)
{
    bool skips = is_patient && pace->was_patient && pace->is_peer_patient &&
                 pace->skipped < liveness_core_skips(members);

    pace->skipped = skips ? pace->skipped + 1 : 0;
    pace->was_patient = is_patient;
    return !skips;
}
