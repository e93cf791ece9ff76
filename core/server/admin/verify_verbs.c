/* verify_verbs.c - the verbs verify.*, with which `tidemark cluster verify`
 * reads and compares this broker's copies. README.md has their members. */
#include "server/admin/admin.h"

#include "cluster/repair/repair.h"
#include "cluster/repair/scrub_request.h"
#include "cluster/tier/tier.h"
#include "server/admin/store_verbs.h"
#include "storage/log/verify.h"

enum { VERIFY_ANSWER_MS = 3000 }; /* well within the time limit of a relay */

static void verify_take_copy(struct members *members, struct uuid *topic_id,
                             int32_t *partition)
{
    if (!uuid_parse(members_text(members, "topic_id"), topic_id)) {
        members_refuse(members, "topic_id", "the id of a topic");
    }
    *partition = (int32_t)members_number(members, "partition", 0, INT32_MAX);
}

/* The array "copies". NULL: refused. */
static const struct jsontree *verify_take_list(struct members *members)
{
    const struct jsontree *list =
        members_kind(members, "copies", JSONTREE_ARRAY, "an array");

    if (members_count(list) > ASK_PARTITIONS_MAX) {
        members_refuse(members, "copies", "at most 1,000 entries");
    }
    return members->err ? NULL : list;
}

/* Whether the metadata assigns the copy to this broker. */
static bool verify_is_assigned(const struct admin_call *call,
                               struct uuid topic_id, int32_t partition)
{
    const struct controller *controller = call->options->controller;
    const struct topic *topic =
        topics_find_id(&controller_state(controller)->topics, topic_id);

    return topic != NULL && partition < topic->partitions_count &&
           broker_ids_have(topic->partitions[partition].replicas,
                           topic->partitions[partition].replicas_count,
                           controller_node_id(controller));
}

/* ---- verify.copies ---- */

struct verify_ranges {
    struct admin_call *call;
    struct json list;
    uint32_t count;
};

static void verify_write_finding(void *arg,
                                 const struct repair_finding *finding)
{
    struct verify_ranges *ranges = arg;
    const struct repair_verdict *verdict = &finding->verdict;
    struct json range = jsonwrite_object(&ranges->list, NULL);

    ranges->count++;
    JSON_ADD(&range, JSON_NUMBER("from", finding->damage.from),
             JSON_NUMBER("to", finding->damage.to));
    if (repair_is_loss(finding)) {
        JSON_ADD(&range, JSON_BOOL("lost", true));
    } else if (verdict->state != REPAIR_UNDER_WAY) {
        bool may_pass =
            verdict->state == REPAIR_LOST
                ? tier_status(ranges->call->options->tier).standing ==
                      TIER_OWNED
                : verdict->state == REPAIR_WAITING && verdict->err &&
                      !finding->is_old_level;

        JSON_ADD(&range,
                 JSON_TEXT("state",
                           repair_text_progress(finding, &ranges->call->arena)),
                 JSON_BOOL("stuck", !may_pass));
    }
    jsonwrite_end(&range);
}

static void verify_write_damage(struct admin_call *call, struct json *row,
                                struct uuid topic_id, int32_t partition,
                                struct log *log)
{
    struct verify_ranges ranges = {call, jsonwrite_array(row, "damage"), 0};
    struct damage_list unseen = {.arena = &call->arena}; /* by the repair */

    if (call->options->repair != NULL) {
        repair_list_partition(call->options->repair, topic_id, partition,
                              verify_write_finding, &ranges);
    }
    if (ranges.count == 0) {
        log_damage_list(log, &unseen);
    }
    for (uint32_t i = 0; i < unseen.count; i++) {
        JSON_ADD(&ranges.list,
                 JSON_OBJECT(NULL, JSON_NUMBER("from", unseen.ranges[i].from),
                             JSON_NUMBER("to", unseen.ranges[i].to)));
    }
    jsonwrite_end(&ranges.list);
}

static void verify_write_copy(struct admin_call *call, struct json *row,
                              struct uuid topic_id, int32_t partition)
{
    struct replica *replica =
        replicas_find(call->options->replicas, topic_id, partition);
    struct log *log = replica == NULL ? NULL : replica_log(replica);

