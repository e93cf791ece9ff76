/* live_queues.c - the verb live.queues. */
#include "server/admin/live.h"

#include "server/queue/queue_survey.h"

struct live_queues {
    struct admin_call *call;
    struct queue_survey survey;
    struct arena arena; /* of one portion */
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

static bool live_queues_row(struct admin_call *call)
{
    struct queue_survey *survey = &((struct live_queues *)call->own)->survey;
    const struct queue_report *report = survey->first;
    struct json row;

    if (report == NULL) {
        return false;
    }
    survey->first = report->next;
    survey->is_complete |= !str_is_null(survey->group_id);
    if (!admin_allows(
            call, (struct access){ACL_DESCRIBE, ACL_GROUP, report->group_id}) ||
        !admin_allows(
            call, (struct access){ACL_DESCRIBE, ACL_TOPIC, report->topic})) {
        return true;
    }
    row = JSON_BEGIN(call->out, JSON_TEXT("group_id", report->group_id),
                     JSON_TEXT("topic", report->topic),
                     JSON_NUMBER("partition", report->partition),
                     JSON_NUMBER("start_offset", report->stats.start),
                     JSON_NUMBER("next_offset", report->stats.next),
                     JSON_NUMBER("open", report->stats.open),
                     JSON_WORD("problem", report->problem),
                     live_name_broker(call));
    for (int i = 0; i < QUEUE_STATE_COUNT; i++) {
        JSON_ADD(&row, JSON_NUMBER(queue_states[i], report->stats.states[i]));
    }
    if (survey->has_rows) {
        live_queues_ranges(&row, report);
    }
    admin_end_row(call, &row);
    return true;
}

static void live_queues_ask(struct admin_call *call)
{
    queue_survey_start(&((struct live_queues *)call->own)->survey);
}

static void live_queues_written(struct admin_call *call)
{
    struct live_queues *live = call->own;

    arena_reset(&live->arena);
    if (live->survey.is_complete || call->is_gone) {
        admin_done(call);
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
