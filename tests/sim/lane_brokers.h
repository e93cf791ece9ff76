/* lane_brokers.h - homes that take parts and answer probes, and elections. */
#ifndef SIM_LANE_BROKERS_H
#define SIM_LANE_BROKERS_H

#include "sim/lane_shell.h"

/* ---- homes ---- */

static void home_append(int home, struct sending *sending)
{
    struct part_log *log = &w.logs[home];
    struct waiter to = sending->to;
    const struct batch_header *header = &sending->entry.header;
    bool is_duplicate = false;
    int64_t base = 0;
    enum err err =
        producer_state_check(&log->state, header, &is_duplicate, &base);

    say("home %d gets a part of %s%s, epoch %d sequence %d: %s", home,
        text_of(sending->entry.batch),
        is_heard(&to) && !to.leader->is_deposed ? "" : " from an old leader",
        header->producer_epoch, header->base_sequence,
        is_duplicate ? "duplicate" : err_name(err));
    if (err != ERR_NONE) {
        /* Not modelled: this copy has forgotten the id, and a stale tail with
         * the same part returns. The renumbered part would be a second copy. */
        if (producer_state_find(&log->state, header->producer_id) == NULL) {
            log->stale.count = 0;
        }
        report_waiter(home, &to, LANE_PART_REFUSED);
        return;
    }
    to.offset = is_duplicate
                    ? (base + header->last_offset_delta) / BATCH_RECORDS
                    : log->end;
    if (!is_duplicate) {
        /* The new leader may have asked for this part, and missed it. */
        sending->entry.batch->may_be_unknown |=
            !is_heard(&to) || to.leader->is_deposed;
        sending->entry.at_ms = w.now_ms;
        log_put(home, sending->entry);
    }
    if (chance(70)) {
        report_waiter(home, &to, LANE_PART_WRITTEN);
    }
    if (to.offset < log->committed) {
        report_waiter(home, &to, LANE_PART_STORED);
    } else {
        wait_for_commit(home, to);
    }
}

/* Before the feature level, a lane presumes that unknown parts are stored. The
 * batches that the client has not confirmed yet may then be lost, or be stored
 * behind later ones. */
static void excuse_unasked(int64_t lane_id)
{
    for (int i = lane_id_partition(lane_id); i < STREAMS; i += LANES) {
        struct stream *stream = &w.streams[i];

        for (int k = 0; k < stream->made; k++) {
            struct batch *batch = &stream->batches[k];

            if (batch->numbers.id == lane_id_client(lane_id)) {
                batch->may_be_lost |= k >= stream->open;
                batch->may_be_unknown |= k >= stream->open;
                batch->is_unasked = true;
            }
        }
    }
}

static struct lane_probe home_probe(int home, int64_t producer_id)
{
    const struct part_log *log = &w.logs[home];
    const struct producer_entry *entry =
        producer_state_find(&log->state, producer_id);
    struct lane_probe probe = {.result = LANE_PROBE_ANSWERED,
                               .epoch = -1,
                               .since_ms = w.now_ms - EXPIRATION_MS / 2};

    if (w.bug == BUG_PRESUME) {
        probe.result = LANE_PROBE_UNSUPPORTED;
    } else if (w.steps < w.upgrade_step) {
        probe.result = LANE_PROBE_UNSUPPORTED;
        excuse_unasked(producer_id);
    } else if (entry != NULL && entry->count > 0) {
        const struct producer_batch *last = &entry->batches[entry->count - 1];

        probe.epoch = entry->epoch;
        probe.last_sequence = last->last_sequence;
        if (last->last_offset / BATCH_RECORDS >= log->committed) {
            probe.result = LANE_PROBE_BUSY;
        }
    }
    return probe;
}

static void report_probe(int home, const struct sending *sending,
                         struct lane_probe probe)
{
    int64_t id = sending->entry.header.producer_id;

    say("home %d answers lane %d about id %lld: result %d, epoch %d sequence "
        "%d",
        home, lane_id_partition(id), (long long)lane_id_client(id),
        (int)probe.result, probe.epoch, probe.last_sequence);
    if (is_heard(&sending->to)) {
        report(sending->to.leader, home,
               (struct event){.kind = PROBED,
                              .home = home,
                              .producer_id = id,
                              .probe = probe});
    }
}

static void home_turn_away(int home, const struct sending *sending)
{
    bool is_deleted = w.logs[home].is_deleted;

    if (sending->entry.batch == NULL) {
        report_probe(home, sending,
                     (struct lane_probe){.result = is_deleted
                                                       ? LANE_PROBE_DELETED
                                                       : LANE_PROBE_BUSY});
    } else {
        report_waiter(home, &sending->to,
                      is_deleted ? LANE_PART_DELETED : LANE_PART_BUSY);
    }
}

/* Passes the oldest message of a leader to a home. An old leader reaches every
 * home but its own partition. */
static void home_step(struct leader *leader, int home)
{
    struct channel *channel = &leader->channels[home];
    struct sending *sending = &channel->list[channel->first];
    const struct part_log *log = &w.logs[home];

    if (channel->first == channel->count ||
        (w.bug == BUG_JOURNAL && !leader->is_deposed &&
         sending->after > w.partitions[leader->partition].journal.committed)) {
        return;
    }
    channel->first++;
    if (leader->is_deposed &&
        (home == leader->partition || w.bug == BUG_JOURNAL)) {
        return;
    }
    if (log->is_deleted || log->is_full) {
        home_turn_away(home, sending);
    } else if (sending->entry.batch == NULL) {
        report_probe(home, sending,
                     home_probe(home, sending->entry.header.producer_id));
    } else {
        home_append(home, sending);
    }
}

