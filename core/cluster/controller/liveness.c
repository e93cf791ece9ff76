/* liveness.c - see liveness.h. */
#include "cluster/controller/liveness.h"

#include "base/mem.h"
#include "base/trace.h"
#include "cluster/controller/controller_private.h"
#include "cluster/controller/features.h"
#include "cluster/controller/liveness_core.h"
#include "cluster/controller/step_back_core.h"
#include "io/loop/stall.h"

struct liveness {
    struct controller *controller;
    struct liveness_core core;
    struct liveness_core told; /* as the last log lines described it */
    struct list nodes;
    uint64_t wanted; /* the index that this node should have applied */
    struct quorum_proposal transfer;
    bool is_transferring;
    enum broker_fault transfer_cause;
    int64_t room_ms; /* when its disk last had more room than the reserve */
    struct step_back_report report;
};

/* A node that is or was in the cluster, or this node. */
struct liveness_node {
    int32_t id;
    struct liveness_peer peer;
    struct liveness_pace pace;
    int64_t echo_ms; /* the SentMs of its last heartbeat */
    struct controller_change change;
    enum liveness_verdict verdict; /* behind the change; UNSURE: none runs */
    bool was_stopping;
    bool has_room;
    struct step_back_report report;
    struct uuid reporter; /* the incarnation that has sent it */
    int64_t reported_ms;
    struct list node;
};

static struct liveness_node *liveness_find_or_add(struct liveness *liveness,
                                                  int32_t id)
{
    struct liveness_node *node;

    list_each(at, &liveness->nodes)
    {
        node = container_of(at, struct liveness_node, node);
        if (node->id == id) {
            return node;
        }
    }
    node = MEM_NEW(struct liveness_node);
    node->id = id;
    node->echo_ms = -1;
    list_push(&liveness->nodes, &node->node);
    return node;
}

/* A change that failed is made again at the next tick. */
static void liveness_changed(struct controller_change *change)
{
    static const char *const reasons[] = {
        [LIVENESS_CLOSED] = "its connection closed",
        [LIVENESS_SILENT] = "it has not answered for 3 s",
        [LIVENESS_STUCK] = "its disk is stuck, slow or full"};
    struct liveness_node *node =
        container_of(change, struct liveness_node, change);

    if (change->err == ERR_NONE && node->verdict != LIVENESS_ALIVE &&
        !node->was_stopping) {
        trace(TRACE_WARN, "fenced broker %d, because %s", node->id,
              reasons[node->verdict]);
    }
    node->verdict = LIVENESS_UNSURE;
    controller_change_end(change);
}

static void liveness_judge(struct liveness *liveness,
                           const struct broker *broker)
{
    struct controller *controller = liveness->controller;
    struct liveness_node *node = liveness_find_or_add(liveness, broker->id);
    int64_t now_ms = env_now_ms(controller->env);
    enum liveness_verdict verdict;
    bool is_alive;

    liveness_core_register(&node->peer, broker->epoch, now_ms);
    if (uuid_eq(broker->incarnation, controller->incarnation)) {
        /* If it is stuck, the quorum hands over and the successor judges. */
        liveness_core_hear(&node->peer, now_ms, false);
    }
    verdict = liveness_core_judge(&liveness->core, &node->peer, now_ms);
    is_alive = verdict == LIVENESS_ALIVE;
    if (controller_term(controller) == 0 || verdict == LIVENESS_UNSURE ||
        node->verdict != LIVENESS_UNSURE ||
        is_alive != (broker->state == BROKER_FENCED)) {
        return;
    }
    node->verdict = verdict;
    node->was_stopping = broker->state == BROKER_STOPPING;
    node->change = (struct controller_change){
        .controller = controller,
        .term = controller_term(controller),
        .done = liveness_changed,
        .command = {.type = COMMAND_CHANGE_BROKER,
                    .change_broker = {.broker_id = broker->id,
                                      .epoch = broker->epoch,
                                      .change = is_alive
                                                    ? BROKER_CHANGE_UNFENCE
                                                    : BROKER_CHANGE_FENCE}}};
    controller_change(&node->change);
}

void liveness_review(struct liveness *liveness)
{
    const struct brokers *brokers =
        controller_state(liveness->controller)->brokers;

    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        liveness_judge(liveness, &brokers->items[i]);
    }
}

