/* store_core.c - a chained hash table with one allocation for each entry.
 *
 * base/map would take twice the memory. A node never changes its value: a write
 * replaces the node, so a rollback only has to put the old nodes back. A
 * deleted key keeps a node until store_take_change() has reported it. */
#include "plugin/tm/store_core.h"

#include "base/crc32c.h"
#include "base/fingerprint.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"

enum {
    STORE_BUCKETS_MIN = 16,
    /* A node, malloc's share, and its places in the table and the heap. */
    STORE_OVERHEAD_BYTES = 96,
};

struct store_node {
    struct store_node *next; /* in its bucket, or in store.replaced */
    struct list link;        /* in store.changed, store.tentative, or no list */
    struct heap_node due;
    uint32_t hash;
    uint32_t key_bytes;
    uint32_t value_bytes;
    bool is_deleted;
    bool is_json;
    bool is_tentative;
    bool is_new;  /* if tentative: its key had no node at store_begin() */
    char bytes[]; /* the key, then the value */
};

struct state_store {
    struct store_node **buckets;
    size_t buckets_count; /* a power of two */
    size_t nodes_count;   /* with deleted keys */
    size_t count;
    size_t bytes;
    size_t changed_bytes;
    uint64_t checksum;
    int64_t time_ms;
    struct heap timers;
    struct list changed;
    struct store_node *taken; /* the deleted key that was reported last */
    bool has_begun;
    struct list tentative;       /* written since store_begin() */
    struct store_node *replaced; /* by the tentative nodes */
};

static struct str store_key(const struct store_node *node)
{
    return str_sub(node->bytes, node->key_bytes);
}

static struct store_entry store_entry_of(const struct store_node *node)
{
    return (struct store_entry){
        .key = store_key(node),
        .value = node->is_deleted ? STR_NULL
                                  : str_sub(node->bytes + node->key_bytes,
                                            node->value_bytes),
        .is_json = node->is_json,
        .due_ms = node->due.key};
}

/* Checkpoints store the sum of these, so the result must never change. */
static uint64_t store_fingerprint(const struct store_node *node)
{
    uint64_t h = (uint64_t)node->key_bytes << 33 | (uint64_t)node->is_json
                                                       << 32;

    fingerprint_int(&h, crc32c(0, node->bytes,
                               (size_t)node->key_bytes + node->value_bytes));
    fingerprint_int(&h, node->due.key);
    return h;
}

static bool store_has_lower_key(struct heap_node *a, struct heap_node *b)
{
    return str_cmp(store_key(container_of(a, struct store_node, due)),
                   store_key(container_of(b, struct store_node, due))) < 0;
}

static void store_resize(struct state_store *store, size_t count)
{
    struct store_node **buckets =
        mem_zalloc(count * sizeof(struct store_node *));

    for (size_t i = 0; i < store->buckets_count; i++) {
        while (store->buckets[i] != NULL) {
            struct store_node *node = store->buckets[i];

            store->buckets[i] = node->next;
            node->next = buckets[node->hash & (count - 1)];
            buckets[node->hash & (count - 1)] = node;
        }
    }
    mem_free(store->buckets);
    store->buckets = buckets;
    store->buckets_count = count;
}

/* Resizing a large table takes longer than a script may run. So it waits for
 * store_keep(), unless the script itself has doubled the store. */
static void store_grow(struct state_store *store)
{
    if (store->nodes_count >
        store->buckets_count * (store->has_begun ? 2 : 1)) {
        store_resize(store, store->buckets_count * 2);
    }
}

struct state_store *store_new(void)
{
    struct state_store *store = MEM_NEW(struct state_store);

    store->timers.breaks_tie = store_has_lower_key;
    list_init(&store->changed);
    list_init(&store->tentative);
    store_resize(store, STORE_BUCKETS_MIN);
    return store;
}

/* Frees a node and those behind it. */
static void store_free_chain(struct store_node *node)
{
    while (node != NULL) {
        struct store_node *next = node->next;

        list_remove(&node->link);
        mem_free(node);
        node = next;
    }
}

void store_free(struct state_store *store)
{
    if (store == NULL) {
        return;
    }
    must(!store->has_begun);
    heap_fini(&store->timers);
    for (size_t i = 0; i < store->buckets_count; i++) {
        store_free_chain(store->buckets[i]);
    }
    mem_free(store->buckets);
    mem_free(store->taken);
    mem_free(store);
}

/* The pointer to the key's node, or the NULL at the end of its bucket. */
static struct store_node **store_find(const struct state_store *store,
                                      struct str key, uint32_t hash)
{
    struct store_node **at = &store->buckets[hash & (store->buckets_count - 1)];

    while (*at != NULL &&
           ((*at)->hash != hash || !str_eq(store_key(*at), key))) {
        at = &(*at)->next;
    }
    return at;
}

/* Adds a node whose key is not in the table. */
static void store_insert(struct state_store *store, struct store_node *node)
{
    struct store_node **bucket =
        &store->buckets[node->hash & (store->buckets_count - 1)];
    size_t bytes = (size_t)node->key_bytes + node->value_bytes;

    node->next = *bucket;
    *bucket = node;
    store->nodes_count++;
    store->changed_bytes += list_is_empty(&node->link) ? 0 : MAX(bytes, 1);
    if (!node->is_deleted) {
        store->count++;
        store->checksum += store_fingerprint(node);
        store->bytes += bytes + STORE_OVERHEAD_BYTES;
    }
    if (node->due.key != STORE_NEVER) {
        heap_put(&store->timers, &node->due, node->due.key);
    }
}

/* Takes the node with the same key as `like` out of the table, but not out of
 * its list. Returns it, or NULL. */
