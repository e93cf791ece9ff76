/* queue_model.h - the log, the router and the invariants of queue_world.c. */
#ifndef SIM_QUEUE_MODEL_H
#define SIM_QUEUE_MODEL_H

#include "metadata/model/stored_queue_core.h"
#include "server/queue/queue_core.h"

enum { RECORDS = 240, CLIENTS = 4, LEADERS = 2, UNKNOWN_KEY = 999 };
enum { WALL_MS = 1000000 }; /* at the start */

enum fault {
    LOSE,
    REPLACE,
    CRASH,
    FAIL,
    CONFIGURE,
    TRIM,
    JUMP,
    GARBLE,
    FAULT_COUNT
};

enum bug {
    NO_BUG,
    EARLY_ANSWER,
    EARLY_STORED,
    NO_FENCE,
    NO_REROUTE,
    NO_AT,
    NO_KEY,
    NO_LETTER,
    NO_TIMER,
    SHORT_READ,
    NO_EXCUSE,
    BUG_COUNT
};

/* A record, as one leader should see it. */
struct shadow {
    struct session *holder;
    int64_t lock_end_ms;
    int64_t failed_ms; /* 0: it has no back-off */
    int failures;
    int excused;      /* of those */
    int64_t answer;   /* of its holder */
    bool is_given_up; /* by its holder's last request */
    uint64_t key;
    bool may_die;
    bool may_finish;
    int64_t ticket; /* of its acceptance */
};

struct session {
    struct queue_member *member;
    const char *client_id;
    int64_t taken;
    int64_t answers;
    bool is_closing;
    struct queue_reservation reservation;
    bool has[RECORDS]; /* the client believes that it holds them */
};

struct leader {
    struct queue *queue;
    struct queue_settings settings;
    int plugins;
    int64_t skew_ms;
    int64_t tick_at_ms;
    int64_t number; /* of its last change */
    bool is_writing;
    struct queue_change change;
    struct queue_ranges asked;
    struct queue_ranges dead;
    struct session sessions[CLIENTS];
    struct shadow records[RECORDS];
};

static struct world {
    uint64_t seed;
    uint64_t random;
    long steps;
    bool loud;
    bool is_calm;
    unsigned rates[FAULT_COUNT];
    enum bug bug;
    struct arena arena;
    int64_t now_ms;
    int64_t log_start;
    int64_t log_end;
    struct queue_settings settings;
    int plugins; /* 0: none; otherwise they decide the router's habits */
    struct leader leaders[LEADERS];
    struct leader *current;
    struct stored_queue stored;
    bool is_finished[RECORDS]; /* both mirror `stored` */
    struct queue_range history[RECORDS];
} w;

#include "sim/chance.h"

#define each_offset(o, ranges)                                                 \
    for (int32_t i = 0; i < (ranges).count; i++)                               \
        for (int64_t o = (ranges).items[i].first; o <= (ranges).items[i].last; \
             o++)

static struct queue_time clock_of(const struct leader *l)
{
    return (struct queue_time){w.now_ms, WALL_MS + w.now_ms + l->skew_ms};
}

/* A number below `limit` that is fixed for the seed. */
static int trait(int64_t subject, int salt, int limit)
{
    uint64_t h = w.seed * 1000003 + (uint64_t)(subject + salt * 1009L);

    h *= 0x9e3779b97f4a7c15;
    return (int)((h ^ h >> 29) * 0xbf58476d1ce4e5b9 >> 40) % limit;
}

static bool is_marker(int64_t offset)
{
    return trait(offset, 1, 10) < trait(0, 2, 4);
}

static struct routed route(int plugins, int64_t offset, int failures)
{
    static const char *const targets[] = {"java", "go-*", "go-1", "*"};
    int salt = plugins * 100 + (trait(plugins, 3, 2) ? failures * 10 : 0);
    int luck = trait(offset, salt, 50);
    struct routed item = {.first = offset, .last = offset};

    if (plugins == 0) {
        return item;
    }
    if (luck <= ROUTED_FAILED) {
        item.verdict = (enum routed_verdict)luck;
        item.text = luck == ROUTED_OPEN ? STR_NULL : STR_LIT("a reason");
        return item;
    }
    item.key = (uint64_t)trait(offset, salt + 1, 2 + trait(plugins, 4, 12));
    item.at_ms = luck < 15 ? WALL_MS + offset * 50 + luck * 99L : 0;
    item.text = luck > 35 ? str_of(targets[luck % 4]) : STR_NULL;
    return item;
}

static void expect(bool holds, int64_t offset, const char *otherwise)
{
    if (!holds) {
        wrong("offset %ld %s", offset, otherwise);
    }
}