static void liveness_log_cut_off(const struct controller *controller)
{
    struct stall stall = stall_of_control_loop(LIVENESS_SILENT_MS);

    if (stall.lasted_ms > 0) {
        trace(TRACE_WARN,
              "this broker leads no partition until it hears from a majority "
              "again: it stalled for %.1f s, because %s",
              (double)stall.lasted_ms / 1000,
              stall_core_words(stall.cause)->reason);
    } else if (quorum_is_term_overdue(controller->quorum)) {
        trace(TRACE_WARN,
              "this broker leads no partition until it hears from a controller "
              "again: its disk is too slow for the election");
    } else {
        trace(TRACE_WARN,
              "this broker cannot reach a majority of the cluster, and leads "
              "no partition until it can: check the other brokers, their "
              "disks and the network");
    }
}

/* Tells the operator and the other modules whether this node is fit. */
static void liveness_tell(struct liveness *liveness)
{
    const struct liveness_core *core = &liveness->core;
    struct controller *controller = liveness->controller;

    controller_watch_standing(controller);
    if (!controller->opened || controller->is_stopping) {
        return;
    }
    if (core->is_cut_off && !liveness->told.is_cut_off) {
        liveness_log_cut_off(controller);
    } else if (!core->is_cut_off && liveness->told.is_cut_off) {
        trace(TRACE_INFO, "this broker reaches the majority again");
    }
    if (core->is_stuck && !liveness->told.is_stuck) {
        trace(TRACE_WARN,
              "this broker is %d s behind with the metadata, and gives up "
              "leadership: check whether the disk of \"%s\" is stuck or full",
              LIVENESS_STUCK_MS / 1000, controller->options.data_folder);
    } else if (!core->is_stuck && liveness->told.is_stuck) {
        trace(TRACE_INFO, "this broker keeps up with the metadata again");
    }
    liveness->told = *core;
}

/* The controller sent the heartbeat after the time that it echoes. */
static void liveness_vouch(struct liveness *liveness,
                           const struct control_heartbeat *beat,
                           const struct control_heartbeat_member *member)
{
    struct liveness_node *node =
        liveness_find_or_add(liveness, member->node_id);

    if (member->silent_ms >= 0 && member->silent_ms <= beat->echo_ms) {
        liveness_core_vouch(&node->peer, beat->echo_ms - member->silent_ms,
                            beat->members_count);
        features_vouch(liveness->controller, node->id, node->peer.vouched_ms);
    }
}

static void liveness_hear_controller(struct liveness *liveness,
                                     const struct control_heartbeat *beat)
{
    struct controller *controller = liveness->controller;

    controller->members_count = MIN(beat->members_count, QUORUM_MEMBERS_MAX);
    for (int32_t i = 0; i < controller->members_count; i++) {
        controller->members[i] =
            (struct controller_member){.node_id = beat->members[i].node_id,
                                       .is_voter = beat->members[i].is_voter,
                                       .end = beat->members[i].end,
                                       .silent_ms = beat->members[i].silent_ms};
        if (beat->members[i].node_id == controller->options.node_id) {
            controller_disk_note_end(controller, beat->members[i].end);
        } else {
            liveness_vouch(liveness, beat, &beat->members[i]);
        }
    }
    liveness->wanted = (uint64_t)beat->applied;
    liveness_core_touch(&liveness->core, beat->echo_ms,
                        env_now_ms(controller->env));
    liveness_tell(liveness);
}

static struct step_back_report
liveness_read_report(const struct control_heartbeat *beat)
{
    return (struct step_back_report){
        .fault = beat->disk_fault > 0 && beat->disk_fault < BROKER_FAULTS
                     ? (enum broker_fault)beat->disk_fault
                     : BROKER_FAULT_NONE,
        .is_sound = beat->is_disk_sound,
        .asks_for_probes = beat->asks_for_probes,
        .knows_wait = beat->disk_wait_ms >= 0,
        .wait_ms = beat->disk_wait_ms};
}

static void liveness_add_report(struct control_heartbeat *beat,
                                const struct step_back_report *report)
{
    beat->disk_fault = (int8_t)report->fault;
    beat->is_disk_sound = report->is_sound;
    beat->asks_for_probes = report->asks_for_probes;
    beat->disk_wait_ms = report->knows_wait ? report->wait_ms : -1;
}

void liveness_set_report(struct liveness *liveness,
                         const struct step_back_report *report)
{
    liveness->report = *report;
}

