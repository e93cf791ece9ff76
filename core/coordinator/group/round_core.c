/* round_core.c - from the bytes of the consumer protocol to a seating, and from
 * its plan back to such bytes. */
#include "coordinator/group/round_core.h"

#include "coordinator/consumer/embedded_core.h"

enum { ROUND_SEVERAL = -2 }; /* in claims */

/* Parallel to the members of the seating. */
struct round_member {
    struct str metadata;
    struct str assignment; /* of the last generation that had one */
    struct consumer_protocol_subscription subscription;
    int32_t generation; /* in which it got the partitions that it claims */
};

enum err round_check_protocol(const struct group *group, struct why *why)
{
    return embedded_check_protocol(group->protocol_type, group->protocol, why);
}

enum err round_check_rights(const struct group *group, struct why *why)
{
    list_each(node, &group->members)
    {
        const struct group_member *member =
            container_of(node, struct group_member, node);

        if (member->has_forbidden_topic) {
            return why_set(why, ERR_INVALID,
                           "member %.*s subscribes to a topic that it may not "
                           "describe",
                           STR_ARG(member->id));
        }
    }
    return ERR_NONE;
}

static const char *round_name_reason(enum group_reason reason)
{
    switch (reason) {
    case GROUP_REASON_MEMBER_JOINED:
    case GROUP_REASON_MEMBER_REPLACED:
        return "join";
    case GROUP_REASON_MEMBER_LEFT:
    case GROUP_REASON_MEMBER_REFUSED:
    case GROUP_REASON_SESSION_EXPIRED:
    case GROUP_REASON_SYNC_MISSED:
    case GROUP_REASON_TOO_LARGE:
        return "leave";
    case GROUP_REASON_METADATA_CHANGED:
    case GROUP_REASON_PROTOCOLS_CHANGED:
        return "subscription";
    case GROUP_REASON_ASSIGNOR_CHANGED:
        return "reload";
    default:
        return "metadata";
    }
}

static void round_copy_member(struct round *round, int32_t m,
                              const struct group *group,
                              const struct round *before)
{
    struct arena *arena = &round->arena;
    struct seating_member *to = &round->seating.members[m];
    const struct group_member *from = group_find_member(group, to->id);
    struct str assignment = from->assignment;

    if (assignment.len == 0 && before != NULL) {
        int32_t old = seating_find_member(&before->seating, to->id);

        if (old != SEATING_NONE) {
            assignment = before->members[old].assignment;
        }
    }
    to->instance_id = arena_str(arena, from->instance_id);
    to->client_id = arena_str(
        arena, str_is_null(from->client_id) ? STR_LIT("") : from->client_id);
    to->host = arena_str(arena, seating_trim_host(from->client_host));
    to->joined_at_ms = from->joined_at_ms;
    round->members[m].metadata =
        arena_str(arena, group_member_metadata(group, from));
    round->members[m].assignment = arena_str(arena, assignment);
}

void round_begin(struct round *round, const struct group *group,
                 const struct round *before)
{
    struct arena *arena = &round->arena;
    struct seating *seating = &round->seating;

    round->is_cooperative = embedded_is_cooperative(group->protocol);
    round->members =
        arena_array(arena, group->members_count, sizeof(*round->members));
    seating->group_id = arena_str(arena, group->id);
    seating->wants_range = str_eq(group->protocol, STR_LIT("range"));
    seating->generation = group->generation;
    seating->reason = round_name_reason(group->reason);
    seating->members =
        arena_array(arena, group->members_count, sizeof(*seating->members));
    list_each(node, &group->members)
    {
        seating->members[seating->members_count++].id =
            arena_str(arena, container_of(node, struct group_member, node)->id);
    }
    seating_sort(seating->members, seating->members_count,
                 sizeof(*seating->members));
    for (int32_t m = 0; m < seating->members_count; m++) {
        round_copy_member(round, m, group, before);
    }
}

void round_begin_described(
    struct round *round,
    const struct describe_groups_response_described_group *group)
{
    struct seating *seating = &round->seating;
    size_t count = (size_t)group->members_count;

    round->members = arena_array(&round->arena, count, sizeof(*round->members));
    seating->group_id = group->group_id;
    seating->wants_range = str_eq(group->protocol_data, STR_LIT("range"));
    seating->generation = 1;
    seating->reason = round_name_reason(GROUP_REASON_ASSIGNOR_CHANGED);
    seating->members =
        arena_array(&round->arena, count, sizeof(*seating->members));
    seating->members_count = group->members_count;
    for (size_t i = 0; i < count; i++) {
        seating->members[i] = (struct seating_member){
            .id = group->members[i].member_id,
            .instance_id = group->members[i].group_instance_id,
            .client_id = group->members[i].client_id,
            .host = seating_trim_host(group->members[i].client_host),
            .joined_at_ms = -1};
    }
    seating_sort(seating->members, seating->members_count,
                 sizeof(*seating->members));
    for (size_t i = 0; i < count; i++) {
        int32_t m = seating_find_member(seating, group->members[i].member_id);

        round->members[m].metadata = group->members[i].member_metadata;
        round->members[m].assignment = group->members[i].member_assignment;
    }
}

