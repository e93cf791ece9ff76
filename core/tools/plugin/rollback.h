/* rollback.h - the plan of a rollback.
 *
 * The earlier attachments are declared as config.lua would declare them. From
 * there on, a rollback is a plan like any other, with the guards of apply. */
#ifndef CLI_PLUGIN_ROLLBACK_H
#define CLI_PLUGIN_ROLLBACK_H

#include "tools/plugin/rollback_core.h"
#include "tools/plugin/stored_plugin.h"

struct rollback {
    /* For the caller to set. */
    const struct args *args; /* --topic and --group select the attachments */
    struct stored_plugin *stored;
    struct rollback_wish wish;

    struct plan plan; /* out: only changes of plugins */

    struct plan *whole; /* private from here on */
    size_t selected;    /* attachments */
    size_t found;       /* those of them that have a target */
};

/* Fills rollback->plan, and prints notes about single topics to stderr. Always
 * ends with rollback_fini().
 * Errors: ERR_NOT_FOUND (nothing to go back to); ERR_INVALID, ERR_LIMIT,
 * ERR_TOO_LARGE (the earlier version cannot be used). */
MUST_USE enum err rollback_plan(struct rollback *rollback, struct why *why);
void rollback_fini(struct rollback *rollback);

#endif
