/* worker_merge.c - gives the merge its partitions, records and times. */
#include "tools/pipeline/worker_private.h"

#include "tools/cli/input.h"

#include <time.h>

/* CLOCK_BOOTTIME runs on while a machine sleeps, so waking up is not a jump. */
int64_t worker_read_wall_ms(struct worker *worker)
{
    int64_t wall_ms = input_now_ms();
    struct timespec up;
    int64_t up_ms;

    (void)clock_gettime(CLOCK_BOOTTIME, &up);
    up_ms = up.tv_sec * INT64_C(1000) + up.tv_nsec / 1000000;
    if (worker->wall.trusted_ms == 0) {
        wall_core_init(&worker->wall, 0, wall_ms, up_ms);
    }
    worker->merger.wall_ms = wall_core_look(&worker->wall, wall_ms, up_ms);
    return worker->merger.wall_ms;
}

/* receiver_cb */
static bool worker_merge_take(void *arg, const struct receiver_record *record)
{
    struct worker_source *source = arg;

    /* Only one partition of an answer gets a batch beyond this size. */
    source->receiver->partition_bytes =
        MAX(source->receiver->partition_bytes,
            MIN(record->batch->bytes, 2 * MERGER_SHARE_BYTES_MAX));
    return merger_push(&source->worker->merger,
                       &source->inputs[record->partition], record);
}

void worker_merge_open(struct worker *worker)
{
    struct merger *merger = &worker->merger;
    struct merger_input *input;

    for (int32_t i = 0; i < worker->sources_count; i++) {
        merger->count += worker->receivers[i].partition_count;
    }
    merger->inputs = input =
        arena_array(&worker->arena, (size_t)merger->count, sizeof(*input));
    merger->clocks = arena_array(&worker->arena, (size_t)merger->count,
                                 sizeof(*merger->clocks));
    merger_init(merger);
    for (int32_t i = 0; i < worker->sources_count; i++) {
        struct receiver *receiver = &worker->receivers[i];

        receiver->take = worker_merge_take;
        receiver->arg = &worker->sources[i];
        receiver->partition_bytes = (int32_t)merger->share_bytes;
        worker->sources[i].inputs = input;
        for (int32_t p = 0; p < receiver->partition_count; p++, input++) {
            input->source = i;
            input->fetched = &receiver->partitions[p];
        }
    }
}

int64_t worker_next_due_ms(const struct worker *worker)
{
    struct store_entry entry;

    return store_first_due(worker->state.store, &entry)
               ? processor_due_ms(worker->processor, entry.due_ms)
               : STORE_NEVER;
}

int worker_merge_prepare_fetch(struct worker *worker)
{
    merger_prepare_fetch(&worker->merger);
    /* A leader has one fetch at a time, and may soon be asked for more. */
    return worker->merger.bytes > 0
               ? CLOCK_WAIT_MS_MIN
               : clock_wait_ms(worker_next_due_ms(worker),
                               worker_read_wall_ms(worker));
}

void worker_merge_note_fetch(struct worker *worker, int64_t begun_ms)
{
    int64_t now_ms = client_now_ms();

    worker_read_wall_ms(worker);
    merger_note_fetch(&worker->merger, now_ms, now_ms - begun_ms);
}

int64_t worker_merge_advance(struct worker *worker)
{
    return clock_advance(worker->merger.clocks, worker->merger.count,
                         worker_read_wall_ms(worker));
}

bool worker_is_tight(const struct worker *worker)
{
    return worker_next_due_ms(worker) != STORE_NEVER &&
           store_bytes(worker->state.store) >
               worker_state_room_bytes(worker) / 2;
}

struct checkpoint_mark worker_position_of(const struct merger_input *input)
{
    const struct prefetched *next = prefetch_first(&input->queue);

    return next != NULL ? (struct checkpoint_mark){next->offset, next->epoch}
                        : (struct checkpoint_mark){input->fetched->position,
                                                   input->fetched->epoch};
}
