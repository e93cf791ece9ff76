/* tier_core.c - see tier_core.h. */
#include "metadata/model/tier_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "metadata/model/brokers_core.h"

#include <stdio.h>

static const char *const tier_state_names[] = {[TIER_UPLOADING] = "uploading",
                                               [TIER_STORED] = "stored",
                                               [TIER_LOST] = "lost",
                                               [TIER_DELETING] = "deleting"};

const char *tier_state_name(enum tier_state state)
{
    return tier_state_names[state];
}

bool tier_state_find(struct str name, enum tier_state *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(tier_state_names); i++) {
        if (str_eq(name, str_of(tier_state_names[i]))) {
            *out = (enum tier_state)i;
            return true;
        }
    }
    return false;
}

struct tier_object *tier_object_new(const struct tier_object *from,
                                    struct str topic)
{
    struct tier_object *object =
        sorted_list_item_new(sizeof(*object) + topic.len + 1);

    *object = *from;
    memcpy(object->topic, topic.ptr, topic.len);
    object->topic[topic.len] = '\0';
    return object;
}

const char *tier_object_name(const struct tier_object *object,
                             char into[TIER_NAME_BYTES])
{
    (void)snprintf(
        into, TIER_NAME_BYTES, "log/%s-%d/%020lld-%016llx-%lld", object->topic,
        (int)object->partition, (long long)object->first_offset,
        (unsigned long long)object->random, (long long)object->index);
    return into;
}

static uint64_t tier_object_fingerprint(const struct tier_object *o)
{
    const int64_t numbers[] = {
        o->partition,     o->leader_epoch, o->first_offset,
        o->end_offset,    o->records_end,  o->bytes,
        o->oldest_at_ms,  o->newest_at_ms, o->index,
        o->random,        o->state,        o->was_stored,
        o->trailer_bytes, o->trailer_crc,  o->deleting_since_ms};
    uint64_t h = 0;

    fingerprint_text(&h, str_of(o->topic));
    fingerprint_uuid(&h, o->topic_id);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        fingerprint_int(&h, numbers[i]);
    }
    return h;
}

/* ---- a partition ---- */

struct tier_partition *tier_partition_new(int64_t start)
{
    struct tier_partition *tier = MEM_NEW(struct tier_partition);

    atomic_init(&tier->refs, 1);
    tier->log_start = tier->tiered_end = start;
    return tier;
}

struct tier_partition *tier_partition_copy(const struct tier_partition *from)
{
    struct tier_partition *tier = tier_partition_new(from->log_start);

    tier->tiered_end = from->tiered_end;
    tier->bytes = from->bytes;
    tier->upload = sorted_list_item_ref(from->upload);
    sorted_list_copy(&tier->objects, &from->objects);
    tier_partition_set_spans(tier, from->spans, from->spans_count);
    return tier;
}

const struct tier_partition *
tier_partition_ref(const struct tier_partition *tier)
{
    if (tier != NULL) {
        atomic_fetch_add_explicit(
            &((struct tier_partition *)(uintptr_t)tier)->refs, 1,
            memory_order_relaxed);
    }
    return tier;
}

void tier_partition_unref(const struct tier_partition *tier)
{
    struct tier_partition *own = (struct tier_partition *)(uintptr_t)tier;

    if (own != NULL &&
        atomic_fetch_sub_explicit(&own->refs, 1, memory_order_acq_rel) == 1) {
        sorted_list_fini(&own->objects);
        sorted_list_item_unref(own->upload);
        mem_free(own->spans);
        mem_free(own);
    }
}

static int tier_compare_end(const void *item, const void *key)
{
    const struct tier_object *object = item;

    return object->end_offset <= *(const int64_t *)key ? -1 : 1;
}

int32_t tier_partition_seek(const struct tier_partition *tier, int64_t offset)
{
    return sorted_list_seek(&tier->objects, tier_compare_end, &offset);
}

const struct tier_object *tier_partition_find(const struct tier_partition *tier,
                                              int64_t offset)
{
    return tier == NULL || offset < tier->log_start
               ? NULL
               : tier_partition_at(tier, tier_partition_seek(tier, offset));
}

void tier_partition_insert(struct tier_partition *tier, int32_t place,
                           struct tier_object *object)
{
    tier->bytes += object->bytes;
    sorted_list_insert(&tier->objects, place, object,
                       tier_object_fingerprint(object));
}

void tier_partition_remove(struct tier_partition *tier, int32_t place)
{
    tier->bytes -= tier_partition_at(tier, place)->bytes;
    sorted_list_remove(&tier->objects, place);
}

void tier_partition_set_spans(struct tier_partition *tier,
                              const struct tier_span *spans, int32_t count)
{
    mem_free(tier->spans);
    tier->spans = count == 0 ? NULL : mem_alloc((size_t)count * sizeof(*spans));
    tier->spans_count = count;
    for (int32_t i = 0; i < count; i++) {
        tier->spans[i] = spans[i];
    }
}

uint64_t tier_partition_fingerprint(const struct tier_partition *tier)
{
    uint64_t h = tier->objects.digest;

    if (tier->upload != NULL) {
        h += tier_object_fingerprint(tier->upload);
    }
    fingerprint_int(&h, tier->log_start);
    fingerprint_int(&h, tier->tiered_end);
    for (int32_t i = 0; i < tier->spans_count; i++) {
        fingerprint_int(&h, tier->spans[i].producer_id);
        fingerprint_int(&h, tier->spans[i].producer_epoch);
        fingerprint_int(&h, tier->spans[i].is_committed);
    }
    return h;
}

/* ---- the cluster ---- */

void tier_store_fini(struct tier_store *store)
{
    sorted_list_fini(&store->deleting);
    mem_free(store->readers);
    *store = (struct tier_store){0};
}

bool tier_store_has_reader(const struct tier_store *store, int32_t broker_id)
{
    return broker_ids_have(store->readers, store->readers_count, broker_id);
}

static int tier_compare_deleting(const void *item, const void *key)
{
    const struct tier_object *a = item;
    const struct tier_object *b = key;

    if (a->deleting_since_ms != b->deleting_since_ms) {
        return a->deleting_since_ms < b->deleting_since_ms ? -1 : 1;
    }
    if (a->index != b->index) {
        return a->index < b->index ? -1 : 1;
    }
    return (a->random > b->random) - (a->random < b->random);
}

void tier_store_add_deleting(struct tier_store *store,
                             struct tier_object *object)
{
    sorted_list_insert(
        &store->deleting,
        sorted_list_seek(&store->deleting, tier_compare_deleting, object),
        object, tier_object_fingerprint(object));
}

int32_t tier_store_find_deleting(const struct tier_store *store,
                                 const struct tier_object *key)
{
    int32_t place =
        sorted_list_seek(&store->deleting, tier_compare_deleting, key);
    const struct tier_object *found = sorted_list_at(&store->deleting, place);

    return found != NULL && tier_compare_deleting(found, key) == 0 ? place : -1;
}

uint64_t tier_store_digest(const struct tier_store *store)
{
    uint64_t h = 0;

    if (!uuid_is_zero(store->id)) {
        fingerprint_uuid(&h, store->id);
        fingerprint_ids(&h, store->readers, store->readers_count);
    }
    return h + store->deleting.digest;
}
