/* tier_cache.c - the trailers and blocks in memory, and the reads that wait
 * for them.
 *
 * Readers on any thread look entries up under one lock. Loads end on the
 * control loop, which wakes the fetches and jobs of the partition. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/clock.h"

#include <errno.h>
#include <unistd.h>

enum {
    TIER_TICK_MS = 1000,
    TIER_FAILURE_MS = 1000, /* how long readers get the error of a load */
    /* A block counts as at least so large, which bounds the open files. */
    TIER_BLOCK_BYTES_MIN = 256 << 10,
    TIER_TRAILERS_BYTES_MIN = 1 << 20,
};

struct cached_key {
    int64_t index;
    int64_t random;
};

static int64_t tier_now_ms(void)
{
    return clock_now_us() / 1000;
}

void tier_cache_lock(struct tier *tier)
{
    must(pthread_mutex_lock(&tier->cache.lock) == 0);
}

void tier_cache_unlock(struct tier *tier)
{
    must(pthread_mutex_unlock(&tier->cache.lock) == 0);
}

static struct cached_part *cached_part_of(struct cache_entry *entry)
{
    return container_of(entry, struct cached_part, entry);
}

static struct cached_block *cached_block_of(struct cached_part *part)
{
    return container_of(part, struct cached_block, part);
}

/* ---- a block as a file ---- */

static enum err cached_file_read(struct file *file, uint64_t position,
                                 void *into, size_t bytes, size_t *got,
                                 struct why *why)
{
    ssize_t count = pread(file->fd, into, bytes, (off_t)position);

    *got = count < 0 ? 0 : (size_t)count;
    return count < 0 ? why_set(why, ERR_DISK, "could not read %s: %s",
                               file->path, strerror(errno))
                     : ERR_NONE;
}

static enum err cached_file_close(struct file *file, struct why *why)
{
    struct cached_block *block = container_of(file, struct cached_block, file);
    struct tier *tier = block->part.object->tier;

    (void)why;
    tier_cache_lock(tier);
    cache_unpin(&tier->cache.blocks, &block->part.entry);
    cache_pump(&tier->cache.blocks);
    tier_cache_unlock(tier);
    return ERR_NONE;
}

static const struct disk_ops cached_disk_ops = {.read = cached_file_read,
                                                .close = cached_file_close};
static struct disk cached_disk = {&cached_disk_ops};
static char cached_path[] = "a block of the store";

/* ---- entries ---- */

static void cached_object_drop(struct cache_entry *entry)
{
    struct cached_object *object = cached_part_of(entry)->object;
    struct cached_key key = {object->row->index, object->row->random};

    (void)map_remove(&object->tier->cache.objects, str_sub(&key, sizeof(key)));
    sorted_list_item_unref(object->row);
    trailer_fini(&object->trailer);
    mem_free(object->blocks);
    mem_free(object);
}

static void cached_block_drop(struct cache_entry *entry)
{
    struct cached_block *block = cached_block_of(cached_part_of(entry));
    struct cached_object *object = block->part.object;

    object->blocks[block->number] = NULL;
    cache_unpin(&object->tier->cache.trailers, &object->part.entry);
    if (block->file.fd >= 0) {
        (void)close(block->file.fd);
    }
    mem_free(block->batches.items);
    mem_free(block);
}

static void cached_part_load(struct cache_entry *entry)
{
    struct cached_part *part = cached_part_of(entry);
    struct tier *tier = part->object->tier;

    part->own = tier->cache.own;
    store_pool_submit(tier->readers, &part->job);
}

static void tier_cache_wake_fetches(struct tier *tier,
                                    const struct tier_object *row)
{
    tier->replicas.wake(tier->replicas.arg, row->topic_id, row->partition);
}

/* Under the lock. */
static void cached_part_arrive(struct cached_part *part)
{
    struct cached_object *object = part->object;
    struct tier_cache *cache = &object->tier->cache;
    bool is_trailer = part == &object->part;

    part->failed_ms = tier_now_ms();
    cache_loaded(is_trailer ? &cache->trailers : &cache->blocks, &part->entry,
                 !part->err, tier_now_ms());
    if (is_trailer && !part->err) {
        object->blocks = mem_zalloc(object->trailer.blocks_count *
                                    sizeof(struct cached_block *));
        if (object->wanted_offset >= 0) {
            (void)tier_cache_block(
                object, trailer_find(&object->trailer, object->wanted_offset),
                false);
        }
    }
    cache->arrivals++;
    cache_pump(&cache->trailers);
    cache_pump(&cache->blocks);
}

