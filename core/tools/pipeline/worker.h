/* worker.h - the child process that runs one pipeline.
 * server/workers/workers.h is the broker's side. */
#ifndef PIPELINE_WORKER_H
#define PIPELINE_WORKER_H

#include "base/base.h"

/* Whether a broker has started this process as a worker. */
bool worker_is_meant(int argc, char **argv);
/* Returns 0 after SIGTERM, and 1 after a failure that it has reported. */
int worker_main(void);

#endif
