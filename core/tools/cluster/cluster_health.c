/* cluster_health.c - see cluster_health.h. */
#include "tools/cluster/cluster_health.h"

#include "metadata/model/election_core.h"
#include "tools/client/ask.h"
#include "tools/cli/print.h"

struct health {
    struct cluster_view *view;
    struct arena *arena;
    struct cluster_problem *first;
    struct cluster_problem **end;
};

enum cluster_health cluster_health_of(const struct topic_partition *p)
{
    if (p->leader < 0) {
        return CLUSTER_OFFLINE;
    }
    if (p->isr_count < p->min_insync) {
        return CLUSTER_UNDER_MIN_ISR;
    }
    if (p->isr_count < p->replicas_count - p->adding_count) {
        return CLUSTER_UNDER_REPLICATED;
    }
    return topic_partition_is_moving(p) ? CLUSTER_MOVING : CLUSTER_HEALTHY;
}

const char *cluster_health_name(enum cluster_health health)
{
    static const char *const names[CLUSTER_HEALTHS] = {
        "offline", "read-only", "under-replicated", "moving", "healthy"};

    return names[health];
}

const char *cluster_health_of_broker(const struct cluster_view *view,
                                     const struct broker *broker)
{
    if (!view->is_running) {
        return "unknown";
    }
    if (view->controller < 0) { /* nobody updates the state */
        struct cluster_member member = cluster_view_member(view, broker->id);

        if (member.has_lost_disk) {
            return "empty";
        }
        return member.is_reachable ? "live" : "unreachable";
    }
    if (broker->state == BROKER_FENCED) {
        return "down";
    }
    if (broker->is_leaving) {
        return "leaving";
    }
    return broker->state == BROKER_LIVE && broker->fault != BROKER_FAULT_NONE
               ? "stepped-back"
               : broker_state_name(broker->state);
}

static void health_add(struct health *h, struct str text, struct str remedy)
{
    *h->end = ARENA_NEW(h->arena, struct cluster_problem);
    **h->end = (struct cluster_problem){.text = text, .remedy = remedy};
    h->end = &(*h->end)->next;
}

#define HEALTH_STALL_HINT                                                      \
    "`ps -o stat -C tidemark` on its machine shows whether it is paused (T), " \
    "blocked by its disk (D) or short of CPU (R)"

/* Whether that broker has reported a hindrance; -1: any broker. */
static bool health_is_hindered(const struct cluster_problem *reported,
                               int32_t id)
{
    for (; reported != NULL; reported = reported->next) {
        if ((id < 0 || reported->broker == id) &&
            cluster_faults_is_hindrance(reported)) {
            return true;
        }
    }
    return false;
}

static struct str health_quorum_remedy(struct health *h,
                                       const struct cluster_problem *reported,
                                       bool has_majority)
{
    const struct cluster_view *view = h->view;
    bool has_silent = false;

    if (has_majority && health_is_hindered(reported, -1)) {
        return STR_LIT("a disk or a stall holds brokers back: see below");
    }
    for (const struct cluster_problem *p = reported; p != NULL; p = p->next) {
        if (p->broker == view->self && (str_eq(p->kind, STR_LIT("stall")) ||
                                        str_eq(p->cause, STR_LIT("blocked")))) {
            return STR_LIT(
                "ask again in a moment: this broker reconnects after a stall");
        }
    }
    for (int32_t i = 0; i < view->members_count; i++) {
        has_silent |= view->members[i].is_silent;
    }
    return arena_printf(
        h->arena,
        "%sstart the other brokers with their data, or repair "
        "the network to their peer ports; an empty broker has "
        "no vote. If too many disks are lost, stop this broker "
        "and run `tidemark cluster recover --data %s`",
        has_silent ? "a silent broker may be stalled: " HEALTH_STALL_HINT
                     ". Otherwise "
                   : "",
        ask_is_remote(view->folder) ? "FOLDER" : view->folder);
}