const struct step_back_report *liveness_report_of(struct liveness *liveness,
                                                  const struct broker *broker)
{
    const struct controller *controller = liveness->controller;
    const struct liveness_node *node =
        liveness_find_or_add(liveness, broker->id);

    if (uuid_eq(broker->incarnation, controller->incarnation)) {
        return &liveness->report;
    }
    return uuid_eq(node->reporter, broker->incarnation) &&
                   env_now_ms(controller->env) - node->reported_ms <
                       LIVENESS_REPORT_MS
               ? &node->report
               : NULL;
}

static void liveness_take(struct liveness *liveness, int32_t from,
                          const struct control_heartbeat *beat)
{
    struct controller *controller = liveness->controller;
    struct liveness_node *node = liveness_find_or_add(liveness, from);
    const struct broker *broker =
        brokers_find(controller_state(controller)->brokers, from);

    node->echo_ms = beat->sent_ms;
    node->has_room = beat->has_room;
    node->report = liveness_read_report(beat);
    node->reporter = beat->incarnation;
    node->reported_ms = env_now_ms(controller->env);
    node->pace.is_peer_patient = beat->is_patient;
    controller_clocks_hear(controller, from, beat);
    if (beat->echo_ms > env_now_ms(controller->env)) {
        return; /* it echoes a clock from before this machine's reboot */
    }
    features_hear(controller, from, beat);
    if (broker != NULL && uuid_eq(broker->incarnation, beat->incarnation)) {
        liveness_core_hear(&node->peer, beat->echo_ms, beat->is_stuck);
    }
    if (from == controller_leader_id(controller) && beat->members_count > 0) {
        liveness_hear_controller(liveness, beat);
    }
}

void liveness_hear(struct liveness *liveness, int32_t from, struct str body)
{
    struct control_heartbeat beat;
    struct arena arena = {0};
    struct reader reader;

    reader_init(&reader, body.ptr, body.len);
    control_heartbeat_decode(&reader, &arena, 0, &beat);
    if (reader_finish(&reader) == ERR_NONE) {
        liveness_take(liveness, from, &beat);
    }
    arena_reset(&arena);
}

void liveness_link(struct liveness *liveness, int32_t node,
                   enum mesh_state state)
{
    struct liveness_node *other = liveness_find_or_add(liveness, node);

    liveness_core_link(&other->peer, state == MESH_CLOSED);
    other->pace = (struct liveness_pace){0};
    if (state != MESH_UP) {
        features_forget(liveness->controller, node);
    }
    liveness_review(liveness);
}

static bool liveness_is_patient(const struct liveness *liveness,
                                const struct liveness_node *node)
{
    const struct controller *controller = liveness->controller;
    int32_t leader = controller_leader_id(controller);

    return leader != node->id && leader != controller->options.node_id &&
           liveness_core_is_patient(&liveness->core, &node->peer,
                                    env_now_ms(controller->env));
}

static void liveness_send(struct liveness *liveness,
                          const struct controller_quorum *quorum)
{
    struct controller *controller = liveness->controller;
    struct control_heartbeat_member members[QUORUM_MEMBERS_MAX];
    struct features_claim own = features_own_claim(controller);
    struct control_heartbeat beat = {
        .supported_level = own.supported,
        .allowed_level = own.allowed,
        .program_version = str_of(own.version),
        .incarnation = controller->incarnation,
        .sent_ms = env_now_ms(controller->env),
        .wall_ms = loops_machine_wall_ms(),
        .is_stuck = liveness->core.is_stuck,
        .has_room = liveness->room_ms == env_now_ms(controller->env),
        .applied = quorum->committed_end - 1,
        .members = members,
        .members_count =
            controller_term(controller) == 0 ? 0 : quorum->members_count};
    struct arena arena = {0};

    liveness_add_report(&beat, &liveness->report);
    for (int32_t i = 0; i < beat.members_count; i++) {
        members[i] = (struct control_heartbeat_member){
            .node_id = quorum->members[i].node_id,
            .is_voter = quorum->members[i].is_voter,
            .end = quorum->members[i].end,
            .silent_ms = quorum->members[i].silent_ms};
    }
    list_each(at, &liveness->nodes)
    {
        struct liveness_node *node =
            container_of(at, struct liveness_node, node);
        struct writer writer;

        beat.is_patient = liveness_is_patient(liveness, node);
        if (controller_peers_is_up(controller, node->id) &&
            liveness_core_pace(&node->pace, beat.is_patient,
                               quorum->members_count)) {
            beat.echo_ms = node->echo_ms;
            writer_init(&writer, &arena, 256);
            control_heartbeat_encode(&writer, 0, &beat);
            mesh_send(controller->mesh, node->id, MESH_CONTROL,
                      CONTROLLER_HEARTBEAT, writer_output(&writer));
        }
    }
    arena_reset(&arena);
}

