/* cluster_loss_verb.c - cluster accept-loss: an operator gives up offsets that
 * no replica has, or damaged objects in the store.
 *
 * Only leaders are asked. A leader that lacks a range asks all other replicas
 * for it, and followers copy the gap from their leader. */
#include "base/escape.h"
#include "tools/client/ask.h"
#include "tools/cluster/cluster_lost_work.h"
#include "tools/cluster/cluster_pipeline_loss.h"
#include "tools/cluster/cluster_store.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"

#include <stdio.h>

enum { LOSS_OBJECTS_MAX = 1000 }; /* of one request */

/* A range that a replica or the store lacks. */
struct loss_range {
    struct str topic; /* that of the command, or its topic of lanes */
    int32_t partition;
    int32_t broker;
    int64_t first_offset; /* both -1: a folder with unknown offsets */
    int64_t last_offset;
    bool is_lost; /* false: a replica has not answered yet */
    bool is_of_store;
    struct str text;
    struct loss_range *next;
};

struct loss_request {
    struct cluster_verb *job;
    const struct topic *topic;
    int64_t partition;     /* -1: all */
    int32_t broker;        /* that is being asked */
    bool has_lost_work;    /* rows of the table `losses` */
    bool has_lost_objects; /* a broker reports some */
    bool asks_followers;
    struct loss_range *first;
    struct loss_range **end;
};

static bool loss_covers(const struct loss_request *loss, int64_t partition)
{
    return partition >= 0 && partition < loss->topic->partitions_count &&
           (loss->partition < 0 || partition == loss->partition);
}

/* Whether the broker that is being asked decides about this partition: its
 * leader, or else a follower that has lost offsets below the leader's start. */
static bool loss_is_decided_here(const struct loss_request *loss,
                                 struct str topic, int64_t partition,
                                 bool is_lost)
{
    if (loss->topic->partitions[partition].leader == loss->broker) {
        return !loss->asks_followers;
    }
    for (const struct loss_range *r = loss->first; r != NULL; r = r->next) {
        if (r->partition == partition && str_eq(r->topic, topic)) {
            return false;
        }
    }
    return loss->asks_followers && is_lost;
}

static void loss_take(void *arg, const struct jsontree *row, struct str line)
{
    struct loss_request *loss = arg;
    struct cluster_view *view = &loss->job->view;
    const struct topic *lanes =
        topics_find_lanes(&view->state.topics, loss->topic);
    struct str kind = jsontree_member(row, "problem")->text;
    struct str topic = jsontree_member(row, "topic")->text;
    struct str cause = jsontree_member(row, "cause")->text;
    int64_t partition = jsontree_number(row, "partition");
    bool is_lost = str_eq(kind, STR_LIT("lost"));

    (void)line;
    loss->has_lost_objects |= str_eq(kind, STR_LIT("store")) &&
                              str_eq(cause, STR_LIT("lost")) &&
                              str_eq(topic, loss->topic->name);
    if ((!is_lost && !str_eq(kind, STR_LIT("damaged"))) ||
        str_eq(cause, STR_LIT("stored")) ||
        (!str_eq(topic, loss->topic->name) &&
         (lanes == NULL || !str_eq(topic, lanes->name))) ||
        (!is_lost && jsontree_number(row, "first_offset") < 0) ||
        !loss_covers(loss, partition) ||
        !loss_is_decided_here(loss, topic, partition, is_lost)) {
        return;
    }
    *loss->end = ARENA_NEW(&view->arena, struct loss_range);
    **loss->end = (struct loss_range){
        .topic = arena_str(&view->arena, topic),
        .partition = (int32_t)partition,
        .broker = loss->broker,
        .first_offset = jsontree_number(row, "first_offset"),
        .last_offset = jsontree_number(row, "last_offset"),
        .is_lost = is_lost,
        .text = arena_str(&view->arena, jsontree_member(row, "text")->text)};
    loss->end = &(*loss->end)->next;
}

