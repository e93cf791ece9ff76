/* lag_order.c - see lag_order.h. A heap spreads the sorting over the steps. */
#include "coordinator/group/lag_order.h"

#include "coordinator/group/group_use_core.h"

enum { ORDER_OFFSETS_A_WORK = 16 };

struct lag_rank {
    struct heap_node node;
    struct str group_id;
};

static bool order_breaks_tie(struct heap_node *a, struct heap_node *b)
{
    return str_cmp(container_of(a, struct lag_rank, node)->group_id,
                   container_of(b, struct lag_rank, node)->group_id) < 0;
}

void lag_order_begin(struct lag_order *order, struct lag_walk *walk,
                     struct arena *arena)
{
    *order = (struct lag_order){
        .walk = walk,
        .ranks = arena_array(arena, walk->count, sizeof(*order->ranks)),
        .count = walk->count,
        .heap.breaks_tie = order_breaks_tie};
    walk->count = 0;
}

int64_t lag_order_step(struct lag_order *order)
{
    struct lag_walk *walk = order->walk;
    struct heap_node *first = heap_first(&order->heap);

    if (order->ranked_count < order->count) {
        struct lag_rank *rank = &order->ranks[order->ranked_count];
        struct group_use use;

        rank->group_id = walk->group_ids[order->ranked_count++];
        use = group_use_of(controller_state(walk->controller), rank->group_id);
        heap_put(&order->heap, &rank->node,
                 use.has_members ? INT64_MIN : -use.at_ms);
        return 1 + use.offsets / ORDER_OFFSETS_A_WORK;
    }
    if (first == NULL) {
        return 0;
    }
    heap_remove(&order->heap, first);
    walk->group_ids[walk->count++] =
        container_of(first, struct lag_rank, node)->group_id;
    return 1;
}

void lag_order_end(struct lag_order *order)
{
    heap_fini(&order->heap);
}
