/* handover.c - the control loop notes changes of the coordinator, and the loops
 * of the connections read them. */
#include "server/api/handover.h"

#include "base/mem.h"
#include "coordinator/group/committed.h"
#include "io/net/conn_login.h"

#include <pthread.h>

enum {
    /* The default session time-outs. A member that is later has expired. */
    REJOIN_MS = 30000,
    LISTED_MS = 60000,
    CACHED_MS = 900000, /* librdkafka's default metadata.max.age.ms */
    /* librdkafka asks again only if it has waited for a second. */
    OFFSETS_MS = 2000,
    /* This close comes later: without its ordinary connection, the producer has
     * no broker to ask, and would ignore the other close. */
    LOOKUP_MS = 2 * OFFSETS_MS,
    /* A producer that reconnects later than this wakes itself. It is less than
     * OFFSETS_MS, so that the second close is the last. */
    RECONNECT_MS = 1500,
    KAFKAJS_FETCH_VERSION = 11,
    PLATFORMATIC_METADATA_VERSION = 12,
    FORMERS_MAX = HANDOVER_LISTED_MAX - 1,
    ARRIVALS_MAX = 4096,
    ARRIVAL_ELECTION_BITS = 20,
};

struct handover_former {
    int32_t id;
    struct brokers *brokers; /* has its address, also after it has left */
    int64_t until_ms;
};

/* Events that the control loop counts; it writes last_ms before count. */
struct handover_changes {
    _Atomic int64_t last_ms;
    _Atomic uint32_t count;
};

struct handover {
    struct controller_watch watch;
    struct controller *controller;
    int32_t coordinator_id;
    struct handover_changes moves; /* to another coordinator */
    /* Elections of a controller. The winner may be the former coordinator, or
     * may have just started, so not every election counts as a move. */
    struct handover_changes elections;
    /* Producers whose offsets have reached this broker, by producer id. One may
     * displace another, which costs that producer a needless close. */
    _Atomic uint64_t arrivals[ARRIVALS_MAX];
    /* Until then, a new connection may replace one that was closed to wake its
     * producer. */
    _Atomic int64_t reconnects_until_ms;
    pthread_mutex_t lock;
    struct handover_former formers[FORMERS_MAX]; /* a ring, under the lock */
};

static int64_t handover_now_ms(void)
{
    return env_now_ms(loop_env(loop_current()));
}

static void handover_count(struct handover_changes *changes)
{
    changes->last_ms = handover_now_ms();
    changes->count++;
}

static void handover_note_role(struct controller_watch *watch)
{
    handover_count(&container_of(watch, struct handover, watch)->elections);
}

static void handover_note(struct controller_watch *watch)
{
    struct handover *handover = container_of(watch, struct handover, watch);
    const struct state *state = controller_state(handover->controller);
    struct handover_former *former =
        &handover->formers[handover->moves.count % FORMERS_MAX];
    int32_t old_id = handover->coordinator_id;

    handover->coordinator_id = state->coordinators[0].broker_id;
    if (old_id < 0 || old_id == handover->coordinator_id) {
        return;
    }
    pthread_mutex_lock(&handover->lock);
    brokers_unref(former->brokers);
    *former = (struct handover_former){
        old_id, state->brokers == NULL ? NULL : brokers_ref(state->brokers),
        handover_now_ms() + LISTED_MS};
    pthread_mutex_unlock(&handover->lock);
    handover_count(&handover->moves);
}

static void handover_applied(struct controller_watch *watch,
                             const struct state_result *result)
{
    if (result->coordinators_changed) {
        handover_note(watch);
    }
}

struct handover *handover_open(struct controller *controller)
{
    struct handover *handover = MEM_NEW(struct handover);

    handover->controller = controller;
    handover->coordinator_id =
        controller_state(controller)->coordinators[0].broker_id;
    handover_count(&handover->elections);
    handover->watch.role = handover_note_role;
    handover->watch.applied = handover_applied;
    handover->watch.installed = handover_note;
    pthread_mutex_init(&handover->lock, NULL);
    controller_watch(controller, &handover->watch);
    return handover;
}

