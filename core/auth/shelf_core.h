/* shelf_core.h - a sorted list whose copies share their items.
 *
 * The items stand in counted pages. A copy takes a reference of each page, and
 * a change copies only the page that it touches. So one change among 100,000
 * items costs microseconds, while other threads read the older copies.
 * Zero is a valid empty shelf. Pure. */
#ifndef AUTH_SHELF_CORE_H
#define AUTH_SHELF_CORE_H

#include "base/base.h"
#include <stdatomic.h>

struct shelf_slot;

struct shelf {
    int32_t count;
    uint64_t digest;          /* the sum of the items' fingerprints */
    struct shelf_slot *slots; /* private from here on */
    int32_t slots_count;
};

/* Compares an item with a key: below, at or above zero. */
typedef int shelf_cmp(const void *item, const void *key);

/* Zeroed memory for an item, with one reference. */
void *shelf_item_new(size_t bytes);
/* item: NULL is accepted by these two. */
const void *shelf_item_ref(const void *item);
void shelf_item_unref(const void *item);

void shelf_copy(struct shelf *to, const struct shelf *from);
void shelf_fini(struct shelf *shelf);

/* NULL outside of the list. */
const void *shelf_at(const struct shelf *shelf, int32_t place);
/* The place of the first item that is not below the key. */
int32_t shelf_seek(const struct shelf *shelf, shelf_cmp *cmp, const void *key);
/* Inserts a new item before the place, and takes over its reference. */
void shelf_insert(struct shelf *shelf, int32_t place, void *item,
                  uint64_t fingerprint);
void shelf_remove(struct shelf *shelf, int32_t place);

#endif
