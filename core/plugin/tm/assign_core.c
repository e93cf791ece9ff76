/* assign_core.c - ready-made ways to share partitions among members.
 *
 * Topics with the same subscribers share a pool, which has a heap of them by
 * load. A member can be in several pools, so a key in a heap may be too low. It
 * is corrected when it comes to the top. */
#include "plugin/tm/assign_core.h"

#include "base/heap.h"
#include "base/map.h"
#include <stdlib.h>

/* Weights are scaled to 1 .. this, so the keys of the heaps fit in 63 bits. */
enum { ASSIGN_WEIGHT_MAX = 1000000000 };
/* Equal subscriptions need one pass of assign_level(). Long chains of
 * overlapping ones could need very many, and stay a little uneven instead. */
enum { ASSIGN_PASSES_MAX = 16 };

struct assign_pool {
    int32_t *members;
    int32_t count;
    struct heap_node *nodes; /* parallel to members; NULL: not built yet */
    struct heap heap;
};

/* A partition whose topic has subscribers. */
struct assign_item {
    struct seating_partition *partition;
    struct assign_pool *pool;
    int64_t weight;
    int32_t owner; /* SEATING_NONE also if it no longer subscribes */
};

struct assign {
    struct seating *seating;
    struct arena arena;
    struct assign_pool *pools; /* by topic */
    struct assign_item *items; /* in the order in which they are placed */
    int32_t count;
    int64_t weight; /* of all items */
    int64_t *loads; /* by member */
};

/* The subscribers of each topic. order: of the members; NULL: by id. */
static struct assign_pool *
assign_find_pools(const struct seating *seating,
                  const struct seating_member **order, struct arena *arena)
{
    struct assign_pool *pools =
        arena_array(arena, (size_t)seating->topics_count, sizeof(*pools));

    for (int32_t m = 0; m < seating->members_count; m++) {
        for (int32_t i = 0; i < seating->members[m].topics_count; i++) {
            pools[seating->members[m].topics[i]].count++;
        }
    }
    for (int32_t t = 0; t < seating->topics_count; t++) {
        pools[t].members =
            arena_array(arena, (size_t)pools[t].count, sizeof(int32_t));
        pools[t].count = 0;
    }
    for (int32_t at = 0; at < seating->members_count; at++) {
        int32_t m =
            order == NULL ? at : (int32_t)(order[at] - seating->members);

        for (int32_t i = 0; i < seating->members[m].topics_count; i++) {
            struct assign_pool *pool = &pools[seating->members[m].topics[i]];

            pool->members[pool->count++] = m;
        }
    }
    return pools;
}

/* Partitions with few possible members come first, then heavy partitions. */
static int assign_compare(const void *a, const void *b)
{
    const struct assign_item *x = a;
    const struct assign_item *y = b;

    if (x->pool->count != y->pool->count) {
        return x->pool->count < y->pool->count ? -1 : 1;
    }
    if (x->weight != y->weight) {
        return x->weight > y->weight ? -1 : 1;
    }
    return (x->partition > y->partition) - (x->partition < y->partition);
}

static void assign_add_items(struct assign *share, int32_t topic,
                             struct assign_pool *pool, double heaviest)
{
    const struct seating *seating = share->seating;

    for (int32_t i = 0; i < seating->topics[topic].count; i++) {
        struct seating_partition *p =
            &seating->partitions[seating->topics[topic].first + i];
        struct assign_item item = {p, pool, 1, SEATING_NONE};

        if (heaviest > 0) {
            item.weight +=
                (int64_t)(p->weight / heaviest * (ASSIGN_WEIGHT_MAX - 1));
        }
        if (p->owner != SEATING_NONE &&
            seating_subscribes(seating, p->owner, topic)) {
            item.owner = p->owner;
        }
        share->weight += item.weight;
        share->items[share->count++] = item;
    }
}

static int64_t *assign_new_loads(struct assign *share)
{
    return arena_array(&share->arena, (size_t)share->seating->members_count,
                       sizeof(int64_t));
}

static void assign_init(struct assign *share, struct seating *seating)
{
    struct map by_members = {0};
    double heaviest = 0;

    *share = (struct assign){.seating = seating};
    share->pools = assign_find_pools(seating, NULL, &share->arena);
    share->loads = assign_new_loads(share);
    share->items = arena_array(&share->arena, (size_t)seating->partitions_count,
                               sizeof(*share->items));
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        heaviest = MAX(heaviest, seating->partitions[p].weight);
    }
    for (int32_t t = 0; t < seating->topics_count; t++) {
        struct assign_pool *own = &share->pools[t];
        struct str key =
            str_sub(own->members, (size_t)own->count * sizeof(int32_t));
        struct assign_pool *pool = map_find(&by_members, key);

        if (pool == NULL) {
            pool = own;
            map_put(&by_members, key, pool);
        }
        if (pool->count > 0) {
            assign_add_items(share, t, pool, heaviest);
        }
    }
    map_fini(&by_members);
    qsort(share->items, (size_t)share->count, sizeof(*share->items),
          assign_compare);
}

