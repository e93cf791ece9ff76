/* cluster_pipeline_loss.c - see cluster_pipeline_loss.h. */
#include "tools/cluster/cluster_pipeline_loss.h"

#include "metadata/state/state_checkpoints_core.h"
#include "server/workers/mismatch_core.h"
#include "tools/client/ask.h"

void cluster_pipeline_loss_warn(const struct cluster_view *view,
                                struct str topic)
{
    const struct pipelines *all = view->state.topics.pipelines;
    bool stops = view->state.schema_version >= STATE_SCHEMA_OF_CHECKPOINTS;
    struct arena arena = {0};

    for (int32_t i = 0; i < pipelines_count(all); i++) {
        const struct pipeline *p = all->items[i];
        bool is_output = pipeline_writes(p, topic);

        if (!is_output && !pipeline_owns(p, topic)) {
            continue;
        }
        fprintf(stderr, "This topic holds the %s of the pipeline \"%s\".\n",
                is_output ? "output" : "state", p->name.ptr);
        if (stops) {
            fprintf(stderr, "The pipeline stops if %s is lost; %s.\n",
                    is_output ? "its latest output" : "a part of its state",
                    mismatch_remedy(
                        is_output ? MISMATCH_OUTPUT : MISMATCH_STATE, p, &arena)
                        .ptr);
        }
    }
    arena_reset(&arena);
}

struct pipeline_loss {
    struct arena *arena;
    struct str name;
    struct str text; /* null: no broker has reported a loss */
    int64_t broker;
};

static void pipeline_loss_take(void *arg, const struct jsontree *row,
                               struct str line)
{
    struct pipeline_loss *loss = arg;
    struct str text = jsontree_member(row, "loss")->text;

    (void)line;
    if (text.len > 0 &&
        str_eq(jsontree_member(row, "name")->text, loss->name)) {
        loss->text = arena_str(loss->arena, text);
        loss->broker = jsontree_number(row, "broker");
    }
}

static enum err pipeline_loss_find(struct cluster_verb *job,
                                   struct pipeline_loss *loss)
{
    const struct brokers *brokers = job->view.state.brokers;
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < brokers->count; i++) {
        if (brokers->items[i].state == BROKER_LIVE) {
            err =
                ask(job->view.folder,
                    JSON_PRINT(loss->arena, JSON_WORD("verb", "live.pipelines"),
                               JSON_NUMBER("broker", brokers->items[i].id)),
                    pipeline_loss_take, loss, &job->cli.why);
        }
    }
    return err;
}

enum err cluster_pipeline_loss_accept(struct cluster_verb *job, struct str name)
{
    struct pipeline_loss loss = {.arena = &job->view.arena, .name = name};
    enum err err = pipeline_loss_find(job, &loss);

    if (!err && str_is_null(loss.text) && !job->is_json) {
        printf("The pipeline \"%s\" has not stopped for lost state or output. "
               "`tidemark doctor` shows other problems.\n",
               name.ptr);
    }
    if (err || str_is_null(loss.text)) {
        return err;
    }
    fprintf(stderr,
            "  %s\nThe pipeline will continue, and its results may be wrong or "
            "incomplete.\n",
            loss.text.ptr);
    if (!cluster_agree(&job->cli, "accept the loss?")) {
        return ERR_NONE;
    }
    err = ask_change(job->cli.place,
                     JSON_GROUP(JSON_WORD("verb", "pipeline.accept_loss"),
                                JSON_NUMBER("broker", loss.broker),
                                JSON_TEXT("pipeline", name),
                                JSON_TEXT("loss", loss.text)),
                     NULL, NULL, &job->cli.why);
    if (!err && job->is_json) {
        JSON_ROW(stdout, JSON_TEXT("pipeline", name),
                 JSON_TEXT("loss", loss.text));
    } else if (!err) {
        puts("The loss is accepted. `tidemark doctor` shows whether the "
             "pipeline has found another one.");
    }
    return err;
}
