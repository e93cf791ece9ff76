/* job_input.h - what a job learns from its broker.
 *
 *   {"data_folder":"data","principal":"User:ann","roles":["eu"],
 *    "peer":"10.0.0.7:5123","is_admin_socket":false,"is_long":false,
 *    "request":{"verb":"sql","query":"select 1"}}
 *
 * For a kind with members, "words" is its command line.
 * For `plan`, "secrets" lists those that the broker's config gives to plugins:
 * "written", "where", and the "value" of a variable. */
#ifndef ADMIN_JOB_INPUT_H
#define ADMIN_JOB_INPUT_H

#include "server/admin/jobs.h"

/* The child's standard input, in the call's arena.
 * Errors: ERR_INVALID (a member is unknown, or has the wrong type). */
MUST_USE enum err job_input_write(struct admin_call *call,
                                  const struct job_kind *kind,
                                  struct str *input, struct why *why);

#endif