/* Orders members by load, then by id. */
static int64_t assign_key(const struct assign *share, int32_t member)
{
    return share->loads[member] * share->seating->members_count + member;
}

static int32_t assign_find_least(struct assign *share, struct assign_pool *pool)
{
    if (pool->nodes == NULL) {
        pool->nodes = arena_array(&share->arena, (size_t)pool->count,
                                  sizeof(*pool->nodes));
        for (int32_t i = 0; i < pool->count; i++) {
            heap_put(&pool->heap, &pool->nodes[i],
                     assign_key(share, pool->members[i]));
        }
    }
    for (;;) {
        struct heap_node *top = heap_first(&pool->heap);
        int32_t member = pool->members[top - pool->nodes];

        if (top->key == assign_key(share, member)) {
            return member;
        }
        heap_put(&pool->heap, top, assign_key(share, member));
    }
}

static void assign_give(struct assign *share, const struct assign_item *item,
                        int32_t member)
{
    item->partition->planned = member;
    if (member != SEATING_NONE) {
        share->loads[member] += item->weight;
    }
}

/* Makes assign_find_least() start from the loads as they are. */
static void assign_forget_heaps(struct assign *share)
{
    for (int32_t t = 0; t < share->seating->topics_count; t++) {
        heap_fini(&share->pools[t].heap);
        share->pools[t].nodes = NULL;
    }
}

/* Places the items that the plan lacks; returns their number. */
static int32_t assign_fill(struct assign *share)
{
    int32_t added = 0;

    for (int32_t i = 0; i < share->count; i++) {
        const struct assign_item *item = &share->items[i];

        if (item->partition->planned == SEATING_NONE) {
            int32_t least = assign_find_least(share, item->pool);
            bool stays = item->owner != SEATING_NONE &&
                         share->loads[item->owner] == share->loads[least];

            assign_give(share, item, stays ? item->owner : least);
            added++;
        }
    }
    assign_forget_heaps(share);
    return added;
}

int32_t assign_rest(struct seating *seating)
{
    struct assign share;
    int32_t added;

    assign_init(&share, seating);
    for (int32_t i = 0; i < share.count; i++) {
        assign_give(&share, &share.items[i], share.items[i].partition->planned);
    }
    added = assign_fill(&share);
    arena_reset(&share.arena);
    return added;
}

/* Whether a member has a quota and owns nothing yet. */
static bool assign_has_idle(struct assign *share, const int64_t *quotas)
{
    int64_t *owned = assign_new_loads(share);

    for (int32_t i = 0; i < share->count; i++) {
        if (share->items[i].owner != SEATING_NONE) {
            owned[share->items[i].owner]++;
        }
    }
    for (int32_t m = 0; m < share->seating->members_count; m++) {
        if (quotas[m] > 0 && owned[m] == 0) {
            return true;
        }
    }
    return false;
}

/* Empties the plan, except for heavy partitions that have a member to
 * themselves. Those members keep nothing else. */
static void assign_isolate(struct assign *share, int64_t *quotas)
{
    for (int32_t i = 0; i < share->count; i++) {
        const struct assign_item *item = &share->items[i];
        int32_t member = item->partition->planned;

        if (item->weight == quotas[member] &&
            item->weight * share->count > 2 * share->weight) {
            assign_give(share, item, member);
            quotas[member] = 0;
        } else {
            assign_give(share, item, SEATING_NONE);
        }
    }
}

/* A first plan finds the quota of each member. In the second plan, owners keep
 * partitions up to their quota. */
void assign_sticky(struct seating *seating, double slack)
{
    struct assign share;
    int64_t *quotas;
    double factor;

    assign_init(&share, seating);
    assign_fill(&share);
    quotas = share.loads;
    share.loads = assign_new_loads(&share);
    factor = assign_has_idle(&share, quotas) ? 1 : 1 + slack;
    assign_isolate(&share, quotas);
    for (int32_t i = 0; i < share.count; i++) {
        const struct assign_item *item = &share.items[i];

        if (item->partition->planned == SEATING_NONE &&
            item->owner != SEATING_NONE &&
            (double)(share.loads[item->owner] + item->weight) <=
                (double)quotas[item->owner] * factor) {
            assign_give(&share, item, item->owner);
        }
    }
    assign_fill(&share);
    arena_reset(&share.arena);
}

