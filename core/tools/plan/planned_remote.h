/* planned_remote.h - a plan that a broker on another machine makes.
 *
 * The verb `plan` takes "config" (config/settings/settings_sent.h) or "saved"
 * (from plan_file_excerpt()), and the flags. Its job prints what the local
 * command would, and sends these texts if it has made a plan:
 *
 *   title      the first line of the plan
 *   errors     their number
 *   loss       the question about deleted records, if there is one
 *   steps      the plan in the form of a saved plan, if it has no errors
 *   unsavable  why it must not be saved, if so */
#ifndef CLI_PLANNED_REMOTE_H
#define CLI_PLANNED_REMOTE_H

#include "tools/plan/planned.h"

/* planned_open() where out has its flags, and a remote place as its folder. */
MUST_USE bool planned_remote_open(struct cli *cli, struct planned *out);
/* Makes the broker check a saved plan. False: the command has failed. */
MUST_USE bool planned_remote_check(struct cli *cli, const char *place,
                                   const struct plan_file *file);

#endif
