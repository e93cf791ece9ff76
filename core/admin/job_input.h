/* job_input.h - what a job learns from its broker.
 *
 *   {"data_folder":"data","principal":"User:ann","roles":["eu"],
 *    "peer":"10.0.0.7:5123","is_admin_socket":false,
 *    "request":{"verb":"sql","query":"select 1"}}
 *
 * For `plan`, "secrets" lists those that the broker's config gives to plugins:
 * "written", "where", and the "value" of a variable. */
#ifndef ADMIN_JOB_INPUT_H
#define ADMIN_JOB_INPUT_H

#include "admin/admin.h"

/* The child's standard input, in the call's arena. */
struct str job_input_write(struct admin_call *call);
/* The verb sql.require. A job asks it, so that its denials are decided and
 * recorded like all others. */
void job_require(struct admin_call *call);

#endif
