/* treap.h - an intrusive set that is ordered by numbers.
 *
 * A search or an insertion takes O(log n) on average. Appending, removing and
 * stepping take O(1). Zero is a valid empty tree. */
#ifndef BASE_TREAP_H
#define BASE_TREAP_H

#include "base/base.h"

struct treap_node {
    int64_t key;
    struct treap_node *parent; /* private from here on */
    struct treap_node *children[2];
};

struct treap {
    struct treap_node *first; /* NULL: it is empty */
    struct treap_node *last;
    struct treap_node *root; /* private */
};

/* The node comes before any others with the same key. */
void treap_insert(struct treap *tree, struct treap_node *node, int64_t key);
void treap_remove(struct treap *tree, struct treap_node *node);
/* The last node at or below the key, or NULL. */
struct treap_node *treap_floor(const struct treap *tree, int64_t key);
/* NULL after the last node. */
struct treap_node *treap_next(const struct treap_node *node);

#endif
