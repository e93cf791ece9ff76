/* round_groups.c - reads the offsets of groups on both sides, and commits those
 * that differ.
 *
 * It never deletes an offset. Kafka expires those of a group that has moved,
 * but the group still needs the copies for partitions without new records. */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "base/shell_word.h"
#include "metadata/model/pipeline_core.h"
#include "tools/client/group_state.h"
#include "wire/offset_commit.h"
#include <inttypes.h>
#include <stdlib.h>

struct round_group {
    const struct group_query *theirs;
    const struct group_query *ours;
    bool is_active; /* ListGroups says that it has members */
    struct offset_commit_request commit;
    struct exchange x;
};

/* Gives the problem to the copies that depend on this leader, and keeps the
 * round from waiting for it again. Returns whether there are any. */
static bool round_drop_leader(struct round *round, int32_t node,
                              const struct mirror_fault *problem)
{
    bool is_reported = false;

    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic *topic = &round->topics[i];

        for (int32_t p = 0; topic->copy && topic->source &&
                            p < topic->source->partitions_count;
             p++) {
            if (topic->source->partitions[p].leader_id == node) {
                topic->source->partitions[p].leader_id = -1;
                topic->problem = problem;
                is_reported |= topic->copy->config.state == MIRROR_COPYING;
            }
        }
    }
    return is_reported;
}

static void round_list_broker(struct round *round, int32_t node,
                              struct list_groups_response *out)
{
    struct why why;
    enum err err =
        group_state_list(round->source, node, &round->arena, out, &why);

    if (err) {
        const char *broker =
            arena_printf(&round->arena, "the source's broker %d", node).ptr;
        const struct mirror_fault *problem = mirror_fault_of_message(
            &round->arena, err_name(err), broker,
            arena_printf(&round->arena, "%s: %s", broker, why.text).ptr);
        bool is_reported = (err == ERR_TIMEOUT || err == ERR_CLOSED) &&
                           round_drop_leader(round, node, problem);

        out->groups_count = 0;
        if (round->is_check || !is_reported) {
            round->groups_problem = problem;
        }
    }
}

/* ListGroups silently leaves out the groups that have no coordinator. In
 * Tidemark, the controller coordinates all groups. */
static bool round_lacks_coordinator(const struct metadata_response *source)
{
    for (int32_t i = 0; i < source->topics_count; i++) {
        const struct metadata_response_topic *topic = &source->topics[i];

        for (int32_t p = 0; p < topic->partitions_count; p++) {
            if (topic->partitions[p].leader_id < 0 &&
                str_eq(topic->name, STR_LIT("__consumer_offsets"))) {
                return true;
            }
        }
    }
    return source->controller_id < 0 || source->brokers_count == 0;
}

struct list_groups_response *round_list_groups(struct round *round)
{
    const struct metadata_response *source = &round->metadata;
    struct list_groups_response *lists = arena_array(
        &round->arena, (size_t)source->brokers_count, sizeof(*lists));

    if (round->is_check && round_lacks_coordinator(source)) {
        round->groups_problem =
            mirror_fault_new(&round->arena, "no_coordinator", NULL,
                             "some groups have no coordinator at the source",
                             "start its brokers");
    }
    for (int32_t i = 0; i < source->brokers_count; i++) {
        round_list_broker(round, source->brokers[i].node_id, &lists[i]);
    }
    return lists;
}

void round_list_own_groups(struct round *round)
{
    struct list_groups_response list;
    struct why why;

    if (group_state_list(round->local, CLIENT_ANY, &round->arena, &list,
                         &why)) {
        return; /* then no group counts as moved */
    }
    for (int32_t i = 0; i < list.groups_count; i++) {
        if (!str_eq(list.groups[i].group_state, STR_LIT("Empty"))) {
            (void)map_put(&round->active_here, list.groups[i].group_id, round);
        }
    }
}

void round_count_gap(struct round_standing *it, int64_t ours, int64_t theirs)
{
    int64_t *sum = ours > theirs ? &it->skips : &it->repeats;

    /* A pipeline that has run here has its own output too. */
    if (ours >= 0 && theirs >= 0 && str_is_null(pipeline_of_group(it->group))) {
        *sum += MIN(MAX(ours, theirs) - MIN(ours, theirs), INT64_MAX - *sum);
    }
}

/* The topic with this name, or the one that this view shows; or NULL. */
static struct round_topic *round_resolve(const struct round *round,
                                         struct str name)
{
    const struct round_view *view = map_find(&round->views, name);

