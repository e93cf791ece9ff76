/* problems_transactional_ids.c - warns before the coordinator refuses new
 * transactional ids. An application that never reuses an id gets there only
 * after days. */
#include "server/health/problems.h"

#include "config/settings/settings.h"

enum { IDS_WARN_PERCENT = 80 };

void problems_find_many_transactional_ids(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    const struct transactions *all =
        &controller_state(options->controller)->transactions;
    uint64_t limit = options->settings->limits.transactional_ids;
    uint64_t used = MAX((uint64_t)transactions_count(all),
                        all->id_bytes / TXN_ID_AVERAGE_BYTES);
    struct problem problem = {
        .kind = PROBLEM_TRANSACTION,
        .remedy = STR_LIT("make applications reuse their ids, raise the limit, "
                          "or lower coordinator.transactional_id_expiration")};

    /* Only the coordinator's setting counts. */
    if (controller_term(options->controller) == 0 ||
        used * 100 < limit * IDS_WARN_PERCENT) {
        return;
    }
    problem.text = arena_printf(
        problems->arena,
        "transactional ids fill %llu%% of limits.transactional_ids (%llu), and "
        "at 100%% a producer with a new id cannot start",
        (unsigned long long)(used * 100 / limit), (unsigned long long)limit);
    problems_add(problems, &problem);
}
