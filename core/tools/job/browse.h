/* browse.h - the work of the verb records: a page of a topic, and a tail. */
#ifndef BROWSE_BROWSE_H
#define BROWSE_BROWSE_H

#include "tools/job/request.h"

/* Prints the rows that README.md lists. A tail returns only with an error. */
MUST_USE enum err browse_run(struct client *client, const char *place,
                             const struct browse_request *request,
                             struct why *why);

#endif