    return map_find(&round->by_name, view == NULL ? name : view->from);
}

void round_fail_group(struct round *round, struct round_topic *topic,
                      struct str group, const char *action, enum err err)
{
    const struct mirror_fault **problem =
        topic ? &topic->problem : &round->groups_problem;

    if (err && err != ERR_GROUP_ID_NOT_FOUND && *problem == NULL) {
        const char *remedy = err == ERR_GROUP_AUTHORIZATION_FAILED
                                 ? "allow the mirror's login to describe it"
                                 : "if that lasts, see the coordinator's log";

        *problem = mirror_fault_new(
            &round->arena, "group_offsets", arena_str(&round->arena, group).ptr,
            arena_printf(&round->arena,
                         "could not %s offsets of group \"%.*s\": %s", action,
                         STR_ARG(group), err_text(err))
                .ptr,
            arena_printf(&round->arena,
                         "%s, or leave the group out of `groups`", remedy)
                .ptr);
    }
}

/* Kafka hides the assignments of a classic group during a rebalance, and calls
 * a streams group dead. Their members may have any committed partition. */
static struct str round_find_member(struct round *round,
                                    const struct round_group *group,
                                    const struct group_partition *part)
{
    const struct described_group *state = &group->theirs->state;
    const struct describe_groups_response_described_group_member *member =
        part->member != NULL ? part->member : part->target;

    if (member == NULL && state->group->members_count > 0 &&
        !str_eq(state->group->group_state, STR_LIT("Stable"))) {
        member = state->group->members;
    }
    if (member != NULL) {
        return arena_printf(&round->arena, "%.*s at %.*s",
                            STR_ARG(member->client_id),
                            STR_ARG(member->client_host));
    }
    return group->is_active && state->group->members_count == 0
               ? STR_LIT("a client")
               : STR_NULL;
}

enum round_verdict {
    ROUND_COPIED,
    ROUND_BEHIND,
    ROUND_OWN,
    ROUND_OWN_BEHIND, /* the source's offset is higher than our own */
    ROUND_VERDICTS,
};

/* Adds the offset to the commit if ours differs. */
static enum round_verdict
round_copy_offset(struct round *round, const struct described_group *here,
                  const struct round_topic *topic,
                  const struct group_partition *part, struct round_standing *it,
                  struct offset_commit_request_topic *commit)
{
    const struct group_partition *ours =
        here->partitions_count == 0
            ? NULL
            : bsearch(part, here->partitions, here->partitions_count,
                      sizeof(*part), group_partition_compare);
    int64_t our_end = topic->at[ROUND_OURS][part->index];
    int64_t end = topic->at[ROUND_END][part->index];
    int64_t offset = MIN(part->committed, our_end);

    if (ours != NULL && ours->committed >= 0 &&
        ours->leader_epoch != MIRROR_OFFSET_EPOCH) {
        round_count_gap(it, ours->committed,
                        MIN(part->committed, MAX(end, ours->committed)));
        return ours->committed < offset ? ROUND_OWN_BEHIND : ROUND_OWN;
    }
    if (part->committed < 0) {
        return ROUND_COPIED;
    }
    if (our_end < 0 || (end >= 0 && end < our_end)) { /* it may have diverged */
        return ROUND_BEHIND;
    }
    if (ours == NULL || ours->committed != offset ||
        (ours->metadata.len + part->metadata.len > 0 &&
         !str_eq(ours->metadata, part->metadata))) {
        *ARRAY_PUSH_LEAN(&round->arena, commit->partitions,
                         commit->partitions_count) =
            (struct offset_commit_request_partition){
                .partition_index = part->index,
                .committed_offset = offset,
                .committed_metadata = part->metadata};
    }
    /* If the commit fails, the topic gets a problem. */
    return offset == MIN(part->committed, end) ? ROUND_COPIED : ROUND_BEHIND;
}

static const struct mirror_fault *round_lacks_view(struct arena *arena,
                                                   struct str view)
{
    return mirror_fault_new(
        arena, "no_view", arena_str(arena, view).ptr,
        arena_printf(arena, "a group reads it through the view \"%.*s\"",
                     STR_ARG(view))
            .ptr,
        "declare the same view here, or add the view to the mirror's `except`");
}

