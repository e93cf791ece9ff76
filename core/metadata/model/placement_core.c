/* placement_core.c - racks in a circle, in each rack brokers in a circle.
 *
 * A partition's replicas are taken rack by rack, beginning one rack further
 * than the partition before, and in each rack one broker further. Where both
 * circles would meet again too early, the inner one makes a step more: else in
 * two racks of two only every other broker would ever lead. Once round all
 * racks, a replica more from a rack is the next broker of its circle; a rack
 * that is used up is passed over. */
#include "metadata/model/placement_core.h"

#include "base/must.h"
#include <stdlib.h>

struct placement_rack {
    struct str name;
    int32_t *ids; /* sorted */
    int32_t count;
    int32_t used; /* by the partition that is being placed */
};

struct placement {
    struct placement_rack *racks; /* sorted by name; no name comes first */
    int32_t count;
};

static int placement_cmp(const void *a, const void *b)
{
    const struct broker *const *left = a;
    const struct broker *const *right = b;
    int order = str_cmp((*left)->rack, (*right)->rack);

    return order != 0
               ? order
               : ((*left)->id > (*right)->id) - ((*left)->id < (*right)->id);
}

static struct placement placement_racks(const struct brokers *brokers,
                                        struct arena *arena)
{
    size_t count = (size_t)brokers->count;
    const struct broker **sorted =
        arena_array(arena, count, sizeof(struct broker *));
    int32_t *ids = arena_array(arena, count, sizeof(*ids));
    struct placement p = {
        .racks = arena_array(arena, count, sizeof(*p.racks)),
    };

    for (size_t i = 0; i < count; i++) {
        sorted[i] = &brokers->items[i];
    }
    qsort(sorted, count, sizeof(struct broker *), placement_cmp);
    for (size_t i = 0; i < count; i++) {
        struct placement_rack *rack = &p.racks[MAX(p.count - 1, 0)];

        if (i == 0 || str_cmp(rack->name, sorted[i]->rack) != 0) {
            rack = &p.racks[p.count++];
            rack->name = sorted[i]->rack;
            rack->ids = &ids[i];
        }
        ids[i] = sorted[i]->id;
        rack->count++;
    }
    return p;
}

/* How often the inner circle has made its step more. Circles whose lengths
 * share no factor need none: every broker gets its turn at every place. */
static uint64_t placement_extra(uint64_t turn, uint64_t racks, uint64_t brokers)
{
    uint64_t a = racks;
    uint64_t b = brokers;

    while (b != 0) {
        uint64_t rest = a % b;

        a = b;
        b = rest;
    }
    return a == 1 ? 0 : turn / (racks / a * brokers);
}

/* The brokers of one partition; turn: which one of all that ever were. */
static void placement_stripe(struct placement *p, uint64_t turn,
                             int16_t replicas, int32_t *out)
{
    uint64_t racks = (uint64_t)p->count;
    int16_t placed = 0;

    for (int32_t i = 0; i < p->count; i++) {
        p->racks[i].used = 0;
    }
    for (uint64_t i = turn; placed < replicas; i++) {
        struct placement_rack *rack = &p->racks[i % racks];
        uint64_t brokers = (uint64_t)rack->count;
        uint64_t first = turn + placement_extra(turn, racks, brokers);

        if (rack->used < rack->count) {
            out[placed++] = rack->ids[(first + (uint64_t)rack->used) % brokers];
            rack->used++;
        }
    }
}

enum err placement_make(const struct brokers *brokers, int32_t partitions,
                        int16_t replicas, uint64_t start, int32_t *out,
                        struct why *why)
{
    int32_t count = brokers == NULL ? 0 : brokers->count;
    struct arena arena = {0};
    struct placement p;

    if (partitions < 1) {
        return why_set(why, ERR_INVALID_PARTITIONS,
                       "a topic cannot have %d partitions", (int)partitions);
    }
    if (replicas < 1 || replicas > count) {
        return why_set(why, ERR_INVALID_REPLICATION_FACTOR,
                       "a replication factor of %d is not possible: there %s "
                       "%d broker%s",
                       (int)replicas, count == 1 ? "is" : "are", (int)count,
                       count == 1 ? "" : "s");
    }
    /* 32 bits, so that no circle wraps around in the middle. */
    start = (uint32_t)start ^ (uint32_t)(start >> 32);
    p = placement_racks(brokers, &arena);
    must(p.count > 0); /* there is a broker, and each is in a rack */
    for (int32_t i = 0; i < partitions; i++) {
        placement_stripe(&p, start + (uint64_t)i, replicas,
                         out + (size_t)i * (size_t)replicas);
    }
    arena_reset(&arena);
    return ERR_NONE;
}

