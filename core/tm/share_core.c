/* share_core.c - ready-made ways to share partitions among members.
 *
 * Topics with the same subscribers share a pool, which has a heap of them by
 * load. A member can be in several pools, so a key in a heap may be too low. It
 * is corrected when it comes to the top. */
#include "tm/share_core.h"

#include "base/heap.h"
#include "base/map.h"
#include <stdlib.h>

/* Weights are scaled to 1 .. this, so the keys of the heaps fit in 63 bits. */
enum { SHARE_WEIGHT_MAX = 1000000000 };
/* Equal subscriptions need one pass of share_level(). Long chains of
 * overlapping ones could need very many, and stay a little uneven instead. */
enum { SHARE_PASSES_MAX = 16 };

struct share_pool {
    int32_t *members;
    int32_t count;
    struct heap_node *nodes; /* parallel to members; NULL: not built yet */
    struct heap heap;
};

/* A partition whose topic has subscribers. */
struct share_item {
    struct seating_partition *partition;
    struct share_pool *pool;
    int64_t weight;
    int32_t owner; /* SEATING_NONE also if it no longer subscribes */
};

struct share {
    struct seating *seating;
    struct arena arena;
    struct share_pool *pools; /* by topic */
    struct share_item *items; /* in the order in which they are placed */
    int32_t count;
    int64_t weight; /* of all items */
    int64_t *loads; /* by member */
};

/* The subscribers of each topic. order: of the members; NULL: by id. */
static struct share_pool *share_find_pools(const struct seating *seating,
                                           const struct seating_member **order,
                                           struct arena *arena)
{
    struct share_pool *pools =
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
            struct share_pool *pool = &pools[seating->members[m].topics[i]];

            pool->members[pool->count++] = m;
        }
    }
    return pools;
}

/* Partitions with few possible members come first, then heavy partitions. */
static int share_compare(const void *a, const void *b)
{
    const struct share_item *x = a;
    const struct share_item *y = b;

    if (x->pool->count != y->pool->count) {
        return x->pool->count < y->pool->count ? -1 : 1;
    }
    if (x->weight != y->weight) {
        return x->weight > y->weight ? -1 : 1;
    }
    return (x->partition > y->partition) - (x->partition < y->partition);
}

static void share_add_items(struct share *share, int32_t topic,
                            struct share_pool *pool, double heaviest)
{
    const struct seating *seating = share->seating;

    for (int32_t i = 0; i < seating->topics[topic].count; i++) {
        struct seating_partition *p =
            &seating->partitions[seating->topics[topic].first + i];
        struct share_item item = {p, pool, 1, SEATING_NONE};

        if (heaviest > 0) {
            item.weight +=
                (int64_t)(p->weight / heaviest * (SHARE_WEIGHT_MAX - 1));
        }
        if (p->owner != SEATING_NONE &&
            seating_subscribes(seating, p->owner, topic)) {
            item.owner = p->owner;
        }
        share->weight += item.weight;
        share->items[share->count++] = item;
    }
}

static int64_t *share_new_loads(struct share *share)
{
    return arena_array(&share->arena, (size_t)share->seating->members_count,
                       sizeof(int64_t));
}

static void share_init(struct share *share, struct seating *seating)
{
    struct map by_members = {0};
    double heaviest = 0;

    *share = (struct share){.seating = seating};
    share->pools = share_find_pools(seating, NULL, &share->arena);
    share->loads = share_new_loads(share);
    share->items = arena_array(&share->arena, (size_t)seating->partitions_count,
                               sizeof(*share->items));
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        heaviest = MAX(heaviest, seating->partitions[p].weight);
    }
    for (int32_t t = 0; t < seating->topics_count; t++) {
        struct share_pool *own = &share->pools[t];
        struct str key =
            str_sub(own->members, (size_t)own->count * sizeof(int32_t));
        struct share_pool *pool = map_find(&by_members, key);

        if (pool == NULL) {
            pool = own;
            map_put(&by_members, key, pool);
        }
        if (pool->count > 0) {
            share_add_items(share, t, pool, heaviest);
        }
    }
    map_fini(&by_members);
    qsort(share->items, (size_t)share->count, sizeof(*share->items),
          share_compare);
}

/* Orders members by load, then by id. */
static int64_t share_key(const struct share *share, int32_t member)
{
    return share->loads[member] * share->seating->members_count + member;
}

static int32_t share_find_least(struct share *share, struct share_pool *pool)
{
    if (pool->nodes == NULL) {
        pool->nodes = arena_array(&share->arena, (size_t)pool->count,
                                  sizeof(*pool->nodes));
        for (int32_t i = 0; i < pool->count; i++) {
            heap_put(&pool->heap, &pool->nodes[i],
                     share_key(share, pool->members[i]));
        }
    }
    for (;;) {
        struct heap_node *top = heap_first(&pool->heap);
        int32_t member = pool->members[top - pool->nodes];

        if (top->key == share_key(share, member)) {
            return member;
        }
        heap_put(&pool->heap, top, share_key(share, member));
    }
}

static void share_give(struct share *share, const struct share_item *item,
                       int32_t member)
{
    item->partition->planned = member;
    if (member != SEATING_NONE) {
        share->loads[member] += item->weight;
    }
}

/* Makes share_find_least() start from the loads as they are. */
static void share_forget_heaps(struct share *share)
{
    for (int32_t t = 0; t < share->seating->topics_count; t++) {
        heap_fini(&share->pools[t].heap);
        share->pools[t].nodes = NULL;
    }
}

