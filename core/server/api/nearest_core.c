/* nearest_core.c - see nearest_core.h. */
#include "server/api/nearest_core.h"

#include "metadata/model/brokers_core.h"

enum { NEAREST_PARTITIONS_MAX = 16384 }; /* of one connection */

int32_t nearest_choose(const struct topic_partition *p, int32_t index,
                       const int32_t *near, int32_t near_count)
{
    for (int32_t i = 0; i < near_count; i++) {
        int32_t id = near[(index + i) % near_count];

        if (broker_ids_have(p->isr, p->isr_count, id) &&
            !broker_ids_have(p->damaged, p->damaged_count, id)) {
            return id;
        }
    }
    return -1;
}

struct nearest_redirect *nearest_find(struct nearest_client *client,
                                      struct uuid topic_id, int32_t index)
{
    struct {
        struct uuid topic_id;
        int32_t index;
    } both = {topic_id, index};
    struct str key = str_sub(&both, sizeof(both));
    struct nearest_redirect *last = map_find(&client->by_partition, key);

    if (last == NULL &&
        map_count(&client->by_partition) < NEAREST_PARTITIONS_MAX) {
        last = ARENA_NEW(&client->arena, struct nearest_redirect);
        (void)map_put(&client->by_partition, key, last);
    }
    return last;
}

void nearest_client_fini(struct nearest_client *client)
{
    map_fini(&client->by_partition);
    arena_reset(&client->arena);
}

bool nearest_may_redirect(struct nearest_redirect *last, int64_t offset,
                          int64_t now_ms, int64_t pause_ms)
{
    if (last != NULL && last->is_sent && last->offset == offset) {
        *last = (struct nearest_redirect){.paused_until_ms = now_ms + pause_ms};
    }
    return last != NULL && now_ms >= last->paused_until_ms;
}
