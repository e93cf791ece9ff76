/* balance_core.c - replicas by quotas, leaders along chains.
 *
 * Each broker has a quota of replicas, and a replica moves only from a broker
 * above its quota to one below: no plan copies fewer. Racks can put quotas out
 * of reach; then single moves go on while they even something out. A leadership
 * can only go to another replica of its partition, so it may take a chain of
 * handovers to reach the broker that lacks one.
 *
 * Brokers are named by their place in balance->brokers here. */
#include "cluster/controller/balance_core.h"

#include "base/must.h"
#include "metadata/model/brokers_core.h"

/* A partition whose leadership one broker could hand to another. */
struct offer {
    struct balance_partition *partition;
    struct offer *next;
};

struct planner {
    struct balance_broker *brokers;
    int32_t count;
    struct arena *arena;
    int32_t *quotas;
    int32_t *racks;   /* of each broker: the place of its rack's first broker */
    int32_t *in_rack; /* replicas of the partition at hand, by that place */
    struct offer **offers; /* [from * count + to]; some are outdated */
    int32_t *previous;     /* in the last search; -1: not reached */
    int32_t *queue;
};

/* -1: the broker takes no part. */
static int32_t balance_place(const struct planner *planner, int32_t id)
{
    for (int32_t i = 0; i < planner->count; i++) {
        if (planner->brokers[i].id == id) {
            return i;
        }
    }
    return -1;
}

static void balance_count(struct planner *planner, struct balance_partition *p)
{
    p->target = arena_array(planner->arena, (size_t)p->replicas_count,
                            sizeof(*p->target));
    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t at = balance_place(planner, p->replicas[i]);

        p->target[i] = p->replicas[i];
        if (at >= 0) {
            planner->brokers[at].replicas_before++;
            planner->brokers[at].replicas_after++;
            planner->brokers[at].leaders_before += i == 0;
        }
    }
}

/* The fullest brokers keep the remainder. */
static void balance_set_quotas(struct planner *planner)
{
    for (int32_t i = 0; i < planner->count; i++) {
        int32_t own = planner->brokers[i].replicas_after;
        int32_t total = 0;
        int32_t rank = 0;

        for (int32_t j = 0; j < planner->count; j++) {
            int32_t other = planner->brokers[j].replicas_after;

            total += other;
            rank += other > own || (other == own && j < i);
        }
        planner->quotas[i] =
            total / planner->count + (rank < total % planner->count);
    }
}

/* How much a move of one replica is worth for a goal; 0 or less: nothing.
 * spread: above 0 if the move spreads the partition better over the racks,
 * below 0 if worse. */
typedef int32_t balance_goal(const struct planner *planner, int32_t from,
                             int32_t to, int32_t spread);

static int32_t balance_gap(const struct planner *planner, int32_t from,
                           int32_t to)
{
    return planner->brokers[from].replicas_after -
           planner->brokers[to].replicas_after;
}

/* Any move to an emptier rack; best from a full broker to an empty one. */
static int32_t balance_for_racks(const struct planner *planner, int32_t from,
                                 int32_t to, int32_t spread)
{
    return spread > 0 ? INT32_MAX / 2 + balance_gap(planner, from, to) : 0;
}

static int32_t balance_for_quotas(const struct planner *planner, int32_t from,
                                  int32_t to, int32_t spread)
{
    int32_t surplus =
        planner->brokers[from].replicas_after - planner->quotas[from];
    int32_t lack = planner->quotas[to] - planner->brokers[to].replicas_after;

    return spread >= 0 && surplus > 0 && lack > 0 ? surplus + lack : 0;
}

static int32_t balance_for_rest(const struct planner *planner, int32_t from,
                                int32_t to, int32_t spread)
{
    return spread >= 0 ? balance_gap(planner, from, to) - 1 : 0;
}

static void balance_replace(struct balance_partition *p, int32_t id,
                            int32_t by_id)
{
    for (int32_t i = 0; i < p->replicas_count; i++) {
        if (p->target[i] == id) {
            p->target[i] = by_id;
        }
    }
}

