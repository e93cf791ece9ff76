/* worker_merge.c - merges the partitions of all sources by their timestamps,
 * and moves the clock.
 *
 * The next record is the oldest of all partitions, so a backlog needs no more
 * state than it did live. The merge waits for a partition whose next records
 * can be fetched. Only a backlog waits for a partition that is stalled by a
 * transaction, an import or a fault: for a moment, or while the state is large.
 * Such a partition still holds the clock, so no result depends on the order. */
#include "tools/pipeline/worker_private.h"

#include "tools/cli/input.h"

#include <time.h>

enum {
    /* The partitions share this, within the next two limits for each. */
    MERGE_SHARED_BYTES = 32 << 20,
    MERGE_SHARE_BYTES_MIN = 16 << 10,
    MERGE_SHARE_BYTES_MAX = 1 << 20,
    MERGE_BATCHES_BYTES = 48 << 20, /* beyond it, batches are taken in parts */
    MERGE_BYTES_MAX = 64 << 20,     /* beyond it, no partition is awaited */
    MERGE_BACKLOG_RECORDS = 1000,   /* a shorter queue is not a backlog */
};

/* Timers distrust a large jump ahead, as retention does. CLOCK_BOOTTIME runs on
 * while a machine sleeps, so waking up is not a jump. */
static int64_t merge_read_wall_ms(struct merge *merge)
{
    int64_t wall_ms = input_now_ms();
    struct timespec up;
    int64_t up_ms;

    (void)clock_gettime(CLOCK_BOOTTIME, &up);
    up_ms = up.tv_sec * INT64_C(1000) + up.tv_nsec / 1000000;
    if (merge->wall.trusted_ms == 0) {
        wall_core_init(&merge->wall, 0, wall_ms, up_ms);
    }
    merge->wall_ms = wall_core_look(&merge->wall, wall_ms, up_ms);
    return merge->wall_ms;
}

/* Whether it has so many bytes. A second record can show that the first has a
 * stray timestamp. */
static bool merge_has(const struct worker_input *input, size_t bytes)
{
    return input->queue.bytes >= bytes && input->queue.count > 1;
}

/* It is filled to its share, but only from half of that, so each fetch brings
 * many records. */
static bool merge_has_room(const struct merge *merge,
                           const struct worker_input *input)
{
    return !merge_has(input, merge->share_bytes / 2) &&
           merge->bytes < MERGE_BYTES_MAX;
}

/* receiver_cb. A batch that is taken in parts is fetched and unpacked again. */
static bool merge_take(void *arg, const struct receiver_record *record)
{
    struct worker_source *source = arg;
    struct merge *merge = &source->worker->merge;
    struct worker_input *input = &source->inputs[record->partition];

    merge->bytes -= input->queue.bytes;
    prefetch_push(&input->queue,
                  &(struct prefetched){*record->record, record->offset,
                                       input->fetched->epoch},
                  record->timestamp_ms);
    merge->bytes += input->queue.bytes;
    /* Only one partition of an answer gets a batch beyond this size. */
    source->receiver->partition_bytes =
        MAX(source->receiver->partition_bytes,
            MIN(record->batch->bytes, 2 * MERGE_SHARE_BYTES_MAX));
    if (merge_has(input, merge->share_bytes) &&
        (record->offset == batch_last_offset(record->batch) ||
         merge->bytes >= MERGE_BATCHES_BYTES)) {
        input->fetched->end = input->fetched->position;
    }
    return merge->bytes < MERGE_BYTES_MAX;
}

/* Of equal times, the earlier source comes first. */
static bool merge_is_earlier(struct heap_node *a, struct heap_node *b)
{
    return a < b;
}

void worker_merge_open(struct worker *worker)
{
    struct merge *merge = &worker->merge;
    struct worker_input *input;

    for (int32_t i = 0; i < worker->sources_count; i++) {
        merge->count += worker->receivers[i].partition_count;
    }
    merge->inputs = input =
        arena_array(&worker->arena, (size_t)merge->count, sizeof(*input));
    merge->clocks = arena_array(&worker->arena, (size_t)merge->count,
                                sizeof(*merge->clocks));
    merge->order.breaks_tie = merge_is_earlier;
    merge->share_bytes = (size_t)MIN(
        MAX(MERGE_SHARED_BYTES / merge->count, MERGE_SHARE_BYTES_MIN),
        MERGE_SHARE_BYTES_MAX);
    for (int32_t i = 0; i < worker->sources_count; i++) {
        struct receiver *receiver = &worker->receivers[i];

        receiver->take = merge_take;
        receiver->arg = &worker->sources[i];
        receiver->partition_bytes = (int32_t)merge->share_bytes;
        worker->sources[i].inputs = input;
        for (int32_t p = 0; p < receiver->partition_count; p++, input++) {
            input->source = i;
            input->fetched = &receiver->partitions[p];
            input->clock = &merge->clocks[input - merge->inputs];
            input->clock->newest_ms = CLOCK_HELD;
        }
    }
}

void worker_merge_close(struct worker *worker)
{
    heap_fini(&worker->merge.order);
    for (int32_t i = 0; i < worker->merge.count; i++) {
        prefetch_fini(&worker->merge.inputs[i].queue);
    }
}

static bool merge_has_unfetched(const struct worker_input *input)
{
    return input->fetched->asked_ms == 0 ||
           input->fetched->position < input->fetched->stable_end;
}

/* Whether a fetch must come before its next record is known and judged. A
 * partition that cannot be read must not stop the others. */
