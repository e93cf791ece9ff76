/* election_core.c - every event edits some lists, then election_finish() draws
 * the consequences: it completes a move, finds a leader, clears the ELR and
 * raises the epochs. */
#include "metadata/model/election_core.h"

#include "metadata/model/placement_core.h"
#include "metadata/model/topics_core.h"

/* A list of brokers. It is never written to; operations give another one. */
struct ids {
    const int32_t *items;
    int32_t count;
};

#define IDS(p, list) ((struct ids){(p)->list, (p)->list##_count})
#define IDS_ONE(id)  ((struct ids){&(id), 1})
#define IDS_NONE     ((struct ids){0})

/* The replicas of one log that may lead it. */
struct claims {
    struct ids isr;
    struct ids elr; /* in the order in which they left the ISR */
    struct ids damaged;
    struct ids conflicting;
};

/* A partition and its journal during an event. */
struct round {
    const struct election *e;
    int32_t leader;
    struct ids replicas;
    struct ids adding;
    struct ids removing;
    int64_t bytes_per_second;
    struct claims own;
    struct claims journal; /* unused if there is no journal */
    struct topic_awaited awaited;
    bool needs_epoch; /* even if the leader stays */
    bool is_forced;
};

static bool ids_have(struct ids ids, int32_t id)
{
    return broker_ids_have(ids.items, ids.count, id);
}

static bool ids_eq(struct ids a, struct ids b)
{
    return broker_ids_eq(a.items, a.count, b.items, b.count);
}

static bool ids_are_distinct(struct ids ids)
{
    for (int32_t i = 1; i < ids.count; i++) {
        if (broker_ids_have(ids.items, i, ids.items[i])) {
            return false;
        }
    }
    return true;
}

static struct ids ids_select(const struct round *r, struct ids from,
                             struct ids other, bool in_other)
{
    int32_t count = 0;
    int32_t *items;

    for (int32_t i = 0; i < from.count; i++) {
        count += ids_have(other, from.items[i]) == in_other;
    }
    if (count == 0 || count == from.count) {
        return (struct ids){from.items, count};
    }
    items = arena_array(r->e->arena, (size_t)count, sizeof(*items));
    count = 0;
    for (int32_t i = 0; i < from.count; i++) {
        if (ids_have(other, from.items[i]) == in_other) {
            items[count++] = from.items[i];
        }
    }
    return (struct ids){items, count};
}

static struct ids ids_minus(const struct round *r, struct ids a, struct ids b)
{
    return ids_select(r, a, b, false);
}

static struct ids ids_common(const struct round *r, struct ids a, struct ids b)
{
    return ids_select(r, a, b, true);
}

/* Always a copy. */
static struct ids ids_plus(const struct round *r, struct ids a, struct ids b)
{
    struct ids more = ids_minus(r, b, a);
    int32_t count = a.count + more.count;
    int32_t *items = arena_array(r->e->arena, (size_t)count, sizeof(*items));

    for (int32_t i = 0; i < count; i++) {
        items[i] = i < a.count ? a.items[i] : more.items[i - a.count];
    }
    return (struct ids){items, count};
}

static struct ids claims_all(const struct round *r, const struct claims *c)
{
    return ids_plus(r, c->isr, c->elr);
}

/* Members that leave the ISR have all committed records at this moment. */
static void claims_set_isr(const struct round *r, struct claims *c,
                           struct ids isr)
{
    c->elr = ids_minus(r, ids_plus(r, c->elr, c->isr), isr);
    c->isr = isr;
}

static struct round election_begin(const struct election *e)
{
    const struct topic_partition *p = e->partition;
    struct round r = {.e = e,
                      .leader = p->leader,
                      .replicas = IDS(p, replicas),
                      .adding = IDS(p, adding),
                      .removing = IDS(p, removing),
                      .bytes_per_second = p->move_bytes_per_second,
                      .awaited = p->awaited,
                      .own = {IDS(p, isr), IDS(p, elr), IDS(p, damaged),
                              IDS(p, conflicting)}};

