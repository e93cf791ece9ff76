/* moves.h - the figures and the advice on batches whose records a partitioner
 * has moved. */
#ifndef ROUTE_MOVES_H
#define ROUTE_MOVES_H

#include "plugin/route/partitioner.h"

/* On a plugin thread, when each record has its home. */
void moves_note(struct runner *runner, const struct partitioner_ask *ask);

#endif
