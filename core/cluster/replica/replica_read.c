/* replica_read.c - readers on any loop: their waits and their counters.
 *
 * Each loop has a list of waiters of each replica, and a bit in `interest`. A
 * waiter is queued, then the bit set, then the high watermark read again; the
 * owner publishes the high watermark, then takes the bits. Setting and taking
 * change the same word, so one comes first: the owner sees the bit, or the
 * waiter sees what was published. No wake-up is lost. The same holds for the
 * last stable offset and `stable_interest`. */
#include "cluster/replica/replica_private.h"

#include "storage/log/log_tier.h"

/* A follower without a session keeps its readers for this time. Otherwise it
 * would send them to a dead leader, and kafkajs would stay there. */
enum { REPLICA_FAILOVER_MS = 5000 };

/* On the loop that waits: everybody looks again. */
static void replica_wake(struct replica_news *news)
{
    struct list waiters;

    list_init(&waiters);
    list_move(&news->waiters, &waiters);
    while (!list_is_empty(&waiters)) {
        struct replica_waiter *waiter =
            container_of(list_pop(&waiters), struct replica_waiter, node);

        waiter->wake(waiter);
    }
}

void replica_deliver_news(struct mail *mail)
{
    struct replica_news *news = container_of(mail, struct replica_news, mail);

    atomic_store(&news->in_flight, false);
    replica_wake(news);
}

/* with_stable: also the loops that wait for the last stable offset. */
static void replica_tell_loops(struct replica *replica, bool with_stable)
{
    uint32_t interest = atomic_exchange(&replica->interest, 0);

    if (with_stable) {
        interest |= atomic_exchange(&replica->stable_interest, 0);
    }
    for (unsigned i = 0; interest >> i != 0; i++) {
        struct replica_news *news = &replica->news[i];

        if ((interest >> i & 1) != 0 &&
            !atomic_exchange(&news->in_flight, true)) {
            mail_send(loops_at(replica->loops, i), &news->mail);
        }
    }
}

void replica_wake_readers(struct replica *replica)
{
    replica_tell_loops(replica, true);
}

void replica_tell(struct replica *replica)
{
    replica->told_stable = log_stable_end(replica->log);
    replica_tell_loops(replica, true);
}

void replica_tell_progress(struct replica *replica)
{
    if (log_stable_end(replica->log) != replica->told_stable) {
        replica_tell(replica);
    } else {
        replica_tell_loops(replica, false);
    }
}

bool replica_serves(const struct replica *replica)
{
    return replica_leads(replica) || atomic_load(&replica->serves_as_follower);
}

void replica_publish_serving(struct replica *replica)
{
    const struct replica_core *core = &replica->core;
    int64_t now_ms = env_now_ms(replica->env);
    bool serves;

    replica->serves_until_ms =
        core->session.is_accepted
            ? INT64_MAX
            : MIN(replica->serves_until_ms, now_ms + REPLICA_FAILOVER_MS);
    serves = core->role == REPLICA_FOLLOWER && core->is_in_sync &&
             !replica->awaits_repair && now_ms < replica->serves_until_ms &&
             atomic_load(&replica->open);
    if (serves != atomic_load(&replica->serves_as_follower)) {
        atomic_store(&replica->serves_as_follower, serves);
        replica_tell(replica);
    }
}

bool replica_has_readers(const struct replica *replica)
{
    for (unsigned i = 0; i < replica->loops_count; i++) {
        int64_t read_at_ms = atomic_load(&replica->news[i].read_at_ms);

        if (read_at_ms > 0 && env_wall_ms(replica->env) - read_at_ms < 1000) {
            return true;
        }
    }
    return atomic_load(&replica->interest) != 0 ||
           atomic_load(&replica->stable_interest) != 0;
}

static void replica_queue_waiter(struct replica *replica,
                                 struct replica_waiter *waiter,
                                 _Atomic uint32_t *interest)
{
    unsigned index = loop_index(loop_current());

    waiter->replica = replica;
    list_push(&replica->news[index].waiters, &waiter->node);
    atomic_fetch_or(interest, 1u << index);
}

