/* cluster_elect_verb.c - cluster elect: an operator names a partition's leader.
 *
 * This is the only way to a leader that may lack acknowledged records. */
#include "cli/print.h"
#include "cli_ops/cluster_job.h"

struct elect {
    int64_t partition;
    int64_t broker;
};

/* Whether the partition or its journal has two histories. */
static bool elect_has_conflict(const struct cluster_job *job,
                               const struct cluster_partition *p)
{
    const struct topic *lanes =
        topics_find_lanes(&job->view.state.topics, p->topic);

    return p->is->conflicting_count > 0 ||
           (lanes != NULL && lanes->partitions[p->index].conflicting_count > 0);
}

/* Whether the broker's copy of the partition or of its journal is marked. */
static bool elect_is_damaged(const struct cluster_job *job,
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

static enum err elect_check(struct cluster_job *job,
                            const struct cluster_partition *p, int32_t id)
{
    if (!cluster_partition_is_on(p, id)) {
        return why_set(
            &job->why, ERR_INVALID,
            "broker %d has no replica of %s-%d: name one of %s", id,
            p->topic->name.ptr, p->index,
            print_ids(&job->view.arena, p->is->replicas, p->is->replicas_count)
                .ptr);
    }
    if (!brokers_is_live(job->view.state.brokers, id)) {
        return why_set(&job->why, ERR_INVALID,
                       "broker %d is down: start it first", id);
    }
    if (p->is->leader < 0 || p->is->leader == id ||
        elect_has_conflict(job, p)) {
        return ERR_NONE;
    }
    if (elect_is_damaged(job, p, id)) {
        return why_set(&job->why, ERR_INVALID,
                       "the replica of %s-%d on broker %d is damaged: wait for "
                       "its repair, or follow the remedy in `tidemark cluster "
                       "status`",
                       p->topic->name.ptr, p->index, id);
    }
    if (!cluster_partition_is_in_sync(p, id)) {
        return why_set(&job->why, ERR_INVALID,
                       "broker %d is not in sync with the leader, broker %d: "
                       "wait until it has caught up",
                       id, p->is->leader);
    }
    return ERR_NONE;
}

static void elect_explain(const struct cluster_job *job,
                          const struct cluster_partition *p, int32_t id)
{
    if (elect_has_conflict(job, p)) {
        fprintf(stderr,
                "Warning: %s-%d has two histories, and that of broker %d will "
                "continue.\nOther replicas move the records that it lacks to "
                "*.cut files, which no client reads.\n",
                p->topic->name.ptr, p->index, id);
        return;
    }
    if (p->is->leader >= 0) {
        fprintf(stderr, "Broker %d is in sync: no record is lost.\n", id);
        return;
    }
    fprintf(stderr,
            "Warning: broker %d may lack acknowledged records of %s-%d.\n"
            "They will be lost for good to clients, even if other replicas "
            "return with them.\n",
            id, p->topic->name.ptr, p->index);
    if (p->is->elr_count > 0) {
        fprintf(stderr, "To lose nothing, start broker %d instead.\n",
                p->is->elr[0]);
    }
}

static enum err elect_send(struct cluster_job *job,
                           const struct cluster_partition *p, int32_t id)
{
    struct arena *arena = &job->view.arena;
    struct cluster_batch batch = {
        .job = job,
        .head =
            arena_printf(arena, "\"verb\":\"cluster.elect\",\"unclean\":%s%s",
                         p->is->leader < 0 ? "true" : "false",
                         elect_has_conflict(job, p) ? ",\"forced\":true" : "")
                .ptr};
    enum err err;

    cluster_batch_add(&batch, p, arena_printf(arena, "\"leader\":%d", id));
    err = cluster_batch_end(&batch);
    if (!err && batch.refused > 0) {
        err = why_set(&job->why, batch.refusal,
                      "the partition has changed meanwhile (%s): see `tidemark "
                      "cluster status`",
                      err_text(batch.refusal));
    }
    return err;
}

static enum err elect_run(struct cluster_job *job)
{
    const struct elect *elect = job->own;
    const char *topic = job->args->operands[0];
    int32_t id = (int32_t)elect->broker;
    const struct cluster_partition *p;
    enum err err = cluster_view_read(&job->view, &job->why);

    if (err) {
        return err;
    }
    p = cluster_view_find(&job->view, str_of(topic), elect->partition);
    if (p == NULL) {
        return cluster_view_tell_missing(&job->view, topic, elect->partition,
                                         &job->why);
    }
    err = elect_check(job, p, id);
    if (!err && (p->is->leader != id || elect_has_conflict(job, p))) {
        elect_explain(job, p, id);
        if (!cluster_job_agree(job, "change the leader?")) {
            return ERR_NONE;
        }
        err = elect_send(job, p, id);
    }
    if (!err && job->is_json) {
        printf("{\"topic\":\"%s\",\"partition\":%d,\"leader\":%d,\"unclean\":%"
               "s}\n",
               topic, p->index, id,
               p->is->leader < 0 || elect_has_conflict(job, p) ? "true"
                                                               : "false");
    } else if (!err) {
        printf("Broker %d leads %s-%d.\n", id, topic, p->index);
    }
    return err;
}

int cluster_verb_elect(const struct args *args)
{
    struct elect elect;
    struct cluster_job job = {.args = args, .own = &elect};

    if (!args_number(args, "partition", 0, INT32_MAX, -1, &elect.partition) ||
        !args_number(args, "broker", 0, INT32_MAX, -1, &elect.broker)) {
        return ARGS_MISUSED;
    }
    if (elect.partition < 0 || elect.broker < 0) {
        return args_misused(args->command,
                            "--partition and --broker are required");
    }
    return cluster_job_run(&job, elect_run);
}
