/* problems_damage.c - damaged and lost offsets, and cluster.accept_loss. */
#include "admin/problems.h"

#include "admin/live.h"
#include "repair/repair.h"
#include "replica/replica_manager.h"

static void problems_add_damage(void *arg, const struct repair_finding *finding)
{
    struct problems *problems = arg;
    struct problem problem = {.kind = finding->verdict.state == REPAIR_LOST
                                          ? PROBLEM_LOST
                                          : PROBLEM_DAMAGED,
                              .topic = finding->topic->name,
                              .partition = finding->partition,
                              .from = finding->damage.from,
                              .to = finding->damage.to};

    if (problems->counts[problem.kind] < PROBLEMS_LISTED_MAX) {
        problem.text = repair_text_state(finding, problems->arena);
        problem.remedy = repair_text_remedy(finding, problems->arena);
    }
    problems_add(problems, &problem);
}

static void problems_add_lost_folder(void *arg, const struct replica_loss *loss)
{
    problems_add(arg, &(struct problem){.kind = PROBLEM_LOST,
                                        .topic = loss->topic->name,
                                        .partition = loss->partition,
                                        .to = loss->end_offset,
                                        .text = loss->text,
                                        .remedy = loss->remedy});
}

void problems_find_damage(struct problems *problems)
{
    if (problems->options->replica_manager != NULL) {
        replica_manager_list_losses(problems->options->replica_manager,
                                    problems->arena, problems_add_lost_folder,
                                    problems);
    }
    if (problems->options->repair != NULL) {
        repair_list(problems->options->repair, problems_add_damage, problems);
    }
}

/* In the arena of the call. */
struct loss {
    struct admin_call *call;
    struct repair_acceptance acceptance;
};

static void loss_answered(struct repair_acceptance *acceptance)
{
    struct admin_call *call =
        container_of(acceptance, struct loss, acceptance)->call;

    if (acceptance->err) {
        admin_fail(call, "%s", acceptance->why.text);
    } else {
        admin_done(call);
    }
}

void cluster_accept_loss(struct admin_call *call)
{
    struct loss *loss = ARENA_NEW(&call->arena, struct loss);
    struct repair_acceptance *a = &loss->acceptance;
    struct members members = admin_members(call, &a->why);
    struct str name = members_text(&members, "topic");
    struct replica_manager *manager = call->options->replica_manager;
    const struct topic *topic = NULL;

    loss->call = call;
    a->done = loss_answered;
    a->partition = (int32_t)members_number(&members, "partition", 0, INT32_MAX);
    a->consent.from =
        members_number(&members, "first_offset", -1, INT64_MAX - 1);
    a->consent.to = members_number(&members, "last_offset", a->consent.from,
                                   INT64_MAX - 1) +
                    1;
    a->consent.is_forced = members_bool(&members, "force");
    if (members.err == ERR_NONE) {
        topic = topics_find(
            &controller_state(call->options->controller)->topics, name);
    }
    if (topic == NULL || a->partition >= topic->partitions_count) {
        admin_fail(call, "%s",
                   members.err ? a->why.text : "there is no such partition");
        return;
    }
    a->topic_id = topic->id;
    /* The offsets of a lost folder begin at 0, or are both -1. */
    if (a->consent.from <= 0 &&
        replica_manager_has_loss(manager, topic->id, a->partition,
                                 a->consent.to)) {
        a->err =
            replica_manager_accept_loss(manager, topic, a->partition, &a->why);
        loss_answered(a);
    } else if (a->consent.from < 0) {
        admin_fail(call, "the partition has not lost its folder");
    } else {
        repair_accept(call->options->repair, a);
    }
}
