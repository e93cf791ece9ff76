/* steps_read.h - the steps of the verb "apply": from JSON to what the
 * controller is asked for.
 *
 * A step is an object such as
 *
 *   {"do":"topic.partitions","topic":"a","topic_id":"...","from":4,"to":12,
 *    "file":"config.lua","line":12}
 *
 * It says what shall change, and how the cluster was when the plan was made.
 * README.md lists all kinds. Pure; any thread. */
#ifndef ADMIN_STEPS_READ_H
#define ADMIN_STEPS_READ_H

#include "plugin/attach/plugin_preflight.h"
#include "base/jsontree.h"
#include "config/apply/step.h"
#include "server/repartition/repartition.h"

/* Reads request.steps, and gives each the author `by`.
 * Texts are borrowed from the request, the rest is in the arena. One step that
 * is wrong refuses all: the two programs do not understand each other.
 * Errors: ERR_INVALID; why names the step and the member. */
MUST_USE enum err steps_read(const struct jsontree *request, struct author by,
                             struct arena *arena, struct step **out,
                             size_t *count, struct why *why);
/* Reads the request plugin.load into the inputs of out, in the same way. */
MUST_USE enum err steps_read_load(const struct jsontree *request,
                                  struct arena *arena,
                                  struct plugin_preflight *out,
                                  struct why *why);

/* Reads the optional members "wait_ms" and "ignored_groups" of the same
 * request as steps_read(), with the same errors. */
MUST_USE enum err steps_read_order(const struct jsontree *request,
                                   struct arena *arena,
                                   struct repartition_user *out,
                                   struct why *why);

#endif