enum placement_demand { PLACEMENT_HEALTHY, PLACEMENT_LIVE, PLACEMENT_ANY };

static bool placement_meets(const struct broker *broker,
                            enum placement_demand demand)
{
    return !broker->is_leaving &&
           (demand >= PLACEMENT_ANY || broker->state == BROKER_LIVE) &&
           (demand >= PLACEMENT_LIVE || broker->fault == BROKER_FAULT_NONE);
}

static void placement_select(const struct brokers *cluster,
                             enum placement_demand demand, struct brokers *out)
{
    out->count = 0;
    for (int32_t i = 0; i < cluster->count; i++) {
        if (placement_meets(&cluster->items[i], demand)) {
            out->items[out->count++] = cluster->items[i];
        }
    }
}

/* The number of racks that a partition gets from these brokers. */
static int32_t placement_spread(struct brokers *usable, int16_t replicas)
{
    return MIN(placement_racks(usable, &usable->arena).count,
               (int32_t)replicas);
}

static bool placement_suffices(struct brokers *usable, int16_t replicas,
                               int32_t racks)
{
    return usable->count >= replicas &&
           placement_spread(usable, replicas) >= racks;
}

/* Adds another live broker of the lowest cost; equal ones take turns. */
static void placement_add_next(const struct brokers *cluster, uint64_t turn,
                               struct brokers *usable)
{
    size_t most = (size_t)cluster->count;
    int32_t *ids = arena_array(&usable->arena, most, sizeof(*ids));
    int32_t *best = arena_array(&usable->arena, most, sizeof(*best));
    int32_t best_cost = INT32_MAX;
    uint64_t best_count = 0;

    for (int32_t i = 0; i < usable->count; i++) {
        ids[i] = usable->items[i].id;
    }
    for (int32_t i = 0; i < cluster->count; i++) {
        const struct broker *broker = &cluster->items[i];
        int32_t cost;

        if (!placement_meets(broker, PLACEMENT_LIVE) ||
            broker_ids_have(ids, usable->count, broker->id)) {
            continue;
        }
        cost = placement_cost(cluster, ids, usable->count, broker);
        if (cost < best_cost) {
            best_cost = cost;
            best_count = 0;
        }
        if (cost == best_cost) {
            best[best_count++] = i;
        }
    }
    must(best_count > 0); /* all live brokers together suffice */
    usable->items[usable->count++] = cluster->items[best[turn % best_count]];
}

enum err placement_choose(const struct brokers *cluster, int32_t partitions,
                          int16_t replicas, uint64_t start, int32_t *out,
                          struct why *why)
{
    struct brokers usable = {0};
    enum err err = ERR_NONE;
    bool lacks_live;
    int32_t racks;

    usable.items = arena_array(&usable.arena, (size_t)cluster->count,
                               sizeof(*usable.items));
    placement_select(cluster, PLACEMENT_LIVE, &usable);
    racks = placement_spread(&usable, replicas);
    lacks_live = usable.count < replicas;
    placement_select(cluster, lacks_live ? PLACEMENT_ANY : PLACEMENT_HEALTHY,
                     &usable);
    if (lacks_live || partitions < 1 ||
        placement_suffices(&usable, replicas, racks)) {
        err = placement_make(&usable, partitions, replicas, start, out, why);
    } else {
        for (int32_t i = 0; !err && i < partitions; i++) {
            struct brokers own = {.items = usable.items, .count = usable.count};
            uint64_t turn = start + (uint64_t)i;

            while (!placement_suffices(&own, replicas, racks)) {
                placement_add_next(cluster, turn, &own);
            }
            err = placement_make(&own, 1, replicas, turn,
                                 out + (size_t)i * (size_t)replicas, why);
            arena_reset(&own.arena);
        }
    }
    arena_reset(&usable.arena);
    return err;
}

int32_t placement_cost(const struct brokers *cluster, const int32_t *ids,
                       int32_t count, const struct broker *broker)
{
    int32_t found = 0;

    for (int32_t i = 0; i < count; i++) {
        const struct broker *other = brokers_find(cluster, ids[i]);

        found += other != NULL && str_cmp(other->rack, broker->rack) == 0;
    }
    return 2 * found + (broker->fault != BROKER_FAULT_NONE);
}

int16_t placement_default_replicas(int32_t brokers_count)
{
    return (int16_t)MAX(1, MIN(3, brokers_count));
}

int16_t placement_default_min_insync(int16_t replicas)
{
    return (int16_t)(replicas / 2 + 1);
}
