/* repartition_inspect.c - a broker's answer to a survey: the lanes and ends of
 * the partitions that it leads, and the readers that are behind there.
 *
 * It visits every loop, also those without a partition of the topic. Afterwards
 * no loop still acts on an image from before the phase. */
#include "server/repartition/repartition_private.h"

#include "base/array.h"
#include "cluster/replica/replicas.h"
#include "coordinator/group/lag.h"
#include "metadata/state/readers_core.h"
#include "metadata/state/status_core.h"
#include "plugin/route/route.h"

struct inspect_visit {
    struct call call;
    struct repartition_inspection *inspection;
};

/* NULL: this broker does not lead it in the topic's epoch. A new leader's high
 * watermark may be too low until it has settled. */
static struct replica *inspect_find(const struct repartition_inspection *look,
                                    int32_t partition)
{
    const struct topic *topic = look->topic;
    struct replica *replica =
        replicas_find(look->all->options.replicas, topic->id, partition);

    return replica != NULL && replica_leads(replica) &&
                   replica_is_settled(replica) &&
                   replica_leader_epoch(replica) ==
                       topic->partitions[partition].leader_epoch
               ? replica
               : NULL;
}

/* Each loop fills in its own partitions. */
static void inspect_run(struct call *call)
{
    struct repartition_inspection *look =
        container_of(call, struct inspect_visit, call)->inspection;
    const struct topic *topic = look->topic;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct replica *replica = inspect_find(look, i);
        enum route_quiet lane = ROUTE_IDLE;

        if (replica == NULL || !loop_is_current(replica_loop(replica))) {
            continue;
        }
        if (topic->barrier->phase < BARRIER_SWITCH) {
            lane = route_inspect(look->all->options.route, replica, topic, i);
        }
        look->answer.partitions[i] = (struct barrier_answer_partition){
            .index = i,
            .end = replica_high_watermark(replica),
            .lane = (int8_t)lane};
    }
    call_return(call);
}

/* Where the reader is, as SQL's `lag` sees it; INT64_MAX: it does not count.
 * unread: a group without an offset has to read the records from there on. */
static int64_t inspect_position(const struct repartition_inspection *look,
                                const struct topic_reader *reader,
                                int32_t partition, int64_t unread)
{
    const struct repartitions_options *options = &look->all->options;
    const struct state *state = controller_state(options->controller);
    struct str group_id = reader->place.group_id;
    int64_t position = readers_position(state, reader, partition, 0);

    if (groups_is_share(&state->groups, group_id)) {
        return position;
    }
    if (position == INT64_MAX &&
        groups_find(&state->groups, group_id) != NULL) {
        position = unread;
    }
    return MAX(position,
               lag_view_position(
                   options->controller, options->replicas,
                   &(struct lag_view_place){group_id, reader->place.topic_id,
                                            partition, unread, 0}));
}

/* A group that has never had a member may read only some of the partitions. */
static bool inspect_is_stopped(const struct state *state,
                               const struct topic_reader *reader)
{
    struct status_reader it = {.state = state,
                               .group_id = reader->place.group_id,
                               .source = reader->source};

    if (str_is_null(pipeline_of_group(it.group_id)) &&
        groups_find(&state->groups, it.group_id) == NULL) {
        return false;
    }
    for (int32_t i = 0; i < reader->source->partitions_count; i++) {
        it.offset = offsets_find(&state->offsets, it.group_id,
                                 reader->place.topic_id, i);
        if (!status_has_left(&it)) {
            return false;
        }
    }
    return true;
}

/* A reader that runs must reach the first ends, and later the barrier. A
 * stopped one must have no lag at all, also where it has no offset. */
static bool inspect_is_behind(const struct repartition_inspection *look,
                              const struct topic_reader *reader,
                              bool is_stopped)
{
    const struct order_barrier *barrier = look->topic->barrier;
    bool drains = barrier->phase == BARRIER_DRAIN;
    struct barrier_ends first =
        drains ? barrier->first_ends
               : (struct barrier_ends){look->question->first_ends,
                                       look->question->first_ends_count};

    for (int32_t i = 0; i < look->answer.partitions_count; i++) {
        const struct barrier_answer_partition *p = &look->answer.partitions[i];
        struct replica *replica = inspect_find(look, p->index);
        int64_t first_end =
            first.count == 0 ? p->end : barrier_end(first, p->index);
        int64_t goal = MIN(p->end, drains ? barrier_end(barrier->ends, p->index)
                                   : is_stopped ? p->end
                                                : first_end);
        int64_t position = inspect_position(look, reader, p->index,
                                            is_stopped ? 0 : first_end);

        if (position < goal &&
            (replica == NULL || MAX(position, replica_start_offset(replica)) <
                                    replica_records_end(replica, goal))) {
            return true;
        }
    }
    return false;
}

