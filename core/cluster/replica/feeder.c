/* feeder.c - the leader's end of a link to one fetcher.
 *
 * A poll is answered at the end of the first turn in which updates are due.
 * Records go from the log's files to the link, without a copy. */
#include "cluster/replica/feed.h"

#include "base/mem.h"

enum {
    /* A reply takes no more updates once it has so many bytes or file ranges.
     * Each range keeps a file open until it has left. */
    FEEDER_REPLY_BYTES = 1 << 20,
    FEEDER_RANGES_MAX = 128,
    FEEDER_EXPIRY_MS = 60000, /* without a poll, the fetcher counts as gone */
};

/* It outlives the follower's feeders, which end with their links. */
struct silence {
    struct list node;
    int32_t follower;
    int64_t since_ms; /* by copies->ticked_ms */
    int64_t until_ms; /* by the clock: it ends unless a partition waits */
};

static struct silence *silence_find(const struct copies *copies,
                                    int32_t follower)
{
    list_each(node, &copies->silences)
    {
        struct silence *silence = container_of(node, struct silence, node);

        if (silence->follower == follower) {
            return silence;
        }
    }
    return NULL;
}

static void silence_end(const struct copies *copies, int32_t follower)
{
    struct silence *silence = silence_find(copies, follower);

    if (silence != NULL) {
        silence->until_ms = 0;
    }
}

static void feeder_close(struct feeder *feeder)
{
    if (feeder->poll != NULL) {
        mesh_refuse(feeder->poll, ERR_FETCH_SESSION_ID_NOT_FOUND);
    }
    feeds_close(feeder);
    env_timer_stop(feeder->copies->env, &feeder->expiry);
    list_remove(&feeder->node);
    mem_free(feeder);
}

static void feeder_expire(struct env_timer *timer)
{
    feeder_close(container_of(timer, struct feeder, expiry));
}

static void feeder_gone(struct mesh_request *request)
{
    feeder_close(request->context);
}

static void feeder_open(struct copies *copies, int64_t channel,
                        const struct mesh_request *hello)
{
    struct feeder *feeder = MEM_NEW(struct feeder);

    feeder->copies = copies;
    feeder->follower = hello->from;
    feeder->channel = channel;
    feeder->link_id = hello->link_id;
    feeder->expiry.fire = feeder_expire;
    list_init(&feeder->feeds);
    list_init(&feeder->due);
    list_init(&feeder->in_sync.waiting);
    list_init(&feeder->behind.waiting);
    list_push(&copies->feeders, &feeder->node);
    env_timer_set(copies->env, &feeder->expiry, FEEDER_EXPIRY_MS);
}

static struct feeder *feeder_find(struct copies *copies, int32_t follower,
                                  int64_t channel)
{
    list_each(node, &copies->feeders)
    {
        struct feeder *feeder = container_of(node, struct feeder, node);

        if (feeder->follower == follower && feeder->channel == channel) {
            return feeder;
        }
    }
    return NULL;
}

static enum err feeder_decode(struct str body, struct arena *arena,
                              struct copy_request *out)
{
    struct reader reader;

    reader_init(&reader, body.ptr, body.len);
    reader.arena_bytes_max = 2 * sizeof(*out->reports) * COPY_ITEMS_MAX;
    copy_request_decode(&reader, arena, COPY_VERSION, out);
    return reader_finish(&reader);
}

static void feeder_take_reports(struct feeder *feeder,
                                const struct copy_request *request)
{
    for (int32_t i = 0; feeder != NULL && i < request->reports_count; i++) {
        feed_take_report(feeder, &request->reports[i]);
    }
}

void feeder_take_message(struct copies *copies, int32_t from, struct str body)
{
    struct copy_request request;
    struct arena arena = {0};

    silence_end(copies, from);
    if (feeder_decode(body, &arena, &request) == ERR_NONE) {
        feeder_take_reports(feeder_find(copies, from, request.channel),
                            &request);
    }
    arena_reset(&arena);
}