static void check_ascending(struct queue_ranges ranges, int64_t end)
{
    int64_t before = -1;

    each_offset(o, ranges)
    {
        expect(o > before && o < end, o, "is out of order");
        before = o;
    }
}

static void check_key(const struct leader *l, int64_t offset)
{
    uint64_t key = l->records[offset].key;

    for (int64_t o = 0; l->plugins != 0 && o < w.log_end; o++) {
        const struct shadow *other = &l->records[o];

        expect(key == 0 || other->key != key || other->holder == NULL, offset,
               "shares its key with a held record");
        if (o < offset && !w.is_finished[o] && !is_marker(o)) {
            expect(other->key != UNKNOWN_KEY || o < w.log_start, offset,
                   "passes an unknown key");
            expect(key == 0 || other->key != key, offset,
                   "passes an older record of its key");
        }
    }
}

static void check_delivery(const struct leader *l, const struct session *s,
                           int64_t o, int failures)
{
    const struct shadow *r = &l->records[o];
    struct routed item = route(l->plugins, o, failures);
    int step = MIN(MAX(failures - r->excused, MIN(failures, 1)),
                   l->settings.backoff_count);

    expect(r->holder == NULL, o, "is held twice");
    expect(r->ticket == 0, o, "returns after its acceptance");
    expect(failures == r->failures &&
               failures - r->excused < l->settings.deliveries,
           o, "has a wrong count");
    expect(!is_marker(o) && item.verdict == ROUTED_OPEN, o, "is not a job");
    expect(item.at_ms <= clock_of(l).wall_ms, o, "comes before its time");
    expect(step == 0 || r->failed_ms == 0 ||
               r->failed_ms + l->settings.backoff_ms[step - 1] <= w.now_ms,
           o, "comes during its back-off");
    expect(str_is_null(item.text) || strncmp(item.text.ptr, s->client_id,
                                             strcspn(item.text.ptr, "*")) == 0,
           o, "goes to the wrong member");
    if (l == w.current) {
        expect(w.stored.next >= 0, o, "comes before the start is stored");
        expect(!w.is_finished[o], o, "returns although it is finished");
        expect(w.history[o].deliveries == failures &&
                   w.history[o].excused == r->excused && !w.history[o].death,
               o, "returns before its failure is stored");
    }
    check_key(l, o);
}

/* After a change of this leader. */
static void check_stored(const struct leader *l)
{
    bool is_open[RECORDS] = {0};
    struct queue_range ranges[RECORDS];

    stored_queue_copy(&w.stored, ranges);
    for (int32_t i = 0; i < w.stored.ranges_count; i++) {
        const struct queue_range *range = &ranges[i];

        for (int64_t o = range->first; o <= range->last; o++) {
            expect(!is_marker(o), o, "is a marker, and is stored as open");
            expect(!range->death || l->records[o].may_die, o, "dies unjustly");
            is_open[o] = true;
            w.history[o] = *range;
        }
    }
    for (int64_t o = 0; o < w.log_end; o++) {
        bool is_finished = o < w.stored.next && !is_open[o];

        if (is_finished != w.is_finished[o]) {
            expect(is_finished, o, "is open again");
            expect(is_marker(o) || o < w.log_start || l->records[o].may_finish,
                   o, "is finished without a reason");
            w.is_finished[o] = true;
        }
    }
}

static bool is_taken(const struct leader *l, int64_t offset)
{
    for (int c = 0; c < CLIENTS; c++) {
        each_offset(o, l->sessions[c].reservation.ranges)
        {
            if (o == offset) {
                return true;
            }
        }
    }
    return l->records[offset].holder != NULL;
}

/* The rows agree with the counts, and no record waits without a reason. */
static void check_rows(const struct leader *l)
{
    struct queue_stats stats = queue_stats(l->queue);
    struct queue_row row;

    for (int64_t o = 0; queue_row_at(l->queue, o, clock_of(l), &row); o++) {
        o = row.first;
        stats.states[row.state]--;
        expect((row.state == QUEUE_HELD) == (l->records[o].holder != NULL), o,
               "has a wrong lock");
        expect(
            row.state != QUEUE_BLOCKED || l->is_writing ||
                queue_has_changes(l->queue) ||
                /* A deleted record keeps the key of an earlier router. */
                (row.blocked_by < w.log_start && is_taken(l, row.blocked_by)) ||
                (l->records[row.blocked_by].key == l->records[o].key &&
                 (row.blocked_by < o || is_taken(l, row.blocked_by))),
            o, "is blocked without a reason");
    }
    for (int state = 0; state < QUEUE_STATE_COUNT; state++) {
        if (stats.states[state] != 0) {
            wrong("state %d has a wrong count", state);
        }
    }
}

#endif