static void health_check_quorum(struct health *h,
                                const struct cluster_problem *reported)
{
    const struct cluster_view *view = h->view;
    int voters = 0;
    int reached = 0;

    for (int32_t i = 0; i < view->members_count; i++) {
        const struct cluster_member *member = &view->members[i];

        voters += member->is_voter;
        reached +=
            member->is_voter && member->is_reachable && !member->has_lost_disk;
    }
    if (!view->is_running) {
        health_add(
            h,
            arena_printf(h->arena,
                         "the broker of \"%s\" does not answer; this is "
                         "its last stored state",
                         view->folder),
            view->is_stalled
                ? STR_LIT("its process is stalled: " HEALTH_STALL_HINT)
                : STR_LIT("start it; if it runs, its log names the peers that "
                          "it waits for"));
    } else if (view->controller < 0 && reached > voters / 2) {
        health_add(h,
                   arena_printf(h->arena,
                                "broker %d reaches %d of %d voters, but cannot "
                                "confirm its state with a controller; leaders "
                                "and replicas may be out of date",
                                view->self, reached, voters),
                   health_quorum_remedy(h, reported, true));
    } else if (view->controller < 0) {
        health_add(
            h,
            arena_printf(
                h->arena,
                "there is no controller: broker %d reaches %d of %d voters and "
                "needs %d; leaders and replicas may be out of date",
                view->self, reached, voters, voters / 2 + 1),
            health_quorum_remedy(h, reported, false));
    }
}

/* An empty folder would harm a broker that has only moved. A broker that a
 * leader waits for cannot leave. */
static struct str health_down_remedy(struct health *h,
                                     const struct cluster_problem *reported,
                                     int32_t id)
{
    bool is_awaited = false;

    if (health_is_hindered(reported, id)) {
        return STR_LIT("it runs, and returns automatically when its problem "
                       "below has ended");
    }
    for (; reported != NULL; reported = reported->next) {
        if (reported->other_broker != id) {
            continue;
        }
        if (str_eq(reported->kind, STR_LIT("address"))) {
            return STR_LIT("start it, and check its address: see below");
        }
        is_awaited |= str_eq(reported->kind, STR_LIT("unconfirmed"));
    }
    return arena_printf(
        h->arena, "%sstart it, with an empty folder if its disk is lost; %s",
        cluster_view_member(h->view, id).is_silent
            ? "it may be stalled or cut off: " HEALTH_STALL_HINT
              ". If it has ended, "
            : "",
        is_awaited
            ? "partitions wait for it: see below"
            : arena_printf(h->arena,
                           "or remove it: `tidemark cluster leave %d`", id)
                  .ptr);
}

static void health_add_stepped_back(struct health *h,
                                    const struct broker *broker)
{
    static const char *const remedies[BROKER_FAULTS] = {
        [BROKER_FAULT_SLOW] =
            "its disk has been as quick as the others for "
            "up to three minutes; `iostat -x 1` shows its load",
        [BROKER_FAULT_FULL] = "its disk has had room for up to two minutes",
        [BROKER_FAULT_FAILING] =
            "no read has failed for up to three minutes; its "
            "log and `dmesg` name the errors"};

    health_add(h,
               arena_printf(h->arena,
                            "broker %d has stepped back, because its disk is "
                            "%s: where enough other replicas are in sync, it "
                            "does not lead and producers do not wait for it",
                            broker->id, broker_fault_name(broker->fault)),
               arena_printf(h->arena,
                            "it returns automatically "
                            "when %s. Otherwise replace the disk, or run "
                            "`tidemark cluster leave %d`",
                            remedies[broker->fault], broker->id));
}

static void health_check_brokers(struct health *h,
                                 const struct cluster_problem *reported)
{
    const struct brokers *brokers = h->view->state.brokers;

    for (int32_t i = 0; h->view->controller >= 0 && i < brokers->count; i++) {
        int32_t id = brokers->items[i].id;

        if (brokers->items[i].state == BROKER_FENCED) {
            health_add(h, arena_printf(h->arena, "broker %d is down", id),
                       health_down_remedy(h, reported, id));
        } else if (brokers->items[i].fault != BROKER_FAULT_NONE) {
            health_add_stepped_back(h, &brokers->items[i]);
        }
    }
}