void feeder_take_call(struct copies *copies, struct mesh_request *request)
{
    struct copy_request body;
    struct feeder *feeder;

    if (copies->is_stopping ||
        feeder_decode(request->body, &request->arena, &body)) {
        mesh_refuse(request, ERR_INVALID_REQUEST);
        return;
    }
    silence_end(copies, request->from);
    feeder = feeder_find(copies, request->from, body.channel);
    if (request->kind == COPY_HELLO) {
        if (feeder != NULL) {
            feeder_close(feeder);
        }
        feeder_open(copies, body.channel, request);
        mesh_reply(request);
        return;
    }
    /* Reports may have been lost with an earlier link. */
    if (request->kind != COPY_POLL || feeder == NULL || feeder->poll != NULL ||
        feeder->link_id != request->link_id) {
        mesh_refuse(request, ERR_FETCH_SESSION_ID_NOT_FOUND);
        return;
    }
    feeder->poll = request;
    request->context = feeder;
    request->gone = feeder_gone;
    env_timer_stop(copies->env, &feeder->expiry);
    feeder_take_reports(feeder, &body);
    replication_send_soon(copies);
}

static void feeder_answer(struct feeder *feeder)
{
    struct copy_reply_update updates[COPY_ITEMS_MAX];
    struct copy_reply reply = {.updates = updates};
    struct mesh_request *poll = feeder->poll;
    int64_t bytes = 0;
    int ranges = 0;

    while (
        reply.updates_count < COPY_ITEMS_MAX && bytes < FEEDER_REPLY_BYTES &&
        ranges < FEEDER_RANGES_MAX &&
        feed_next_update(feeder, &poll->arena, &updates[reply.updates_count])) {
        int32_t more = updates[reply.updates_count++].records.bytes;

        bytes += more;
        ranges += more > 0;
    }
    if (reply.updates_count > 0) {
        feeder->poll = NULL;
        env_timer_set(feeder->copies->env, &feeder->expiry, FEEDER_EXPIRY_MS);
        copy_reply_encode(mesh_reply_begin(poll), COPY_VERSION, &reply);
        mesh_reply(poll);
    }
}

bool feeders_see_progress(const struct copies *copies, int32_t follower)
{
    list_each(node, &copies->feeders)
    {
        const struct feeder *feeder = container_of(node, struct feeder, node);

        if (feeder->follower == follower &&
            copies->ticked_ms < feeder->progress_until_ms) {
            return true;
        }
    }
    return false;
}

static bool feeders_have_poll(const struct copies *copies, int32_t follower)
{
    list_each(node, &copies->feeders)
    {
        const struct feeder *feeder = container_of(node, struct feeder, node);

        if (feeder->follower == follower && feeder->poll != NULL) {
            return true;
        }
    }
    return false;
}

/* A follower whose poll waits here has a reason to send nothing. */
bool feeders_note_wait(struct copies *copies, int32_t follower)
{
    int64_t lag_ms = copies->replication->options.replica_lag_ms;
    int64_t now_ms = env_now_ms(copies->env);
    struct silence *silence = silence_find(copies, follower);

    if (silence == NULL) {
        silence = MEM_NEW(struct silence);
        silence->follower = follower;
        list_push(&copies->silences, &silence->node);
    }
    if (now_ms >= silence->until_ms) {
        silence->since_ms = copies->ticked_ms;
    }
    silence->until_ms = now_ms + COPY_TICK_MS + lag_ms;
    return copies->ticked_ms - silence->since_ms >= lag_ms &&
           !feeders_have_poll(copies, follower);
}

void feeders_send(struct copies *copies)
{
    list_each(node, &copies->feeders)
    {
        struct feeder *feeder = container_of(node, struct feeder, node);

        if (feeder->poll != NULL && (!list_is_empty(&feeder->due) ||
                                     !list_is_empty(&feeder->in_sync.waiting) ||
                                     !list_is_empty(&feeder->behind.waiting))) {
            feeder_answer(feeder);
        }
    }
}

void feeders_close(struct copies *copies)
{
    list_each_safe(node, &copies->feeders)
    {
        feeder_close(container_of(node, struct feeder, node));
    }
    list_each_safe(node, &copies->silences)
    {
        list_remove(node);
        mem_free(container_of(node, struct silence, node));
    }
}