struct round_topic *round_find_read(struct round *round, struct str name,
                                    struct uuid *id)
{
    const struct round_view *view = map_find(&round->views, name);
    struct round_topic *topic = round_resolve(round, name);

    if (topic == NULL || topic->at[ROUND_END] == NULL ||
        topic->copy->config.state != MIRROR_COPYING ||
        !mirror_chooses(round->mirror->setting, topic->name)) {
        return NULL;
    }
    *id = view != NULL ? view->id : topic->copy->id;
    if (uuid_is_zero(*id)) {
        topic->problem = round_lacks_view(&round->arena, name);
        return NULL;
    }
    return topic;
}

/* A group that has moved here gets no warning: it rests at the source. */
static void round_warn_of_split(struct round *round, struct round_topic *topic,
                                const struct round_standing *it)
{
    enum { WARNINGS_MAX = 8 }; /* of a topic, to bound the round's row */
    struct arena *arena = &round->arena;
    const char *group = arena_str(arena, it->group).ptr;
    int count = 0;

    for (const struct mirror_fault *at = topic->warnings; at; at = at->next) {
        count++;
    }
    if (count >= WARNINGS_MAX || !str_is_null(pipeline_of_group(it->group))) {
        return;
    }
    round_warn(
        round, &topic->warnings,
        (struct mirror_fault){
            .severity = MIRROR_WARNING,
            .cause = "own_offsets",
            .subject = group,
            .text =
                arena_printf(
                    arena,
                    "group \"%s\" has its own offsets here, so the mirror "
                    "no longer copies its progress from the source; here "
                    "it would skip %" PRId64 " and repeat %" PRId64 " records",
                    group, it->skips, it->repeats)
                    .ptr,
            .remedy = arena_printf(
                          arena,
                          "if that was a trial, stop it, run `tidemark group "
                          "delete %s` here, and use another group id next "
                          "time; if the group belongs here, stop it at the "
                          "source or leave it out of the mirror's `groups`",
                          shell_word(arena, it->group, "GROUP").ptr)
                          .ptr});
}

void round_note_standing(struct round *round, struct round_topic *topic,
                         const struct round_standing *it)
{
    struct arena *arena = &round->arena;
    /* The group may also read the topic itself. */
    struct str name = str_eq(it->read, topic->name)
                          ? it->group
                          : arena_printf(arena, "%.*s (view %.*s)",
                                         STR_ARG(it->group), STR_ARG(it->read));

    if (it->is_split) {
        round_warn_of_split(round, topic, it);
    }
    if (round->is_check) {
        JSON_ADD(
            &round->groups,
            JSON_OBJECT(
                NULL, JSON_TEXT("group", name), JSON_TEXT("topic", topic->name),
                JSON_TEXT("member", it->member),
                JSON_TEXT("offsets", arena_printf(arena, "%" PRIx64, it->hash)),
                JSON_BOOL("is_pending", it->is_pending),
                JSON_BOOL("is_copied", !it->is_behind),
                JSON_BOOL("kept_own", it->is_own), JSON_TEXT("id", it->group),
                JSON_TEXT("read", it->read),
                JSON_BOOL("runs_here",
                          map_find(&round->active_here, it->group) != NULL),
                JSON_NUMBER("skips", it->skips),
                JSON_NUMBER("repeats", it->repeats),
                JSON_BOOL("may_repeat", it->may_repeat)));
    }
}

/* part: the group's first partition in a topic, or in a view of it. */
static void round_copy_topic(struct round *round, struct round_group *group,
                             const struct group_partition *part)
{
    const struct described_group *state = &group->theirs->state;
    struct offset_commit_request_topic commit = {.name = part->topic};
    struct round_topic *topic =
        round_find_read(round, part->topic, &commit.topic_id);
    struct round_standing it = {.group = group->theirs->name,
                                .read = part->topic};
    bool has[ROUND_VERDICTS] = {false};

    if (topic == NULL) {
        return;
    }
    for (; part < state->partitions + state->partitions_count &&
           str_eq(part->topic, commit.name);
         part++) {
        if (part->err == ERR_UNSTABLE_OFFSET_COMMIT) {
            it.is_pending = true;
        } else if (part->err) {
            round_fail_group(round, topic, it.group, "read the source's",
                             part->err);
        } else if (part->index >= 0 &&
                   part->index < topic->source->partitions_count) {
            has[round_copy_offset(round, &group->ours->state, topic, part, &it,
                                  &commit)] = true;
        }
        /* A pipeline is no client that one can stop. While it works, its
         * commits and its output prevent a promotion. */
        if (round->is_check && str_is_null(it.member) &&
            (!round->is_tidemark || str_is_null(pipeline_of_group(it.group)))) {
            it.member = round_find_member(round, group, part);
        }
        fingerprint_int(&it.hash, part->committed);
    }
    if (commit.partitions_count > 0) {
        *ARRAY_PUSH_LEAN(&round->arena, group->commit.topics,
                         group->commit.topics_count) = commit;
    }
    it.is_behind = has[ROUND_BEHIND];
    it.is_own = has[ROUND_OWN] || has[ROUND_OWN_BEHIND];
    it.is_split = has[ROUND_OWN_BEHIND] || (it.is_own && group->is_active);
    round_note_standing(round, topic, &it);
}

