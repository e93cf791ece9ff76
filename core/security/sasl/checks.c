/* checks.c - see checks.h. The key of a job is the bucket of its address. */
#include "security/sasl/checks.h"

#include "base/map.h"
#include "io/loop/login_work.h"

static void check_run(struct work *work)
{
    struct check *check = container_of(work, struct check, work);

    if (!check->is_abandoned) {
        check->run(check);
    }
}

static void check_done(struct work *work)
{
    struct check *check = container_of(work, struct check, work);

    check->checks->count--;
    check->checks->counts[check->bucket]--;
    check->done(check);
}

bool checks_start(struct checks *checks, struct check *check,
                  struct str address)
{
    uint32_t bucket = (uint32_t)(map_hash(address) % CHECKS_BUCKETS);

    if (checks->count >= CHECKS_MAX ||
        checks->counts[bucket] >= CHECKS_OF_ADDRESS_MAX) {
        return false;
    }
    checks->count++;
    checks->counts[bucket]++;
    check->checks = checks;
    check->bucket = bucket;
    check->work = (struct work){.run = check_run,
                                .done = check_done,
                                .key = bucket,
                                .client = bucket + 1};
    if (check->blocks) {
        check->work.key = CHECKS_BUCKETS;
        check->work.client = WORK_URGENT;
    }
    login_work_submit(loop_current(), &check->work);
    return true;
}