    if (e->journal != NULL) {
        r.journal = (struct claims){IDS(e->journal, isr), IDS(e->journal, elr),
                                    IDS(e->journal, damaged),
                                    IDS(e->journal, conflicting)};
    }
    return r;
}

/* Moves the brokers from both ISRs to the ELRs. */
static void election_demote(struct round *r, struct ids ids)
{
    claims_set_isr(r, &r->own, ids_minus(r, r->own.isr, ids));
    claims_set_isr(r, &r->journal, ids_minus(r, r->journal.isr, ids));
}

/* Takes the brokers out of both ISRs and both ELRs. */
static void election_disqualify(struct round *r, struct ids ids)
{
    election_demote(r, ids);
    r->own.elr = ids_minus(r, r->own.elr, ids);
    r->journal.elr = ids_minus(r, r->journal.elr, ids);
}

/* Makes the broker the leader and the only in-sync replica. */
static void election_appoint(struct round *r, int32_t id)
{
    struct ids isr = ids_plus(r, IDS_NONE, IDS_ONE(id));

    claims_set_isr(r, &r->own, isr);
    claims_set_isr(r, &r->journal, isr);
    r->leader = id;
}

static int32_t election_min_insync(const struct round *r, int32_t copies)
{
    const struct broker *leader = brokers_find(r->e->brokers, r->leader);
    int32_t set = r->e->min_insync;

    if (set <= 0 && leader != NULL) {
        set = leader->min_insync;
    }
    return set > 0 ? MIN(set, copies)
                   : placement_default_min_insync((int16_t)copies);
}

/* The leader comes last: it has the most records, so the ELR prefers it. */
static void election_demote_absent(struct round *r)
{
    const struct broker *leader = brokers_find(r->e->brokers, r->leader);

    for (int32_t i = 0; i < r->replicas.count; i++) {
        int32_t id = r->replicas.items[i];

        if (id != r->leader && !brokers_is_live(r->e->brokers, id)) {
            election_demote(r, IDS_ONE(id));
        }
    }
    if (leader == NULL || leader->state == BROKER_FENCED ||
        (leader->state == BROKER_STOPPING &&
         !ids_eq(r->own.isr, IDS_ONE(r->leader)))) {
        election_demote(r, IDS_ONE(r->leader));
    }
}

/* The brokers among ids whose log and journal have no known damage. */
static struct ids election_whole(const struct round *r, struct ids ids)
{
    return ids_minus(r, ids_minus(r, ids, r->own.damaged), r->journal.damaged);
}

/* The in-sync replicas that may lead. Damage counts before a disk's fault. */
static struct ids election_fittest(const struct round *r)
{
    struct ids whole = election_whole(r, r->own.isr);
    struct ids able = whole.count > 0 ? whole : r->own.isr;
    struct ids healthy = able;

    for (int32_t i = 0; i < able.count; i++) {
        if (brokers_has_stepped_back(r->e->brokers, able.items[i])) {
            healthy = ids_minus(r, healthy, IDS_ONE(able.items[i]));
        }
    }
    return healthy.count > 0 ? healthy : able;
}

static void election_find_leader(struct round *r)
{
    struct ids best = election_fittest(r);

    if (ids_have(best, r->leader)) {
        return;
    }
    for (int32_t i = 0; i < r->replicas.count; i++) {
        if (ids_have(best, r->replicas.items[i])) {
            r->leader = r->replicas.items[i];
            return;
        }
    }
    for (int32_t i = r->own.elr.count - 1; i >= 0; i--) {
        if (brokers_is_live(r->e->brokers, r->own.elr.items[i])) {
            election_appoint(r, r->own.elr.items[i]);
            return;
        }
    }
    election_demote(r, r->replicas);
    r->leader = -1;
}

/* The brokers delete their logs. In a new epoch the leader forgets how far they
 * were, in case they are added again. */