static void cached_part_loaded(struct store_job *job)
{
    struct cached_part *part = container_of(job, struct cached_part, job);
    const struct tier_object *row = part->object->row;
    struct tier *tier = part->object->tier;
    int64_t number = part == &part->object->part
                         ? TIER_TRAILER
                         : (int64_t)cached_block_of(part)->number;

    if (tier->is_stopped) {
        return;
    }
    tier_note_result(tier, TIER_GET,
                     part->err == ERR_DISK ? &part->failure : NULL);
    if (part->err == ERR_DAMAGED) {
        tier_note_damage(tier, row, number, &part->failure);
    } else if (!part->err) {
        tier_clear_damage(tier, row, number);
    }
    (void)sorted_list_item_ref(row);
    tier_cache_lock(tier);
    cached_part_arrive(part);
    tier_cache_unlock(tier);
    tier_cache_wake(tier, &(struct tier_key){row->topic_id, row->partition});
    tier_cache_wake_fetches(tier, row);
    sorted_list_item_unref(row);
}

static void tier_cache_keep_ticking(struct tier *tier)
{
    if (!tier->cache.is_ticking) {
        tier->cache.is_ticking = true;
        mail_send(tier->loop, &tier->cache.start_ticking);
    }
}

/* Whether a reader should load the part again. A reader skips the damage of a
 * lost object, and may need many such failures at one time. */
static bool cached_part_is_stale(const struct cached_part *part, bool is_lost)
{
    return part->entry.state == CACHE_FAILED &&
           tier_now_ms() - part->failed_ms >= TIER_FAILURE_MS &&
           (!is_lost || part->err != ERR_DAMAGED);
}

struct cached_object *tier_cache_object(struct tier *tier,
                                        const struct tier_object *row,
                                        bool is_ahead)
{
    struct cache *trailers = &tier->cache.trailers;
    struct cached_key key = {row->index, row->random};
    struct cached_object *object =
        map_find(&tier->cache.objects, str_sub(&key, sizeof(key)));
    int64_t bytes = (int64_t)sizeof(*object) + 2 * (int64_t)row->trailer_bytes;

    if (object != NULL &&
        !cached_part_is_stale(&object->part, row->state == TIER_LOST)) {
        object->is_lost = row->state == TIER_LOST;
        cache_touch(trailers, &object->part.entry, true, tier_now_ms());
        return object;
    }
    if (object != NULL) {
        cache_remove(trailers, &object->part.entry);
    }
    if (!cache_admits(trailers, bytes, is_ahead)) {
        return NULL;
    }
    object = MEM_NEW(struct cached_object);
    object->part.entry.bytes = bytes;
    object->part.object = object;
    object->part.job = (struct store_job){.run = tier_load_trailer,
                                          .done = cached_part_loaded};
    object->tier = tier;
    object->row = sorted_list_item_ref(row);
    object->wanted_offset = -1;
    (void)map_put(&tier->cache.objects, str_sub(&key, sizeof(key)), object);
    cache_add(trailers, &object->part.entry, tier_now_ms());
    tier_cache_keep_ticking(tier);
    return object;
}

struct cached_block *tier_cache_block(struct cached_object *object,
                                      uint32_t number, bool is_ahead)
{
    struct cache *blocks = &object->tier->cache.blocks;
    struct cached_block *block = object->blocks[number];
    int64_t bytes = MAX(object->trailer.blocks[number].bytes,
                        (uint32_t)TIER_BLOCK_BYTES_MIN);

    if (block != NULL && !cached_part_is_stale(&block->part, object->is_lost)) {
        return block;
    }
    if (block != NULL) {
        cache_remove(blocks, &block->part.entry);
    }
    if (!cache_admits(blocks, bytes, is_ahead)) {
        return NULL;
    }
    block = object->blocks[number] = MEM_NEW(struct cached_block);
    block->part.entry.bytes = bytes;
    block->part.object = object;
    block->part.job =
        (struct store_job){.run = tier_load_block, .done = cached_part_loaded};
    block->number = number;
    block->file =
        (struct file){.disk = &cached_disk, .fd = -1, .path = cached_path};
    cache_pin(&object->part.entry);
    cache_add(blocks, &block->part.entry, tier_now_ms());
    return block;
}