static void balance_count_racks(struct planner *planner,
                                const struct balance_partition *p)
{
    memset(planner->in_rack, 0, (size_t)planner->count * sizeof(int32_t));
    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t at = balance_place(planner, p->target[i]);

        if (at >= 0) {
            planner->in_rack[planner->racks[at]]++;
        }
    }
}

static int32_t balance_spread(const struct planner *planner, int32_t from,
                              int32_t to)
{
    int32_t old_rack = planner->racks[from];
    int32_t new_rack = planner->racks[to];

    return old_rack == new_rack
               ? 0
               : planner->in_rack[old_rack] - planner->in_rack[new_rack] - 1;
}

/* Makes the partition's best move for the goal; false if none helps. */
static bool balance_move_replica(struct planner *planner,
                                 struct balance_partition *p,
                                 balance_goal *goal)
{
    struct balance_broker *brokers = planner->brokers;
    int32_t best = 0;
    int32_t best_from = 0;
    int32_t best_to = 0;

    balance_count_racks(planner, p);
    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t from = balance_place(planner, p->target[i]);

        for (int32_t to = 0; from >= 0 && to < planner->count; to++) {
            int32_t worth =
                goal(planner, from, to, balance_spread(planner, from, to));

            if ((worth > best || (worth == best && from < best_from)) &&
                !broker_ids_have(p->target, p->replicas_count,
                                 brokers[to].id)) {
                best = worth;
                best_from = from;
                best_to = to;
            }
        }
    }
    if (best > 0) {
        balance_replace(p, brokers[best_from].id, brokers[best_to].id);
        brokers[best_from].replicas_after--;
        brokers[best_to].replicas_after++;
    }
    return best > 0;
}

/* Counts the partition for its leader, and offers it to its other replicas. */
static void balance_offer(struct planner *planner, struct balance_partition *p)
{
    int32_t from =
        p->replicas_count == 0 ? -1 : balance_place(planner, p->target[0]);

    if (from < 0) {
        return;
    }
    planner->brokers[from].leaders_after++;
    for (int32_t i = 1; i < p->replicas_count; i++) {
        int32_t to = balance_place(planner, p->target[i]);

        if (to >= 0) {
            struct offer **head = &planner->offers[from * planner->count + to];
            struct offer *offer = ARENA_NEW(planner->arena, struct offer);

            *offer = (struct offer){.partition = p, .next = *head};
            *head = offer;
        }
    }
}

static struct balance_partition *balance_find_offer(struct planner *planner,
                                                    int32_t from, int32_t to)
{
    struct offer **head = &planner->offers[from * planner->count + to];

    while (*head != NULL &&
           (*head)->partition->target[0] != planner->brokers[from].id) {
        *head = (*head)->next;
    }
    return *head == NULL ? NULL : (*head)->partition;
}

/* Searches breadth first for the broker with the fewest leaderships that a
 * chain of handovers reaches. */
static int32_t balance_search(struct planner *planner, int32_t start)
{
    int32_t best = start;
    int32_t end = 0;

    for (int32_t i = 0; i < planner->count; i++) {
        planner->previous[i] = i == start ? start : -1;
    }
    planner->queue[end++] = start;
    for (int32_t at = 0; at < end; at++) {
        int32_t from = planner->queue[at];

        if (planner->brokers[from].leaders_after <
            planner->brokers[best].leaders_after) {
            best = from;
        }
        for (int32_t to = 0; to < planner->count; to++) {
            if (planner->previous[to] < 0 &&
                balance_find_offer(planner, from, to) != NULL) {
                planner->previous[to] = from;
                planner->queue[end++] = to;
            }
        }
    }
    return best;
}

/* Takes a leadership from the broker; false if that evens nothing out. */
static bool balance_relieve(struct planner *planner, int32_t start)
{
    struct balance_broker *brokers = planner->brokers;
    int32_t to = balance_search(planner, start);

    if (brokers[start].leaders_after - brokers[to].leaders_after < 2) {
        return false;
    }
    for (; to != start; to = planner->previous[to]) {
        int32_t from = planner->previous[to];
        struct balance_partition *p = balance_find_offer(planner, from, to);

        must(p != NULL);
        balance_replace(p, brokers[to].id, brokers[from].id);
        p->target[0] = brokers[to].id;
        brokers[from].leaders_after--;
        balance_offer(planner, p);
    }
    return true;
}

