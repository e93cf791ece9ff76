/* lag.c - see lag.h.
 *
 * When the walk comes to a group, it lists the group's partitions. It looks
 * each up again when its turn comes.
 *
 * The committed offset is read first, then the high watermark, which only
 * grows: so a group that keeps up never seems to be ahead. */
#include "coordinator/group/lag.h"

#include "base/array.h"
#include "base/mem.h"
#include "coordinator/consumer/embedded_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/readers_core.h"
#include "security/acl/principal_core.h"
#include "plugin/view/view_skips.h"
#include <stdlib.h>

struct lag_place {
    struct uuid topic_id;
    int32_t partition;
    bool is_read;  /* even without a commit */
    int32_t owner; /* as in struct lag_rates */
};

/* A place, as it is in this turn. */
struct lag_partition {
    const struct topic *topic;   /* NULL: the group reads it no more */
    const struct offset *offset; /* NULL: nothing is committed */
    struct replica *replica;     /* NULL: this broker does not lead it */
    int64_t position;            /* lag_view_position() */
};

static const struct state *lag_state(const struct lag_walk *walk)
{
    return controller_state(walk->controller);
}

static struct env *lag_env(const struct lag_walk *walk)
{
    return loop_env(controller_loop(walk->controller));
}

/* Where nobody has to log in, a group that has not committed since this broker
 * started is taken for anonymous. */
static uint64_t lag_view_reader(const struct state *state,
                                const struct lag_view_place *place)
{
    uint64_t reader =
        offsets_find_reader(&state->offsets, place->group_id, place->view_id);

    return reader == 0 && state->auth->mode <= AUTH_MODE_OFF
               ? view_skips_reader(STR_LIT(PRINCIPAL_ANONYMOUS))
               : reader;
}

/* An added partition always starts at its first record. */
bool lag_queue_starts_first(const struct controller *controller,
                            const struct lag_view_place *place)
{
    struct queue_settings settings =
        image_queue_settings(controller_image(controller), place->group_id);

    return settings.start_ms == QUEUE_START_EARLIEST ||
           place->partition >=
               offsets_first_partitions(&controller_state(controller)->offsets,
                                        place->group_id, place->view_id);
}

int64_t lag_view_position(const struct controller *controller,
                          const struct replicas *replicas,
                          const struct lag_view_place *place)
{
    const struct state *state = controller_state(controller);
    struct view_skips_place at = {
        .view = topics_find_id(&state->topics, place->view_id),
        .partition = place->partition};
    const struct offset *offset;
    struct replica *replica;
    int64_t position;
    int64_t next;

    if (at.view == NULL) {
        return -1;
    }
    at.source = topics_resolve(&state->topics, at.view);
    replica = replicas_find(replicas, at.source->id, at.partition);
    if (replica == NULL || !replica_leads(replica)) {
        return -1;
    }
    at.reader = lag_view_reader(state, place);
    offset = offsets_find(&state->offsets, place->group_id, place->view_id,
                          at.partition);
    if (offset != NULL && offset->queue != NULL) {
        int64_t end =
            replica_records_end(replica, replica_high_watermark(replica));

        return MIN(offset->queue->next, end) - offset->queue->open;
    }
    if (offset == NULL && groups_is_share(&state->groups, place->group_id) &&
        !lag_queue_starts_first(controller, place)) {
        return replica_high_watermark(replica);
    }
    if (!topic_is_view(at.view)) {
        return -1;
    }
    next = offset != NULL ? offset->offset
                          : MAX(replica_start_offset(replica), place->first);
    next = MAX(next, place->at_least);
    position = view_skips_position(replicas_view_skips(replicas), &at, next);
    return position > next ? position : -1;
}

void lag_walk_begin(struct lag_walk *walk, struct str only, struct arena *arena)
{
    const struct state *state = lag_state(walk);
    const struct offsets_group *group;
    const struct stored_group *stored;

    if (!str_is_null(only)) {
        walk->group_ids = ARENA_NEW(arena, struct str);
        walk->group_ids[walk->count++] = arena_str(arena, only);
        return;
    }
    walk->group_ids = arena_array(arena,
                                  offsets_group_count(&state->offsets) +
                                      groups_count(&state->groups),
                                  sizeof(*walk->group_ids));
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        walk->group_ids[walk->count++] =
            arena_str(arena, str_sub(group->group_id, group->group_id_bytes));
    }
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        if (stored->members_count > 0 &&
            offsets_find_group(&state->offsets, stored->group_id) == NULL) {
            walk->group_ids[walk->count++] = arena_str(arena, stored->group_id);
        }
    }
}

void lag_walk_end(struct lag_walk *walk)
{
    mem_free(walk->places);
}

/* ---- the partitions of a group ---- */

