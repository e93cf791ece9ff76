/* round_queues.c - copies the progress of share groups: their start offsets,
 * and from a Tidemark also the finished ranges above them. A queue that is
 * drained at Kafka starts at the end.
 *
 * A job that the source may not have finished stays open. So it may run twice,
 * but it is never skipped. */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/describe_share_group_offsets.h"

struct round_queue {
    const struct describe_share_group_offsets_response_group *theirs;
    struct map ours; /* its partitions here, by queues_key() */
    bool is_active;
    struct alter_share_group_offsets_request change;
};

static enum err
queues_ask(struct round *round, struct client *client, int32_t node,
           const struct describe_share_group_offsets_request *request,
           struct describe_share_group_offsets_response *out)
{
    struct exchange x = {.arena = &round->arena};
    struct why why;
    enum err err = client_exchange(client, node, &x,
                                   API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &why);

    return err ? err
               : EXCHANGE_ASK(describe_share_group_offsets, &x, request, out,
                              &why);
}

static struct str queues_key(struct round *round, struct str topic,
                             int32_t index)
{
    return arena_printf(&round->arena, "%d %.*s", index, STR_ARG(topic));
}

/* The source's progress, as far as the copy reaches. */
static struct alter_share_group_offsets_request_partition
queues_limit(const struct describe_share_group_offsets_response_partition *in,
             int64_t end)
{
    int32_t count = 0;

    while (count + 1 < in->finished_count && in->finished[count] < end) {
        in->finished[count + 1] = MIN(in->finished[count + 1], end - 1);
        count += 2;
    }
    return (struct alter_share_group_offsets_request_partition){
        in->partition_index, MIN(in->start_offset, end), in->finished, count};
}

static bool queues_are_equal(
    const struct describe_share_group_offsets_response_partition *a,
    const struct alter_share_group_offsets_request_partition *b)
{
    return a != NULL && a->start_offset == b->start_offset &&
           a->finished_count == b->finished_count &&
           (b->finished_count == 0 ||
            memcmp(a->finished, b->finished,
                   (size_t)b->finished_count * sizeof(int64_t)) == 0);
}

/* Whether the source may have other records at the copy's last offsets. With
 * the next record, a reader confirms the source's leader epoch or stops. */
static bool queues_may_diverge(const struct round_topic *topic, int32_t index)
{
    int64_t our_end = topic->at[ROUND_OURS][index];
    int64_t end = topic->at[ROUND_END][index];
    int32_t their_epoch = topic->source->partitions[index].leader_epoch;
    int32_t our_epoch =
        topic->copy != NULL && index < topic->copy->partitions_count
            ? topic->copy->facts[index].epoch
            : -1;

    return end >= 0 && (end < our_end || (end > our_end && our_epoch >= 0 &&
                                          their_epoch > our_epoch));
}

/* Kafka's start offset is only a lower bound (KAFKA-19922), but its lag counts
 * the unfinished jobs (KIP-1226). So without lag, all jobs are finished up to
 * the end that this round has read before it asked. */
static struct describe_share_group_offsets_response_partition
queues_correct(const struct round *round,
               struct describe_share_group_offsets_response_partition in,
               int64_t end)
{
    if (!round->is_tidemark && in.lag == 0) {
        in.start_offset = MAX(in.start_offset, end);
    }
    return in;
}

/* Counts the finished jobs above the start, for a source without ranges. */
static void queues_count_finished(
    const struct round_topic *topic,
    const struct describe_share_group_offsets_response_partition *in,
    struct round_standing *it)
{
    int64_t end = topic->at[ROUND_END][in->partition_index];
    int64_t start =
        MAX(in->start_offset, topic->at[ROUND_FIRST][in->partition_index]);

    if (in->lag < 0) {
        it->may_repeat |= start < end;
    } else if (start < end && in->lag < end - start) {
        round_count_gap(it, start, end - in->lag);
    }
}

static void queues_copy_partition(
    struct round *round, const struct round_topic *topic,
    const struct describe_share_group_offsets_response_partition *in,
    const struct describe_share_group_offsets_response_partition *ours,
    struct round_standing *it,
    struct alter_share_group_offsets_request_topic *out)
{
    int64_t our_end = topic->at[ROUND_OURS][in->partition_index];
    int64_t end = topic->at[ROUND_END][in->partition_index];
    struct alter_share_group_offsets_request_partition wanted;

