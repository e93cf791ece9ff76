/* cluster.c - the verbs behind `tidemark cluster`.
 *
 * The command line reads brokers and partitions from meta.db and plans there.
 * These verbs add the view of the quorum, and turn requests into commands. */
#include "server/admin/live.h"

#include "base/array.h"
#include "base/trace.h"
#include "cluster/controller/features.h"
#include "cluster/controller/membership.h"
#include "cluster/replica/replicas.h"
#include "cluster/rpc/mesh.h"
#include "config/settings/settings.h"
#include "metadata/state/cuts_core.h"
#include "server/health/problems_store.h"

static void cluster_write_member(struct admin_call *call,
                                 const struct controller_member *member)
{
    const struct controller *controller = call->options->controller;
    enum mesh_state link = member->node_id == controller_node_id(controller)
                               ? MESH_UP
                               : mesh_state(controller_mesh(controller),
                                            member->node_id, MESH_CONTROL);
    bool has_lost_disk = membership_has_lost_disk(
        controller_membership(controller), member->node_id);

    ADMIN_ROW(call, JSON_NUMBER("id", member->node_id),
              JSON_BOOL("voter", member->is_voter),
              JSON_BOOL("reachable", link == MESH_UP),
              JSON_IF(link == MESH_SILENT, JSON_BOOL("silent", true)),
              JSON_IF(has_lost_disk, JSON_BOOL("lost_disk", true)));
}

static void cluster_quorum(struct admin_call *call)
{
    const struct controller *controller = call->options->controller;
    struct controller_quorum quorum = controller_quorum(controller);

    ADMIN_ROW(call,
              JSON_WORD("cluster_id", controller_state(controller)->cluster_id),
              JSON_NUMBER("self", controller_node_id(controller)),
              JSON_NUMBER_OR_NULL("controller", quorum.leader_id),
              JSON_BOOL("has_peers", controller_is_clustered(controller)),
              JSON_IF(call->options->settings->is_temporary,
                      JSON_BOOL("is_temporary", true)));
    for (int32_t i = 0; i < quorum.members_count; i++) {
        cluster_write_member(call, &quorum.members[i]);
    }
    admin_done(call);
}

static void cluster_write_level(struct admin_call *call,
                                const struct features_member *member)
{
    static const char *const holds[] = {[FEATURES_READY] = "ready",
                                        [FEATURES_ABSENT] = "absent",
                                        [FEATURES_OLD_PROGRAM] = "program",
                                        [FEATURES_SETTING] = "setting"};
    const struct controller *controller = call->options->controller;
    enum features_hold hold = features_core_hold(
        &member->claim, controller_state(controller)->schema_version,
        env_now_ms(loop_env(controller_loop(controller))));

    ADMIN_ROW(
        call, JSON_NUMBER("id", member->id),
        JSON_IF(hold != FEATURES_ABSENT,
                JSON_NUMBER_OR_NULL("supported_level", member->claim.supported),
                JSON_WORD("version", member->claim.version)),
        JSON_WORD("hold", holds[hold]));
}

static void cluster_levels(struct admin_call *call)
{
    struct features_member *members;
    struct arena arena = {0};
    int32_t count = features_list(call->options->controller, &arena, &members);

    for (int32_t i = 0; i < count; i++) {
        cluster_write_level(call, &members[i]);
    }
    arena_reset(&arena);
    admin_done(call);
}

static void cluster_reload(struct admin_call *call)
{
    call->options->reload(call->options->arg);
    admin_done(call);
}

/* A request that becomes a command; in the arena of the call. */
struct cluster_change {
    struct admin_call *call;
    struct members members;
    struct controller_change change;
};

/* Leaves a trace of each decision that may have lost records. */
static void cluster_log_unclean(const struct controller_change *change)
{
    const struct command_elect_leaders *c = &change->command.elect_leaders;
    const struct topics *topics = &controller_state(change->controller)->topics;
    uint32_t refusal = 0;

    for (uint32_t i = 0; i < (uint32_t)c->partitions_count; i++) {
        const struct command_elect_leaders_partition *p = &c->partitions[i];
        const struct topic *topic = topics_find_id(topics, p->topic_id);

        if (refusal < change->refusals_count &&
            change->refusals[refusal].entry == i) {
            refusal++;
        } else if (p->is_unclean && topic != NULL) {
            trace(TRACE_WARN,
                  "an operator made broker %d the leader of %s-%d; records "
                  "that it lacks are lost",
                  p->broker_id, topic->name.ptr, p->index);
        }
    }
}