    if (log == NULL) {
        JSON_ADD(row, JSON_WORD("state",
                                verify_is_assigned(call, topic_id, partition)
                                    ? "closed"
                                    : "gone"));
        return;
    }
    JSON_ADD(row, JSON_WORD("state", "open"),
             JSON_NUMBER_OR_NULL("start", log_local_start(log)),
             JSON_NUMBER_OR_NULL("committed", log_visible_end(log)),
             JSON_NUMBER_OR_NULL("end", log_end_offset(log)),
             JSON_NUMBER("bytes", log_bytes(log)));
    verify_write_damage(call, row, topic_id, partition, log);
    JSON_ADD(row,
             JSON_BOOL("conflict", scrub_has_conflict(call->options->scrub,
                                                      topic_id, partition)));
}

static void verify_copies(struct admin_call *call)
{
    struct why why;
    struct members members = admin_members(call, &why);
    const struct jsontree *list = verify_take_list(&members);
    int64_t index = 0;

    for (const struct jsontree *at = list == NULL ? NULL : list->first;
         at != NULL && !members.err; at = at->next) {
        struct members entry = members_enter(&members, at, "copies");
        struct uuid topic_id = {0};
        int32_t partition;

        verify_take_copy(&entry, &topic_id, &partition);
        members_leave(&members, &entry);
        if (!members.err) {
            struct json row =
                JSON_BEGIN(call->out, JSON_NUMBER("copy", index++));

            verify_write_copy(call, &row, topic_id, partition);
            admin_end_row(call, &row);
        }
    }
    if (members.err) {
        admin_fail(call, "%s", why.text);
    } else {
        admin_done(call);
    }
}

/* ---- verify.read ---- */

static void verify_write_lists(struct json *row,
                               const struct scrub_result *result)
{
    struct json list = jsonwrite_array(row, "lacks");

    for (uint32_t i = 0; result->lacks != NULL && i < result->lacks->count;
         i++) {
        JSON_ADD(&list,
                 JSON_ARRAY(NULL,
                            JSON_NUMBER(NULL, result->lacks->ranges[i].from),
                            JSON_NUMBER(NULL, result->lacks->ranges[i].to)));
    }
    jsonwrite_end(&list);
    list = jsonwrite_array(row, "batches");
    for (size_t i = 0; i < result->count; i++) {
        const struct compare_batch *b = &result->batches[i];

        JSON_ADD(&list, JSON_ARRAY(NULL, JSON_NUMBER(NULL, b->from),
                                   JSON_NUMBER(NULL, b->to),
                                   JSON_NUMBER(NULL, b->hash),
                                   JSON_NUMBER(NULL, b->identity),
                                   JSON_NUMBER(NULL, b->offsets),
                                   JSON_NUMBER(NULL, b->records),
                                   JSON_NUMBER(NULL, b->is_empty)));
    }
    jsonwrite_end(&list);
}

static const char *verify_result_state(const struct admin_call *call,
                                       const struct scrub_result *result)
{
    const struct scrub_range *range = result->range;

    if (result->err == ERR_CLOSED && !uuid_is_zero(range->topic_id)) {
        return verify_is_assigned(call, range->topic_id, range->partition)
                   ? "closed"
                   : "gone";
    }
    return result->err == ERR_DAMAGED ? "damaged"
           : result->err              ? "failed"
           : result->is_of_files      ? "files"
                                      : "read";
}

static void verify_answer(void *arg, bool has_ended)
{
    struct admin_call *call = arg;
    struct scrub_request *request = call->own;

    if (!has_ended) {
        ADMIN_ROW(call, JSON_NUMBER("ticket", scrub_request_ticket(request)));
        admin_done(call);
        return;
    }
    for (const struct scrub_result *result = scrub_request_results(request);
         result != NULL; result = result->later) {
        struct json row =
            JSON_BEGIN(call->out, JSON_NUMBER("copy", result->index),
                       JSON_WORD("state", verify_result_state(call, result)),
                       JSON_NUMBER_OR_NULL("begin", result->begin),
                       JSON_NUMBER_OR_NULL("damaged", result->damaged),
                       JSON_NUMBER_OR_NULL("next", result->next),
                       JSON_NUMBER_OR_NULL("bytes", result->read_bytes),
                       JSON_TEXT("text", result->text));

        verify_write_lists(&row, result);
        JSON_ADD(&row, JSON_BOOL("compacted", result->is_compacted));
        admin_end_row(call, &row);
    }
    scrub_request_free(request);
    admin_done(call);
}

