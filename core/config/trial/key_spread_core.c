/* key_spread_core.c - see key_spread_core.h. */
#include "config/trial/key_spread_core.h"

#include "base/murmur2.h"

struct key_spread_entry {
    int32_t partition; /* of its first record */
    bool is_elsewhere; /* a later record is in another partition */
    bool is_placed;
    bool is_stray;
    bool has_value;
    bool has_tombstone;
};

void key_spread_add(struct key_spread *spread,
                    const struct key_spread_record *record, int32_t partitions)
{
    struct key_spread_entry *entry = map_find(&spread->keys, record->key);

    if (entry == NULL) {
        entry = ARENA_NEW(&spread->arena, struct key_spread_entry);
        entry->partition = record->partition;
        (void)map_put(&spread->keys, record->key, entry);
    }
    entry->is_elsewhere |= record->partition != entry->partition;
    entry->is_placed |= record->is_placed;
    entry->is_stray |=
        record->is_placed &&
        record->partition != murmur2_partition(record->key, partitions);
    entry->has_value |= !record->is_tombstone;
    entry->has_tombstone |= record->is_tombstone;
}

struct plan_spread key_spread_finish(struct key_spread *spread)
{
    struct plan_spread counts = {0};
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&spread->keys, &at, &key, &value);) {
        const struct key_spread_entry *entry = value;
        bool is_split = entry->is_placed && entry->is_elsewhere;

        counts.keys++;
        counts.split += is_split;
        counts.apart += is_split && entry->has_value && entry->has_tombstone;
        counts.stray += entry->is_stray;
    }
    map_fini(&spread->keys);
    arena_reset(&spread->arena);
    return counts;
}
