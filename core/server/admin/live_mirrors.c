/* live_mirrors.c - the verbs live.mirrors and mirror.check. */
#include "server/admin/live.h"

#include "server/workers/mirror_status.h"
#include "server/workers/mirror_workers.h"

/* A caller who may promote sees all topics, or "all" would leave some out. */
static bool mirrors_shows(const struct admin_call *call, struct str topic)
{
    if (str_is_null(topic)) {
        return admin_allows(call, access_to_cluster(ACL_DESCRIBE));
    }
    return call->is_job || admin_allows(call, access_to_cluster(ACL_ALTER)) ||
           admin_allows(call, (struct access){ACL_DESCRIBE, ACL_TOPIC, topic});
}

static bool mirrors_write_row(struct admin_call *call)
{
    const struct mirror_status *status = mirror_status_next(call->own);

    if (status == NULL) {
        return false;
    }
    if (mirrors_shows(call, status->topic)) {
        struct json row = mirror_status_begin_row(status, call->out);

        admin_end_row(call, &row);
    }
    return true;
}

void live_mirrors(struct admin_call *call)
{
    call->own = mirror_status_walk(call->options->workers, &call->arena);
    admin_rows(call, mirrors_write_row, admin_done);
}

/* The caller polls, because a round may outlast a relayed verb. Any later
 * check serves it too, so two callers do not disturb each other. */
void live_check_mirror(struct admin_call *call)
{
    struct workers *workers = call->options->workers;
    struct str name = admin_text(call, "mirror");
    int64_t round = jsontree_number(call->request, "round");
    int32_t term = controller_term(call->options->controller);
    struct mirror_worker *worker = mirror_workers_find(workers, name);
    struct str failure = mirror_fault_line(
        &call->arena, mirror_workers_failure(workers, name, &call->arena));

    if (!str_is_null(failure)) {
        ADMIN_ROW(call, JSON_OBJECT("check", JSON_TEXT("problem", failure)));
        admin_done(call);
        return;
    }
    if (jsontree_number(call->request, "term") != term || round < 1 ||
        round > worker->asked_round) {
        round = ++worker->asked_round;
        if (jsontree_member(call->request, "resume")->whole != 0) {
            worker->resume_round = round;
        }
    }
    ADMIN_ROW(
        call, JSON_NUMBER("round", round), JSON_NUMBER("term", term),
        JSON_NUMBER("worker", worker->start_ms),
        JSON_IF(worker->checked_round >= round,
                JSON_OBJECT("check", JSON_SPLICE(str_of(worker->check)))));
    admin_done(call);
}