static void liveness_transferred(struct quorum_proposal *transfer, enum err err,
                                 uint64_t index)
{
    struct liveness *liveness =
        container_of(transfer, struct liveness, transfer);

    (void)index;
    liveness->is_transferring = false;
    if (err == ERR_NONE) { /* else the next tick tries again */
        trace(TRACE_WARN,
              "another broker took over as controller, because this broker's "
              "disk is %s",
              broker_fault_name(liveness->transfer_cause));
    }
}

/* A controller with a full disk refuses new topics and producers for the whole
 * cluster, and one with a slow disk delays all commits. So it hands over, but
 * not to a leaving broker, which would hand back at once. */
static void liveness_find_better_disk(struct liveness *liveness, int64_t now_ms)
{
    const struct controller *controller = liveness->controller;
    const struct state *state = controller_state(controller);
    const struct broker *self =
        brokers_find(state->brokers, controller->options.node_id);
    bool is_full = now_ms - liveness->room_ms >= LIVENESS_GRACE_MS;

    if (!is_full && (self == NULL || self->fault == BROKER_FAULT_NONE)) {
        return;
    }
    liveness->transfer_cause = is_full ? BROKER_FAULT_FULL : self->fault;
    list_each(at, &liveness->nodes)
    {
        const struct liveness_node *node =
            container_of(at, struct liveness_node, node);

        if (node->has_room && brokers_is_live(state->brokers, node->id) &&
            brokers_is_staying(state->brokers, node->id) &&
            (is_full || !brokers_has_stepped_back(state->brokers, node->id))) {
            liveness->is_transferring = true;
            liveness->transfer =
                (struct quorum_proposal){.done = liveness_transferred};
            quorum_transfer(liveness->controller->quorum, node->id,
                            &liveness->transfer);
            return;
        }
    }
}

/* The controller has no heartbeat to go by: it asks its quorum. */
static void liveness_lead(struct liveness *liveness,
                          const struct controller_quorum *quorum)
{
    int64_t now_ms = env_now_ms(liveness->controller->env);
    int64_t silent_ms[QUORUM_MEMBERS_MAX] = {0};
    uint32_t voters = 0;

    for (int32_t i = 0; i < quorum->members_count; i++) {
        if (quorum->members[i].is_voter) {
            silent_ms[voters++] = quorum->members[i].silent_ms;
        }
    }
    liveness_core_touch(&liveness->core,
                        now_ms - liveness_core_majority_ms(silent_ms, voters),
                        now_ms);
    /* Nobody could take over from the only voter. */
    liveness->wanted = voters > 1 ? (uint64_t)quorum->end - 1 : 0;
    if (!liveness->is_transferring) {
        liveness_find_better_disk(liveness, now_ms);
    }
}

void liveness_tick(struct liveness *liveness)
{
    struct controller *controller = liveness->controller;
    struct controller_quorum quorum = controller_quorum(controller);

    if (disk_free_bytes(controller->env->disk, controller->quorum_folder) >=
        controller->options.reserve_bytes) {
        liveness->room_ms = env_now_ms(controller->env);
    }
    if (controller_term(controller) != 0) {
        liveness_lead(liveness, &quorum);
    }
    liveness_core_tick(&liveness->core, quorum_applied(controller->quorum),
                       liveness->wanted,
                       quorum_is_term_overdue(controller->quorum),
                       env_now_ms(controller->env));
    liveness_send(liveness, &quorum);
    controller_clocks_review(controller);
    liveness_tell(liveness);
    liveness_review(liveness);
}

bool liveness_is_cut_off(const struct liveness *liveness)
{
    return liveness->core.is_cut_off;
}

bool liveness_is_fit(const struct liveness *liveness)
{
    return !liveness->core.is_cut_off && !liveness->core.is_stuck;
}

struct liveness *liveness_new(struct controller *controller)
{
    struct liveness *liveness = MEM_NEW(struct liveness);

    liveness->controller = controller;
    liveness_core_init(&liveness->core, env_now_ms(controller->env));
    list_init(&liveness->nodes);
    return liveness;
}

void liveness_free(struct liveness *liveness)
{
    struct list *at;

    while (liveness != NULL && (at = list_pop(&liveness->nodes)) != NULL) {
        mem_free(container_of(at, struct liveness_node, node));
    }
    mem_free(liveness);
}
