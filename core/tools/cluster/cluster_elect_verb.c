/* cluster_elect_verb.c - cluster elect: an operator names a partition's leader.
 *
 * This is the only way to a leader that may lack acknowledged records. */
#include "base/array.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/cluster/cluster_cuts.h"
#include "tools/cluster/cluster_pipeline_loss.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"

/* Whether the partition or its journal has two histories. */
static bool elect_has_conflict(const struct cluster_verb *job,
                               const struct cluster_partition *p)
{
    const struct topic *lanes =
        topics_find_lanes(&job->view.state.topics, p->topic);

    return p->is->conflicting_count > 0 ||
           (lanes != NULL && lanes->partitions[p->index].conflicting_count > 0);
}

/* Whether the broker's copy of the partition or of its journal is marked. */
static bool elect_is_damaged(const struct cluster_verb *job,
                             const struct cluster_partition *p, int32_t id)
{
    const struct topic *lanes =
        topics_find_lanes(&job->view.state.topics, p->topic);
    const struct topic_partition *journal =
        lanes != NULL ? &lanes->partitions[p->index] : NULL;

    return broker_ids_have(p->is->damaged, p->is->damaged_count, id) ||
           (journal != NULL &&
            broker_ids_have(journal->damaged, journal->damaged_count, id));
}

struct elect_search {
    const struct cluster_partition *p;
    bool is_unconfirmed;
};

static void elect_take_problem(void *arg, const struct jsontree *row,
                               struct str line)
{
    struct elect_search *search = arg;

    (void)line;
    search->is_unconfirmed |=
        str_eq(jsontree_member(row, "problem")->text, STR_LIT("unconfirmed")) &&
        str_eq(jsontree_member(row, "topic")->text, search->p->topic->name) &&
        jsontree_number(row, "partition") == search->p->index;
}

/* Finds out whether the election overrules other replicas although there is a
 * leader: in a conflict, or for a leader that waits for them after a crash. */
static enum err elect_must_force(struct cluster_verb *job,
                                 const struct cluster_partition *p, int32_t id,
                                 bool *out)
{
    struct elect_search search = {.p = p};
    enum err err = ERR_NONE;

    if (p->is->leader == id && p->is->isr_count == 1) {
        err =
            ask(job->view.folder,
                JSON_PRINT(&job->view.arena, JSON_WORD("verb", "live.problems"),
                           JSON_NUMBER("broker", id)),
                elect_take_problem, &search, &job->cli.why);
    }
    *out = search.is_unconfirmed || elect_has_conflict(job, p);
    return err;
}

static enum err elect_check(struct cluster_verb *job,
                            const struct cluster_partition *p, int32_t id)
{
    if (!cluster_partition_is_on(p, id)) {
        return why_set(
            &job->cli.why, ERR_INVALID,
            "broker %d has no replica of %s-%d: name one of %s", id,
            p->topic->name.ptr, p->index,
            print_ids(&job->view.arena, p->is->replicas, p->is->replicas_count)
                .ptr);
    }
    if (!brokers_is_live(job->view.state.brokers, id)) {
        return why_set(&job->cli.why, ERR_INVALID,
                       "broker %d is down: start it first", id);
    }
    if (p->is->leader < 0 || p->is->leader == id ||
        elect_has_conflict(job, p)) {
        return ERR_NONE;
    }
    if (elect_is_damaged(job, p, id)) {
        return why_set(&job->cli.why, ERR_INVALID,
                       "the replica of %s-%d on broker %d is damaged: wait for "
                       "its repair, or follow the remedy in `tidemark cluster "
                       "status`",
                       p->topic->name.ptr, p->index, id);
    }
    if (brokers_has_stepped_back(job->view.state.brokers, id)) {
        return why_set(&job->cli.why, ERR_INVALID,
                       "broker %d has stepped back because of its disk: see "
                       "`tidemark cluster status`",
                       id);
    }
    if (!cluster_partition_is_in_sync(p, id)) {
        return why_set(&job->cli.why, ERR_INVALID,
                       "broker %d is not in sync with the leader, broker %d: "
                       "wait until it has caught up",
                       id, p->is->leader);
    }
    return ERR_NONE;
}