static struct str health_offline_cause(struct health *h,
                                       const struct cluster_partition *p)
{
    const char *name = p->topic->name.ptr;

    if (p->is->awaited.kind == TOPIC_AWAITS_DISK) {
        return arena_printf(h->arena,
                            "start broker %d with its former data folder, "
                            "which has all records of %s-%d",
                            p->is->awaited.broker_id, name, p->index);
    }
    if (p->is->awaited.kind == TOPIC_AWAITS_COPIES) {
        return arena_printf(h->arena,
                            "start all brokers with a replica of %s-%d, so "
                            "that the newest copy can lead",
                            name, p->index);
    }
    /* `cluster recover` leaves a move away from the former replicas. */
    if (p->is->elr_count == 0 && p->is->removing_count > 0) {
        return arena_printf(
            h->arena,
            "no replica of %s-%d is known to be complete. After `cluster "
            "recover`, the old data folder of broker %d may have its records: "
            "keep it, and let it join before you elect an empty copy (see "
            "\"Too many lost disks\" in the page Recovery)",
            name, p->index, p->is->removing[0]);
    }
    if (p->is->elr_count == 0) {
        return arena_printf(h->arena,
                            "no replica of %s-%d is known to be complete", name,
                            p->index);
    }
    return arena_printf(h->arena,
                        "start broker %d, which has all records of %s-%d",
                        p->is->elr[0], name, p->index);
}

static struct str health_offline_remedy(struct health *h,
                                        const struct cluster_partition *p)
{
    struct str remedy = health_offline_cause(h, p);

    /* Names the largest copy: another one may have lost its files. */
    if (h->view->controller >= 0) {
        cluster_view_measure(h->view);
    }
    for (int32_t i = 0; i < p->is->replicas_count; i++) {
        if (brokers_is_live(h->view->state.brokers, p->is->replicas[i]) &&
            (p->spare_bytes == 0 || p->spare_broker == p->is->replicas[i])) {
            return arena_printf(
                h->arena,
                "%s; to go on and accept a loss of records: `tidemark cluster "
                "elect %s --partition %d --broker %d`",
                remedy.ptr, p->topic->name.ptr, p->index, p->is->replicas[i]);
        }
    }
    return remedy;
}

static struct str health_behind_remedy(struct health *h,
                                       const struct topic_partition *p)
{
    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];

        if (h->view->controller >= 0 &&
            brokers_is_live(h->view->state.brokers, id) &&
            election_spares(h->view->state.brokers, p, NULL, id)) {
            return arena_printf(h->arena,
                                "broker %d has stepped back: see above", id);
        }
    }
    return STR_LIT("replicas catch up automatically while their broker runs; "
                   "if they do not, check its log and its disk");
}

static void health_check_partitions(struct health *h, enum cluster_health kind,
                                    const char *effect)
{
    const struct cluster_partition *first = NULL;
    int64_t count = 0;

    for (size_t i = 0; i < h->view->partitions_count; i++) {
        if (cluster_health_of(h->view->partitions[i].is) == kind &&
            count++ == 0) {
            first = &h->view->partitions[i];
        }
    }
    if (first != NULL) {
        health_add(h,
                   arena_printf(h->arena, "%s %s %s: %s",
                                print_number(h->arena, count).ptr,
                                count == 1 ? "partition is" : "partitions are",
                                cluster_health_name(kind), effect),
                   kind == CLUSTER_OFFLINE
                       ? health_offline_remedy(h, first)
                       : health_behind_remedy(h, first->is));
    }
}

const struct cluster_problem *cluster_health_problems(struct cluster_view *view)
{
    struct health h = {.view = view, .arena = &view->arena, .end = &h.first};
    struct cluster_problem *reported = cluster_faults_read(view);

    health_check_quorum(&h, reported);
    health_check_brokers(&h, reported);
    health_check_partitions(&h, CLUSTER_OFFLINE,
                            "clients can neither read nor write");
    health_check_partitions(&h, CLUSTER_UNDER_MIN_ISR,
                            "too few replicas are in sync to commit records");
    health_check_partitions(&h, CLUSTER_UNDER_REPLICATED,
                            view->controller < 0
                                ? "as last known"
                                : "clients are served with fewer replicas");
    *h.end = reported;
    return h.first;
}
