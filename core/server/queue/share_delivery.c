/* share_delivery.c - finds records for a fetch, or lets it wait in line.
 *
 * A pass visits the session's partitions in turn. A visit may scan the log for
 * new records; then it reserves ready records, reads them, and locks those that
 * the answer has. A pass without records is repeated when a queue has work. */
#include "server/queue/queues_private.h"

#include "plugin/view/view_skips.h"
#include "storage/log/log_tier.h"

enum {
    /* A fetch that has records looks for more only this long, because the locks
     * of its first records are already running out. */
    PASS_MS = 250,
    HOLDER_WAIT_MS_MIN = 5,
    READ_PAUSE_MS = 50,
    STORE_PAUSE_MS = 500, /* unless the block arrives earlier */
    STAGGER_MS_MAX = 500,
    ROUTES_AT_ONCE = 10000,
    /* A routed record takes about 300 bytes. So one scan fills less than a
     * tenth of the reserve. */
    SCAN_BYTES_FOR_RECORD = 4096,
};

static const char second_user[] =
    "another user reads this view in the same share group, and may see other "
    "records; run all members as one user, or give each user its own group";

static const char store_failure[] =
    "the queue waits for " QUEUE_STORE_WAIT "; see `tidemark cluster status`";

static void share_delivery_run(struct share_request *request);

/* How many more records the fetch may take. */
static int64_t share_delivery_room(const struct share_request *request)
{
    int32_t per_member = request->session->group->settings.per_member;
    int64_t room = request->max_records - request->pass.records;

    return per_member == 0 ? room
                           : MIN(room, per_member - request->session->held);
}

/* How many new records the queue may open. */
static int64_t share_delivery_new_room(const struct hosted_queue *queue)
{
    const struct share_group *group = queue->group;
    const struct queues *queues = group->loop->queues;
    int64_t room = queues_reserve_bytes(queues) / SCAN_BYTES_FOR_RECORD;

    if (share_group_is_full(group) ||
        queue_store_is_full(queues->store, group->id)) {
        room = MAX(QUEUES_OPEN_MIN - queue_stats(queue->core).open, 0);
    }
    return MIN(queue_room(queue->core), room);
}

static bool share_delivery_can_scan(const struct hosted_queue *queue)
{
    return queue->scanner == NULL &&
           (queue_has_unrouted(queue->core) ||
            (queue_next(queue->core) < MIN(queue->end, queue->limit) &&
             share_delivery_new_room(queue) > 0));
}

/* Scans also when some records are ready, but too few to fill the answer.
 * Otherwise one busy key would keep later keys out. With a router, this stops
 * once half of the window is used, because small scans cost more than they
 * gain. */
static bool share_delivery_wants_scan(const struct session_partition *partition)
{
    const struct hosted_queue *queue = partition->queue;
    struct queue_stats stats;
    bool has_few;

    if (!share_delivery_can_scan(queue)) {
        return false;
    }
    stats = queue_stats(queue->core);
    has_few = stats.states[QUEUE_READY] <
              share_delivery_room(partition->session->fetch);
    if (queue->group->settings.router == NULL) {
        return has_few;
    }
    return queue_has_unrouted(queue->core) ||
           !queue_has_ready_for(partition->member) ||
           (has_few && stats.open < queue_room(queue->core));
}

/* Whether a visit would do anything. The queue must be refreshed. */
static bool share_delivery_has_work(const struct session_partition *partition)
{
    if (partition->queue->core == NULL) {
        return hosted_load_is_due(partition->queue);
    }
    return partition->member == NULL ||
           (!hosted_queue_is_paused(partition->queue) &&
            share_delivery_room(partition->session->fetch) > 0 &&
            (queue_has_ready_for(partition->member) ||
             share_delivery_wants_scan(partition)));
}

static struct share_item *
share_delivery_item(struct session_partition *partition)
{
    const struct queue_place *place = &partition->queue->writer.place;

    if (partition->item == NULL) {
        partition->item = share_request_add(partition->session->fetch,
                                            place->topic_id, place->partition);
    }
    return partition->item;
}

/* Only a new error ends the wait, or the client would ask in a tight loop. */
static void share_delivery_fail(struct session_partition *partition,
                                enum err err)
{
    share_delivery_item(partition)->err = err;
    partition->session->fetch->pass.has_new_error |= err != partition->last_err;
    partition->last_err = err;
}

