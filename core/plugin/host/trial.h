/* trial.h - plugins without a broker: their test files, and single records.
 *
 * A test file is Lua in the sandbox of plugins, with a table t:
 *
 *   local p = t.plugin({ field = "region" })   the plugin with these options
 *   t.test("all of a key go together", function()
 *     local r = t.record { key = "k", value = "v", headers = {}, json = {} }
 *     t.eq(p:partition(r, 12), p:partition(r, 12))   nil: it stays where it is
 *     t.one_of(p:partition(r, 12), { 2, 3 })
 *     t.ok(true)
 *   end)
 *   t.fails("a typing error", function() t.plugin { feild = 1 } end, "no
 * option")
 */
#ifndef PLUGIN_TRIAL_H
#define PLUGIN_TRIAL_H

#include "plugin/host/router.h"

struct trial_spec {
    struct plugin_spec plugin; /* options: given by the test file */
    struct plugin_file test;   /* "plugins/by-region_test.lua" */
    struct decoder decoder;    /* for the plugin, and for the test file */
};

struct trial_case {
    struct str name;
    struct str why; /* with file and line; null: it passed */
};

/* Runs the test file. Calls report for each t.test() and t.fails(), as they
 * end; what it is given lives until it returns.
 * Errors: ERR_INVALID, ERR_LIMIT: the file failed outside of them; why says
 *         how. */
MUST_USE enum err trial_run(const struct trial_spec *spec,
                            void (*report)(void *arg,
                                           const struct trial_case *result),
                            void *arg, struct why *why);

/* Makes a batch of records for plugin_partition(): sets batch->header and
 * batch->payload, in the arena. count: at least 1.
 * Errors: ERR_TOO_LARGE. */
MUST_USE enum err trial_batch(struct arena *arena,
                              const struct batch_record *records, int32_t count,
                              struct plugin_batch *batch);

/* The input of a chain for such a batch, with the default limits. The caller
 * sets its members. */
struct chain_input trial_chain_input(const struct plugin_batch *batch,
                                     bool is_fetch);
/* The input of a router for such a batch. Every overrun is a failure. group:
 * null is "test". */
struct router_batch trial_router_batch(const struct plugin_batch *batch,
                                       struct str group);

#endif
