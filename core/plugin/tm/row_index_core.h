/* row_index_core.h - the rows of a lookup topic in one hash table, by their key
 * and by its name. A row keeps only a digest of the name, so it needs no more
 * memory than an entry of store_core.h. Pure; one thread. */
#ifndef TM_ROW_INDEX_CORE_H
#define TM_ROW_INDEX_CORE_H

#include "base/str.h"

enum row_chain { ROW_BY_KEY, ROW_BY_NAME, ROW_CHAINS };

/* Of rows with one name: a key has one for each schema id or spelling. */
enum { ROW_NAMESAKES_MAX = 32 };

struct row_node {
    struct row_node *next[ROW_CHAINS];
    uint32_t hash[ROW_CHAINS];
    uint64_t digest; /* with hash[ROW_BY_NAME], 96 keyed bits of its name */
    uint32_t key_bytes;
    uint32_t value_bytes;
    int64_t timestamp_ms; /* the caller sets these five */
    int32_t partition;
    bool is_tombstone;
    bool is_hidden;   /* its name has a newer row */
    bool is_outdated; /* that row is the same key with another schema id */
    bool is_named;
    char bytes[]; /* the key, then the value */
};

/* Zero is empty. */
struct row_index {
    struct row_node **buckets[ROW_CHAINS];
    size_t buckets_count; /* a power of two */
    size_t count;
    size_t bytes; /* with the overhead */
};

static inline struct str row_index_key(const struct row_node *node)
{
    return str_sub(node->bytes, node->key_bytes);
}

/* Copies a row whose key is not in the index. */
struct row_node *row_index_add(struct row_index *index, struct str key,
                               struct str value);
/* Gives a name to a row without one. If too many rows have that name, the row
 * that got it first loses it. */
void row_index_name(struct row_index *index, struct row_node *node,
                    struct str name);
/* Frees the row of the key, if there is one. */
void row_index_remove(struct row_index *index, struct str key);
/* NULL: the key has no row. */
struct row_node *row_index_get(const struct row_index *index, struct str key);
/* Lists the rows of a name, and returns their count. out: needs room for
 * ROW_NAMESAKES_MAX. */
size_t row_index_list(const struct row_index *index, struct str name,
                      struct row_node **out);
/* Leaves it empty. */
void row_index_fini(struct row_index *index);

#endif
