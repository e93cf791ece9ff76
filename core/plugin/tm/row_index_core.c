/* row_index_core.c - see row_index_core.h. */
#include "plugin/tm/row_index_core.h"

#include "base/checksum.h"
#include "base/map.h"
#include "base/mem.h"

enum {
    ROW_BUCKETS_MIN = 16,
    /* A node, malloc's share, and its buckets. A higher number would stop
     * pipelines that fit their `memory` today. */
    ROW_OVERHEAD_BYTES = 96,
};

static struct row_node **row_bucket(const struct row_index *index,
                                    enum row_chain chain, uint32_t hash)
{
    return &index->buckets[chain][hash & (index->buckets_count - 1)];
}

/* The pointer to `wanted` in the bucket of `node`. NULL finds its end. */
static struct row_node **row_seek(const struct row_index *index,
                                  enum row_chain chain,
                                  const struct row_node *node,
                                  const struct row_node *wanted)
{
    struct row_node **at = row_bucket(index, chain, node->hash[chain]);

    while (*at != NULL && *at != wanted) {
        at = &(*at)->next[chain];
    }
    return at;
}

static void row_link(struct row_index *index, enum row_chain chain,
                     struct row_node *node)
{
    node->next[chain] = NULL;
    *row_seek(index, chain, node, NULL) = node;
}

static void row_forget_name(struct row_index *index, struct row_node *node)
{
    if (node->is_named) {
        *row_seek(index, ROW_BY_NAME, node, node) = node->next[ROW_BY_NAME];
        node->is_named = false;
    }
}

static void row_rehash(struct row_index *index, enum row_chain chain,
                       size_t old_count)
{
    struct row_node **old = index->buckets[chain];

    index->buckets[chain] =
        mem_zalloc(index->buckets_count * sizeof(struct row_node *));
    for (size_t i = 0; i < old_count; i++) {
        while (old[i] != NULL) {
            struct row_node *node = old[i];

            old[i] = node->next[chain];
            row_link(index, chain, node);
        }
    }
    mem_free(old);
}

struct row_node *row_index_add(struct row_index *index, struct str key,
                               struct str value)
{
    struct row_node *node = mem_alloc(sizeof(*node) + key.len + value.len);

    *node = (struct row_node){.hash[ROW_BY_KEY] = (uint32_t)map_hash(key),
                              .key_bytes = (uint32_t)key.len,
                              .value_bytes = (uint32_t)value.len};
    memcpy(node->bytes, key.ptr, key.len);
    if (value.len > 0) {
        memcpy(node->bytes + key.len, value.ptr, value.len);
    }
    if (index->count == index->buckets_count) {
        index->buckets_count = MAX(index->count * 2, (size_t)ROW_BUCKETS_MIN);
        row_rehash(index, ROW_BY_KEY, index->count);
        row_rehash(index, ROW_BY_NAME, index->count);
    }
    row_link(index, ROW_BY_KEY, node);
    index->count++;
    index->bytes += key.len + value.len + ROW_OVERHEAD_BYTES;
    return node;
}

void row_index_name(struct row_index *index, struct row_node *node,
                    struct str name)
{
    struct row_node *others[ROW_NAMESAKES_MAX];

    if (row_index_list(index, name, others) == ROW_NAMESAKES_MAX) {
        row_forget_name(index, others[0]);
    }
    node->digest = map_hash(name);
    node->hash[ROW_BY_NAME] = (uint32_t)checksum_xxh64(name, node->digest);
    node->is_named = true;
    row_link(index, ROW_BY_NAME, node);
}

void row_index_remove(struct row_index *index, struct str key)
{
    struct row_node *node = row_index_get(index, key);

    if (node != NULL) {
        row_forget_name(index, node);
        *row_seek(index, ROW_BY_KEY, node, node) = node->next[ROW_BY_KEY];
        index->count--;
        index->bytes -= key.len + node->value_bytes + ROW_OVERHEAD_BYTES;
        mem_free(node);
    }
}

struct row_node *row_index_get(const struct row_index *index, struct str key)
{
    struct row_node *node =
        index->count == 0
            ? NULL
            : *row_bucket(index, ROW_BY_KEY, (uint32_t)map_hash(key));

    while (node != NULL && !str_eq(row_index_key(node), key)) {
        node = node->next[ROW_BY_KEY];
    }
    return node;
}

size_t row_index_list(const struct row_index *index, struct str name,
                      struct row_node **out)
{
    size_t count = 0;
    uint64_t digest;
    uint32_t hash;

    if (index->count == 0) {
        return 0;
    }
    digest = map_hash(name);
    hash = (uint32_t)checksum_xxh64(name, digest);
    for (struct row_node *node = *row_bucket(index, ROW_BY_NAME, hash);
         node != NULL; node = node->next[ROW_BY_NAME]) {
        if (node->digest == digest && node->hash[ROW_BY_NAME] == hash) {
            out[count++] = node;
        }
    }
    return count;
}

void row_index_fini(struct row_index *index)
{
    struct row_node **buckets = index->buckets[ROW_BY_KEY];

    for (size_t i = 0; i < index->buckets_count; i++) {
        while (buckets[i] != NULL) {
            struct row_node *node = buckets[i];

            buckets[i] = node->next[ROW_BY_KEY];
            mem_free(node);
        }
    }
    mem_free(index->buckets[ROW_BY_KEY]);
    mem_free(index->buckets[ROW_BY_NAME]);
    *index = (struct row_index){0};
}
