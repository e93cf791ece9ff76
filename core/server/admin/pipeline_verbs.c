/* pipeline_verbs.c - the verbs pipeline.checkpoint and pipeline.accept_loss. */
#include "server/admin/live.h"

#include "base/trace.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/mirror_facts_core.h"
#include "metadata/state/state_checkpoints_core.h"
#include "security/audit/change_audit.h"
#include "server/workers/workers.h"

static void pipeline_write_topic(struct admin_call *call,
                                 const struct topic *topic)
{
    const struct state *state = controller_state(call->options->controller);
    char id[UUID_TEXT_BYTES];
    char origin[UUID_TEXT_BYTES];
    const struct topic *stored = topics_resolve(&state->topics, topic);
    int32_t *cut_epochs = arena_array(
        &call->arena, (size_t)stored->partitions_count, sizeof(*cut_epochs));
    size_t cuts = 0;

    /* Partitions that were added after a forced promotion have none. */
    for (int32_t i = 0; i < stored->partitions_count; i++) {
        cut_epochs[i] =
            mirror_facts_find(&state->mirror_facts, stored->id, i).cut_epoch;
        cuts += cut_epochs[i] >= 0;
    }
    uuid_text(topic->id, id);
    uuid_text(topic_mirror(topic).source_id, origin);
    ADMIN_ROW(call, JSON_TEXT("topic", topic->name), JSON_WORD("id", id),
              JSON_WORD("origin", origin),
              JSON_NUMBER("partitions", topic->partitions_count),
              JSON_BOOL("has_plugins", !uuid_is_zero(topic->lanes_id)),
              JSON_INT32S("cut_epochs", cut_epochs, cuts));
}

void pipeline_checkpoint(struct admin_call *call)
{
    const struct state *state = controller_state(call->options->controller);
    struct str name = admin_text(call, "pipeline");
    const struct jsontree *topics = jsontree_member(call->request, "topics");

    if (pipelines_find(state->topics.pipelines, name) == NULL) {
        admin_fail(call, "there is no such pipeline");
        return;
    }
    ADMIN_ROW(call, JSON_NUMBER("level", state->schema_version),
              JSON_TEXT("checkpoint", state_find_checkpoint(state, name)));
    for (const struct jsontree *at = topics->first; at != NULL; at = at->next) {
        const struct topic *topic = at->kind == JSONTREE_TEXT
                                        ? topics_find(&state->topics, at->text)
                                        : NULL;

        if (topic != NULL) {
            pipeline_write_topic(call, topic);
        }
    }
    admin_done(call);
}

static void pipeline_settled(void *arg)
{
    admin_done(arg);
}

void pipeline_accept_loss(struct admin_call *call)
{
    struct controller *controller = call->options->controller;
    struct workers *workers = call->options->workers;
    struct str name = admin_text(call, "pipeline");
    const struct worker_status *worker =
        str_is_null(name) ? NULL : workers_find(workers, name);
    struct author by = admin_author(call);
    struct str text;

    if (worker == NULL || worker->mismatch <= MISMATCH_OFFSETS ||
        !str_eq(admin_text(call, "loss"), str_of(worker->error.text))) {
        admin_fail(call, "the pipeline does not wait for this loss: see "
                         "`tidemark doctor`");
        return;
    }
    text = arena_printf(&call->arena, "pipeline \"%.*s\": accepted that %s",
                        STR_ARG(name), worker->error.text);
    trace(TRACE_WARN, "%s", text.ptr);
    if (controller_state(controller)->auth->mode > AUTH_MODE_OFF) {
        change_audit_record(controller_audit(controller), &by, call->verb->name,
                            ACL_ALTER, ACL_TOPIC, name, text);
    }
    workers_accept_mismatch(workers, name);
    workers_settle(workers, pipeline_settled, call);
}
