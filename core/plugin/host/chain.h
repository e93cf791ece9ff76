/* chain.h - runs a topic's serializers over one batch.
 *
 *   produce   on_produce() left to right, then encode() left to right
 *   fetch     decode() right to left, then on_fetch() right to left
 *
 * A record leaves the chain when it is dropped, diverted or rejected; a marked
 * record goes on. Control batches pass.
 *
 * Tombstones skip encode() and decode(). Unless the plugin says null_values =
 * true, its other hooks are only probed with them: a call that reads or
 * replaces the value ends there, and the tombstone passes. If the plugin is a
 * mask, the tombstone loses its headers.
 *
 * A record that exceeds time or memory fails alone (plugin_loop()). When a hook
 * has used up its time for the batch, a produce pauses, and a fetch cuts the
 * batch short (struct chain_input). Call it on the thread that owns the
 * plugins. */
#ifndef PLUGIN_CHAIN_H
#define PLUGIN_CHAIN_H

#include "plugin/host/plugin.h"
#include "plugin/tm/tm_fate.h"

enum { CHAIN_REASON_BYTES_MAX = MESSAGE_BYTES_MAX };

/* What happens to a record for which a hook fails. A hook takes its default
 * (the first word) in place of a word that is not in its row.
 *
 *   on_produce   reject, dead_letter, drop, mark, pass
 *   encode       reject, dead_letter, drop
 *   on_fetch     stop, withhold, mark, pass
 *   decode       stop, mark (the reader gets the stored bytes)
 *
 * stop ends the batch before the record. Without chain_input.may_stop, the next
 * word of the row takes its place. withhold makes a mark the only header, and
 * its text the value: null would look like a tombstone.
 * dead_letter, drop and mark also replace the verdict tm.reject(). */
enum chain_on_error {
    CHAIN_ON_ERROR_DEFAULT,
    CHAIN_ON_ERROR_REJECT,
    CHAIN_ON_ERROR_DEAD_LETTER,
    CHAIN_ON_ERROR_DROP,
    CHAIN_ON_ERROR_MARK,
    CHAIN_ON_ERROR_PASS,
    CHAIN_ON_ERROR_WITHHOLD,
    CHAIN_ON_ERROR_STOP,
};

/* The record at which a reader has to wait. */
struct chain_stop {
    bool is_set;
    int64_t offset;
};

/* What one member did with one batch. */
struct chain_tally {
    int32_t records; /* calls of its hooks */
    int32_t changed;
    int32_t withheld;           /* values; not in `changed` */
    int32_t fates[CHAIN_FATES]; /* after on_error */
    int32_t failures;           /* errors of the script; verdicts are not */
    struct plugin_overruns overruns;
    int32_t failed_record;         /* the first failure ... */
    struct str failure;            /* ... and its reason; null: none */
    struct message_group *reasons; /* of all failures */
    struct chain_stop stop;        /* at a failure of this member */
    int64_t cpu_ns;
};

/* An attached serializer. */
struct chain_member {
    struct plugin *plugin; /* NULL: tripped or not loaded */
    struct str absence;    /* then the whole reason, with the plugin's name */
    /* The hooks to run, as PLUGIN_BIT()s: usually manifest.hooks. A former
     * codec has only decode. If they are unknown, set all that may exist. */
    unsigned hooks;
    enum chain_on_error on_error;
    bool allows_key_change;
    bool may_hide;            /* on_fetch() may return tm.drop() */
    bool is_shadow;           /* it fills its tally and changes nothing */
    struct chain_tally tally; /* out */
};

/* All but `fate` is set only if the fate is not CHAIN_KEEP. */
struct chain_verdict {
    uint8_t fate;      /* enum chain_fate */
    uint8_t hook;      /* enum plugin_hook */
    bool is_failure;   /* the script failed, and on_error chose the fate */
    bool is_too_large; /* it failed by exceeding record_bytes_max */
    int32_t member;    /* index */
    /* "plugins/x.lua:12: text" (message.h splits it): valid UTF-8, ends in a
     * NUL, at most CHAIN_REASON_BYTES_MAX bytes. */
    struct str reason;
};

/* Why a fetch cannot get past a record. */
enum chain_halt {
    CHAIN_HALT_NONE,
    CHAIN_HALT_ABSENT,  /* a plugin is disabled or not loaded */
    CHAIN_HALT_OVERRUN, /* it ran out of time or memory: try again */
    CHAIN_HALT_FAILED,  /* it failed, and the reader stops at errors */
};

