/* policy_change.h - carries out items of a policy's plan, and logs them.
 *
 * The items go into the metadata in their order, thousands in one command. A
 * command is refused as a whole if a mode, a password or a quota is no longer
 * as the plan saw it. Control loop. */
#ifndef POLICY_POLICY_CHANGE_H
#define POLICY_POLICY_CHANGE_H

#include "config/plan/policy_core.h"
#include "security/acl/security_change.h"

/* Caller's memory, in use until done; zero the fields that are not set. */
struct policy_change {
    struct controller *controller;
    /* Borrowed until done. None is unmanaged, and passwords have their keys. */
    const struct policy_item *items;
    size_t count;
    struct author by; /* the file and the line are those of each item */
    void (*done)(struct policy_change *change); /* later */

    size_t done_count; /* out: the first items, which were carried out */
    enum err err;      /* those of security_change_start() */
    struct why why;
    bool is_outdated; /* the error is that another change came first */

    struct security_change batch; /* private from here on */
    size_t batch_end;
    size_t logged;
};

/* Starts the first command. */
void policy_change_start(struct policy_change *change);

#endif
