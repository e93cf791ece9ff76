/* sorted_list_core.c - a table of pages. No page is empty. */
#include "metadata/model/sorted_list_core.h"

#include "base/mem.h"
#include "base/must.h"
#include <string.h>

enum { PAGE_ITEMS = 128 };

/* Stands in front of each item. */
struct sorted_list_head {
    _Alignas(max_align_t) _Atomic uint32_t refs;
    uint64_t fingerprint;
};

struct sorted_list_page {
    _Atomic uint32_t refs;
    int32_t count;
    const void *items[PAGE_ITEMS];
};

struct sorted_list_slot {
    struct sorted_list_page *page;
    int32_t first; /* the place of the page's first item */
};

static struct sorted_list_head *sorted_list_head(const void *item)
{
    return (struct sorted_list_head *)(uintptr_t)item - 1;
}

void *sorted_list_item_new(size_t bytes)
{
    struct sorted_list_head *head = mem_zalloc(sizeof(*head) + bytes);

    atomic_init(&head->refs, 1);
    return head + 1;
}

const void *sorted_list_item_ref(const void *item)
{
    if (item != NULL) {
        atomic_fetch_add_explicit(&sorted_list_head(item)->refs, 1,
                                  memory_order_relaxed);
    }
    return item;
}

void sorted_list_item_unref(const void *item)
{
    if (item != NULL &&
        atomic_fetch_sub_explicit(&sorted_list_head(item)->refs, 1,
                                  memory_order_acq_rel) == 1) {
        mem_free(sorted_list_head(item));
    }
}

static struct sorted_list_page *sorted_list_page_new(void)
{
    struct sorted_list_page *page = MEM_NEW(struct sorted_list_page);

    atomic_init(&page->refs, 1);
    return page;
}

static void sorted_list_page_unref(struct sorted_list_page *page)
{
    if (atomic_fetch_sub_explicit(&page->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (int32_t i = 0; i < page->count; i++) {
        sorted_list_item_unref(page->items[i]);
    }
    mem_free(page);
}

void sorted_list_copy(struct sorted_list *to, const struct sorted_list *from)
{
    *to = *from;
    to->slots = mem_alloc((size_t)from->slots_count * sizeof(*to->slots));
    for (int32_t i = 0; i < from->slots_count; i++) {
        to->slots[i] = from->slots[i];
        atomic_fetch_add_explicit(&to->slots[i].page->refs, 1,
                                  memory_order_relaxed);
    }
}

void sorted_list_fini(struct sorted_list *list)
{
    for (int32_t i = 0; i < list->slots_count; i++) {
        sorted_list_page_unref(list->slots[i].page);
    }
    mem_free(list->slots);
    *list = (struct sorted_list){0};
}

/* The last slot that begins at or before the place. */
static int32_t sorted_list_find_slot(const struct sorted_list *list,
                                     int32_t place)
{
    int32_t low = 0;
    int32_t high = list->slots_count - 1;

    while (low < high) {
        int32_t middle = (low + high + 1) / 2;

        if (list->slots[middle].first <= place) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

const void *sorted_list_at(const struct sorted_list *list, int32_t place)
{
    const struct sorted_list_slot *slot;

    if (place < 0 || place >= list->count) {
        return NULL;
    }
    slot = &list->slots[sorted_list_find_slot(list, place)];
    return slot->page->items[place - slot->first];
}

static int32_t sorted_list_page_seek(const struct sorted_list_page *page,
                                     sorted_list_cmp *cmp, const void *key)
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

int32_t sorted_list_seek(const struct sorted_list *list, sorted_list_cmp *cmp,
                         const void *key)
{
    int32_t low = 0;
    int32_t high = list->slots_count;

    while (low < high) {
        int32_t middle = (low + high) / 2;
        const struct sorted_list_page *page = list->slots[middle].page;

        if (cmp(page->items[page->count - 1], key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == list->slots_count
               ? list->count
               : list->slots[low].first +
                     sorted_list_page_seek(list->slots[low].page, cmp, key);
}

/* Copies the slot's page if another list shares it. */
static struct sorted_list_page *
sorted_list_own_page(struct sorted_list_slot *slot)
{
    struct sorted_list_page *shared = slot->page;

    if (atomic_load_explicit(&shared->refs, memory_order_acquire) > 1) {
        slot->page = sorted_list_page_new();
        slot->page->count = shared->count;
        for (int32_t i = 0; i < shared->count; i++) {
            slot->page->items[i] = sorted_list_item_ref(shared->items[i]);
        }
        sorted_list_page_unref(shared);
    }
    return slot->page;
}

static void sorted_list_add_slot(struct sorted_list *list, int32_t at,
                                 struct sorted_list_slot slot)
{
    list->slots = mem_realloc(list->slots,
                              ((size_t)list->slots_count + 1) * sizeof(slot));
    memmove(list->slots + at + 1, list->slots + at,
            (size_t)(list->slots_count - at) * sizeof(slot));
    list->slots[at] = slot;
    list->slots_count++;
}

/* Moves the upper half of a full page to a new page. */
static void sorted_list_split(struct sorted_list *list, int32_t at)
{
    struct sorted_list_page *lower = sorted_list_own_page(&list->slots[at]);
    struct sorted_list_page *upper = sorted_list_page_new();

    lower->count = PAGE_ITEMS / 2;
    upper->count = PAGE_ITEMS / 2;
    for (int32_t i = 0; i < upper->count; i++) {
        upper->items[i] = lower->items[lower->count + i];
    }
    sorted_list_add_slot(
        list, at + 1,
        (struct sorted_list_slot){upper, list->slots[at].first + lower->count});
}

void sorted_list_insert(struct sorted_list *list, int32_t place, void *item,
                        uint64_t fingerprint)
{
    struct sorted_list_page *page;
    int32_t at;

    must(place >= 0 && place <= list->count);
    if (list->slots_count == 0) {
        sorted_list_add_slot(
            list, 0, (struct sorted_list_slot){sorted_list_page_new(), 0});
    }
    at = sorted_list_find_slot(list, place);
    if (list->slots[at].page->count == PAGE_ITEMS) {
        sorted_list_split(list, at);
        at = sorted_list_find_slot(list, place);
    }
    page = sorted_list_own_page(&list->slots[at]);
    for (int32_t i = page->count++; i > place - list->slots[at].first; i--) {
        page->items[i] = page->items[i - 1];
    }
    page->items[place - list->slots[at].first] = item;
    while (++at < list->slots_count) {
        list->slots[at].first++;
    }
    sorted_list_head(item)->fingerprint = fingerprint;
    list->digest += fingerprint;
    list->count++;
}

void sorted_list_remove(struct sorted_list *list, int32_t place)
{
    const void *item = sorted_list_at(list, place);
    int32_t at = sorted_list_find_slot(list, place);
    struct sorted_list_page *page;

    must(item != NULL);
    page = sorted_list_own_page(&list->slots[at]);
    page->count--;
    for (int32_t i = place - list->slots[at].first; i < page->count; i++) {
        page->items[i] = page->items[i + 1];
    }
    for (int32_t i = at + 1; i < list->slots_count; i++) {
        list->slots[i].first--;
    }
    if (page->count == 0) {
        sorted_list_page_unref(page);
        list->slots_count--;
        memmove(list->slots + at, list->slots + at + 1,
                (size_t)(list->slots_count - at) * sizeof(*list->slots));
    }
    list->digest -= sorted_list_head(item)->fingerprint;
    list->count--;
    sorted_list_item_unref(item);
}
