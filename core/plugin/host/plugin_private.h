/* plugin_private.h - the inside of a plugin, for the files of plugin/host/ that
 * call its hooks. */
#ifndef PLUGIN_PLUGIN_PRIVATE_H
#define PLUGIN_PLUGIN_PRIVATE_H

#include "metadata/model/pipeline_core.h"
#include "plugin/host/plugin.h"
#include "plugin/host/plugin_record.h"
#include "plugin/lua/vm.h"

struct plugin {
    struct vm vm;
    struct tm_host host;
    struct plugin_program *program;
    struct plugin_record *record; /* in the state */
    int hook_refs[PLUGIN_HOOKS];  /* functions, in the registry */
    enum plugin_hook hook;        /* that was pushed last */
    int close_ref;
    int record_ref;
    int all_ref;                /* the list of partitions */
    struct plugin_batch *batch; /* of a partitioner's turn; NULL: none */
    struct plugin_loop *loop;   /* that is running */
    int64_t wrong_home_max; /* the highest result that was not a partition */
    size_t loaded_bytes;    /* of the state after init() */
    bool ran_out_of_memory; /* since plugin_is_clogged() */
    int64_t delays_ms[PIPELINE_TARGETS_MAX]; /* of env.delays */
    int64_t grace_ms;                        /* of env.grace */
    int64_t retention_ms;                    /* of env.retention */
};

/* The limits of the plugin's program. */
const struct plugin_limits *plugin_limits(const struct plugin *plugin);

/* The processor time for a call with so many records and bytes. An assignor's
 * time depends on neither. */
struct allowance plugin_allowance(const struct plugin *plugin, int32_t records,
                                  size_t bytes);

/* Runs body(lua) under the watchdog, with arg as light userdata at index 1.
 * Errors: ERR_LIMIT (time or memory), ERR_INVALID (the script raised). */
MUST_USE enum err plugin_call(struct plugin *plugin, lua_CFunction body,
                              void *arg, struct allowance allowance,
                              struct why *why);
/* After ERR_LIMIT: whether it was a runaway (struct plugin_overruns). */
bool plugin_ran_away(const struct plugin *plugin);

/* One hook on its way over the records of a batch. */
struct plugin_loop {
    /* Calls the hook for the remaining records, until the script raises an
     * error. Its arguments are `arg` and ctx. */
    lua_CFunction run;
    /* Fails the current record. Returns false if there is none. */
    bool (*fail)(void *arg, struct str reason, bool is_overrun);
    void *arg;
    const struct plugin_context *context;
    const struct batch_header *header;
    size_t bytes;                     /* of all records */
    bool takes_turns;                 /* run() looks at used_ns, and stops */
    struct plugin_overruns *overruns; /* is added to */
    struct why why;                   /* out: of the last overrun */
    int64_t used_ns;     /* out: until the allowance was last renewed */
    int64_t used_ns_max; /* beyond this, the next record overruns; 0: none */
};

/* The seed of tm.random. A batch that is sent again has the same seed. */
uint64_t plugin_seed(const struct batch_header *header);

/* Runs the loop with one ctx, and resumes it after each error of the script.
 * Returns false after an overrun, whose record it leaves to the caller.
 * follows_overrun: a record gets little more than its own time, so that a batch
 * of endless loops does not take the time of the whole batch for each one. */
bool plugin_loop_once(struct plugin *plugin, struct plugin_loop *loop,
                      bool follows_overrun);
/* The same until run() returns; a record that overruns fails alone. Returns
 * false if it gave the remaining records up: after PLUGIN_OVERRUNS_MAX overruns
 * or, without turns, when the others have used twice the time of the batch. */
bool plugin_loop(struct plugin *plugin, struct plugin_loop *loop);

/* Private: the rare case of plugin_begin_record(). MAY_LJMP. */
void plugin_renew_time(struct plugin *plugin, size_t bytes);

/* Announces the loop's next record, which does not pay for the time of earlier
 * ones. MAY_LJMP. */
static inline void plugin_begin_record(struct plugin *plugin, size_t bytes)
{
    if (vm_is_short_of_time(&plugin->vm)) {
        plugin_renew_time(plugin, bytes);
    } else {
        vm_begin_input(&plugin->vm, bytes);
    }
}

/* Lua's message handler for the call of a hook: see traceback.h. */
int plugin_explain(lua_State *lua);

/* Pushes the hook's function, or nil. */
void plugin_push_hook(struct plugin *plugin, enum plugin_hook hook);

/* Raises an error about a hook's result, with the line where the hook begins:
 * the line of its return is no longer known. MAY_LJMP. */
void plugin_refuse(struct plugin *plugin, enum plugin_hook hook,
                   const char *text);

/* Logs a mistake in the running hook's result that is not an error, once and
 * with the line where the hook begins. */
void plugin_warn(struct plugin *plugin, const char *text);
/* Warns if the hook made a verdict that it did not return. Call it after each
 * answer. */
void plugin_check_verdict(struct plugin *plugin, bool is_returned);

/* The end of messages for scripts that try one of these. */
#define PLUGIN_NO_ROUTING   "sending a record to another topic needs a pipeline"
#define PLUGIN_NO_SPLITTING "splitting a record into several needs a pipeline"

#define PLUGIN_ROUTER_VERDICTS                                                 \
    "a router cannot return tm.%s(): return tm.drop() or tm.dead_letter()"

#define PLUGIN_ZERO_INDEX                                                      \
    "a list of partitions has no index 0, because Lua counts from 1: add 1, "  \
    "as in all[hash % #all + 1]"

/* Sets a field of the table at the top, unless text is null. MAY_LJMP. */
void plugin_set_text(lua_State *lua, const char *name, struct str text);

/* Pushes the argument ctx for a batch. MAY_LJMP. */
void plugin_push_context(lua_State *lua, const struct plugin_context *context,
                         const struct batch_header *header);

#endif
