/* txn_link_ended.c - both ends of Ended.
 *
 * txn_link_ended() sorts the partitions by leader, and starts a leg for each.
 * The leader applies the metadata up to the call's index, so that its gates
 * know the decision, and then asks each partition on its loop. */
#include "coordinator/txn/txn_link_private.h"

#include "base/mem.h"
#include "wire/txn_link.h"

enum {
    ENDED_CALL_MARKERS_MS = 1000, /* a partition answers within twice that */
    ENDED_CALL_TIMEOUT_MS = 3000,
};

/* --- the leader's end --- */

/* Lives in the arena of its request or its leg. */
struct ended_served {
    struct txn_link *link;
    struct arena *arena;
    struct ended_call body;
    struct ended_call_reply reply;
    struct txn_link_wait wait;
    int32_t pending;
    void (*done)(struct ended_served *served);
    void *arg;
};

struct ended_question {
    struct ended_served *served;
    int16_t *error;
    struct call call;
    struct gate_ending ending;
};

static void ended_served_count_down(struct ended_served *served)
{
    if (--served->pending == 0) {
        served->done(served);
    }
}

static void ended_question_answered(struct gate_ending *ending)
{
    call_return(&container_of(ending, struct ended_question, ending)->call);
}

/* On the replica's loop. */
static void ended_question_run(struct call *call)
{
    gate_await_markers(
        &container_of(call, struct ended_question, call)->ending);
}

static void ended_question_returned(struct call *call)
{
    struct ended_question *question =
        container_of(call, struct ended_question, call);
    const struct txn_link *link = question->served->link;

    if (question->ending.err == ERR_FULL && link->make_room != NULL) {
        link->make_room(link->make_room_arg);
    }
    *question->error = err_wire(question->ending.err);
    ended_served_count_down(question->served);
}

static void ended_served_ask(struct ended_served *served, int32_t index)
{
    const struct ended_call_partition *asked = &served->body.partitions[index];
    struct replica *replica = replicas_find(served->link->joiner->replicas,
                                            asked->topic_id, asked->partition);
    struct ended_question *question;

    if (replica == NULL) {
        return;
    }
    question = ARENA_NEW(served->arena, struct ended_question);
    *question = (struct ended_question){
        .served = served,
        .error = &served->reply.errors[index],
        .call = {.run = ended_question_run, .done = ended_question_returned},
        .ending = {.replica = replica,
                   .producer_id = served->body.producer_id,
                   .serial = served->body.serial,
                   .timeout_ms = ENDED_CALL_MARKERS_MS,
                   .done = ended_question_answered}};
    served->pending++;
    call_start(&question->call, replica_loop(replica));
}

static void ended_served_caught_up(struct txn_link_wait *wait, enum err err)
{
    struct ended_served *served = container_of(wait, struct ended_served, wait);
    int32_t count = served->body.partitions_count;

    served->reply.errors_count = count;
    served->reply.errors =
        arena_array(served->arena, (size_t)count, sizeof(int16_t));
    served->pending = 1;
    for (int32_t i = 0; i < count; i++) {
        served->reply.errors[i] = ERR_NOT_LEADER_OR_FOLLOWER;
        if (err == ERR_NONE) {
            ended_served_ask(served, i);
        }
    }
    ended_served_count_down(served);
}

static void ended_served_start(struct txn_link *link, struct arena *arena,
                               const struct ended_call *body,
                               void (*done)(struct ended_served *), void *arg)
{
    struct ended_served *served = ARENA_NEW(arena, struct ended_served);

    *served = (struct ended_served){.link = link,
                                    .arena = arena,
                                    .body = *body,
                                    .wait.done = ended_served_caught_up,
                                    .done = done,
                                    .arg = arg};
    txn_link_await_index(link, &served->wait, body->index);
}

static void ended_served_reply(struct ended_served *served)
{
    struct mesh_request *request = served->arg;

    ended_call_reply_encode(mesh_reply_begin(request), TXN_LINK_VERSION,
                            &served->reply);
    mesh_reply(request);
}

void txn_link_serve_ended(struct txn_link *link, struct mesh_request *request)
{
    struct ended_call body;
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    ended_call_decode(&reader, &request->arena, TXN_LINK_VERSION, &body);
    if (reader_finish(&reader) != ERR_NONE) {
        mesh_refuse(request, ERR_CORRUPT_MESSAGE);
        return;
    }
    ended_served_start(link, &request->arena, &body, ended_served_reply,
                       request);
}

/* --- the coordinator's end --- */

/* Outlives a cancelled round until its legs have ended. */
struct txn_link_round {
    struct txn_link *link;
    struct txn_link_ended *ended; /* NULL: cancelled */
    struct arena arena;
    struct ended_leg *legs;
    int32_t pending;
    struct txn_partition *left;
    int32_t left_count;
    struct env_task finish;
};

/* The call to one leader. */
struct ended_leg {
    struct txn_link_round *round;
    struct ended_leg *next;
    struct ended_call body;
    struct mesh_call call;
};

