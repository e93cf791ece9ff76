/* cache_core.c - see cache_core.h. A spare entry with pins is in no list. */
#include "cluster/tier/cache_core.h"

#include "base/must.h"

void cache_init(struct cache *cache)
{
    for (size_t i = 0; i < ARRAY_COUNT(cache->lists); i++) {
        list_init(&cache->lists[i]);
    }
}

/* NULL: no entry is listed in this state. */
static struct cache_entry *cache_oldest(const struct cache *cache,
                                        enum cache_state state)
{
    const struct list *list = &cache->lists[state];

    return list_is_empty(list)
               ? NULL
               : container_of(list->next, struct cache_entry, node);
}

static void cache_count(struct cache *cache, const struct cache_entry *entry,
                        int sign)
{
    bool is_busy = entry->state == CACHE_LOADING || entry->state == CACHE_HELD;

    cache->queued_count += entry->state == CACHE_QUEUED ? sign : 0;
    cache->busy_bytes += is_busy ? sign * entry->bytes : 0;
    cache->used_bytes +=
        is_busy || entry->state == CACHE_SPARE ? sign * entry->bytes : 0;
}

static void cache_move(struct cache *cache, struct cache_entry *entry,
                       enum cache_state state)
{
    cache_count(cache, entry, -1);
    entry->state = state;
    cache_count(cache, entry, 1);
    list_remove(&entry->node);
    if (state != CACHE_SPARE || entry->pins == 0) {
        list_push(&cache->lists[state], &entry->node);
    }
}

bool cache_admits(const struct cache *cache, int64_t bytes, bool is_ahead)
{
    return is_ahead ? cache->queued_count == 0 &&
                          cache->busy_bytes + bytes <= cache->limit_bytes / 2
                    : cache->queued_count < CACHE_QUEUE_MAX;
}

void cache_add(struct cache *cache, struct cache_entry *entry, int64_t now_ms)
{
    entry->state = CACHE_QUEUED;
    entry->touched_ms = now_ms;
    cache_count(cache, entry, 1);
    list_push(&cache->lists[CACHE_QUEUED], &entry->node);
    cache_pump(cache);
}

void cache_loaded(struct cache *cache, struct cache_entry *entry, bool is_good,
                  int64_t now_ms)
{
    must(entry->state == CACHE_LOADING);
    entry->touched_ms = now_ms;
    cache_move(cache, entry, is_good ? CACHE_HELD : CACHE_FAILED);
}

void cache_touch(struct cache *cache, struct cache_entry *entry,
                 bool is_finished, int64_t now_ms)
{
    entry->touched_ms = now_ms;
    if (entry->state >= CACHE_HELD) {
        cache_move(cache, entry, is_finished ? CACHE_SPARE : CACHE_HELD);
    }
}

void cache_pin(struct cache_entry *entry)
{
    must(entry->state >= CACHE_HELD);
    entry->pins++;
    if (entry->state == CACHE_SPARE) {
        list_remove(&entry->node);
    }
}

void cache_unpin(struct cache *cache, struct cache_entry *entry)
{
    must(entry->pins > 0);
    if (--entry->pins == 0 && entry->state == CACHE_SPARE) {
        cache_move(cache, entry, CACHE_SPARE);
    }
}

void cache_remove(struct cache *cache, struct cache_entry *entry)
{
    cache_count(cache, entry, -1);
    list_remove(&entry->node);
    cache->drop(entry);
}

void cache_pump(struct cache *cache)
{
    struct cache_entry *next;

    while ((next = cache_oldest(cache, CACHE_QUEUED)) != NULL) {
        struct cache_entry *spare = cache_oldest(cache, CACHE_SPARE);
        bool fits = cache->used_bytes + next->bytes <= cache->limit_bytes;

        if (!fits && spare != NULL) {
            cache_remove(cache, spare);
        } else if (fits || cache->busy_bytes == 0) {
            cache_move(cache, next, CACHE_LOADING);
            cache->load(next);
        } else {
            return;
        }
    }
}

static void cache_expire_list(struct cache *cache, enum cache_state state,
                              int64_t until_ms)
{
    list_each_safe(node, &cache->lists[state])
    {
        struct cache_entry *entry =
            container_of(node, struct cache_entry, node);

        if (entry->touched_ms <= until_ms && state == CACHE_HELD) {
            cache_move(cache, entry, CACHE_SPARE);
        } else if (entry->touched_ms <= until_ms) {
            cache_remove(cache, entry);
        }
    }
}

void cache_expire(struct cache *cache, int64_t now_ms)
{
    cache_expire_list(cache, CACHE_QUEUED, now_ms - CACHE_HOLD_MS);
    cache_expire_list(cache, CACHE_FAILED, now_ms - CACHE_HOLD_MS);
    cache_expire_list(cache, CACHE_HELD, now_ms - CACHE_HOLD_MS);
    cache_expire_list(cache, CACHE_SPARE, now_ms - CACHE_IDLE_MS);
    cache_pump(cache);
}
