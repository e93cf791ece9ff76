/* repartition_survey.c - the controller asks all live brokers about a change,
 * and adds their answers up. */
#include "server/repartition/repartition_private.h"

#include "base/array.h"
#include "plugin/route/route.h"

#include <stdlib.h>

enum { SURVEY_NO_LEADER = -1 };

/* The values in inquiry->readers. */
static char survey_running;
static char survey_stopped;

struct survey_peer {
    struct repartition_inquiry *inquiry;
    struct mesh_call call;
};

struct survey_self {
    struct repartition_inquiry *inquiry;
    struct repartition_inspection inspection;
};

static void survey_add(struct repartition_inquiry *inquiry,
                       const struct barrier_answer *answer)
{
    inquiry->result.is_applying |= answer->is_applying;
    for (int32_t i = 0; i < answer->partitions_count; i++) {
        const struct barrier_answer_partition *p = &answer->partitions[i];

        if (p->index >= 0 && p->index < inquiry->topic->partitions_count) {
            inquiry->ends[p->index] = p->end;
            inquiry->lanes[p->index] = p->lane;
        }
    }
    for (int32_t i = 0; i < answer->readers_count; i++) {
        const struct barrier_answer_reader *reader = &answer->readers[i];

        if (map_find(&inquiry->readers, reader->group_id) != &survey_stopped) {
            (void)map_put(&inquiry->readers, reader->group_id,
                          reader->is_stopped ? &survey_stopped
                                             : &survey_running);
        }
    }
}

static int survey_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static struct barrier_groups survey_list(struct repartition_inquiry *inquiry,
                                         const char *kind)
{
    struct str *names = NULL;
    int32_t count = 0;
    struct str name;
    void *found;

    for (size_t at = 0; map_next(&inquiry->readers, &at, &name, &found);) {
        if (found == kind) {
            *ARRAY_PUSH_LEAN(&inquiry->arena, names, count) =
                arena_str(&inquiry->arena, name);
        }
    }
    if (count > 1) {
        qsort(names, (size_t)count, sizeof(*names), survey_compare);
    }
    return (struct barrier_groups){names,
                                   MIN(count, (int32_t)BARRIER_AWAITED_MAX)};
}

/* Why the change cannot go on, apart from its readers. partition: the one with
 * the least quiet lane. */
static struct str survey_explain(struct repartition_inquiry *inquiry,
                                 int32_t partition)
{
    const struct order_barrier *barrier = inquiry->topic->barrier;
    int lane = (int)inquiry->lanes[partition];
    struct arena *arena = &inquiry->arena;

    if (inquiry->silent_id >= 0) {
        return arena_printf(arena, "broker %d does not answer",
                            (int)inquiry->silent_id);
    }
    if (lane == ROUTE_IDLE ||
        (lane == ROUTE_BUSY && !barrier_pauses(barrier))) {
        return STR_NULL;
    }
    return arena_printf(arena, "partition %d %s", (int)partition,
                        lane == SURVEY_NO_LEADER ? "has no leader"
                        : lane == ROUTE_OPENING  ? "takes no records"
                        : lane == ROUTE_BUSY
                            ? "is still storing a batch"
                            : "has a half-stored batch, whose producer "
                              "has five minutes to repeat it");
}

static void survey_count_down(struct repartition_inquiry *inquiry)
{
    struct repartition_survey *result = &inquiry->result;
    int32_t worst = 0;

    if (--inquiry->open_count > 0) {
        return;
    }
    for (int32_t i = 0; i < inquiry->topic->partitions_count; i++) {
        worst = inquiry->lanes[i] < inquiry->lanes[worst] ? i : worst;
    }
    result->has_brokers = inquiry->silent_id < 0;
    result->has_partitions = inquiry->lanes[worst] != SURVEY_NO_LEADER;
    result->is_whole = inquiry->lanes[worst] >= ROUTE_BUSY;
    result->is_idle = inquiry->lanes[worst] == ROUTE_IDLE;
    result->ends =
        (struct barrier_ends){inquiry->ends, inquiry->topic->partitions_count};
    result->awaited = survey_list(inquiry, &survey_running);
    result->stopped = survey_list(inquiry, &survey_stopped);
    result->problem = survey_explain(inquiry, worst);
    map_fini(&inquiry->readers);
    topic_unref(inquiry->topic);
    inquiry->done(inquiry);
}

static void survey_replied(struct mesh_call *call)
{
    struct repartition_inquiry *inquiry =
        container_of(call, struct survey_peer, call)->inquiry;
    struct barrier_answer answer;
    struct reader r;

    reader_init(&r, call->reply.ptr, call->reply.len);
    barrier_answer_init(&answer);
    if (call->err == ERR_NONE) {
        barrier_answer_decode(&r, &call->arena, 0, &answer);
    }
    if (call->err != ERR_NONE || r.failed) {
        inquiry->silent_id = call->to;
    } else {
        survey_add(inquiry, &answer);
    }
    mesh_call_end(call);
    survey_count_down(inquiry);
}

static void survey_ask_peer(struct repartition_inquiry *inquiry, int32_t id)
{
    struct survey_peer *peer = ARENA_NEW(&inquiry->arena, struct survey_peer);

    peer->inquiry = inquiry;
    peer->call = (struct mesh_call){.to = id,
                                    .purpose = MESH_BARRIER,
                                    .timeout_ms = REPARTITION_SURVEY_MS,
                                    .done = survey_replied};
    barrier_question_encode(mesh_call_begin(&peer->call), 0,
                            &inquiry->question);
    inquiry->open_count++;
    mesh_call(controller_mesh(inquiry->all->options.controller), &peer->call);
}

static void survey_inspected(struct repartition_inspection *inspection)
{
    struct repartition_inquiry *inquiry =
        container_of(inspection, struct survey_self, inspection)->inquiry;

    if (inspection->is_refused) {
        inquiry->silent_id =
            controller_node_id(inquiry->all->options.controller);
    } else {
        survey_add(inquiry, &inspection->answer);
    }
    survey_count_down(inquiry);
}

void repartition_survey(struct repartition_inquiry *inquiry,
                        const struct topic *topic)
{
    struct controller *controller = inquiry->all->options.controller;
    const struct brokers *brokers = controller_state(controller)->brokers;
    struct survey_self *self = ARENA_NEW(&inquiry->arena, struct survey_self);
    size_t count = (size_t)topic->partitions_count;

    inquiry->result.index = inquiry->question.index;
    inquiry->topic = topic_ref((struct topic *)(uintptr_t)topic);
    inquiry->ends = arena_array(&inquiry->arena, count, sizeof(int64_t));
    inquiry->lanes =
        memset(arena_raw(&inquiry->arena, count), SURVEY_NO_LEADER, count);
    inquiry->silent_id = -1;
    inquiry->open_count = 1; /* this broker */
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->state != BROKER_FENCED &&
            broker->id != controller_node_id(controller)) {
            survey_ask_peer(inquiry, broker->id);
        }
    }
    self->inquiry = inquiry;
    self->inspection =
        (struct repartition_inspection){.all = inquiry->all,
                                        .question = &inquiry->question,
                                        .arena = &inquiry->arena,
                                        .done = survey_inspected};
    repartition_inspect(&self->inspection);
}