static void ended_round_finish(struct env_task *task)
{
    struct txn_link_round *round =
        container_of(task, struct txn_link_round, finish);
    struct txn_link_ended *ended = round->ended;

    if (ended != NULL) {
        ended->round = NULL;
        ended->left = round->left;
        ended->left_count = round->left_count;
        ended->done(ended);
    }
    arena_reset(&round->arena);
    mem_free(round);
}

static void ended_round_count_down(struct txn_link_round *round)
{
    if (--round->pending == 0) {
        env_soon(round->link->env, &round->finish);
    }
}

/* reply: NULL if the call has failed. */
static void ended_leg_finish(struct ended_leg *leg,
                             const struct ended_call_reply *reply)
{
    struct txn_link_round *round = leg->round;

    for (int32_t i = 0; i < leg->body.partitions_count; i++) {
        if (reply == NULL || i >= reply->errors_count ||
            reply->errors[i] != ERR_NONE) {
            round->left[round->left_count++] =
                (struct txn_partition){leg->body.partitions[i].topic_id,
                                       leg->body.partitions[i].partition};
        }
    }
    mesh_call_end(&leg->call);
    ended_round_count_down(round);
}

static void ended_leg_served(struct ended_served *served)
{
    ended_leg_finish(served->arg, &served->reply);
}

static void ended_leg_replied(struct mesh_call *call)
{
    struct ended_leg *leg = container_of(call, struct ended_leg, call);
    struct ended_call_reply reply;
    struct reader reader;

    if (call->err != ERR_NONE) {
        ended_leg_finish(leg, NULL);
        return;
    }
    reader_init(&reader, call->reply.ptr, call->reply.len);
    ended_call_reply_decode(&reader, &call->arena, TXN_LINK_VERSION, &reply);
    ended_leg_finish(leg, reader_finish(&reader) == ERR_NONE ? &reply : NULL);
}

static void ended_leg_start(struct ended_leg *leg)
{
    struct txn_link *link = leg->round->link;

    leg->round->pending++;
    if (leg->call.to < 0) {
        ended_leg_finish(leg, NULL);
    } else if (leg->call.to == controller_node_id(link->controller)) {
        ended_served_start(link, &leg->round->arena, &leg->body,
                           ended_leg_served, leg);
    } else {
        ended_call_encode(mesh_call_begin(&leg->call), TXN_LINK_VERSION,
                          &leg->body);
        mesh_call(controller_mesh(link->controller), &leg->call);
    }
}

static struct ended_leg *ended_round_find_leg(struct txn_link_round *round,
                                              int32_t leader)
{
    struct ended_leg *leg = round->legs;

    while (leg != NULL && leg->call.to != leader) {
        leg = leg->next;
    }
    if (leg == NULL) {
        leg = ARENA_NEW(&round->arena, struct ended_leg);
        *leg = (struct ended_leg){
            .round = round,
            .next = round->legs,
            .body = {.index = txn_link_index(round->link),
                     .producer_id = round->ended->producer_id,
                     .serial = round->ended->serial},
            .call = {.to = leader,
                     .purpose = MESH_TXN,
                     .kind = TXN_LINK_ENDED,
                     .timeout_ms = ENDED_CALL_TIMEOUT_MS,
                     .done = ended_leg_replied}};
        round->legs = leg;
    }
    return leg;
}

/* Gives each partition that still exists to the leg of its leader. */
static void ended_round_sort(struct txn_link_round *round)
{
    const struct txn_link_ended *ended = round->ended;
    struct ended_leg **legs = arena_array(
        &round->arena, (size_t)ended->partitions_count, sizeof(*legs));

    for (int32_t i = 0; i < ended->partitions_count; i++) {
        const struct topic_partition *partition =
            txn_link_find_partition(round->link, &ended->partitions[i]);

        legs[i] = NULL;
        if (partition != NULL) {
            legs[i] = ended_round_find_leg(round, partition->leader);
            legs[i]->body.partitions_count++;
        }
    }
    for (struct ended_leg *leg = round->legs; leg != NULL; leg = leg->next) {
        leg->body.partitions =
            arena_array(&round->arena, (size_t)leg->body.partitions_count,
                        sizeof(*leg->body.partitions));
        leg->body.partitions_count = 0;
    }
    for (int32_t i = 0; i < ended->partitions_count; i++) {
        if (legs[i] != NULL) {
            legs[i]->body.partitions[legs[i]->body.partitions_count++] =
                (struct ended_call_partition){
                    .topic_id = ended->partitions[i].topic_id,
                    .partition = ended->partitions[i].index};
        }
    }
}

void txn_link_ended(struct txn_link *link, struct txn_link_ended *ended)
{
    struct txn_link_round *round = MEM_NEW(struct txn_link_round);

    round->link = link;
    round->ended = ended;
    round->pending = 1;
    round->finish.run = ended_round_finish;
    round->left = arena_array(&round->arena, (size_t)ended->partitions_count,
                              sizeof(*round->left));
    ended->round = round;
    ended_round_sort(round);
    for (struct ended_leg *leg = round->legs; leg != NULL; leg = leg->next) {
        ended_leg_start(leg);
    }
    ended_round_count_down(round);
}

void txn_link_cancel(struct txn_link_ended *ended)
{
    if (ended->round != NULL) {
        ended->round->ended = NULL;
        ended->round = NULL;
    }
}
