/* survey.c - finds the partitions of a seating, with leader, lag and rate.
 *
 * A call has a topic id and a partition for each question. The reply has the
 * start, the end and the rate for each, in the same order. Then it has the end
 * of the records for each, which older brokers neither send nor read. */
#include "coordinator/group/survey.h"

#include "metadata/model/stored_queue_core.h"
#include "cluster/rpc/mesh.h"
#include <math.h>

enum { SURVEY_BYTES = 24 }; /* of one start, end and rate */

/* The call to one broker; parallel to the brokers of the state. */
struct survey_broker {
    struct survey *survey;
    struct str rack;
    struct mesh_call call;
    struct writer *questions; /* NULL: none */
};

struct survey_figures {
    int64_t start;
    int64_t end; /* -1: the broker does not lead the partition */
    double rate;
    int64_t records_end;
};

static struct survey_figures
survey_measure(const struct coordinator_options *node, struct uuid topic_id,
               int32_t partition)
{
    struct replica *replica =
        replicas_find(node->replicas, topic_id, partition);
    struct env *env = loop_env(controller_loop(node->controller));
    struct replica_stats stats;

    if (replica == NULL || !replica_leads(replica)) {
        return (struct survey_figures){.end = -1};
    }
    stats = replica_stats(replica);
    return (struct survey_figures){
        stats.log_start, stats.high_watermark,
        replica_rate(replica, env_now_ms(env)),
        replica_records_end(replica, stats.high_watermark)};
}

static void survey_answer(void *arg, struct mesh_request *request)
{
    struct writer *w = mesh_reply_begin(request);
    struct arena arena = {0};
    struct writer records_ends;
    struct str tail;
    struct reader r;

    writer_init(&records_ends, &arena, request->body.len);
    reader_init(&r, request->body.ptr, request->body.len);
    for (int32_t i = 0; i < SEATING_ITEMS_MAX && reader_left(&r) > 0; i++) {
        struct uuid topic_id = reader_uuid(&r);
        struct survey_figures found =
            survey_measure(arg, topic_id, reader_i32(&r));

        writer_i64(w, found.start);
        writer_i64(w, found.end);
        writer_f64(w, found.rate);
        writer_i64(&records_ends, found.records_end);
    }
    tail = writer_output(&records_ends);
    writer_raw(w, tail.ptr, tail.len);
    arena_reset(&arena);
    mesh_reply(request);
}

void survey_serve(struct coordinator_options *node)
{
    mesh_handle(controller_mesh(node->controller), MESH_SURVEY,
                &(struct mesh_handler){.request = survey_answer, .arg = node});
}

void survey_stop_serving(const struct coordinator_options *node)
{
    mesh_handle(controller_mesh(node->controller), MESH_SURVEY, NULL);
}

/* Without a committed offset, all stored records count as lag. */
static void survey_note(struct seating_partition *p,
                        struct survey_figures found)
{
    if (found.end >= 0 && found.start >= 0 && isfinite(found.rate)) {
        int64_t next = MAX(p->committed, found.start);

        p->end_offset = found.end;
        p->lag = MAX(found.records_end - next, (int64_t)0);
        p->rate = found.rate;
    }
}

static void survey_read_reply(struct seating *seating,
                              const struct mesh_call *call)
{
    size_t head = 0;
    struct reader tail;
    struct reader r;

    for (int32_t i = 0; i < seating->partitions_count; i++) {
        head += seating->partitions[i].leader == call->to ? SURVEY_BYTES : 0;
    }
    head = MIN(head, call->reply.len);
    reader_init(&r, call->reply.ptr, head);
    reader_init(&tail, call->reply.ptr + head, call->reply.len - head);
    for (int32_t i = 0; i < seating->partitions_count; i++) {
        struct survey_figures found;

        if (seating->partitions[i].leader != call->to) {
            continue;
        }
        found.start = reader_i64(&r);
        found.end = reader_i64(&r);
        found.rate = reader_f64(&r);
        found.records_end = reader_i64(&tail);
        if (tail.failed || found.records_end < 0) {
            found.records_end = found.end;
        }
        if (!r.failed) {
            survey_note(&seating->partitions[i], found);
        }
    }
}

static void survey_called(struct mesh_call *call)
{
    struct survey *survey =
        container_of(call, struct survey_broker, call)->survey;

    if (call->err == ERR_NONE) {
        survey_read_reply(survey->seating, call);
    }
    mesh_call_end(call);
    if (--survey->open_calls == 0) {
        survey->done(survey);
    }
}

static const struct state *survey_state(const struct survey *survey)
{
    return controller_state(survey->node->controller);
}

