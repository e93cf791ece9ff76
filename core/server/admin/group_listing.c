/* group_listing.c - the partitions that group.offsets lists: those that a group
 * reads, those of some topics, or those of the group's last change. */
#include "server/admin/groups.h"
#include "base/array.h"
#include "cluster/replica/replicas.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/model/stored_queue_core.h"
#include <stdlib.h>

static const struct state *listing_state(const struct group_listing *o)
{
    return controller_state(o->call->options->controller);
}

bool group_may_list(const struct admin_call *call, const struct topic *topic)
{
    return admin_allows(call,
                        (struct access){ACL_DESCRIBE, ACL_TOPIC, topic->name});
}

/* name: the topic's, in the call's arena. */
static struct group_listed *listing_add(struct group_listing *o,
                                        const struct topic *topic,
                                        struct str name, int32_t partition)
{
    struct replica *replica = replicas_find(
        o->call->options->replicas,
        topics_resolve(&listing_state(o)->topics, topic)->id, partition);
    const struct offset *committed = offsets_find(
        &listing_state(o)->offsets, o->group_id, topic->id, partition);
    const struct order_barrier *barrier =
        topics_resolve(&listing_state(o)->topics, topic)->barrier;
    struct group_listed *item = &o->items[o->count];

    *item = (struct group_listed){
        .topic = name,
        .partition = partition,
        .place = o->count++,
        .committed = committed == NULL ? -1 : committed->offset,
        .queue_next =
            committed && committed->queue ? committed->queue->next : -1,
        .first = -1,
        .end = -1,
        .stable = -1,
        .barrier = barrier == NULL ? 0 : barrier_end(barrier->ends, partition),
        .found = -1,
        .before = -1};
    if (replica != NULL && replica_is_settled(replica)) {
        struct replica_stats stats = replica_stats(replica);

        item->first = stats.log_start;
        item->end = stats.high_watermark;
        item->stable = stats.last_stable_offset;
        if (o->time != NULL) {
            item->log = replica_log(replica);
            log_pin(item->log);
        }
    }
    return item;
}

/* Room for so many more items. False: they would be too many, and the call has
 * failed. */
static bool listing_reserve(struct group_listing *o, size_t count)
{
    if (count > ASK_GROUP_OFFSETS_MAX) {
        admin_fail(o->call,
                   "group \"%.*s\": these are %zu offsets, and at most %d can "
                   "change at once: %s",
                   STR_ARG(o->group_id), count, ASK_GROUP_OFFSETS_MAX,
                   o->undo ? "restore them in parts, with `group reset "
                             "--from-sql` from the table offsets_history"
                           : "reset one topic after the other with `group "
                             "reset --topic`");
        return false;
    }
    o->items = arena_array(&o->call->arena, count, sizeof(*o->items));
    return true;
}

/* A topic of a group. offsets: NULL stands for all its partitions. */
struct listing_part {
    const struct topic *topic;
    const struct offsets_topic *offsets;
};

/* As in the table lag, a group that has joined reads all partitions of its
 * topics, and a pipeline all partitions of its present sources. */
static size_t listing_find_parts(const struct group_listing *o,
                                 bool lists_unread, struct listing_part **out)
{
    const struct state *state = listing_state(o);
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, o->group_id);
    const struct stored_group *stored =
        groups_find(&state->groups, o->group_id);
    const struct pipeline *pipeline =
        pipelines_find(state->topics.pipelines, pipeline_of_group(o->group_id));
    bool is_whole = lists_unread && stored != NULL &&
                    (str_eq(stored->protocol_type, STR_LIT("consumer")) ||
                     groups_is_share(&state->groups, o->group_id));
    size_t count = 0;

    if (lists_unread && pipeline != NULL) {
        for (int32_t i = 0; i < pipeline->sources_count; i++) {
            *ARRAY_PUSH_LEAN(&o->call->arena, *out, count) =
                (struct listing_part){
                    topics_find(&state->topics, pipeline->sources[i]), NULL};
        }
        return count;
    }
    for (int32_t i = 0; group != NULL && i < group->count; i++) {
        *ARRAY_PUSH_LEAN(&o->call->arena, *out, count) = (struct listing_part){
            topics_find_id(&state->topics, group->topics[i].topic_id),
            is_whole ? NULL : &group->topics[i]};
    }
    return count;
}

/* The source of a waiting pipeline may be missing. */
static int32_t listing_count_part(const struct group_listing *o,
                                  const struct listing_part *part)
{
    if (part->topic == NULL || !group_may_list(o->call, part->topic)) {
        return 0;
    }
    return part->offsets != NULL
               ? part->offsets->count
               : topics_resolve(&listing_state(o)->topics, part->topic)
                     ->partitions_count;
}

