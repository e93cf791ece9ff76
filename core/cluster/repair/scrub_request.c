/* scrub_request.c - see scrub_request.h. */
#include "cluster/repair/scrub_request.h"

#include "base/array.h"
#include "base/mem.h"
#include "cluster/repair/scrub_private.h"

enum {
    REQUEST_WORK_MS = 500,
    REQUEST_KEPT_MS = 60000,
    REQUEST_SUMS_BYTES = 4 * SCRUB_SLICE_BYTES, /* of a slice */
};

struct scrub_request {
    struct scrub *scrub;
    struct list node;
    int64_t ticket;
    struct arena arena;
    struct scrub_range *ranges;
    size_t count;
    size_t at;
    int64_t bytes_left;
    int64_t until_ms;
    struct scrub_slice slice;
    struct compare_batch *batches; /* of the slice: the disk thread's */
    size_t batches_count;
    size_t batches_capacity;
    struct scrub_result *results;
    struct scrub_result **results_end;
    bool has_ended;
    struct env_timer timer;
    void (*wake)(void *arg, bool has_ended); /* NULL: nobody waits */
    void *wake_arg;
};

static void request_push(struct scrub_request *r, struct compare_batch batch)
{
    *ARRAY_PUSH(NULL, r->batches, r->batches_count, r->batches_capacity) =
        batch;
}

/* On a disk thread. */
static void request_visit(struct verify *verify,
                          const struct batch_header *header,
                          const uint8_t *bytes)
{
    struct scrub_request *r =
        container_of(verify, struct scrub_request, slice.verify);
    const struct scrub_range *range = &r->ranges[r->at];
    struct compare_batch batch = compare_describe(header, bytes);
    struct compare_batch *sum;
    int64_t bucket;

    if (range->detail != SCRUB_SUMS) {
        request_push(r, batch);
        return;
    }
    if (batch.to <= range->sum_from || batch.to > range->sum_to) {
        return;
    }
    bucket = (batch.to - 1 - range->sum_from) / range->sum_width;
    if (r->batches_count == 0 ||
        r->batches[r->batches_count - 1].from != bucket) {
        request_push(r, (struct compare_batch){.from = bucket});
    }
    sum = &r->batches[r->batches_count - 1];
    sum->hash = compare_add(sum->hash, batch.hash);
}

static void request_add_result(struct scrub_request *r)
{
    const struct verify *verify = &r->slice.verify;
    struct scrub_result *result = ARENA_NEW(&r->arena, struct scrub_result);

    *result = (struct scrub_result){.index = r->at,
                                    .range = &r->ranges[r->at],
                                    .is_compacted = verify->is_compacted,
                                    .is_of_files = verify->checks_files,
                                    .begin = verify->begin,
                                    .damaged = verify->damaged,
                                    .next = verify->next,
                                    .read_bytes = (int64_t)verify->read_bytes,
                                    .err = verify->err};
    if (verify->lacks_count > 0) {
        struct damage_list *lacks = ARENA_NEW(&r->arena, struct damage_list);

        lacks->arena = &r->arena;
        for (uint32_t i = 0; i < verify->lacks_count; i++) {
            (void)damage_add(lacks, &verify->lacks[i]);
        }
        result->lacks = lacks;
    }
    if (verify->err || verify->rebuilt > 0) {
        result->text = arena_str(&r->arena, str_of(verify->why.text));
    }
    if (!verify->err && verify->next > verify->from && r->batches_count > 0) {
        result->count = r->batches_count;
        result->batches =
            arena_array(&r->arena, result->count, sizeof(*r->batches));
        memcpy(result->batches, r->batches,
               result->count * sizeof(*r->batches));
    }
    *r->results_end = result;
    r->results_end = &result->later;
}

static void request_step(struct scrub_request *r);