static void election_drop_replicas(struct round *r, struct ids ids)
{
    election_disqualify(r, ids);
    r->replicas = ids_minus(r, r->replicas, ids);
    r->adding = ids_minus(r, r->adding, ids);
    r->removing = ids_minus(r, r->removing, ids);
    r->own.damaged = ids_minus(r, r->own.damaged, ids);
    r->journal.damaged = ids_minus(r, r->journal.damaged, ids);
    r->needs_epoch = r->needs_epoch || ids.count > 0;
}

/* Whether a replica that the move drops may have the only good copy of some
 * records: a remaining replica is damaged, and no whole one is in sync. */
static bool election_awaits_repair(const struct round *r)
{
    struct ids target = ids_minus(r, r->replicas, r->removing);
    struct ids whole = election_whole(r, target);

    return whole.count < target.count &&
           ids_common(r, whole, r->own.isr).count == 0;
}

/* The replicas that must be in sync before a move ends. A move to fewer
 * replicas waits for all, or it would delete a good copy while one is down. */
static struct ids election_awaited(const struct round *r, struct ids target)
{
    return r->e->shrink_waits && r->removing.count > r->adding.count
               ? target
               : ids_common(r, r->adding, target);
}

static void election_advance_move(struct round *r)
{
    struct ids target = ids_minus(r, r->replicas, r->removing);
    struct ids abandoned = ids_common(r, r->adding, r->removing);
    struct ids awaited = election_awaited(r, target);
    int32_t in_sync = ids_common(r, r->own.isr, target).count;
    int32_t needed =
        MIN(election_min_insync(r, target.count), claims_all(r, &r->own).count);

    /* A replica in conflict may have the only copy of its history. */
    if (ids_common(r, r->removing,
                   ids_plus(r, r->own.conflicting, r->journal.conflicting))
            .count > 0) {
        return;
    }
    election_drop_replicas(r, ids_minus(r, abandoned, claims_all(r, &r->own)));
    if (in_sync >= MAX(needed, 1) &&
        ids_minus(r, awaited, r->own.isr).count == 0) {
        election_drop_replicas(r, r->removing);
        r->adding = IDS_NONE;
        election_find_leader(r);
    }
}

/* Whether a move keeps the replica, and waits for no healthy one. */
static bool election_move_awaits(const struct brokers *brokers,
                                 const struct topic_partition *p, int32_t id)
{
    for (int32_t i = 0; i < p->adding_count; i++) {
        if (!ids_have(IDS(p, isr), p->adding[i]) &&
            !brokers_has_stepped_back(brokers, p->adding[i])) {
            return false;
        }
    }
    return topic_partition_is_moving(p) && !ids_have(IDS(p, removing), id);
}

bool election_spares(const struct brokers *brokers,
                     const struct topic_partition *p,
                     const struct topic_partition *journal, int32_t id)
{
    int32_t healthy = 0;

    if (!brokers_has_stepped_back(brokers, id)) {
        return false;
    }
    for (int32_t i = 0; i < p->isr_count; i++) {
        healthy +=
            !brokers_has_stepped_back(brokers, p->isr[i]) &&
            !ids_have(IDS(p, damaged), p->isr[i]) &&
            (journal == NULL || !ids_have(IDS(journal, damaged), p->isr[i]));
    }
    return healthy >= MAX(p->min_insync, 1) &&
           !election_move_awaits(brokers, p, id);
}

static void election_demote_spared(struct round *r)
{
    struct topic_partition now = {.isr = r->own.isr.items,
                                  .isr_count = r->own.isr.count,
                                  .damaged = r->own.damaged.items,
                                  .damaged_count = r->own.damaged.count,
                                  .adding = r->adding.items,
                                  .adding_count = r->adding.count,
                                  .removing = r->removing.items,
                                  .removing_count = r->removing.count,
                                  .min_insync = election_min_insync(
                                      r, r->replicas.count - r->adding.count)};
    struct topic_partition journal = {.damaged = r->journal.damaged.items,
                                      .damaged_count =
                                          r->journal.damaged.count};

    for (int32_t i = 0; i < r->replicas.count; i++) {
        if (election_spares(r->e->brokers, &now, &journal,
                            r->replicas.items[i])) {
            election_demote(r, IDS_ONE(r->replicas.items[i]));
            election_find_leader(r);
        }
    }
}