static enum err loss_find_topic(struct loss_request *loss)
{
    struct cluster_verb *job = loss->job;
    const char *name = job->cli.args->operands[0];
    const struct cluster_partition *p = cluster_view_find(
        &job->view, str_of(name), MAX(loss->partition, (int64_t)0));

    if (p == NULL) {
        return cluster_view_tell_missing(
            &job->view, name, MAX(loss->partition, (int64_t)0), &job->cli.why);
    }
    loss->topic = p->topic;
    for (int32_t i = 0; i < p->topic->partitions_count; i++) {
        if (loss_covers(loss, i) && p->topic->partitions[i].leader < 0) {
            return why_set(&job->cli.why, ERR_INVALID,
                           "%s-%d has no leader: see `tidemark cluster status`",
                           name, i);
        }
    }
    return ERR_NONE;
}

static enum err loss_gather(struct loss_request *loss)
{
    struct cluster_verb *job = loss->job;
    const struct brokers *brokers = job->view.state.brokers;
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < brokers->count; i++) {
        loss->broker = brokers->items[i].id;
        if (brokers->items[i].state == BROKER_LIVE) {
            err = ask(job->view.folder,
                      JSON_PRINT(&job->view.arena,
                                 JSON_WORD("verb", "live.problems"),
                                 JSON_NUMBER("broker", loss->broker)),
                      loss_take, loss, &job->cli.why);
        }
    }
    return err;
}

static void loss_add_objects(struct loss_request *loss,
                             const struct cluster_partition *p,
                             const struct cluster_objects *objects)
{
    const struct tier_partition *tier = p->is->tier;
    struct arena *arena = &loss->job->view.arena;

    for (int64_t from = objects->from, to; from < objects->to; from = to) {
        const struct tier_object *last = tier_partition_at(
            tier, MIN(tier_partition_seek(tier, from) + LOSS_OBJECTS_MAX,
                      tier->objects.count) -
                      1);

        to = MIN(last->end_offset, objects->to);
        *loss->end = ARENA_NEW(arena, struct loss_range);
        **loss->end = (struct loss_range){
            .topic = p->topic->name,
            .partition = p->index,
            .broker = objects->broker,
            .first_offset = from,
            .last_offset = to - 1,
            .is_lost = true,
            .is_of_store = true,
            .text = arena_printf(arena,
                                 "the store lacks records of %s-%d between "
                                 "offsets %lld and %lld: %s",
                                 p->topic->name.ptr, p->index, (long long)from,
                                 (long long)to - 1, objects->text.ptr)};
        loss->end = &(*loss->end)->next;
    }
}

/* A reader stops at the first lost object, so the brokers check all of them. */
static enum err loss_gather_objects(struct loss_request *loss)
{
    struct cluster_view *view = &loss->job->view;

    for (int32_t i = 0; i < loss->topic->partitions_count; i++) {
        const struct cluster_partition *p =
            cluster_view_find(view, loss->topic->name, i);
        struct cluster_objects_check check = {0};

        if (loss_covers(loss, i)) {
            check = cluster_store_check(view, p);
        }
        if (!str_is_null(check.failure)) {
            return why_set(&loss->job->cli.why, ERR_INVALID,
                           "%s; its objects may still exist, so see `tidemark "
                           "cluster status`",
                           check.failure.ptr);
        }
        for (const struct cluster_objects *at = check.first; at != NULL;
             at = at->next) {
            if (at->is_lost) {
                loss_add_objects(loss, p, at);
            }
        }
    }
    return ERR_NONE;
}

/* The most records of the range that a group skips in the topic or a view. */
static int64_t loss_count_skipped(const struct state *state,
                                  const struct offsets_group *group,
                                  const struct loss_range *r)
{
    struct str id = str_sub(group->group_id, group->group_id_bytes);
    int64_t most = 0;

    for (int32_t i = 0; i < group->count; i++) {
        const struct topic *topic =
            topics_find_id(&state->topics, group->topics[i].topic_id);
        const struct offset *offset =
            offsets_find(&state->offsets, id, topic->id, r->partition);

        if (offset != NULL && offset->offset >= 0 &&
            str_eq(topics_resolve(&state->topics, topic)->name, r->topic)) {
            most = MAX(most, r->last_offset + 1 -
                                 MAX(offset->offset, r->first_offset));
        }
    }
    return most;
}

