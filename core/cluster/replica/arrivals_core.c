/* arrivals_core.c - see arrivals_core.h. */
#include "cluster/replica/arrivals_core.h"

#include <string.h>

/* The mark whose loss leaves the smallest gap for its age. The oldest one goes
 * only when the next one is beyond the span too. */
static int32_t arrivals_choose_loss(const struct arrivals *arrivals,
                                    int64_t now_ms)
{
    const struct arrival *marks = arrivals->marks;
    double smallest = 0;
    int32_t chosen = 0;

    if (now_ms - marks[1].at_ms > ARRIVALS_SPAN_MS) {
        return 0;
    }
    for (int32_t i = 1; i < arrivals->count - 1; i++) {
        double gap = (double)(marks[i + 1].at_ms - marks[i - 1].at_ms) /
                     (double)(now_ms - marks[i].at_ms);

        if (chosen == 0 || gap < smallest) {
            smallest = gap;
            chosen = i;
        }
    }
    return chosen;
}

void arrivals_add(struct arrivals *arrivals, struct arrival mark)
{
    struct arrival *marks = arrivals->marks;

    while (arrivals->count > 0 &&
           marks[arrivals->count - 1].at_ms >= mark.at_ms) {
        arrivals->count--;
    }
    if (arrivals->count == ARRIVALS_MARKS) {
        int32_t lost = arrivals_choose_loss(arrivals, mark.at_ms);

        arrivals->count--;
        memmove(&marks[lost], &marks[lost + 1],
                (size_t)(arrivals->count - lost) * sizeof(*marks));
    }
    marks[arrivals->count++] = mark;
}

struct arrival *arrivals_find(struct arrivals *arrivals, int64_t at_ms)
{
    for (int32_t i = arrivals->count - 1; i >= 0; i--) {
        if (arrivals->marks[i].at_ms <= at_ms) {
            return &arrivals->marks[i];
        }
    }
    return NULL;
}
