/* features_core.c - see features_core.h. */
#include "cluster/controller/features_core.h"

void features_core_hear(struct features_claim *claim,
                        const struct control_heartbeat *beat, int64_t now_ms)
{
    if (claim->supported == 0 ||
        !uuid_eq(claim->incarnation, beat->incarnation)) {
        *claim = (struct features_claim){.incarnation = beat->incarnation,
                                         .since_ms = now_ms,
                                         .proved_ms = -1};
    }
    claim->supported = MAX(beat->supported_level, FEATURES_FIRST_LEVEL);
    claim->allowed = MAX(beat->allowed_level, FEATURES_FIRST_LEVEL);
    claim->proved_ms = MAX(claim->proved_ms, beat->echo_ms);
    if (!str_copy(beat->program_version, claim->version,
                  sizeof(claim->version))) {
        claim->version[0] = '\0';
    }
}

enum features_hold features_core_hold(const struct features_claim *claim,
                                      int32_t level, int64_t now_ms)
{
    if (claim->supported == 0 || claim->proved_ms < 0 ||
        now_ms - MAX(claim->proved_ms, claim->vouched_ms) >=
            FEATURES_FRESH_MS) {
        return FEATURES_ABSENT;
    }
    if (claim->supported <= level) {
        return FEATURES_OLD_PROGRAM;
    }
    return claim->allowed <= level ? FEATURES_SETTING : FEATURES_READY;
}

bool features_core_may_rise(int32_t level,
                            const struct features_member *members,
                            int32_t count, int64_t now_ms)
{
    int64_t last_begun_ms = INT64_MIN;
    int64_t first_proved_ms = INT64_MAX;

    for (int32_t i = 0; i < count; i++) {
        const struct features_claim *claim = &members[i].claim;

        if (features_core_hold(claim, level, now_ms) != FEATURES_READY) {
            return false;
        }
        last_begun_ms = MAX(last_begun_ms, claim->since_ms);
        first_proved_ms = MIN(first_proved_ms, claim->proved_ms);
    }
    return count > 0 && last_begun_ms <= first_proved_ms &&
           now_ms - first_proved_ms < FEATURES_FRESH_MS;
}