static struct scrub_range verify_take_range(struct members *entry)
{
    struct scrub_range range = {.checks_files = members_bool(entry, "files")};

    verify_take_copy(entry, &range.topic_id, &range.partition);
    range.from = members_number(entry, "from", 0, INT64_MAX);
    range.to = members_number(entry, "to", 0, INT64_MAX);
    range.detail = (enum scrub_detail)members_number(entry, "detail",
                                                     SCRUB_SUMS, SCRUB_RECORDS);
    if (range.detail == SCRUB_SUMS) {
        range.sum_from = members_number(entry, "sum_from", 0, INT64_MAX);
        range.sum_to = members_number(entry, "sum_to", 0, INT64_MAX);
        range.sum_width = members_number(entry, "sum_width", 1, INT64_MAX);
    }
    return range;
}

static void verify_read(struct admin_call *call)
{
    struct why why;
    struct members members = admin_members(call, &why);
    int64_t bytes = members_number(&members, "bytes", 1, INT64_MAX);
    const struct jsontree *list = verify_take_list(&members);
    struct scrub_range *ranges =
        arena_array(&call->arena, members_count(list) + 1, sizeof(*ranges));
    size_t count = 0;

    for (const struct jsontree *at = list == NULL ? NULL : list->first;
         at != NULL; at = at->next) {
        struct members entry = members_enter(&members, at, "copies");

        ranges[count++] = verify_take_range(&entry);
        members_leave(&members, &entry);
    }
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    call->own = scrub_request_start(call->options->scrub, ranges, count, bytes);
    scrub_request_wait(call->own, VERIFY_ANSWER_MS, verify_answer, call);
}

static void verify_wait(struct admin_call *call)
{
    call->own = scrub_request_find(call->options->scrub,
                                   jsontree_number(call->request, "ticket"));
    if (call->own == NULL) {
        admin_fail(call, "the ticket has expired, or the broker has restarted");
    } else {
        scrub_request_wait(call->own, VERIFY_ANSWER_MS, verify_answer, call);
    }
}

/* ---- verify.mark ---- */

static void verify_mark(struct admin_call *call)
{
    struct why why;
    struct members members = admin_members(call, &why);
    bool is_conflict = members_bool(&members, "conflict");
    struct scrub_conflict range = {0};
    struct replica *replica;

    verify_take_copy(&members, &range.topic_id, &range.partition);
    range.from = members_number(&members, "from", 0, INT64_MAX);
    range.to = members_number(&members, "to", 0, INT64_MAX);
    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    replica =
        replicas_find(call->options->replicas, range.topic_id, range.partition);
    if (replica != NULL && is_conflict) {
        scrub_set_conflict(call->options->scrub, &range);
    } else if (replica != NULL) {
        verify_report_outvoted(replica_log(replica), range.from, range.to);
    }
    admin_done(call);
}

const struct admin_verb admin_verify_verbs[] = {
    {"verify.copies", "The offsets and the damage of \"copies\".",
     verify_copies, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"verify.read",
     "Verifies ranges of \"copies\", up to \"bytes\", and describes their "
     "batches.",
     verify_read, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"verify.wait", "The answer of the verify.read that gave this \"ticket\".",
     verify_wait, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"verify.mark",
     "Lists the offsets \"from\" and below \"to\" of a copy as damaged, or as "
     "a \"conflict\".",
     verify_mark, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"verify.objects",
     "Checks some objects of \"topic\" and \"partition\" in the store, "
     "\"from\" an offset on; with \"only_damaged\":true those that were "
     "found damaged.",
     verify_objects, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {0},
};
