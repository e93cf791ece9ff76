/* tier_upload.c - one upload, from the log to a stored object.
 *
 * 1. A reader thread verifies the batches, and makes the row and the trailer.
 * 2. begin_upload gives the object its name.
 * 3. A store thread reads `owner`, and sends the bytes. It checks each block
 *    again, and last `owner`. Retries keep the name and the bytes.
 * 4. finish_upload.
 *
 * From step 2 on, the upload has only open files, so the log may close. */
#include "cluster/tier/tier_private.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "io/loop/clock.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"

#include <sched.h>

enum { UPLOAD_STEP_BYTES = 64 << 10 }; /* between two yields */

struct tier_upload {
    struct subtask *subtask;
    struct tier *tier;
    const struct tier_object *stored; /* NULL, unless it is uploaded again */
    struct store_failure found;       /* why it is */
    struct object_draft draft;
    struct log_range *ranges; /* its batches, one range for each segment */
    uint32_t ranges_count;
    int64_t file_ms;
    struct log_job scan;
    struct log_batches batches;
    struct store_job put;
    struct store_body body;
    const struct trailer_block *block; /* the one in `buffer`, or NULL */
    uint8_t *buffer;
    uint64_t unyielded_bytes;
    int64_t next_yield_us;
    struct owner own;
    bool is_unreadable; /* on this disk, so a retry would not help */
    enum err err;
    struct store_failure failure;
};

const struct object_draft *upload_draft(const struct tier_upload *upload)
{
    return &upload->draft;
}

void upload_free(struct tier_upload *upload)
{
    if (upload == NULL) {
        return;
    }
    for (uint32_t i = 0; i < upload->ranges_count; i++) {
        log_range_unpin(&upload->ranges[i]);
    }
    sorted_list_item_unref(upload->stored);
    object_fini(&upload->draft);
    mem_free(upload->ranges);
    mem_free(upload->buffer);
    mem_free(upload);
}

/* The kernel lets a busy thread keep its core for milliseconds, and an append
 * needs the core several times. So an upload yields between small steps. It
 * then works for as long as it has waited, so that a busy broker still uploads.
 */
static void upload_yield(struct tier_upload *upload, uint64_t bytes)
{
    int64_t before_us;

    upload->unyielded_bytes += bytes;
    if (upload->unyielded_bytes < UPLOAD_STEP_BYTES) {
        return;
    }
    upload->unyielded_bytes = 0;
    before_us = clock_now_us();
    if (before_us >= upload->next_yield_us) {
        int64_t after_us;

        (void)sched_yield();
        after_us = clock_now_us();
        upload->next_yield_us = after_us + (after_us - before_us);
    }
}

/* ---- on a reader thread ---- */

/* A new object ends with its segment. One that another replica has made may
 * span several. */
static bool upload_take(struct log_batches *batches,
                        const struct batch_header *header, const uint8_t *batch,
                        const struct log_range *place)
{
    struct tier_upload *upload =
        container_of(batches, struct tier_upload, batches);
    struct log_range *last = upload->ranges_count == 0
                                 ? NULL
                                 : &upload->ranges[upload->ranges_count - 1];
    bool follows = last != NULL && last->pin == place->pin &&
                   last->position + last->bytes == place->position;

    if (upload->tier->is_stopped ||
        (last != NULL && !follows && upload->stored == NULL) ||
        !object_add(&upload->draft, header, batch)) {
        return false;
    }
    upload_yield(upload, place->bytes);
    if (follows) {
        last->bytes += place->bytes;
    } else {
        log_range_pin(place);
        *ARRAY_PUSH_LEAN(NULL, upload->ranges, upload->ranges_count) = *place;
        upload->file_ms = batches->segment_ms;
    }
    return true;
}

/* The batches before some damage still make an object. */
static void upload_scan(struct log_job *job)
{
    struct tier_upload *upload = container_of(job, struct tier_upload, scan);
    const struct tier_object *row = upload->draft.row;
    struct why *why = &upload->failure.why;

    upload->err = log_walk_batches(job->log, &upload->batches, why);
    if (row->bytes == 0 || (upload->err && upload->err != ERR_DAMAGED)) {
        return;
    }
    upload->err = log_find_aborted(job->log, row->first_offset, row->end_offset,
                                   &upload->draft.trailer.aborted);
    if (upload->err) {
        (void)why_set(why, upload->err,
                      "could not read its index of aborted transactions");
    } else {
        object_finish(&upload->draft, upload->file_ms);
    }
}

/* ---- on a store thread ---- */

