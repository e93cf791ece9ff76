/* scrub.c - runs slices on the loops of their logs, one at a time. */
#include "cluster/repair/scrub_private.h"

#include "base/mem.h"

void scrub_finish(struct scrub_slice *slice)
{
    struct scrub *scrub = slice->scrub;

    scrub->stats.scanned_bytes += slice->verify.read_bytes;
    scrub->stats.rebuilt_files += slice->verify.rebuilt;
    scrub->running = NULL;
    env_timer_set(scrub->env, &scrub->next, 0);
    slice->done(slice);
}

/* ---- a partition ---- */

static void scrub_verified(struct verify *verify)
{
    log_unpin(verify->log);
    call_return(&container_of(verify, struct scrub_slice, verify)->call);
}

static void scrub_call_run(struct call *call)
{
    verify_slice(&container_of(call, struct scrub_slice, call)->verify);
}

static void scrub_call_done(struct call *call)
{
    scrub_finish(container_of(call, struct scrub_slice, call));
}

static void scrub_start_partition(struct scrub_slice *slice,
                                  struct replica *replica)
{
    slice->verify.log = replica_log(replica);
    slice->verify.done = scrub_verified;
    slice->call = (struct call){.run = scrub_call_run, .done = scrub_call_done};
    log_pin(slice->verify.log);
    call_start(&slice->call, replica_loop(replica));
}

/* ---- the queue ---- */

static void scrub_start_next(struct env_timer *timer)
{
    struct scrub *scrub = container_of(timer, struct scrub, next);
    struct scrub_slice *slice;
    struct replica *replica;

    if (scrub->running != NULL || list_is_empty(&scrub->slices)) {
        scrub_close_step(scrub);
        return;
    }
    slice = container_of(list_pop(&scrub->slices), struct scrub_slice, node);
    scrub->running = slice;
    replica = replicas_find(scrub->options.replicas, slice->verify.topic_id,
                            slice->partition);
    if (!scrub->is_closing && uuid_is_zero(slice->verify.topic_id)) {
        scrub_metadata_check(scrub);
    } else if (!scrub->is_closing && replica != NULL) {
        scrub_start_partition(slice, replica);
    } else {
        slice->verify.err =
            why_set(&slice->verify.why, ERR_CLOSED, "the copy is not open");
        scrub_finish(slice);
    }
}

void scrub_submit(struct scrub *scrub, struct scrub_slice *slice)
{
    slice->scrub = scrub;
    list_push(&scrub->slices, &slice->node);
    env_timer_set(scrub->env, &scrub->next, 0);
}

struct scrub *scrub_open(const struct scrub_options *options)
{
    struct scrub *scrub = MEM_NEW(struct scrub);

    scrub->options = *options;
    scrub->env = loop_env(controller_loop(options->controller));
    scrub->next.fire = scrub_start_next;
    list_init(&scrub->slices);
    list_init(&scrub->requests);
    scrub_metadata_open(scrub);
    scrub_unreadable_open(scrub);
    if (options->bytes_per_second > 0) {
        scrub->round = scrub_round_open(scrub);
    }
    return scrub;
}

void scrub_close_step(struct scrub *scrub)
{
    void (*closed)(void *arg) = scrub->closed;
    void *arg = scrub->closed_arg;

    if (!scrub->is_closing || scrub->running != NULL ||
        !list_is_empty(&scrub->slices) || scrub->round != NULL) {
        return;
    }
    env_timer_stop(scrub->env, &scrub->next);
    scrub_request_free_all(scrub);
    map_fini(&scrub->unreadable);
    while (scrub->conflicts != NULL) {
        struct scrub_conflict *conflict = scrub->conflicts;

        scrub->conflicts = conflict->next;
        mem_free(conflict);
    }
    arena_reset(&scrub->metadata.arena);
    mem_free(scrub);
    closed(arg);
}

void scrub_close(struct scrub *scrub, void (*done)(void *arg), void *arg)
{
    scrub->is_closing = true;
    scrub->closed = done;
    scrub->closed_arg = arg;
    env_timer_stop(scrub->env, &scrub->metadata.recheck);
    scrub_unreadable_close(scrub);
    if (scrub->running != NULL) {
        atomic_store(&scrub->running->verify.stops, true);
    }
    if (scrub->round != NULL) {
        scrub_round_close(scrub->round);
    }
    scrub_close_step(scrub);
}

struct scrub_stats scrub_stats(const struct scrub *scrub)
{
    return scrub->stats;
}

/* ---- conflicts ---- */

void scrub_set_conflict(struct scrub *scrub,
                        const struct scrub_conflict *conflict)
{
    struct scrub_conflict **at = &scrub->conflicts;
    struct scrub_conflict *old;

    while (*at != NULL && (!uuid_eq((*at)->topic_id, conflict->topic_id) ||
                           (*at)->partition != conflict->partition)) {
        at = &(*at)->next;
    }
    old = *at;
    *at = old == NULL ? NULL : old->next;
    mem_free(old);
    if (conflict->from < conflict->to) {
        struct scrub_conflict *copy = MEM_NEW(struct scrub_conflict);

        *copy = *conflict;
        copy->next = *at;
        *at = copy;
    }
}

const struct scrub_conflict *scrub_conflicts(const struct scrub *scrub)
{
    return scrub->conflicts;
}

bool scrub_has_conflict(const struct scrub *scrub, struct uuid topic_id,
                        int32_t partition)
{
    const struct scrub_conflict *at = scrub->conflicts;

    while (at != NULL &&
           (at->partition != partition || !uuid_eq(at->topic_id, topic_id))) {
        at = at->next;
    }
    return at != NULL;
}
