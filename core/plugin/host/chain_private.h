/* chain_private.h - the state that the files of a chain share. */
#ifndef PLUGIN_CHAIN_PRIVATE_H
#define PLUGIN_CHAIN_PRIVATE_H

#include "plugin/host/chain.h"

/* One hook of one member on its way over the batch. */
struct chain_pass {
    struct chain_run *run;
    struct chain_member *member;
    enum plugin_hook hook;
    bool takes_null_values;
    bool probes_tombstones; /* see chain.h */
    struct record_iter iter;
    int32_t at;           /* the index of the current record ... */
    struct record record; /* ... as earlier hooks left it */
    bool is_pending;      /* the hook has not answered for it yet */
    bool is_too_large;    /* the hook's answer for it was */
    bool is_crowded;      /* it failed because the batch has grown */
    bool is_withheld;     /* it failed because a mask withheld its value */
    size_t bytes;         /* of the records that this pass rewrote */
    int64_t turn_ns;      /* the time after which it stops between records */
    bool is_paused;
    uint64_t random; /* the state of tm.random */
};

/* One batch on its way through all members. */
struct chain_run {
    const struct chain_input *input;
    struct arena *arena;
    bool is_fetch;
    struct chain_verdict *verdicts;
    /* For each record its new form, or NULL. Allocated at the first change. */
    struct record **changes;
    /* Likewise the text that replaces a withheld value at the end. Until then
     * the value is null, so that later hooks do not fail for that text. */
    struct str *withheld;
    struct message_store reasons;
    size_t rewritten_bytes; /* the most that one pass rewrote */
    bool may_cut;
    int32_t first;   /* the result has the records from this index ... */
    int32_t end;     /* ... up to this one */
    bool is_stopped; /* by a failure, and not by a slow hook */
    /* Each member has a step for the first hook, then each for the second. */
    int32_t step;
    struct chain_pass pass;
};

/* A hook's result. Its texts live on the Lua stack or in tm's scratch arena. */
struct chain_answer {
    enum chain_fate fate;
    struct str reason;
    struct record record;
};

/* Runs one hook of the member as run->pass, or goes on if that is paused.
 * Errors: as chain_produce(). */
MUST_USE enum err chain_pass_run(struct chain_run *run,
                                 struct chain_member *member,
                                 enum plugin_hook hook, struct why *why);

/* Reads the hook's two results at the top of the stack, and raises if they make
 * no sense. MAY_LJMP. */
void chain_answer_read(const struct chain_pass *pass, struct chain_answer *out);

/* Applies an answer to the current record. Raises if the new record is too
 * large. MAY_LJMP. */
void chain_verdict_apply(struct chain_pass *pass,
                         const struct chain_answer *answer);
/* Removes the current record's headers, apart from the schema id of its key
 * and the mark of a withheld value. */
void chain_verdict_strip(struct chain_pass *pass);
/* Applies on_error to the current record. */
void chain_verdict_fail(struct chain_pass *pass, struct str reason);
/* The same for a record that ran out of time or memory. A view tries it again.
 */
void chain_verdict_overrun(struct chain_pass *pass, struct str reason);
/* The member's on_error for the current record, or the hook's default if it
 * does not fit the hook. */
enum chain_on_error chain_verdict_policy(const struct chain_pass *pass);

#endif