void handover_close(struct handover *handover)
{
    controller_unwatch(&handover->watch);
    for (int i = 0; i < FORMERS_MAX; i++) {
        brokers_unref(handover->formers[i].brokers);
    }
    pthread_mutex_destroy(&handover->lock);
    mem_free(handover);
}

/* Whether the last change was within span_ms. True at most once for each
 * connection and change. */
static bool handover_take(const struct handover_changes *changes,
                          struct conn *conn, int64_t span_ms)
{
    uint32_t count = changes->count;

    if (conn_stamp(conn) == count) {
        return false;
    }
    conn_set_stamp(conn, count);
    return handover_now_ms() < changes->last_ms + span_ms;
}

/* New connections are told too: a consumer opens them when the old coordinator
 * led its partitions. Their first request is spared, so that a client which
 * reconnects after each error still gets records. */
bool handover_take_rejoin(struct api_request *r)
{
    struct conn *conn = r->request->conn;

    return r->version == KAFKAJS_FETCH_VERSION &&
           conn_mark(conn) == API_CLIENT_UNANNOUNCED &&
           conn_request_count(conn) >= 2 &&
           handover_take(&r->api->handover->moves, conn, REJOIN_MS);
}

static bool handover_may_hang(const struct api_request *r)
{
    return conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA &&
           controller_is_clustered(r->api->options.controller);
}

static bool handover_wake(const struct conn *conn, void *arg)
{
    struct handover *handover = arg;

    (void)conn;
    handover->reconnects_until_ms = handover_now_ms() + RECONNECT_MS;
    return true;
}

static bool handover_wake_after_election(const struct conn *conn, void *arg)
{
    const struct handover *handover = arg;

    return conn_stamp(conn) != handover->elections.count &&
           handover_wake(conn, arg);
}

static bool handover_wake_again(const struct conn *conn, void *arg)
{
    (void)arg;
    return conn_is_unused(conn);
}

/* The producer ignores the first close if it has no other connection, or has
 * just lost one. But that close makes it open one, so the second close works.
 * The new connection does not tell whose it is. */
void handover_note_connection(struct api_request *r)
{
    if (handover_may_hang(r) &&
        handover_now_ms() < r->api->handover->reconnects_until_ms) {
        conn_close_later(r->request->conn, OFFSETS_MS, handover_wake_again,
                         NULL);
    }
}

/* An entry of handover->arrivals. It is valid until the next election. */
static uint64_t handover_arrival(const struct handover *handover,
                                 int64_t producer_id)
{
    return ((uint64_t)producer_id << ARRIVAL_ELECTION_BITS) +
           handover->elections.count;
}

void handover_note_offsets(struct api_request *r, int64_t producer_id)
{
    struct handover *handover = r->api->handover;

    if (handover_may_hang(r)) {
        handover->arrivals[(uint64_t)producer_id % ARRIVALS_MAX] =
            handover_arrival(handover, producer_id);
    }
}

/* Without this connection, the producer looks for its transaction's coordinator
 * until there is one. So a long election needs no further closes. */
void handover_expect_offsets(struct api_request *r, int64_t producer_id)
{
    struct handover *handover = r->api->handover;
    struct conn *conn = r->request->conn;

    if (handover_may_hang(r)) {
        bool may_be_stale =
            handover_take(&handover->elections, conn, CACHED_MS) &&
            handover->arrivals[(uint64_t)producer_id % ARRIVALS_MAX] !=
                handover_arrival(handover, producer_id);

        conn_close_later(conn, OFFSETS_MS,
                         may_be_stale ? handover_wake
                                      : handover_wake_after_election,
                         handover);
    }
}

/* A FindCoordinator whose answer waits for a look at the transaction. */
struct handover_lookup {
    struct call call;
    struct api_request *r;
    struct str id;
    bool is_unfinished;
};

/* On the control loop. A producer that hangs does not notice a timeout, which
 * aborts its transaction with a higher epoch. */