static void balance_move_leaders(struct planner *planner)
{
    const struct balance_broker *brokers = planner->brokers;
    bool *done =
        arena_array(planner->arena, (size_t)planner->count, sizeof(*done));

    for (;;) {
        int32_t most = -1;

        for (int32_t i = 0; i < planner->count; i++) {
            if (!done[i] && (most < 0 || brokers[i].leaders_after >
                                             brokers[most].leaders_after)) {
                most = i;
            }
        }
        if (most < 0) {
            return;
        }
        done[most] = !balance_relieve(planner, most);
    }
}

/* The partitions in steps of the golden ratio, so that the moves are spread
 * over all topics. An odd step reaches every place in a ring whose size is a
 * power of two. The list ends with NULL. */
static struct balance_partition **balance_shuffle(const struct balance *balance,
                                                  struct arena *arena)
{
    uint64_t count = (uint64_t)balance->partitions_count;
    struct balance_partition **order =
        arena_array(arena, count + 1, sizeof(struct balance_partition *));
    uint64_t ring = 1;
    size_t end = 0;

    while (ring < count) {
        ring *= 2;
    }
    for (uint64_t i = 0; i < ring; i++) {
        uint64_t at = i * ((ring * 618034 / 1000000) | 1) % ring;

        if (at < count) {
            order[end++] = &balance->partitions[at];
        }
    }
    return order;
}

/* Gives whether a replica moved. */
static bool balance_visit(struct planner *planner,
                          struct balance_partition *const *order,
                          balance_goal *goal)
{
    bool has_moved = false;

    for (; *order != NULL; order++) {
        while (balance_move_replica(planner, *order, goal)) {
            has_moved = true;
        }
    }
    return has_moved;
}

static void balance_place_replicas(struct planner *planner,
                                   const struct balance *balance)
{
    struct balance_partition **order = balance_shuffle(balance, planner->arena);

    (void)balance_visit(planner, order, balance_for_racks);
    balance_set_quotas(planner);
    (void)balance_visit(planner, order, balance_for_quotas);
    while (balance_visit(planner, order, balance_for_rest)) {
    }
    for (; *order != NULL; order++) {
        balance_offer(planner, *order);
    }
}

static void balance_sum_up(struct balance *balance)
{
    balance->changed_count = 0;
    balance->copies = 0;
    for (int32_t i = 0; i < balance->partitions_count; i++) {
        struct balance_partition *p = &balance->partitions[i];

        p->copies = 0;
        for (int32_t j = 0; j < p->replicas_count; j++) {
            p->copies +=
                !broker_ids_have(p->replicas, p->replicas_count, p->target[j]);
        }
        p->is_changed = !broker_ids_eq(p->replicas, p->replicas_count,
                                       p->target, p->replicas_count);
        balance->changed_count += p->is_changed;
        balance->copies += p->copies;
    }
}

void balance_plan(struct balance *balance, struct arena *arena)
{
    size_t count = (size_t)balance->brokers_count;
    struct planner planner = {
        .brokers = balance->brokers,
        .count = balance->brokers_count,
        .arena = arena,
        .quotas = arena_array(arena, count, sizeof(int32_t)),
        .racks = arena_array(arena, count, sizeof(int32_t)),
        .in_rack = arena_array(arena, count, sizeof(int32_t)),
        .offers = arena_array(arena, count * count, sizeof(struct offer *)),
        .previous = arena_array(arena, count, sizeof(int32_t)),
        .queue = arena_array(arena, count, sizeof(int32_t))};

    for (size_t i = 0; i < count; i++) {
        struct balance_broker *broker = &planner.brokers[i];

        *broker =
            (struct balance_broker){.id = broker->id, .rack = broker->rack};
        while (str_cmp(planner.brokers[planner.racks[i]].rack, broker->rack) !=
               0) {
            planner.racks[i]++;
        }
    }
    for (int32_t i = 0; i < balance->partitions_count; i++) {
        balance_count(&planner, &balance->partitions[i]);
    }
    balance_place_replicas(&planner, balance);
    balance_move_leaders(&planner);
    balance_sum_up(balance);
}
