/* render_view.c - see render_view.h. */
#include "plugin/render/render_view.h"

#include "plugin/render/topic_decoder.h"
#include "storage/log/log_txn.h"
#include "storage/producer/aborted_set_core.h"
#include "base/trace.h"
#include "plugin/render/render.h"
#include "plugin/render/render_batch.h"
#include "plugin/render/render_chain.h"
#include "plugin/render/render_filter.h"
#include "io/loop/view_work.h"
#include "plugin/lua/watchdog.h"
#include "plugin/view/view_read.h"

enum {
    VIEW_CPU_NS = 4000000, /* then other readers get the thread */
    /* Reading the clock takes longer than scanning a small plain batch. */
    VIEW_CLOCK_BYTES = 32 << 10,
    VIEW_READ_BYTES = 64 << 10,
    VIEW_LENT_BYTES = 4096, /* a small batch needs no allocation */
};

struct view_run {
    struct render_view *render;
    struct view_counts *counts; /* NULL for a topic */
    struct plugin_context source_context;
    struct plugin_context own_context;
    struct render_chain source;
    struct render_chain own;
    struct render_filter filter;
    char *stored;    /* has room for the range ... */
    uint32_t filled; /* ... and so many of its bytes */
    uint32_t next;   /* where the next batch begins in it */
    bool
        is_unchanged; /* so far the reader gets all of it, and `out` is empty */
    struct writer out;
    int64_t scanned_count;
    int64_t until_ns;
    size_t unclocked_bytes;
};

enum err render_view_pin(struct log *log, int64_t offset, uint32_t max_bytes,
                         struct log_range *out, struct aborted_list *aborted)
{
    enum err err =
        aborted != NULL
            ? log_read_stable(log, offset, max_bytes, true, out, aborted)
            : log_read(log, offset, max_bytes, true, out);

    if (aborted != NULL && aborted->count > 0) {
        aborted_set_sort(aborted);
    }
    return err;
}

/* Finds the plugins that change the topic's records for readers, as a reference
 * or NULL. False: they are being loaded. */
static bool view_find_plugins(const struct plugin_manager *manager,
                              const struct topic *topic,
                              struct plugin_set **out)
{
    if (!plugin_manager_changes_reads(manager, topic)) {
        return true;
    }
    *out = plugin_manager_find(manager, topic->id);
    return *out != NULL && plugin_set_fits(*out, topic);
}

bool render_view_prepare(struct render_view *render, const struct image *image,
                         const struct plugin_manager *manager,
                         const struct topic *source)
{
    struct decoder *decoder = &render->reader.decoder;

    render->errors = plugin_manager_options(manager)->errors;
    *decoder = topic_decoder_of((struct topic_catalog){.image = image},
                                source->name, decoder->registry);
    if (!str_is_null(decoder->topic)) { /* the view outlives the image */
        decoder->topic = topic_is_view(render->view) ? render->view->view_of
                                                     : render->view->name;
    }
    return render_has_memory(render->arena->budget) &&
           (render->view == source ||
            (view_read_topic(render->view) != NULL &&
             view_find_plugins(manager, render->view, &render->plugins))) &&
           view_find_plugins(manager, source, &render->source_plugins);
}

void render_view_release(const struct render_view *render)
{
    plugin_set_unref(render->plugins);
    plugin_set_unref(render->source_plugins);
}

bool render_view_leaves_out(const struct batch_header *header,
                            const struct aborted_list *aborted)
{
    return (header->attributes & BATCH_CONTROL) != 0 ||
           header->record_count == 0 ||
           (aborted->count > 0 &&
            aborted_set_find(aborted, header->producer_id,
                             header->base_offset) != NULL);
}

static struct chain_input view_chain_input(struct render_chain *chain)
{
    return (struct chain_input){.members = chain->members,
                                .context = chain->context,
                                .partition = chain->partition};
}