static void elect_explain(const struct cluster_verb *job,
                          const struct cluster_partition *p, int32_t id)
{
    if (elect_has_conflict(job, p)) {
        fprintf(stderr,
                "Warning: %s-%d has two histories, and that of broker %d will "
                "continue.\nOther replicas move the records that it lacks to "
                "*.cut files, which no client reads.\n",
                p->topic->name.ptr, p->index, id);
        if (tier_has_objects(p->is->tier)) {
            fprintf(stderr,
                    "Below offset %lld, the history in the store stays. If "
                    "broker %d has other\nrecords there, it moves them and all "
                    "later ones to *.cut files.\n",
                    (long long)p->is->tier->tiered_end, id);
        }
        return;
    }
    if (p->is->leader >= 0 && p->is->leader != id) {
        fprintf(stderr, "Broker %d is in sync: no record is lost.\n", id);
        return;
    }
    fprintf(stderr,
            "Warning: broker %d may lack acknowledged records of %s-%d.\n"
            "They will be lost for good to clients, even if other replicas "
            "return with them.\n",
            id, p->topic->name.ptr, p->index);
    if (tier_has_objects(p->is->tier)) {
        fprintf(
            stderr,
            "The records below offset %lld stay, because the store has them.\n",
            (long long)p->is->tier->tiered_end);
    }
    if (p->is->elr_count > 0) {
        fprintf(stderr, "To lose nothing, start broker %d instead.\n",
                p->is->elr[0]);
    }
}

/* What the election means, as the chosen broker sees it. */
struct elect_plan {
    struct arena *arena;
    bool is_forced;
    struct command_elect_leaders_partition log;
    struct cut_positions lowered;
};

static void elect_take_cut(void *arg, const struct jsontree *row,
                           struct str line)
{
    struct elect_plan *plan = arg;
    struct cut_position it = {
        .place = {.group_id = jsontree_bytes(row, "group", plan->arena),
                  .topic_name = jsontree_bytes(row, "topic", plan->arena),
                  .partition = plan->log.index},
        .from = jsontree_number(row, "from"),
        .to = jsontree_number(row, "to")};

    (void)line;
    if (!plan->log.has_end) {
        plan->log.has_end = true;
        plan->log.end = jsontree_number(row, "end");
        plan->log.first_epoch = (int32_t)jsontree_number(row, "first_epoch");
        plan->log.last_epoch = (int32_t)jsontree_number(row, "last_epoch");
        return;
    }
    while (it.reader < CUT_PENDING &&
           !str_eq(jsontree_member(row, "reader")->text,
                   str_of(cuts_reader_name(it.reader)))) {
        it.reader++;
    }
    *ARRAY_PUSH_LEAN(plan->arena, plan->lowered.items, plan->lowered.count) =
        it;
}

/* A dry run also works without the right to elect. */
static enum err elect_make_plan(struct cluster_verb *job,
                                const struct cluster_partition *p, int32_t id,
                                struct elect_plan *plan)
{
    enum err err;

    *plan =
        (struct elect_plan){.arena = &job->view.arena, .log.index = p->index};
    err = elect_must_force(job, p, id, &plan->is_forced);
    if (err || (p->is->leader >= 0 && !plan->is_forced) ||
        job->view.state.schema_version < STATE_SCHEMA_OF_CUTS) {
        return err;
    }
    err = ask(job->view.folder,
              JSON_PRINT(plan->arena, JSON_WORD("verb", "cluster.cut"),
                         JSON_NUMBER("broker", id),
                         JSON_UUID("topic_id", p->topic->id),
                         JSON_NUMBER("partition", p->index)),
              elect_take_cut, plan, &job->cli.why);
    return err == ERR_DENIED ? ERR_NONE : err;
}