/* Whether the session's fetch may still get records of this partition. */
static bool share_delivery_is_open(const struct session_partition *partition)
{
    return partition->is_fetched &&
           (partition->item == NULL || !partition->item->err);
}

/* The partition whose turn it is. */
static struct session_partition *
share_delivery_current(const struct share_session *session)
{
    return session_partition_of(session->partitions.next);
}

static void share_delivery_advance(struct share_request *request)
{
    struct list *partitions = &request->session->partitions;

    list_push(partitions, list_pop(partitions));
    request->pass.left--;
    request->pass.has_scanned = false;
}

static bool share_delivery_is_stuck(const struct queue_read *read)
{
    return read->found.end <=
           (read->wanted.count > 0 ? read->wanted.items[0].first : read->from);
}

/* The queue cannot be read for now. */
static void share_delivery_pause(struct share_request *request,
                                 struct hosted_queue *queue)
{
    const struct queue_read *read = &request->pass.read;
    bool is_of_store = read->store_offset >= 0;

    hosted_queue_pause(queue, is_of_store ? STORE_PAUSE_MS : READ_PAUSE_MS);
    if (!read->err) {
        queue->loading_offset = read->store_offset;
    } else if (request->session != NULL) {
        struct session_partition *partition =
            share_delivery_current(request->session);

        share_delivery_fail(partition, read->err);
        partition->item->message = is_of_store ? store_failure : NULL;
    }
}

/* Each new block is a short wait, so only a long or failed one is reported. */
static void share_delivery_note_wait(struct hosted_queue *queue,
                                     const struct queue_read *read)
{
    int64_t now_ms = env_now_ms(queue->group->loop->env);

    if (read->store_offset < 0) {
        queue->store_since_ms = 0;
        queue->waits_for = read->waits_for;
        return;
    }
    if (queue->store_since_ms == 0) {
        queue->store_since_ms = now_ms;
        queue->waits_for = NULL;
    }
    if (read->err || now_ms - queue->store_since_ms >= HOLDUP_STALL_MS) {
        queue->waits_for = read->waits_for;
    }
}

static void share_delivery_scanned(struct share_request *request,
                                   struct hosted_queue *queue)
{
    const struct queue_read *read = &request->pass.read;
    struct queue_time time = queues_time(request->loop);
    const struct session_partition *partition =
        request->session ? share_delivery_current(request->session) : NULL;

    queue->scanner = NULL;
    share_delivery_note_wait(queue, read);
    if (share_delivery_is_stuck(read)) {
        if (partition == NULL || !queue_has_ready_for(partition->member)) {
            share_delivery_pause(request, queue);
        }
    } else if (read->kind == QUEUE_READ_NEW) {
        queue_admit(queue->core, &read->found, time);
    } else {
        queue_route(queue->core, read->wanted, &read->found, time);
    }
}

/* Locks the records that were read, and moves their bytes into the answer. */
static void share_delivery_take(struct share_request *request,
                                struct session_partition *partition)
{
    struct share_pass *pass = &request->pass;
    struct queue_time time = queues_time(request->loop);
    struct share_session *session = partition->session;
    struct queue_ranges acquired = queue_deliver(
        partition->member, &pass->read.found, time, request->arena);
    struct share_item *item;

    partition->is_reserved = false;
    share_delivery_note_wait(partition->queue, &pass->read);
    if (share_delivery_is_stuck(&pass->read)) {
        if (pass->records > 0) {
            /* Answers now. This partition keeps its turn for the next fetch. */
            pass->left = 0;
            return;
        }
        share_delivery_pause(request, partition->queue);
    }
    share_delivery_advance(request);
    if (acquired.count == 0) {
        return;
    }
    item = share_delivery_item(partition);
    item->acquired = acquired;
    item->range = pass->read.range;
    item->rendered = pass->read.rendered;
    pass->read.range = (struct log_range){0};
    if (pass->records == 0) {
        session->delivered_ms = time.now_ms;
        session->answers++;
        session->unread_answer = request->fetches_ahead ? session->answers : 0;
    }
    for (int32_t i = 0; i < acquired.count; i++) {
        struct queue_range *range = &acquired.items[i];

        pass->records += range->last - range->first + 1;
        /* As in Kafka, a client never sees a count above the limit. */
        range->deliveries = (int16_t)MIN(
            range->deliveries, session->group->settings.deliveries - 1);
    }
    request->bytes += item->range.bytes;
    request->lock_ms = session->group->settings.lock_ms;
    if (pass->is_alone || request->bytes >= request->max_bytes ||
        share_delivery_room(request) <= 0) {
        pass->left = 0;
    }
}