static void view_begin(struct view_run *run)
{
    static const struct topic_view all = {.has_tombstones = true};
    const struct render_view *render = run->render;
    const struct plugin_context *reader = &render->reader;
    bool is_view = topic_is_view(render->view);

    run->counts = is_view ? view_read_counts(render->view) : NULL;
    run->source_context = run->own_context = *reader;
    run->source_context.topic =
        is_view ? render->view->view_of : render->view->name;
    run->own_context.topic = render->view->name;
    run->source = run->own =
        (struct render_chain){.partition = render->partition,
                              .now_ms = render->now_ms,
                              .thread = view_work_thread()};
    run->source.plugins = render->source_plugins;
    run->source.context = &run->source_context;
    run->source.runs_shadows = !is_view;
    run->own.plugins = render->plugins;
    run->own.context = &run->own_context;
    run->own.runs_shadows = run->own.may_hide = true;
    run->filter = (struct render_filter){
        .view = is_view ? view_read_topic(render->view) : &all,
        .keeps_failures = !is_view,
        .decoder = reader->decoder,
        .reader = condition_reader_of(reader->principal, reader->roles,
                                      reader->roles_count),
        .source = view_chain_input(&run->source),
        .own = view_chain_input(&run->own),
        .first_offset = render->first_offset,
        .last_try_offset = render->is_last_try ? render->first_offset : -1,
        .takes_zstd = render->takes_zstd};
    run->filter.source.may_stop = render->queue == NULL;
    run->filter.source.needs_values = render->needs_values;
    if (render->queue != NULL) {
        run->filter.wanted = render->queue->wanted;
        run->filter.form = render->queue->form;
        run->source.only_decodes = run->filter.form == RENDER_UNMASKED;
        run->filter.keeps_failures = run->source.only_decodes;
    }
    run->until_ns = watchdog_cpu_ns() + VIEW_CPU_NS;
}

/* As for a plugin, one row a second counts the failures since the last row. */
static void view_note_failures(struct view_run *run,
                               const struct render_filtered *filtered)
{
    const struct render_view *render = run->render;
    int64_t second = render->now_ms / 1000 + 1;
    uint64_t count;

    atomic_fetch_add(&run->counts->unnoted, (uint64_t)filtered->failures);
    if (atomic_exchange(&run->counts->noted_second, second) >= second) {
        return;
    }
    count = atomic_exchange(&run->counts->unnoted, 0);
    trace(TRACE_WARN, "%s: select failed at offset %lld of partition %d: %s",
          render->view->name.ptr, (long long)filtered->failed_offset,
          (int)render->partition, filtered->failure.ptr);
    plugin_errors_note(render->errors,
                       &(struct plugin_error){
                           .topic = render->view->name,
                           .partition = render->partition,
                           .record = filtered->failed_record,
                           .key = filtered->failed_key,
                           .offset = filtered->failed_offset,
                           .plugin = STR_LIT("select"),
                           .client_id = render->reader.client_id,
                           .principal = render->reader.principal,
                           .message = filtered->failure,
                           .count = (int32_t)MIN(count, (uint64_t)INT32_MAX)});
}

/* Shows all records of a topic's batch. */
static enum err view_show_all(const struct view_run *run, struct str stored,
                              const struct batch_header *header,
                              struct arena *arena, struct render_filtered *out)
{
    struct chain_input input = run->filter.source;
    struct str batch;
    int64_t end;
    enum err err;

    input.header = header;
    input.may_cut = true;
    input.first_offset = run->render->first_offset;
    err = render_batch(stored, &input, arena, &batch);
    if (err == ERR_POLICY_VIOLATION) {
        *out = (struct render_filtered){.halt = CHAIN_HALT_FAILED};
        return ERR_NONE;
    }
    if (err) {
        return err;
    }
    end = render_batch_end_offset(batch);
    *out = (struct render_filtered){
        .batch = batch,
        .halt = end > batch_last_offset(header) ? CHAIN_HALT_NONE
                                                : CHAIN_HALT_OVERRUN,
        .end_offset = end,
        .shown_end = end,
        .shown_count = (int32_t)MIN((int64_t)header->record_count,
                                    end - input.first_offset)};
    return ERR_NONE;
}

