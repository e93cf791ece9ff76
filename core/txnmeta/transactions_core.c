/* transactions_core.c - the maps and lists of the transactional ids, and their
 * digest. */
#include "txnmeta/transactions_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/must.h"

#define KEY_OF(value) str_sub((const void *)&(value), sizeof(value))

_Static_assert(sizeof(struct txn_partition) == 20, "a key has no padding");

static void fingerprint_producer(uint64_t *h, struct txn_producer producer)
{
    fingerprint_int(h, producer.id);
    fingerprint_int(h, producer.epoch);
}

static uint64_t transaction_fingerprint(const struct transaction *transaction)
{
    const struct txn_head *head = &transaction->head;
    uint64_t h = 0;

    fingerprint_text(&h, transaction->id);
    fingerprint_producer(&h, head->producer);
    fingerprint_producer(&h, head->previous);
    fingerprint_producer(&h, head->writer);
    fingerprint_int(&h, head->serial);
    fingerprint_int(&h, head->started_at_ms);
    fingerprint_int(&h, head->updated_at_ms);
    fingerprint_int(&h, head->timeout_ms);
    fingerprint_int(&h, head->state);
    return h;
}

static uint64_t txn_partition_fingerprint(const struct transaction *transaction,
                                          struct txn_partition partition)
{
    uint64_t h = 0;

    fingerprint_text(&h, transaction->id);
    fingerprint_uuid(&h, partition.topic_id);
    fingerprint_int(&h, partition.index);
    return h;
}

static uint64_t txn_offset_fingerprint(const struct txn_offset *offset)
{
    uint64_t h =
        txn_partition_fingerprint(offset->transaction, offset->partition);

    fingerprint_text(&h, offset->group_id);
    fingerprint_text(&h, offset->metadata);
    fingerprint_int(&h, offset->offset);
    fingerprint_int(&h, offset->leader_epoch);
    fingerprint_int(&h, offset->at_ms);
    fingerprint_int(&h, offset->number);
    fingerprint_int(&h, offset->is_superseded);
    return h;
}

/* Copies a text to *at, which moves behind it. */
static struct str transactions_copy(char **at, struct str text)
{
    struct str copy = str_sub(*at, text.len);

    if (text.len > 0) {
        memcpy(*at, text.ptr, text.len);
    }
    *at += text.len;
    return copy;
}

/* Makes room for one more item; an array is full at each power of two. */
static void *transactions_grow(void *items, int32_t count, size_t size)
{
    return (count & (count - 1)) == 0
               ? mem_realloc(items, MAX(2 * (size_t)count, (size_t)1) * size)
               : items;
}

void transactions_init(struct transactions *all)
{
    *all = (struct transactions){0};
    list_init(&all->active);
    list_init(&all->idle);
}

void transactions_fini(struct transactions *all)
{
    struct list *node;

    list_move(&all->active, &all->idle);
    while ((node = list_pop(&all->idle)) != NULL) {
        struct transaction *transaction =
            container_of(node, struct transaction, node);

        transactions_clear_offsets(all, transaction);
        mem_free(transaction->partitions);
        mem_free(transaction);
    }
    map_fini(&all->by_id);
    map_fini(&all->by_producer);
    map_fini(&all->groups);
}

size_t transactions_count(const struct transactions *all)
{
    return map_count(&all->by_id);
}

struct transaction *transactions_find(const struct transactions *all,
                                      struct str id)
{
    return map_find(&all->by_id, id);
}

struct transaction *transactions_find_producer(const struct transactions *all,
                                               int64_t producer_id)
{
    return map_find(&all->by_producer, KEY_OF(producer_id));
}

static struct transaction *transactions_next(const struct list *list,
                                             const struct transaction *after)
{
    struct list *node = after == NULL ? list->next : after->node.next;

    return node == list ? NULL : container_of(node, struct transaction, node);
}

struct transaction *transactions_next_active(const struct transactions *all,
                                             const struct transaction *after)
{
    return transactions_next(&all->active, after);
}

struct transaction *transactions_next_idle(const struct transactions *all,
                                           const struct transaction *after)
{
    return transactions_next(&all->idle, after);
}

/* The producer id under which an active transaction is also found. */
static int64_t transactions_writer_id(const struct txn_head *head)
{
    return txn_state_is_active(head->state) ? head->writer.id
                                            : head->producer.id;
}

