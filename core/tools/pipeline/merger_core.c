/* merger_core.c - see merger_core.h. */
#include "tools/pipeline/merger_core.h"

#include "plugin/host/stray_core.h"

enum {
    /* The partitions share this, within a least and a largest share. */
    MERGER_SHARED_BYTES = 32 << 20,
    MERGER_SHARE_BYTES_MIN = 16 << 10,
    MERGER_BATCHES_BYTES = 48 << 20, /* beyond it, batches are taken in parts */
    MERGER_BYTES_MAX = 64 << 20,     /* beyond it, no partition is awaited */
    MERGER_BACKLOG_RECORDS = 1000,   /* a shorter queue is not a backlog */
    /* A stalled partition must move so far in each wait. One that only keeps
     * pace with the wall time would never catch up. */
    MERGER_GAIN_MS = 2 * MERGER_PATIENCE_MS,
};

/* Of equal times, the earlier source comes first. */
static bool merger_is_earlier(struct heap_node *a, struct heap_node *b)
{
    return a < b;
}

void merger_init(struct merger *merger)
{
    merger->order.breaks_tie = merger_is_earlier;
    merger->share_bytes = (size_t)MIN(
        MAX(MERGER_SHARED_BYTES / merger->count, MERGER_SHARE_BYTES_MIN),
        MERGER_SHARE_BYTES_MAX);
    for (int32_t i = 0; i < merger->count; i++) {
        merger->clocks[i].newest_ms = CLOCK_HELD;
    }
}

void merger_fini(struct merger *merger)
{
    heap_fini(&merger->order);
    for (int32_t i = 0; i < merger->count; i++) {
        prefetch_fini(&merger->inputs[i].queue);
    }
}

/* Whether it has so many bytes. A second record can show that the first has a
 * stray timestamp. */
static bool merger_has(const struct merger_input *input, size_t bytes)
{
    return input->queue.bytes >= bytes && input->queue.count > 1;
}

/* It is filled to its share, but only from half of that, so each fetch brings
 * many records. */
static bool merger_has_room(const struct merger *merger,
                            const struct merger_input *input)
{
    return !merger_has(input, merger->share_bytes / 2) &&
           merger->bytes < MERGER_BYTES_MAX;
}

void merger_prepare_fetch(struct merger *merger)
{
    for (struct merger_input *at = merger->inputs;
         at < merger->inputs + merger->count; at++) {
        at->fetched->end = merger_has_room(merger, at) ? RECEIVER_NO_END
                                                       : at->fetched->position;
    }
}

/* A batch that is taken in parts is fetched and unpacked again. */
bool merger_push(struct merger *merger, struct merger_input *input,
                 const struct receiver_record *record)
{
    merger->bytes -= input->queue.bytes;
    prefetch_push(&input->queue,
                  &(struct prefetched){*record->record, record->offset,
                                       input->fetched->epoch},
                  record->timestamp_ms);
    merger->bytes += input->queue.bytes;
    if (merger_has(input, merger->share_bytes) &&
        (record->offset == batch_last_offset(record->batch) ||
         merger->bytes >= MERGER_BATCHES_BYTES)) {
        input->fetched->end = input->fetched->position;
    }
    return merger->bytes < MERGER_BYTES_MAX;
}

static bool merger_has_unfetched(const struct merger_input *input)
{
    return input->fetched->asked_ms == 0 ||
           input->fetched->position < input->fetched->stable_end;
}

/* Whether a fetch can show its next record, or help to judge that. */
static bool merger_lacks_records(const struct merger *merger,
                                 const struct merger_input *input)
{
    return merger_has_unfetched(input) &&
           input->queue.count <= STRAY_LOOKAHEAD &&
           merger_has_room(merger, input);
}

static bool merger_is_unreadable(const struct merger *merger,
                                 const struct merger_input *input)
{
    return input->awaited_ms != 0 &&
           merger->fetched_ms - input->awaited_ms >= MERGER_PATIENCE_MS;
}

/* Gives the partition its place in the merge. While it must fetch, that is the
 * earliest place that its next record can get. A partition that cannot be read
 * must not stop the others. */
static void merger_place(struct merger *merger, struct merger_input *input)
{
    struct clock_partition *clock = &merger->clocks[input - merger->inputs];
    const struct prefetch *queue = &input->queue;

    input->must_fetch = merger_lacks_records(merger, input) &&
                        !merger_is_unreadable(merger, input);
    clock->has_next = queue->count > 0;
    if (input->must_fetch) {
        clock->next_ms = clock->newest_ms;
    } else if (clock->has_next) {
        clock_judge_next(clock, prefetch_times(queue), queue->count,
                         queue->unordered_count == 0, merger->wall_ms);
    } else {
        heap_remove(&merger->order, &input->place);
        merger->stall_ms = MIN(merger->stall_ms, clock_find_stall(clock, 1));
        return;
    }
    heap_put(&merger->order, &input->place, clock->next_ms);
}

