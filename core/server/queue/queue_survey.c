/* queue_survey.c - see queue_survey.h. */
#include "server/queue/queue_survey.h"

#include "metadata/model/queue_order_core.h"
#include "base/array.h"
#include "base/escape.h"
#include "server/queue/queues_private.h"

enum { SURVEY_PORTION = 500 }; /* queues and rows */

const char *const queue_states[QUEUE_STATE_COUNT] = {
    "ready", "held", "delayed", "blocked", "failed", "dead"};
const char *const queue_events[QUEUE_EVENT_COUNT] = {
    "delivered", "accepted",      "released",  "rejected", "timed_out",
    "dropped",   "dead_lettered", "discarded", "lost"};

/* Reports only the first problem that applies. So causes are tested before
 * their effects, such as a full window. */
static void survey_diagnose(const struct hosted_queue *queue,
                            struct arena *arena, struct queue_report *out)
{
    struct str to = queue_unserved_route(queue->core);
    bool is_starved =
        out->stats.open > 0 && out->stats.states[QUEUE_READY] == 0;
    bool is_limited = is_starved && out->stats.open >= QUEUES_OPEN_MIN &&
                      out->stats.next < queue->end;

    if (queue->waits_for == queue_placement_wait) {
        out->problem = "the queue waits, because " QUEUE_ORDER_CAUSE;
        out->remedy = QUEUE_ORDER_REMEDY "; then run `tidemark apply`";
    } else if (queue->waits_for != NULL) {
        out->problem =
            arena_printf(arena, "the queue waits for %s", queue->waits_for).ptr;
        out->remedy = queue->store_since_ms != 0
                          ? "see `tidemark cluster status`"
                          : "if that lasts, see `tidemark plugin list` and the "
                            "broker's log";
    } else if (queue->letters_problem != NULL &&
               out->stats.states[QUEUE_DEAD] > 0) {
        out->problem = "dead records wait for their dead-letter topic";
        out->remedy = arena_str(arena, str_of(queue->letters_problem)).ptr;
    } else if (out->stats.states[QUEUE_FAILED] > 0) {
        out->problem =
            "records stay open because a router or a mask failed for them";
        out->remedy = "see `tidemark plugin errors`; fix the plugin or set the "
                      "queue's `dead_letter`, and run `tidemark apply`";
    } else if (!str_is_null(to)) {
        out->problem =
            arena_printf(
                arena, "records are routed to \"%s\", which matches no member",
                escape_text(arena, to).ptr)
                .ptr;
        out->remedy =
            "start a member with such a client.id, or change the router";
    } else if (out->stats.open > 0 && out->stats.events[QUEUE_TIMED_OUT] >
                                          out->stats.events[QUEUE_ACCEPTED]) {
        out->problem = "more records time out than are accepted";
        out->remedy = "raise the queue's `lock`, or lower its `per_member`";
    } else if (is_starved && queue_room(queue->core) <= 0) {
        out->problem = "the window is full, so new records wait";
        out->remedy = "the SQL table queue_records shows why its records are "
                      "open; finish them, or raise the queue's `window`";
    } else if (is_limited && share_group_is_full(queue->group)) {
        out->problem = "new records wait, because the group has used up its "
                       "share of the broker's memory for queues";
        out->remedy = "finish the group's open records (SQL table queues), or "
                      "raise limits.memory";
    } else if (is_limited &&
               queue_store_is_full(queue->writer.store, queue->group->id)) {
        out->problem = "new records wait, because the group has used up its "
                       "share of the cluster's 1,000,000 stored ranges";
        out->remedy =
            "find the largest queues in the SQL table queue_positions; finish "
            "their records, or reset their groups";
    }
}

/* Returns the offset at which the next portion begins; 0: all are copied. */
static int64_t survey_copy_rows(const struct queue_survey *survey,
                                const struct hosted_queue *queue, int *room)
{
    struct queue_time time = queues_time(queue->group->loop);
    struct queue_report *report = survey->first;
    struct queue_row row = {.last = survey->offset - 1};

    while (report->rows_count < SURVEY_PORTION &&
           queue_row_at(queue->core, row.last + 1, time, &row)) {
        row.route_to = arena_str(survey->arena, row.route_to);
        row.member_id = arena_str(survey->arena, row.member_id);
        *ARRAY_PUSH_LEAN(survey->arena, report->rows, report->rows_count) = row;
    }
    *room -= report->rows_count;
    return report->rows_count == SURVEY_PORTION ? row.last + 1 : 0;
}

/* False: the queue is left out. */
static bool survey_report(struct queue_survey *survey,
                          const struct hosted_queue *queue)
{
    const struct queue_place *place = &queue->writer.place;
    struct queue_source source;
    struct queue_report *report;

    if (queue->core == NULL ||
        queue_source_find(&survey->queues->options, place, &source)) {
        return false;
    }
    if (!str_is_null(survey->group_id) &&
        !(str_eq(survey->group_id, place->group_id) &&
          str_eq(survey->topic, source.named->name) &&
          survey->partition == place->partition)) {
        return false;
    }
    report = ARENA_NEW(survey->arena, struct queue_report);
    report->group_id = arena_str(survey->arena, place->group_id);
    report->topic = arena_str(survey->arena, source.named->name);
    report->partition = place->partition;
    report->stats = queue_stats(queue->core);
    list_each(node, &queue->partitions)
    {
        report->workers++;
    }
    for (int i = 0; i < QUEUE_STATE_COUNT; i++) {
        survey->states[i] += report->stats.states[i];
    }
    survey_diagnose(queue, survey->arena, report);
    report->next = survey->first;
    survey->first = report;
    return true;
}

static void survey_return(struct mail *mail)
{
    struct queue_survey *survey = container_of(mail, struct queue_survey, mail);

    survey->is_complete =
        survey->loop == loops_count(survey->queues->options.loops);
    if (survey->is_complete || survey->has_rows) {
        survey->done(survey);
    } else {
        queue_survey_start(survey);
    }
}

static void survey_visit(struct mail *mail)
{
    struct queue_survey *survey = container_of(mail, struct queue_survey, mail);
    struct queues_loop *loop = &survey->queues->loops[survey->loop];

    for (int room = SURVEY_PORTION; room > 0; room--) {
        uint32_t next = survey->number;
        const struct hosted_queue *queue = roster_next(&loop->roster, &next);

        if (queue == NULL || queue->number != survey->number) {
            survey->offset = 0; /* its queue was closed meanwhile */
        }
        if (queue == NULL) {
            for (int i = 0; i < QUEUE_EVENT_COUNT; i++) {
                survey->events[i] += (int64_t)counter_get(&loop->events[i]);
            }
            survey->loop++;
            survey->number = 0;
            break;
        }
        survey->offset = survey_report(survey, queue) && survey->has_rows
                             ? survey_copy_rows(survey, queue, &room)
                             : 0;
        survey->number = survey->offset > 0 ? queue->number : next;
    }
    mail->deliver = survey_return;
    mail_send(survey->queues->loops[0].loop, mail);
}

void queue_survey_start(struct queue_survey *survey)
{
    survey->mail.deliver = survey_visit;
    mail_send(survey->queues->loops[survey->loop].loop, &survey->mail);
}