static bool merge_must_fetch(const struct merge *merge,
                             struct worker_input *input)
{
    if (!merge_has_unfetched(input) || input->queue.count > CLOCK_LOOKAHEAD ||
        !merge_has_room(merge, input)) {
        input->awaited_ms = 0;
        return false;
    }
    if (input->awaited_ms == 0 ||
        input->awaited_position != input->fetched->position) {
        input->awaited_ms = client_now_ms();
        input->awaited_position = input->fetched->position;
    }
    return merge->fetched_ms - input->awaited_ms < CLOCK_PATIENCE_MS;
}

/* Gives the partition its place in the merge. While it must fetch, that is the
 * earliest place that its next record can get. */
static void merge_place(struct merge *merge, struct worker_input *input)
{
    struct clock_partition *clock = input->clock;

    input->must_fetch = merge_must_fetch(merge, input);
    clock->has_next = input->queue.count > 0;
    if (input->must_fetch) {
        clock->next_ms = clock->newest_ms;
    } else if (clock->has_next) {
        const struct prefetch *queue = &input->queue;

        /* Ordered timestamps have no stray one, so a look at two is enough. */
        clock_judge_next(clock, prefetch_times(queue),
                         queue->unordered_count > 0
                             ? queue->count
                             : MIN(queue->count, (size_t)2),
                         merge->wall_ms);
    } else {
        heap_remove(&merge->order, &input->place);
        merge->stall_ms = MIN(merge->stall_ms, clock_find_stall(clock, 1));
        return;
    }
    heap_put(&merge->order, &input->place, clock->next_ms);
}

void worker_merge_note_fetch(struct worker *worker)
{
    struct merge *merge = &worker->merge;
    int64_t wall_ms = merge_read_wall_ms(merge);

    merge->fetched_ms = client_now_ms();
    for (struct worker_input *at = merge->inputs;
         at < merge->inputs + merge->count; at++) {
        const struct receiver_partition *part = at->fetched;

        at->clock->is_at_end =
            part->asked_ms != 0 && part->position >= part->high_watermark;
        at->clock->end = part->high_watermark;
        at->clock->asked_ms = wall_ms - (merge->fetched_ms - part->asked_ms);
        worker_writers_hold(worker, at);
        merge_place(merge, at);
    }
}

int64_t worker_next_due_ms(const struct worker *worker)
{
    struct store_entry entry;

    return store_first_due(worker->state.store, &entry) ? entry.due_ms
                                                        : STORE_NEVER;
}

int64_t worker_merge_advance(struct worker *worker)
{
    struct merge *merge = &worker->merge;

    return clock_advance(merge->clocks, merge->count,
                         merge_read_wall_ms(merge));
}

void worker_merge_begin_round(struct worker *worker)
{
    struct merge *merge = &worker->merge;
    const struct heap_node *first = heap_first(&merge->order);

    merge->stall_ms = clock_find_stall(merge->clocks, merge->count);
    merge->is_patient = clock_is_patient(
        &merge->patience, merge->stall_ms,
        first == NULL ? CLOCK_HELD : first->key, merge->wall_ms);
    merge->is_tight =
        worker_next_due_ms(worker) != STORE_NEVER &&
        store_bytes(worker->state.store) > worker_state_room_bytes(worker) / 2;
    if (merge->is_tight && worker->writers.latest.delivered_ms != 0) {
        merge->stall_ms =
            MIN(merge->stall_ms, worker->writers.latest.delivered_ms);
    }
}

/* With all memory in use, the stalled partition cannot be fetched. */
static bool merge_is_stalled(const struct merge *merge,
                             const struct worker_input *input)
{
    int64_t next_ms = input->clock->next_ms;
    bool is_old = next_ms >= 0 && clock_is_old(next_ms, merge->wall_ms);
    bool is_backlog;

    if (next_ms <= merge->stall_ms || merge->bytes >= MERGE_BYTES_MAX) {
        return false;
    }
    is_backlog = merge_has_unfetched(input) ||
                 input->queue.count > MERGE_BACKLOG_RECORDS;
    return merge->is_tight ? is_old || is_backlog
                           : is_old && is_backlog && merge->is_patient;
}

struct worker_input *worker_merge_next(const struct worker *worker)
{
    struct heap_node *first = heap_first(&worker->merge.order);
    struct worker_input *input =
        first == NULL ? NULL : container_of(first, struct worker_input, place);

    return input == NULL || input->must_fetch ||
                   merge_is_stalled(&worker->merge, input)
               ? NULL
               : input;
}

void worker_merge_pass(struct worker *worker, struct worker_input *input)
{
    struct merge *merge = &worker->merge;

    merge->bytes -= input->queue.bytes;
    prefetch_pop(&input->queue);
    merge->bytes += input->queue.bytes;
    merge_place(merge, input);
}

int worker_merge_prepare_fetch(struct worker *worker)
{
    struct merge *merge = &worker->merge;

    for (struct worker_input *at = merge->inputs;
         at < merge->inputs + merge->count; at++) {
        at->fetched->end =
            merge_has_room(merge, at) ? RECEIVER_NO_END : at->fetched->position;
    }
    /* A leader has one fetch at a time, and may soon be asked for more. */
    return merge->bytes > 0 ? CLOCK_WAIT_MS_MIN
                            : clock_wait_ms(worker_next_due_ms(worker),
                                            merge_read_wall_ms(merge));
}

struct checkpoint_mark worker_position_of(const struct worker_input *input)
{
    const struct prefetched *next = prefetch_first(&input->queue);

    return next != NULL ? (struct checkpoint_mark){next->offset, next->epoch}
                        : (struct checkpoint_mark){input->fetched->position,
                                                   input->fetched->epoch};
}
