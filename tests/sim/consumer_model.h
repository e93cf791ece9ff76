/* consumer_model.h - the state of consumer_group_world.c, and its checks. */
#ifndef SIM_CONSUMER_MODEL_H
#define SIM_CONSUMER_MODEL_H

#include "unit/coordinator/consumer/rig.h"

enum {
    CLIENTS = 8,
    PARTITIONS = RIG_TOPICS * RIG_WIDTH,
    STEP_MS = 10,
    SESSION_MS = 3000,
    REBALANCE_MS = 2000,
    INTERVAL_MS = 200,
    TIMEOUT_MS = 400, /* of a request */
    GENERATION = 7,   /* of the classic group */
    SECRET = 1 << 3,  /* user 1 may never describe topic "d" */
    PLANS = 2,
    COMMITS = 16,
    MATCHES = 16, /* one for each expression */
};

enum fault {
    FAULT_NETWORK, /* lost and repeated requests, lost answers */
    FAULT_STORE,   /* slow or failed, perhaps stored anyway */
    FAULT_FAILOVER,
    FAULT_RESTART, /* clients stop or crash, and start as another kind */
    FAULT_PAUSE,   /* a client is silent, and keeps reading */
    FAULT_STUCK,   /* a client heartbeats, and never gives up partitions */
    FAULT_TWIN,    /* two processes have one instance id */
    FAULT_TOPICS,  /* topics, rights and subscriptions change */
    FAULT_PLUGIN,  /* it comes, goes, fails or is late */
    FAULT_COUNT,
};

enum bug {
    BUG_NONE,
    BUG_EARLY,
    BUG_FAILED,
    BUG_REPORT,
    BUG_LEFT,
    BUG_REVOKING,
    BUG_WAITING,
    BUG_PREVIOUS,
    BUG_SESSION,
    BUG_REBALANCE,
    BUG_INSTANCE,
    BUG_COMMIT,
    BUG_RIGHTS,
    BUG_TOPICS,
    BUG_MATCH,
    BUG_LATE,
    BUG_CONVERT,
    BUG_CLAIMS,
    BUG_COOPERATIVE,
    BUG_COUNT,
};

enum kind {
    JAVA,         /* and librdkafka: changed fields; all after an error */
    FRANZ,        /* all fields or none, also in a retry; none while revoking */
    PLATFORMATIC, /* always all fields */
    EAGER,        /* classic */
    COOPERATIVE,  /* classic */
    KINDS,
};

enum verb { BEAT, JOIN, SYNC, HEARTBEAT, LEAVE };

/* A request, and then its answer. It lies in the rig's arena. */
struct message {
    struct client *client;
    enum verb verb;
    struct consumer_group_heartbeat_request beat;
    struct consumer_classic join;
    struct consumer_caller caller;
    bool reports_own; /* it lists partitions, and none that were given up */
    int64_t sent_at_ms;
    int64_t due_ms; /* when the request or the answer arrives */
    bool is_answered;
    bool is_held;

    enum err err;
    struct consumer_group_heartbeat_response response;
    struct consumer_caller joined;
    uint32_t synced;
    uint8_t incarnations[RIG_TOPICS]; /* when it was answered */
    int removals;                     /* of the client, until then */
};

struct client {
    int number;
    int life; /* unique among all processes; 0: it does not run */
    enum kind kind;
    int user;
    struct str id;
    struct str instance_id;
    struct str assignor;
    unsigned names;
    unsigned expression;
    int32_t epoch;
    bool is_leaving;

    uint32_t reading;
    uint32_t next;            /* it reads these when its callback returns */
    uint32_t target;          /* the last assignment */
    int64_t callback_ends_ms; /* 0: none runs */
    bool is_stuck;
    bool must_report;
    bool must_subscribe;
    bool must_send_all;
    enum verb classic_verb; /* its next request */
    int64_t sends_at_ms;
    int64_t paused_until_ms;
    struct message *message; /* under way */

    /* Only the checks know these. */
    bool is_member;
    bool is_removed; /* and it has had no assignment since */
    int removals;
    uint32_t given_up; /* by a report or a removal, though it may read them */
};

struct commit {
    struct consumer_commit commit;
    struct uuid topic_id;
    int partition;
    bool has_twin;  /* which may own the partition in the same epoch */
    long handovers; /* of the partition, when it was sent */
    int64_t due_ms; /* 0: the place is free */
};

struct world {
    uint64_t seed;
    uint64_t random;
    long steps;
    bool loud;
    bool is_calm;
    unsigned rates[FAULT_COUNT];
    enum bug bug;
    int64_t now_ms;

