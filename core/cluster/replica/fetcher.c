/* fetcher.c - the follower's end of a link to one loop of a leader.
 *
 * It says hello, then keeps a poll waiting. Reports go with the next poll, or
 * as a message while one waits. If a call fails, updates or reports may be
 * lost: all sessions end, and it says hello again.
 *
 * A partition is first looked for on the leader's loop with this loop's number.
 * A leader with another number of loops names the right one. */
#include "cluster/replica/copy.h"

#include "base/mem.h"
#include "storage/wal/barrier.h"
#include "base/trace.h"
#include "cluster/replica/replica_room.h"

enum {
    FETCHER_PAUSE_MS_MIN = 5,
    FETCHER_PAUSE_MS_MAX = 320,
    FETCHER_RETRIES_PER_MS = 16, /* many partitions make the pause longer */
    FETCHER_COMPLAIN_MS = 2000,  /* a usual failover is over by then */
};

struct fetcher {
    struct list node;
    struct copies *copies;
    int32_t leader;
    uint8_t shard; /* the leader's loop */
    int64_t channel;
    struct list members; /* copy.member */
    struct list due;     /* copy.due: they may have something to report */
    struct list resting; /* copy.due: they wait for the end of the pause */
    struct mesh_call call;
    struct env_timer pause;
    int64_t pause_ms;
    int64_t resumed_count; /* after the last pause */
    int64_t needed_ms;     /* since then it has had members and no greeting */
    bool has_complained;
    bool is_pausing;
    bool is_greeted;
    bool is_calling;
};

static void fetcher_resume(struct env_timer *timer)
{
    struct fetcher *fetcher = container_of(timer, struct fetcher, pause);

    fetcher->is_pausing = false;
    fetcher->pause_ms =
        MIN(fetcher->pause_ms * 2, (int64_t)FETCHER_PAUSE_MS_MAX);
    fetcher->resumed_count = 0;
    list_each(node, &fetcher->resting)
    {
        fetcher->resumed_count++;
    }
    list_move(&fetcher->resting, &fetcher->due);
    replication_send_soon(fetcher->copies);
}

static struct fetcher *fetcher_find_or_create(struct copies *copies,
                                              int32_t leader, uint8_t shard)
{
    struct fetcher *fetcher;

    list_each(node, &copies->fetchers)
    {
        fetcher = container_of(node, struct fetcher, node);
        if (fetcher->leader == leader && fetcher->shard == shard) {
            return fetcher;
        }
    }
    fetcher = MEM_NEW(struct fetcher);
    fetcher->copies = copies;
    fetcher->leader = leader;
    fetcher->shard = shard;
    fetcher->pause.fire = fetcher_resume;
    env_random(copies->env, &fetcher->channel, sizeof(fetcher->channel));
    list_init(&fetcher->members);
    list_init(&fetcher->due);
    list_init(&fetcher->resting);
    list_push(&copies->fetchers, &fetcher->node);
    return fetcher;
}

static void fetcher_join_shard(struct copy *copy, uint8_t shard)
{
    fetcher_leave(copy);
    copy->fetcher =
        fetcher_find_or_create(copy->copies, copy->replica->core.leader, shard);
    copy->fetcher->pause_ms = FETCHER_PAUSE_MS_MIN;
    if (list_is_empty(&copy->fetcher->members)) {
        copy->fetcher->needed_ms = env_now_ms(copy->copies->env);
    }
    list_push(&copy->fetcher->members, &copy->member);
    fetcher_queue(copy);
}

void fetcher_join(struct copy *copy)
{
    fetcher_join_shard(copy, (uint8_t)loop_index(copy->replica->loop));
}

void fetcher_leave(struct copy *copy)
{
    follower_core_end_session(&copy->replica->core);
    list_remove(&copy->member);
    list_remove(&copy->due);
    copy->fetcher = NULL;
    copy->is_repairing = false;
    mem_free(copy->producers);
    copy->producers = NULL;
    follower_keep_abandon(copy);
}

void fetcher_queue(struct copy *copy)
{
    if (list_is_empty(&copy->due)) {
        list_push(&copy->fetcher->due, &copy->due);
        replication_send_soon(copy->copies);
    }
}

