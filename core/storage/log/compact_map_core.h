/* compact_map_core.h - the latest offset of each key, in bounded memory.
 *
 * A key is kept as 128 bits of hashes, the first 64 of them keyed with a secret
 * (map.h), so that clients cannot choose keys that collide. Grows by doubling;
 * at most keys_max keys, 32 to 64 bytes each. Pure. */
#ifndef COMPACT_COMPACT_MAP_CORE_H
#define COMPACT_COMPACT_MAP_CORE_H

#include "base/str.h"

struct compact_slot;

struct compact_map {
    struct compact_slot *slots; /* private from here on */
    size_t capacity;            /* a power of two, or 0 */
    size_t count;
    size_t keys_max;
};

/* The keys that a map may have on a broker with this limits.memory: those that
 * fit into a quarter of it, but into 48 MiB at least and 1.5 GiB at most. While
 * a map doubles, it needs half as much again. */
size_t compact_map_keys_for(uint64_t memory_bytes);
/* Empty. keys_max: at least 1. */
void compact_map_init(struct compact_map *map, size_t keys_max);
void compact_map_fini(struct compact_map *map);
/* The key was last seen at offset, which only grows from call to call. False:
 * the key is new and there is no room for it. */
MUST_USE bool compact_map_put(struct compact_map *map, struct str key,
                              int64_t offset);
/* -1: the key is not known. */
int64_t compact_map_find(const struct compact_map *map, struct str key);

#endif