static void elect_explain_readers(const struct cluster_verb *job,
                                  const struct cluster_partition *p,
                                  const struct elect_plan *plan)
{
    cluster_pipeline_loss_warn(&job->view, p->topic->name);
    cluster_cuts_print(plan->lowered, stderr);
    if (job->view.state.schema_version < STATE_SCHEMA_OF_CUTS) {
        fprintf(stderr,
                "Below feature level %d, groups keep their offsets, and may "
                "skip new records.\nBefore producers write again, lower the "
                "offsets beyond the new end with\n`tidemark group reset`.\n",
                STATE_SCHEMA_OF_CUTS);
    } else {
        fputs("First stop consumers that choose their own partitions, have "
              "never committed,\nor use Platformatic's client. Other members "
              "of groups go back automatically.\n",
              stderr);
    }
}

static enum err elect_send(struct cluster_verb *job,
                           const struct cluster_partition *p, int32_t id,
                           const struct elect_plan *plan)
{
    struct cluster_batch batch = {
        .job = job,
        .head =
            JSON_GROUP(JSON_WORD("verb", "cluster.elect"),
                       JSON_BOOL("unclean", p->is->leader < 0),
                       JSON_IF(plan->is_forced, JSON_BOOL("forced", true)))};
    enum err err;

    cluster_batch_add(
        &batch, p,
        JSON_GROUP(JSON_NUMBER("leader", id),
                   JSON_IF(plan->log.has_end, JSON_NUMBER("end", plan->log.end),
                           JSON_NUMBER("first_epoch", plan->log.first_epoch),
                           JSON_NUMBER("last_epoch", plan->log.last_epoch))));
    err = cluster_batch_end(&batch);
    if (!err && batch.refused > 0) {
        err = why_set(&job->cli.why, batch.refusal,
                      "the partition has changed meanwhile (%s): see `tidemark "
                      "cluster status`",
                      err_text(batch.refusal));
    }
    return err;
}

static enum err elect_run(struct cluster_verb *job, int64_t partition,
                          int32_t id)
{
    const char *topic = job->cli.args->operands[0];
    const struct cluster_partition *p;
    struct elect_plan plan = {0};
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    if (err) {
        return err;
    }
    p = cluster_view_find(&job->view, str_of(topic), partition);
    if (p == NULL) {
        return cluster_view_tell_missing(&job->view, topic, partition,
                                         &job->cli.why);
    }
    err = elect_check(job, p, id);
    err = err ? err : elect_make_plan(job, p, id, &plan);
    if (!err && (p->is->leader != id || plan.is_forced)) {
        elect_explain(job, p, id);
        if (p->is->leader < 0 || plan.is_forced) {
            elect_explain_readers(job, p, &plan);
        }
        if (!cluster_agree(&job->cli, "change the leader?")) {
            if (job->is_json && cli_is_ok(&job->cli)) {
                cluster_cuts_write(plan.lowered);
            }
            return ERR_NONE;
        }
        /* The awaited broker may have returned during the question. */
        err = elect_make_plan(job, p, id, &plan);
        err = err ? err : elect_send(job, p, id, &plan);
    }
    if (!err && job->is_json) {
        JSON_ROW(stdout, JSON_WORD("topic", topic),
                 JSON_NUMBER("partition", p->index), JSON_NUMBER("leader", id),
                 JSON_BOOL("unclean", p->is->leader < 0 || plan.is_forced));
        cluster_cuts_write(plan.lowered);
    } else if (!err) {
        printf("Broker %d leads %s-%d.\n", id, topic, p->index);
    }
    return err;
}

int cluster_verb_elect(const struct args *args)
{
    struct cluster_verb job = {.cli.args = args};
    int64_t partition = cli_number(&job.cli, "partition", 0, INT32_MAX, -1);
    int64_t broker = cli_number(&job.cli, "broker", 0, INT32_MAX, -1);

    if (partition < 0 || broker < 0) {
        cli_misuse(&job.cli, "--partition and --broker are required");
    }
    return cluster_begin(&job)
               ? cluster_end(&job, elect_run(&job, partition, (int32_t)broker))
               : cli_end(&job.cli);
}