static void cluster_changed(struct controller_change *change)
{
    struct admin_call *call =
        container_of(change, struct cluster_change, change)->call;

    for (uint32_t i = 0; i < change->refusals_count; i++) {
        ADMIN_ROW(call, JSON_NUMBER("entry", change->refusals[i].entry),
                  JSON_NUMBER_OR_NULL("code", change->refusals[i].err));
    }
    if (!change->err && change->command.type == COMMAND_ELECT_LEADERS) {
        cluster_log_unclean(change);
    }
    if (!change->err && change->command.type == COMMAND_LOSE_OBJECTS) {
        trace(TRACE_WARN,
              "an operator accepted the loss of %d objects of %.*s-%d in the "
              "store",
              (int)change->command.lose_objects.objects_count,
              STR_ARG(admin_text(call, "topic")),
              (int)change->command.lose_objects.objects[0].index);
    }
    controller_change_end(change);
    if (change->err == ERR_NONE) {
        admin_done(call);
    } else {
        admin_fail(call, "%s", change->why.text);
    }
}

static struct cluster_change *cluster_begin(struct admin_call *call,
                                            enum command_type type)
{
    struct cluster_change *c = ARENA_NEW(&call->arena, struct cluster_change);

    c->call = call;
    c->members = admin_members(call, &c->change.why);
    c->change.controller = call->options->controller;
    c->change.by = admin_author(call);
    c->change.done = cluster_changed;
    c->change.command.type = type;
    return c;
}

static void cluster_propose(struct cluster_change *c)
{
    if (c->members.err == ERR_NONE) {
        controller_change(&c->change);
    } else {
        admin_fail(c->call, "%s", c->change.why.text);
    }
}

static void cluster_accept_lost_work(struct admin_call *call)
{
    struct cluster_change *c = cluster_begin(call, COMMAND_ACCEPT_LOSSES);
    struct command_accept_losses *out = &c->change.command.accept_losses;

    out->topic = members_text(&c->members, "topic");
    out->partition =
        (int32_t)members_number(&c->members, "partition", 0, INT32_MAX);
    out->end = members_number(&c->members, "end_offset", 0, INT64_MAX);
    out->at_ms = env_wall_ms(loop_env(loop_current()));
    cluster_propose(c);
}

static void cluster_note_apply(struct admin_call *call)
{
    struct cluster_change *c;

    if (!controller_state(call->options->controller)->awaits_apply) {
        admin_done(call);
        return;
    }
    c = cluster_begin(call, COMMAND_NOTE_APPLY);
    c->change.command.note_apply.at_ms = env_wall_ms(loop_env(loop_current()));
    cluster_propose(c);
}

/* The objects of a command, so that it stays small. */
enum { CLUSTER_LOST_OBJECTS_MAX = 1000 };

/* An object whose records are still on the disks must stay `stored`, or the
 * leader would free them without a check. */
static void cluster_accept_lost_objects(struct admin_call *call)
{
    const struct state *state = controller_state(call->options->controller);
    struct cluster_change *c = cluster_begin(call, COMMAND_LOSE_OBJECTS);
    struct command_lose_objects *out = &c->change.command.lose_objects;
    struct str name = members_text(&c->members, "topic");
    int64_t index = members_number(&c->members, "partition", 0, INT32_MAX);
    int64_t first = members_number(&c->members, "first_offset", 0, INT64_MAX);
    int64_t last = members_number(&c->members, "last_offset", first, INT64_MAX);
    const struct topic *topic =
        c->members.err ? NULL : topics_find(&state->topics, name);
    const struct tier_partition *tier = topic == NULL || topic_is_view(topic) ||
                                                index >= topic->partitions_count
                                            ? NULL
                                            : topic->partitions[index].tier;
    const struct tier_object *object;

    for (int32_t at = tier == NULL ? 0 : tier_partition_seek(tier, first);
         tier != NULL && (object = tier_partition_at(tier, at)) != NULL &&
         object->end_offset - 1 <= last &&
         out->objects_count < CLUSTER_LOST_OBJECTS_MAX;
         at++) {
        if (!problems_is_only_copy(state, call->options->replicas,
                                   call->options->repair, object)) {
            admin_fail(call,
                       "the disks still have offset %lld, so it is not lost",
                       (long long)object->end_offset - 1);
            return;
        }
        *ARRAY_PUSH_LEAN(&call->arena, out->objects, out->objects_count) =
            (struct command_lose_objects_object){topic->id, (int32_t)index,
                                                 object->end_offset - 1,
                                                 object->index};
    }
    if (!c->members.err && out->objects_count == 0) {
        admin_fail(call, "the partition has no objects with these offsets");
        return;
    }
    cluster_propose(c);
}

