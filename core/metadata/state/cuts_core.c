/* cuts_core.c - see cuts_core.h. */
#include "metadata/state/cuts_core.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/state_private.h"

#include <stdlib.h>

/* A running consumer has fetched from the new leader by then. A later commit of
 * the old offset is valid, because new records may have reached it. */
enum { CUTS_LATE_COMMIT_MS = 60000 };

struct cut cuts_at(struct uuid topic_id, int32_t partition, int64_t end)
{
    return (struct cut){
        .topic_id = topic_id, .partition = partition, .end = end, .fork = end};
}

struct cut cuts_of_election(const struct topic_partition *before,
                            const struct command_elect_leaders_partition *p)
{
    struct cut cut = cuts_at(p->topic_id, p->index, MAX(p->end, (int64_t)0));
    bool is_rival = broker_ids_have(before->conflicting,
                                    before->conflicting_count, p->broker_id);

    /* A leader that ends below the agreed start begins empty there. */
    cut.start = is_rival ? 0 : before->start.offset;
    if (before->tier != NULL) {
        cut.start = before->tier->tiered_end;
    }
    if (before->conflicting_count > 0) {
        cut.fork = MIN(cut.end, before->conflict_from);
        cut.first_epoch = p->first_epoch;
        cut.last_epoch = p->last_epoch;
        cut.lost_end = is_rival ? INT64_MAX : before->conflict_to;
    }
    return cut;
}

const char *cuts_reader_name(enum cut_reader reader)
{
    static const char *const names[] = {[CUT_GROUP] = "group",
                                        [CUT_QUEUE] = "queue",
                                        [CUT_PIPELINE] = "pipeline",
                                        [CUT_PENDING] = "transaction"};

    return names[reader];
}

/* A position that may belong to either history goes back: its reader may then
 * repeat records, but skips none. */
static int64_t cuts_limit(const struct cut *cut, int64_t offset, int32_t epoch)
{
    bool continues = epoch >= 0
                         ? epoch >= cut->first_epoch && epoch <= cut->last_epoch
                         : offset > cut->lost_end;

    return MAX(continues ? cut->end : cut->fork, cut->start);
}

static int cuts_compare(const void *a, const void *b)
{
    const struct cut *left = a;
    const struct cut *right = b;
    int order = uuid_cmp(left->topic_id, right->topic_id);

    return order != 0 ? order
                      : (left->partition > right->partition) -
                            (left->partition < right->partition);
}

static int cuts_compare_positions(const void *a, const void *b)
{
    const struct cut_position *left = a;
    const struct cut_position *right = b;
    int order = str_cmp(left->place.group_id, right->place.group_id);

    if (order == 0) {
        order = str_cmp(left->place.topic_name, right->place.topic_name);
    }
    if (order == 0) {
        order = left->place.partition - right->place.partition;
    }
    return order != 0 ? order : str_cmp(left->transaction, right->transaction);
}

struct cuts_search {
    const struct state *state;
    const struct cut *cuts;
    size_t count;
    struct arena *arena;
    struct cut_positions found;
};

static bool cuts_has_members(const struct state *state, struct str group_id)
{
    const struct stored_group *group = groups_find(&state->groups, group_id);

    return group != NULL && group->members_count > 0;
}

/* Adds the position if it or its reader may lie beyond a cut. */
static void cuts_check(struct cuts_search *search, struct cut_position it,
                       int32_t epoch)
{
    const struct topics *topics = &search->state->topics;
    const struct topic *topic = topics_find_id(topics, it.place.topic_id);
    struct cut key = {.partition = it.place.partition};
    const struct cut *cut;

    if (topic == NULL) {
        return;
    }
    key.topic_id = topics_resolve(topics, topic)->id;
    cut = bsearch(&key, search->cuts, search->count, sizeof(key), cuts_compare);
    if (cut == NULL) {
        return;
    }
    it.to = cuts_limit(cut, it.from, epoch);
    it.place.group_id = arena_str(search->arena, it.place.group_id);
    it.place.topic_name = arena_str(search->arena, topic->name);
    if (it.to < it.from) {
        it.is_noticed = epoch >= 0 && it.to == cut->end;
        it.transaction = arena_str(search->arena, it.transaction);
        *ARRAY_PUSH_LEAN(search->arena, search->found.items,
                         search->found.count) = it;
    } else if (it.reader == CUT_GROUP && epoch == -1 && cut->fork < INT64_MAX &&
               cuts_has_members(search->state, it.place.group_id)) {
        *ARRAY_PUSH_LEAN(search->arena, search->found.unsure,
                         search->found.unsure_count) = it.place;
    }
}

