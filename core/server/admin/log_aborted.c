/* log_aborted.c - the verb log.aborted: the aborted transactions that overlap a
 * range of offsets.
 *
 * `tidemark sql` reads records from files, but cannot trust .txnindex: only the
 * open log knows whether that file is complete. The first row has the local
 * start. The second one has the entries attached, as in .txnindex. */
#include "server/admin/live.h"

#include "base/members.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"

/* Keeps the search short, and the answer near 1 MiB. */
enum { LOG_ABORTED_OFFSETS_MAX = 1 << 16 };

struct aborted_search {
    struct log_job job;
    struct admin_call *call;
    int64_t from;
    int64_t to;
    struct aborted_list found;
    enum err err;
};

static void log_aborted_write(struct admin_call *call, int64_t log_start,
                              const struct aborted_list *aborted)
{
    ADMIN_ROW(call, JSON_NUMBER_OR_NULL("log_start", log_start));
    if (aborted->count == 0) {
        return;
    }
    ADMIN_ROW(call,
              JSON_NUMBER("attached", (int64_t)aborted->count * ABORTED_BYTES));
    for (size_t i = 0; i < aborted->count; i++) {
        uint8_t bytes[ABORTED_BYTES];

        aborted_encode(bytes, &aborted->items[i]);
        fwrite(bytes, 1, sizeof(bytes), call->out);
    }
    (void)admin_send_rows(call);
}

static void log_aborted_search(struct log_job *job)
{
    struct aborted_search *search =
        container_of(job, struct aborted_search, job);

    search->err =
        log_find_aborted(job->log, search->from, search->to, &search->found);
}

static void log_aborted_answer(struct log_job *job)
{
    /* A copy, because the answer may free the call's arena. */
    struct aborted_search search =
        *container_of(job, struct aborted_search, job);

    if (search.err) {
        admin_fail(search.call,
                   "%s: run the query again, or see `tidemark doctor` if this "
                   "lasts",
                   search.err == ERR_DAMAGED
                       ? "its index of aborts is being rebuilt"
                       : err_text(search.err));
    } else {
        /* Read after the search, in case retention has just deleted entries. */
        log_aborted_write(search.call, log_local_start(job->log),
                          &search.found);
        admin_done(search.call);
    }
    aborted_list_fini(&search.found);
}

void log_aborted(struct admin_call *call)
{
    const struct topic *topic = image_find_topic(
        controller_image(call->options->controller), admin_text(call, "topic"));
    struct why why;
    struct members members = admin_members(call, &why);
    int64_t index = members_number(&members, "partition", 0, INT32_MAX);
    int64_t from = members_number(&members, "offset", 0,
                                  INT64_MAX - LOG_ABORTED_OFFSETS_MAX);
    int64_t count =
        members_number(&members, "count", 1, LOG_ABORTED_OFFSETS_MAX);
    struct replica *replica =
        topic == NULL
            ? NULL
            : replicas_find(call->options->replicas, topic->id, (int32_t)index);
    struct aborted_search *search =
        ARENA_NEW(&call->arena, struct aborted_search);

    if (members.err != ERR_NONE || replica == NULL) {
        admin_fail(call, "%s",
                   members.err ? why.text
                               : "the partition was moved or deleted");
        return;
    }
    *search = (struct aborted_search){.job = {.log = replica_log(replica),
                                              .run = log_aborted_search,
                                              .done = log_aborted_answer},
                                      .call = call,
                                      .from = from,
                                      .to = from + count};
    log_job_submit(&search->job);
}