void tier_cache_touch(struct cached_block *block, bool is_finished)
{
    cache_touch(&block->part.object->tier->cache.blocks, &block->part.entry,
                is_finished, tier_now_ms());
}

/* ---- waiting ---- */

bool tier_cache_wait(struct tier *tier, struct log_tier_wait *wait)
{
    bool is_stopped;

    tier_cache_lock(tier);
    is_stopped = tier->is_stopped;
    if (!is_stopped && wait->arrivals != tier->cache.arrivals) {
        mail_send(wait->loop, &wait->mail);
    } else if (!is_stopped) {
        list_push(&tier->cache.waits, &wait->node);
        tier_cache_keep_ticking(tier);
    }
    tier_cache_unlock(tier);
    return !is_stopped;
}

void tier_cache_wake(struct tier *tier, const struct tier_key *key)
{
    tier_cache_lock(tier);
    list_each_safe(node, &tier->cache.waits)
    {
        struct log_tier_wait *wait =
            container_of(node, struct log_tier_wait, node);
        const struct tier_key *of =
            &container_of(wait->tier, struct tier_log, calls)->key;

        if (key == NULL || (uuid_eq(of->topic_id, key->topic_id) &&
                            of->partition == key->partition)) {
            list_remove(node);
            mail_send(wait->loop, &wait->mail);
        }
    }
    tier_cache_unlock(tier);
}

/* A queued load expires unless its reader asks for it again. */
static void tier_cache_remind(struct tier *tier, struct cache *cache,
                              int64_t now_ms)
{
    list_each(node, &cache->lists[CACHE_QUEUED])
    {
        struct cache_entry *entry =
            container_of(node, struct cache_entry, node);

        if (now_ms - entry->touched_ms >= CACHE_HOLD_MS / 2) {
            tier_cache_wake_fetches(tier, cached_part_of(entry)->object->row);
        }
    }
}

static void tier_cache_tick(struct env_timer *timer)
{
    struct tier *tier = container_of(timer, struct tier, cache.tick);
    struct tier_cache *cache = &tier->cache;
    int64_t now_ms = tier_now_ms();

    if (tier->is_stopped) {
        return;
    }
    tier_cache_lock(tier);
    tier_cache_remind(tier, &cache->trailers, now_ms);
    tier_cache_remind(tier, &cache->blocks, now_ms);
    cache_expire(&cache->blocks, now_ms);
    cache_expire(&cache->trailers, now_ms);
    cache->is_ticking = map_count(&cache->objects) > 0;
    if (cache->is_ticking) {
        env_timer_set(tier->env, timer, TIER_TICK_MS);
    }
    tier_cache_unlock(tier);
    tier_cache_wake(tier, NULL);
}

static void tier_cache_start_ticking(struct mail *mail)
{
    struct tier *tier = container_of(mail, struct tier, cache.start_ticking);

    env_timer_set(tier->env, &tier->cache.tick, TIER_TICK_MS);
}

void tier_cache_init(struct tier *tier)
{
    struct tier_cache *cache = &tier->cache;
    int64_t bytes = tier->options.cache_bytes;

    must(pthread_mutex_init(&cache->lock, NULL) == 0);
    cache->blocks = (struct cache){.limit_bytes = bytes,
                                   .load = cached_part_load,
                                   .drop = cached_block_drop};
    cache->trailers = (struct cache){
        .limit_bytes = MAX(bytes / 16, (int64_t)TIER_TRAILERS_BYTES_MIN),
        .load = cached_part_load,
        .drop = cached_object_drop};
    cache_init(&cache->blocks);
    cache_init(&cache->trailers);
    list_init(&cache->waits);
    cache->start_ticking.deliver = tier_cache_start_ticking;
    cache->tick.fire = tier_cache_tick;
}

void tier_cache_fini(struct tier *tier)
{
    struct tier_cache *cache = &tier->cache;
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&cache->objects, &at, &key, &found);) {
        struct cached_object *object = found;

        for (uint32_t i = 0;
             object->blocks != NULL && i < object->trailer.blocks_count; i++) {
            if (object->blocks[i] != NULL) {
                cache_remove(&cache->blocks, &object->blocks[i]->part.entry);
            }
        }
        cache_remove(&cache->trailers, &object->part.entry);
    }
    map_fini(&cache->objects);
    (void)pthread_mutex_destroy(&cache->lock);
}