/* A busy range is left to the next request. */
static void request_sliced(struct scrub_slice *slice)
{
    struct scrub_request *r = container_of(slice, struct scrub_request, slice);
    const struct verify *verify = &slice->verify;
    struct scrub_range *range = &r->ranges[r->at];

    r->bytes_left -=
        (int64_t)MAX(verify->read_bytes, (uint64_t)SCRUB_SLICE_COST_MIN);
    if (verify->err != ERR_BUSY) {
        request_add_result(r);
    }
    range->checks_files = false;
    if (!verify->checks_files) {
        range->from = verify->next;
    }
    if (verify->err || range->from >= range->to ||
        range->detail != SCRUB_SUMS) {
        r->at++;
    }
    request_step(r);
}

static void request_step(struct scrub_request *r)
{
    struct env *env = r->scrub->env;
    const struct scrub_range *range = &r->ranges[r->at];

    if (r->at == r->count || r->bytes_left <= 0 || r->scrub->is_closing ||
        env_now_ms(env) >= r->until_ms) {
        r->has_ended = true;
        env_timer_set(env, &r->timer, r->wake != NULL ? 0 : REQUEST_KEPT_MS);
        return;
    }
    r->batches_count = 0;
    r->slice = (struct scrub_slice){
        .verify = {.checks_files = range->checks_files,
                   .topic_id = range->topic_id,
                   .from = range->from,
                   .to = range->to,
                   .max_bytes =
                       (uint32_t)MIN(r->bytes_left, range->detail == SCRUB_SUMS
                                                        ? REQUEST_SUMS_BYTES
                                                        : SCRUB_SLICE_BYTES),
                   .flushes = true,
                   .loads_batches = range->detail == SCRUB_RECORDS,
                   .visit = request_visit},
        .partition = range->partition,
        .done = request_sliced};
    scrub_submit(r->scrub, &r->slice);
}

static void request_fire(struct env_timer *timer)
{
    struct scrub_request *r = container_of(timer, struct scrub_request, timer);
    void (*wake)(void *arg, bool has_ended) = r->wake;

    if (wake == NULL) {
        scrub_request_free(r);
        return;
    }
    if (!r->has_ended) {
        r->wake = NULL;
    }
    wake(r->wake_arg, r->has_ended);
}

struct scrub_request *scrub_request_start(struct scrub *scrub,
                                          const struct scrub_range *ranges,
                                          size_t count, int64_t max_bytes)
{
    struct scrub_request *r = MEM_NEW(struct scrub_request);

    r->scrub = scrub;
    r->ticket = env_wall_ms(scrub->env) * 1000 + scrub->tickets++ % 1000;
    r->ranges = arena_array(&r->arena, count + 1, sizeof(*ranges));
    memcpy(r->ranges, ranges, count * sizeof(*ranges));
    r->count = count;
    r->bytes_left = max_bytes;
    r->until_ms = env_now_ms(scrub->env) + REQUEST_WORK_MS;
    r->results_end = &r->results;
    r->timer.fire = request_fire;
    list_push(&scrub->requests, &r->node);
    request_step(r);
    return r;
}

int64_t scrub_request_ticket(const struct scrub_request *request)
{
    return request->ticket;
}

struct scrub_request *scrub_request_find(struct scrub *scrub, int64_t ticket)
{
    list_each(node, &scrub->requests)
    {
        struct scrub_request *r =
            container_of(node, struct scrub_request, node);

        if (r->ticket == ticket && r->wake == NULL) {
            return r;
        }
    }
    return NULL;
}

void scrub_request_wait(struct scrub_request *request, int64_t timeout_ms,
                        void (*wake)(void *arg, bool has_ended), void *arg)
{
    request->wake = wake;
    request->wake_arg = arg;
    env_timer_set(request->scrub->env, &request->timer,
                  request->has_ended ? 0 : timeout_ms);
}

const struct scrub_result *
scrub_request_results(const struct scrub_request *request)
{
    return request->results;
}

void scrub_request_free(struct scrub_request *request)
{
    env_timer_stop(request->scrub->env, &request->timer);
    list_remove(&request->node);
    arena_reset(&request->arena);
    mem_free(request->batches);
    mem_free(request);
}

void scrub_request_free_all(struct scrub *scrub)
{
    list_each_safe(node, &scrub->requests)
    {
        scrub_request_free(container_of(node, struct scrub_request, node));
    }
}
