/* read_errors.h - tells one loop of each file that the machine's disk has
 * failed to open or read, whichever thread tried it. A miss (cached.h), a
 * missing file and a lack of descriptors are not such failures. */
#ifndef RUN_READ_ERRORS_H
#define RUN_READ_ERRORS_H

#include "base/why.h"

struct loop;

/* path, text: borrowed for the call. */
typedef void (*read_errors_cb)(void *arg, const char *path, const char *text);

/* On that loop. A process has one watch; heard NULL ends it. */
void read_errors_watch(struct loop *loop, read_errors_cb heard, void *arg);
/* Any thread. text: the whole sentence for the operator. */
void read_errors_note(const char *path, const char *text);

/* Whether an operation failed because a read met a bad sector. */
bool read_errors_are_cause(const struct why *why);

#endif
