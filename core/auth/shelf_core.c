/* shelf_core.c - a table of pages. No page is empty. */
#include "auth/shelf_core.h"

#include "base/mem.h"
#include "base/must.h"
#include <string.h>

enum { PAGE_ITEMS = 128 };

/* Stands in front of each item. */
struct shelf_head {
    _Alignas(max_align_t) _Atomic uint32_t refs;
    uint64_t fingerprint;
};

struct shelf_page {
    _Atomic uint32_t refs;
    int32_t count;
    const void *items[PAGE_ITEMS];
};

struct shelf_slot {
    struct shelf_page *page;
    int32_t first; /* the place of the page's first item */
};

static struct shelf_head *shelf_head(const void *item)
{
    return (struct shelf_head *)(uintptr_t)item - 1;
}

void *shelf_item_new(size_t bytes)
{
    struct shelf_head *head = mem_zalloc(sizeof(*head) + bytes);

    atomic_init(&head->refs, 1);
    return head + 1;
}

const void *shelf_item_ref(const void *item)
{
    if (item != NULL) {
        atomic_fetch_add_explicit(&shelf_head(item)->refs, 1,
                                  memory_order_relaxed);
    }
    return item;
}

void shelf_item_unref(const void *item)
{
    if (item != NULL && atomic_fetch_sub_explicit(&shelf_head(item)->refs, 1,
                                                  memory_order_acq_rel) == 1) {
        mem_free(shelf_head(item));
    }
}

static struct shelf_page *shelf_page_new(void)
{
    struct shelf_page *page = MEM_NEW(struct shelf_page);

    atomic_init(&page->refs, 1);
    return page;
}

static void shelf_page_unref(struct shelf_page *page)
{
    if (atomic_fetch_sub_explicit(&page->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (int32_t i = 0; i < page->count; i++) {
        shelf_item_unref(page->items[i]);
    }
    mem_free(page);
}

void shelf_copy(struct shelf *to, const struct shelf *from)
{
    *to = *from;
    to->slots = mem_alloc((size_t)from->slots_count * sizeof(*to->slots));
    for (int32_t i = 0; i < from->slots_count; i++) {
        to->slots[i] = from->slots[i];
        atomic_fetch_add_explicit(&to->slots[i].page->refs, 1,
                                  memory_order_relaxed);
    }
}

void shelf_fini(struct shelf *shelf)
{
    for (int32_t i = 0; i < shelf->slots_count; i++) {
        shelf_page_unref(shelf->slots[i].page);
    }
    mem_free(shelf->slots);
    *shelf = (struct shelf){0};
}

/* The last slot that begins at or before the place. */
static int32_t shelf_find_slot(const struct shelf *shelf, int32_t place)
{
    int32_t low = 0;
    int32_t high = shelf->slots_count - 1;

    while (low < high) {
        int32_t middle = (low + high + 1) / 2;

        if (shelf->slots[middle].first <= place) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

const void *shelf_at(const struct shelf *shelf, int32_t place)
{
    const struct shelf_slot *slot;

    if (place < 0 || place >= shelf->count) {
        return NULL;
    }
    slot = &shelf->slots[shelf_find_slot(shelf, place)];
    return slot->page->items[place - slot->first];
}

static int32_t shelf_page_seek(const struct shelf_page *page, shelf_cmp *cmp,
                               const void *key)
{
    int32_t low = 0;
    int32_t high = page->count;

    while (low < high) {
        int32_t middle = (low + high) / 2;

        if (cmp(page->items[middle], key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int32_t shelf_seek(const struct shelf *shelf, shelf_cmp *cmp, const void *key)
{
    int32_t low = 0;
    int32_t high = shelf->slots_count;

    while (low < high) {
        int32_t middle = (low + high) / 2;
        const struct shelf_page *page = shelf->slots[middle].page;

        if (cmp(page->items[page->count - 1], key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == shelf->slots_count
               ? shelf->count
               : shelf->slots[low].first +
                     shelf_page_seek(shelf->slots[low].page, cmp, key);
}

/* Copies the slot's page if another shelf shares it. */
static struct shelf_page *shelf_own_page(struct shelf_slot *slot)
{
    struct shelf_page *shared = slot->page;

    if (atomic_load_explicit(&shared->refs, memory_order_acquire) > 1) {
        slot->page = shelf_page_new();
        slot->page->count = shared->count;
        for (int32_t i = 0; i < shared->count; i++) {
            slot->page->items[i] = shelf_item_ref(shared->items[i]);
        }
        shelf_page_unref(shared);
    }
    return slot->page;
}

static void shelf_add_slot(struct shelf *shelf, int32_t at,
                           struct shelf_slot slot)
{
    shelf->slots = mem_realloc(shelf->slots,
                               ((size_t)shelf->slots_count + 1) * sizeof(slot));
    memmove(shelf->slots + at + 1, shelf->slots + at,
            (size_t)(shelf->slots_count - at) * sizeof(slot));
    shelf->slots[at] = slot;
    shelf->slots_count++;
}

/* Moves the upper half of a full page to a new page. */
static void shelf_split(struct shelf *shelf, int32_t at)
{
    struct shelf_page *lower = shelf_own_page(&shelf->slots[at]);
    struct shelf_page *upper = shelf_page_new();

    lower->count = PAGE_ITEMS / 2;
    upper->count = PAGE_ITEMS / 2;
    for (int32_t i = 0; i < upper->count; i++) {
        upper->items[i] = lower->items[lower->count + i];
    }
    shelf_add_slot(
        shelf, at + 1,
        (struct shelf_slot){upper, shelf->slots[at].first + lower->count});
}

void shelf_insert(struct shelf *shelf, int32_t place, void *item,
                  uint64_t fingerprint)
{
    struct shelf_page *page;
    int32_t at;

    must(place >= 0 && place <= shelf->count);
    if (shelf->slots_count == 0) {
        shelf_add_slot(shelf, 0, (struct shelf_slot){shelf_page_new(), 0});
    }
    at = shelf_find_slot(shelf, place);
    if (shelf->slots[at].page->count == PAGE_ITEMS) {
        shelf_split(shelf, at);
        at = shelf_find_slot(shelf, place);
    }
    page = shelf_own_page(&shelf->slots[at]);
    for (int32_t i = page->count++; i > place - shelf->slots[at].first; i--) {
        page->items[i] = page->items[i - 1];
    }
    page->items[place - shelf->slots[at].first] = item;
    while (++at < shelf->slots_count) {
        shelf->slots[at].first++;
    }
    shelf_head(item)->fingerprint = fingerprint;
    shelf->digest += fingerprint;
    shelf->count++;
}

void shelf_remove(struct shelf *shelf, int32_t place)
{
    const void *item = shelf_at(shelf, place);
    int32_t at = shelf_find_slot(shelf, place);
    struct shelf_page *page;

    must(item != NULL);
    page = shelf_own_page(&shelf->slots[at]);
    page->count--;
    for (int32_t i = place - shelf->slots[at].first; i < page->count; i++) {
        page->items[i] = page->items[i + 1];
    }
    for (int32_t i = at + 1; i < shelf->slots_count; i++) {
        shelf->slots[i].first--;
    }
    if (page->count == 0) {
        shelf_page_unref(page);
        shelf->slots_count--;
        memmove(shelf->slots + at, shelf->slots + at + 1,
                (size_t)(shelf->slots_count - at) * sizeof(*shelf->slots));
    }
    shelf->digest -= shelf_head(item)->fingerprint;
    shelf->count--;
    shelf_item_unref(item);
}
