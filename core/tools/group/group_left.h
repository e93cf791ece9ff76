/* group_left.h - the offsets that pipelines have left behind. They stay for a
 * rename, but have no reader, and so no lag. */
#ifndef GROUP_GROUP_LEFT_H
#define GROUP_GROUP_LEFT_H

#include "tools/cli/cli.h"
#include "tools/client/group_state.h"

/* Set cli; the rest begins as zero. Its memory is the command's. */
struct group_left {
    struct cli *cli;
    struct group_left_topic *first; /* private from here on */
    bool is_asked;
};

/* Marks such partitions of the group as gone, and returns the topic of the last
 * one; null: there is none. It finds none if the cluster takes no verbs from
 * here. */
struct str group_left_mark(struct group_left *left,
                           struct described_group *state);

#endif