static int32_t election_next_epoch(int32_t epoch)
{
    return epoch == INT32_MAX ? epoch : epoch + 1;
}

/* Returns whether the list changed. */
static bool election_store_ids(const int32_t **items, int32_t *count,
                               struct ids ids)
{
    bool differs = !ids_eq((struct ids){*items, *count}, ids);

    *items = ids.items;
    *count = ids.count;
    return differs;
}

/* The start must be agreed anew when a second replica comes, and when an
 * operator chooses a history other than the one that it was agreed for. That of
 * a tiered partition stays, because its leader's own start is only local. */
static struct topic_start election_start(const struct round *r,
                                         const struct topic_partition *p)
{
    bool will_tier = r->e->is_tiered && p == r->e->partition;

    if (p->tier != NULL) {
        return p->start;
    }
    if (!r->e->shares_start || (r->replicas.count == 1 && !will_tier)) {
        return (struct topic_start){0};
    }
    return p->start.is_shared &&
                   !(r->is_forced && ids_have(IDS(p, conflicting), r->leader))
               ? p->start
               : (struct topic_start){.is_shared = true,
                                      .offset = TOPIC_START_PENDING};
}

static void election_store(const struct round *r, const struct claims *claims,
                           int32_t min_insync, struct topic_partition *p)
{
    bool is_moving = r->adding.count > 0 || r->removing.count > 0;
    int64_t limit = is_moving ? r->bytes_per_second : 0;
    bool changed = r->needs_epoch || p->leader != r->leader;

    if (changed) {
        p->leader_epoch = election_next_epoch(p->leader_epoch);
    }
    p->start = election_start(r, p);
    changed |= p->min_insync != min_insync || p->move_bytes_per_second != limit;
    changed |=
        election_store_ids(&p->replicas, &p->replicas_count, r->replicas);
    changed |= election_store_ids(&p->isr, &p->isr_count, claims->isr);
    changed |= election_store_ids(&p->elr, &p->elr_count, claims->elr);
    changed |= election_store_ids(&p->adding, &p->adding_count, r->adding);
    changed |=
        election_store_ids(&p->removing, &p->removing_count, r->removing);
    changed |=
        election_store_ids(&p->damaged, &p->damaged_count, claims->damaged);
    changed |= election_store_ids(&p->conflicting, &p->conflicting_count,
                                  claims->conflicting);
    if (r->is_forced && r->e->notes_forced) {
        p->forced_epoch = p->leader_epoch;
    }
    p->leader = r->leader;
    p->min_insync = min_insync;
    p->move_bytes_per_second = limit;
    if (changed) {
        p->partition_epoch = election_next_epoch(p->partition_epoch);
    }
}

/* The journal can have enough in-sync replicas while its partition has not. If
 * it went on committing, the partition's ELR would lack receipts, and the loss
 * of the leader's disk would leave no replica that can lead both. */
static int32_t election_journal_min_insync(const struct round *r,
                                           int32_t min_insync)
{
    return r->e->journal_waits &&
                   ids_common(r, r->own.elr, r->journal.elr).count > 0
               ? MAX(min_insync, r->journal.isr.count + 1)
               : min_insync;
}

