/* fetch_once.c - see fetch_once.h. */
#include "tools/client/fetch_once.h"

#include "cluster/replica/holdup_core.h"
#include "wire/fetch.h"

enum {
    ONCE_VERSION = 12,  /* the last that names topics */
    ONCE_WAIT_MS = 5000 /* only for records that are in tiered storage */
};

static enum err once_ask(struct client *client, struct fetch_once *fetch,
                         bool waits, struct arena *arena, struct why *why)
{
    struct fetch_request_partition wanted;
    struct fetch_request_topic topic = {
        .topic = fetch->topic, .partitions = &wanted, .partitions_count = 1};
    const struct fetch_response_partition *in;
    struct fetch_response response;
    struct fetch_request request;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, fetch->node, &x, API_FETCH, ONCE_VERSION, why);

    fetch_request_partition_init(&wanted);
    wanted.partition = fetch->partition;
    wanted.fetch_offset = fetch->offset;
    wanted.partition_max_bytes = fetch->max_bytes;
    fetch_request_init(&request);
    request.max_wait_ms = waits ? ONCE_WAIT_MS : 0;
    request.min_bytes = waits;
    request.topics = &topic;
    request.topics_count = 1;
    err = err ? err : EXCHANGE_ASK(fetch, &x, &request, &response, why);
    if (err) {
        return err;
    }
    exchange_throttle(&x, MIN(response.throttle_time_ms, EXCHANGE_TIMEOUT_MS));
    if (response.responses_count != 1 ||
        response.responses->partitions_count != 1) {
        return why_set(why, ERR_BUSY, "the broker has left out the partition");
    }
    in = response.responses->partitions;
    fetch->batches =
        str_sub(in->records.ptr, (size_t)MAX(in->records.bytes, 0));
    fetch->is_masked = in->is_masked;
    if (in->holdup == HOLDUP_STORE) {
        return why_set(why, ERR_LOADING, "\"%.*s-%d\" at %s %s",
                       STR_ARG(fetch->topic), (int)fetch->partition,
                       x.connection->address, holdup_text(HOLDUP_STORE));
    }
    err = client_error(in->error_code);
    return err ? why_set(why, err, "%s answers: %s", x.connection->address,
                         err_text(err))
               : ERR_NONE;
}

enum err fetch_once(struct client *client, struct fetch_once *fetch,
                    struct arena *arena, struct why *why)
{
    enum err err = once_ask(client, fetch, false, arena, why);

    return err == ERR_LOADING ? once_ask(client, fetch, true, arena, why) : err;
}
