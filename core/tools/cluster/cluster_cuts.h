/* cluster_cuts.h - prints the positions that an election or a recovery lowers.
 */
#ifndef CLI_OPS_CLUSTER_CUTS_H
#define CLI_OPS_CLUSTER_CUTS_H

#include "metadata/state/cuts_core.h"

#include <stdio.h>

/* One JSON row on stdout for each position. */
void cluster_cuts_write(struct cut_positions positions);
/* A table, and what it means. It prints nothing without positions. */
void cluster_cuts_print(struct cut_positions positions, FILE *out);

#endif