void fetcher_retry(struct copy *copy)
{
    struct fetcher *fetcher = copy->fetcher;

    if (copy->is_repairing) {
        return; /* no leader would ask for that cut again */
    }
    follower_core_end_session(&copy->replica->core);
    replica_publish_serving(copy->replica);
    follower_keep_abandon(copy);
    list_remove(&copy->due);
    list_push(&fetcher->resting, &copy->due);
    if (!fetcher->is_pausing) {
        fetcher->is_pausing = true;
        env_timer_set(copy->copies->env, &fetcher->pause,
                      MAX(fetcher->pause_ms,
                          fetcher->resumed_count / FETCHER_RETRIES_PER_MS));
    }
}

/* Logs once why the leader cannot be reached. */
static void fetcher_complain(struct fetcher *fetcher)
{
    struct mesh *mesh = fetcher->copies->mesh;
    const char *failure =
        mesh_failure(mesh, fetcher->leader, MESH_FETCH, fetcher->shard);
    char address[MESH_ADDRESS_BYTES];

    if (!fetcher->has_complained && !list_is_empty(&fetcher->members) &&
        failure != NULL && mesh_address(mesh, fetcher->leader, address)) {
        fetcher->has_complained = true;
        trace(TRACE_WARN, "cannot fetch from broker %d at %s, will retry: %s",
              fetcher->leader, address, failure);
    }
}

static void fetcher_reset(struct fetcher *fetcher)
{
    int64_t now_ms = env_now_ms(fetcher->copies->env);

    if (fetcher->is_greeted) {
        fetcher->needed_ms = now_ms;
    } else if (now_ms - fetcher->needed_ms >= FETCHER_COMPLAIN_MS) {
        fetcher_complain(fetcher);
    }
    mesh_call_end(&fetcher->call);
    fetcher->is_calling = false;
    fetcher->is_greeted = false;
    list_each(node, &fetcher->members)
    {
        fetcher_retry(container_of(node, struct copy, member));
    }
}

/* False: the message is lost. */
static bool fetcher_tell(struct fetcher *fetcher, struct arena *arena,
                         const struct copy_request *request)
{
    struct writer writer;

    if (request->reports_count == 0) {
        return true;
    }
    writer_init(&writer, arena, 512);
    copy_request_encode(&writer, COPY_VERSION, request);
    return mesh_send_shard(fetcher->copies->mesh, fetcher->leader, MESH_FETCH,
                           fetcher->shard, COPY_REPORT, writer_output(&writer));
}

/* Tells the leader to send no more records of the update's session. */
static bool fetcher_decline(struct fetcher *fetcher,
                            const struct copy_reply_update *update)
{
    struct copy_request_report end = {.topic = update->topic,
                                      .partition = update->partition,
                                      .kind = REPORT_END,
                                      .broker_epoch = update->broker_epoch,
                                      .session = update->session};
    struct copy_request request = {
        .channel = fetcher->channel, .reports = &end, .reports_count = 1};

    return fetcher_tell(fetcher, &fetcher->call.arena, &request);
}

/* Gives whether the update's session goes on. */
static bool fetcher_take(struct fetcher *fetcher,
                         const struct copy_reply_update *update)
{
    struct copy *copy =
        copy_find(fetcher->copies, update->topic, update->partition);

    if (copy == NULL || copy->fetcher != fetcher) {
        return false;
    }
    if (update->kind == UPDATE_ELSEWHERE && update->loop >= 0 &&
        update->loop < LOOPS_MAX && (uint8_t)update->loop != fetcher->shard) {
        fetcher_join_shard(copy, (uint8_t)update->loop);
        return false;
    }
    return follower_take(copy, update);
}

/* False: the reply is malformed, or the link has failed. */
static bool fetcher_take_reply(struct fetcher *fetcher)
{
    struct copy_reply reply;
    struct reader reader;

    reader_init(&reader, fetcher->call.reply.ptr, fetcher->call.reply.len);
    copy_reply_decode(&reader, &fetcher->call.arena, COPY_VERSION, &reply);
    if (reader_finish(&reader) != ERR_NONE) {
        return false;
    }
    for (int32_t i = 0; i < reply.updates_count; i++) {
        const struct copy_reply_update *update = &reply.updates[i];

        if (!fetcher_take(fetcher, update) && update->kind == UPDATE_RECORDS &&
            !fetcher_decline(fetcher, update)) {
            return false;
        }
    }
    return true;
}

static void fetcher_answered(struct mesh_call *call)
{
    struct fetcher *fetcher = container_of(call, struct fetcher, call);

    if (call->err || (fetcher->is_greeted && !fetcher_take_reply(fetcher))) {
        fetcher_reset(fetcher);
        return;
    }
    if (fetcher->has_complained) {
        fetcher->has_complained = false;
        trace(TRACE_INFO, "fetching from broker %d again", fetcher->leader);
    }
    mesh_call_end(call);
    fetcher->is_calling = false;
    fetcher->is_greeted = true;
    replication_send_soon(fetcher->copies);
}

