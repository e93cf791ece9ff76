/* live_group.c - a running group as its assignor would see it. */
#include "tools/plugin/live_group.h"

#include "tools/client/ask.h"
#include "base/mem.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/client/client_topic.h"
#include "tools/client/group_state.h"
#include "tools/client/place.h"
#include <time.h>

enum {
    LIVE_GROUP_WAIT_MS = 15000,
    LIVE_GROUP_PAUSE_MS = 250,
    LIVE_GROUP_RATE_SECONDS = 30, /* as for a broker's own rates */
};

/* Asks until the group is stable: only then are its subscriptions told. */
static enum err live_group_await(struct client *client, struct str name,
                                 struct arena *arena,
                                 struct described_group *state, struct why *why)
{
    int64_t deadline_ms = client_now_ms() + LIVE_GROUP_WAIT_MS;

    for (;;) {
        struct group_topics topics = {0};
        enum err err =
            group_state_ask(client, name, &topics, arena, state, why);

        group_topics_fini(&topics);
        if (err == ERR_GROUP_ID_NOT_FOUND) {
            return why_set(why, err,
                           "group \"%s\" does not exist; `tidemark group list` "
                           "shows all groups",
                           name.ptr);
        }
        if (err || str_eq(state->group->group_state, STR_LIT("Stable"))) {
            return err;
        }
        if (state->group->members_count == 0) {
            return why_set(why, ERR_INVALID,
                           "group \"%s\" has no members: start its consumers, "
                           "or make a group up with `tidemark plugin run`",
                           name.ptr);
        }
        if (client_stop || client_now_ms() > deadline_ms) {
            return why_set(why, ERR_TIMEOUT,
                           "group \"%s\" is rebalancing: try again when it is "
                           "stable",
                           name.ptr);
        }
        arena_reset(arena);
        client_sleep(client, LIVE_GROUP_PAUSE_MS);
    }
}

/* Null: the broker has no rack. */
static struct str live_group_find_rack(const struct metadata_response *cluster,
                                       int32_t broker)
{
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (cluster->brokers[i].node_id == broker) {
            return cluster->brokers[i].rack;
        }
    }
    return STR_NULL;
}

static void live_group_locate(struct arena *arena,
                              const struct metadata_response *cluster,
                              const struct metadata_response_partition *from,
                              struct seating_partition *p)
{
    struct str *racks =
        arena_array(arena, (size_t)from->replica_nodes_count, sizeof(*racks));

    for (int32_t i = 0; i < from->replica_nodes_count; i++) {
        int32_t replica = from->replica_nodes[i];
        struct str rack = live_group_find_rack(cluster, replica);

        if (rack.len > 0) {
            int32_t at = replica == from->leader_id ? 0 : p->racks_count;

            racks[p->racks_count++] = racks[at];
            racks[at] = rack;
        }
    }
    p->racks = racks;
    p->leader = from->leader_id;
}

/* Sets the end, lag and rate of the topic's partitions whose leader answers. */
static enum err live_group_measure(struct client *client,
                                   const struct metadata_response_topic *topic,
                                   struct seating_partition *partitions,
                                   struct arena *arena, struct why *why)
{
    size_t count = (size_t)topic->partitions_count;
    int64_t *first = arena_array(arena, count * 4, sizeof(*first));
    int64_t *recent = first + count;
    int64_t *end = recent + count;
    int64_t *records_end = end + count;
    int64_t since_ms = ((int64_t)time(NULL) - LIVE_GROUP_RATE_SECONDS) * 1000;
    enum err err =
        place_find_known(client, topic, PLACE_FIRST, first, arena, why);
    bool has_rates = !err;

    for (size_t i = 0; i < count; i++) {
        has_rates = has_rates && first[i] >= 0;
    }
    has_rates =
        has_rates && !place_find(client, topic, since_ms, recent, arena, why);
    err =
        err ? err : place_find_known(client, topic, PLACE_END, end, arena, why);
    err = err ? err
              : place_find_known(client, topic, PLACE_RECORDS_END, records_end,
                                 arena, why);
    for (size_t i = 0; !err && i < count; i++) {
        struct seating_partition *p = &partitions[i];

        if (first[i] >= 0 && end[i] >= 0 && records_end[i] >= 0) {
            int64_t next = MAX(p->committed, first[i]);

            p->end_offset = end[i];
            p->lag = MAX(MIN(records_end[i], end[i]) - next, (int64_t)0);
            p->rate = has_rates ? (double)(end[i] - recent[i]) /
                                      LIVE_GROUP_RATE_SECONDS
                                : -1;
        }
    }
    return err;
}

