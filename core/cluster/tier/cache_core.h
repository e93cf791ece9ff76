/* cache_core.h - which loads begin, and which entries leave a cache.
 *
 * An entry is *held* until a reader has finished it, or has left it alone for
 * ten seconds. Only then can it give way, so a full cache never evicts what was
 * loaded and not read. Further loads queue in order, and one always fits.
 * Reading ahead takes only spare room, and at most half of the cache.
 * Pure; the caller has a lock. */
#ifndef TIER_CACHE_CORE_H
#define TIER_CACHE_CORE_H

#include "base/list.h"

enum {
    CACHE_HOLD_MS = 10000,
    CACHE_IDLE_MS = 60000, /* then a spare entry frees its memory */
    CACHE_QUEUE_MAX = 4096,
};

enum cache_state {
    CACHE_QUEUED,
    CACHE_LOADING,
    CACHE_FAILED,
    CACHE_HELD,
    CACHE_SPARE,
};

struct cache_entry {
    int64_t bytes;
    int64_t touched_ms;
    enum cache_state state;
    int32_t pins;     /* a pinned entry stays */
    struct list node; /* private */
};

struct cache {
    int64_t limit_bytes;
    void (*load)(struct cache_entry *entry);
    void (*drop)(struct cache_entry *entry); /* frees it */
    int64_t used_bytes;                      /* private from here on */
    int64_t busy_bytes;                      /* loading or held */
    int32_t queued_count;
    struct list lists[CACHE_SPARE + 1]; /* by state; the oldest first */
};

/* The caller has set the first three fields. */
void cache_init(struct cache *cache);
/* Whether it takes a new entry of this size. */
bool cache_admits(const struct cache *cache, int64_t bytes, bool is_ahead);
/* Adds an admitted entry whose size is set. May call load and drop. */
void cache_add(struct cache *cache, struct cache_entry *entry, int64_t now_ms);
/* Its load has ended. */
void cache_loaded(struct cache *cache, struct cache_entry *entry, bool is_good,
                  int64_t now_ms);
/* A reader wants it, or has finished it. */
void cache_touch(struct cache *cache, struct cache_entry *entry,
                 bool is_finished, int64_t now_ms);
/* Only for a loaded entry. */
void cache_pin(struct cache_entry *entry);
void cache_unpin(struct cache *cache, struct cache_entry *entry);
/* Drops an entry that is neither loading nor pinned. */
void cache_remove(struct cache *cache, struct cache_entry *entry);
/* Begins the loads that fit. Call it after the calls above. */
void cache_pump(struct cache *cache);
/* Lets time pass: call it each second while the cache has entries. */
void cache_expire(struct cache *cache, int64_t now_ms);

#endif