void round_inherit(struct round *round, const struct round *before)
{
    size_t bytes = (size_t)before->seating.partitions_count * sizeof(int32_t);

    if (before->plan.withheld > 0) {
        round->shape = before->shape;
        round->target =
            memcpy(arena_alloc(&round->arena, bytes), before->target, bytes);
    }
}

/* --- subscriptions --- */

/* Decodes all subscriptions, and collects the names of their topics. */
static enum err round_collect(struct round *round, struct map *names,
                              struct why *why)
{
    int64_t subscriptions = 0;

    for (int32_t m = 0; m < round->seating.members_count; m++) {
        struct round_member *member = &round->members[m];

        if (!embedded_read_subscription(member->metadata, round->is_cooperative,
                                        &round->arena, &member->subscription)) {
            return why_set(why, ERR_MALFORMED,
                           "cannot read the subscription of member %.*s",
                           STR_ARG(round->seating.members[m].id));
        }
        for (int32_t i = 0; i < member->subscription.topics_count; i++) {
            struct str *name = &member->subscription.topics[i];

            map_put(names, *name, name);
            if (++subscriptions > SEATING_SUBSCRIPTIONS_MAX ||
                map_count(names) > SEATING_ITEMS_MAX ||
                round->seating.members_count > SEATING_ITEMS_MAX) {
                return why_set(why, ERR_TOO_LARGE,
                               "assignors handle at most %d members or topics, "
                               "and %d subscriptions of a member to a topic",
                               SEATING_ITEMS_MAX, SEATING_SUBSCRIPTIONS_MAX);
            }
        }
    }
    return ERR_NONE;
}

static void round_subscribe(struct round *round, int32_t m)
{
    const struct consumer_protocol_subscription *from =
        &round->members[m].subscription;
    struct seating_member *to = &round->seating.members[m];

    to->rack = from->rack_id.len > 0 ? from->rack_id : STR_NULL;
    to->user_data = from->user_data.len > 0 ? from->user_data : STR_NULL;
    to->topics =
        arena_array(&round->arena, (size_t)from->topics_count, sizeof(int32_t));
    for (int32_t i = 0; i < from->topics_count; i++) {
        to->topics[to->topics_count++] =
            seating_find_topic(&round->seating, from->topics[i]);
    }
    seating_sort_topics(to);
}

enum err round_read(struct round *round, struct why *why)
{
    struct seating *seating = &round->seating;
    struct map names = {0};
    enum err err = round_collect(round, &names, why);
    struct str key;
    void *name;

    if (!err) {
        seating->topics = arena_array(&round->arena, map_count(&names),
                                      sizeof(*seating->topics));
        for (size_t at = 0; map_next(&names, &at, &key, &name);) {
            seating->topics[seating->topics_count++].name = *(struct str *)name;
        }
        seating_sort(seating->topics, seating->topics_count,
                     sizeof(*seating->topics));
        for (int32_t m = 0; m < seating->members_count; m++) {
            round_subscribe(round, m);
        }
    }
    map_fini(&names);
    return err;
}

/* --- owners --- */

/* The claim of the newer generation counts (KIP-792). Of equal claims none
 * does, until the members have given the partition up. */
static void round_note_claim(struct round *round, int32_t m, int32_t p)
{
    int32_t *owner = &round->seating.partitions[p].owner;
    int32_t generation = round->members[m].generation;

    if (round->claims[p] == SEATING_NONE ||
        generation > round->members[*owner].generation) {
        round->claims[p] = m;
        *owner = m;
    } else if (generation == round->members[*owner].generation && *owner != m) {
        round->claims[p] = ROUND_SEVERAL;
        *owner = m;
    }
}

static void round_note_owner(struct round *round, int32_t m, struct str name,
                             const int32_t *ids, int32_t count)
{
    int32_t topic = seating_find_topic(&round->seating, name);

    for (int32_t i = 0; i < count; i++) {
        int32_t p = seating_find_partition(&round->seating, topic, ids[i]);

        if (p != SEATING_NONE && round->is_cooperative) {
            round_note_claim(round, m, p);
        } else if (p != SEATING_NONE) {
            round->seating.partitions[p].owner = m;
        }
    }
}

/* Before version 2 of the subscription, the generation is in the user data:
 * alone (Java), or behind the last assignment (librdkafka). -1: unknown. */
static int32_t
round_find_generation(const struct consumer_protocol_subscription *from)
{
    struct reader r;
    int32_t generation;

    if (from->generation_id >= 0 || from->user_data.len == 0) {
        return MAX(from->generation_id, -1);
    }
    reader_init(&r, from->user_data.ptr, from->user_data.len);
    if (from->user_data.len > sizeof(generation)) {
        for (int32_t topics = reader_i32(&r); topics > 0 && !r.failed;
             topics--) {
            (void)reader_str(&r, false);
            (void)reader_take(&r, (size_t)reader_u32(&r) * sizeof(int32_t));
        }
    }
    generation = reader_i32(&r);
    return reader_finish(&r) ? -1 : MAX(generation, -1);
}