/* A batch on its way to the reader of a view, through one or more chains.
 *
 * A record that a hook fails for is hidden, whatever on_error says. An overrun
 * may be the fault of earlier records, so it halts the batch at its record. */
struct chain_view {
    /* For each record. Hooks do not see hidden records, and hide more. */
    bool *is_hidden;
    int32_t end;          /* the records from this index on are undecided ... */
    enum chain_halt halt; /* ... for this reason */
    int64_t last_try_offset; /* an overrun up to this record is a failure */
    bool stops_on_error;     /* a failure halts the batch too */
    /* For a topic in the place of a view: on_error decides about failures. */
    bool keeps_failures;
};

struct chain_input {
    struct chain_member *members;
    int32_t members_count;
    const struct batch_header *header;
    struct str payload; /* the records, not compressed */
    const struct plugin_context *context;
    int32_t partition;
    size_t record_bytes_max; /* a hook cannot grow a record beyond this */
    size_t bytes_max;        /* of all records that one hook rewrites */
    bool wants_plain_values; /* see struct chain_result */
    bool spares_tombstones;  /* no hook is probed with them */
    struct chain_view *view; /* in and out; NULL: the reader reads a topic */
    /* Without may_pause or may_cut, the rest of a very slow batch fails. */
    bool may_pause; /* see chain_resume() */
    /* After a slow hook, the result lacks some records at its end, and may lack
     * those below first_offset; it has at least one. Without a view only. */
    bool may_cut;
    /* A reader can wait at a record from first_offset on. Without may_cut and
     * without a view, it then gets nothing of the batch. */
    bool may_stop;
    /* It also waits at a value that a mask withholds, whatever on_error says.
     */
    bool needs_values;
    int64_t first_offset;
};

struct chain_run;

struct chain_result {
    struct chain_run *paused; /* if not NULL, the rest is not valid yet */
    /* Without a view: the reader must wait, and gets no batch. */
    bool is_stopped;
    const struct chain_verdict *verdicts; /* one for each record */
    int32_t fates[CHAIN_FATES];           /* how many records have each */
    /* Null if no record changed. Otherwise a sealed, uncompressed batch with
     * the input's producer, offsets, epoch and flags. Unless it was cut, it has
     * ALL records at their old indexes; those that left the chain are as they
     * were sent. */
    struct str batch;
    struct batch_header header; /* of `batch`, or else the input's */
    struct str payload;         /* likewise */
    /* Each record's value before encode(), if the input asks for them. NULL if
     * no member encodes. */
    struct str *plain_values;
};

/* The result and the tallies' texts are in the arena. Tallies are valid after
 * an error too.
 * Errors: ERR_UNSUPPORTED (a member is absent and its on_error is not mark or
 *         pass; why is its `absence`), ERR_TOO_LARGE (over bytes_max),
 *         ERR_CORRUPT (the records cannot be read). */
MUST_USE enum err chain_produce(const struct chain_input *input,
                                struct arena *arena, struct chain_result *out,
                                struct why *why);

/* Goes on with a produce that has paused, on any thread. Its input, members and
 * arena must have stayed in place, and each member needs the plugin of this
 * thread. Errors: as chain_produce(). */
MUST_USE enum err chain_resume(struct chain_result *result, struct why *why);
/* The index of the member that has paused. */
int32_t chain_paused_member(const struct chain_result *result);

/* Every fate is CHAIN_KEEP or CHAIN_MARKED, or CHAIN_DROP for a hidden record.
 * A hook counts as failed for a record if its member is absent, if bytes_max is
 * used up, or if the record could not be decoded.
 * Errors: ERR_CORRUPT, ERR_TOO_LARGE (over 2 GiB). */
MUST_USE enum err chain_fetch(const struct chain_input *input,
                              struct arena *arena, struct chain_result *out,
                              struct why *why);

/* Begins an uncompressed batch with the header's producer, base offset, epoch
 * and flags. bytes: a guess of its size. */
void chain_begin_batch(const struct batch_header *header, size_t bytes,
                       struct arena *arena, struct batch_builder *out);
/* Adds a record of the batch with that header. */
void chain_add_record(struct batch_builder *builder,
                      const struct batch_header *header,
                      const struct record *record, int32_t offset_delta);

/* "keep", "mark", "drop", "dead_letter" or "reject". */
const char *chain_fate_name(enum chain_fate fate);

#endif