static void fetcher_call(struct fetcher *fetcher, uint8_t kind,
                         const struct copy_request *request)
{
    fetcher->is_calling = true;
    fetcher->call = (struct mesh_call){.to = fetcher->leader,
                                       .purpose = MESH_FETCH,
                                       .shard = fetcher->shard,
                                       .kind = kind,
                                       .done = fetcher_answered};
    copy_request_encode(mesh_call_begin(&fetcher->call), COPY_VERSION, request);
    mesh_call(fetcher->copies->mesh, &fetcher->call);
}

/* Only a session lets it delete the records below a higher agreed start. */
static bool fetcher_awaits_room(const struct replica *replica,
                                const struct replica_ends *ends)
{
    const struct replica_core *core = &replica->core;

    return core->session.number == 0 && replica->is_arriving &&
           core->start.offset <= ends->start &&
           replica_room_is_awaited(replica);
}

/* False: the leader has been told all. */
static bool fetcher_describe(struct copy *copy, struct copy_request_report *out)
{
    struct replica *replica = copy->replica;
    struct replica_ends ends = replica_ends(replica);
    int64_t epoch = controller_broker_epoch(copy->copies->controller);
    int level = controller_image(copy->copies->controller)->feature_level;

    if (fetcher_awaits_room(replica, &ends)) {
        fetcher_retry(copy); /* the leader would send its records in vain */
        return false;
    }
    if (replica->core.session.number == 0 ||
        replica->core.session.broker_epoch != epoch) {
        replica->core.defends = level >= STATE_SCHEMA_OF_FEATURES;
        *out = follower_core_begin(&replica->core, &ends, epoch,
                                   ++copy->copies->last_session);
        out->got_damage = copy->got_damage;
        copy->got_damage = false;
    } else if (!follower_core_report(&replica->core, &ends, out)) {
        return false;
    }
    replica->asks_for_room = false;
    /* The watermark waits for this report, so the leader knows in time. */
    out->has_readers =
        level >= STATE_SCHEMA_OF_AGREEMENTS && replica_has_readers(replica);
    out->topic = replica->topic_id;
    out->partition = replica->partition;
    return true;
}

/* Sends one poll or message. */
static void fetcher_report(struct fetcher *fetcher)
{
    struct copy_request_report reports[COPY_ITEMS_MAX];
    struct copy_request request = {.channel = fetcher->channel,
                                   .reports = reports};
    struct arena arena = {0};
    struct list *node;

    while (request.reports_count < COPY_ITEMS_MAX &&
           (node = list_pop(&fetcher->due)) != NULL) {
        if (fetcher_describe(container_of(node, struct copy, due),
                             &reports[request.reports_count])) {
            request.reports_count++;
        }
    }
    if (!fetcher->is_calling) {
        fetcher_call(fetcher, COPY_POLL, &request);
    } else if (!fetcher_tell(fetcher, &arena, &request)) {
        fetcher_reset(fetcher);
    }
    arena_reset(&arena);
}

static void fetcher_send(struct fetcher *fetcher)
{
    while (fetcher->is_greeted &&
           (!fetcher->is_calling || !list_is_empty(&fetcher->due))) {
        fetcher_report(fetcher);
    }
    if (!fetcher->is_calling && !list_is_empty(&fetcher->due)) {
        fetcher_call(fetcher, COPY_HELLO,
                     &(struct copy_request){.channel = fetcher->channel});
    }
}

void fetchers_send(struct copies *copies)
{
    list_each(node, &copies->fetchers)
    {
        fetcher_send(container_of(node, struct fetcher, node));
    }
}

void fetchers_close(struct copies *copies)
{
    struct list *node;

    while ((node = list_pop(&copies->fetchers)) != NULL) {
        struct fetcher *fetcher = container_of(node, struct fetcher, node);

        mesh_call_end(&fetcher->call);
        env_timer_stop(copies->env, &fetcher->pause);
        mem_free(fetcher);
    }
}

uint64_t fetcher_sync_client(const struct fetcher *fetcher)
{
    unsigned number = loop_index(loop_current()) * LOOPS_MAX + fetcher->shard;

    return barrier_leader_client(fetcher->leader, (uint8_t)number);
}
