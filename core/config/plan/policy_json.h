/* policy_json.h - the items of a policy's plan as JSON objects.
 *
 * `plan --json` prints these. A step, which a saved plan holds and the verb
 * security.apply takes, has the same members and two more:
 *
 *   {"kind":"security","action":"change","part":"user","user":"shop",
 *    "password":"file:/etc/shop.pw","file":"/etc/config.lua","line":3,
 *    "declared":true,"seen":"17 18"}
 *
 * "password" says only where the password is. Its "keys" are in the step only
 * on the way to the broker. Any thread. */
#ifndef POLICY_POLICY_JSON_H
#define POLICY_POLICY_JSON_H

#include "base/jsonwrite.h"
#include "config/plan/policy_core.h"

#include <stdio.h>

/* Enough to replace all ACLs. */
enum { POLICY_STEPS_MAX = 3 * AUTH_ACLS_MAX };

/* Writes a line for each item and each warning that a plan shows. */
void policy_json_write(const struct policy_plan *plan, FILE *out);
/* Adds the step of an item that is not unmanaged to an array. */
void policy_json_write_step(const struct policy_item *item, struct json *steps);
/* Reads an array of steps; a missing one is empty. The items are in the arena,
 * and borrow texts from the tree. Errors: ERR_INVALID. */
MUST_USE enum err policy_json_read_steps(const struct jsontree *steps,
                                         struct arena *arena,
                                         struct policy_plan *out,
                                         struct why *why);

/* For a plan that another process makes: adds the array "passwords", which says
 * where each declared password is, and whether it is the stored one. */
void policy_json_write_passwords(const struct auth_wanted *wanted,
                                 struct json *request);
/* Puts that array into the same declarations. They borrow texts from it. */
void policy_json_read_passwords(const struct jsontree *passwords,
                                struct auth_wanted *wanted);

/* Adds members to an object. with_keys: not only salt and iterations. */
void policy_json_write_keys(const struct scram_keys *keys, bool with_keys,
                            struct json *object);
/* Reads them from an object. False: one is missing or wrong. */
MUST_USE bool policy_json_read_keys(const struct jsontree *object,
                                    bool with_keys, struct scram_keys *out);

#endif