/* The items that each member can still offer in a pass, as linked lists. */
struct assign_offers {
    int32_t *first;          /* by member */
    int32_t *next;           /* by item */
    struct heap_node *nodes; /* by member */
    struct heap donors;      /* the most loaded first */
};

/* A member first offers the items that it does not own yet, then its last. */
static void assign_list_offers(const struct assign *share,
                               struct assign_offers *offers)
{
    for (int32_t m = 0; m < share->seating->members_count; m++) {
        offers->first[m] = SEATING_NONE;
        heap_put(&offers->donors, &offers->nodes[m], -assign_key(share, m));
    }
    for (int is_new = 0; is_new <= 1; is_new++) {
        for (int32_t i = 0; i < share->count; i++) {
            int32_t m = share->items[i].partition->planned;

            if ((share->items[i].owner != m) == is_new) {
                offers->next[i] = offers->first[m];
                offers->first[m] = i;
            }
        }
    }
}

/* Offers each item once to the least loaded member of its pool, which takes it
 * if that narrows the gap between the two. Returns whether an item moved. */
static bool assign_level(struct assign *share, struct assign_offers *offers)
{
    struct heap_node *top;
    bool has_moved = false;

    assign_list_offers(share, offers);
    while ((top = heap_first(&offers->donors)) != NULL) {
        int32_t donor = (int32_t)(top - offers->nodes);
        int32_t i = offers->first[donor];
        int32_t least;

        if (i == SEATING_NONE) {
            heap_remove(&offers->donors, top);
            continue;
        }
        offers->first[donor] = offers->next[i];
        least = assign_find_least(share, share->items[i].pool);
        if (share->loads[least] + share->items[i].weight <
            share->loads[donor]) {
            share->loads[donor] -= share->items[i].weight;
            assign_give(share, &share->items[i], least);
            heap_put(&offers->donors, top, -assign_key(share, donor));
            has_moved = true;
        }
    }
    assign_forget_heaps(share);
    return has_moved;
}

void assign_evenly(struct seating *seating)
{
    size_t members = (size_t)seating->members_count;
    struct assign_offers offers = {0};
    struct assign share;
    int passes = 0;

    assign_init(&share, seating);
    for (int32_t i = 0; i < share.count; i++) {
        assign_give(&share, &share.items[i], share.items[i].owner);
    }
    assign_fill(&share);
    offers.first = arena_array(&share.arena, members, sizeof(int32_t));
    offers.next =
        arena_array(&share.arena, (size_t)share.count, sizeof(int32_t));
    offers.nodes = arena_array(&share.arena, members, sizeof(*offers.nodes));
    while (assign_level(&share, &offers) && ++passes < ASSIGN_PASSES_MAX) {
    }
    heap_fini(&offers.donors);
    arena_reset(&share.arena);
}

static void assign_cut_ranges(struct seating *seating,
                              const struct seating_member **order)
{
    struct arena arena = {0};
    const struct assign_pool *pools = assign_find_pools(seating, order, &arena);

    for (int32_t t = 0; t < seating->topics_count; t++) {
        const struct assign_pool *pool = &pools[t];
        int32_t total = seating->topics[t].count;
        int32_t at = seating->topics[t].first;

        for (int32_t i = 0; i < pool->count; i++) {
            int32_t end = at + total / pool->count + (i < total % pool->count);

            while (at < end) {
                seating->partitions[at++].planned = pool->members[i];
            }
        }
    }
    arena_reset(&arena);
}

void assign_ranges(struct seating *seating)
{
    assign_cut_ranges(seating, NULL);
}

static int assign_compare_instances(const void *a, const void *b)
{
    const struct seating_member *x = *(const struct seating_member *const *)a;
    const struct seating_member *y = *(const struct seating_member *const *)b;

    if (str_is_null(x->instance_id) != str_is_null(y->instance_id)) {
        return str_is_null(x->instance_id) ? 1 : -1;
    }
    return str_is_null(x->instance_id)
               ? str_cmp(x->id, y->id)
               : str_cmp(x->instance_id, y->instance_id);
}

void assign_ranges_by_instance(struct seating *seating)
{
    struct arena arena = {0};
    size_t count = (size_t)seating->members_count;
    const struct seating_member **order =
        arena_array(&arena, count, sizeof(*order));

    for (size_t m = 0; m < count; m++) {
        order[m] = &seating->members[m];
    }
    qsort(order, count, sizeof(*order), assign_compare_instances);
    assign_cut_ranges(seating, order);
    arena_reset(&arena);
}