static void lag_add_place(struct lag_walk *walk, struct lag_place place)
{
    *ARRAY_PUSH(NULL, walk->places, walk->places_count, walk->places_capacity) =
        place;
}

/* A client may assign partitions that do not exist. */
static void lag_add_assigned_topic(
    struct lag_walk *walk, int32_t owner,
    const struct consumer_protocol_assignment_topic_partition *assigned)
{
    const struct topics *topics = &lag_state(walk)->topics;
    const struct topic *topic = topics_find(topics, assigned->topic);

    for (int32_t i = 0; topic != NULL && i < assigned->partitions_count; i++) {
        int32_t index = assigned->partitions[i];

        if (index >= 0 &&
            index < topics_resolve(topics, topic)->partitions_count) {
            lag_add_place(walk,
                          (struct lag_place){topic->id, index, true, owner});
        }
    }
}

static void lag_add_assigned(struct lag_walk *walk,
                             const struct stored_group *stored)
{
    for (int32_t m = 0; m < stored->members_count; m++) {
        struct consumer_protocol_assignment read;
        struct arena arena = {0};
        bool is_good = embedded_read_assignment(stored->members[m].assignment,
                                                &arena, &read);

        for (int32_t t = 0; is_good && t < read.assigned_partitions_count;
             t++) {
            lag_add_assigned_topic(walk, m + 1, &read.assigned_partitions[t]);
        }
        arena_reset(&arena);
    }
}

static int lag_compare_places(const void *a, const void *b)
{
    const struct lag_place *x = a;
    const struct lag_place *y = b;
    int order = memcmp(&x->topic_id, &y->topic_id, sizeof(x->topic_id));

    return order != 0 ? order : x->partition - y->partition;
}

/* Sorts the places, and leaves one of each partition. */
static void lag_merge_places(struct lag_walk *walk)
{
    struct lag_place *places = walk->places;
    size_t last = 0;

    qsort(places, walk->places_count, sizeof(*places), lag_compare_places);
    for (size_t i = 1; i < walk->places_count; i++) {
        if (lag_compare_places(&places[last], &places[i]) == 0) {
            places[last].is_read |= places[i].is_read;
            places[last].owner = MAX(places[last].owner, places[i].owner);
        } else {
            places[++last] = places[i];
        }
    }
    walk->places_count = last + 1;
}

static void lag_add_committed(struct lag_walk *walk,
                              const struct offsets_topic *offsets,
                              bool is_whole_topic)
{
    const struct topics *topics = &lag_state(walk)->topics;
    int32_t count =
        is_whole_topic
            ? topics_resolve(topics, topics_find_id(topics, offsets->topic_id))
                  ->partitions_count
            : offsets->count;

    for (int32_t i = 0; i < count; i++) {
        lag_add_place(
            walk,
            (struct lag_place){offsets->topic_id,
                               is_whole_topic ? i : offsets->items[i].partition,
                               is_whole_topic, 0});
    }
}

static void lag_list_places(struct lag_walk *walk, struct str group_id)
{
    const struct state *state = lag_state(walk);
    const struct stored_group *stored = groups_find(&state->groups, group_id);
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, group_id);
    bool is_consumer =
        stored != NULL && str_eq(stored->protocol_type, STR_LIT("consumer"));
    bool subscribes = is_consumer || groups_is_share(&state->groups, group_id);
    bool has_assigned;

    walk->place = walk->places_count = 0;
    if (is_consumer) {
        lag_add_assigned(walk, stored);
    }
    has_assigned = walk->places_count > 0;
    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        lag_add_committed(walk, &group->topics[t], subscribes);
    }
    if (has_assigned) { /* offsets are sorted */
        lag_merge_places(walk);
    }
}

/* Goes to the next group if this one has no place left. False: there is none.
 */
static bool lag_walk_on(struct lag_walk *walk)
{
    if (walk->place < walk->places_count) {
        return true;
    }
    if (walk->at == walk->count) {
        return false;
    }
    lag_list_places(walk, walk->group_ids[walk->at++]);
    return true;
}

static struct lag_partition lag_take_place(struct lag_walk *walk,
                                           int64_t wall_ms)
{
    const struct state *state = lag_state(walk);
    const struct lag_place *place = &walk->places[walk->place++];
    struct lag_partition p = {
        .topic = topics_find_id(&state->topics, place->topic_id),
        .offset = offsets_find(&state->offsets, walk->group_ids[walk->at - 1],
                               place->topic_id, place->partition)};

    if (p.topic != NULL) {
        p.replica = replicas_find(walk->replicas,
                                  topics_resolve(&state->topics, p.topic)->id,
                                  place->partition);
    }
    if (p.offset != NULL && offset_is_expired(p.offset, wall_ms)) {
        p.offset = NULL;
    }
    if ((p.offset == NULL && !place->is_read) ||
        (p.topic != NULL &&
         readers_has_left(state, walk->group_ids[walk->at - 1], p.topic))) {
        p.topic = NULL;
    }
    if (p.replica != NULL && !replica_leads(p.replica)) {
        p.replica = NULL;
    }
    p.position = -1;
    if (p.topic != NULL && (p.offset == NULL || (topic_is_view(p.topic) &&
                                                 p.offset->queue == NULL))) {
        p.position = lag_view_position(
            walk->controller, walk->replicas,
            &(struct lag_view_place){.group_id = walk->group_ids[walk->at - 1],
                                     .view_id = place->topic_id,
                                     .partition = place->partition});
    }
    return p;
}

