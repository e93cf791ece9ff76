/* view.h - what a log shows to readers on other loops.
 *
 * The list of segments is immutable; the owner publishes another one and
 * retires the old. A reader on a loop borrows the list for its turn; another
 * thread takes a reference. The visible end is a triple (offset, segment,
 * position) that is read whole or again: a sequence lock of atomics.
 *
 * Threads: view_init/fini/publish/set: the owner; the rest: any. */
#ifndef LOG_VIEW_H
#define LOG_VIEW_H

#include "storage/log/retire.h"
#include "storage/log/segment.h"

struct view_list {
    _Atomic int refs;
    struct retired retired; /* private */
    uint32_t count;
    struct segment *segments[]; /* one reference each; ascending base */
};

/* An end: the next offset, and where its batch will begin. */
struct view_mark {
    int64_t offset;
    int64_t base; /* of the segment */
    uint64_t position;
};

/* The position of an end whose batch the owner could not read at once. Readers
 * then look for it themselves: see log_limit(). */
#define VIEW_POSITION_UNKNOWN UINT64_MAX

/* A mark under a sequence lock. */
struct view_cell {
    _Atomic uint32_t sequence; /* odd: it is being written */
    _Atomic int64_t offset;
    _Atomic int64_t base;
    _Atomic uint64_t position;
};

enum { VIEW_HINTS = 4 };

/* An end that readers follow. */
struct view_end {
    struct view_cell now;
    /* Its marks of before: where those who follow the log read next. */
    struct view_cell hints[VIEW_HINTS];
    uint32_t hint; /* owner: the next to be written over */
};

struct view {
    _Atomic(struct view_list *) list;
    _Atomic int64_t start;
    _Atomic int64_t flushed;
    _Atomic int64_t end;
    struct view_end visible;
    struct view_end stable; /* for committed readers; never above visible */
    pthread_mutex_t lock;   /* view_take() against view_publish() */
};

/* Shows nothing. */
void view_init(struct view *view);
/* No reader may be there; the list must have been retired. */
void view_fini(struct view *view);

/* Shows these segments; takes a reference on each. count 0: shows none. */
void view_publish(struct view *view, struct retire *retire,
                  struct segment *const *segments, uint32_t count);
/* After a simulated crash: nobody reads. */
void view_abandon(struct view *view);
void view_end_set(struct view_end *end, struct view_mark mark);
/* A stable end that is not below the mark is set to it too. */
void view_set_visible(struct view *view, struct view_mark mark);

/* On a loop, for this turn: borrows. NULL: closed. */
struct view_list *view_list(struct view *view);
/* Any thread: gives a reference; NULL: closed. */
struct view_list *view_take(struct view *view);
void view_list_unref(struct view_list *list);
struct view_mark view_end_get(struct view_end *end);
struct view_mark view_visible(struct view *view);
/* view_list() and view_take(), with an end whose position is of that
 * list's segment: a repair may replace the segment that holds it. */
struct view_list *view_list_at(struct view *view, struct view_end *end,
                               struct view_mark *mark);
struct view_list *view_take_at(struct view *view, struct view_mark *visible);
/* The same for either end. */
struct view_list *view_take_until(struct view *view, struct view_end *end,
                                  struct view_mark *mark);
static inline int64_t view_end_offset(const struct view_end *end)
{
    return atomic_load_explicit(&end->now.offset, memory_order_acquire);
}
static inline int64_t view_visible_offset(const struct view *view)
{
    return view_end_offset(&view->visible);
}
/* Whether offset was this end lately: then where it is. */
bool view_hint(struct view_end *end, int64_t offset, struct view_mark *out);

/* The place of the last segment whose base is not above offset; 0 when all
 * are. list: not empty. */
uint32_t view_list_floor(const struct view_list *list, int64_t offset);

#endif
