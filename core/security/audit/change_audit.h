/* change_audit.h - notes in the audit log who has changed a topic, a group, a
 * plugin or a broker. Only the node that was asked does so. */
#ifndef CLUSTER_CHANGE_AUDIT_H
#define CLUSTER_CHANGE_AUDIT_H

#include "security/audit/audit.h"
#include "metadata/state/state_core.h"

/* Records one change. A file of the author is added to the text. Any thread. */
void change_audit_record(struct audit *audit, const struct author *by,
                         const char *request, enum acl_operation operation,
                         enum acl_resource resource, struct str name,
                         struct str text);

/* Records a command that was just applied to the state, unless the mode is
 * "off". by: the author of a command that has no such field. */
void change_audit(struct audit *audit, const struct state *state,
                  const struct command *command, const struct author *by,
                  const struct state_result *result);

#endif
