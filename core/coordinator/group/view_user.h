/* view_user.h - keeps a second user out of a group that reads a view by `user`
 * or `role`. A commit also passes the records that the view hides from its
 * author, so a group's offsets there belong to the user who has committed them.
 * Control loop. */
#ifndef COORD_VIEW_USER_H
#define COORD_VIEW_USER_H

#include "base/trace.h"
#include "cluster/controller/controller.h"

/* Logs a refusal with its remedy, through the gate. topic: any; may be NULL.
 * Errors: ERR_TOPIC_AUTHORIZATION_FAILED. */
MUST_USE enum err view_user_check(struct controller *controller,
                                  struct trace_gate *gate, struct str group_id,
                                  const struct topic *topic,
                                  struct str principal);

#endif
