/* wals.c - opens each loop's side of the log, and closes it on that loop. */
#include "storage/wal/wals.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/call.h"

/* More loops fill a file faster, so it may be larger. */
enum { WALS_FILE_SCALE_MAX = 3 };

struct wals_loop {
    struct wals *wals;
    struct wal *wal;
    struct call close;
};

struct wals {
    struct loops *loops;
    _Atomic bool is_allowed;
    unsigned closed_count;
    void (*closed)(void *arg);
    void *closed_arg;
    struct wals_loop each[];
};

struct wals *wals_open(struct loops *loops, const struct wal_options *options)
{
    unsigned count = loops_count(loops);
    struct wals *wals =
        mem_zalloc(sizeof(*wals) + count * sizeof(wals->each[0]));
    struct wal_options own = *options;

    wals->loops = loops;
    own.limits.checkpoint_bytes *= MIN(count, (unsigned)WALS_FILE_SCALE_MAX);
    must(2 * own.limits.checkpoint_bytes + own.limits.queue_bytes_max <
         WAL_FILE_BYTES_MAX);
    own.is_allowed = &wals->is_allowed;
    for (unsigned i = 0; i < count; i++) {
        own.env = loop_env(loops_at(loops, i));
        wals->each[i] = (struct wals_loop){.wals = wals, .wal = wal_open(&own)};
        own.sibling = wals->each[0].wal;
    }
    return wals;
}

void wals_allow(struct wals *wals)
{
    if (!atomic_load(&wals->is_allowed)) {
        atomic_store(&wals->is_allowed, true);
    }
}

struct wal *wals_here(struct wals *wals)
{
    return wals->each[loop_index(loop_current())].wal;
}

void wals_count(const struct wals *wals, struct wal_counts *out)
{
    for (unsigned i = 0; i < loops_count(wals->loops); i++) {
        const struct wal_counts *counts = wal_counts(wals->each[i].wal);

        counter_add(&out->syncs, counter_get(&counts->syncs));
        counter_add(&out->appends, counter_get(&counts->appends));
        counter_add(&out->bytes, counter_get(&counts->bytes));
        counter_add(&out->checkpoints, counter_get(&counts->checkpoints));
    }
}

static void wals_return(void *arg)
{
    call_return(arg);
}

static void wals_close_here(struct call *call)
{
    wal_close(container_of(call, struct wals_loop, close)->wal, wals_return,
              call);
}

static void wals_closed(struct call *call)
{
    struct wals *wals = container_of(call, struct wals_loop, close)->wals;
    void (*closed)(void *arg) = wals->closed;
    void *arg = wals->closed_arg;

    if (++wals->closed_count == loops_count(wals->loops)) {
        mem_free(wals);
        closed(arg);
    }
}

void wals_close(struct wals *wals, void (*done)(void *arg), void *arg)
{
    wals->closed = done;
    wals->closed_arg = arg;
    for (unsigned i = 0; i < loops_count(wals->loops); i++) {
        struct call *close = &wals->each[i].close;

        close->run = wals_close_here;
        close->done = wals_closed;
        call_start(close, loops_at(wals->loops, i));
    }
}
