/* sorted_list_core.h - a sorted list whose copies share their items.
 *
 * The items stand in counted pages. A copy takes a reference of each page, and
 * a change copies only the page that it touches. So one change among 100,000
 * items costs microseconds, while other threads read the older copies.
 * Zero is a valid empty list. Pure. */
#ifndef SORTED_LIST_CORE_H
#define SORTED_LIST_CORE_H

#include "base/base.h"
#include <stdatomic.h>

struct sorted_list_slot;

struct sorted_list {
    int32_t count;
    uint64_t digest;                /* the sum of the items' fingerprints */
    struct sorted_list_slot *slots; /* private from here on */
    int32_t slots_count;
};

/* Compares an item with a key: below, at or above zero. */
typedef int sorted_list_cmp(const void *item, const void *key);

/* Zeroed memory for an item, with one reference. */
void *sorted_list_item_new(size_t bytes);
/* item: NULL is accepted by these two. */
const void *sorted_list_item_ref(const void *item);
void sorted_list_item_unref(const void *item);

void sorted_list_copy(struct sorted_list *to, const struct sorted_list *from);
void sorted_list_fini(struct sorted_list *list);

/* NULL outside of the list. */
const void *sorted_list_at(const struct sorted_list *list, int32_t place);
/* The place of the first item that is not below the key. */
int32_t sorted_list_seek(const struct sorted_list *list, sorted_list_cmp *cmp,
                         const void *key);
/* Inserts a new item before the place, and takes over its reference. */
void sorted_list_insert(struct sorted_list *list, int32_t place, void *item,
                        uint64_t fingerprint);
void sorted_list_remove(struct sorted_list *list, int32_t place);

#endif