static void election_finish(struct round *r)
{
    int32_t min_insync;

    election_demote_absent(r);
    election_find_leader(r);
    r->own.conflicting = ids_minus(r, r->own.conflicting, r->own.isr);
    r->journal.conflicting =
        ids_minus(r, r->journal.conflicting, r->journal.isr);
    if ((r->adding.count > 0 || r->removing.count > 0) &&
        !election_awaits_repair(r)) {
        election_advance_move(r);
    }
    election_demote_spared(r);
    min_insync = election_min_insync(r, r->replicas.count - r->adding.count);
    if (r->own.isr.count >= min_insync) {
        r->own.elr = IDS_NONE;
    }
    if (r->e->journal != NULL) {
        int32_t needed = election_journal_min_insync(r, min_insync);

        if (r->journal.isr.count >= needed) {
            r->journal.elr = IDS_NONE;
        }
        r->own.elr = ids_common(r, r->own.elr, claims_all(r, &r->journal));
        election_store(r, &r->journal, needed, r->e->journal);
    }
    election_store(r, &r->own, min_insync, r->e->partition);
    /* It changes only together with the leader, its epoch or the ELR. */
    r->e->partition->awaited =
        r->leader < 0 ? r->awaited : (struct topic_awaited){0};
}

void election_settle(const struct election *e)
{
    struct round r = election_begin(e);

    election_finish(&r);
}

void election_renew(const struct election *e)
{
    struct round r = election_begin(e);

    r.needs_epoch = true;
    election_finish(&r);
}

void election_restart(const struct election *e, int32_t broker_id,
                      enum election_loss loss)
{
    struct round r = election_begin(e);
    struct ids broker = IDS_ONE(broker_id);

    if (ids_eq(r.replicas, broker)) {
        /* From level 9 on, readers can tell new records from a lost tail. */
        r.needs_epoch = loss == ELECTION_LOST_ALL ||
                        (loss == ELECTION_LOST_TAIL && e->shares_start);
    } else if (ids_have(r.replicas, broker_id)) {
        /* Followers may have copied records that it had not flushed. */
        r.needs_epoch = r.leader == broker_id;
        if (loss == ELECTION_LOST_ALL ||
            (loss == ELECTION_LOST_TAIL &&
             !ids_eq(claims_all(&r, &r.own), broker))) {
            election_disqualify(&r, broker);
        } else if (loss != ELECTION_LOST_NOTHING) {
            election_demote(&r, broker);
        }
    }
    election_finish(&r);
}

void election_lose_disk(const struct election *e, struct topic_awaited lost)
{
    struct round r = election_begin(e);
    struct ids broker = IDS_ONE(lost.broker_id);

    if (!ids_eq(claims_all(&r, &r.own), broker) ||
        (lost.kind == TOPIC_AWAITS_COPIES && r.replicas.count == 1)) {
        election_restart(e, lost.broker_id, ELECTION_LOST_ALL);
        return;
    }
    r.awaited = lost;
    election_disqualify(&r, broker);
    election_finish(&r);
}

bool election_return_disk(const struct election *e, int32_t broker_id,
                          int64_t disk_id, bool has_log)
{
    struct round r = election_begin(e);

    if (r.awaited.kind != TOPIC_AWAITS_DISK ||
        r.awaited.broker_id != broker_id || r.awaited.disk_id != disk_id ||
        !ids_have(r.replicas, broker_id)) {
        return false;
    }
    if (has_log) {
        election_appoint(&r, broker_id);
    } else {
        r.awaited = (struct topic_awaited){0};
        r.needs_epoch = true;
    }
    election_finish(&r);
    return true;
}

static bool election_may_join(const struct round *r,
                              const struct topic_partition *of,
                              const struct command_alter_isr_member *member)
{
    const struct broker *broker =
        brokers_find(r->e->brokers, member->broker_id);

    return broker != NULL && broker->state == BROKER_LIVE &&
           (member->broker_epoch == -1 ||
            member->broker_epoch == broker->epoch) &&
           (r->e->journal == NULL || of == r->e->journal ||
            ids_have(r->journal.isr, broker->id));
}

static enum err
election_read_isr(const struct round *r, const struct topic_partition *of,
                  const struct command_alter_isr_partition *request,
                  struct ids *isr)
{
    int32_t *items;