/* ---- their numbers ---- */

/* p: has a replica. */
static int64_t lag_next(const struct lag_partition *p)
{
    int64_t next = p->offset != NULL ? p->offset->offset
                                     : replica_start_offset(p->replica);

    return MAX(next, p->position);
}

int64_t lag_records(struct replica *replica, int64_t next)
{
    int64_t end = replica_high_watermark(replica);
    int64_t records = next < end ? replica_records_end(replica, end) - next : 0;

    return MAX(records, (int64_t)0);
}

/* p: has a replica. */
static int64_t lag_of(const struct lag_partition *p)
{
    const struct stored_queue *queue = p->offset ? p->offset->queue : NULL;

    return queue != NULL ? lag_records(p->replica, queue->next) + queue->open
                         : lag_records(p->replica, lag_next(p));
}

/* p: has a replica. The same as the column `lost` in schema/live.sql. */
static int64_t lag_lost(const struct lag_partition *p)
{
    const struct stored_queue *queue = p->offset ? p->offset->queue : NULL;
    int64_t start = replica_start_offset(p->replica);
    int64_t next = lag_next(p);
    int64_t lost = next < 0 ? 0 : MAX(start - next, (int64_t)0);

    return queue == NULL
               ? lost
               : MIN(lost, MAX(start - queue->next, (int64_t)0) + queue->open);
}

/* stored: NULL if the group never had members. */
static struct pace_rate lag_consumed(const struct stored_group *stored,
                                     const struct offset *offset,
                                     int64_t wall_ms)
{
    const struct pace_rate stopped = {0, INT64_MAX};
    struct pace_rate rate;

    if (offset == NULL) { /* the first commit is due since the assignment */
        return stored == NULL || stored->members_count == 0
                   ? stopped
                   : pace_rate(&(struct pace){0},
                               wall_ms - stored->saved_at_ms);
    }
    rate = pace_rate(&offset->pace, wall_ms - offset->committed_at_ms);
    /* After the last member has left, only a consumer that chooses its own
     * partitions can read on. */
    if (stored != NULL && stored->members_count == 0 &&
        (rate.per_second < 0 ||
         offset->committed_at_ms <= stored->saved_at_ms)) {
        return stopped;
    }
    return rate;
}

/* How far back the produced rate looks: as far as the consumed rate. Without
 * one, a backlog that was there before the members does not count as growth. */
static int64_t lag_span_ms(const struct stored_group *stored,
                           struct pace_rate consumed, int64_t wall_ms)
{
    return consumed.span_ms == INT64_MAX && stored != NULL &&
                   stored->members_count > 0
               ? wall_ms - stored->saved_at_ms
               : consumed.span_ms;
}

bool lag_walk_next_rates(struct lag_walk *walk, struct lag_rates *out)
{
    int64_t wall_ms = env_wall_ms(lag_env(walk));
    struct lag_partition p;

    if (!lag_walk_on(walk)) {
        return false;
    }
    *out = (struct lag_rates){.group_id = walk->group_ids[walk->at - 1]};
    if (walk->places_count == 0) {
        return true;
    }
    out->partition = walk->places[walk->place].partition;
    out->owner = walk->places[walk->place].owner;
    p = lag_take_place(walk, wall_ms);
    if (p.topic == NULL) {
        return true;
    }
    out->topic = p.topic->name;
    if (p.replica != NULL) {
        const struct stored_group *stored =
            groups_find(&lag_state(walk)->groups, out->group_id);
        struct pace_rate consumed = lag_consumed(stored, p.offset, wall_ms);

        out->replica = p.replica;
        out->offset = p.offset;
        out->next = lag_next(&p);
        out->records = lag_of(&p);
        out->lost = out->records == 0 ? 0 : MIN(lag_lost(&p), out->records);
        out->consumed = consumed.per_second;
        out->position = p.position;
        out->chosen_offset = p.offset == NULL ? 0 : p.offset->chosen_offset;
        out->produced =
            replica_rate_within(p.replica, env_now_ms(lag_env(walk)),
                                lag_span_ms(stored, consumed, wall_ms));
    }
    return true;
}
