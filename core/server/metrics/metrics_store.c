/* metrics_store.c - the store of tiered storage. A broker without `tier` has
 * none of these series. */
#include "server/metrics/metrics_private.h"

#include "server/health/problems_store.h"

bool metrics_gather_store(struct metrics *m)
{
    static const char *const operations[TIER_OPERATIONS] = {
        [TIER_GET] = "get", [TIER_PUT] = "put", [TIER_DELETE] = "delete"};
    const struct admin_options *options = m->options;
    struct tier_status status = tier_status(options->tier);
    double *values;

    if (status.address == NULL) {
        return false;
    }
    *metrics_add(
        m, METRICS_STORE_INFO,
        METRICS_LABELS(
            m, NULL, {"address", str_of(status.address)},
            {"standing", str_of(tier_standing_name(status.standing))},
            {"code",
             str_of(status.failure == NULL ? "" : status.failure->code)})) = 1;
    values = metrics_add(m, METRICS_STORE, "");
    values[0] =
        (double)problems_store_backlog(options->controller, options->replicas)
            .led_bytes;
    values[1] =
        (double)controller_state(options->controller)->tier.objects_count;
    values[2] = (double)status.cache_bytes;
    for (int i = 0; i < TIER_OPERATIONS; i++) {
        values = metrics_add(
            m, METRICS_STORE_REQUESTS,
            METRICS_LABELS(m, NULL, {"operation", str_of(operations[i])}));
        values[0] = (double)status.counts[i].requests;
        values[1] = (double)status.counts[i].failures;
        values[2] = (double)status.counts[i].bytes;
    }
    return false;
}