    struct rig rig;
    struct consumer_convert classics[CLIENTS]; /* while the disk has them */
    int32_t classics_count;
    int64_t down_until_ms;
    struct consumer_group *group; /* NULL: not in memory */
    struct consumer_effects effects;
    int64_t store_begins_ms; /* these times are 0 if nothing is due */
    int64_t store_ends_ms;
    struct consumer_delta delta;
    struct consumer_plan *plans[PLANS];
    int64_t plan_ends_ms[PLANS];
    int64_t match_ends_ms[MATCHES];
    long held; /* answers */
    long stores;

    struct client clients[CLIENTS];
    int lives;
    struct commit commits[COMMITS];
    int readers[PARTITIONS]; /* the life that read it last */
    long handovers[PARTITIONS];
};

static struct world w;

#include "sim/chance.h"

#define each_client(c)                                                         \
    for (struct client *c = w.clients; c < w.clients + CLIENTS; c++)

static int64_t within_ms(int64_t ms)
{
    return w.now_ms + 1 + (int64_t)below((uint64_t)ms);
}

static bool is_classic(const struct client *c)
{
    return c->kind >= EAGER;
}

/* The partitions of a set of topics, whether they exist or not. */
static uint32_t bits_of(unsigned topics)
{
    uint32_t set = 0;

    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        set |= topics >> topic & 1 ? UINT32_C(0xff) << topic * RIG_WIDTH : 0;
    }
    return set;
}

static uint32_t partitions_of(unsigned topics)
{
    uint32_t set = 0;

    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        set |= rig_bit(topic, 0) * ((1U << w.rig.counts[topic]) - 1);
    }
    return set & bits_of(topics);
}

/* The partitions that it reads and has every reason to call its own. */
static uint32_t owned_by(const struct client *c)
{
    return c->life == 0 || c->is_removed ? 0 : c->reading & ~c->given_up;
}

/* Check 1. */
static void check_owners(void)
{
    uint32_t all = 0;

    each_client(c)
    {
        uint32_t owned = owned_by(c);

        if (all & owned) {
            wrong("partitions %#x have two owners; one is client %d",
                  all & owned, c->number);
        }
        all |= owned;
        for (int p = 0; p < PARTITIONS && owned >> p != 0; p++) {
            if (owned >> p & 1 && w.readers[p] != c->life) {
                w.readers[p] = c->life;
                w.handovers[p]++;
            }
        }
    }
}

/* Check 2, for the topics that members name. */
static void check_stable_group(void)
{
    uint32_t wanted = 0;

    if (consumer_describe_state(w.group) != CONSUMER_STABLE ||
        w.group->unmatched_count > 0) {
        return;
    }
    for (uint32_t m = 0; m < w.group->members_count; m++) {
        const struct consumer_profile *profile =
            &w.group->members[m]->record.profile;

        for (int32_t i = 0; i < profile->names_count; i++) {
            wanted |= partitions_of(
                rig_letters(profile->names[i]) &
                ~w.rig.denied[profile->client.principal.ptr[0] - '0']);
        }
    }
    for (uint32_t m = 0; m < w.group->members_count; m++) {
        const struct consumer_partitions *owned =
            &w.group->members[m]->record.owned;

        for (int32_t i = 0; i < owned->count; i++) {
            wanted &= ~rig_bit(rig_topic_of(owned->items[i].topic_id),
                               owned->items[i].index);
        }
    }
    if (wanted != 0) {
        wrong("the group is stable, and partitions %#x have no owner", wanted);
    }
}

/* Check 3. sender: of the request that was just handled, or NULL. */
static void check_removals(const struct client *sender)
{
    each_client(c)
    {
        bool was_member = c->is_member;

        c->is_member = c->life != 0 && map_find(&w.group->by_id, c->id) != NULL;
        if (!was_member || c->is_member || c->life == 0) {
            continue;
        }
        say("client %d is removed", c->number);
        c->is_removed = true;
        c->removals++;
        if (sender != NULL && !c->is_leaving && !is_classic(c) &&
            !is_classic(sender)) {
            wrong("client %d pushes out client %d", sender->number, c->number);
        }
    }
}

/* Check 2, after the faults. Returns a digest of who reads what. */
static uint64_t check_end(void)
{
    uint32_t wanted = 0;
    uint32_t read = 0;
    uint64_t digest = 0;

    each_client(c)
    {
        uint32_t may =
            partitions_of((c->names | c->expression) & ~w.rig.denied[c->user]);

        if (c->life == 0) {
            continue;
        }
        if (c->reading & (read | ~may)) {
            wrong("client %d reads partitions %#x in the end", c->number,
                  c->reading & (read | ~may));
        }
        wanted |= may;
        read |= c->reading;
        digest = digest * 1000003 + c->reading;
    }
    if (read != wanted) {
        wrong("nobody reads partitions %#x in the end", wanted & ~read);
    }
    if (w.group == NULL ||
        consumer_describe_state(w.group) != CONSUMER_STABLE ||
        w.rig.disk.members_count != (int32_t)w.group->members_count ||
        w.held != 0) {
        wrong("the group is not stable and stored in the end");
    }
    return digest;
}

#endif
