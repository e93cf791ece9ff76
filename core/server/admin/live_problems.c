/* live_problems.c - the verbs live.problems and cluster.accept_loss. */
#include "server/admin/live.h"

#include "security/audit/change_audit.h"
#include "server/health/problems.h"
#include "server/queue/queue_survey.h"
#include "cluster/repair/repair.h"
#include "cluster/replica/replica_manager.h"

void live_gather_problems(struct problems *problems,
                          const struct admin_options *options,
                          const struct queue_survey *survey)
{
    struct arena *arena = survey->arena;
    struct problems_options *parts = ARENA_NEW(arena, struct problems_options);

    *parts =
        (struct problems_options){.data_folder = options->data_folder,
                                  .reserve_bytes = options->reserve_bytes,
                                  .controller = options->controller,
                                  .replicas = options->replicas,
                                  .replica_manager = options->replica_manager,
                                  .net = options->net,
                                  .scrub = options->scrub,
                                  .issuer = options->issuer,
                                  .repair = options->repair,
                                  .tier = options->tier,
                                  .plugins = options->plugins,
                                  .workers = options->workers,
                                  .queues = survey->first,
                                  .history = options->lag_report,
                                  .settings = options->settings,
                                  .tls = options->tls};
    problems_gather(problems, parts, arena);
}

static bool problems_write_row(struct admin_call *call)
{
    struct problems *problems = call->own;
    const struct problem *p = problems->first;
    bool has_offsets = p != NULL && p->to > p->from;

    if (p == NULL) {
        return false;
    }
    problems->first = p->next;
    ADMIN_ROW(
        call, JSON_WORD("problem", problem_kind_name(p->kind)),
        JSON_OPTIONAL(JSON_WORD("cause", p->cause)),
        JSON_TEXT("topic", p->topic),
        JSON_NUMBER_OR_NULL("partition",
                            str_is_null(p->topic) ? -1 : p->partition),
        JSON_NUMBER_OR_NULL("first_offset", has_offsets ? p->from : -1),
        JSON_NUMBER_OR_NULL("last_offset", has_offsets ? p->to - 1 : -1),
        JSON_TEXT("text", p->text), JSON_TEXT("remedy", p->remedy),
        JSON_IF(p->kind == PROBLEM_ADDRESS || p->kind == PROBLEM_UNCONFIRMED,
                JSON_NUMBER("other_broker", p->other_broker)),
        JSON_NUMBER("of_kind", problems->counts[p->kind]),
        JSON_BOOL("fatal", problem_is_fatal(p)));
    return true;
}

static void live_problems_surveyed(struct queue_survey *survey)
{
    struct admin_call *call =
        container_of(survey->arena, struct admin_call, arena);
    struct problems *problems = ARENA_NEW(&call->arena, struct problems);

    live_gather_problems(problems, call->options, survey);
    call->own = problems;
    admin_rows(call, problems_write_row, admin_done);
}

void live_problems(struct admin_call *call)
{
    struct queue_survey *survey = ARENA_NEW(&call->arena, struct queue_survey);

    survey->queues = call->options->queues;
    survey->arena = &call->arena;
    survey->done = live_problems_surveyed;
    problems_survey_queues(survey);
}

/* In the arena of the call. */
struct loss {
    struct admin_call *call;
    struct repair_acceptance acceptance;
};

static void loss_audit(struct admin_call *call, int32_t partition)
{
    struct controller *controller = call->options->controller;
    struct author by = admin_author(call);

    if (controller_state(controller)->auth->mode > AUTH_MODE_OFF) {
        change_audit_record(
            controller_audit(controller), &by, call->verb->name, ACL_ALTER,
            ACL_TOPIC, admin_text(call, "topic"),
            arena_printf(&call->arena,
                         "accept the loss of records of partition %d",
                         partition));
    }
}

static void loss_write_hidden(struct admin_call *call,
                              const struct log_repair_hidden *hidden)
{
    if (hidden->unknown_outcomes == 0) {
        return;
    }
    ADMIN_ROW(call, JSON_NUMBER("unknown_outcomes", hidden->unknown_outcomes),
              JSON_NUMBER("aborted_commits", hidden->commits),
              JSON_NUMBER_OR_NULL("last_aborted_commit", hidden->last_commit));
}

static void loss_answered(struct repair_acceptance *acceptance)
{
    struct admin_call *call =
        container_of(acceptance, struct loss, acceptance)->call;

    if (acceptance->err) {
        admin_fail(call, "%s", acceptance->why.text);
    } else {
        loss_audit(call, acceptance->partition);
        loss_write_hidden(call, &acceptance->hidden);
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
    } else if (tier_partition_find(topic->partitions[a->partition].tier,
                                   a->consent.from) != NULL) {
        admin_fail(call, "the store has these offsets, so they are not lost");
    } else {
        repair_accept(call->options->repair, a);
    }
}
