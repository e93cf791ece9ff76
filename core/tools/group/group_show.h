/* group_show.h - what a change of offsets would do, for people and programs. */
#ifndef CLI_GROUP_SHOW_H
#define CLI_GROUP_SHOW_H

#include "tools/group/group_change.h"
#include <stdio.h>

/* What a change comes to. */
struct group_sum {
    int64_t offsets;
    int64_t changed;
    int64_t skipped;  /* records */
    int64_t repeated; /* records that are read again */
    bool has_queues;  /* with open records: both counts are upper bounds */
};

struct group_sum group_show_count(const struct group_change *change);
/* "1 offset", "1,200 offsets"; in the arena. */
const char *group_show_many(struct arena *arena, int64_t count,
                            const char *noun);
/* "group "billing"" or "3 groups"; in the arena. */
const char *group_show_whose(struct group_change *change);
/* A table of all offsets, and the sum. */
void group_show(struct group_change *change, const struct group_sum *sum,
                FILE *out);
/* An object for each offset, on standard output. */
void group_show_json(const struct group_change *change);

#endif