static void home_retry(struct leader *leader, int home)
{
    struct lane_effects effects = {0};

    leader->is_busy[home] = false;
    lane_home_ready(leader->lane, home_of(home), &effects);
    carry_out(leader, &effects);
}

/* Messages name the home's leader epoch, so its new leader takes none of those
 * that are on their way. */
static void home_elect(int home, bool takes_stale)
{
    struct part_log *log = &w.logs[home];

    log_elect(home, takes_stale);
    for (int i = 0; i < log->waiters_count; i++) {
        if (log->waiters[i].index >= 0) {
            report_waiter(home, &log->waiters[i], LANE_PART_BUSY);
        }
    }
    log->waiters_count = 0;
    for (int i = 0; i < 2 * LANES; i++) {
        struct channel *channel =
            &w.partitions[i / 2].leaders[i % 2].channels[home];

        for (; channel->first < channel->count; channel->first++) {
            home_turn_away(home, &channel->list[channel->first]);
        }
    }
}

/* ---- leaders ---- */

/* A lane begins when its log and its journal are committed, and no in-sync
 * follower has a stale tail of either. */
static bool may_begin(const struct leader *leader)
{
    const struct part_log *log = &w.logs[leader->partition];
    const struct journal *journal = &w.partitions[leader->partition].journal;

    return log->committed >= leader->log_end &&
           journal->committed == journal->end &&
           (w.bug == BUG_TAIL || log->stale.count + journal->stale.count == 0);
}

static bool home_takes_writes(const void *arg, struct receipt_home home)
{
    (void)arg;
    return !w.logs[home_index(home)].is_known_full;
}

static void leader_begin(struct leader *leader)
{
    const struct producer_state *state = &w.logs[leader->partition].state;
    const struct journal *journal = &w.partitions[leader->partition].journal;
    const struct producer_entry *entry = NULL;
    struct lane_options options = LANE_OPTIONS;
    struct why why;

    say("lane %d begins", leader->partition);
    options.partition = leader->partition;
    options.expiration_ms = EXPIRATION_MS;
    options.saves_runs = true;
    options.memory = &w.memory;
    options.entries_free = 0;
    options.homes.takes_writes = home_takes_writes;
    options.note_bytes = 1 + (uint32_t)below(400);
    options.journal_bytes = 200 + below(2000);
    leader->lane = lane_open(&options);
    for (int64_t i = journal->start; i < journal->end; i++) {
        if (lane_seed_journal(leader->lane, journal->values[i], &why)) {
            wrong("the journal cannot be read: %s", why.text);
        }
    }
    while ((entry = producer_state_next(state, entry)) != NULL) {
        lane_seed_log(leader->lane, entry);
    }
    lane_seeded(leader->lane, w.now_ms);
    lane_check(leader->lane);
}

/* Frees the lane. The parts that it has sent may still arrive. */
static void leader_end(struct leader *leader)
{
    if (leader->lane == NULL) {
        return;
    }
    lane_close(leader->lane);
    leader->lane = NULL;
    leader->generation++;
    list_each_safe(node, &leader->requests)
    {
        release(container_of(node, struct request, node));
    }
    for (int i = 0; i < QUEUES; i++) {
        leader->queues[i].first = leader->queues[i].count = 0;
    }
    memset(leader->is_busy, 0, sizeof(leader->is_busy));
}

/* An old leader learns of the election. */
static void leader_resign(struct leader *leader)
{
    struct lane_effects effects = {0};

    if (leader->lane == NULL) {
        return;
    }
    say("the old leader of %d resigns", leader->partition);
    lane_abandon(leader->lane, ERR_NOT_LEADER_OR_FOLLOWER, &effects);
    for (uint32_t i = 0; i < effects.count; i++) {
        perform(leader, &effects.list[i]);
    }
    lane_effects_fini(&effects);
    leader_end(leader);
}

static void leader_drop_messages(struct leader *leader)
{
    for (int home = 0; home < HOMES; home++) {
        leader->channels[home].first = leader->channels[home].count = 0;
    }
}

/* A new leader knows only the batches of the client's last epoch. */
static void excuse_earlier_epochs(struct stream *stream)
{
    for (int i = stream->open; i < stream->first_new; i++) {
        stream->batches[i].may_be_unknown = true;
    }
}

/* The old leader works on until it resigns. */
static void elect(int partition)
{
    struct leader *old = leader_of(partition);
    struct leader *leader;
    bool takes_stale = chance(50);

    w.partitions[partition].elections++;
    leader = leader_of(partition);
    leader_resign(leader);
    leader_drop_messages(leader);
    leader->is_deposed = false;
    leader->broker = (int)below(BROKERS);
    say("broker %d leads partition %d", leader->broker, partition);
    old->is_deposed = true;
    if (old->broker == leader->broker || chance(30)) {
        leader_resign(old);
    }
    for (int i = partition; i < STREAMS; i += LANES) {
        w.streams[i].is_disturbed = true;
        excuse_earlier_epochs(&w.streams[i]);
    }
    journal_elect(partition, takes_stale);
    home_elect(partition, takes_stale);
    leader->log_end = w.logs[partition].end;
}

#endif
