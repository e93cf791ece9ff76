/* pipeline_host_core.c - see pipeline_host_core.h. */
#include "metadata/model/pipeline_host_core.h"

#include "base/fingerprint.h"
#include "base/units.h"

/* An estimate for a busy worker without its state and lookups. */
enum { HOST_PROCESS_BYTES = 16 << 20 };

static uint64_t host_rank(struct str name, int32_t id)
{
    uint64_t rank = 0;

    fingerprint_text(&rank, name);
    fingerprint_int(&rank, id);
    return rank;
}

/* An even share, rounded up. */
static int32_t host_load_max(int32_t count, const struct brokers *brokers)
{
    int32_t staying = 0;

    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        staying += !brokers->items[i].is_leaving;
    }
    return staying == 0 ? 0 : (count + staying - 1) / staying;
}

int32_t *pipeline_homes(const struct pipeline *const *pipelines, int32_t count,
                        const struct brokers *brokers, struct arena *arena)
{
    int32_t brokers_count = brokers == NULL ? 0 : brokers->count;
    int32_t *homes = arena_array(arena, (size_t)count, sizeof(*homes));
    int32_t *loads = arena_array(arena, (size_t)brokers_count, sizeof(*loads));
    int32_t load_max = host_load_max(count, brokers);

    for (int32_t p = 0; p < count; p++) {
        uint64_t best_rank = 0;
        int32_t best = -1;

        for (int32_t i = 0; i < brokers_count; i++) {
            uint64_t rank = host_rank(pipelines[p]->name, brokers->items[i].id);

            if (!brokers->items[i].is_leaving && loads[i] < load_max &&
                rank >= best_rank) {
                best_rank = rank;
                best = i;
            }
        }
        homes[p] = -1;
        if (best >= 0) {
            homes[p] = brokers->items[best].id;
            loads[best]++;
        }
    }
    return homes;
}

/* A replica that is not in sync shows that its broker still starts, or cannot
 * keep up. */
static bool host_is_available(const struct broker *broker,
                              const struct topic_partition *first)
{
    return broker->state == BROKER_LIVE &&
           (broker_ids_have(first->isr, first->isr_count, broker->id) ||
            !broker_ids_have(first->replicas, first->replicas_count,
                             broker->id));
}

/* -1: there is none. first: NULL counts all brokers as available. */
static int32_t host_choose(struct str name, int32_t home,
                           const struct brokers *brokers,
                           const struct topic_partition *first, int32_t except)
{
    int32_t best = -1;

    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->id == except || broker->is_leaving ||
            (first != NULL && !host_is_available(broker, first))) {
            continue;
        }
        if (broker->id == home) {
            return home;
        }
        if (best < 0 || host_rank(name, broker->id) > host_rank(name, best)) {
            best = broker->id;
        }
    }
    return best;
}

int32_t pipeline_host(struct str name, int32_t home,
                      const struct topic_partition *first,
                      const struct brokers *brokers, int32_t feature_level)
{
    int32_t id =
        feature_level < PIPELINE_LEVEL_OF_SPREADING || first->leader < 0
            ? -1
            : host_choose(name, home, brokers, first, -1);

    return id < 0 ? first->leader : id;
}

int64_t pipeline_host_bytes(const struct pipeline *pipeline)
{
    /* The cap keeps a sum over all pipelines from overflowing. */
    int64_t tables_bytes =
        pipeline_has_state(pipeline) || pipeline->lookups_count > 0
            ? MIN(pipeline->memory_bytes, INT64_C(1) << 50)
            : 0;

    return pipeline->is_paused ? 0 : HOST_PROCESS_BYTES + tables_bytes;
}

int64_t pipeline_host_peak_bytes(const struct pipeline *const *pipelines,
                                 int32_t count, const struct brokers *brokers,
                                 int32_t id)
{
    struct arena arena = {0};
    const int32_t *homes = pipeline_homes(pipelines, count, brokers, &arena);
    int64_t peak_bytes = 0;

    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        int32_t down = brokers->items[i].id == id ? -1 : brokers->items[i].id;
        int64_t bytes = 0;

        for (int32_t j = 0; j < count; j++) {
            if (homes[j] == id ||
                (homes[j] == down && host_choose(pipelines[j]->name, down,
                                                 brokers, NULL, down) == id)) {
                bytes += pipeline_host_bytes(pipelines[j]);
            }
        }
        peak_bytes = MAX(peak_bytes, bytes);
    }
    arena_reset(&arena);
    return peak_bytes;
}

struct str pipeline_host_shortage(int32_t id, int64_t bytes, int64_t room_bytes,
                                  const struct brokers *brokers,
                                  struct arena *arena)
{
    return arena_printf(
        arena,
        "pipelines may take %s on broker %d%s, but its container leaves them "
        "only %s beside limits.memory, so the kernel may kill the broker",
        units_size_about(arena, bytes), id,
        brokers->count > 1 ? " while another broker is down" : "",
        units_size_about(arena, room_bytes));
}
