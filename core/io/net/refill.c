/* refill.c - see refill.h. */
#include "io/net/refill.h"

#include "base/budget.h"
#include "base/mem.h"
#include "io/loop/disk_meter.h"
#include "io/loop/env.h"
#include "io/loop/loop.h"
#include "io/loop/read_work.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* A client that stops reading keeps its refill. So refills are small while
 * memory is short. */
enum { REFILL_BYTES = 256 << 10, REFILL_SMALL_BYTES = 16 << 10 };

struct refill {
    struct work work;
    struct part range; /* with a descriptor of its own, or -1 */
    struct budget *budget;
    void (*wake)(void *arg); /* NULL: it was dropped */
    void *arg;
    bool is_running;
    size_t read_bytes;
    size_t sent_bytes;
    uint8_t bytes[];
};

static void refill_read(struct refill *refill, int fd)
{
    const struct part *range = &refill->range;
    ssize_t got =
        DISK_METER(DISK_CALL_PLAIN, pread(fd, refill->bytes, range->bytes,
                                          (off_t)range->position));

    refill->read_bytes = got < 0 ? 0 : (size_t)got;
}

static void refill_run(struct work *work)
{
    struct refill *refill = container_of(work, struct refill, work);

    if (refill->range.fd >= 0) {
        refill_read(refill, refill->range.fd);
        close(refill->range.fd);
    }
}

static void refill_done(struct work *work)
{
    struct refill *refill = container_of(work, struct refill, work);

    refill->is_running = false;
    if (refill->wake == NULL) {
        mem_free(refill);
    } else {
        refill->wake(refill->arg);
    }
}

struct refill *refill_start(struct part range, struct budget *budget,
                            void (*wake)(void *arg), void *arg)
{
    struct refill *refill;

    range.bytes = MIN(range.bytes, (uint32_t)REFILL_BYTES);
    if (budget != NULL && !budget_take_large(budget, range.bytes)) {
        range.bytes = MIN(range.bytes, (uint32_t)REFILL_SMALL_BYTES);
        budget_charge(budget, range.bytes);
    }
    refill = mem_alloc(sizeof(*refill) + range.bytes);
    *refill = (struct refill){.work = {.run = refill_run, .done = refill_done},
                              .range = range,
                              .budget = budget,
                              .wake = wake,
                              .arg = arg,
                              .is_running = true};
    refill->range.fd = fcntl(range.fd, F_DUPFD_CLOEXEC, 0);
    if (refill->range.fd < 0) { /* a wait is better than a lost connection */
        refill_read(refill, range.fd);
    }
    refill->work.client = budget == NULL ? WORK_URGENT : 0;
    read_work_submit(&refill->work);
    return refill;
}

bool refill_is_running(const struct refill *refill)
{
    return refill != NULL && refill->is_running;
}

struct str refill_bytes(const struct refill *refill)
{
    return str_sub(refill->bytes + refill->sent_bytes,
                   refill->read_bytes - refill->sent_bytes);
}

void refill_advance(struct refill **refill, size_t bytes)
{
    if (*refill != NULL && bytes > 0) {
        (*refill)->sent_bytes += bytes;
        if ((*refill)->sent_bytes >= (*refill)->read_bytes) {
            refill_drop(refill);
        }
    }
}

void refill_drop(struct refill **refill)
{
    struct refill *it = *refill;

    if (it == NULL) {
        return;
    }
    *refill = NULL;
    it->wake = NULL;
    if (it->budget != NULL) {
        budget_give(it->budget, it->range.bytes);
    }
    if (!it->is_running) {
        mem_free(it);
    }
}
