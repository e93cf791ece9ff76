/* treap.c - a search tree by key, and a heap by a hash of the key. */
#include "base/treap.h"

static uint64_t treap_rank(const struct treap_node *node)
{
    uint64_t mixed = (uint64_t)node->key * 0x9e3779b97f4a7c15;

    return (mixed ^ mixed >> 32) * 0xbf58476d1ce4e5b9;
}

/* Hangs `node`, which may be NULL, where `old` hangs. */
static void treap_replace(struct treap *tree, const struct treap_node *old,
                          struct treap_node *node)
{
    if (old->parent == NULL) {
        tree->root = node;
    } else {
        old->parent->children[old->parent->children[1] == old] = node;
    }
    if (node != NULL) {
        node->parent = old->parent;
    }
}

static void treap_rotate_up(struct treap *tree, struct treap_node *node)
{
    struct treap_node *parent = node->parent;
    bool is_left = parent->children[0] == node;

    treap_replace(tree, node, node->children[is_left]);
    treap_replace(tree, parent, node);
    node->children[is_left] = parent;
    parent->parent = node;
}

/* side: 0 for the previous node, 1 for the next. */
static struct treap_node *treap_step(const struct treap_node *node, int side)
{
    struct treap_node *below = node->children[side];

    if (below == NULL) {
        while (node->parent != NULL && node->parent->children[side] == node) {
            node = node->parent;
        }
        return node->parent;
    }
    while (below->children[!side] != NULL) {
        below = below->children[!side];
    }
    return below;
}

void treap_insert(struct treap *tree, struct treap_node *node, int64_t key)
{
    bool is_last = tree->last == NULL || key > tree->last->key;
    struct treap_node **link = &tree->root;

    *node = (struct treap_node){.key = key};
    for (struct treap_node *at = is_last ? tree->last : tree->root; at != NULL;
         at = *link) {
        node->parent = at;
        link = &at->children[key > at->key];
    }
    *link = node;
    if (is_last) {
        tree->last = node;
    }
    if (tree->first == NULL || key <= tree->first->key) {
        tree->first = node;
    }
    while (node->parent != NULL &&
           treap_rank(node) > treap_rank(node->parent)) {
        treap_rotate_up(tree, node);
    }
}

void treap_remove(struct treap *tree, struct treap_node *node)
{
    struct treap_node **below = node->children;

    if (tree->first == node) {
        tree->first = treap_step(node, 1);
    }
    if (tree->last == node) {
        tree->last = treap_step(node, 0);
    }
    while (below[0] != NULL && below[1] != NULL) {
        treap_rotate_up(tree,
                        below[treap_rank(below[1]) > treap_rank(below[0])]);
    }
    treap_replace(tree, node, below[below[0] == NULL]);
}

struct treap_node *treap_floor(const struct treap *tree, int64_t key)
{
    struct treap_node *found = NULL;

    for (struct treap_node *at = tree->root; at != NULL;
         at = at->children[at->key <= key]) {
        found = at->key <= key ? at : found;
    }
    return found;
}

struct treap_node *treap_next(const struct treap_node *node)
{
    return treap_step(node, 1);
}