static void cluster_leave(struct admin_call *call)
{
    struct cluster_change *c = cluster_begin(call, COMMAND_CHANGE_BROKER);
    struct command_change_broker *out = &c->change.command.change_broker;

    out->broker_id = (int32_t)members_number(&c->members, "id", 0, INT32_MAX);
    out->epoch = -1;
    out->change = members_bool(&c->members, "leave") ? BROKER_CHANGE_LEAVE
                                                     : BROKER_CHANGE_STAY;
    cluster_propose(c);
}

/* The first entry of "partitions"; NULL: the request is refused. */
static const struct jsontree *cluster_read_list(struct members *members,
                                                size_t *count)
{
    const struct jsontree *list =
        members_kind(members, "partitions", JSONTREE_ARRAY, "an array");

    *count = members_count(list);
    if (*count == 0 || *count > ASK_PARTITIONS_MAX) {
        members_refuse(members, "partitions", "1 to 1000 partitions");
        *count = 0;
        return NULL;
    }
    return list->first;
}

static void cluster_read_partition(struct members *members,
                                   struct uuid *topic_id, int32_t *index)
{
    struct str text = members_text(members, "topic_id");

    if (members->err == ERR_NONE && !uuid_parse(text, topic_id)) {
        members_refuse(members, "topic_id", "the id of a topic");
    }
    *index = (int32_t)members_number(members, "partition", 0, INT32_MAX);
}

static int32_t *cluster_read_ids(struct members *members, const char *name,
                                 int32_t *count)
{
    const struct jsontree *list =
        members_kind(members, name, JSONTREE_ARRAY, "an array");
    int32_t *ids =
        arena_array(members->arena, members_count(list), sizeof(*ids));

    for (const struct jsontree *at = list == NULL ? NULL : list->first;
         at != NULL; at = at->next) {
        if (at->kind != JSONTREE_WHOLE || at->whole < 0 ||
            at->whole > INT32_MAX) {
            members_refuse(members, name, "node ids");
        }
        ids[(*count)++] = (int32_t)at->whole;
    }
    return ids;
}

static void cluster_move(struct admin_call *call)
{
    struct cluster_change *c = cluster_begin(call, COMMAND_REASSIGN);
    struct command_reassign *out = &c->change.command.reassign;
    size_t count;
    const struct jsontree *at = cluster_read_list(&c->members, &count);

    out->keeps_factor = true; /* but a cancelled move restores the old factor */
    out->at_ms =
        env_wall_ms(loop_env(controller_loop(call->options->controller)));
    out->source = STR_LIT("cli");
    out->bytes_per_second = members_number(&c->members, "rate", 0, INT64_MAX);
    out->partitions =
        arena_array(&call->arena, count, sizeof(*out->partitions));
    for (; at != NULL && c->members.err == ERR_NONE; at = at->next) {
        struct members one = members_enter(&c->members, at, "partitions");
        struct command_reassign_partition *p =
            &out->partitions[out->partitions_count++];

        cluster_read_partition(&one, &p->topic_id, &p->index);
        p->expected = cluster_read_ids(&one, "from", &p->expected_count);
        p->replicas = cluster_read_ids(&one, "to", &p->replicas_count);
        /* Cancelling must not freeze the replication factor of a topic. */
        out->is_automatic |= p->replicas_count == 0;
        members_leave(&c->members, &one);
    }
    cluster_propose(c);
}

/* Describes this broker's log for its election. A copy that is in sync with a
 * working leader still grows, and lacks nothing of that leader's history. */
static void cluster_measure_log(struct replica *replica,
                                const struct topic_partition *is,
                                struct command_elect_leaders_partition *p)
{
    struct log *log = replica_log(replica);
    bool grows = broker_ids_have(is->isr, is->isr_count, p->broker_id) &&
                 !replica_is_unconfirmed(replica);

    p->end = grows ? INT64_MAX : log_end_offset(log);
    p->first_epoch = log_epoch_of(log, is->conflict_from);
    p->last_epoch = grows ? INT32_MAX : log_epoch_of(log, p->end - 1);
}

static void cluster_cut(struct admin_call *call)
{
    const struct state *state = controller_state(call->options->controller);
    struct command_elect_leaders_partition p = {
        .broker_id = controller_node_id(call->options->controller)};
    struct why why;
    struct members members = admin_members(call, &why);
    struct cut_positions found;
    const struct topic *topic;
    struct replica *replica;
    struct cut cut;

    cluster_read_partition(&members, &p.topic_id, &p.index);
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    topic = topics_find_id(&state->topics, p.topic_id);
    replica = replicas_find(call->options->replicas, p.topic_id, p.index);
    if (topic == NULL || p.index >= topic->partitions_count ||
        replica == NULL) {
        admin_fail(call,
                   "broker %d has not opened that partition: try again, or see "
                   "`tidemark cluster status`",
                   p.broker_id);
        return;
    }
    cluster_measure_log(replica, &topic->partitions[p.index], &p);
    ADMIN_ROW(call, JSON_NUMBER("end", p.end),
              JSON_NUMBER("first_epoch", p.first_epoch),
              JSON_NUMBER("last_epoch", p.last_epoch));
    cut = cuts_of_election(&topic->partitions[p.index], &p);
    found = cuts_find(state, &cut, 1, &call->arena);
    for (size_t i = 0; i < found.count; i++) {
        const struct cut_position *it = &found.items[i];

        ADMIN_ROW(call, JSON_BYTES("group", it->place.group_id),
                  JSON_TEXT("topic", it->place.topic_name),
                  JSON_WORD("reader", cuts_reader_name(it->reader)),
                  JSON_NUMBER("from", it->from), JSON_NUMBER("to", it->to));
    }
    admin_done(call);
}

