/* advice_core.h - what the producers of a topic with a partitioner should
 * change, for `doctor` and `plugin stats`. Pure. */
#ifndef ATTACH_ADVICE_CORE_H
#define ATTACH_ADVICE_CORE_H

#include "metadata/model/attachment_core.h"
#include "plugin/attach/spread_core.h"

struct advice_facts {
    struct str topic;
    const struct attachment *plugin;
    const struct splits *splits;
    const struct spread *spread;
    int64_t now_ms; /* monotonic */
};

/* The texts are null if there is nothing to report. */
struct advice {
    struct str problem;
    struct str remedy;
    bool is_spread; /* a producer addresses several partitions */
    /* The advice that holds if one of `suspects` (spread_list_suspects()) has
     * another lane on another broker. */
    struct str suspects;
    struct str suspect_problem;
    struct str suspect_remedy;
};

/* The texts are in the arena. */
struct advice advice_give(const struct advice_facts *facts,
                          struct arena *arena);

#endif