static void inspect_readers(struct repartition_inspection *look,
                            const struct topic *topic)
{
    const struct state *state = controller_state(look->all->options.controller);
    struct topic_readers all = readers_in_order(state, topic, look->arena);
    struct barrier_answer *answer = &look->answer;
    enum barrier_phase phase = topic->barrier->phase;

    for (int32_t i = 0; i < all.count; i++) {
        const struct topic_reader *reader = &all.items[i];
        bool is_stopped =
            phase != BARRIER_DRAIN && inspect_is_stopped(state, reader);

        if ((is_stopped || phase != BARRIER_PAUSE) &&
            !barrier_ignores(topic->barrier, reader->place.group_id) &&
            inspect_is_behind(look, reader, is_stopped)) {
            *ARRAY_PUSH_LEAN(look->arena, answer->readers,
                             answer->readers_count) =
                (struct barrier_answer_reader){
                    .group_id = arena_str(look->arena, reader->place.group_id),
                    .is_stopped = is_stopped};
        }
    }
}

/* NULL: this broker is not in the phase that the question is about. */
static const struct topic *
inspect_find_topic(const struct repartition_inspection *look)
{
    const struct topic *topic =
        repartitions_find_topic(look->all, look->question->topic_id);

    return topic != NULL && topic->barrier != NULL &&
                   topic->barrier->index == look->question->index
               ? topic
               : NULL;
}

static void inspect_finish(struct repartition_inspection *look)
{
    struct barrier_answer *answer = &look->answer;
    const struct topic *topic = inspect_find_topic(look);

    for (int32_t i = 0; i < look->topic->partitions_count; i++) {
        if (answer->partitions[i].index == i) {
            answer->partitions[answer->partitions_count++] =
                answer->partitions[i];
        }
    }
    look->is_refused = topic == NULL;
    if (topic != NULL && topic->barrier->phase != BARRIER_SWITCH) {
        inspect_readers(look, topic);
    }
    answer->is_applying = repartition_has_step(look->all, look->topic->id);
    topic_unref(look->topic);
    look->done(look);
}

static void inspect_count_down(struct repartition_inspection *look)
{
    if (--look->open_count == 0) {
        inspect_finish(look);
    }
}

static void inspect_visited(struct call *call)
{
    inspect_count_down(
        container_of(call, struct inspect_visit, call)->inspection);
}

void repartition_inspect(struct repartition_inspection *inspection)
{
    struct loops *loops = inspection->all->options.loops;
    const struct topic *topic = inspect_find_topic(inspection);

    if (topic == NULL) {
        inspection->is_refused = true;
        inspection->done(inspection);
        return;
    }
    inspection->topic = topic_ref((struct topic *)(uintptr_t)topic);
    inspection->answer.partitions =
        arena_array(inspection->arena, (size_t)topic->partitions_count,
                    sizeof(*inspection->answer.partitions));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        inspection->answer.partitions[i].index = -1;
    }
    inspection->open_count = loops_count(loops) + 1;
    for (unsigned i = 0; i < loops_count(loops); i++) {
        struct inspect_visit *visit =
            ARENA_NEW(inspection->arena, struct inspect_visit);

        *visit = (struct inspect_visit){
            {.run = inspect_run, .done = inspect_visited}, inspection};
        call_start(&visit->call, loops_at(loops, i));
    }
    inspect_count_down(inspection);
}

/* --- for the controller on another broker --- */

struct inspect_request {
    struct repartition_inspection inspection;
    struct barrier_question question;
    struct mesh_request *request;
};

static void inspect_reply(struct repartition_inspection *inspection)
{
    struct repartitions *all = inspection->all;
    struct mesh_request *request =
        container_of(inspection, struct inspect_request, inspection)->request;

    if (inspection->is_refused) {
        mesh_refuse(request, ERR_BUSY);
    } else {
        barrier_answer_encode(mesh_reply_begin(request), 0,
                              &inspection->answer);
        mesh_reply(request);
    }
    repartitions_release(all);
}

void repartition_answer(void *arg, struct mesh_request *request)
{
    struct inspect_request *own =
        ARENA_NEW(&request->arena, struct inspect_request);
    struct repartitions *all = arg;
    struct reader r;

    reader_init(&r, request->body.ptr, request->body.len);
    barrier_question_init(&own->question);
    barrier_question_decode(&r, &request->arena, 0, &own->question);
    if (r.failed) {
        mesh_refuse(request, ERR_MALFORMED);
        return;
    }
    own->request = request;
    own->inspection =
        (struct repartition_inspection){.all = all,
                                        .question = &own->question,
                                        .arena = &request->arena,
                                        .done = inspect_reply};
    all->pending++;
    repartition_inspect(&own->inspection);
}
