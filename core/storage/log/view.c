/* view.c - a published pointer, a sequence lock, and the fences behind which
 * old lists are freed (retire.h). */
#include "storage/log/view.h"

#include "base/mem.h"
#include "base/must.h"

void view_init(struct view *view)
{
    *view = (struct view){.list = NULL};
    for (int i = 0; i < VIEW_HINTS; i++) {
        atomic_init(&view->visible.hints[i].offset, -1);
        atomic_init(&view->stable.hints[i].offset, -1);
    }
    must(pthread_mutex_init(&view->lock, NULL) == 0);
}

void view_fini(struct view *view)
{
    must(atomic_load(&view->list) == NULL);
    (void)pthread_mutex_destroy(&view->lock);
}

void view_list_unref(struct view_list *list)
{
    if (list == NULL ||
        atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) > 1) {
        return;
    }
    for (uint32_t i = 0; i < list->count; i++) {
        segment_unref(list->segments[i]);
    }
    mem_free(list);
}

static void view_list_release(struct retired *retired)
{
    view_list_unref(container_of(retired, struct view_list, retired));
}

void view_publish(struct view *view, struct retire *retire,
                  struct segment *const *segments, uint32_t count)
{
    struct view_list *list = NULL;
    struct view_list *old = NULL;

    if (count > 0) {
        list = mem_zalloc(sizeof(*list) + count * sizeof(list->segments[0]));
        list->count = count;
        atomic_init(&list->refs, 1);
        for (uint32_t i = 0; i < count; i++) {
            segment_ref(segments[i]);
            list->segments[i] = segments[i];
        }
    }
    must(pthread_mutex_lock(&view->lock) == 0);
    old = atomic_exchange_explicit(&view->list, list, memory_order_acq_rel);
    must(pthread_mutex_unlock(&view->lock) == 0);
    if (old != NULL) {
        retire_put(retire, &old->retired, view_list_release);
    }
}

void view_abandon(struct view *view)
{
    view_list_unref(atomic_exchange(&view->list, NULL));
}

struct view_list *view_list(struct view *view)
{
    return atomic_load_explicit(&view->list, memory_order_acquire);
}

struct view_list *view_take(struct view *view)
{
    struct view_list *list = NULL;

    must(pthread_mutex_lock(&view->lock) == 0);
    list = atomic_load_explicit(&view->list, memory_order_acquire);
    if (list != NULL) {
        (void)atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);
    }
    must(pthread_mutex_unlock(&view->lock) == 0);
    return list;
}

static void view_cell_write(struct view_cell *cell, struct view_mark mark)
{
    uint32_t sequence =
        atomic_load_explicit(&cell->sequence, memory_order_relaxed);

    atomic_store_explicit(&cell->sequence, sequence + 1, memory_order_relaxed);
    atomic_store_explicit(&cell->offset, mark.offset, memory_order_release);
    atomic_store_explicit(&cell->base, mark.base, memory_order_release);
    atomic_store_explicit(&cell->position, mark.position, memory_order_release);
    atomic_store_explicit(&cell->sequence, sequence + 2, memory_order_release);
}

/* False when it was written meanwhile. */
static bool view_cell_read(struct view_cell *cell, struct view_mark *mark)
{
    uint32_t before =
        atomic_load_explicit(&cell->sequence, memory_order_acquire);

    mark->offset = atomic_load_explicit(&cell->offset, memory_order_acquire);
    mark->base = atomic_load_explicit(&cell->base, memory_order_acquire);
    mark->position =
        atomic_load_explicit(&cell->position, memory_order_acquire);
    return (before & 1) == 0 &&
           before ==
               atomic_load_explicit(&cell->sequence, memory_order_relaxed);
}

struct view_mark view_end_get(struct view_end *end)
{
    struct view_mark mark;

    while (!view_cell_read(&end->now, &mark)) {
    }
    return mark;
}

void view_end_set(struct view_end *end, struct view_mark mark)
{
    struct view_mark none = {.offset = -1};
    struct view_mark old = view_end_get(end);

    if (mark.offset > old.offset) {
        view_cell_write(&end->hints[end->hint], old);
        end->hint = (end->hint + 1) % VIEW_HINTS;
    } else {
        for (int i = 0; i < VIEW_HINTS; i++) {
            view_cell_write(&end->hints[i], none);
        }
    }
    view_cell_write(&end->now, mark);
}

void view_set_visible(struct view *view, struct view_mark mark)
{
    if (mark.offset <= view_end_offset(&view->stable)) {
        view_end_set(&view->stable, mark);
    }
    view_end_set(&view->visible, mark);
}

struct view_mark view_visible(struct view *view)
{
    return view_end_get(&view->visible);
}

struct view_list *view_list_at(struct view *view, struct view_end *end,
                               struct view_mark *mark)
{
    struct view_list *list;

    do {
        list = view_list(view);
        *mark = view_end_get(end);
    } while (list != view_list(view));
    return list;
}

struct view_list *view_take_at(struct view *view, struct view_mark *visible)
{
    return view_take_until(view, &view->visible, visible);
}

struct view_list *view_take_until(struct view *view, struct view_end *end,
                                  struct view_mark *mark)
{
    for (;;) {
        struct view_list *list = view_take(view);

        *mark = view_end_get(end);
        if (list == view_list(view)) {
            return list;
        }
        view_list_unref(list);
    }
}

bool view_hint(struct view_end *end, int64_t offset, struct view_mark *out)
{
    for (int i = 0; i < VIEW_HINTS; i++) {
        if (atomic_load_explicit(&end->hints[i].offset, memory_order_relaxed) ==
                offset &&
            view_cell_read(&end->hints[i], out) && out->offset == offset) {
            return true;
        }
    }
    return false;
}

uint32_t view_list_floor(const struct view_list *list, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = list->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (list->segments[middle]->base <= offset) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

/* ---- retire.h ---- */

void retire_init(struct retire *retire, struct env *env,
                 void (*idle)(void *arg), void *arg)
{
    *retire = (struct retire){.env = env, .idle = idle, .arg = arg};
    list_init(&retire->pending);
}

bool retire_is_idle(const struct retire *retire)
{
    return list_is_empty(&retire->pending);
}

static void retire_done(struct env_fence *fence)
{
    struct retired *retired = container_of(fence, struct retired, fence);
    struct retire *retire = retired->retire;

    list_remove(&retired->node);
    retired->release(retired);
    if (retire_is_idle(retire) && retire->idle != NULL) {
        retire->idle(retire->arg);
    }
}

void retire_put(struct retire *retire, struct retired *retired,
                void (*release)(struct retired *retired))
{
    retired->retire = retire;
    retired->release = release;
    retired->fence = (struct env_fence){.done = retire_done};
    list_push(&retire->pending, &retired->node);
    env_fence(retire->env, &retired->fence);
}

void retire_abandon(struct retire *retire)
{
    struct list *node;

    while ((node = list_pop(&retire->pending)) != NULL) {
        struct retired *retired = container_of(node, struct retired, node);

        retired->release(retired);
    }
}
