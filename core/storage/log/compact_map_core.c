/* compact_map_core.c - open addressing; nothing is ever removed. */
#include "storage/log/compact_map_core.h"

#include "base/checksum.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"

enum {
    COMPACT_SLOTS_MIN = 1024,
    COMPACT_LIMIT_SLOTS_MIN = 2 << 20,
    /* Doubling a larger map would hold a disk thread for seconds. */
    COMPACT_LIMIT_SLOTS_MAX = 64 << 20,
};

struct compact_slot {
    uint64_t hashes[2];
    int64_t above; /* the offset + 1; 0: the slot is free */
};

size_t compact_map_keys_for(uint64_t memory_bytes)
{
    size_t slots = COMPACT_LIMIT_SLOTS_MIN;

    while (slots < COMPACT_LIMIT_SLOTS_MAX &&
           2 * slots * sizeof(struct compact_slot) <= memory_bytes / 4) {
        slots *= 2;
    }
    return slots / 4 * 3;
}

void compact_map_init(struct compact_map *map, size_t keys_max)
{
    must(keys_max > 0);
    *map = (struct compact_map){.keys_max = keys_max};
}

void compact_map_fini(struct compact_map *map)
{
    mem_free(map->slots);
    *map = (struct compact_map){0};
}

/* The slot of the key, or the free one where it belongs. */
static struct compact_slot *compact_map_slot(const struct compact_map *map,
                                             const uint64_t hashes[2])
{
    size_t at = (size_t)hashes[0] & (map->capacity - 1);

    while (map->slots[at].above != 0 &&
           (map->slots[at].hashes[0] != hashes[0] ||
            map->slots[at].hashes[1] != hashes[1])) {
        at = (at + 1) & (map->capacity - 1);
    }
    return &map->slots[at];
}

static void compact_map_hash(struct str key, uint64_t hashes[2])
{
    hashes[0] = map_hash(key);
    hashes[1] = checksum_xxh64(key, hashes[0]);
}

static void compact_map_grow(struct compact_map *map)
{
    struct compact_map old = *map;

    map->capacity = MAX(2 * old.capacity, (size_t)COMPACT_SLOTS_MIN);
    map->slots = mem_zalloc(map->capacity * sizeof(map->slots[0]));
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].above != 0) {
            *compact_map_slot(map, old.slots[i].hashes) = old.slots[i];
        }
    }
    mem_free(old.slots);
}

bool compact_map_put(struct compact_map *map, struct str key, int64_t offset)
{
    struct compact_slot *slot;
    uint64_t hashes[2];

    if (map->count >= map->capacity / 4 * 3 && map->count < map->keys_max) {
        compact_map_grow(map);
    }
    compact_map_hash(key, hashes);
    slot = compact_map_slot(map, hashes);
    if (slot->above == 0) {
        if (map->count == map->keys_max) {
            return false;
        }
        map->count++;
        slot->hashes[0] = hashes[0];
        slot->hashes[1] = hashes[1];
    }
    slot->above = offset + 1;
    return true;
}

int64_t compact_map_find(const struct compact_map *map, struct str key)
{
    uint64_t hashes[2];

    if (map->count == 0) {
        return -1;
    }
    compact_map_hash(key, hashes);
    return compact_map_slot(map, hashes)->above - 1;
}
