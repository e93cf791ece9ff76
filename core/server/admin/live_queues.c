/* live_queues.c - the verb live.queues. */
#include "server/admin/live.h"

#include "server/admin/queue_backlog.h"

struct live_queues {
    struct admin_call *call;
    struct queue_survey survey;
    struct arena arena;          /* of one portion */
    struct map written;          /* the loaded queues, by live_queues_key() */
    struct queue_report *stored; /* the next one of queue_backlog_list() */
};

/* Arrays keep a million records within the 64 MiB of a relayed answer. */
static void live_queues_ranges(struct json *row,
                               const struct queue_report *report)
{
    struct json ranges = jsonwrite_array(row, "ranges");

    for (int32_t i = 0; i < report->rows_count; i++) {
        const struct queue_row *r = &report->rows[i];

        JSON_ADD(&ranges, JSON_ARRAY(NULL, JSON_NUMBER(NULL, r->first),
                                     JSON_NUMBER(NULL, r->last - r->first + 1),
                                     JSON_WORD(NULL, queue_states[r->state]),
                                     JSON_NUMBER(NULL, r->deliveries),
                                     JSON_NUMBER_OR_NULL(NULL, r->due_at_ms),
                                     JSON_NUMBER_OR_NULL(NULL, r->blocked_by),
                                     JSON_TEXT(NULL, r->route_to),
                                     JSON_TEXT(NULL, r->member_id)));
    }
    jsonwrite_end(&ranges);
}

static void live_queues_write(struct admin_call *call,
                              const struct queue_report *report)
{
    const struct live_queues *live = call->own;
    struct json row;

    if (!admin_allows(
            call, (struct access){ACL_DESCRIBE, ACL_GROUP, report->group_id}) ||
        !admin_allows(
            call, (struct access){ACL_DESCRIBE, ACL_TOPIC, report->topic})) {
        return;
    }
    row = JSON_BEGIN(
        call->out, JSON_TEXT("group_id", report->group_id),
        JSON_TEXT("topic", report->topic),
        JSON_NUMBER("partition", report->partition),
        JSON_NUMBER("start_offset", report->stats.start),
        JSON_NUMBER("next_offset", report->stats.next),
        JSON_NUMBER("open", report->stats.open),
        JSON_WORD("problem", report->problem), live_name_broker(call),
        JSON_NUMBER_OR_NULL("backlog", queue_backlog_count(call, report)),
        JSON_NUMBER("workers", report->workers));
    for (int i = 0; i < QUEUE_STATE_COUNT; i++) {
        JSON_ADD(&row, JSON_NUMBER(queue_states[i], report->stats.states[i]));
    }
    if (live->survey.has_rows) {
        live_queues_ranges(&row, report);
    }
    admin_end_row(call, &row);
}

/* The name of a topic has no space. */
static struct str live_queues_key(struct live_queues *live,
                                  const struct queue_report *report)
{
    return arena_printf(&live->arena, "%d %s %.*s", (int)report->partition,
                        report->topic.ptr, STR_ARG(report->group_id));
}

static bool live_queues_row(struct admin_call *call)
{
    struct live_queues *live = call->own;
    struct queue_survey *survey = &live->survey;
    const struct queue_report *report = survey->first;

    if (report == NULL) {
        return false;
    }
    survey->first = report->next;
    survey->is_complete |= !str_is_null(survey->group_id);
    (void)map_put(&live->written, live_queues_key(live, report), live);
    live_queues_write(call, report);
    return true;
}

static bool live_queues_is_asked(const struct queue_survey *survey,
                                 const struct queue_report *report)
{
    return str_is_null(survey->group_id) ||
           (str_eq(survey->group_id, report->group_id) &&
            str_eq(survey->topic, report->topic) &&
            survey->partition == report->partition);
}

static bool live_queues_stored_row(struct admin_call *call)
{
    struct live_queues *live = call->own;
    struct queue_report report;

    if (live->stored == NULL) {
        return false;
    }
    report = *live->stored;
    if (++live->stored->partition >=
        queue_backlog_partitions(call, report.topic)) {
        live->stored = report.next;
    }
    if (live_queues_is_asked(&live->survey, &report) &&
        map_find(&live->written, live_queues_key(live, &report)) == NULL &&
        queue_backlog_read(call, &report)) {
        live_queues_write(call, &report);
    }
    arena_reset(&live->arena);
    return true;
}

static void live_queues_end(struct admin_call *call)
{
    map_fini(&((struct live_queues *)call->own)->written);
    admin_done(call);
}

static void live_queues_add_stored(struct admin_call *call)
{
    ((struct live_queues *)call->own)->stored = queue_backlog_list(call);
    admin_rows(call, live_queues_stored_row, live_queues_end);
}

static void live_queues_ask(struct admin_call *call)
{
    queue_survey_start(&((struct live_queues *)call->own)->survey);
}

static void live_queues_written(struct admin_call *call)
{
    struct live_queues *live = call->own;

    arena_reset(&live->arena);
    if (call->is_gone) {
        live_queues_end(call);
    } else if (live->survey.is_complete) {
        admin_continue(call, live_queues_add_stored);
    } else {
        admin_continue(call, live_queues_ask);
    }
}

static void live_queues_surveyed(struct queue_survey *survey)
{
    admin_rows(container_of(survey, struct live_queues, survey)->call,
               live_queues_row, live_queues_written);
}

void live_queues(struct admin_call *call)
{
    struct live_queues *live = ARENA_NEW(&call->arena, struct live_queues);
    struct access group = {ACL_DESCRIBE, ACL_GROUP, admin_text(call, "group")};

    live->call = call;
    live->survey = (struct queue_survey){
        .queues = call->options->queues,
        .arena = &live->arena,
        .has_rows = jsontree_member(call->request, "records")->whole != 0,
        .group_id = group.name,
        .topic = admin_text(call, "topic"),
        .partition = jsontree_number(call->request, "partition"),
        .done = live_queues_surveyed};
    call->own = live;
    if (str_is_null(group.name) || (admin_require(call, group) &&
                                    admin_require_topic(call, ACL_DESCRIBE))) {
        live_queues_ask(call);
    }
}
