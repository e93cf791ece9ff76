/* queue_read.c - see queue_read.h.
 *
 * Without plugins, the loop tries to answer from batch headers. Otherwise it
 * pins the pieces of the log that have wanted offsets, for a view thread. If
 * either step meets cold bytes, a reader thread repeats that step. A read never
 * waits for the store of tiered storage: it ends before the missing block. */
#include "server/queue/queue_read.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "cluster/replica/replicas.h"
#include "io/loop/view_work.h"
#include "plugin/lua/watchdog.h"
#include "plugin/render/render_view.h"
#include "plugin/route/route.h"
#include "metadata/model/queue_order_core.h"
#include "storage/log/log_headers.h"
#include "storage/log/log_job.h"

enum {
    READ_BYTES = 1 << 20,
    READ_SPARE_BYTES = 16 << 10, /* cheaper to send than to cut out */
    READ_PIECES_MAX = 64,
    READ_CPU_NS = 20000000,
    READ_VIEW_OFFSETS_MIN = 1024, /* a view may hide most new records */
};

const char queue_placement_wait[] = "a partitioner that fits its router";

struct read_piece {
    int64_t offset; /* it has all batches from this offset to its end */
    struct log_range range;
    struct aborted_list aborted;
};

struct read_run {
    struct queue_read *read;
    struct queue_place place; /* with the leader epoch of the start */
    uint64_t masks;
    bool is_stable;
    struct queue_range fresh; /* the wanted range of new records */
    struct render_queue queue;
    int64_t sent_count;
    struct log_job job;
    struct replica *replica; /* lives while the job has its log */
    uint32_t plain_bytes;    /* the size of the range whose headers are read */
    bool is_answered;        /* from these headers */
    struct arena arena;      /* for other threads */
    struct arena_cleanup cleanup;
    /* Only for a view thread. */
    struct work work;
    const struct image *image; /* a reference, for its schemas */
    struct render_view render;
    struct read_piece *pieces;
    int32_t pieces_count;
};

enum err queue_source_find(const struct queue_options *options,
                           const struct queue_place *place,
                           struct queue_source *out)
{
    const struct image *image = controller_image(options->controller);
    int32_t index = place->partition;

