/* describe_producers.c - the DescribeProducers request (api key 61).
 *
 * Each partition's loop is asked for the producers that its log knows, with
 * their open transactions (a call), all at the same time. A partition that is
 * named twice is answered once.
 *
 * Source: KIP-664. */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "base/mem.h"
#include "storage/producer/producer_state_core.h"
#include "cluster/replica/replica.h"
#include "wire/describe_producers.h"

struct describe_producers;

struct describe_producers_item {
    struct describe_producers *describe;
    struct describe_producers_response_partition *out;
    struct replica *replica;
    struct call call;
    struct describe_producers_item *next; /* of those that were asked */
};

struct describe_producers {
    struct api_request *r;
    struct describe_producers_request body;
    struct describe_producers_response response;
    struct describe_producers_item *asked;
    struct map seen; /* topics and partitions; while the body is read */
    uint32_t pending;
};

static enum flow_verdict describe_producers_ask(struct flow *flow);
static enum flow_verdict describe_producers_respond(struct flow *flow);

static const struct flow_step describe_producers_steps[] = {
    {"ask", describe_producers_ask, NULL},         /* the partitions' loops */
    {"respond", describe_producers_respond, NULL}, /* always, exactly once */
};

void handle_describe_producers(struct api_request *r)
{
    struct describe_producers *d =
        ARENA_NEW(r->arena, struct describe_producers);

    d->r = r;
    if (!API_DECODE(r, describe_producers, &d->body)) {
        return;
    }
    r->own = d;
    flow_start(&r->flow, describe_producers_steps,
               ARRAY_COUNT(describe_producers_steps));
}

static void
describe_producers_refuse(struct describe_producers_response_partition *out,
                          enum err err)
{
    out->error_code = err_wire(err);
    out->error_message = str_of(err_text(err));
}

static void
describe_producers_fill(const struct producer_entry *entry,
                        struct describe_producers_response_producer_state *out)
{
    describe_producers_response_producer_state_init(out);
    out->producer_id = entry->producer_id;
    out->producer_epoch = entry->epoch;
    out->coordinator_epoch = entry->coordinator_epoch;
    out->current_txn_start_offset = entry->txn_first_offset;
    out->last_timestamp = entry->seen_ms; /* if only a marker is known */
    if (entry->count > 0) {
        const struct producer_batch *last = &entry->batches[entry->count - 1];

        out->last_sequence = last->last_sequence;
        out->last_timestamp = last->timestamp;
    }
}

/* On the partition's loop: the request's arena belongs to another one, so the
 * list is allocated by itself. */
static void describe_producers_run(struct call *call)
{
    struct describe_producers_item *item =
        container_of(call, struct describe_producers_item, call);
    struct describe_producers_response_partition *out = item->out;
    const struct producer_entry *entry = NULL;
    const struct producer_state *state;
    size_t count = 0;

    if (!replica_is_open(item->replica)) {
        describe_producers_refuse(out, ERR_NOT_LEADER_OR_FOLLOWER);
        call_return(call);
        return;
    }
    state = replica_producers(item->replica);
    while ((entry = producer_state_next(state, entry)) != NULL) {
        count++;
    }
    out->active_producers = mem_alloc(count * sizeof(*out->active_producers));
    while ((entry = producer_state_next(state, entry)) != NULL) {
        describe_producers_fill(
            entry, &out->active_producers[out->active_producers_count++]);
    }
    call_return(call);
}

static void describe_producers_ran(struct call *call)
{
    struct describe_producers *d =
        container_of(call, struct describe_producers_item, call)->describe;

    if (--d->pending == 0) {
        flow_resume(&d->r->flow, ERR_NONE);
    }
}

static void
describe_producers_start(struct describe_producers *d, struct str topic,
                         struct describe_producers_response_partition *out)
{
    struct lookup_topic named = {.name = topic, .takes_views = true};
    struct lookup_partition found;
    struct describe_producers_item *item;
    enum err err = topic_name_check(topic, NULL);

    if (err == ERR_NONE) {
        err = lookup_partition(d->r, &named, out->partition_index, &found);
    }
    if (err != ERR_NONE) {
        describe_producers_refuse(out, err);
        return;
    }
    /* A view has no producers. An error would stop tools that ask about all
     * topics. */
    if (found.view != NULL) {
        return;
    }
    item = ARENA_NEW(d->r->arena, struct describe_producers_item);
    *item = (struct describe_producers_item){
        .describe = d,
        .out = out,
        .replica = found.replica,
        .call = {.run = describe_producers_run, .done = describe_producers_ran},
        .next = d->asked};
    d->asked = item;
    d->pending++;
    call_start(&item->call, replica_loop(found.replica));
}

static void
describe_producers_of(struct describe_producers *d,
                      const struct describe_producers_request_topic *in,
                      struct describe_producers_response_topic *out)
{
    struct arena *arena = d->r->arena;
    struct str denial = STR_NULL;
    enum err denied = authorize(d->r, ACL_TOPIC, in->name, &denial);

    describe_producers_response_topic_init(out);
    out->name = in->name;
    out->partitions = arena_array(arena, (size_t)in->partition_indexes_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < in->partition_indexes_count; i++) {
        int32_t index = in->partition_indexes[i];
        struct describe_producers_response_partition *partition =
            &out->partitions[out->partitions_count];

        if (map_put(&d->seen, lookup_key(arena, in->name, index), d) != NULL) {
            continue;
        }
        out->partitions_count++;
        describe_producers_response_partition_init(partition);
        partition->partition_index = index;
        partition->error_code = err_wire(denied);
        partition->error_message = denial;
        if (denied == ERR_NONE) {
            describe_producers_start(d, in->name, partition);
        }
    }
}

static enum flow_verdict describe_producers_ask(struct flow *flow)
{
    struct describe_producers *d = api_own(flow);
    struct describe_producers_response *response = &d->response;

    describe_producers_response_init(response);
    response->topics_count = d->body.topics_count;
    response->topics = arena_array(d->r->arena, (size_t)d->body.topics_count,
                                   sizeof(*response->topics));
    d->pending = 1; /* this step's own */
    for (int32_t i = 0; i < d->body.topics_count; i++) {
        describe_producers_of(d, &d->body.topics[i], &response->topics[i]);
    }
    map_fini(&d->seen);
    return --d->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

static enum flow_verdict describe_producers_respond(struct flow *flow)
{
    struct describe_producers *d = api_own(flow);

    describe_producers_response_encode(api_answer_begin(d->r, 256),
                                       d->r->version, &d->response);
    for (struct describe_producers_item *i = d->asked; i != NULL; i = i->next) {
        mem_free(i->out->active_producers);
    }
    api_answer_end(d->r);
    return FLOW_NEXT;
}