    if (request->isr_count < 1 || request->isr_count > r->replicas.count) {
        return ERR_INVALID_REQUEST;
    }
    items =
        arena_array(r->e->arena, (size_t)request->isr_count, sizeof(*items));
    for (int32_t i = 0; i < request->isr_count; i++) {
        items[i] = request->isr[i].broker_id;
        if (!ids_have(r->replicas, items[i])) {
            return ERR_INVALID_REQUEST;
        }
        if (!ids_have(IDS(of, isr), items[i]) &&
            !election_may_join(r, of, &request->isr[i])) {
            return ERR_INELIGIBLE_REPLICA;
        }
    }
    *isr = (struct ids){items, request->isr_count};
    return ids_are_distinct(*isr) ? ERR_NONE : ERR_INVALID_REQUEST;
}

/* Without another eligible replica, the follower has the best known copy. */
static void election_depose(struct round *r, int32_t follower_id)
{
    election_disqualify(r, IDS_ONE(r->leader));
    if (claims_all(r, &r->own).count == 0) {
        r->own.elr = ids_plus(r, IDS_NONE, IDS_ONE(follower_id));
        r->journal.elr = ids_plus(r, r->journal.elr, r->own.elr);
    }
}

/* With a journal, only an eligible replica is sure to have both logs. */
static void election_prefer_longer(struct round *r,
                                   const struct broker *follower)
{
    struct ids able =
        r->e->journal != NULL ? claims_all(r, &r->own) : r->replicas;

    if (follower->state == BROKER_LIVE && ids_have(able, follower->id)) {
        election_appoint(r, follower->id);
    }
}

static enum err
election_take_conflict(struct round *r, struct topic_partition *of,
                       const struct command_alter_isr_partition *request)
{
    const struct broker *follower =
        brokers_find(r->e->brokers, request->follower_id);
    struct claims *claims = of == r->e->journal ? &r->journal : &r->own;

    /* It is never refused: the leader waits for the next partition epoch. */
    if (request->conflict == CONFLICT_SHORTER) {
        if (follower != NULL && follower->epoch == request->follower_epoch) {
            election_prefer_longer(r, follower);
        }
        return ERR_NONE;
    }
    if (follower == NULL || follower->epoch != request->follower_epoch ||
        follower->id == r->leader || !ids_have(r->replicas, follower->id) ||
        request->to <= 0) {
        return ERR_INELIGIBLE_REPLICA;
    }
    if (request->conflict == CONFLICT_STALE) {
        election_depose(r, follower->id);
        return ERR_NONE;
    }
    if (claims->conflicting.count == 0) {
        of->conflict_from = request->from;
        of->conflict_to = request->to;
    }
    of->conflict_from = MIN(of->conflict_from, request->from);
    of->conflict_to = MAX(of->conflict_to, request->to);
    claims->conflicting =
        ids_plus(r, claims->conflicting, IDS_ONE(follower->id));
    election_disqualify(r, IDS_ONE(follower->id));
    return ERR_NONE;
}

static enum err
election_take_isr(struct round *r, const struct topic_partition *of,
                  const struct command_alter_isr_partition *request)
{
    struct ids isr = IDS_NONE;
    enum err err = election_read_isr(r, of, request, &isr);

    if (err != ERR_NONE) {
        return err;
    }
    if (of == r->e->journal) {
        claims_set_isr(r, &r->journal, isr);
        isr = ids_common(r, r->own.isr, isr);
    }
    if (isr.count == 0) {
        return ERR_INELIGIBLE_REPLICA;
    }
    claims_set_isr(r, &r->own, isr);
    return ERR_NONE;
}