static void merger_note_wait(const struct merger *merger,
                             struct merger_input *input)
{
    if (!merger_lacks_records(merger, input)) {
        input->awaited_ms = 0;
    } else if (input->awaited_ms == 0 ||
               input->awaited_position != input->fetched->position) {
        input->awaited_ms = merger->fetched_ms;
        input->awaited_position = input->fetched->position;
    }
}

void merger_note_fetch(struct merger *merger, int64_t now_ms, int64_t waited_ms)
{
    merger->is_held_up = false;
    merger->fetched_ms = now_ms;
    for (int32_t i = 0; i < merger->count; i++) {
        const struct receiver_partition *part = merger->inputs[i].fetched;
        const struct prefetched *next =
            prefetch_first(&merger->inputs[i].queue);
        struct clock_fetch fetch = {
            .sent_ms = part->asked_ms,
            .asked_ms = merger->wall_ms - (now_ms - part->asked_ms),
            .now_ms = now_ms,
            .waited_ms = part->end == RECEIVER_NO_END ? waited_ms : 0,
            .offset = next == NULL ? part->position : next->offset,
            .position = part->position,
            .stable_end = part->stable_end,
            .high_watermark = part->high_watermark,
            .holdup = part->holdup};

        clock_note_fetch(&merger->clocks[i], &merger->writers, &fetch);
        merger->is_held_up |= merger->clocks[i].is_held_up;
        merger_note_wait(merger, &merger->inputs[i]);
        merger_place(merger, &merger->inputs[i]);
    }
}

/* Whether the merge still waits for a stalled partition. A long transaction, or
 * a trickle of old records, must not block the other partitions. */
static bool merger_is_patient(struct merger *merger)
{
    const struct heap_node *first = heap_first(&merger->order);
    int64_t next_ms = first == NULL ? merger->stall_ms : first->key;
    struct merger_patience *patience = &merger->patience;

    if (patience->since_ms == 0 ||
        MIN(merger->stall_ms, next_ms) >= patience->awaited_ms ||
        merger->wall_ms < patience->since_ms) {
        *patience =
            next_ms > merger->stall_ms
                ? (struct merger_patience){MAX(next_ms, merger->stall_ms +
                                                            MERGER_GAIN_MS),
                                           merger->wall_ms}
                : (struct merger_patience){0};
    }
    return patience->since_ms == 0 ||
           merger->wall_ms - patience->since_ms < MERGER_PATIENCE_MS;
}

void merger_begin_round(struct merger *merger, bool is_tight)
{
    int64_t delivered_ms = merger->writers.latest.delivered_ms;

    merger->stall_ms = clock_find_stall(merger->clocks, merger->count);
    merger->is_patient = merger_is_patient(merger);
    merger->is_tight = is_tight;
    if (is_tight && delivered_ms != 0) {
        merger->stall_ms = MIN(merger->stall_ms, delivered_ms);
    }
}

/* With all memory in use, the stalled partition cannot be fetched. A holdup can
 * last for any time, so live records must not fill the state either. */
static bool merger_is_stalled(const struct merger *merger,
                              const struct merger_input *input)
{
    int64_t next_ms = input->place.key;
    bool is_old = next_ms >= 0 && clock_is_old(next_ms, merger->wall_ms);
    bool is_backlog;

    if (next_ms <= merger->stall_ms || merger->bytes >= MERGER_BYTES_MAX) {
        return false;
    }
    is_backlog = merger_has_unfetched(input) ||
                 input->queue.count > MERGER_BACKLOG_RECORDS;
    return merger->is_tight ? is_old || is_backlog || merger->is_held_up
                            : is_old && is_backlog && merger->is_patient;
}

static struct merger_input *merger_first(const struct merger *merger)
{
    struct heap_node *first = heap_first(&merger->order);

    return first == NULL ? NULL
                         : container_of(first, struct merger_input, place);
}

struct merger_input *merger_next(const struct merger *merger)
{
    struct merger_input *input = merger_first(merger);

    return input == NULL || input->must_fetch ||
                   merger_is_stalled(merger, input)
               ? NULL
               : input;
}

void merger_pass(struct merger *merger, struct merger_input *input)
{
    merger->bytes -= input->queue.bytes;
    prefetch_pop(&input->queue);
    merger->bytes += input->queue.bytes;
    merger_place(merger, input);
}

bool merger_is_behind(const struct merger *merger)
{
    const struct merger_input *input = merger_first(merger);

    return input != NULL &&
           input->fetched->position < input->fetched->stable_end &&
           !merger_is_unreadable(merger, input) &&
           !merger_is_stalled(merger, input);
}