static void handover_lookup_run(struct call *call)
{
    struct handover_lookup *lookup =
        container_of(call, struct handover_lookup, call);
    const struct transaction *txn = transactions_find(
        &controller_state(lookup->r->api->options.controller)->transactions,
        lookup->id);

    lookup->is_unfinished =
        txn != NULL &&
        (txn->head.state == TXN_ONGOING ||
         (txn->head.state != TXN_EMPTY &&
          !txn_producer_eq(txn->head.writer, txn->head.producer)));
    call_return(call);
}

static void handover_lookup_done(struct call *call)
{
    struct handover_lookup *lookup =
        container_of(call, struct handover_lookup, call);

    if (lookup->is_unfinished) {
        conn_close_later(lookup->r->request->conn, LOOKUP_MS, NULL, NULL);
    }
    api_answer_end(lookup->r);
}

/* The producer's new connection to the coordinator wakes it too, but that can
 * come within a second of its last search for the group's coordinator. */
void handover_answer_found(struct api_request *r, struct str transactional_id)
{
    struct handover_lookup *lookup;

    if (!handover_may_hang(r) || !handover_take(&r->api->handover->elections,
                                                r->request->conn, CACHED_MS)) {
        api_answer_end(r);
        return;
    }
    lookup = ARENA_NEW(r->arena, struct handover_lookup);
    *lookup = (struct handover_lookup){
        .call = {.run = handover_lookup_run, .done = handover_lookup_done},
        .r = r,
        .id = transactional_id};
    call_start(&lookup->call, controller_loop(r->api->options.controller));
}

void handover_note_end(struct api_request *r)
{
    conn_keep_open(r->request->conn);
}

/* The admin client can handle the errors. By default it asks for unstable
 * offsets, which tells it from the consumer. */
bool handover_hides_refusal(const struct api_request *r,
                            const struct committed_fetch *fetch)
{
    return conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA &&
           fetch->require_stable && fetch->groups_count == 1 &&
           !fetch->groups[0].all &&
           (fetch->groups[0].err == ERR_NOT_COORDINATOR ||
            fetch->groups[0].err == ERR_COORDINATOR_NOT_AVAILABLE);
}

/* Gives the new number of brokers in out. broker: may be NULL. */
static int32_t handover_list(const struct directory *directory,
                             const struct broker *broker,
                             struct directory_broker *out, int32_t count)
{
    struct api_request *r = directory->r;
    struct directory listed = {.brokers = out, .count = count};
    struct directory_broker *next = &out[count];

    if (broker == NULL || broker->id == r->api->options.node_id ||
        directory_find(directory, broker->id) != NULL ||
        directory_find(&listed, broker->id) != NULL ||
        !api_reach(r, broker, &next->host, &next->port)) {
        return count;
    }
    next->id = broker->id;
    next->host = arena_str(r->arena, next->host);
    next->rack = arena_str(r->arena, broker->rack);
    return count + 1;
}

int32_t handover_list_former(const struct directory *directory,
                             struct directory_broker out[HANDOVER_LISTED_MAX])
{
    struct api_request *r = directory->r;
    struct handover *handover = r->api->handover;
    const struct image *image = controller_image(r->api->options.controller);
    uint32_t client = conn_mark(r->request->conn);
    int32_t count;

    if (r->version < PLATFORMATIC_METADATA_VERSION ||
        (client != API_CLIENT_UNANNOUNCED &&
         client != API_CLIENT_PLATFORMATIC)) {
        return 0;
    }
    /* A successor may fence the coordinator before it takes its groups. */
    count = handover_list(
        directory,
        brokers_find(image->brokers, image->coordinators[0].broker_id), out, 0);
    pthread_mutex_lock(&handover->lock);
    for (int i = 0; i < FORMERS_MAX; i++) {
        const struct handover_former *former = &handover->formers[i];

        if (handover_now_ms() < former->until_ms) {
            count = handover_list(directory,
                                  brokers_find(former->brokers, former->id),
                                  out, count);
        }
    }
    pthread_mutex_unlock(&handover->lock);
    return count;
}
