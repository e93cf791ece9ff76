/* log_tiered.c - the verb log.tiered: committed batches of a tiered partition,
 * from either tier, without markers and aborted transactions.
 *
 * `tidemark sql` uses it where it finds no file. The first row has one of:
 *   "next"     the offset to go on from; the later rows have the batches
 *   "object"   with "local_only": the row of the object that has the offset
 *   "loading"  the store is slow: ask again
 * A partition that is not tiered gives no row. */
#include "server/admin/live.h"

#include "base/members.h"
#include "storage/log/log_estimate.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"
#include "storage/producer/aborted_set_core.h"
#include "wire/marker.h"

enum { LOG_TIERED_BYTES_MAX = 1 << 20, LOG_TIERED_ROW_BYTES = 64 << 10 };

/* The reader thread owns the call's arena while it works. */
struct log_tiered {
    struct log_job job;
    struct admin_call *call;
    int64_t offset;                /* advances to the answer's "next" */
    struct log_time_search search; /* with the time -1, it reads instead */
    uint32_t max_bytes;
    bool is_local_only;
    bool has_object;
    struct log_object object;
    struct str unsent;
    enum err err;
};

const char *live_explain_read(const struct log *log, enum err err)
{
    if (err == ERR_LOADING) {
        return "the store of tiered storage is slow or does not answer: try "
               "again, or see `tidemark cluster status`";
    }
    if (log_tiered_end(log) < 0 || (err != ERR_DISK && err != ERR_DAMAGED)) {
        return err_text(err);
    }
    return err == ERR_DISK
               ? "the store of tiered storage is away, or a disk fails: see "
                 "`tidemark cluster status`"
               : "an object in the store of tiered storage, or a local file, "
                 "is damaged or missing: see `tidemark cluster status`";
}

/* Keeps the batches of the range that a consumer gets. */
static enum err log_tiered_take(struct log_tiered *read,
                                const struct log_range *range,
                                const struct aborted_list *aborted)
{
    char *bytes = arena_raw(&read->call->arena, range->bytes);
    enum err err = log_range_read(range, bytes, NULL);
    size_t kept = 0;

    for (size_t at = 0; !err && at < range->bytes;) {
        struct batch_header batch;

        if (batch_header_parse(bytes + at, range->bytes - at, &batch)) {
            return ERR_DAMAGED;
        }
        if (batch.record_count > 0 && (batch.attributes & BATCH_CONTROL) == 0 &&
            (!batch_is_transactional_data(&batch) ||
             aborted_set_find(aborted, batch.producer_id, batch.base_offset) ==
                 NULL)) {
            memmove(bytes + kept, bytes + at, (size_t)batch.bytes);
            kept += (size_t)batch.bytes;
        }
        at += (size_t)batch.bytes;
        read->offset = batch_last_offset(&batch) + 1;
    }
    read->unsent = str_sub(bytes, kept);
    return err;
}

static enum err log_tiered_read(struct log_tiered *read, int64_t stable)
{
    struct aborted_list aborted = {0};
    struct log_range range = {.fd = -1};
    enum err err = log_read_stable(read->job.log, read->offset, read->max_bytes,
                                   true, &range, &aborted);

    if (!err && range.bytes > 0) {
        aborted_set_sort(&aborted);
        err = log_tiered_take(read, &range, &aborted);
    } else if (!err) {
        read->offset = stable;
    } else if (err == ERR_OFFSET_OUT_OF_RANGE) {
        read->offset = log_start_offset(read->job.log);
        err = ERR_NONE;
    }
    log_range_unpin(&range);
    aborted_list_fini(&aborted);
    return err;
}

static void log_tiered_run(struct log_job *job)
{
    struct log_tiered *read = container_of(job, struct log_tiered, job);
    int64_t stable = log_stable_end(job->log);
    struct log_time_search *search = &read->search;

    if (search->timestamp_ms >= 0) {
        read->err = log_find_resume(job->log, search, NULL);
        read->offset = search->found.offset < 0 ? stable : search->found.offset;
        return;
    }
    read->has_object =
        read->is_local_only &&
        log_find_stored_record(job->log, &read->offset, &read->object);
    read->err = read->has_object ? ERR_NONE : log_tiered_read(read, stable);
}

/* admin_rows()'s row */
static bool log_tiered_row(struct admin_call *call)
{
    struct str *rest = &((struct log_tiered *)call->own)->unsent;
    size_t bytes = MIN(rest->len, (size_t)LOG_TIERED_ROW_BYTES);

    if (bytes == 0) {
        return false;
    }
    ADMIN_ROW(call, JSON_NUMBER("attached", bytes));
    fwrite(rest->ptr, 1, bytes, call->out);
    (void)admin_send_rows(call);
    *rest = str_sub(rest->ptr + bytes, rest->len - bytes);
    return true;
}

static void log_tiered_answer(struct log_job *job)
{
    struct log_tiered *read = container_of(job, struct log_tiered, job);
    const struct log_object *object = &read->object;
    struct admin_call *call = read->call;

    if (read->err == ERR_LOADING) {
        if (!read->is_local_only && log_job_retry(job)) {
            return;
        }
        ADMIN_ROW(call, JSON_BOOL("loading", true));
    } else if (read->err) {
        admin_fail(call, "%s", live_explain_read(job->log, read->err));
        return;
    } else if (read->has_object) {
        ADMIN_ROW(call,
                  JSON_OBJECT("object",
                              JSON_NUMBER("first_offset", object->first_offset),
                              JSON_NUMBER("end_offset", object->end_offset),
                              JSON_NUMBER("records_end", object->records_end),
                              JSON_NUMBER("oldest_at", object->oldest_at_ms),
                              JSON_NUMBER("newest_at", object->newest_at_ms)));
    } else {
        ADMIN_ROW(call, JSON_NUMBER("next", read->offset));
    }
    admin_rows(call, log_tiered_row, admin_done);
}

void log_tiered(struct admin_call *call)
{
    const struct topic *topic = image_find_topic(
        controller_image(call->options->controller), admin_text(call, "topic"));
    struct log_tiered *read = ARENA_NEW(&call->arena, struct log_tiered);
    struct why why;
    struct members members = admin_members(call, &why);
    int64_t index = members_number(&members, "partition", 0, INT32_MAX);
    struct replica *replica =
        topic == NULL
            ? NULL
            : replicas_find(call->options->replicas, topic->id, (int32_t)index);

    read->offset = members_number(&members, "offset", 0, INT64_MAX);
    read->max_bytes =
        (uint32_t)members_number(&members, "bytes", 1, LOG_TIERED_BYTES_MAX);
    read->search.timestamp_ms =
        admin_member(call, "since") == NULL
            ? -1
            : members_number(&members, "since", 0, INT64_MAX);
    read->is_local_only =
        jsontree_member(call->request, "local_only")->whole != 0;
    if (members.err != ERR_NONE || replica == NULL) {
        admin_fail(call, "%s",
                   members.err ? why.text
                               : "the partition was moved or deleted");
        return;
    }
    if (log_tiered_end(replica_log(replica)) < 0) {
        admin_done(call);
        return;
    }
    call->own = read;
    read->call = call;
    read->job = (struct log_job){.log = replica_log(replica),
                                 .run = log_tiered_run,
                                 .done = log_tiered_answer};
    log_job_submit(&read->job);
    log_job_limit_wait(&read->job, LIVE_STORE_WAIT_MS);
}