static enum err upload_read_block(struct tier_upload *upload,
                                  const struct trailer_block *block,
                                  struct why *why)
{
    uint64_t skip = block->position;
    uint32_t filled = 0;
    enum err err = ERR_NONE;

    upload->buffer = mem_realloc(upload->buffer, block->bytes);
    for (uint32_t i = 0; !err && filled < block->bytes; i++) {
        struct log_range part = upload->ranges[i];
        uint32_t skipped = (uint32_t)MIN(skip, part.bytes);

        skip -= skipped;
        part.position += skipped;
        part.bytes = MIN(part.bytes - skipped, block->bytes - filled);
        err = log_range_read(&part, upload->buffer + filled, why);
        filled += part.bytes;
    }
    if (!err && crc32c(0, upload->buffer, block->bytes) != block->crc) {
        err = why_set(why, ERR_DAMAGED, "a segment has changed meanwhile");
    }
    upload->block = err ? NULL : block;
    upload->is_unreadable = err != ERR_NONE;
    return err;
}

static enum err upload_read(struct store_body *body, uint64_t position,
                            struct str *out, struct why *why)
{
    struct tier_upload *upload = container_of(body, struct tier_upload, body);
    const struct object_draft *draft = &upload->draft;
    const struct trailer_block *block = draft->trailer.blocks;
    enum err err;

    if (position >= (uint64_t)draft->row->bytes) {
        size_t skip = (size_t)(position - (uint64_t)draft->row->bytes);

        *out = str_sub(draft->encoded.ptr + skip, draft->encoded.len - skip);
        return ERR_NONE;
    }
    while (position >= (uint64_t)block->position + block->bytes) {
        block++;
    }
    err = block == upload->block ? ERR_NONE
                                 : upload_read_block(upload, block, why);
    position -= block->position;
    *out = str_sub(upload->buffer + position,
                   MIN(block->bytes - position, (uint64_t)UPLOAD_STEP_BYTES));
    upload_yield(upload, out->len);
    return err;
}

static void upload_put(struct store_job *job, struct store_client *client)
{
    struct tier_upload *upload = container_of(job, struct tier_upload, put);
    const struct tier_object *row = upload->draft.row;
    char name[TIER_NAME_BYTES];

    upload->block = NULL;
    upload->body =
        (struct store_body){.bytes = (uint64_t)row->bytes + row->trailer_bytes,
                            .read = upload_read};
    upload->err = ERR_DISK;
    if (tier_ask_owner(upload->tier, client, &upload->own, &upload->failure) ==
        TIER_OWNED) {
        upload->err = store_put(client, tier_object_name(row, name),
                                &upload->body, &upload->failure);
        (void)tier_count(upload->tier, TIER_PUT, upload->err,
                         upload->body.bytes);
    }
    /* A volume that was unmounted meanwhile has not got the object. */
    if (!upload->err &&
        !tier_is_readable(tier_ask_owner(upload->tier, client, &upload->own,
                                         &upload->failure))) {
        upload->err = ERR_DISK;
    }
}

/* ---- on the control loop ---- */

/* Logs only the first of a series of failures. */
static void upload_fail(struct subtask *subtask)
{
    const struct tier_upload *upload = subtask->upload;
    const struct tier_object *row = upload->draft.row;

    if (upload->stored != NULL) {
        tier_note_damage(upload->tier, upload->stored, TIER_TRAILER,
                         &upload->found);
    } else if (upload->err && subtask->pause_ms == 0 &&
               subtask_topic(subtask) != NULL &&
               subtask_topic(subtask)
                       ->partitions[row->partition]
                       .tier->tiered_end == row->first_offset) {
        trace_gated(&upload->tier->warnings, env_now_ms(upload->tier->env), 5,
                    "partition \"%s-%d\": uploads wait at offset %lld: %s",
                    row->topic, (int)row->partition,
                    (long long)row->first_offset, upload->failure.why.text);
    }
    subtask_end(subtask, false);
}

/* The partition's `uploading` row, if it is that of this upload. */
static const struct tier_object *upload_find_row(const struct subtask *subtask)
{
    const struct tier_object *own = subtask->upload->draft.row;
    const struct topic *topic = subtask_topic(subtask);
    const struct tier_object *row =
        topic == NULL ? NULL : topic->partitions[own->partition].tier->upload;

    return row != NULL && row->random == own->random ? row : NULL;
}

static void upload_finish(struct subtask *subtask);

static void upload_finished(struct subtask *subtask)
{
    if (upload_find_row(subtask) == NULL) {
        subtask_end(subtask, true);
    } else {
        subtask_pause(subtask, upload_finish);
    }
}