static void cuts_check_group(struct cuts_search *search,
                             const struct offsets_group *group)
{
    struct str id = str_sub(group->group_id, group->group_id_bytes);
    struct cut_position it = {.place.group_id = id, .transaction = STR_LIT("")};

    for (int32_t t = 0; t < group->count; t++) {
        it.place.topic_id = group->topics[t].topic_id;
        for (int32_t i = 0; i < group->topics[t].count; i++) {
            const struct offset *offset = &group->topics[t].items[i];
            const struct stored_queue *queue = offset->queue;

            it.place.partition = offset->partition;
            it.reader = queue != NULL                        ? CUT_QUEUE
                        : str_is_null(pipeline_of_group(id)) ? CUT_GROUP
                                                             : CUT_PIPELINE;
            it.from = queue != NULL ? queue->next : offset->offset;
            cuts_check(search, it,
                       queue != NULL ? queue->next_epoch
                                     : offset->leader_epoch);
        }
    }
}

static void cuts_check_transaction(struct cuts_search *search,
                                   const struct transaction *transaction)
{
    for (int32_t i = 0; i < transaction->offsets_count; i++) {
        const struct txn_offset *offset = transaction->offsets[i];
        struct cut_position it = {
            .place = {.group_id = offset->group_id,
                      .topic_id = offset->partition.topic_id,
                      .partition = offset->partition.index},
            .reader = CUT_PENDING,
            .transaction = transaction->id,
            .from = offset->offset};

        if (!offset->is_superseded) {
            cuts_check(search, it, offset->leader_epoch);
        }
    }
}

struct cut_positions cuts_find(const struct state *state, struct cut *cuts,
                               size_t count, struct arena *arena)
{
    struct cuts_search search = {state, cuts, count, arena, {0}};
    const struct transaction *transaction = NULL;
    const struct offsets_group *group;

    if (count == 0) {
        return search.found;
    }
    qsort(cuts, count, sizeof(*cuts), cuts_compare);
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        cuts_check_group(&search, group);
    }
    while ((transaction = transactions_next_active(&state->transactions,
                                                   transaction)) != NULL) {
        cuts_check_transaction(&search, transaction);
    }
    if (search.found.count > 0) {
        qsort(search.found.items, search.found.count,
              sizeof(*search.found.items), cuts_compare_positions);
    }
    return search.found;
}

static const struct topic_partition *
cuts_find_partition(const struct state *state, const struct offset_place *place)
{
    const struct topic *topic = topics_find_id(&state->topics, place->topic_id);

    return &topics_resolve(&state->topics, topic)->partitions[place->partition];
}

/* A queue keeps its finished and its open records below the cut, a mirror's
 * copy stays one, and a pipeline keeps its checkpoint. The metadata of other
 * readers describes the lost position. */
static void cuts_lower_offset(struct state_step *step, struct correcting *c,
                              const struct cut_position *it)
{
    struct state *state = step->state;
    struct offset *offset = offsets_find_writable(&state->offsets, &it->place);
    struct offset value = {
        .offset = it->to,
        .leader_epoch = offset->leader_epoch == MIRROR_OFFSET_EPOCH
                            ? MIRROR_OFFSET_EPOCH
                            : -1,
        .committed_at_ms = c->at_ms,
        .expire_at_ms = offset->expire_at_ms,
        .progress = state_progress_of_reset(state, &it->place)};

    if (it->reader == CUT_QUEUE) {
        struct stored_queue_edit edit =
            stored_queue_begin(&state->offsets, &it->place, offset, step->rows);

        stored_queue_set_next(&edit, it->to);
        stored_queue_end(&edit);
        step->result->queues_reset = true;
    } else if (state->schema_version >= STATE_SCHEMA_OF_CUTS) {
        value.progress.cut_from = it->from;
        value.progress.cut_epoch =
            cuts_find_partition(state, &it->place)->forced_epoch;
        /* A pipeline's worker does not fetch its offsets when it joins. */
        value.progress.must_rejoin = it->reader == CUT_GROUP && !it->is_noticed;
        step->result->groups_cut |= value.progress.must_rejoin;
    }
    if (offset->offset > it->to) {
        state_losses_follow_reset(step, &it->place, c->at_ms, it->to);
        correcting_note(c, topics_find_id(&state->topics, it->place.topic_id),
                        it->place.partition, offset->offset, it->to);
        (void)offsets_put(&state->offsets, &it->place, &value,
                          it->reader == CUT_PIPELINE ? offset_metadata(offset)
                                                     : STR_LIT(""),
                          step->rows);
    }
}

