/* mirror_append.c - request 10001, in which a mirror's worker hands the batches
 * of its source to its own broker (schema/commands/mirror_append.wire).
 *
 * All partitions append at the same time, and wait as for acks=all. A new log
 * start is only ordered: the worker repeats it until the answer shows it.
 * The request also says how current each copy is, for the clock of pipelines.
 */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "server/api/session.h"
#include "base/mem.h"
#include "metadata/model/mirror_core.h"
#include "wire/mirror_append.h"

enum { MIRROR_APPEND_WAIT_MS = 4000 }; /* and up to a second more */

struct mirror_request {
    struct mirror_appended response;
    int32_t pending;
};

struct mirror_item {
    struct api_request *r;
    const struct mirror_append_partition *in;
    struct mirror_appended_partition *out;
    struct replica_append append;
};

static void mirror_append_release(struct api_request *r)
{
    struct mirror_request *m = r->own;

    if (--m->pending == 0) {
        mirror_appended_encode(api_answer_begin(r, 256), 0, &m->response);
        api_answer_end(r);
    }
}

static enum err mirror_append_find(const struct api_request *r,
                                   struct uuid topic_id, int32_t index,
                                   struct lookup_partition *found)
{
    struct lookup_topic named = {.id = topic_id, .by_id = true};
    enum err err = lookup_partition(r, &named, index, found);

    if (!err && !str_eq(topic_mirror(found->topic).name,
                        principal_mirror(api_principal(r)))) {
        return ERR_POLICY_VIOLATION;
    }
    return err;
}

static void mirror_append_trimmed(struct replica_trim *trim)
{
    mem_free(trim);
}

/* The order stays below the copied end, so it cannot delete local records if
 * the topic has just been promoted. */
static void mirror_append_trim(const struct mirror_item *item)
{
    int64_t start = MIN(item->in->log_start, item->out->log_end);
    struct lookup_partition found;

    if (start > item->out->log_start &&
        !mirror_append_find(item->r, item->in->topic_id, item->in->index,
                            &found)) {
        struct replica_trim *trim = MEM_NEW(struct replica_trim);

        trim->replica = found.replica;
        trim->offset = MIN(start, replica_high_watermark(found.replica));
        trim->origin = TRIM_BY_MIRROR;
        trim->done = mirror_append_trimmed;
        replica_trim(trim);
    }
}

static void mirror_append_done(struct replica_append *append)
{
    struct mirror_item *item = container_of(append, struct mirror_item, append);
    enum err err = append->err;

    *item->out = (struct mirror_appended_partition){
        .error_code = err_wire(err),
        .log_start = err ? -1 : append->log_start_offset,
        .log_end = err ? -1 : append->copied_end};
    mirror_append_trim(item);
    mirror_append_release(item->r);
}

static void mirror_append_start(struct mirror_item *item)
{
    struct lookup_partition found;

    item->append.err = mirror_append_find(item->r, item->in->topic_id,
                                          item->in->index, &found);
    if (item->append.err) {
        mirror_append_done(&item->append);
        return;
    }
    item->append = (struct replica_append){
        .replica = found.replica,
        .batch = (uint8_t *)(uintptr_t)item->in->batches.ptr,
        .bytes = (uint32_t)item->in->batches.bytes,
        .client = (uintptr_t)item->r->request->conn,
        .acks = item->in->batches.bytes > 0 ? -1 : 0,
        .timeout_ms = MIRROR_APPEND_WAIT_MS,
        .is_mirrored = true,
        .done = mirror_append_done};
    replica_append(&item->append);
}

void handle_mirror_append(struct api_request *r)
{
    struct mirror_request *m = ARENA_NEW(r->arena, struct mirror_request);
    struct mirror_append body;

    mirror_append_decode(&r->body, r->arena, 0, &body);
    if (!api_decoded(r)) {
        return;
    }
    for (int32_t i = 0; i < body.copies_count; i++) {
        const struct mirror_append_copy *copy = &body.copies[i];
        struct lookup_partition found;

        if (!mirror_append_find(r, copy->topic_id, copy->index, &found)) {
            replica_note_copied(found.replica, copy->age_ms);
        }
    }
    r->own = m;
    m->pending = body.partitions_count + 1;
    m->response.partitions_count = body.partitions_count;
    m->response.partitions =
        arena_array(r->arena, (size_t)body.partitions_count,
                    sizeof(*m->response.partitions));
    for (int32_t i = 0; i < body.partitions_count; i++) {
        struct mirror_item *item = ARENA_NEW(r->arena, struct mirror_item);

        item->r = r;
        item->in = &body.partitions[i];
        item->out = &m->response.partitions[i];
        mirror_append_start(item);
    }
    mirror_append_release(r);
}
