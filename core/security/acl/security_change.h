/* security_change.h - proposes a batch of changes of mode, superusers, users,
 * ACLs, quotas or the CA.
 *
 * A batch is one command: its changes are applied in their order, all or none.
 * It is accepted on a full disk too. Secrets are sealed here, and the first
 * secret of a cluster creates the sealing key. */
#ifndef SECURITY_SECURITY_CHANGE_H
#define SECURITY_SECURITY_CHANGE_H

#include "metadata/model/auth_change_core.h"
#include "cluster/controller/controller.h"

/* Caller's memory, in use until done; zero the fields that are not set.
 * security_change_end() then frees the arena. */
struct security_change {
    struct controller *controller;
    /* Borrowed until done. A command has room for some 40,000 usual ACLs. */
    const struct auth_change *changes;
    int32_t changes_count;
    /* Runs once on the control loop, against a state with all answered changes.
     * It may set `changes`, for example from a filter, or refuse. May be NULL.
     */
    enum err (*prepare)(struct security_change *change, const struct auth *auth,
                        struct why *why);
    bool check_only; /* reports the errors, and changes nothing */
    /* On the asking loop, later. This node's image shows the change by then. */
    void (*done)(struct security_change *change);
    struct arena arena; /* for the caller and prepare() */

    enum err err; /* out */
    struct why why;
    int32_t changed_count; /* of the changes, those that had an effect */

    struct controller_change change; /* private from here on */
    bool is_prepared;
    bool has_made_key;
};

/* Any loop of any node.
 * Errors: those of prepare(), auth_apply(), seal_change() and
 * controller_change(), among them ERR_UNSUPPORTED_VERSION below feature level 8
 * and ERR_TOO_LARGE. */
void security_change_start(struct security_change *change);
void security_change_end(struct security_change *change);

#endif