enum err election_alter_isr(const struct election *e,
                            struct topic_partition *of, int32_t leader_id,
                            const struct command_alter_isr_partition *request)
{
    struct round r = election_begin(e);
    enum err err;

    if (request->leader_epoch != of->leader_epoch) {
        return ERR_FENCED_LEADER_EPOCH;
    }
    if (leader_id != of->leader) {
        return ERR_INVALID_REQUEST;
    }
    if (request->partition_epoch != of->partition_epoch) {
        return ERR_INVALID_UPDATE_VERSION;
    }
    err = request->conflict != CONFLICT_NONE
              ? election_take_conflict(&r, of, request)
              : election_take_isr(&r, of, request);
    if (err != ERR_NONE) {
        return err;
    }
    election_finish(&r);
    of->partition_epoch = election_next_epoch(request->partition_epoch);
    return ERR_NONE;
}

void election_mark_damage(const struct election *e,
                          const struct topic_partition *of, int32_t broker_id,
                          bool is_damaged)
{
    struct round r = election_begin(e);
    struct claims *claims = of == e->journal ? &r.journal : &r.own;
    struct ids broker = ids_common(&r, IDS_ONE(broker_id), r.replicas);

    claims->damaged = is_damaged ? ids_plus(&r, claims->damaged, broker)
                                 : ids_minus(&r, claims->damaged, broker);
    election_finish(&r);
}

enum err election_raise_start(struct topic_partition *of, int32_t leader_epoch,
                              int64_t offset)
{
    if (leader_epoch != of->leader_epoch || !of->start.is_shared) {
        return ERR_FENCED_LEADER_EPOCH;
    }
    of->start.offset = MAX(of->start.offset, offset);
    return ERR_NONE;
}

enum err election_force(const struct election *e, int32_t broker_id)
{
    struct round r = election_begin(e);

    if (!ids_have(r.replicas, broker_id) ||
        !brokers_is_live(e->brokers, broker_id)) {
        return ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    election_disqualify(&r, r.replicas);
    election_appoint(&r, broker_id);
    r.own.conflicting = r.journal.conflicting = IDS_NONE;
    r.needs_epoch = r.is_forced = true;
    election_finish(&r);
    return ERR_NONE;
}

enum err election_elect(const struct election *e, int32_t broker_id,
                        bool is_unclean)
{
    struct round r = election_begin(e);
    int32_t id = broker_id == -1 ? r.replicas.items[0] : broker_id;

    if (is_unclean ? r.leader != -1 : r.leader == id) {
        return ERR_ELECTION_NOT_NEEDED;
    }
    if (is_unclean && ids_have(r.replicas, broker_id) &&
        brokers_is_live(e->brokers, broker_id)) {
        return election_force(e, broker_id);
    }
    if (!ids_have(election_whole(&r, election_fittest(&r)), id)) {
        return broker_id == -1 && !is_unclean
                   ? ERR_PREFERRED_LEADER_NOT_AVAILABLE
                   : ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    r.leader = id;
    election_finish(&r);
    return ERR_NONE;
}

static bool election_may_move(const struct round *r, struct ids target)
{
    if (target.count > TOPIC_REPLICAS_MAX) {
        return false;
    }
    for (int32_t i = 0; i < target.count; i++) {
        if (!ids_have(r->replicas, target.items[i]) &&
            !brokers_is_staying(r->e->brokers, target.items[i])) {
            return false;
        }
    }
    return ids_are_distinct(target);
}

enum err election_reassign(const struct election *e, const int32_t *target,
                           int32_t count, int64_t bytes_per_second)
{
    struct round r = election_begin(e);
    struct ids original = ids_minus(&r, r.replicas, r.adding);
    struct ids wanted = count > 0 ? (struct ids){target, count} : original;

    if (count <= 0 && !topic_partition_is_moving(e->partition)) {
        return ERR_NO_REASSIGNMENT_IN_PROGRESS;
    }
    if (!election_may_move(&r, wanted)) {
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    r.replicas = ids_plus(&r, wanted, r.replicas);
    r.adding = ids_minus(&r, r.replicas, original);
    r.removing = ids_minus(&r, r.replicas, wanted);
    r.bytes_per_second = MAX(bytes_per_second, (int64_t)0);
    election_finish(&r);
    return ERR_NONE;
}
