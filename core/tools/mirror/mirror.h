/* mirror.h - the worker of a mirror: a child process of each broker. */
#ifndef MIRROR_MIRROR_H
#define MIRROR_MIRROR_H

#include "base/base.h"

/* Whether a broker has started this process as such a worker. */
bool mirror_is_meant(int argc, char **argv);
/* Runs until a signal ends the process. It has no state that needs saving. */
NO_RETURN void mirror_main(void);

#endif
