/* live_space.c - the verb live.space: the bytes that a deletion would free. */
#include "server/admin/live.h"

#include "storage/log/log_space.h"

struct live_space {
    const struct topic *topic; /* NULL: unknown, or a view */
    const struct jsontree *keep;
    bool is_trim;
    int32_t partition;
};

static bool live_space_row(struct admin_call *call)
{
    struct live_space *job = call->own;
    int64_t offset = job->is_trim ? 0 : INT64_MAX;
    struct replica *replica;

    if (job->topic == NULL || job->partition == job->topic->partitions_count) {
        return false;
    }
    if (job->keep != NULL) {
        offset = job->keep->whole;
        job->keep = job->keep->next;
    }
    replica =
        replicas_find(call->options->replicas, job->topic->id, job->partition);
    if (replica != NULL) {
        struct log_space space = log_space_after(replica_log(replica), offset);
        int64_t committed = replica_high_watermark(replica);
        struct log_space most =
            log_space_after(replica_log(replica), committed);

        ADMIN_ROW(call, JSON_NUMBER("partition", job->partition),
                  JSON_NUMBER("bytes", space.bytes),
                  JSON_NUMBER("freed_bytes", space.freed_bytes),
                  JSON_NUMBER("held_bytes", space.held_bytes),
                  JSON_NUMBER("held_end", space.held_end),
                  JSON_IF(replica_leads(replica),
                          JSON_NUMBER("high_watermark", committed),
                          JSON_NUMBER("log_end", space.end),
                          JSON_NUMBER("uncommitted_bytes",
                                      most.end > committed
                                          ? most.bytes - most.freed_bytes
                                          : 0)));
    }
    job->partition++;
    return true;
}

static void live_space_begin(struct admin_call *call,
                             const struct live_topics *topics)
{
    struct live_space *job = ARENA_NEW(&call->arena, struct live_space);
    const struct jsontree *keep = admin_member(call, "keep");

    job->topic = topics->count == 0 ? NULL : topics->items[0];
    job->is_trim = keep != NULL;
    job->keep = keep == NULL ? NULL : keep->first;
    call->own = job;
    admin_rows(call, live_space_row, admin_done);
}

void live_space(struct admin_call *call)
{
    /* A plan needs only the right to alter the cluster. */
    if ((admin_text(call, "topic").len > 0 &&
         admin_allows(call, access_to_cluster(ACL_ALTER))) ||
        admin_require_topic(call, ACL_DESCRIBE)) {
        live_find_topics(call, false, live_space_begin);
    }
}