static void cuts_mark_members(struct state_step *step,
                              const struct offset_place *place)
{
    struct state *state = step->state;
    struct offset *offset = offsets_find_writable(&state->offsets, place);
    struct offset value = *offset;

    value.progress.must_rejoin = step->result->groups_cut = true;
    value.progress.generation =
        groups_find(&state->groups, place->group_id)->generation;
    (void)offsets_put(&state->offsets, place, &value, offset_metadata(offset),
                      step->rows);
}

void cuts_apply(struct state_step *step, struct cut_positions positions,
                struct str source, int64_t at_ms)
{
    for (size_t i = 0; step->state->schema_version >= STATE_SCHEMA_OF_CUTS &&
                       i < positions.unsure_count;
         i++) {
        cuts_mark_members(step, &positions.unsure[i]);
    }
    for (size_t i = 0; i < positions.count;) {
        struct correcting c = state_correcting(
            step,
            &(struct correcting){.kind = CORRECTION_RESET,
                                 .source = source,
                                 .group_id = positions.items[i].place.group_id,
                                 .at_ms = at_ms});

        for (; i < positions.count &&
               str_eq(positions.items[i].place.group_id, c.group_id);
             i++) {
            const struct cut_position *it = &positions.items[i];

            if (it->reader == CUT_PENDING) {
                state_lower_pending(step, it->transaction, &it->place, it->to);
            } else {
                cuts_lower_offset(step, &c, it);
            }
        }
        correcting_end(&c, &(struct author){0});
    }
}

static bool cuts_keeps_members(const struct stored_group *group,
                               const struct offset *offset)
{
    return offset->progress.must_rejoin && group->members_count > 0 &&
           offset->progress.generation == group->generation;
}

static bool cuts_is_stale(const struct state *state,
                          const struct offset_place *place,
                          const struct offset *commit)
{
    const struct offset *last = offsets_find(&state->offsets, place->group_id,
                                             place->topic_id, place->partition);
    const struct topic_partition *p;
    const struct stored_group *group;

    if (last == NULL ||
        (last->progress.cut_from == 0 && !last->progress.must_rejoin) ||
        commit->offset <= last->offset) {
        return false;
    }
    p = cuts_find_partition(state, place);
    /* After a fork, records of older epochs follow the cut. */
    if (commit->leader_epoch >= 0 && last->progress.cut_from > 0 &&
        (p->conflict_to == 0 || p->conflict_from != last->offset)) {
        return commit->leader_epoch < last->progress.cut_epoch;
    }
    group = groups_find(&state->groups, place->group_id);
    if (group != NULL && group->members_count > 0) {
        return cuts_keeps_members(group, last);
    }
    /* Nothing else shows where a reader without a membership has read. */
    return commit->leader_epoch < 0 &&
           commit->offset == last->progress.cut_from &&
           commit->committed_at_ms - CUTS_LATE_COMMIT_MS <
               last->committed_at_ms;
}

bool cuts_ignore(struct state_step *step, const struct offset_place *place,
                 const struct offset *commit)
{
    bool is_stale = cuts_is_stale(step->state, place, commit);

    if (is_stale) {
        step->result->stale_group =
            arena_str(&step->result->arena, place->group_id);
    }
    return is_stale;
}

bool cuts_has_old_members(const struct state *state,
                          const struct stored_group *group)
{
    const struct offsets_group *offsets =
        offsets_find_group(&state->offsets, group->group_id);

    for (int32_t t = 0; offsets != NULL && t < offsets->count; t++) {
        for (int32_t i = 0; i < offsets->topics[t].count; i++) {
            if (cuts_keeps_members(group, &offsets->topics[t].items[i])) {
                return true;
            }
        }
    }
    return false;
}