static void cluster_read_end(struct members *one,
                             struct command_elect_leaders_partition *p)
{
    p->has_end = true;
    p->end = members_number(one, "end", 0, INT64_MAX);
    p->first_epoch = (int32_t)members_number(one, "first_epoch", -1, INT32_MAX);
    p->last_epoch = (int32_t)members_number(one, "last_epoch", -1, INT32_MAX);
}

static void cluster_elect(struct admin_call *call)
{
    struct cluster_change *c = cluster_begin(call, COMMAND_ELECT_LEADERS);
    struct command_elect_leaders *out = &c->change.command.elect_leaders;
    bool is_unclean = members_bool(&c->members, "unclean");
    bool is_forced = members_find(&c->members, "forced") != NULL &&
                     members_bool(&c->members, "forced");
    size_t count;
    const struct jsontree *at = cluster_read_list(&c->members, &count);

    out->partitions =
        arena_array(&call->arena, count, sizeof(*out->partitions));
    for (; at != NULL && c->members.err == ERR_NONE; at = at->next) {
        struct members one = members_enter(&c->members, at, "partitions");
        struct command_elect_leaders_partition *p =
            &out->partitions[out->partitions_count++];

        cluster_read_partition(&one, &p->topic_id, &p->index);
        p->broker_id = (int32_t)members_number(&one, "leader", 0, INT32_MAX);
        p->is_unclean = is_unclean || is_forced;
        p->is_forced = is_forced;
        if (p->is_unclean && members_find(&one, "end") != NULL) {
            cluster_read_end(&one, p);
        }
        members_leave(&c->members, &one);
    }
    out->at_ms = env_wall_ms(loop_env(loop_current()));
    cluster_propose(c);
}

const struct admin_verb admin_cluster_verbs[] = {
    {"cluster.quorum",
     "Names this broker and the controller, then each member of the quorum.",
     cluster_quorum, ADMIN_HERE,
     ADMIN_DESCRIBE_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"cluster.levels",
     "Lists the feature level that each broker supports, and why it holds back "
     "the next level.",
     cluster_levels, ADMIN_HERE, ADMIN_DESCRIBE_CLUSTER | ADMIN_CONSOLE_READS},
    {"cluster.reload", "Starts to read the config again, as SIGHUP does.",
     cluster_reload, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.leave",
     "Lets broker \"id\" leave (\"leave\":true) or stay (false).",
     cluster_leave, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.move",
     "Moves \"partitions\": [{\"topic_id\",\"partition\",\"from\":[IDS],"
     "\"to\":[IDS]}] at \"rate\" bytes a second; an empty \"to\" cancels. "
     "Lists the refused entries.",
     cluster_move, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.elect",
     "Elects for \"partitions\": [{\"topic_id\",\"partition\",\"leader\"}]; "
     "\"unclean\":true may lose records, and \"forced\":true also replaces a "
     "leader. An entry with the first row of cluster.cut also lowers the "
     "positions of readers. Lists the refused entries.",
     cluster_elect, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.cut",
     "Tells where this broker's copy of \"topic_id\" and \"partition\" ends, "
     "then lists the positions that its election would lower.",
     cluster_cut, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.accept_loss",
     "On the leader of \"topic\" and \"partition\": gives up the lost offsets "
     "from \"first_offset\" to \"last_offset\"; with \"force\":true also if a "
     "replica is down.",
     cluster_accept_loss, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.accept_lost_work",
     "Accepts the rows of the table `losses` for \"topic\" and \"partition\", "
     "below \"end_offset\".",
     cluster_accept_lost_work, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.note_apply",
     "Notes the first `tidemark apply` after an upgrade. From then on, "
     "retention.ms waits for queues and pipelines.",
     cluster_note_apply, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"cluster.accept_lost_objects",
     "Lets readers skip the unreadable blocks in the first 1,000 objects of "
     "\"topic\" and \"partition\" from \"first_offset\" to \"last_offset\".",
     cluster_accept_lost_objects, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {0},
};
