/* brokers_core.c - copied whole at each change. */
#include "metadata/model/brokers_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/fingerprint.h"

static struct broker brokers_copy(struct arena *arena,
                                  const struct broker *from)
{
    struct broker_listener *listeners =
        arena_array(arena, (size_t)from->listeners_count, sizeof(*listeners));
    struct broker broker = *from;

    broker.rack = arena_str(arena, from->rack);
    for (int32_t i = 0; i < from->listeners_count; i++) {
        listeners[i].name = arena_str(arena, from->listeners[i].name);
        listeners[i].host = arena_str(arena, from->listeners[i].host);
        listeners[i].port = from->listeners[i].port;
    }
    broker.listeners = listeners;
    return broker;
}

struct brokers *brokers_with(const struct brokers *list,
                             const struct broker *broker)
{
    struct brokers *copy = MEM_NEW(struct brokers);
    int32_t old_count = list == NULL ? 0 : list->count;
    bool placed = false;

    atomic_init(&copy->refs, 1);
    copy->items =
        arena_array(&copy->arena, (size_t)old_count + 1, sizeof(*copy->items));
    for (int32_t i = 0; i < old_count; i++) {
        const struct broker *old = &list->items[i];

        if (!placed && old->id >= broker->id) {
            copy->items[copy->count++] = brokers_copy(&copy->arena, broker);
            placed = true;
        }
        if (old->id != broker->id) {
            copy->items[copy->count++] = brokers_copy(&copy->arena, old);
        }
    }
    if (!placed) {
        copy->items[copy->count++] = brokers_copy(&copy->arena, broker);
    }
    return copy;
}

struct brokers *brokers_without(const struct brokers *list, int32_t id)
{
    struct brokers *copy = MEM_NEW(struct brokers);

    atomic_init(&copy->refs, 1);
    copy->items =
        arena_array(&copy->arena, (size_t)list->count, sizeof(*copy->items));
    for (int32_t i = 0; i < list->count; i++) {
        if (list->items[i].id != id) {
            copy->items[copy->count++] =
                brokers_copy(&copy->arena, &list->items[i]);
        }
    }
    return copy;
}

struct brokers *brokers_ref(struct brokers *list)
{
    uint32_t before =
        atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);

    must(before > 0);
    return list;
}

void brokers_unref(struct brokers *list)
{
    if (list != NULL &&
        atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) == 1) {
        arena_reset(&list->arena);
        mem_free(list);
    }
}

const struct broker *brokers_find(const struct brokers *list, int32_t id)
{
    for (int32_t i = 0; list != NULL && i < list->count; i++) {
        if (list->items[i].id == id) {
            return &list->items[i];
        }
    }
    return NULL;
}

bool brokers_is_live(const struct brokers *list, int32_t id)
{
    const struct broker *broker = brokers_find(list, id);

    return broker != NULL && broker->state == BROKER_LIVE;
}

bool brokers_is_staying(const struct brokers *list, int32_t id)
{
    const struct broker *broker = brokers_find(list, id);

    return broker != NULL && !broker->is_leaving;
}

bool brokers_has_stepped_back(const struct brokers *list, int32_t id)
{
    const struct broker *broker = brokers_find(list, id);

    return broker != NULL && broker->fault != BROKER_FAULT_NONE;
}

int32_t brokers_count_staying(const struct brokers *list)
{
    int32_t count = 0;

    for (int32_t i = 0; list != NULL && i < list->count; i++) {
        count += !list->items[i].is_leaving;
    }
    return count;
}

static const char *const broker_state_names[] = {
    [BROKER_LIVE] = "live",
    [BROKER_STOPPING] = "stopping",
    [BROKER_FENCED] = "fenced",
};

const char *broker_state_name(enum broker_state state)
{
    return broker_state_names[state];
}

bool broker_state_find(struct str name, enum broker_state *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(broker_state_names); i++) {
        if (str_eq(name, str_of(broker_state_names[i]))) {
            *out = (enum broker_state)i;
            return true;
        }
    }
    return false;
}

const char *broker_fault_name(enum broker_fault fault)
{
    static const char *const names[BROKER_FAULTS] = {
        [BROKER_FAULT_SLOW] = "slow",
        [BROKER_FAULT_FULL] = "full",
        [BROKER_FAULT_FAILING] = "failing"};

    return names[fault];
}

enum broker_fault broker_fault_find(struct str name)
{
    for (int i = BROKER_FAULT_NONE + 1; i < BROKER_FAULTS; i++) {
        if (str_eq(name, str_of(broker_fault_name((enum broker_fault)i)))) {
            return (enum broker_fault)i;
        }
    }
    return BROKER_FAULT_NONE;
}

bool broker_ids_eq(const int32_t *a, int32_t a_count, const int32_t *b,
                   int32_t b_count)
{
    return a_count == b_count &&
           (a_count == 0 || memcmp(a, b, (size_t)a_count * sizeof(*a)) == 0);
}

uint64_t broker_fingerprint(uint64_t h, const struct broker *broker)
{
    fingerprint_int(&h, broker->id);
    fingerprint_text(&h, broker->rack);
    fingerprint_uuid(&h, broker->incarnation);
    fingerprint_int(&h, broker->epoch);
    fingerprint_int(&h, broker->registered_at_ms);
    fingerprint_int(&h, broker->state);
    fingerprint_int(&h, broker->is_leaving);
    fingerprint_int(&h, broker->disk_id);
    fingerprint_int(&h, broker->min_insync);
    fingerprint_int(&h, broker->is_async);
    if (broker->fault != BROKER_FAULT_NONE) {
        fingerprint_text(&h, str_of(broker_fault_name(broker->fault)));
    }
    for (int i = 0; i < THROTTLE_RATES; i++) {
        if (broker->throttles[i] != 0) {
            fingerprint_int(&h, i);
            fingerprint_int(&h, broker->throttles[i]);
        }
    }
    for (int32_t i = 0; i < broker->listeners_count; i++) {
        fingerprint_text(&h, broker->listeners[i].name);
        fingerprint_text(&h, broker->listeners[i].host);
        fingerprint_int(&h, broker->listeners[i].port);
    }
    return h;
}

struct str broker_address_text(struct arena *arena, struct str host,
                               int32_t port)
{
    bool is_ipv6 = host.len > 0 && memchr(host.ptr, ':', host.len) != NULL;

    return arena_printf(arena, is_ipv6 ? "[%.*s]:%d" : "%.*s:%d", STR_ARG(host),
                        (int)port);
}
