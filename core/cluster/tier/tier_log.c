/* tier_log.c - see tier_log.h. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"
#include "base/must.h"

struct goal_mail {
    struct mail mail;
    struct tier *tier;
    struct tier_key key;
    struct tier_goal goal;
};

static struct tier_log *tier_log_from(struct log_tier *calls)
{
    return container_of(calls, struct tier_log, calls);
}

/* Gives a reference, or NULL. */
static const struct tier_partition *tier_log_take(struct tier_log *tiered)
{
    const struct tier_partition *objects;

    must(pthread_mutex_lock(&tiered->lock) == 0);
    objects = tier_partition_ref(tiered->objects);
    must(pthread_mutex_unlock(&tiered->lock) == 0);
    return objects;
}

static void tier_log_list(struct log_tier *calls, struct log_objects *out)
{
    const struct tier_partition *objects = tier_log_take(tier_log_from(calls));
    int32_t place =
        objects == NULL ? 0 : tier_partition_seek(objects, out->from);

    out->all_bytes = objects == NULL ? 0 : objects->bytes;
    while (objects != NULL && out->count < out->capacity &&
           place < objects->objects.count) {
        const struct tier_object *o = tier_partition_at(objects, place++);

        out->items[out->count++] = (struct log_object){
            o->first_offset, o->end_offset,   o->records_end, o->bytes,
            o->oldest_at_ms, o->newest_at_ms, o->leader_epoch};
    }
    tier_partition_unref(objects);
}

static enum err tier_log_read(struct log_tier *calls,
                              struct log_tier_read *read)
{
    struct tier_log *tiered = tier_log_from(calls);
    const struct tier_partition *objects = tier_log_take(tiered);
    enum err err = objects == NULL ? ERR_OFFSET_OUT_OF_RANGE
                                   : tier_read(tiered->tier, objects, read);

    tier_partition_unref(objects);
    return err;
}

static uint64_t tier_log_arrivals(struct log_tier *calls)
{
    return tier_log_from(calls)->tier->cache.arrivals;
}

static bool tier_log_wait(struct log_tier *calls, struct log_tier_wait *wait)
{
    const struct tier_log *tiered = tier_log_from(calls);

    wait->tier = calls;
    return !tiered->is_closing && tier_cache_wait(tiered->tier, wait);
}

struct tier_log *tier_log_open(struct tier *tier, struct log *log,
                               struct uuid topic_id, int32_t partition)
{
    struct tier_log *tiered = MEM_NEW(struct tier_log);

    atomic_init(&tiered->calls.log_start, -1);
    atomic_init(&tiered->calls.tiered_end, -1);
    tiered->calls.list = tier_log_list;
    tiered->calls.read = tier_log_read;
    tiered->calls.arrivals = tier_log_arrivals;
    tiered->calls.wait = tier_log_wait;
    tiered->tier = tier;
    tiered->log = log;
    tiered->key = (struct tier_key){topic_id, partition};
    must(pthread_mutex_init(&tiered->lock, NULL) == 0);
    log_set_tier(log, &tiered->calls);
    return tiered;
}

bool tier_log_update(struct tier_log *tiered,
                     const struct tier_partition *objects)
{
    const struct tier_partition *before = tiered->objects;
    int64_t log_start = tier_has_objects(objects) ? objects->log_start : -1;
    int64_t tiered_end = objects == NULL ? -1 : objects->tiered_end;
    bool has_changed = log_start != tiered->calls.log_start ||
                       tiered_end != tiered->calls.tiered_end;

    if (objects == before) {
        return false;
    }
    must(pthread_mutex_lock(&tiered->lock) == 0);
    tiered->objects = tier_partition_ref(objects);
    must(pthread_mutex_unlock(&tiered->lock) == 0);
    tiered->calls.tiered_end = tiered_end;
    tiered->calls.log_start = log_start;
    tier_partition_unref(before);
    return has_changed;
}

static void tier_log_deliver(struct mail *mail)
{
    struct goal_mail *sent = container_of(mail, struct goal_mail, mail);

    tier_tasks_take(sent->tier, sent->key, &sent->goal);
    mem_free(sent);
}

void tier_log_review(struct tier_log *tiered, int32_t leader_epoch,
                     int64_t lowest_start)
{
    const struct tier_goal *last = &tiered->sent_goal;
    struct tier_goal goal = {.leader_epoch = leader_epoch};
    struct goal_mail *sent;

    if (tiered->objects != NULL) {
        goal.upload_end = log_upload_end(tiered->log);
        goal.expired_end = log_local_expired_end(tiered->log);
        goal.own_start = log_local_start(tiered->log);
        goal.lowest_start = lowest_start;
    }
    if (goal.leader_epoch == last->leader_epoch &&
        goal.upload_end == last->upload_end &&
        goal.expired_end == last->expired_end &&
        goal.own_start == last->own_start &&
        goal.lowest_start == last->lowest_start) {
        return;
    }
    tiered->sent_goal = goal;
    sent = MEM_NEW(struct goal_mail);
    *sent = (struct goal_mail){.mail.deliver = tier_log_deliver,
                               .tier = tiered->tier,
                               .key = tiered->key,
                               .goal = goal};
    mail_send(tiered->tier->loop, &sent->mail);
}

void tier_log_close(struct tier_log *tiered)
{
    if (tiered != NULL) {
        tiered->is_closing = true;
    }
}

void tier_log_free(struct tier_log *tiered)
{
    if (tiered != NULL) {
        tier_partition_unref(tiered->objects);
        (void)pthread_mutex_destroy(&tiered->lock);
        mem_free(tiered);
    }
}
