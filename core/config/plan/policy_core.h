/* policy_core.h - compares the declared mode, superusers, users, ACLs and
 * quotas with the stored ones. Pure; any thread. */
#ifndef POLICY_POLICY_CORE_H
#define POLICY_POLICY_CORE_H

#include "metadata/model/wanted_core.h"
#include "base/scram.h"

enum policy_action {
    POLICY_ADD,
    POLICY_CHANGE,
    POLICY_REMOVE,
    /* The item is stored as declared, and only gets its place in the file. That
     * changes no right, so a plan does not show it. */
    POLICY_ADOPT,
    POLICY_BLOCKED,   /* deletes a user or its right, but lacks the flag */
    POLICY_UNMANAGED, /* the file does not mention it, and it stays */
    POLICY_ACTIONS,
};

struct policy_item {
    enum policy_action action;
    /* Without a secret. Of an unmanaged item, the change that would add it. */
    struct auth_change change;
    struct str seen;                  /* policy_value() when it was compared */
    const struct auth_origin *stored; /* NULL: not stored, or not known */
    /* Of AUTH_SET_PASSWORD: where the password is, the password if it was read,
     * and the keys for all mechanisms once they are made. */
    struct str reference;
    struct str password;
    struct scram_keys *keys;
};

/* A consequence of a plan for a client, or for the plan's caller. */
struct policy_warning {
    struct str principal; /* null: it is not about a client */
    struct str address;
    struct str client_id;
    struct str text;
    bool reveals; /* hidden data gets a new reader: it needs --allow-reveal */
    struct policy_warning *next;
};

/* Zero is an empty plan. */
struct policy_plan {
    /* In the order in which they are carried out: denials, grants, revocations,
     * lifted denials, the mode. So no client has a right in between that it has
     * neither before nor after, and none loses a right that it keeps. */
    struct policy_item *items;
    size_t count;
    size_t counts[POLICY_ACTIONS];
    size_t early_count; /* the first items, which precede the topics */
    size_t declarable;  /* unmanaged items that a file could declare */
    /* Removals and a lower mode that are left out: the config is incomplete. */
    size_t withheld;
    struct policy_warning *warnings;
    struct str error; /* why no item can be carried out; null: all can */
};

/* The stored items that go if they came from a config and the file lacks them.
 */
enum policy_scope {
    POLICY_OF_THIS_FILE, /* those that came from the same path */
    POLICY_OF_ANY_FILE,
    POLICY_OF_ANY_CONFIG, /* also those from a --set */
};

/* The items are in the arena, and borrow texts from wanted and auth.
 * allow_delete: absent users are deleted, with their rights. */
struct policy_plan policy_compare(const struct auth_wanted *wanted,
                                  const struct auth *auth,
                                  enum policy_scope scope, bool allow_delete,
                                  struct arena *arena);

/* The stored value of the item that the change is about, as text; null: it is
 * not stored. A user's value changes with its password, and does not reveal it.
 * origin: gets the item's, or NULL. */
struct str policy_value(const struct auth *auth,
                        const struct auth_change *change, struct arena *arena,
                        const struct auth_origin **origin);
/* "produce 10MiB/s, consume 1MiB/s" */
struct str policy_rates(const struct auth_quota *quota, struct arena *arena);
/* Whether an item of the change's kind was ever stored. */
bool policy_was_set(const struct auth *auth, const struct auth_change *change);

/* The number of items that change a right. */
static inline size_t policy_count_changes(const struct policy_plan *plan)
{
    return plan->counts[POLICY_ADD] + plan->counts[POLICY_CHANGE] +
           plan->counts[POLICY_REMOVE];
}

/* The number of items that `apply` sends. They come first. */
static inline size_t policy_count_steps(const struct policy_plan *plan)
{
    return policy_count_changes(plan) + plan->counts[POLICY_ADOPT];
}

#endif
