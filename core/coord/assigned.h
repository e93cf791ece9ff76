/* assigned.h - writes the assignment of a consumer as JSON. Any thread. */
#ifndef COORD_ASSIGNED_H
#define COORD_ASSIGNED_H

#include "base/str.h"
#include <stdio.h>

/* Writes {"topic":[0,1]}, or null if the bytes cannot be read. */
void assigned_write_json(FILE *out, struct str bytes);

#endif