    fingerprint_int(&it->hash, in->start_offset);
    for (int32_t i = 0; i < in->finished_count; i++) {
        fingerprint_int(&it->hash, in->finished[i]);
    }
    if (ours != NULL && ours->start_offset >= 0 &&
        ours->leader_epoch != MIRROR_OFFSET_EPOCH) {
        it->is_own = true;
        round_count_gap(it, ours->start_offset,
                        MIN(in->start_offset, MAX(end, ours->start_offset)));
        it->is_split |= !str_is_null(it->member) ||
                        ours->start_offset < MIN(in->start_offset, our_end);
        return;
    }
    if (!round->has_ranges) {
        queues_count_finished(topic, in, it);
    }
    if (our_end < 0 || queues_may_diverge(topic, in->partition_index)) {
        it->is_behind = true;
        if (ours != NULL && ours->start_offset >= 0) {
            return;
        }
        our_end = 0; /* without a start, the queue might begin at the end */
    }
    wanted = queues_limit(in, our_end);
    it->is_behind |= wanted.start_offset < MIN(in->start_offset, end);
    if (!queues_are_equal(ours, &wanted)) {
        *ARRAY_PUSH_LEAN(&round->arena, out->partitions,
                         out->partitions_count) = wanted;
    }
}

static void
queues_copy_topic(struct round *round, struct round_queue *queue,
                  const struct describe_share_group_offsets_response_topic *in)
{
    struct alter_share_group_offsets_request_topic out = {.topic_name =
                                                              in->topic_name};
    struct round_standing it = {.group = queue->theirs->group_id,
                                .read = in->topic_name,
                                .member = queue->is_active ? STR_LIT("a worker")
                                                           : STR_NULL};
    struct uuid id;
    struct round_topic *topic = round_find_read(round, in->topic_name, &id);

    if (topic == NULL) {
        return;
    }
    for (int32_t i = 0; i < in->partitions_count; i++) {
        const struct describe_share_group_offsets_response_partition *part =
            &in->partitions[i];
        int32_t index = part->partition_index;

        round_fail_group(round, topic, it.group, "read the source's",
                         client_error(part->error_code));
        if (part->error_code == 0 && part->start_offset >= 0 && index >= 0 &&
            index < topic->source->partitions_count) {
            struct describe_share_group_offsets_response_partition theirs =
                queues_correct(round, *part, topic->at[ROUND_END][index]);

            queues_copy_partition(
                round, topic, &theirs,
                map_find(&queue->ours, queues_key(round, it.read, index)), &it,
                &out);
        }
    }
    if (out.partitions_count > 0) {
        *ARRAY_PUSH_LEAN(&round->arena, queue->change.topics,
                         queue->change.topics_count) = out;
    }
    if (round->is_tidemark && !round->has_ranges) {
        round_warn(round, &topic->warnings,
                   (struct mirror_fault){
                       .severity = MIRROR_NOTE,
                       .cause = "no_ranges",
                       .text =
                           "the source gives only the start of each queue, so "
                           "jobs after the oldest open one would all run again",
                       .remedy = "upgrade the source"});
    }
    round_note_standing(round, topic, &it);
}

static enum err queues_store(struct round *round,
                             const struct round_queue *queue)
{
    struct alter_share_group_offsets_response response;
    struct exchange x = {.arena = &round->arena};
    struct why why;
    enum err err = client_exchange(round->local, CLIENT_ANY, &x,
                                   API_ALTER_SHARE_GROUP_OFFSETS, 0, &why);

    err = err ? err
              : EXCHANGE_ASK(alter_share_group_offsets, &x, &queue->change,
                             &response, &why);
    err = err ? err : client_error(response.error_code);
    for (int32_t t = 0; !err && t < response.responses_count; t++) {
        for (int32_t i = 0; !err && i < response.responses[t].partitions_count;
             i++) {
            err = client_error(response.responses[t].partitions[i].error_code);
            /* That error means that the queue or the topic has moved here. */
            err = err == ERR_POLICY_VIOLATION ? ERR_NONE : err;
        }
    }
    /* Here it is a group of another type. */
    return err == ERR_GROUP_ID_NOT_FOUND ? ERR_INCONSISTENT_GROUP_PROTOCOL
                                         : err;
}

