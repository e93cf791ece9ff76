/* lag_timeline_core.c - see lag_timeline_core.h. */
#include "tools/sql/lag_timeline_core.h"

#include "base/array.h"

#define TIMELINE_MS_MAX (INT64_C(1) << 53) /* so that no sum overflows */

/* The number of spans that end before the time. */
static size_t timeline_count_before(const struct lag_timeline *timeline,
                                    int64_t at_ms)
{
    size_t low = 0;
    size_t high = timeline->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (timeline->spans[middle].last_ms < at_ms) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static int64_t timeline_round_down(int64_t ms, int64_t every_ms)
{
    return ms / every_ms * every_ms;
}

static int64_t timeline_round_up(int64_t ms, int64_t every_ms)
{
    return timeline_round_down(ms + every_ms - 1, every_ms);
}

void lag_timeline_add(struct lag_timeline *timeline, struct lag_span span,
                      struct arena *arena)
{
    if (span.first_ms <= 0 || span.last_ms > TIMELINE_MS_MAX ||
        span.every_ms <= 0 || span.every_ms > TIMELINE_MS_MAX) {
        return;
    }
    while (span.first_ms <= span.last_ms) {
        size_t at = timeline_count_before(timeline, span.first_ms);
        struct lag_span part = span;

        span.first_ms = INT64_MAX;
        if (at < timeline->count) {
            part.last_ms = MIN(part.last_ms, timeline->spans[at].first_ms - 1);
            span.first_ms = timeline->spans[at].last_ms + 1;
        }
        part.first_ms = timeline_round_up(part.first_ms, part.every_ms);
        part.last_ms = timeline_round_down(part.last_ms, part.every_ms);
        if (part.first_ms <= part.last_ms) {
            (void)ARRAY_PUSH(arena, timeline->spans, timeline->count,
                             timeline->capacity);
            memmove(&timeline->spans[at + 1], &timeline->spans[at],
                    (timeline->count - 1 - at) * sizeof(part));
            timeline->spans[at] = part;
        }
    }
}

const struct lag_span *lag_timeline_find(const struct lag_timeline *timeline,
                                         int64_t *at_ms, bool is_backward)
{
    size_t at = timeline_count_before(timeline, *at_ms);
    const struct lag_span *span;

    if (is_backward &&
        (at == timeline->count || timeline->spans[at].first_ms > *at_ms)) {
        at--; /* SIZE_MAX before the first span */
    }
    if (at >= timeline->count) {
        return NULL;
    }
    span = &timeline->spans[at];
    *at_ms = MIN(MAX(*at_ms, span->first_ms), span->last_ms);
    *at_ms = is_backward ? timeline_round_down(*at_ms, span->every_ms)
                         : timeline_round_up(*at_ms, span->every_ms);
    return span;
}

bool lag_timeline_find_gap(const struct lag_timeline *timeline, int64_t from_ms,
                           int64_t to_ms, int64_t now_ms, int missing,
                           struct lag_gap *out)
{
    const struct lag_span *spans = timeline->spans;
    size_t at = timeline_count_before(timeline, from_ms);

    *out = (struct lag_gap){INT64_MIN, INT64_MAX};
    if (timeline->count == 0) {
        return true;
    }
    if (at == 0 && from_ms > INT64_MIN &&
        from_ms <= spans[0].first_ms - spans[0].every_ms) {
        out->last_ms = spans[0].first_ms - spans[0].every_ms;
        return true;
    }
    for (at = MAX(at, (size_t)1);
         at <= timeline->count && spans[at - 1].last_ms < to_ms; at++) {
        int64_t every_ms = spans[at - 1].every_ms;

        out->first_ms = spans[at - 1].last_ms + every_ms;
        out->last_ms = at == timeline->count
                           ? INT64_MAX
                           : spans[at].first_ms - spans[at].every_ms;
        if (out->first_ms <= to_ms && out->last_ms >= from_ms &&
            out->first_ms + (missing - 1) * every_ms <=
                MIN(out->last_ms, now_ms)) {
            return true;
        }
    }
    return false;
}