/* Moves the entries of by_producer from the transaction's head to `next`. */
static void transactions_index(struct transactions *all,
                               struct transaction *transaction,
                               const struct txn_head *next)
{
    int64_t before[] = {transaction->head.producer.id,
                        transactions_writer_id(&transaction->head)};
    int64_t after[] = {next->producer.id, transactions_writer_id(next)};

    if (before[0] == after[0] && before[1] == after[1]) {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(before); i++) {
        (void)map_remove(&all->by_producer, KEY_OF(before[i]));
    }
    for (size_t i = 0; i < ARRAY_COUNT(after); i++) {
        if (after[i] >= 0) {
            (void)map_put(&all->by_producer, KEY_OF(after[i]), transaction);
        }
    }
}

/* Takes the head out of the digest, the count and its list. */
static void transactions_unlist(struct transactions *all,
                                struct transaction *transaction)
{
    all->digest -= transaction_fingerprint(transaction);
    all->active_count -= txn_state_is_active(transaction->head.state);
    list_remove(&transaction->node);
}

static struct transaction *transactions_add(struct transactions *all,
                                            struct str id)
{
    struct transaction *transaction = mem_alloc(sizeof(*transaction) + id.len);
    char *text = (char *)(transaction + 1);

    *transaction = (struct transaction){.id = transactions_copy(&text, id),
                                        .head = txn_head_none()};
    (void)map_put(&all->by_id, id, transaction);
    all->id_bytes += id.len;
    return transaction;
}

struct transaction *transactions_put(struct transactions *all, struct str id,
                                     const struct txn_head *head)
{
    struct transaction *transaction = transactions_find(all, id);
    bool is_active = txn_state_is_active(head->state);

    if (transaction == NULL) {
        transaction = transactions_add(all, id);
    } else {
        transactions_unlist(all, transaction);
    }
    transactions_index(all, transaction, head);
    transaction->head = *head;
    all->digest += transaction_fingerprint(transaction);
    all->active_count += is_active;
    list_push(is_active ? &all->active : &all->idle, &transaction->node);
    return transaction;
}

void transactions_remove(struct transactions *all,
                         struct transaction *transaction)
{
    struct txn_head none = txn_head_none();

    transactions_clear_partitions(all, transaction);
    transactions_clear_offsets(all, transaction);
    transactions_unlist(all, transaction);
    transactions_index(all, transaction, &none);
    (void)map_remove(&all->by_id, transaction->id);
    all->id_bytes -= transaction->id.len;
    mem_free(transaction);
}

/* Whether the partition is there; *place: where it is, or belongs. */
static bool transaction_search(const struct transaction *transaction,
                               struct txn_partition partition, int32_t *place)
{
    int32_t high = transaction->partitions_count;

