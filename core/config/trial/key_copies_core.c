/* key_copies_core.c - only a key's last record in each partition counts. So a
 * key that was deleted in its former partition and then written to its new one
 * is fine. */
#include "config/trial/key_copies_core.h"

struct key_copies_entry {
    /* Its last record so far. */
    int64_t last_ms;
    int32_t partition;
    bool is_tombstone;
    /* Of its last records in the earlier partitions. */
    int32_t values;
    int64_t value_ms;     /* the newest */
    int64_t tombstone_ms; /* likewise; INT64_MIN: there is none */
};

static void key_copies_end_partition(struct key_copies_entry *entry)
{
    if (entry->is_tombstone) {
        entry->tombstone_ms = MAX(entry->tombstone_ms, entry->last_ms);
    } else {
        entry->values++;
        entry->value_ms = MAX(entry->value_ms, entry->last_ms);
    }
}

void key_copies_add(struct key_copies *copies,
                    const struct key_copies_record *record)
{
    struct key_copies_entry *entry = map_find(&copies->keys, record->key);

    if (entry == NULL) {
        entry = ARENA_NEW(&copies->arena, struct key_copies_entry);
        entry->value_ms = INT64_MIN;
        entry->tombstone_ms = INT64_MIN;
        (void)map_put(&copies->keys, record->key, entry);
    } else if (entry->partition != record->partition) {
        key_copies_end_partition(entry);
    }
    entry->last_ms = record->timestamp_ms;
    entry->partition = record->partition;
    entry->is_tombstone = record->is_tombstone;
}

struct key_copies_counts key_copies_finish(struct key_copies *copies)
{
    struct key_copies_counts counts = {0};
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&copies->keys, &at, &key, &value);) {
        struct key_copies_entry *entry = value;
        bool is_deleted;

        key_copies_end_partition(entry);
        is_deleted =
            entry->values > 0 && entry->tombstone_ms >= entry->value_ms;
        counts.keys++;
        counts.outdated += is_deleted || entry->values > 1;
        counts.deleted += is_deleted;
    }
    map_fini(&copies->keys);
    arena_reset(&copies->arena);
    return counts;
}