/* Prints the groups that have not passed the range, or adds them to `json`. */
static void loss_tell_readers(struct cluster_verb *job,
                              const struct loss_range *r, struct json *json)
{
    const struct state *state = &job->view.state;
    const struct offsets_group *group;

    for (size_t at = 0;
         r->first_offset >= 0 && offsets_next(&state->offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);
        int64_t skipped = loss_count_skipped(state, group, r);

        if (skipped > 0 && json != NULL) {
            JSON_ADD(json, JSON_OBJECT(NULL, JSON_BYTES("group", id),
                                       JSON_NUMBER("skipped", skipped)));
        } else if (skipped > 0) {
            fprintf(stderr, "    group \"%s\" will skip up to %lld records\n",
                    escape_text(&job->view.arena, id).ptr, (long long)skipped);
        }
    }
}

/* Shows the ranges. Refuses if a replica may still have one of them. */
static enum err loss_explain(const struct loss_request *loss, bool is_forced)
{
    bool has_journal = false;
    bool has_files = false;

    for (const struct loss_range *r = loss->first; r != NULL; r = r->next) {
        if (!r->is_lost && !is_forced) {
            return why_set(&loss->job->cli.why, ERR_INVALID,
                           "%s. These records may still exist; --force gives "
                           "them up all the same",
                           r->text.ptr);
        }
    }
    for (const struct loss_range *r = loss->first; r != NULL; r = r->next) {
        fprintf(stderr, "  %s\n", r->text.ptr);
        loss_tell_readers(loss->job, r, NULL);
        has_journal |= !str_eq(r->topic, loss->topic->name);
        has_files |= !r->is_of_store;
    }
    fputs(has_files ? "Consumers will skip these offsets, and a file that is "
                      "put back later will not restore them.\n"
                    : "Consumers will skip the records that the store cannot "
                      "deliver.\n",
          stderr);
    if (is_forced) {
        fputs("If these are the partition's oldest offsets, replicas that are "
              "down will delete them too.\n",
              stderr);
    }
    if (transactions_count(&loss->job->view.state.transactions) > 0) {
        fputs("If the outcome of a transaction is lost too, read_committed "
              "consumers may also skip committed records outside these "
              "offsets.\n",
              stderr);
    }
    cluster_pipeline_loss_warn(&loss->job->view, loss->topic->name);
    if (has_journal) {
        fputs("With a gap in a journal, restart the producers of this topic: "
              "their retries may be duplicated or dropped.\n",
              stderr);
    }
    return ERR_NONE;
}

/* What an acceptance has hidden outside its offsets. */
struct loss_hidden {
    long long unknown_outcomes;
    long long commits;
    long long last_commit;
};

static void loss_take_hidden(void *arg, const struct jsontree *row,
                             struct str line)
{
    struct loss_hidden *hidden = arg;

    (void)line;
    hidden->unknown_outcomes = jsontree_number(row, "unknown_outcomes");
    hidden->commits = jsontree_number(row, "aborted_commits");
    hidden->last_commit = jsontree_number(row, "last_aborted_commit");
}

static void loss_print_hidden(const struct loss_hidden *hidden)
{
    if (hidden->unknown_outcomes > 0) {
        printf("Transactions that were open there count as aborted, because "
               "their outcome is lost too: %lld.\n",
               hidden->unknown_outcomes);
    }
    if (hidden->commits > 0) {
        printf("Later commits of their producers count as aborts too: %lld, "
               "the last one at offset %lld.\n",
               hidden->commits, hidden->last_commit);
    }
}

