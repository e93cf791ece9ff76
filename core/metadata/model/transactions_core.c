/* transactions_core.c - the maps and lists of the transactional ids, and their
 * digest. */
#include "metadata/model/transactions_core_private.h"

#include "base/array.h"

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
    fingerprint_int(&h, head->has_aborted);
    return h;
}

void transactions_init(struct transactions *all)
{
    *all = (struct transactions){0};
    list_init(&all->active);
    list_init(&all->idle);
    list_init(&all->added);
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

struct transaction *transactions_step(const struct transactions *all,
                                      struct transactions_cursor *cursor)
{
    const struct transaction *last =
        transactions_find_producer(all, cursor->producer_id);
    struct list *node = last != NULL && last->number == cursor->number
                            ? last->added.next
                            : all->added.next;

    for (; node != &all->added; node = node->next) {
        struct transaction *it = container_of(node, struct transaction, added);

        if (it->number > cursor->number) {
            *cursor =
                (struct transactions_cursor){it->number, it->head.producer.id};
            return it;
        }
    }
    return NULL;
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
                                        .head = txn_head_none(),
                                        .number = ++all->last_number};
    list_push(&all->added, &transaction->added);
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
    list_remove(&transaction->added);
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

bool transactions_has_partition(const struct transaction *transaction,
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
    (void)ARRAY_PUSH_LEAN(NULL, transaction->partitions,
                          transaction->partitions_count);
    memmove(&transaction->partitions[at + 1], &transaction->partitions[at],
            (size_t)(count - at) * sizeof(partition));
    transaction->partitions[at] = partition;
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
