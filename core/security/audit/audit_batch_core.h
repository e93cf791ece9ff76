/* audit_batch_core.h - the events that wait for the disk.
 *
 * Equal events of one minute share a row. Each kind of event has its own limit
 * of memory. Beyond it, new events lose their details and share one row, so a
 * flood is still counted. Zero is a valid empty batch. Pure. */
#ifndef AUDIT_AUDIT_BATCH_CORE_H
#define AUDIT_AUDIT_BATCH_CORE_H

#include "security/audit/audit_event.h"
#include "base/arena.h"
#include "base/map.h"

enum {
    AUDIT_TEXT_BYTES_MAX = 1024,         /* longer texts are cut */
    AUDIT_REASON_BYTES_MAX = 4096,       /* it may be a query */
    AUDIT_BATCH_BYTES = 1 << 20,         /* of each kind */
    AUDIT_BATCH_CHANGE_BYTES = 24 << 20, /* one apply may make 40,000 changes */
};

/* Events of one pool share a limit. Each kind is a pool. Changes of security
 * have one more, because any consumer can make changes by resetting offsets. */
enum { AUDIT_POOL_SECURITY = AUDIT_KINDS, AUDIT_POOLS };

struct audit_row {
    struct audit_event event;
    struct str key; /* equal for equal events of one minute */
    struct audit_row *next;
};

struct audit_batch {
    struct audit_row *first; /* in the order of their first events */
    struct audit_row *last;  /* private from here on */
    struct map rows;
    size_t bytes[AUDIT_POOLS];
    struct arena arena;
};

int audit_pool_of(const struct audit_event *event);

/* Copies the event, or counts it in the row of an equal one. */
void audit_batch_add(struct audit_batch *batch, const struct audit_event *event,
                     int64_t now_ms);
/* Leaves a valid empty batch. */
void audit_batch_clear(struct audit_batch *batch);
/* The size that the limits count for a row. It is no less than the row
 * takes in memory, in the file or as JSON. */
size_t audit_row_bytes(const struct audit_row *row);

#endif
