/* problems_damage.c - damaged and lost offsets, and cluster.accept_loss. */
#include "admin/problems.h"

#include "admin/live.h"
#include "repair/repair.h"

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

void problems_find_damage(struct problems *problems)
{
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
    const struct topic *topic = NULL;

    loss->call = call;
    a->done = loss_answered;
    a->partition = (int32_t)members_number(&members, "partition", 0, INT32_MAX);
    a->consent.from =
        members_number(&members, "first_offset", 0, INT64_MAX - 1);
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
    repair_accept(call->options->repair, a);
}
