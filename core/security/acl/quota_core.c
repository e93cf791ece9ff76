/* quota_core.c - see quota_core.h. */
#include "security/acl/quota_core.h"

#include "base/mem.h"

/* Each count drops so many meters that have run empty, so no timer is needed.
 */
enum { SWEPT_A_COUNT = 2 };

struct quota_meter {
    uint64_t key;
    double bytes; /* as of at_ms */
    int64_t at_ms;
    int64_t rate; /* since at_ms */
    struct list node;
};

/* A keyed hash, so a meter's size does not depend on the client's texts. */
static uint64_t quota_key(enum quota_kind kind, const struct auth_quota *quota,
                          struct str user, struct str client_id)
{
    uint64_t parts[] = {kind, str_is_null(quota->user) ? 0 : map_hash(user),
                        str_is_null(quota->client_id) ? 0
                                                      : map_hash(client_id)};

    return map_hash(str_sub(parts, sizeof(parts)));
}

struct quota_limit quota_find(const struct auth *auth, enum quota_kind kind,
                              struct str user, struct str client_id)
{
    const struct str users[] = {user, STR_LIT("*"), STR_NULL};
    const struct str ids[] = {str_is_null(client_id) ? STR_LIT("") : client_id,
                              STR_LIT("*"), STR_NULL};

    for (size_t u = 0; u < ARRAY_COUNT(users); u++) {
        for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
            const struct auth_quota *quota =
                auth_find_quota(auth, users[u], ids[i]);
            int64_t rate = quota == NULL           ? 0
                           : kind == QUOTA_PRODUCE ? quota->produce
                                                   : quota->consume;

            if (rate > 0) {
                return (struct quota_limit){
                    rate, quota_key(kind, quota, user, ids[0])};
            }
        }
    }
    return (struct quota_limit){0};
}

int64_t quota_burst_bytes(struct quota_limit limit)
{
    const int64_t seconds = QUOTA_WINDOW_MS / 1000;

    return MIN(limit.rate, INT64_MAX / seconds) * seconds;
}

void quota_meters_init(struct quota_meters *meters)
{
    *meters = (struct quota_meters){0};
    list_init(&meters->oldest);
}

static struct str quota_key_bytes(const uint64_t *key)
{
    return str_sub(key, sizeof(*key));
}

static struct quota_meter *quota_oldest(const struct quota_meters *meters)
{
    return container_of(meters->oldest.next, struct quota_meter, node);
}

static void quota_forget(struct quota_meters *meters, struct quota_meter *meter)
{
    (void)map_remove(&meters->by_key, quota_key_bytes(&meter->key));
    list_remove(&meter->node);
    mem_free(meter);
}

void quota_meters_fini(struct quota_meters *meters)
{
    list_each_safe(node, &meters->oldest)
    {
        mem_free(container_of(node, struct quota_meter, node));
    }
    map_fini(&meters->by_key);
}

size_t quota_meters_count(const struct quota_meters *meters)
{
    return map_count(&meters->by_key);
}

/* The bytes that the meter has not forgotten yet. */
static double quota_level(const struct quota_meter *meter, int64_t now_ms)
{
    double passed_ms = (double)MAX(now_ms - meter->at_ms, 0);
    double left = meter->bytes - (double)meter->rate * passed_ms / 1000;

    return left > 0 ? left : 0;
}

/* Rounds up, so that the bytes fit after that time. */
static int32_t quota_throttle_ms(double bytes, int64_t rate)
{
    double ms = bytes * 1000 / (double)rate - QUOTA_WINDOW_MS;
    int32_t whole;

    if (ms >= INT32_MAX) {
        return INT32_MAX;
    }
    whole = ms > 0 ? (int32_t)ms : 0;
    return whole + (ms > whole);
}

/* Brings a meter up to date. NULL: there is none. */
static struct quota_meter *quota_touch(struct quota_meters *meters,
                                       struct quota_limit limit, int64_t now_ms)
{
    struct quota_meter *meter =
        map_find(&meters->by_key, quota_key_bytes(&limit.meter));

    if (meter != NULL) {
        meter->bytes = quota_level(meter, now_ms);
        meter->at_ms = MAX(meter->at_ms, now_ms);
        meter->rate = limit.rate;
        list_remove(&meter->node);
        list_push(&meters->oldest, &meter->node);
    }
    return meter;
}

int32_t quota_peek(struct quota_meters *meters, struct quota_limit limit,
                   int64_t bytes, int64_t now_ms)
{
    const struct quota_meter *meter = quota_touch(meters, limit, now_ms);

    return quota_throttle_ms((meter != NULL ? meter->bytes : 0) + (double)bytes,
                             limit.rate);
}

static struct quota_meter *quota_add(struct quota_meters *meters,
                                     struct quota_limit limit, int64_t now_ms)
{
    struct quota_meter *meter = MEM_NEW(struct quota_meter);

    if (quota_meters_count(meters) == QUOTA_METERS_MAX) {
        quota_forget(meters, quota_oldest(meters));
    }
    *meter = (struct quota_meter){
        .key = limit.meter, .at_ms = now_ms, .rate = limit.rate};
    list_init(&meter->node);
    list_push(&meters->oldest, &meter->node);
    (void)map_put(&meters->by_key, quota_key_bytes(&meter->key), meter);
    return meter;
}

int32_t quota_count(struct quota_meters *meters, struct quota_limit limit,
                    int64_t bytes, int64_t now_ms)
{
    struct quota_meter *meter;

    for (int i = 0; i < SWEPT_A_COUNT && quota_meters_count(meters) > 0 &&
                    quota_level(quota_oldest(meters), now_ms) <= 0;
         i++) {
        quota_forget(meters, quota_oldest(meters));
    }
    meter = quota_touch(meters, limit, now_ms);
    if (meter == NULL) {
        meter = quota_add(meters, limit, now_ms);
    }
    meter->bytes += (double)bytes;
    return quota_throttle_ms(meter->bytes, limit.rate);
}