static enum err loss_send(struct cluster_verb *job, const struct loss_range *r,
                          bool is_forced)
{
    struct json_member range = JSON_GROUP(
        JSON_TEXT("topic", r->topic), JSON_NUMBER("partition", r->partition),
        JSON_NUMBER("first_offset", r->first_offset),
        JSON_NUMBER("last_offset", r->last_offset));
    struct loss_hidden hidden = {0};
    enum err err = ask_change(
        job->cli.place,
        JSON_GROUP(JSON_WORD("verb", r->is_of_store
                                         ? "cluster.accept_lost_objects"
                                         : "cluster.accept_loss"),
                   JSON_NUMBER("broker", r->broker), range,
                   JSON_BOOL("force", is_forced)),
        loss_take_hidden, &hidden, &job->cli.why);

    if (!err && job->is_json) {
        struct memtext text;
        struct json readers = jsonwrite_bare(memtext_open(&text));

        loss_tell_readers(job, r, &readers);
        JSON_ROW(
            stdout, range,
            JSON_IF(hidden.unknown_outcomes > 0,
                    JSON_NUMBER("unknown_outcomes", hidden.unknown_outcomes)),
            JSON_IF(hidden.commits > 0,
                    JSON_NUMBER("aborted_commits", hidden.commits),
                    JSON_NUMBER("last_aborted_commit", hidden.last_commit)),
            JSON_IF(memtext_get(&text).len > 0,
                    JSON_ARRAY("readers", JSON_SPLICE(memtext_get(&text)))));
        memtext_free(&text);
    } else if (!err && r->first_offset < 0) {
        printf("The loss of the former records of %s-%d is accepted.\n",
               r->topic.ptr, r->partition);
    } else if (!err) {
        printf("Consumers of %s-%d can read past offsets %lld to %lld.\n",
               r->topic.ptr, r->partition, (long long)r->first_offset,
               (long long)r->last_offset);
        loss_print_hidden(&hidden);
    }
    return err;
}

static enum err loss_run(struct loss_request *loss)
{
    struct cluster_verb *job = loss->job;
    bool is_forced = args_has(job->cli.args, "force");
    struct str name = str_of(job->cli.args->operands[0]);
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    err = err ? err
              : cluster_lost_work_accept(job, loss->partition,
                                         &loss->has_lost_work);
    if (loss->has_lost_work && cluster_view_find(&job->view, name, 0) == NULL) {
        return err; /* a view, or a deleted topic */
    }
    if (!err &&
        pipelines_find(job->view.state.topics.pipelines, name) != NULL) {
        return cluster_pipeline_loss_accept(job, name);
    }
    err = err ? err : loss_find_topic(loss);
    err = err ? err : loss_gather(loss);
    loss->asks_followers = true;
    err = err ? err : loss_gather(loss);
    if (!err && (loss->has_lost_objects ||
                 (loss->first == NULL && !loss->has_lost_work))) {
        err = loss_gather_objects(loss);
    }
    if (!err && loss->first == NULL && !loss->has_lost_work && !job->is_json) {
        printf("No offsets of %s%s are lost.\n",
               loss->partition < 0 ? "" : "this partition of ",
               loss->topic->name.ptr);
    }
    if (err || loss->first == NULL) {
        return err;
    }
    err = loss_explain(loss, is_forced);
    if (err || !cluster_agree(&job->cli, "accept the loss?")) {
        return err;
    }
    for (const struct loss_range *r = loss->first; !err && r != NULL;
         r = r->next) {
        err = loss_send(job, r, is_forced);
    }
    return err;
}

int cluster_verb_accept_loss(const struct args *args)
{
    struct cluster_verb job = {.cli.args = args};
    struct loss_request loss = {.job = &job, .end = &loss.first};

    loss.partition = cli_number(&job.cli, "partition", 0, INT32_MAX, -1);
    return cluster_begin(&job) ? cluster_end(&job, loss_run(&loss))
                               : cli_end(&job.cli);
}