static struct store_node *store_remove(struct state_store *store,
                                       const struct store_node *like)
{
    struct store_node **at = store_find(store, store_key(like), like->hash);
    struct store_node *node = *at;
    size_t bytes;

    if (node == NULL) {
        return NULL;
    }
    bytes = (size_t)node->key_bytes + node->value_bytes;
    *at = node->next;
    node->next = NULL;
    store->nodes_count--;
    store->changed_bytes -= list_is_empty(&node->link) ? 0 : MAX(bytes, 1);
    if (!node->is_deleted) {
        store->count--;
        store->checksum -= store_fingerprint(node);
        store->bytes -= bytes + STORE_OVERHEAD_BYTES;
    }
    heap_remove(&store->timers, &node->due);
    return node;
}

static struct store_node *store_new_node(const struct store_entry *entry)
{
    bool is_deleted = str_is_null(entry->value);
    struct store_node *node =
        mem_alloc(sizeof(*node) + entry->key.len + entry->value.len);

    *node =
        (struct store_node){.due.key = is_deleted ? STORE_NEVER : entry->due_ms,
                            .hash = (uint32_t)map_hash(entry->key),
                            .key_bytes = (uint32_t)entry->key.len,
                            .value_bytes = (uint32_t)entry->value.len,
                            .is_deleted = is_deleted,
                            .is_json = entry->is_json};
    list_init(&node->link);
    if (!str_is_null(entry->key)) {
        memcpy(node->bytes, entry->key.ptr, entry->key.len);
    }
    if (!is_deleted) {
        memcpy(node->bytes + entry->key.len, entry->value.ptr,
               entry->value.len);
    }
    return node;
}

void store_load(struct state_store *store, const struct store_entry *entry)
{
    struct store_node *node = store_new_node(entry);

    must(!store->has_begun);
    store_free_chain(store_remove(store, node));
    if (node->is_deleted) {
        mem_free(node);
        return;
    }
    store_insert(store, node);
    store_grow(store);
}

void store_set(struct state_store *store, const struct store_entry *entry)
{
    struct store_node *node = store_new_node(entry);
    struct store_node *old = store_remove(store, node);

    node->is_new = old == NULL || (old->is_tentative && old->is_new);
    if (store->has_begun && old != NULL && !old->is_tentative) {
        old->next = store->replaced;
        store->replaced = old;
    } else {
        store_free_chain(old);
    }
    /* No limit counts deleted keys, so one call must not pile them up. */
    if (store->has_begun && node->is_new && node->is_deleted) {
        mem_free(node);
        return;
    }
    node->is_tentative = store->has_begun;
    list_push(store->has_begun ? &store->tentative : &store->changed,
              &node->link);
    store_insert(store, node);
    store_grow(store);
}

/* A deletion replaces its node, so the table does not grow meanwhile. */
void store_clear(struct state_store *store)
{
    must(!store->has_begun);
    for (size_t i = 0; i < store->buckets_count; i++) {
        struct store_node *node = store->buckets[i];

        while (node != NULL) {
            struct store_node *next = node->next;

            store_set(store, &(struct store_entry){.key = store_key(node)});
            node = next;
        }
    }
    store->time_ms = STORE_NO_TIME;
}

bool store_lookup(const struct state_store *store, struct str key,
                  struct store_entry *out)
{
    const struct store_node *node =
        *store_find(store, key, (uint32_t)map_hash(key));

    if (node == NULL || node->is_deleted) {
        return false;
    }
    *out = store_entry_of(node);
    return true;
}

void store_begin(struct state_store *store)
{
    must(!store->has_begun);
    store->has_begun = true;
}

void store_keep(struct state_store *store)
{
    store_free_chain(store->replaced);
    store->replaced = NULL;
    list_each(link, &store->tentative)
    {
        container_of(link, struct store_node, link)->is_tentative = false;
    }
    list_move(&store->tentative, &store->changed);
    store->has_begun = false;
    store_grow(store);
}

void store_rollback(struct state_store *store)
{
    list_each_safe(link, &store->tentative)
    {
        store_free_chain(
            store_remove(store, container_of(link, struct store_node, link)));
    }
    while (store->replaced != NULL) {
        struct store_node *node = store->replaced;

        store->replaced = node->next;
        store_insert(store, node);
    }
    store->has_begun = false;
}

bool store_take_change(struct state_store *store, struct store_entry *out)
{
    struct store_node *node;

    must(!store->has_begun);
    if (list_is_empty(&store->changed)) {
        return false;
    }
    node = container_of(store->changed.next, struct store_node, link);
    *out = store_entry_of(node);
    store->changed_bytes -= MAX(out->key.len + out->value.len, 1);
    list_remove(&node->link);
    if (node->is_deleted) {
        mem_free(store->taken);
        store->taken = store_remove(store, node);
    }
    return true;
}

size_t store_changed_bytes(const struct state_store *store)
{
    return store->changed_bytes;
}

bool store_first_due(const struct state_store *store, struct store_entry *out)
{
    struct heap_node *first = heap_first(&store->timers);

    if (first != NULL) {
        *out = store_entry_of(container_of(first, struct store_node, due));
    }
    return first != NULL;
}

void store_advance(struct state_store *store, int64_t due_ms)
{
    store->time_ms = MAX(store->time_ms, due_ms);
}

int64_t store_time_ms(const struct state_store *store)
{
    return store->time_ms;
}

size_t store_count(const struct state_store *store)
{
    return store->count;
}

size_t store_bytes(const struct state_store *store)
{
    return store->bytes;
}

uint64_t store_checksum(const struct state_store *store)
{
    return store->checksum;
}