static enum err view_filter(struct view_run *run, struct str stored,
                            const struct batch_header *header,
                            struct arena *arena, struct render_filtered *out)
{
    const struct render_view *render = run->render;
    struct batch_header masked = *header;
    enum err err;

    if (render_view_leaves_out(header, &render->aborted) ||
        (render->queue != NULL &&
         (batch_last_offset(header) < render->first_offset ||
          render_queue_count(render->queue, header) == 0))) {
        *out = (struct render_filtered){.end_offset =
                                            batch_last_offset(header) + 1};
        return ERR_NONE;
    }
    err = render_chain_mask(&run->source, &stored, &masked, arena);
    if (err) {
        *out = (struct render_filtered){.halt = CHAIN_HALT_ABSENT};
        return err == ERR_POLICY_VIOLATION ? ERR_NONE : err;
    }
    header = &masked;
    render_chain_enter(&run->source, header);
    render_chain_enter(&run->own, header);
    run->filter.source.members_count = run->source.count;
    run->filter.own.members_count = run->own.count;
    if (render->waits_for_plugins &&
        (!str_is_null(run->source.absent) || !str_is_null(run->own.absent))) {
        *out = (struct render_filtered){.halt = CHAIN_HALT_ABSENT};
    } else if (render->waits_for_plugins) {
        err = render_filter(&run->filter, stored, header, arena, out);
    } else {
        err = view_show_all(run, stored, header, arena, out);
    }
    render_chain_leave(&run->source);
    render_chain_leave(&run->own);
    return err;
}

/* batch: null for one that is left out. */
static void view_append(struct view_run *run, struct str batch)
{
    struct render_view *render = run->render;

    if (run->is_unchanged && batch.ptr != run->stored + render->bytes) {
        run->is_unchanged = false;
        writer_raw(&run->out, run->stored, render->bytes);
    }
    if (!run->is_unchanged && batch.len > 0) {
        writer_raw(&run->out, batch.ptr, batch.len);
    }
    render->bytes += (uint32_t)batch.len;
}

/* Adds the result of a batch to the output, if it fits. */
static void view_take(struct view_run *run, const struct batch_header *header,
                      struct render_filtered *filtered)
{
    struct render_view *render = run->render;

    render->scanned_bytes += (size_t)header->bytes;
    render->is_full = filtered->shown_count > 0 &&
                      render->bytes + filtered->batch.len > render->max_bytes &&
                      (render->bytes > 0 || !render->whole_first);
    if (render->is_full) {
        return;
    }
    view_append(run, filtered->batch);
    if (render->queue != NULL &&
        !render_view_leaves_out(header, &render->aborted)) {
        /* Later records were not looked at, and a gap has none. */
        int64_t end = MAX(render_queue_end(render->queue), header->base_offset);

        render_queue_take(render->queue, &run->filter, filtered,
                          render->now_ms);
        render->is_full = filtered->end_offset >= end;
        filtered->end_offset = MIN(filtered->end_offset, end);
    }
    if (filtered->shown_count > 0) {
        render->sent_end = filtered->end_offset;
        render->shown_end = filtered->shown_end;
        render->shown_count += filtered->shown_count;
    }
    if (filtered->end_offset > MAX(render->first_offset, render->scanned_end)) {
        render->scanned_end = filtered->end_offset;
        render->leader_epoch = header->leader_epoch;
    }
    render->halt = filtered->halt;
    if (filtered->halt == CHAIN_HALT_FAILED && filtered->failures > 0) {
        atomic_store(&run->counts->stopped_partition, render->partition);
        atomic_store(&run->counts->stopped_offset, filtered->failed_offset);
        atomic_store(&run->counts->stopped_ms, render->now_ms);
    }
    run->scanned_count += filtered->scanned_count;
    if (filtered->failures > 0) {
        view_note_failures(run, filtered);
    }
}