/* Places the items that the plan lacks; returns their number. */
static int32_t share_fill(struct share *share)
{
    int32_t added = 0;

    for (int32_t i = 0; i < share->count; i++) {
        const struct share_item *item = &share->items[i];

        if (item->partition->planned == SEATING_NONE) {
            int32_t least = share_find_least(share, item->pool);
            bool stays = item->owner != SEATING_NONE &&
                         share->loads[item->owner] == share->loads[least];

            share_give(share, item, stays ? item->owner : least);
            added++;
        }
    }
    share_forget_heaps(share);
    return added;
}

int32_t share_rest(struct seating *seating)
{
    struct share share;
    int32_t added;

    share_init(&share, seating);
    for (int32_t i = 0; i < share.count; i++) {
        share_give(&share, &share.items[i], share.items[i].partition->planned);
    }
    added = share_fill(&share);
    arena_reset(&share.arena);
    return added;
}

/* Whether a member has a quota and owns nothing yet. */
static bool share_has_idle(struct share *share, const int64_t *quotas)
{
    int64_t *owned = share_new_loads(share);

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
static void share_isolate(struct share *share, int64_t *quotas)
{
    for (int32_t i = 0; i < share->count; i++) {
        const struct share_item *item = &share->items[i];
        int32_t member = item->partition->planned;

        if (item->weight == quotas[member] &&
            item->weight * share->count > 2 * share->weight) {
            share_give(share, item, member);
            quotas[member] = 0;
        } else {
            share_give(share, item, SEATING_NONE);
        }
    }
}

/* A first plan finds the quota of each member. In the second plan, owners keep
 * partitions up to their quota. */
void share_sticky(struct seating *seating, double slack)
{
    struct share share;
    int64_t *quotas;
    double factor;

    share_init(&share, seating);
    share_fill(&share);
    quotas = share.loads;
    share.loads = share_new_loads(&share);
    factor = share_has_idle(&share, quotas) ? 1 : 1 + slack;
    share_isolate(&share, quotas);
    for (int32_t i = 0; i < share.count; i++) {
        const struct share_item *item = &share.items[i];

        if (item->partition->planned == SEATING_NONE &&
            item->owner != SEATING_NONE &&
            (double)(share.loads[item->owner] + item->weight) <=
                (double)quotas[item->owner] * factor) {
            share_give(&share, item, item->owner);
        }
    }
    share_fill(&share);
    arena_reset(&share.arena);
}

/* The items that each member can still offer in a pass, as linked lists. */
struct share_offers {
    int32_t *first;          /* by member */
    int32_t *next;           /* by item */
    struct heap_node *nodes; /* by member */
    struct heap donors;      /* the most loaded first */
};

/* A member first offers the items that it does not own yet, then its last. */
static void share_list_offers(const struct share *share,
                              struct share_offers *offers)
{
    for (int32_t m = 0; m < share->seating->members_count; m++) {
        offers->first[m] = SEATING_NONE;
        heap_put(&offers->donors, &offers->nodes[m], -share_key(share, m));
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
static bool share_level(struct share *share, struct share_offers *offers)
{
    struct heap_node *top;
    bool has_moved = false;

    share_list_offers(share, offers);
    while ((top = heap_first(&offers->donors)) != NULL) {
        int32_t donor = (int32_t)(top - offers->nodes);
        int32_t i = offers->first[donor];
        int32_t least;

        if (i == SEATING_NONE) {
            heap_remove(&offers->donors, top);
            continue;
        }
        offers->first[donor] = offers->next[i];
        least = share_find_least(share, share->items[i].pool);
        if (share->loads[least] + share->items[i].weight <
            share->loads[donor]) {
            share->loads[donor] -= share->items[i].weight;
            share_give(share, &share->items[i], least);
            heap_put(&offers->donors, top, -share_key(share, donor));
            has_moved = true;
        }
    }
    share_forget_heaps(share);
    return has_moved;
}

void share_evenly(struct seating *seating)
{
    size_t members = (size_t)seating->members_count;
    struct share_offers offers = {0};
    struct share share;
    int passes = 0;

    share_init(&share, seating);
    for (int32_t i = 0; i < share.count; i++) {
        share_give(&share, &share.items[i], share.items[i].owner);
    }
    share_fill(&share);
    offers.first = arena_array(&share.arena, members, sizeof(int32_t));
    offers.next =
        arena_array(&share.arena, (size_t)share.count, sizeof(int32_t));
    offers.nodes = arena_array(&share.arena, members, sizeof(*offers.nodes));
    while (share_level(&share, &offers) && ++passes < SHARE_PASSES_MAX) {
    }
    heap_fini(&offers.donors);
    arena_reset(&share.arena);
}

static void share_cut_ranges(struct seating *seating,
                             const struct seating_member **order)
{
    struct arena arena = {0};
    const struct share_pool *pools = share_find_pools(seating, order, &arena);

    for (int32_t t = 0; t < seating->topics_count; t++) {
        const struct share_pool *pool = &pools[t];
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

void share_ranges(struct seating *seating)
{
    share_cut_ranges(seating, NULL);
}

static int share_compare_instances(const void *a, const void *b)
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

void share_ranges_by_instance(struct seating *seating)
{
    struct arena arena = {0};
    size_t count = (size_t)seating->members_count;
    const struct seating_member **order =
        arena_array(&arena, count, sizeof(*order));

    for (size_t m = 0; m < count; m++) {
        order[m] = &seating->members[m];
    }
    qsort(order, count, sizeof(*order), share_compare_instances);
    share_cut_ranges(seating, order);
    arena_reset(&arena);
}