static void queues_note_lack(struct round *round, struct str name,
                             const char *remedy)
{
    round_note_lack(round, STR_NULL,
                    arena_printf(&round->arena,
                                 "the progress of the queue \"%.*s\", which "
                                 "would begin at its `start`",
                                 STR_ARG(name)),
                    remedy);
}

/* The records and other groups are still copied if a queue cannot be read. */
static void queues_fail_to_read(struct round *round, struct str name,
                                enum err err)
{
    if (err == ERR_UNSUPPORTED || err == ERR_GROUP_AUTHORIZATION_FAILED) {
        queues_note_lack(
            round, name,
            err == ERR_UNSUPPORTED
                ? "upgrade the source, or declare start = \"earliest\""
                : "allow the mirror's login to describe it");
    } else {
        round_fail_group(round, NULL, name, "read the source's", err);
    }
}

static void
queues_copy(struct round *round, struct round_queue *queue,
            const struct describe_share_group_offsets_response_group *ours)
{
    struct str name = queue->theirs->group_id;
    enum err err = client_error(ours->error_code);

    queues_fail_to_read(round, name, client_error(queue->theirs->error_code));
    for (int32_t t = 0; t < ours->topics_count; t++) {
        const struct describe_share_group_offsets_response_topic *topic =
            &ours->topics[t];

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            (void)map_put(&queue->ours,
                          queues_key(round, topic->topic_name,
                                     topic->partitions[i].partition_index),
                          &topic->partitions[i]);
        }
    }
    queue->change.group_id = name;
    for (int32_t t = 0; !err && t < queue->theirs->topics_count; t++) {
        queues_copy_topic(round, queue, &queue->theirs->topics[t]);
    }
    if (queue->change.topics_count > 0) {
        err = queues_store(round, queue);
    }
    round_fail_group(round, NULL, name, "store the", err);
    map_fini(&queue->ours);
}

/* Lists the chosen queues, and notes the active ones in the set. */
static struct describe_share_group_offsets_request
queues_choose(struct round *round, const struct list_groups_response *listed,
              struct map *active)
{
    struct describe_share_group_offsets_request request = {0};

    for (int32_t i = 0; i < listed->groups_count; i++) {
        const struct list_groups_response_listed_group *one =
            &listed->groups[i];

        if (!str_eq(one->protocol_type, STR_LIT("share"))) {
            continue;
        }
        if (!mirror_matches(round->mirror->groups, one->group_id)) {
            queues_note_lack(round, one->group_id,
                             "add it to the mirror's `groups`");
            continue;
        }
        *ARRAY_PUSH_LEAN(&round->arena, request.groups, request.groups_count) =
            (struct describe_share_group_offsets_request_group){
                .group_id = one->group_id, .topics_count = -1};
        if (one->group_state.len > 0 &&
            !str_eq(one->group_state, STR_LIT("Empty"))) {
            (void)map_put(active, one->group_id, round);
        }
    }
    return request;
}

void round_copy_queues(struct round *round, int32_t node,
                       const struct list_groups_response *listed)
{
    struct describe_share_group_offsets_response theirs = {0};
    struct describe_share_group_offsets_response ours = {0};
    struct map active = {0};
    struct map here = {0};
    struct describe_share_group_offsets_request request =
        queues_choose(round, listed, &active);
    enum err err = ERR_NONE;

    if (request.groups_count > 0 && round->listing.stores_facts) {
        struct str name = request.groups->group_id;

        err = queues_ask(round, round->source, node, &request, &theirs);
        for (int32_t i = 0; err && i < request.groups_count; i++) {
            queues_fail_to_read(round, request.groups[i].group_id, err);
        }
        if (!err) {
            err = queues_ask(round, round->local, CLIENT_ANY, &request, &ours);
            round_fail_group(round, NULL, name, "store the", err);
        }
    }
    for (int32_t i = 0; !err && i < ours.groups_count; i++) {
        (void)map_put(&here, ours.groups[i].group_id, &ours.groups[i]);
    }
    for (int32_t i = 0; !err && i < theirs.groups_count; i++) {
        struct str name = theirs.groups[i].group_id;
        struct round_queue queue = {.theirs = &theirs.groups[i],
                                    .is_active =
                                        map_find(&active, name) != NULL};

        if (map_find(&here, name) != NULL) {
            queues_copy(round, &queue, map_find(&here, name));
        }
    }
    map_fini(&active);
    map_fini(&here);
}
