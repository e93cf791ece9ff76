/* repair_marks.h - keeps the lists `damaged` of the metadata in line with this
 * broker's logs. metadata/model/election_core.h says what follows from them. */
#ifndef REPAIR_REPAIR_MARKS_H
#define REPAIR_REPAIR_MARKS_H

#include "cluster/controller/controller_task.h"
#include "cluster/replica/replicas.h"

/* Schedule the task when the damage of a log has changed. */
struct controller_task *repair_marks_open(struct controller *controller,
                                          const struct replicas *replicas);

#endif
