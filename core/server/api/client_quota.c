/* client_quota.c - see client_quota.h.
 *
 * A quota holds for the broker, and a user's connections are on all loops. So
 * the meters have a lock, which is held for one lookup in a map. Clients
 * without a quota never take it. */
#include "server/api/client_quota.h"

#include "server/api/authorize.h"
#include "server/api/session.h"
#include "base/mem.h"
#include "base/must.h"

#include <pthread.h>

struct client_quota {
    pthread_mutex_t lock;
    struct quota_meters meters;
};

struct client_quota *client_quota_open(void)
{
    struct client_quota *throttle = MEM_NEW(struct client_quota);

    must(pthread_mutex_init(&throttle->lock, NULL) == 0);
    quota_meters_init(&throttle->meters);
    return throttle;
}

void client_quota_free(struct client_quota *throttle)
{
    quota_meters_fini(&throttle->meters);
    pthread_mutex_destroy(&throttle->lock);
    mem_free(throttle);
}

struct quota_limit client_quota_find(const struct api_request *r,
                                     enum quota_kind kind)
{
    const size_t type_bytes = strlen("User:");
    const struct auth *auth = authorize_auth(r);
    struct str name;

    if (auth_count(auth, AUTH_QUOTAS) == 0 ||
        api_principal(r)->is_admin_socket) {
        return (struct quota_limit){0};
    }
    name = api_principal(r)->name;
    must(name.len >= type_bytes);
    return quota_find(auth, kind,
                      str_sub(name.ptr + type_bytes, name.len - type_bytes),
                      r->client_id);
}

static int32_t client_quota_measure(const struct api_request *r,
                                    struct quota_limit limit, int64_t bytes,
                                    bool counts)
{
    struct client_quota *throttle = r->api->throttle;
    int64_t now_ms = env_now_ms(loop_env(conn_loop(r->request->conn)));
    int32_t ms;

    pthread_mutex_lock(&throttle->lock);
    ms = counts ? quota_count(&throttle->meters, limit, bytes, now_ms)
                : quota_peek(&throttle->meters, limit, bytes, now_ms);
    pthread_mutex_unlock(&throttle->lock);
    return ms;
}

static int32_t client_quota_mute(struct api_request *r, int32_t ms)
{
    /* A ShareFetch counts as a Fetch. */
    int key = r->key == API_PRODUCE ? API_PRODUCE : API_FETCH;

    if (ms > 0) {
        counter_add(&r->counts->throttled[key], 1);
        counter_add(&r->counts->throttled_ms[key], (uint64_t)ms);
        conn_mute(r->request->conn, ms);
    }
    return ms;
}

int32_t client_quota_produce(struct api_request *r)
{
    struct quota_limit limit = client_quota_find(r, QUOTA_PRODUCE);

    return limit.rate == 0
               ? 0
               : client_quota_mute(r, client_quota_measure(
                                          r, limit, r->request->bytes, true));
}

int32_t client_quota_fetch(struct api_request *r, struct quota_limit limit,
                           int64_t bytes)
{
    return client_quota_mute(r, client_quota_measure(r, limit, bytes, false));
}

void client_quota_fetched(struct api_request *r, struct quota_limit limit,
                          int64_t bytes)
{
    (void)client_quota_measure(r, limit, bytes, true);
}
