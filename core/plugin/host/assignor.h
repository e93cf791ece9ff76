/* assignor.h - asks a plugin for the plan of a group. On the plugin's thread.
 */
#ifndef PLUGIN_ASSIGNOR_H
#define PLUGIN_ASSIGNOR_H

#include "plugin/host/plugin.h"
#include "plugin/tm/seating_core.h"

struct assignor_call {
    struct seating *seating; /* gets the plan */
    bool allows_unassigned;
    int32_t repaired;    /* out: partitions that the script forgot */
    size_t memory_bytes; /* out: of the Lua state at the end of the call */
    struct plugin_overruns overruns; /* out */
};

/* Calls assign() and checks its plan. Forgotten partitions go to the least
 * loaded members, and why names the first of them.
 * Errors: ERR_LIMIT (time or memory), ERR_INVALID (the script raised an error,
 *         or its plan is wrong). */
MUST_USE enum err assignor_run(struct plugin *plugin,
                               struct assignor_call *call, struct why *why);

/* Reads a group from JSON: {"members": [...], "topics": {...}}, with the fields
 * that scripts see. A member may be just its id, and a topic just its number of
 * partitions.
 * Errors: ERR_INVALID, ERR_LIMIT. */
MUST_USE enum err assignor_read_json(struct plugin *plugin, struct str json,
                                     struct arena *arena, struct seating *out,
                                     struct why *why);

#endif