/* Whether the scan may go on behind this batch. */
static bool view_may_go_on(struct view_run *run,
                           const struct batch_header *header)
{
    const struct render_view *render = run->render;

    if (render->err || render->is_full || render->halt != CHAIN_HALT_NONE) {
        return false;
    }
    run->unclocked_bytes += (size_t)header->bytes;
    if (run->unclocked_bytes < VIEW_CLOCK_BYTES && render->plugins == NULL &&
        render->source_plugins == NULL &&
        (render->queue == NULL || render->queue->router == NULL) &&
        (header->attributes & BATCH_CODEC_MASK) == CODEC_NONE) {
        return true;
    }
    run->unclocked_bytes = 0;
    return render_has_memory(render->arena->budget) &&
           watchdog_cpu_ns() < run->until_ns;
}

/* Reads the range up to `end`, and a little ahead. The scan may end early, and
 * a range may end with most of a large batch, so reading all is wasteful.
 * Errors: ERR_TORN (the range is shorter), ERR_DISK. */
static enum err view_fill(struct view_run *run, uint64_t end)
{
    struct log_range part = *run->render->range;
    uint32_t from = run->filled;

    if (end > part.bytes) {
        return ERR_TORN;
    }
    if (end <= from) {
        return ERR_NONE;
    }
    run->filled = (uint32_t)MIN(
        MAX(end + BATCH_PREFIX_BYTES, (uint64_t)from + VIEW_READ_BYTES),
        (uint64_t)part.bytes);
    part.position += from;
    part.bytes = run->filled - from;
    return log_range_read(&part, run->stored + from, NULL) ? ERR_DISK
                                                           : ERR_NONE;
}

/* Reads the next batch. Errors: those of view_fill() and batch_header_parse().
 */
static enum err view_read_batch(struct view_run *run, struct batch_header *out)
{
    const char *batch = run->stored + run->next;
    enum err err = view_fill(run, (uint64_t)run->next + BATCH_PREFIX_BYTES);

    err = err ? err : view_fill(run, (uint64_t)run->next + batch_bytes(batch));
    return err ? err : batch_header_parse(batch, run->filled - run->next, out);
}

/* Scans the next batch. Returns whether the scan goes on. */
static bool view_next(struct view_run *run)
{
    /* This arena has no budget, which could refuse one batch for ever. The
     * number of view threads bounds its memory. */
    struct arena arena = {0};
    _Alignas(max_align_t) uint8_t lent[VIEW_LENT_BYTES];
    struct render_view *render = run->render;
    struct render_filtered filtered;
    struct batch_header header;
    enum err err = view_read_batch(run, &header);

    if (err) {
        /* A range may end inside a batch, but not inside its first one. */
        if (run->next == 0) {
            render->err = err == ERR_DISK ? err : ERR_DAMAGED;
        }
        return false;
    }
    arena_lend(&arena, lent, sizeof(lent));
    if (view_filter(run, str_sub(run->stored + run->next, (size_t)header.bytes),
                    &header, &arena, &filtered)) {
        render->err = ERR_DAMAGED;
    } else {
        view_take(run, &header, &filtered);
    }
    arena_reset(&arena);
    run->next += (uint32_t)header.bytes;
    return view_may_go_on(run, &header);
}

void render_view_run(struct render_view *render)
{
    struct arena arena = {.budget = render->arena->budget};
    struct view_run run = {.render = render,
                           .stored = arena_raw(&arena, render->range->bytes),
                           .is_unchanged = render->takes_range};
    bool goes_on = true;

    view_begin(&run);
    writer_init(&run.out, &arena, render->range->bytes);
    while (goes_on) {
        goes_on = view_next(&run);
    }
    if (render->bytes > 0 && !run.is_unchanged) {
        render->batches = arena_str(render->arena, writer_output(&run.out)).ptr;
    }
    arena_reset(&arena);
    /* A queue's records have been counted before a member gets them. */
    if (run.counts != NULL &&
        (render->queue == NULL || render->queue->form == RENDER_VERDICTS)) {
        atomic_fetch_add(&run.counts->scanned, (uint64_t)run.scanned_count);
        atomic_fetch_add(&run.counts->shown, (uint64_t)render->shown_count);
    }
}
