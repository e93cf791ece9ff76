/* problems_losses.c - unfinished work of queues and pipelines that is deleted,
 * or soon will be. */
#include "server/health/problems.h"

#include "base/units.h"
#include "metadata/model/losses_core.h"
#include "metadata/state/readers_core.h"
#include "server/queue/queue_survey.h"
#include "storage/log/log_expiry.h"

enum { RETENTION_PARTS = 5 }; /* the warning comes when one of them is left */

static void problems_add_lost_work(struct problems *problems,
                                   const struct loss *loss, long long count)
{
    static const char *const reasons[LOSS_CAUSES] = {
        [LOSS_RETENTION] = "by retention while unfinished",
        [LOSS_CLIENT] = "by a client's DeleteRecords request while unfinished",
        [LOSS_OLD_OUTPUT] = "early, because the output's timestamps were older "
                            "than the retention"};
    struct arena *arena = problems->arena;
    const char *topic = loss->place.topic_name.ptr;
    struct problem problem = {.kind = PROBLEM_LOST_WORK,
                              .cause = loss_causes[loss->cause],
                              .topic = loss->place.topic_name,
                              .partition = loss->place.partition};

    problem.text = arena_printf(
        arena, "%s has lost work: %lld offset%s of topic \"%s\" %s deleted %s",
        readers_name(arena, loss->place.group_id), count, count == 1 ? "" : "s",
        topic, count == 1 ? "was" : "were",
        reasons[loss->cause] != NULL ? reasons[loss->cause]
                                     : "while unfinished");
    problem.remedy = arena_printf(
        arena,
        "the SQL table `losses` has the offsets. %s, and %s if you need them; "
        "then run `tidemark cluster accept-loss %s`",
        loss->cause == LOSS_CLIENT ? "Make that client wait for this reader"
                                   : "Raise the topic's retention",
        loss->cause == LOSS_OLD_OUTPUT
            ? "rewind the pipeline to get the records back"
            : "send the records again",
        topic);
    problems_add(problems, &problem);
}

/* One problem for each reader and topic; all brokers report the same. */
void problems_find_lost_work(struct problems *problems)
{
    const struct sorted_list *all =
        &controller_state(problems->options->controller)->losses;
    const struct loss *open = NULL;
    long long count = 0;

    for (int32_t i = 0; i <= all->count; i++) {
        const struct loss *loss = sorted_list_at(all, i);

        if (open != NULL &&
            (loss == NULL ||
             !str_eq(loss->place.topic_name, open->place.topic_name) ||
             !str_eq(loss->place.group_id, open->place.group_id))) {
            problems_add_lost_work(problems, open, count);
            open = NULL;
            count = 0;
        }
        if (loss != NULL && loss->accepted_at_ms == LOSS_OPEN) {
            open = open == NULL ? loss : open;
            count += loss->end - loss->first;
        }
    }
}

/* limit: negative if there is none. */
static bool problems_is_near(int64_t value, int64_t limit)
{
    return limit >= 0 && value > 0 && value >= limit - limit / RETENTION_PARTS;
}

/* The time until retention deletes the reader's oldest unfinished record.
 * -1: retention.bytes is near. INT64_MAX: there is no reason to warn. */
static int64_t problems_time_left(const struct problems_options *options,
                                  const struct topic_reader *reader,
                                  int32_t partition)
{
    const struct topic_settings *settings = &reader->source->settings;
    struct replica *replica =
        replicas_find(options->replicas, reader->source->id, partition);
    int64_t now_ms = env_expiry_now(loop_env(loop_current()));
    struct log_expiry expiry;
    int64_t offset;
    bool is_old;

    if (replica == NULL || !replica_leads(replica) ||
        (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) == 0) {
        return INT64_MAX;
    }
    offset = readers_position(controller_state(options->controller), reader,
                              partition, replica_start_offset(replica));
    if (offset >= replica_last_stable_offset(replica)) {
        return INT64_MAX;
    }
    expiry = log_expiry_of(replica_log(replica), offset, now_ms);
    is_old =
        problems_is_near(now_ms - expiry.newest_ms, settings->retention_ms);
    if ((!is_old &&
         !problems_is_near(expiry.later_bytes, settings->retention_bytes)) ||
        offset >=
            replica_records_end(replica, replica_last_stable_offset(replica))) {
        return INT64_MAX;
    }
    return is_old ? MAX(settings->retention_ms - (now_ms - expiry.newest_ms), 0)
                  : -1;
}

/* Reports the most urgent of the partitions that this broker leads. */
static void problems_check_reader(struct problems *problems,
                                  const struct topic_reader *reader)
{
    struct arena *arena = problems->arena;
    struct problem problem = {.kind = PROBLEM_RETENTION,
                              .topic = reader->place.topic_name};
    int64_t left_ms = INT64_MAX;

    for (int32_t i = 0; i < reader->source->partitions_count; i++) {
        int64_t ms = problems_time_left(problems->options, reader, i);

        problem.partition = ms < left_ms ? i : problem.partition;
        left_ms = MIN(left_ms, ms);
    }
    if (left_ms == INT64_MAX) {
        return;
    }
    problem.cause = left_ms < 0 ? "size" : "time";
    problem.text = arena_printf(
        arena,
        "%s has unfinished records in \"%s-%d\", and retention will delete "
        "them %s%s",
        readers_name(arena, reader->place.group_id), problem.topic.ptr,
        problem.partition,
        left_ms < 0    ? "soon: they fill four fifths of retention.bytes"
        : left_ms == 0 ? "at its next check"
                       : "in ",
        left_ms > 0 ? units_duration_about(arena, left_ms) : "");
    problem.remedy = arena_printf(
        arena, "raise %s of topic \"%s\", or %s",
        left_ms < 0 ? "retention.bytes" : "retention.ms",
        reader->source->name.ptr,
        str_is_null(pipeline_of_group(reader->place.group_id))
            ? "start more workers; delete the group if nobody needs it"
            : "let the pipeline catch up; the SQL table `pipelines` shows its "
              "state");
    problems_add(problems, &problem);
}

/* The text names no partition, so the queues of a topic share a line. */
static void problems_add_late_job(struct problems *problems,
                                  const struct queue_report *queue)
{
    struct arena *arena = problems->arena;
    struct problem problem = {.kind = PROBLEM_RETENTION,
                              .cause = "due",
                              .topic = queue->topic,
                              .partition = queue->partition};

    problem.text =
        arena_printf(arena,
                     "%s has jobs in topic \"%s\" that retention "
                     "will delete before they are due",
                     readers_name(arena, queue->group_id), queue->topic.ptr);
    problem.remedy = arena_printf(
        arena,
        "raise the topic's retention.ms above the longest delay, or shorten "
        "the delay or back-off; one job needs about %s",
        units_duration_about(arena, queue->needed_retention_ms));
    problems_add(problems, &problem);
}

void problems_find_expiring_work(struct problems *problems)
{
    struct topic_readers all = readers_list(
        controller_state(problems->options->controller), problems->arena);

    for (const struct queue_report *at = problems->options->queues; at != NULL;
         at = at->next) {
        if (at->needed_retention_ms > 0) {
            problems_add_late_job(problems, at);
        }
    }
    for (int32_t i = 0; i < all.count; i++) {
        problems_check_reader(problems, &all.items[i]);
    }
}