bool replica_wait(struct replica *replica, struct replica_waiter *waiter,
                  int64_t at_least)
{
    replica_queue_waiter(replica, waiter, &replica->interest);
    if (log_visible_end(replica->log) >= at_least || !replica_serves(replica)) {
        list_remove(&waiter->node);
        return false;
    }
    return true;
}

bool replica_wait_stable(struct replica *replica, struct replica_waiter *waiter,
                         int64_t at_least)
{
    replica_queue_waiter(replica, waiter, &replica->stable_interest);
    if (log_stable_end(replica->log) >= at_least || !replica_serves(replica)) {
        list_remove(&waiter->node);
        return false;
    }
    return true;
}

bool replica_wait_settled(struct replica *replica,
                          struct replica_waiter *waiter)
{
    replica_queue_waiter(replica, waiter, &replica->interest);
    if (replica_is_settled(replica) || !replica_leads(replica)) {
        list_remove(&waiter->node);
        return false;
    }
    return true;
}

void replica_wait_cancel(struct replica_waiter *waiter)
{
    list_remove(&waiter->node);
}

struct replica_stats replica_stats(const struct replica *replica)
{
    int64_t stable = log_stable_end(replica->log);
    struct replica_stats stats = {
        .log_start = replica_start_offset(replica),
        .local_start = replica_local_start(replica),
        .tiered_end = log_tiered_end(replica->log),
        .tiered_bytes = log_tiered_bytes(replica->log),
        .last_stable_offset = stable,
        .high_watermark = log_visible_end(replica->log),
        .bytes = (int64_t)log_bytes(replica->log),
        .newest_at_ms = log_newest_ms(replica->log),
        .last_read_at_ms = -1,
        .opened_end = replica->opened_end,
        .lowest_read = -1,
        .markers_end = log_markers_end(replica->log)};

    for (unsigned i = 0; i < replica->loops_count; i++) {
        int64_t read_at_ms = atomic_load_explicit(&replica->news[i].read_at_ms,
                                                  memory_order_relaxed);
        int64_t lowest = atomic_load_explicit(&replica->news[i].lowest_read,
                                              memory_order_relaxed) -
                         1;

        if (read_at_ms > stats.last_read_at_ms && read_at_ms > 0) {
            stats.last_read_at_ms = read_at_ms;
        }
        if (lowest >= 0 &&
            (stats.lowest_read < 0 || lowest < stats.lowest_read)) {
            stats.lowest_read = lowest;
        }
    }
    return stats;
}

double replica_rate(const struct replica *replica, int64_t now_ms)
{
    return meter_rate(&replica->rate, now_ms);
}

double replica_rate_within(const struct replica *replica, int64_t now_ms,
                           int64_t span_ms)
{
    return meter_rate_within(&replica->rate, now_ms, span_ms);
}

struct replica_traffic replica_traffic(const struct replica *replica)
{
    struct replica_traffic traffic = {
        .records_in = counter_get(&replica->records_in),
        .bytes_in = counter_get(&replica->bytes_in)};

    for (unsigned i = 0; i < replica->loops_count; i++) {
        traffic.records_out += counter_get(&replica->news[i].records_out);
        traffic.bytes_out += counter_get(&replica->news[i].bytes_out);
    }
    return traffic;
}

void replica_note_fetch(struct replica *replica, int64_t offset,
                        const struct log_range *range)
{
    struct replica_news *here = &replica->news[loop_index(loop_current())];
    int64_t lowest =
        atomic_load_explicit(&here->lowest_read, memory_order_relaxed);

    if (lowest == 0 || offset + 1 < lowest) {
        atomic_store_explicit(&here->lowest_read, offset + 1,
                              memory_order_relaxed);
    }
    counter_add(&here->records_out,
                (uint64_t)MAX(range->end_offset - offset, (int64_t)0));
    counter_add(&here->bytes_out, range->bytes);
    wakeup_signal(replica->traffic);
    atomic_store_explicit(&here->read_at_ms,
                          env_wall_ms(loop_env(loop_current())),
                          memory_order_relaxed);
}