static void share_delivery_end_read(struct share_request *request)
{
    struct hosted_queue *queue = request->pass.reading;
    struct share_session *session = request->session;

    if (queue->scanner == request) {
        share_delivery_scanned(request, queue);
    } else if (session != NULL &&
               share_delivery_current(session)->is_reserved) {
        share_delivery_take(request, share_delivery_current(session));
    }
    request->scanned_bytes += request->pass.read.scanned_bytes;
    log_range_unpin(&request->pass.read.range);
    arena_reset(&request->pass.scratch);
    request->pass.reading = NULL;
    queue->reads--;
    hosted_queue_touch(queue);
}

static void share_delivery_read_done(struct queue_read *read)
{
    struct share_request *request =
        container_of(read, struct share_request, pass.read);
    struct queue_source source;

    /* A new leader epoch or new plugins make the result void. */
    if (hosted_queue_refresh(request->pass.reading, &source)) {
        read->err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    share_delivery_end_read(request);
    share_delivery_run(request);
}

static void share_delivery_read(struct share_request *request,
                                struct hosted_queue *queue,
                                enum queue_read_kind kind,
                                struct queue_ranges wanted)
{
    struct share_pass *pass = &request->pass;

    pass->read = (struct queue_read){
        .options = &request->queues->options,
        .place = &queue->writer.place,
        .settings = &queue->group->settings,
        .kind = kind,
        .reader = request->reader,
        .from = queue_next(queue->core),
        .max_records = share_delivery_new_room(queue),
        .wanted = wanted,
        .max_bytes = request->max_bytes - request->bytes,
        .whole_first = pass->records == 0,
        .arena = kind == QUEUE_READ_RECORDS ? request->arena : &pass->scratch,
        .done = share_delivery_read_done};
    pass->reading = queue;
    queue->reads++;
    if (queue_read_start(&pass->read)) {
        share_delivery_end_read(request);
    }
}

static void share_delivery_scan(struct share_request *request,
                                struct hosted_queue *queue)
{
    struct queue_ranges wanted =
        queue_unrouted(queue->core, ROUTES_AT_ONCE, &request->pass.scratch);

    request->pass.has_scanned = true;
    queue->scanner = request;
    share_delivery_read(request, queue,
                        wanted.count > 0 ? QUEUE_READ_ROUTES : QUEUE_READ_NEW,
                        wanted);
}

/* Pauses the queue for a random time before it repeats a last delivery.
 * Otherwise two brokers could give their records to the same workers each time,
 * and a healthy record would die with one that ends its workers. */
static bool share_delivery_stagger(const struct session_partition *partition)
{
    struct hosted_queue *queue = partition->queue;
    const struct share_group *group = queue->group;
    uint16_t random;

    if (queue->is_staggered ||
        queue_store_work_elsewhere_ms(queue->writer.store, group->id) == 0 ||
        queue_next_deliveries(partition->member) < group->settings.deliveries) {
        return false;
    }
    queue->is_staggered = true;
    env_random(group->loop->env, &random, sizeof(random));
    hosted_queue_pause(queue, random % STAGGER_MS_MAX);
    return true;
}

static void share_delivery_reserve(struct share_request *request,
                                   struct session_partition *partition)
{
    struct queue_reservation reservation = {
        .answer = partition->session->answers + (request->pass.records == 0),
        .max_records = (int32_t)share_delivery_room(request),
        .to_batch_end = request->to_batch_end,
        .is_first = request->pass.records == 0};

    queue_reserve(partition->member, &reservation, &request->pass.scratch);
    if (reservation.ranges.count == 0) {
        arena_reset(&request->pass.scratch);
        /* The oldest record has its last retry, and needs an answer of its own.
         * This partition keeps its turn for the next fetch. */
        request->pass.left = 0;
        return;
    }
    partition->is_reserved = true;
    request->pass.is_alone = reservation.is_alone;
    share_delivery_read(request, partition->queue, QUEUE_READ_RECORDS,
                        reservation.ranges);
}

/* A record that a view hides from one member is finished for all. So the first
 * user of such a queue keeps other users out. */
static bool share_delivery_is_second_user(const struct session_partition *own,
                                          const struct queue_source *source)
{
    struct view_skips_place place = {.view = source->named,
                                     .source = source->topic};

    list_each(node, &own->queue->partitions)
    {
        const struct session_partition *first =
            container_of(node, struct session_partition, queue_node);

        if (first->member != NULL) {
            return !str_eq(first->session->principal,
                           own->session->principal) &&
                   view_skips_are_by_reader(&place);
        }
    }
    return false;
}

/* Loads and joins the partition's queue. Returns whether it has work. */
static bool share_delivery_prepare(struct share_request *request,
                                   struct session_partition *partition)
{
    struct share_session *session = partition->session;
    struct hosted_queue *queue = partition->queue;
    struct queue_source source;
    enum err err = share_request_authorize(request, session->group,
                                           queue->writer.place.topic_id);

    err = err ? err : hosted_queue_refresh(queue, &source);
    if (!err && topic_is_view(source.named) &&
        share_delivery_is_second_user(partition, &source)) {
        err = ERR_TOPIC_AUTHORIZATION_FAILED;
        share_delivery_item(partition)->message = second_user;
        hosted_queue_warn(queue, "%s", second_user);
    }
    if (err) {
        share_delivery_fail(partition, err);
        return false;
    }
    if (queue->core == NULL && queue->store_since_ms != 0) {
        share_delivery_fail(partition, ERR_KAFKA_STORAGE_ERROR);
        partition->item->message = store_failure;
    }
    if (hosted_load_is_due(queue)) {
        hosted_load_start(queue, &source);
    }
    if (queue->core != NULL && partition->member == NULL) {
        partition->member = queue_join(queue->core, session->member_id,
                                       session->client_id, &session->held);
        partition->last_err = ERR_NONE;
        share_session_confirm(partition);
    }
    return queue->core != NULL && share_delivery_has_work(partition);
}

/* One step of the visit of the current partition. */
static void share_delivery_visit(struct share_request *request)
{
    struct session_partition *partition =
        share_delivery_current(request->session);
    bool has_work = share_delivery_is_open(partition) &&
                    share_delivery_prepare(request, partition);

    if (has_work && !request->pass.has_scanned &&
        share_delivery_wants_scan(partition)) {
        share_delivery_scan(request, partition->queue);
    } else if (has_work && queue_has_ready_for(partition->member) &&
               !share_delivery_stagger(partition)) {
        share_delivery_reserve(request, partition);
    } else {
        share_delivery_advance(request);
    }
}

/* Whether the fetch must be answered, even in the middle of a pass. A change of
 * the security facts ends it, because the rights that were checked may have
 * been revoked. */
static bool share_delivery_is_over(const struct share_request *request)
{
    struct share_session *session = request->session;

    if (session == NULL || request->max_records <= 0 ||
        request->max_bytes == 0) {
        return true;
    }
    share_group_refresh(session->group);
    return session->group->image->auth->version != request->auth_version ||
           (request->pass.records > 0 &&
            env_now_ms(request->loop->env) - session->delivered_ms >= PASS_MS);
}

/* Before the fetch waits, touches each queue that would not wake it: the queue
 * has got work since its visit, or does not watch its log yet. */
static void share_delivery_wait(struct share_request *request)
{
    list_each(node, &request->session->partitions)
    {
        struct session_partition *partition = session_partition_of(node);

        if (share_delivery_is_open(partition) &&
            (list_is_empty(&partition->queue->waiter.node) ||
             share_delivery_has_work(partition))) {
            hosted_queue_touch(partition->queue);
        }
    }
}

static void share_delivery_run(struct share_request *request)
{
    struct share_pass *pass = &request->pass;

    while (pass->left > 0 && !share_delivery_is_over(request)) {
        share_delivery_visit(request);
        if (pass->reading != NULL) {
            return;
        }
    }
    if (pass->records > 0 || pass->has_new_error ||
        request->scanned_bytes >= request->max_bytes ||
        share_delivery_is_over(request) ||
        env_now_ms(request->loop->env) >= pass->deadline_ms ||
        budget_is_over(request->queues->budget)) {
        share_request_answer(request);
    } else {
        share_delivery_wait(request);
    }
}

static bool share_delivery_is_waiting(const struct share_request *request)
{
    return !list_is_empty(&request->node) && request->pass.reading == NULL;
}

/* A program reads its first answer, but may leave before later ones. So a new
 * session begins with the record whose last delivery was excused most often. */
static void share_delivery_choose_first(struct share_session *session)
{
    int32_t most = session->group->settings.deliveries - 1;

    list_each_safe(node, &session->partitions)
    {
        const struct queue_member *member = session_partition_of(node)->member;

        if (member != NULL && queue_next_deliveries(member) > most) {
            most = queue_next_deliveries(member);
            list_remove(node);
            list_push_first(&session->partitions, node);
        }
    }
}

void share_delivery_resume(struct share_request *request)
{
    if (share_delivery_is_waiting(request)) {
        if (request->session->answers == 0) {
            share_delivery_choose_first(request->session);
        }
        request->pass.left = map_count(&request->session->by_key);
        share_delivery_run(request);
    }
}

static void share_delivery_time_out(struct env_timer *timer)
{
    struct share_request *request =
        container_of(timer, struct share_request, timer);

    request->pass.deadline_ms = 0;
    if (share_delivery_is_waiting(request)) {
        share_request_answer(request);
    }
}

static int64_t share_delivery_wait_ms(const struct share_request *request,
                                      int64_t now_ms)
{
    const struct share_session *session = request->session;
    int64_t elsewhere_ms =
        queue_store_elsewhere_ms(request->queues->store, session->group->id);
    int64_t wait_ms =
        list_is_empty(&session->partitions) ? 0 : request->max_wait_ms;

    /* franz-go fetches ahead, and its acknowledgements wait for this answer. */
    if (session->held > 0) {
        wait_ms = MIN(wait_ms, MAX((now_ms - session->delivered_ms) / 4,
                                   HOLDER_WAIT_MS_MIN));
    }
    /* librdkafka asks one broker at a time, so a long wait here would keep it
     * from a broker that has records. The wait grows while the group is idle
     * there. Its minimum of 1 ms for each session limits the group to one fetch
     * a millisecond. */
    if (request->asks_brokers_in_turn && elsewhere_ms > 0) {
        wait_ms =
            MIN(wait_ms, MAX((now_ms - elsewhere_ms) / 4,
                             (int64_t)map_count(&session->group->sessions)));
    }
    return wait_ms;
}

void share_delivery_begin(struct share_request *request)
{
    int64_t now_ms = env_now_ms(request->loop->env);
    int64_t wait_ms = share_delivery_wait_ms(request, now_ms);

    request->fetches_ahead |= request->session->held > 0;
    request->pass.deadline_ms = now_ms + wait_ms;
    request->pass.scratch.budget = request->queues->budget;
    request->timer.fire = share_delivery_time_out;
    env_timer_set(request->loop->env, &request->timer, wait_ms);
    list_push(&request->session->group->line, &request->node);
    share_delivery_resume(request);
}

void share_delivery_end(struct share_session *session)
{
    struct share_request *request = session->fetch;

    if (request == NULL) {
        return;
    }
    session->fetch = NULL;
    request->session = NULL;
    if (share_delivery_is_waiting(request)) {
        share_request_answer(request);
    } else if (request->pass.reading != NULL) {
        share_session_give_back(share_delivery_current(session));
        list_remove(&request->node);
    }
}

/* The log will wake the queue when it grows, when its leader changes, or when a
 * block arrives from the store. */
static void share_delivery_watch(struct hosted_queue *queue,
                                 const struct queue_source *source)
{
    bool waits;

    replica_wait_cancel(&queue->waiter);
    waits = queue_source_is_stable(source, &queue->group->settings)
                ? replica_wait_stable(source->replica, &queue->waiter,
                                      queue->end + 1)
                : replica_wait(source->replica, &queue->waiter, queue->end + 1);
    if (!waits) {
        hosted_queue_touch(queue);
    }
    /* In this order, no arrival is missed. */
    if (queue->loading_offset >= 0 && hosted_queue_is_paused(queue) &&
        !log_is_loading(replica_log(source->replica), queue->loading_offset)) {
        hosted_queue_pause(queue, 0);
    }
}

void share_delivery_serve(struct hosted_queue *queue)
{
    struct queue_source source;
    enum err err = hosted_queue_refresh(queue, &source);

    list_each_safe(node, &queue->group->line)
    {
        struct share_request *request =
            container_of(node, struct share_request, node);
        struct session_partition *partition;

        if (queue->core != NULL && !queue_has_ready(queue->core) &&
            !share_delivery_can_scan(queue)) {
            break;
        }
        partition = map_find(&request->session->by_key,
                             share_key(&queue->writer.place));
        if (partition != NULL && share_delivery_is_open(partition) &&
            (err || share_delivery_has_work(partition))) {
            share_delivery_resume(request);
        }
    }
    if (queue->core != NULL && !list_is_empty(&queue->group->line)) {
        share_delivery_watch(queue, &source);
    }
}
