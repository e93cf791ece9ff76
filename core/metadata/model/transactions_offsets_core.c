/* transactions_offsets_core.c - the pending offsets. Each is in the array of
 * its transaction, and in the chain of its place: a group and a partition. */
#include "metadata/model/transactions_core_private.h"

#include "base/array.h"
#include "base/must.h"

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

struct txn_offset *transactions_find_offset(const struct transactions *all,
                                            struct str group_id,
                                            struct txn_partition partition)
{
    const struct map *places =
        map_count(&all->groups) == 0 ? NULL : map_find(&all->groups, group_id);

    return places == NULL ? NULL : map_find(places, KEY_OF(partition));
}

struct txn_offset *transactions_find_own_offset(
    const struct transactions *all, const struct transaction *transaction,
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

size_t transactions_count_groups(const struct transactions *all)
{
    return map_count(&all->groups);
}

bool transactions_next_group(const struct transactions *all, size_t *at,
                             struct str *group_id)
{
    void *places;

    return map_next(&all->groups, at, group_id, &places);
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
    struct txn_offset *old = transactions_find_own_offset(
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
        copy->slot = transaction->offsets_count;
        (void)ARRAY_PUSH_LEAN(NULL, transaction->offsets,
                              transaction->offsets_count);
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