/* Creates the partitions of the subscribed topics. topics: out, parallel to
 * those of the seating; NULL for a topic that does not exist. */
static enum err live_group_lay_out(struct client *client,
                                   struct seating *seating, struct arena *arena,
                                   struct metadata_response_topic **topics,
                                   struct why *why)
{
    for (int32_t t = 0; t < seating->topics_count; t++) {
        enum err err =
            client_topic_for(client, seating->topics[t].name, false,
                             CLIENT_NO_LEADERS, arena, &topics[t], why);

        if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
            topics[t] = NULL;
        } else if (err) {
            return err;
        } else {
            seating->topics[t].count = topics[t]->partitions_count;
        }
    }
    return seating_lay_out(seating, arena, why);
}

static void live_group_note_commits(const struct live_group *group,
                                    struct seating *seating)
{
    for (size_t i = 0; i < group->commits_count; i++) {
        const struct group_partition *from = &group->commits[i];
        int32_t p = seating_find_partition(
            seating, seating_find_topic(seating, from->topic), from->index);

        if (p != SEATING_NONE) {
            seating->partitions[p].committed = from->committed;
        }
    }
}

enum err live_group_survey(struct client *client,
                           const struct live_group *group,
                           struct seating *seating, struct arena *arena,
                           struct why *why)
{
    static const struct client_topics none = {.count = 0};
    struct metadata_response_topic **topics =
        (struct metadata_response_topic **)arena_array(
            arena, (size_t)seating->topics_count, sizeof(void *));
    struct metadata_response cluster;
    enum err err = client_metadata(client, &none, arena, &cluster, why);

    err = err ? err : live_group_lay_out(client, seating, arena, topics, why);
    if (err) {
        return err;
    }
    live_group_note_commits(group, seating);
    for (int32_t t = 0; !err && t < seating->topics_count; t++) {
        struct seating_partition *partitions;

        if (topics[t] == NULL) {
            continue;
        }
        partitions = &seating->partitions[seating->topics[t].first];
        for (int32_t i = 0; i < topics[t]->partitions_count; i++) {
            live_group_locate(arena, &cluster, &topics[t]->partitions[i],
                              &partitions[i]);
        }
        err = live_group_measure(client, topics[t], partitions, arena, why);
    }
    return err;
}

enum err live_group_ask(struct client *client, struct str name,
                        struct arena *arena, struct live_group *out,
                        struct why *why)
{
    struct described_group state = {.partitions_count = 0};
    enum err err = live_group_await(client, name, arena, &state, why);

    *out = (struct live_group){state.group, state.consumer == NULL,
                               state.partitions, state.partitions_count};
    return err;
}

/* ask()'s row */
static void live_group_take_member(void *arg, const struct jsontree *row,
                                   struct str text)
{
    struct seating *seating = arg;
    struct str id = jsontree_member(row, "member_id")->text;
    int32_t m =
        str_is_null(id) ? SEATING_NONE : seating_find_member(seating, id);

    (void)text;
    if (m != SEATING_NONE &&
        str_eq(jsontree_member(row, "group_id")->text, seating->group_id)) {
        seating->members[m].joined_at_ms = jsontree_number(row, "joined_at");
    }
}

/* The place of the broker that cli_open_client() has chosen; NULL: unknown. */
static char *live_group_find_place(const struct args *args)
{
    const char *servers = args_value(args, "server");
    const struct profile *profile = NULL;
    struct why why;
    char *folder;

    if (profile_choose(args, &profile) == ARGS_DONE && profile != NULL) {
        return folder_of_profile(profile);
    }
    if (args_has(args, "data")) {
        return folder_of_config(args);
    }
    folder = servers == NULL ? folder_of_socket_only(NULL) : NULL;
    return folder != NULL
               ? folder
               : folder_of_server(
                     servers == NULL ? CLI_DEFAULT_SERVER : servers, &why);
}

void live_group_add_join_times(const struct args *args, struct seating *seating)
{
    struct why why = {{0}};
    char *folder = live_group_find_place(args);

    if (folder == NULL || ask(folder, STR_LIT("{\"verb\":\"live.members\"}"),
                              live_group_take_member, seating, &why)) {
        fputs("note: member.joined_at is nil here, because reading it needs "
              "the broker's own user and machine, or alter on the cluster\n",
              stderr);
    }
    mem_free(folder);
}