/* Returns whether it has sent a commit. */
static bool round_send_commit(struct round *round, struct round_group *group,
                              struct client *client)
{
    const struct described_group *state = &group->theirs->state;
    struct str name = group->theirs->name;
    enum err err = group->ours->err;
    struct why why;

    round_fail_group(round, NULL, name, "read the source's",
                     group->theirs->err);
    offset_commit_request_init(&group->commit);
    group->commit.group_id = name;
    for (size_t i = 0; !err && i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];

        if (i == 0 || !str_eq(part[-1].topic, part->topic)) {
            round_copy_topic(round, group, part);
        }
    }
    if (group->commit.topics_count > 0) {
        group->x.arena = &round->arena;
        err = client_exchange(client, CLIENT_ANY, &group->x, API_OFFSET_COMMIT,
                              10, &why);
        if (!err) {
            offset_commit_request_encode(&group->x.writer, group->x.version,
                                         &group->commit);
            err = exchange_send(&group->x, &why);
        }
    }
    round_fail_group(round, NULL, name, "store the", err);
    return !err && group->commit.topics_count > 0;
}

static void round_await_commit(struct round *round, struct round_group *group)
{
    struct offset_commit_response answer = {0};
    struct exchange *x = &group->x;
    struct why why;
    enum err err = exchange_receive(x, &why);

    if (err) {
        connection_close(x->connection);
    } else {
        offset_commit_response_decode(&x->reader, x->arena, x->version,
                                      &answer);
    }
    round_fail_group(round, NULL, group->commit.group_id, "store the", err);
    for (int32_t t = 0; t < answer.topics_count; t++) {
        for (int32_t p = 0; p < answer.topics[t].partitions_count; p++) {
            err = client_error(answer.topics[t].partitions[p].error_code);
            /* That error means that the group or topic has moved here. */
            if (err != ERR_POLICY_VIOLATION) {
                round_fail_group(
                    round, round_resolve(round, group->commit.topics[t].name),
                    group->commit.group_id, "store the", err);
            }
        }
    }
}

void round_copy_groups(struct round *round, int32_t node,
                       const struct list_groups_response *listed)
{
    struct arena *arena = &round->arena;
    size_t most = (size_t)listed->groups_count;
    struct group_query *theirs = arena_array(arena, most, sizeof(*theirs));
    struct group_query *ours = arena_array(arena, most, sizeof(*ours));
    struct round_group *groups = arena_array(arena, most, sizeof(*groups));
    size_t count = 0;

    for (size_t i = 0; i < most; i++) {
        const struct list_groups_response_listed_group *one =
            &listed->groups[i];

        if (mirror_matches(round->mirror->groups, one->group_id) &&
            !str_eq(one->protocol_type, STR_LIT("share"))) {
            theirs[count].name = ours[count].name = one->group_id;
            groups[count].theirs = &theirs[count];
            groups[count].ours = &ours[count];
            groups[count++].is_active =
                one->group_state.len > 0 &&
                !str_eq(one->group_state, STR_LIT("Empty"));
        }
    }
    group_state_ask_node(round->source, node, round->is_check, theirs, count,
                         arena);
    group_state_ask_node(round->committers[0], CLIENT_ANY, false, ours, count,
                         arena);
    for (size_t i = 0; i < count;) {
        struct round_group *sent[ROUND_COMMITTERS];
        size_t n = 0;

        for (; i < count && n < ROUND_COMMITTERS; i++) {
            sent[n] = &groups[i];
            n += round_send_commit(round, &groups[i], round->committers[n]);
        }
        while (n > 0) {
            round_await_commit(round, sent[--n]);
        }
    }
}