/* NULL: there is no such broker. */
static struct survey_broker *survey_find_broker(const struct survey *survey,
                                                int32_t id)
{
    const struct brokers *all = survey_state(survey)->brokers;
    const struct broker *found = brokers_find(all, id);

    return found == NULL ? NULL : &survey->brokers[found - all->items];
}

/* NULL: clients cannot read such a topic. */
static const struct topic *survey_find_topic(const struct survey *survey,
                                             int32_t t)
{
    const struct topic *topic = topics_find(&survey_state(survey)->topics,
                                            survey->seating->topics[t].name);

    return topic == NULL || topic->is_lanes ? NULL : topic;
}

static int32_t survey_count_partitions(const struct survey *survey, int32_t t)
{
    const struct topic *topic = survey_find_topic(survey, t);

    return topic == NULL ? 0
                         : topics_resolve(&survey_state(survey)->topics, topic)
                               ->partitions_count;
}

static void survey_find_racks(const struct survey *survey,
                              const struct topic_partition *from,
                              struct seating_partition *p)
{
    struct str *racks = arena_array(survey->arena, (size_t)from->replicas_count,
                                    sizeof(*racks));

    for (int32_t i = 0; i < from->replicas_count; i++) {
        const struct survey_broker *broker =
            survey_find_broker(survey, from->replicas[i]);

        if (broker != NULL && broker->rack.len > 0) {
            int32_t at = from->replicas[i] == from->leader ? 0 : p->racks_count;

            racks[p->racks_count++] = racks[at];
            racks[at] = broker->rack;
        }
    }
    p->racks = racks;
}

/* Measures the partition, or adds it to the call to its leader. */
static void survey_visit(const struct survey *survey, const struct topic *topic,
                         struct seating_partition *p, int64_t wall_ms)
{
    const struct topic *source =
        topics_resolve(&survey_state(survey)->topics, topic);
    const struct topic_partition *from = &source->partitions[p->id];
    struct survey_broker *leader = survey_find_broker(survey, from->leader);
    const struct offset *offset =
        offsets_find(&survey_state(survey)->offsets, survey->seating->group_id,
                     topic->id, p->id);

    p->leader = from->leader;
    survey_find_racks(survey, from, p);
    if (offset != NULL && !offset_is_expired(offset, wall_ms)) {
        p->committed = offset->queue ? offset->queue->next : offset->offset;
    }
    if (p->leader == controller_node_id(survey->node->controller)) {
        survey_note(p, survey_measure(survey->node, source->id, p->id));
    } else if (leader != NULL) {
        if (leader->questions == NULL) {
            leader->questions = mesh_call_begin(&leader->call);
        }
        writer_uuid(leader->questions, source->id);
        writer_i32(leader->questions, p->id);
    }
}

/* Returns the number of brokers. */
static int32_t survey_list_brokers(struct survey *survey)
{
    const struct brokers *all = survey_state(survey)->brokers;
    int32_t count = all == NULL ? 0 : all->count;

    survey->brokers =
        arena_array(survey->arena, (size_t)count, sizeof(*survey->brokers));
    for (int32_t i = 0; i < count; i++) {
        survey->brokers[i] = (struct survey_broker){
            .survey = survey,
            .rack = arena_str(survey->arena, all->items[i].rack),
            .call = {.to = all->items[i].id,
                     .purpose = MESH_SURVEY,
                     .timeout_ms = survey->wait_ms,
                     .done = survey_called}};
    }
    return count;
}

enum err survey_start(struct survey *survey, struct why *why)
{
    const struct controller *controller = survey->node->controller;
    int64_t wall_ms = env_wall_ms(loop_env(controller_loop(controller)));
    struct seating *seating = survey->seating;
    int32_t brokers = survey_list_brokers(survey);
    enum err err;

    for (int32_t t = 0; t < seating->topics_count; t++) {
        seating->topics[t].count = survey_count_partitions(survey, t);
    }
    err = seating_lay_out(seating, survey->arena, why);
    if (err) {
        return err;
    }
    for (int32_t t = 0, p = 0; t < seating->topics_count; t++) {
        const struct topic *topic = survey_find_topic(survey, t);

        for (int32_t i = 0; i < seating->topics[t].count; i++) {
            survey_visit(survey, topic, &seating->partitions[p++], wall_ms);
        }
    }
    for (int32_t i = 0; i < brokers; i++) {
        if (survey->brokers[i].questions != NULL) {
            survey->open_calls++;
            mesh_call(controller_mesh(controller), &survey->brokers[i].call);
        }
    }
    if (survey->open_calls == 0) {
        survey->done(survey);
    }
    return ERR_NONE;
}

bool survey_is_current(const struct survey *survey)
{
    for (int32_t t = 0; t < survey->seating->topics_count; t++) {
        if (survey->seating->topics[t].count !=
            survey_count_partitions(survey, t)) {
            return false;
        }
    }
    return true;
}