/* All that the group has committed, or with "unread" all that it reads. */
static bool listing_fill_own(struct group_listing *o)
{
    struct listing_part *parts = NULL;
    size_t parts_count = listing_find_parts(
        o, jsontree_member(o->call->request, "unread")->whole != 0, &parts);
    size_t count = 0;

    for (size_t i = 0; i < parts_count; i++) {
        count += (size_t)listing_count_part(o, &parts[i]);
    }
    if (!listing_reserve(o, count)) {
        return false;
    }
    for (size_t i = 0; i < parts_count; i++) {
        const struct listing_part *part = &parts[i];
        int32_t partitions = listing_count_part(o, part);
        struct str name = partitions == 0
                              ? STR_NULL
                              : arena_str(&o->call->arena, part->topic->name);

        for (int32_t j = 0; j < partitions; j++) {
            (void)listing_add(
                o, part->topic, name,
                part->offsets == NULL ? j : part->offsets->items[j].partition);
        }
    }
    return true;
}

/* All partitions of the topics that the request names. */
static bool listing_fill_topics(struct group_listing *o,
                                const struct jsontree *names)
{
    const struct topics *topics = &listing_state(o)->topics;
    size_t count = 0;

    for (const struct jsontree *at = names; at != NULL; at = at->next) {
        const struct topic *topic = topics_find(topics, at->text);

        if (!admin_require(
                o->call, (struct access){ACL_DESCRIBE, ACL_TOPIC, at->text})) {
            return false;
        }
        if (topic == NULL || topic->is_lanes) {
            admin_fail(o->call,
                       "topic \"%.*s\" does not exist; `tidemark topic list` "
                       "shows all topics",
                       STR_ARG(at->text));
            return false;
        }
        count += (size_t)topics_resolve(topics, topic)->partitions_count;
    }
    if (!listing_reserve(o, count)) {
        return false;
    }
    for (const struct jsontree *at = names; at != NULL; at = at->next) {
        const struct topic *topic = topics_find(topics, at->text);

        for (int32_t i = 0; i < topics_resolve(topics, topic)->partitions_count;
             i++) {
            (void)listing_add(o, topic, at->text, i);
        }
    }
    return true;
}

/* What the last change of the group's offsets has replaced. */
static bool listing_fill_before(struct group_listing *o)
{
    const struct state *state = listing_state(o);
    const struct correction *last =
        corrections_find(&state->corrections, o->group_id);
    const struct topic *topic = NULL;
    struct str name = STR_NULL;

    if (!listing_reserve(o, last == NULL ? 0 : (size_t)last->offsets_count)) {
        return false;
    }
    for (int32_t i = 0; last != NULL && i < last->offsets_count; i++) {
        const struct corrected_offset *offset = &last->offsets[i];

        if (topic == NULL || !uuid_eq(topic->id, offset->topic_id)) {
            topic = topics_find_id(&state->topics, offset->topic_id);
            name = topic == NULL ? STR_NULL
                                 : arena_str(&o->call->arena, topic->name);
        }
        if (topic == NULL) {
            o->lost++;
        } else if (group_may_list(o->call, topic)) {
            listing_add(o, topic, name, offset->partition)->before =
                offset->before;
        }
    }
    return true;
}

static int listing_compare(const void *a, const void *b)
{
    const struct group_listed *x = a;
    const struct group_listed *y = b;
    int order = str_cmp(x->topic, y->topic);

    if (order == 0) {
        order = (x->partition > y->partition) - (x->partition < y->partition);
    }
    return order != 0 ? order : (x->place > y->place) - (x->place < y->place);
}

void group_listed_unpin(struct group_listed *item)
{
    if (item->log != NULL) {
        log_unpin(item->log);
        item->log = NULL;
    }
}

/* By topic and partition. Of a partition that is there twice the first stays,
 * as it has the oldest offset. */
static void listing_sort(struct group_listing *o)
{
    size_t kept = 0;

    if (o->count == 0) {
        return;
    }
    qsort(o->items, o->count, sizeof(*o->items), listing_compare);
    for (size_t i = 1; i < o->count; i++) {
        struct group_listed *item = &o->items[i];

        if (item->partition == o->items[kept].partition &&
            str_eq(item->topic, o->items[kept].topic)) {
            group_listed_unpin(item);
        } else {
            o->items[++kept] = *item;
        }
    }
    o->count = kept + 1;
}

bool group_listing_fill(struct group_listing *o)
{
    const struct jsontree *topics = admin_member(o->call, "topics");
    bool is_filled;

    if (topics != NULL && topics->kind != JSONTREE_ARRAY) {
        admin_fail(o->call, "\"topics\" must be an array of texts");
        return false;
    }
    if (o->undo) {
        is_filled = listing_fill_before(o);
    } else {
        is_filled = topics == NULL ? listing_fill_own(o)
                                   : listing_fill_topics(o, topics->first);
    }
    if (is_filled) {
        listing_sort(o);
    }
    return is_filled;
}
