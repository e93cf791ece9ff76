/* render_chain.h - the plugins that one stored batch passes on its way to a
 * reader: decode() of the codec of its leader epoch, then each on_fetch(). */
#ifndef ROUTE_RENDER_CHAIN_H
#define ROUTE_RENDER_CHAIN_H

#include "plugin/attach/plugin_set.h"
#include "plugin/host/chain.h"

/* The serializers, and a former codec. */
enum { RENDER_CHAIN_MAX = LINEUP_SERIALIZERS_MAX + 1 };

struct render_chain {
    const struct plugin_set *plugins; /* NULL: none */
    const struct plugin_context *context;
    int32_t partition;
    int64_t now_ms;  /* monotonic */
    unsigned thread; /* as in struct runner_call */
    bool runs_shadows;
    bool only_decodes;
    bool may_hide;         /* they are the serializers of a view */
    bool keeps_unreadable; /* as in struct letter_masks */
    /* Out. */
    struct chain_member members[RENDER_CHAIN_MAX];
    int32_t count;
    /* A plugin that is disabled or not loaded; null: none. From the set. */
    struct str absent;

    struct runner *runners[RENDER_CHAIN_MAX]; /* private from here on */
    struct runner_call calls[RENDER_CHAIN_MAX];
};

/* Runs the masks that TOPIC.dlq inherits, before its own plugins. If they
 * change a letter, it replaces the batch and its header; the batch is in the
 * arena. Errors: ERR_POLICY_VIOLATION (see chain->absent), ERR_TOO_LARGE, and
 * those of render_batch_unpack(). */
MUST_USE enum err render_chain_mask(struct render_chain *chain,
                                    struct str *batch,
                                    struct batch_header *header,
                                    struct arena *arena);
/* Lists the members for a batch, with this thread's Lua states.
 * render_chain_leave() must follow. */
void render_chain_enter(struct render_chain *chain,
                        const struct batch_header *header);
/* Counts and reports the members' tallies, and empties the chain. */
void render_chain_leave(struct render_chain *chain);

#endif