static void upload_finish(struct subtask *subtask)
{
    subtask_send(subtask, COMMAND_FINISH_UPLOAD, upload_finished);
}

static void upload_send(struct subtask *subtask)
{
    struct tier_upload *upload = subtask->upload;
    const struct tier_object *row =
        upload->stored != NULL ? upload->stored : upload_find_row(subtask);

    if (row == NULL ||
        (upload->stored == NULL &&
         !goal_uploads(&subtask->task->goal, subtask_topic(subtask),
                       row->partition))) {
        subtask_end(subtask, false);
    } else if (upload->tier->standing != TIER_OWNED && upload->stored == NULL) {
        subtask->pause_ms = 0; /* it asks no store, so it may look often */
        subtask_pause(subtask, upload_send);
    } else {
        upload->draft.row->index = row->index;
        upload->own = tier_own(upload->tier);
        store_pool_submit(upload->tier->writers, &upload->put);
    }
}

/* The subtask pauses even after a success, in case the store loses it again. */
static void upload_sent_again(struct subtask *subtask)
{
    const struct tier_upload *upload = subtask->upload;
    char name[TIER_NAME_BYTES];

    if (!upload->err) {
        trace(TRACE_WARN,
              "partition \"%s-%d\": uploaded \"%s\" again, because %s",
              upload->stored->topic, (int)upload->stored->partition,
              tier_object_name(upload->stored, name), upload->found.why.text);
    }
    subtask_end(subtask, false);
}

static void upload_sent(struct store_job *job)
{
    struct tier_upload *upload = container_of(job, struct tier_upload, put);
    struct subtask *subtask = upload->subtask;

    if (upload->tier->is_stopped) {
        return;
    }
    if (upload->is_unreadable) {
        upload_fail(subtask);
        return;
    }
    tier_note_result(upload->tier, TIER_PUT,
                     upload->err ? &upload->failure : NULL);
    if (upload->stored != NULL) {
        upload_sent_again(subtask);
    } else if (upload->err) {
        subtask_pause(subtask, upload_send);
    } else {
        upload_finish(subtask);
    }
}

static void upload_scanned(struct log_job *job)
{
    struct tier_upload *upload = container_of(job, struct tier_upload, scan);

    if (upload->tier->is_stopped) {
        return;
    }
    if (upload->err || upload->draft.row->bytes == 0 ||
        (upload->stored != NULL &&
         !object_equals(&upload->draft, upload->stored))) {
        upload_fail(upload->subtask);
    } else if (upload->stored != NULL) {
        upload_send(upload->subtask);
    } else {
        subtask_send(upload->subtask, COMMAND_BEGIN_UPLOAD, upload_send);
    }
}

/* NULL: the log is not open, and the subtask has ended. */
static struct tier_upload *upload_new(struct subtask *subtask, int64_t from,
                                      int64_t to)
{
    struct log *log = subtask_log(subtask);
    struct tier_upload *upload;

    if (log == NULL) {
        subtask_end(subtask, false);
        return NULL;
    }
    upload = subtask->upload = MEM_NEW(struct tier_upload);
    upload->subtask = subtask;
    upload->tier = subtask->task->tier;
    upload->batches =
        (struct log_batches){.from = from, .to = to, .each = upload_take};
    upload->scan = (struct log_job){
        .log = log, .run = upload_scan, .done = upload_scanned};
    upload->put = (struct store_job){.run = upload_put, .done = upload_sent};
    return upload;
}

void upload_start(struct subtask *subtask)
{
    const struct tier_task *task = subtask->task;
    const struct topic *topic = subtask_topic(subtask);
    const struct tier_partition *objects =
        topic->partitions[task->key.partition].tier;
    struct tier_object place = {.topic_id = task->key.topic_id,
                                .partition = task->key.partition,
                                .first_offset = objects->tiered_end};
    struct tier_upload *upload =
        upload_new(subtask, objects->tiered_end, task->goal.upload_end);

    if (upload != NULL) {
        env_random(task->tier->env, &place.random, sizeof(place.random));
        object_begin(&upload->draft, &place, topic->name, objects);
        log_job_submit(&upload->scan);
    }
}

void upload_again(struct subtask *subtask, const struct tier_object *stored,
                  const struct store_failure *found)
{
    struct tier_upload *upload =
        upload_new(subtask, stored->first_offset, stored->end_offset);

    if (upload != NULL) {
        upload->stored = sorted_list_item_ref(stored);
        upload->found = *found;
        object_begin(&upload->draft, stored, str_of(stored->topic), NULL);
        log_job_submit(&upload->scan);
    }
}
