/* lane_admit_core.c - whether a lane lets a new client in, whether it begins a
 * batch, and which clients it forgets. A refusal is retriable, and comes before
 * anything of the batch is stored. */
#include "plugin/route/lane_private.h"

enum {
    /* With its last five batches and its place in the map. */
    LANE_CLIENT_BYTES = 1280,
    /* A client takes as much memory as this many entries of a log. */
    LANE_CLIENT_ENTRIES = 10,
    /* A stream, and its share of the array's free places. */
    LANE_PAIR_BYTES = sizeof(struct lane_stream) * 4 / 3,
};

void lane_admit_charge(struct lane *lane, int64_t clients, int64_t pairs)
{
    lane->pairs += pairs;
    producer_memory_charge(lane->options.memory, clients * LANE_CLIENT_BYTES +
                                                     pairs * LANE_PAIR_BYTES);
}

static int64_t lane_admit_entries(const struct lane *lane)
{
    return (int64_t)map_count(&lane->clients) + lane->pairs;
}

/* A broker can have thousands of idle lanes, so each may keep only a little. */
bool lane_is_large(const struct lane *lane)
{
    return (int64_t)map_count(&lane->clients) * LANE_CLIENT_ENTRIES +
               lane->pairs >
           PRODUCER_ENTRIES_FEW;
}

/* A small lane waits last, so that one large topic does not stop all others. */
static bool lane_admit_feels(const struct lane *lane,
                             enum producer_pressure pressure)
{
    bool is_small = lane_admit_entries(lane) < lane->options.entries_free;

    return producer_memory_pressure(lane->options.memory) >=
           (is_small ? PRODUCER_PRESSURE_ALL : pressure);
}

/* The longest silent client that may be forgotten; NULL: there is none. */
static struct lane_client *lane_admit_oldest(const struct lane *lane)
{
    return list_is_empty(&lane->idle)
               ? NULL
               : container_of(lane->idle.next, struct lane_client, idle);
}

static bool lane_admit_keeps(const struct lane *lane,
                             const struct lane_client *client,
                             uint32_t clients_max)
{
    if (client->seen_ms <= lane->now_ms - lane->options.expiration_ms) {
        return false;
    }
    return producer_is_recent(client->seen_ms, lane->now_ms) ||
           (map_count(&lane->clients) <= clients_max &&
            (!lane_is_large(lane) ||
             producer_memory_pressure(lane->options.memory) <
                 PRODUCER_PRESSURE_SHED));
}

static void lane_admit_shed_to(struct lane *lane, uint32_t clients_max)
{
    struct lane_client *client;

    while ((client = lane_admit_oldest(lane)) != NULL &&
           !lane_admit_keeps(lane, client, clients_max)) {
        lane_client_forget(lane, client);
    }
}

void lane_admit_shed(struct lane *lane)
{
    lane_admit_shed_to(lane, lane->options.clients_max);
}

enum err lane_admit_client(struct lane *lane, struct lane_request *request)
{
    uint32_t others_max = lane->options.clients_max - 1;
    struct lane_client *client;

    lane_admit_shed_to(lane, others_max);
    if (!request->is_detached &&
        lane_admit_feels(lane, PRODUCER_PRESSURE_CLIENTS)) {
        request->obstacle = LANE_OBSTACLE_MEMORY;
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    while (request->is_detached && map_count(&lane->clients) > others_max &&
           (client = lane_admit_oldest(lane)) != NULL) {
        producer_memory_count_early(lane->options.memory);
        lane_client_forget(lane, client);
    }
    return ERR_NONE;
}

/* A home that the batch still needs, and that takes no writes; NULL: none. */
static const struct receipt_home *
lane_admit_closed_home(const struct lane *lane, const struct lane_batch *batch)
{
    const struct lane_homes *homes = &lane->options.homes;

    if (homes->takes_writes == NULL || lane_batch_is_settled(batch)) {
        return NULL;
    }
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->states[i].state != LANE_PART_DONE &&
            !homes->takes_writes(homes->arg, batch->parts[i].home)) {
            return &batch->parts[i].home;
        }
    }
    return NULL;
}

const struct receipt_home *
lane_admit_closed_for(const struct lane *lane, const struct lane_client *client)
{
    const struct receipt_home *home = NULL;

    for (struct list *node = client->batches.prev;
         home == NULL && node != &client->batches &&
         lane_batch_of(node)->epoch == client->epoch;
         node = node->prev) {
        home = lane_admit_closed_home(lane, lane_batch_of(node));
    }
    return home;
}

/* Whether the batch gives its client more pairs than it has ever had. */
static bool lane_admit_adds_pairs(const struct lane_batch *batch)
{
    const struct lane_client *client = batch->client;
    int32_t streams = client->streams_count;

    for (int32_t i = 0; i < batch->parts_count; i++) {
        streams += lane_stream_find(client, batch->parts[i].home) == NULL;
    }
    return streams > client->pairs;
}

enum err lane_admit_batch(const struct lane *lane,
                          const struct lane_batch *batch)
{
    const struct receipt_home *home = lane_admit_closed_home(lane, batch);
    struct lane_request *request = batch->source;

    if (home == NULL && batch->client != NULL) {
        home = lane_admit_closed_for(lane, batch->client);
    }
    if (home != NULL) {
        request->obstacle = LANE_OBSTACLE_HOME;
        request->home = *home;
        return ERR_NOT_ENOUGH_REPLICAS;
    }
    if (batch->client != NULL && batch->is_split &&
        lane_admit_feels(lane, PRODUCER_PRESSURE_PAIRS) &&
        lane_admit_adds_pairs(batch)) {
        request->obstacle = LANE_OBSTACLE_MEMORY;
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return ERR_NONE;
}