    *place = 0;
    while (*place < high) {
        int32_t middle = *place + (high - *place) / 2;
        const struct txn_partition *there = &transaction->partitions[middle];
        int order = memcmp(&there->topic_id, &partition.topic_id,
                           sizeof(partition.topic_id));

        if (order == 0 && there->index == partition.index) {
            *place = middle;
            return true;
        }
        if (order < 0 || (order == 0 && there->index < partition.index)) {
            *place = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

bool transaction_has_partition(const struct transaction *transaction,
                               struct txn_partition partition)
{
    int32_t place;

    return transaction_search(transaction, partition, &place);
}

bool transactions_add_partition(struct transactions *all,
                                struct transaction *transaction,
                                struct txn_partition partition)
{
    int32_t count = transaction->partitions_count;
    int32_t at;

    if (transaction_search(transaction, partition, &at)) {
        return false;
    }
    transaction->partitions =
        transactions_grow(transaction->partitions, count, sizeof(partition));
    memmove(&transaction->partitions[at + 1], &transaction->partitions[at],
            (size_t)(count - at) * sizeof(partition));
    transaction->partitions[at] = partition;
    transaction->partitions_count++;
    all->digest += txn_partition_fingerprint(transaction, partition);
    all->open_bytes += sizeof(partition);
    return true;
}

void transactions_clear_partitions(struct transactions *all,
                                   struct transaction *transaction)
{
    for (int32_t i = 0; i < transaction->partitions_count; i++) {
        all->digest -=
            txn_partition_fingerprint(transaction, transaction->partitions[i]);
        all->open_bytes -= sizeof(struct txn_partition);
    }
    mem_free(transaction->partitions);
    transaction->partitions = NULL;
    transaction->partitions_count = 0;
}

struct txn_offset *transactions_find_offset(const struct transactions *all,
                                            struct str group_id,
                                            struct txn_partition partition)
{
    const struct map *places =
        map_count(&all->groups) == 0 ? NULL : map_find(&all->groups, group_id);

    return places == NULL ? NULL : map_find(places, KEY_OF(partition));
}

struct txn_offset *
transaction_find_offset(const struct transactions *all,
                        const struct transaction *transaction,
                        struct str group_id, struct txn_partition partition)
{
    struct txn_offset *offset =
        transactions_find_offset(all, group_id, partition);

    while (offset != NULL && offset->transaction != transaction) {
        offset = offset->later;
    }
    return offset;
}

bool transactions_has_group(const struct transactions *all, struct str group_id)
{
    return map_find(&all->groups, group_id) != NULL;
}

static size_t txn_offset_bytes(const struct txn_offset *offset)
{
    return sizeof(*offset) + offset->group_id.len + offset->metadata.len;
}

/* Makes `oldest` the first offset of the place of `offset`; NULL empties it. */
static void transactions_set_oldest(struct transactions *all,
                                    const struct txn_offset *offset,
                                    struct txn_offset *oldest)
{
    struct map *places = map_find(&all->groups, offset->group_id);

    if (places == NULL) {
        places = MEM_NEW(struct map);
        (void)map_put(&all->groups, offset->group_id, places);
    }
    if (oldest != NULL) {
        (void)map_put(places, KEY_OF(offset->partition), oldest);
        return;
    }
    (void)map_remove(places, KEY_OF(offset->partition));
    if (map_count(places) == 0) {
        (void)map_remove(&all->groups, offset->group_id);
        map_fini(places);
        mem_free(places);
    }
}

/* Puts the offset into the chain of its place, in the order of the numbers. */
static void transactions_link(struct transactions *all,
                              struct txn_offset *offset)
{
    struct txn_offset *oldest =
        transactions_find_offset(all, offset->group_id, offset->partition);
    struct txn_offset **at = &oldest;
    int64_t number = 0;

    while (*at != NULL &&
           (offset->number == 0 || (*at)->number < offset->number)) {
        number = (*at)->number;
        at = &(*at)->later;
    }
    if (offset->number == 0) {
        offset->number = number + 1;
    }
    offset->later = *at;
    *at = offset;
    transactions_set_oldest(all, offset, oldest);
    all->digest += txn_offset_fingerprint(offset);
    all->open_bytes += txn_offset_bytes(offset);
}

static void transactions_free_offset(struct transactions *all,
                                     struct txn_offset *offset)
{
    struct txn_offset *oldest =
        transactions_find_offset(all, offset->group_id, offset->partition);
    struct txn_offset **at = &oldest;

    while (*at != offset) {
        must(*at != NULL);
        at = &(*at)->later;
    }
    *at = offset->later;
    transactions_set_oldest(all, offset, oldest);
    all->digest -= txn_offset_fingerprint(offset);
    all->open_bytes -= txn_offset_bytes(offset);
    mem_free(offset);
}

const struct txn_offset *
transactions_put_offset(struct transactions *all,
                        struct transaction *transaction,
                        const struct txn_offset *offset)
{
    struct txn_offset *copy = mem_alloc(txn_offset_bytes(offset));
    struct txn_offset *old = transaction_find_offset(
        all, transaction, offset->group_id, offset->partition);
    char *text = (char *)(copy + 1);

    *copy = *offset;
    copy->group_id = transactions_copy(&text, offset->group_id);
    copy->metadata = transactions_copy(&text, offset->metadata);
    copy->transaction = transaction;
    if (old != NULL) {
        copy->slot = old->slot;
        transactions_free_offset(all, old);
    } else {
        transaction->offsets =
            transactions_grow(transaction->offsets, transaction->offsets_count,
                              sizeof(struct txn_offset *));
        copy->slot = transaction->offsets_count++;
    }
    transaction->offsets[copy->slot] = copy;
    transactions_link(all, copy);
    return copy;
}

void transactions_clear_offsets(struct transactions *all,
                                struct transaction *transaction)
{
    for (int32_t i = 0; i < transaction->offsets_count; i++) {
        transactions_free_offset(all, transaction->offsets[i]);
    }
    mem_free(transaction->offsets);
    transaction->offsets = NULL;
    transaction->offsets_count = 0;
}

bool transactions_supersede(struct transactions *all, struct txn_offset *offset)
{
    if (offset->is_superseded) {
        return false;
    }
    all->digest -= txn_offset_fingerprint(offset);
    offset->is_superseded = true;
    all->digest += txn_offset_fingerprint(offset);
    return true;
}

bool transactions_supersede_group(struct transactions *all, struct str group_id)
{
    const struct map *places = map_find(&all->groups, group_id);
    struct str key;
    void *oldest;

    if (places == NULL) {
        return false;
    }
    for (size_t at = 0; map_next(places, &at, &key, &oldest);) {
        for (struct txn_offset *o = oldest; o != NULL; o = o->later) {
            (void)transactions_supersede(all, o);
        }
    }
    return true;
}
