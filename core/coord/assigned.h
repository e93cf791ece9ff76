/* assigned.h - reads the assignment of a consumer. Any thread. */
#ifndef COORD_ASSIGNED_H
#define COORD_ASSIGNED_H

#include "wire/consumer_protocol.h"
#include <stdio.h>

/* out: in the arena and in bytes. No bytes assign no partition. False: the
 * bytes are not of the consumer protocol, or exceed 1 MiB. */
MUST_USE bool assigned_read(struct str bytes, struct arena *arena,
                            struct consumer_protocol_assignment *out);
/* Writes {"topic":[0,1]}, or null if assigned_read() fails. */
void assigned_write_json(FILE *out, struct str bytes);

#endif