    out->named = image_find_topic_id(image, place->topic_id);
    if (out->named == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    out->topic = image_resolve(image, out->named);
    if (out->topic == NULL || index < 0 ||
        index >= out->topic->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    out->replica = replicas_find(options->replicas, out->topic->id, index);
    if (out->replica == NULL || !replica_leads(out->replica) ||
        out->topic->partitions[index].leader != route_node_id(options->route) ||
        (place->leader_epoch != -1 &&
         place->leader_epoch != replica_leader_epoch(out->replica))) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return ERR_NONE;
}

bool queue_source_is_stable(const struct queue_source *source,
                            const struct queue_settings *settings)
{
    return settings->reads_committed || source->topic->settings.committed_only;
}

int64_t queue_source_end(const struct queue_source *source,
                         const struct queue_settings *settings)
{
    return queue_source_is_stable(source, settings)
               ? replica_last_stable_offset(source->replica)
               : replica_high_watermark(source->replica);
}

/* The version of the view, codecs and masks; 0: there are none. */
static uint64_t queue_source_masks(const struct queue_source *source)
{
    const struct topic *topic = source->topic;
    uint64_t h = 0;

    /* Dead letters may inherit the masks of their topic. */
    if (source->named == topic && !lineup_changes_reads(topic->serializers) &&
        str_is_null(topic_name_without_dlq(topic->name))) {
        return 0;
    }
    fingerprint_int(&h, (int64_t)lineup_index(topic->serializers));
    fingerprint_int(&h, (int64_t)lineup_index(source->named->serializers));
    fingerprint_int(&h, topic->settings.decode);
    fingerprint_text(&h, source->named->view_definition);
    return h | 1;
}

uint64_t queue_source_plugins(const struct queue_source *source,
                              const struct queue_settings *settings)
{
    return queue_source_masks(source) +
           (settings->router == NULL ? 0 : settings->router->index);
}

/* False: the piece is empty, and the read has the reason. */
static bool read_pin(struct read_run *run, uint32_t bytes,
                     struct read_piece *piece)
{
    struct queue_read *read = run->read;
    int64_t local_start = log_local_start(run->job.log);
    enum err err =
        piece->offset < replica_start_offset(run->replica)
            ? ERR_OFFSET_OUT_OF_RANGE
            : render_view_pin(run->job.log, piece->offset, bytes, &piece->range,
                              run->is_stable ? &piece->aborted : NULL);

    if (err && err != ERR_OFFSET_OUT_OF_RANGE) {
        if (err == ERR_LOADING ||
            log_reads_store(run->job.log, piece->offset)) {
            read->store_offset = piece->offset;
            read->waits_for = QUEUE_STORE_WAIT;
        }
        read->err = err == ERR_LOADING ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    } else if (piece->range.bytes == 0) {
        read->waits_for = "a record that is deleted or not committed";
        /* The rest of the store has only lost blocks and empty batches. */
        if (!err && piece->offset < local_start && run->pieces_count == 0 &&
            log_reads_store(run->job.log, piece->offset)) {
            run->queue.found.end =
                MIN(local_start, render_queue_end(&run->queue));
        }
    }
    return piece->range.bytes > 0;
}

static void read_unpin(struct read_piece *piece)
{
    log_range_unpin(&piece->range);
    aborted_list_fini(&piece->aborted);
}

/* Discards all results so far. */
static void read_reset(struct read_run *run)
{
    struct queue_read *read = run->read;

    while (run->pieces_count > 0) {
        read_unpin(&run->pieces[--run->pieces_count]);
    }
    log_range_unpin(&read->range);
    read->range.bytes = 0;
    read->err = ERR_NONE;
    read->waits_for = NULL;
    read->store_offset = -1;
    run->queue.found = read->found;
    run->sent_count = 0;
}

/* Runs a step that reads the log. False: done follows in a later turn. */
static bool read_step(struct read_run *run, void (*step)(struct log_job *job),
                      void (*done)(struct log_job *job))
{
    run->job.run = step;
    run->job.done = done;
    if (log_job_try(&run->job)) {
        return true;
    }
    read_reset(run);
    run->queue.arena = &run->arena;
    log_job_submit(&run->job);
    return false;
}

/* Publishes the result, unless the log may have been cut or has other masks. */
static void read_finish(struct read_run *run)
{
    struct queue_read *read = run->read;
    int64_t first = read->found.end;
    struct queue_source source;
    enum err err = queue_source_find(read->options, &run->place, &source);

    if (err || queue_source_masks(&source) != run->masks) {
        log_range_unpin(&read->range);
        read->range.bytes = 0;
        read->rendered = NULL;
        read->err = err;
        read->store_offset = -1;
        read->waits_for = err ? NULL : "a change of its plugins";
    } else if (run->queue.found.end > first) {
        /* Returns the records before an error or a wait as a success. The next
         * read starts at the obstacle and reports it. */
        read->err = ERR_NONE;
        read->waits_for = NULL;
        read->store_offset = -1;
        read->found = run->queue.found;
        read->found.leader_epoch =
            log_epoch_of(replica_log(source.replica), read->found.end - 1);
        if (read->kind == QUEUE_READ_NEW) {
            /* No member gets hidden or aborted records, but they are read. */
            replica_note_fetch(source.replica, first, &(struct log_range){0});
        }
    }
    if (read->kind == QUEUE_READ_RECORDS && read->range.bytes > 0) {
        read->range.end_offset = first + run->sent_count;
        replica_note_fetch(source.replica, first, &read->range);
    }
}

/* --- from batch headers --- */

static bool read_has_holes(const struct batch_header *header)
{
    return header->record_count - 1 != header->last_offset_delta;
}

static bool read_plain_new(struct read_run *run, const struct read_piece *piece,
                           struct log_headers *walk)
{
    int64_t *end = &run->queue.found.end;
    int64_t left = run->fresh.last - run->fresh.first + 1;
    struct batch_header header;

    while (left > 0 && !log_headers_next(walk, &header)) {
        struct routed item = {.first = MAX(header.base_offset, *end),
                              .last = batch_last_offset(&header)};

        if (!render_view_leaves_out(&header, &piece->aborted)) {
            if (read_has_holes(&header)) {
                break;
            }
            render_queue_add(&run->queue, item);
            left -= item.last - item.first + 1;
        }
        *end = item.last + 1;
    }
    return *end > piece->offset;
}

/* Markers and some unwanted records may stay in the range, as in Kafka. */
static bool read_plain_records(struct read_run *run, struct read_piece *piece,
                               struct log_headers *walk)
{
    struct queue_read *read = run->read;
    struct routed_list *found = &run->queue.found;
    int64_t spare = READ_SPARE_BYTES;
    struct batch_header h;
    uint32_t bytes = 0;
    enum err err = ERR_NONE;

    while (
        found->end < render_queue_end(&run->queue) &&
        (err = log_headers_next(walk, &h)) == ERR_NONE &&
        (walk->next <= read->max_bytes || (bytes == 0 && read->whole_first))) {
        int64_t count = render_queue_count(&run->queue, &h);

        spare += count > 0 ? h.bytes : -h.bytes;
        if (spare < 0 || read_has_holes(&h) ||
            (h.bytes > READ_SPARE_BYTES && 2 * count < h.record_count) ||
            (render_view_leaves_out(&h, &piece->aborted) &&
             (count > 0 || (h.attributes & BATCH_CONTROL) == 0))) {
            return false;
        }
        if (count > 0) {
            if (found->count == 0 ||
                found->items[found->count - 1].last + 1 != h.base_offset) {
                render_queue_add(&run->queue,
                                 (struct routed){.first = h.base_offset});
            }
            found->items[found->count - 1].last = batch_last_offset(&h);
            run->sent_count += count;
            bytes = walk->next;
        }
        found->end = batch_last_offset(&h) + 1;
    }
    if (err && bytes < READ_BYTES / 4) {
        return false; /* the range was too short for a good answer */
    }
    if (bytes > 0) {
        read->range = piece->range;
        read->range.bytes = bytes;
        piece->range.pin = NULL;
    }
    /* A first batch that is too large may fit once it is cut. */
    return found->end > piece->offset;
}

/* Twice the likely size of the wanted records. The log verifies all bytes that
 * it pins, so a larger range is not free. */
static uint32_t read_guess_bytes(const struct read_run *run, struct log *log)
{
    int64_t span = render_queue_end(&run->queue) - run->queue.found.end;
    struct log_object all = {.first_offset = log_local_start(log),
                             .end_offset = log_end_offset(log),
                             .bytes = (int64_t)log_bytes(log)};
    struct log_object object;
    double bytes;

    if (run->queue.found.end < all.first_offset &&
        log_find_object(log, run->queue.found.end, &object)) {
        all = object;
    }
    bytes = 2.0 * (double)all.bytes * (double)span /
            (double)MAX(all.end_offset - all.first_offset, span);
    return (uint32_t)MIN(bytes + READ_SPARE_BYTES, (double)READ_BYTES);
}

/* If the headers are not enough, the run is unchanged. */
static void read_plain(struct log_job *job)
{
    struct read_run *run = container_of(job, struct read_run, job);
    struct read_piece piece = {.offset = run->queue.found.end};
    struct log_headers walk;

    run->is_answered = true;
    if (read_pin(run, run->plain_bytes, &piece)) {
        log_headers_init(&walk, &piece.range);
        run->is_answered = run->read->kind == QUEUE_READ_NEW
                               ? read_plain_new(run, &piece, &walk)
                               : read_plain_records(run, &piece, &walk);
    }
    read_unpin(&piece);
    if (!run->is_answered) {
        read_reset(run);
    }
}

/* --- on a view thread --- */

/* Returns whether the next piece may follow. */
static bool read_scan(struct read_run *run, const struct read_piece *piece,
                      struct writer *out)
{
    static const char *const halts[] = {
        [CHAIN_HALT_ABSENT] = "a plugin that is disabled or not loaded",
        [CHAIN_HALT_OVERRUN] = "a plugin that runs out of time or memory",
        [CHAIN_HALT_FAILED] = "a record at which its view stops"};
    struct queue_read *read = run->read;
    int64_t *end = &run->queue.found.end;
    uint32_t bytes = (uint32_t)writer_total(out);
    struct render_view render;
    int32_t tries = 0;

    do {
        render = run->render;
        render.range = &piece->range;
        render.aborted = piece->aborted;
        render.first_offset = render_queue_next(&run->queue, *end);
        render.is_last_try = ++tries == RENDER_VIEW_TRIES;
        render.max_bytes -= MIN(bytes, render.max_bytes);
        render.whole_first = read->whole_first && bytes == 0;
        render_view_run(&render);
    } while (render.halt == CHAIN_HALT_OVERRUN && render.scanned_end == 0 &&
             !render.is_last_try);
    writer_raw(out, render.batches, render.bytes);
    *end = MAX(*end, render.scanned_end);
    run->sent_count += render.shown_count;
    if (read->kind == QUEUE_READ_NEW && topic_is_view(render.view)) {
        read->scanned_bytes += (int64_t)render.scanned_bytes;
    }
    read->err = render.err ? ERR_KAFKA_STORAGE_ERROR : ERR_NONE;
    read->waits_for = halts[render.halt];
    read->store_offset = -1;
    return !render.err && !render.is_full && render.halt == CHAIN_HALT_NONE &&
           *end < render_queue_end(&run->queue);
}

static void read_run(struct work *work)
{
    struct read_run *run = container_of(work, struct read_run, work);
    int64_t until_ns = watchdog_cpu_ns() + READ_CPU_NS;
    struct arena scratch = {.budget = run->arena.budget};
    struct writer out;

    run->render.arena = &scratch;
    writer_init(&out, &run->arena, BATCH_HEADER_BYTES);
    for (int32_t i = 0; i < run->pieces_count; i++) {
        const struct read_piece *piece = &run->pieces[i];
        int64_t next = render_queue_next(&run->queue, run->queue.found.end);

        /* If the last scan ended early, wanted offsets remain before this
         * piece. Going on would skip them, and the queue would finish them as
         * hidden records. */
        if (next < piece->offset || !read_scan(run, piece, &out) ||
            watchdog_cpu_ns() >= until_ns) {
            break;
        }
    }
    arena_reset(&scratch);
    run->read->range.bytes = (uint32_t)writer_total(&out);
    run->read->rendered = writer_output(&out).ptr;
}

static void read_release(struct read_run *run)
{
    for (int32_t i = 0; i < run->pieces_count; i++) {
        read_unpin(&run->pieces[i]);
    }
    render_view_release(&run->render);
    runner_unref(run->queue.router);
    topic_unref((struct topic *)(uintptr_t)run->render.view);
}

static void read_done(struct work *work)
{
    struct read_run *run = container_of(work, struct read_run, work);

    read_release(run);
    image_unref(run->image);
    read_finish(run);
    run->read->done(run->read);
}

static void read_free(struct arena_cleanup *cleanup)
{
    arena_reset(&container_of(cleanup, struct read_run, cleanup)->arena);
}

/* The pieces grow while the wanted offsets are close together. */
static void read_pin_pieces(struct log_job *job)
{
    struct read_run *run = container_of(job, struct read_run, job);
    int64_t offset = run->queue.found.end;
    uint32_t bytes = READ_SPARE_BYTES;
    /* Routed records should still be in the CPU cache at their delivery. */
    uint32_t most =
        run->read->kind == QUEUE_READ_NEW ? READ_BYTES / 4 : READ_BYTES;
    uint32_t total = 0;

    while (offset != INT64_MAX && total < most &&
           run->pieces_count < READ_PIECES_MAX) {
        struct read_piece piece = {.offset = offset};
        int64_t end;

        if (!read_pin(run, MIN(bytes, most - total), &piece)) {
            read_unpin(&piece);
            break;
        }
        *ARRAY_PUSH_LEAN(&run->arena, run->pieces, run->pieces_count) = piece;
        total += piece.range.bytes;
        end = MAX(piece.range.end_offset, offset + 1);
        offset = render_queue_next(&run->queue, end);
        bytes = offset - end <= (end - piece.offset) / 4 ? 2 * total
                                                         : READ_SPARE_BYTES;
    }
}

/* Hands the pieces to a view thread. False: there are none. */
static bool read_submit_pieces(struct read_run *run)
{
    if (run->pieces_count == 0) {
        read_release(run);
        return false;
    }
    /* The image is read after the log, so it has the schema of every record. */
    run->image = image_ref(controller_image(run->read->options->controller));
    run->render.reader.decoder.registry = run->image->registry;
    run->queue.arena = &run->arena;
    run->work = (struct work){
        .run = read_run, .done = read_done, .key = (uint64_t)(uintptr_t)run};
    view_work_submit(loop_current(), &run->work);
    return true;
}

static void read_pin_pieces_done(struct log_job *job)
{
    struct read_run *run = container_of(job, struct read_run, job);

    if (!read_submit_pieces(run)) {
        read_finish(run);
        run->read->done(run->read);
    }
}

/* False: the read has ended without another thread. */
static bool read_submit(struct read_run *run, const struct queue_source *source,
                        const struct attachment *router)
{
    struct queue_read *read = run->read;
    struct plugin_manager *manager = route_plugins(read->options->route);
    struct render_view *render = &run->render;

    *render = (struct render_view){
        .view = read->kind == QUEUE_READ_DEAD ? source->topic : source->named,
        .queue = &run->queue,
        .reader = read->reader,
        .partition = run->place.partition,
        .waits_for_plugins = true,
        .takes_zstd = true,
        .max_bytes = MIN(read->max_bytes, 8U * READ_BYTES),
        .now_ms = env_now_ms(loop_env(loop_current())),
        .arena = &run->arena};
    topic_ref((struct topic *)(uintptr_t)render->view);
    if (router != NULL) {
        run->queue.router = plugin_manager_find_router(manager, router);
    }
    if (!render_view_prepare(render,
                             controller_image(read->options->controller),
                             manager, source->topic) ||
        (router != NULL && run->queue.router == NULL)) {
        read->waits_for = "its plugins to load, or free memory";
        read_release(run);
        return false;
    }
    return !read_step(run, read_pin_pieces, read_pin_pieces_done) ||
           read_submit_pieces(run);
}

static void read_plain_done(struct log_job *job)
{
    struct read_run *run = container_of(job, struct read_run, job);
    struct queue_source source;

    if (run->is_answered ||
        queue_source_find(run->read->options, &run->place, &source) ||
        !read_submit(run, &source, NULL)) {
        read_finish(run);
        run->read->done(run->read);
    }
}

static struct read_run *read_begin(struct queue_read *read,
                                   const struct queue_source *source)
{
    static const enum render_form forms[] = {
        [QUEUE_READ_NEW] = RENDER_VERDICTS,
        [QUEUE_READ_ROUTES] = RENDER_VERDICTS,
        [QUEUE_READ_RECORDS] = RENDER_BATCHES,
        [QUEUE_READ_DEAD] = RENDER_UNMASKED};
    struct read_run *run = ARENA_NEW(read->arena, struct read_run);

    run->read = read;
    run->replica = source->replica;
    run->job.log = replica_log(source->replica);
    run->arena.budget = route_budget(read->options->route);
    run->cleanup.run = read_free;
    arena_on_reset(read->arena, &run->cleanup);
    run->place = *read->place;
    if (run->place.leader_epoch == -1) {
        run->place.leader_epoch = replica_leader_epoch(source->replica);
    }
    run->masks = queue_source_masks(source);
    run->is_stable = queue_source_is_stable(source, read->settings);
    run->queue = (struct render_queue){.wanted = read->wanted,
                                       .form = forms[read->kind],
                                       .group = read->place->group_id,
                                       .arena = read->arena,
                                       .found = read->found};
    run->queue.may_have_failed =
        read->kind == QUEUE_READ_ROUTES && !read->settings->has_dead_letters;
    if (read->kind == QUEUE_READ_NEW) {
        int64_t least =
            topic_is_view(source->named) ? READ_VIEW_OFFSETS_MIN : 1;
        int64_t end =
            MIN(queue_source_end(source, read->settings),
                barrier_limit(source->topic->barrier, read->place->partition));
        int64_t count = MIN(MAX(read->max_records, least), end - read->from);

        run->fresh.first = read->from;
        run->fresh.last = read->from + count - 1;
        run->queue.wanted = (struct queue_ranges){&run->fresh, count > 0};
    }
    return run;
}

bool queue_read_start(struct queue_read *read)
{
    bool is_new = read->kind == QUEUE_READ_NEW;
    const struct attachment *router = is_new || read->kind == QUEUE_READ_ROUTES
                                          ? read->settings->router
                                          : NULL;
    struct queue_source source;
    struct read_run *run;
    bool is_plain;

    read->found = (struct routed_list){.end = read->from, .leader_epoch = -1};
    if (!is_new && read->wanted.count > 0) {
        read->found.end = read->wanted.items[0].first;
    }
    read->range = (struct log_range){.fd = -1};
    read->waits_for = read->rendered = NULL;
    read->store_offset = -1;
    read->err = queue_source_find(read->options, read->place, &source);
    if (read->err) {
        return true;
    }
    if (is_new && !read->settings->awaits_apply &&
        controller_image(read->options->controller)->feature_level >=
            QUEUE_DEFAULTS_LEVEL &&
        !queue_order_holds(router, source.topic->partitioner,
                           source.topic->partitions_count)) {
        read->waits_for = queue_placement_wait;
        return true;
    }
    run = read_begin(read, &source);
    is_plain = run->masks == 0 && router == NULL &&
               (is_new || read->kind == QUEUE_READ_RECORDS);
    if (is_plain && run->queue.wanted.count > 0) {
        run->plain_bytes = read_guess_bytes(run, run->job.log);
        if (!read_step(run, read_plain, read_plain_done)) {
            return false;
        }
    }
    if (run->queue.wanted.count == 0 || run->is_answered ||
        !read_submit(run, &source, router)) {
        read_finish(run);
        return true;
    }
    return false;
}