static void round_read_claims(struct round *round, int32_t m)
{
    const struct consumer_protocol_subscription *from =
        &round->members[m].subscription;

    round->members[m].generation = round_find_generation(from);
    for (int32_t i = 0; i < from->owned_partitions_count; i++) {
        round_note_owner(round, m, from->owned_partitions[i].topic,
                         from->owned_partitions[i].partitions,
                         from->owned_partitions[i].partitions_count);
    }
}

static void round_read_assignment(struct round *round, int32_t m)
{
    struct str bytes = round->members[m].assignment;
    struct consumer_protocol_assignment from;
    struct arena scratch = {0};
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    (void)reader_i16(&r); /* all versions have the same fields */
    consumer_protocol_assignment_init(&from);
    consumer_protocol_assignment_decode(&r, &scratch, 0, &from);
    for (int32_t i = 0; !r.failed && i < from.assigned_partitions_count; i++) {
        round_note_owner(round, m, from.assigned_partitions[i].topic,
                         from.assigned_partitions[i].partitions,
                         from.assigned_partitions[i].partitions_count);
    }
    arena_reset(&scratch);
}

static uint64_t round_mix(uint64_t hash, struct str bytes, int32_t number)
{
    const uint64_t parts[] = {hash, map_hash(bytes), (uint64_t)number};

    return map_hash(str_sub(parts, sizeof(parts)));
}

static uint64_t round_hash_shape(const struct seating *seating)
{
    uint64_t hash = 0;

    for (int32_t m = 0; m < seating->members_count; m++) {
        const struct seating_member *member = &seating->members[m];
        size_t bytes = (size_t)member->topics_count * sizeof(int32_t);

        hash = round_mix(hash, member->id, -1);
        hash = round_mix(hash, str_sub(member->topics, bytes), -1);
    }
    for (int32_t t = 0; t < seating->topics_count; t++) {
        hash =
            round_mix(hash, seating->topics[t].name, seating->topics[t].count);
    }
    return hash;
}

bool round_resume(struct round *round)
{
    struct seating *seating = &round->seating;
    uint64_t shape = round_hash_shape(seating);
    bool resumes = round->target != NULL && round->shape == shape;

    round->shape = shape;
    round->claims = arena_array(
        &round->arena, (size_t)seating->partitions_count, sizeof(int32_t));
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        round->claims[p] = SEATING_NONE;
        seating->partitions[p].planned =
            resumes ? round->target[p] : SEATING_NONE;
    }
    for (int32_t m = 0; m < seating->members_count; m++) {
        if (round->is_cooperative) {
            round_read_claims(round, m);
        } else if (round->members[m].assignment.len > 0) {
            round_read_assignment(round, m);
        }
    }
    return resumes;
}

/* --- the plan --- */

static void round_withhold(struct round *round)
{
    const struct seating *seating = &round->seating;

    round->target = arena_array(
        &round->arena, (size_t)seating->partitions_count, sizeof(int32_t));
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        round->target[p] = seating->partitions[p].planned;
        if (round->claims[p] != SEATING_NONE &&
            round->claims[p] != round->target[p]) {
            seating->partitions[p].planned = SEATING_NONE;
            round->plan.withheld++;
        }
    }
}

/* Encodes the list that starts at partition p. */
static struct str round_encode(struct round *round, const int32_t *next,
                               int32_t p)
{
    const struct seating_partition *all = round->seating.partitions;
    int32_t topics = 0;
    struct writer w;

    writer_init(&w, &round->arena, 64);
    writer_i32(&w, 0);
    for (; p != SEATING_NONE; topics++) {
        int32_t topic = all[p].topic;
        int32_t count = 0;
        size_t count_at;

        writer_str(&w, false, false, round->seating.topics[topic].name);
        count_at = writer_total(&w);
        writer_i32(&w, 0);
        for (; p != SEATING_NONE && all[p].topic == topic; p = next[p]) {
            writer_i32(&w, all[p].id);
            count++;
        }
        bytes_put_i32(w.start + count_at, count);
    }
    bytes_put_i32(w.start, topics);
    return writer_output(&w);
}

void round_finish(struct round *round)
{
    const struct seating *seating = &round->seating;
    struct group_protocol *shares = arena_array(
        &round->arena, (size_t)seating->members_count, sizeof(*shares));
    struct seating_lists lists;

    round_withhold(round);
    lists = seating_list_plan(seating, &round->arena);
    for (int32_t m = 0; m < seating->members_count; m++) {
        shares[m].name = seating->members[m].id;
        shares[m].metadata = round_encode(round, lists.next, lists.first[m]);
    }
    round->plan.shares = shares;
}
