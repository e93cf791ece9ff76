/* change_audit.h - notes in the audit log who has changed a topic, a group or a
 * plugin. Only the node that was asked does so. */
#ifndef CLUSTER_CHANGE_AUDIT_H
#define CLUSTER_CHANGE_AUDIT_H

#include "audit/audit.h"
#include "meta/state_core.h"

/* command: it was applied. topic: the one that it has changed, or NULL. */
void change_audit(struct audit *audit, const struct command *command,
                  const struct topic *topic);

#endif
