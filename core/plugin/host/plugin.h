/* plugin.h - a plugin of the user, loaded and called.
 *
 * A program is what was loaded and checked: source, options, limits. It never
 * changes, is counted, and belongs to any thread. A plugin is a Lua state of a
 * program and belongs to one thread; it is cheap to make (some 50 us, 30 KiB).
 *
 * Scripts cannot harm the host: memory is capped, time has a deadline, and what
 * they can reach is a list (sandbox.c). */
#ifndef PLUGIN_PLUGIN_H
#define PLUGIN_PLUGIN_H

#include "base/err.h"
#include "base/str.h"
#include "plugin/format/decoder.h"
#include "plugin/host/message.h"
#include "plugin/host/plugin_kind.h"
#include "wire/batch.h"
#include "wire/record.h"

struct asked;         /* plugin/tm/asked.h */
struct complaints;    /* plugin/lua/complaint.h */
struct narrow_choice; /* metadata/model/narrow_core.h */

/* A source file, as it is named in messages: "plugins/by-country.lua". */
struct plugin_file {
    struct str name;
    struct str text;
};

struct plugin_program;

/* The topics of a processor's pipeline. Zero: they are unknown. */
struct plugin_topics {
    const struct str *sources;
    const struct str *targets;
    int32_t sources_count;
    int32_t targets_count;
};

struct plugin_spec {
    const struct plugin_file *files; /* the plugin, then what it may require */
    int32_t files_count;
    struct str options;            /* a JSON object; null: none */
    struct str topic;              /* null: none yet */
    int32_t partitions;            /* of the topic; 0: unknown */
    int32_t node_id;               /* these two for init() */
    int32_t generation;            /* of the plugin */
    struct plugin_topics pipeline; /* for init() too */
    enum plugin_kind kind;         /* a plugin of another kind is refused */
    struct plugin_limits limits;   /* zero: those of the plugin's kind */
    int32_t time_factor;           /* multiplies the time limits; 0: 1 */
    /* Only a check, before anybody has chosen options: where some are required
     * and none are given, init() does not run. */
    bool is_check;
    /* The options come from a command line: "a" and "a,b" are lists too, and
     * "file:PATH" and "env:NAME" say where a secret is. */
    bool splits_lists;
    /* Only plugin_program_new() shows the log lines of loading. */
    bool logs_load_once;
    bool has_legacy_fields; /* as in struct attachment */
    /* tm.log has no limit of lines a second. */
    bool logs_all;
    /* Out: all that is wrong, where one thing at a time is not enough; with a
     * path and no place where it is an option ("regions.eu[2]"). NULL: none. */
    struct complaints *complaints;
    /* The program that this one replaces: tm.kv and tm.metric go on. NULL:
     * they begin anew. */
    struct plugin_program *before;
};

enum plugin_steadiness {
    PLUGIN_VARIES,    /* a record may go elsewhere when it is sent again */
    PLUGIN_BY_RECORD, /* equal records go to one partition */
    PLUGIN_BY_KEY,    /* so do records of equal keys */
};

/* What the manifest says about an option, in the lists of the same names. */
enum plugin_option_role {
    PLUGIN_OPTION_PATH = 1,  /* it has paths of fields that the plugin reads */
    PLUGIN_OPTION_KEY = 2,   /* these fields become the keys of its output */
    PLUGIN_OPTION_STATE = 4, /* its state is useless with another value */
};

/* An option that the plugin accepts. */
struct plugin_option {
    struct str name;
    struct str type; /* "map<string,integer[]>" */
    struct str doc;  /* may be empty, as all texts from here on */
    struct str
        initial; /* what it is when nobody sets it, as JSON; null: none */
    bool is_required;
    int line;       /* of the plugin's file; 0: unknown */
    unsigned roles; /* of enum plugin_option_role */
};

/* What a plugin says about itself. */
struct plugin_manifest {
    int api;
    /* Brokers below this feature level refuse it, for this reason; 0: none. */
    int32_t level;
    const char *level_reason; /* static */
    struct str kind;          /* "partitioner" */
    enum plugin_kind kind_id;
    unsigned hooks; /* PLUGIN_BIT() of each hook that it has after init() */
    bool takes_null_values;
    bool hides;             /* it declares that it is a mask ... */
    bool hides_only_values; /* ... and is known to keep keys and headers */
    bool is_for_views;
    bool nests_sources;
    bool reads_only_json;
    bool reads_opaque; /* as in struct traits */
    bool needs_state;
    struct str name; /* that of the file, where it says none */
    struct str version;
    struct str doc;
    enum plugin_steadiness steadiness;
    struct str needs; /* "time, kv" */
    struct plugin_option *options;
    size_t options_count;
};

/* Compiles, and runs init() once in a state that is thrown away. All of spec is
 * copied.
 * Errors: ERR_INVALID, ERR_TOO_LARGE (it needs more than its limit of memory),
 *         ERR_LIMIT (its time, or the size of a file); why says what is wrong,
 *         with file and line. */
MUST_USE enum err plugin_program_new(const struct plugin_spec *spec,
                                     struct plugin_program **out,
                                     struct why *why);
struct plugin_program *plugin_program_ref(struct plugin_program *program);
/* program: NULL is accepted. */
void plugin_program_unref(struct plugin_program *program);

/* States that are opened from now on report to `asked`, which must outlive
 * them. They must all run on one thread. */
void plugin_program_watch(struct plugin_program *program, struct asked *asked);

/* Lives as long as the program. */
const struct plugin_manifest *
plugin_program_manifest(const struct plugin_program *program);

/* The plugin's file, then those that it requires. Returns their number. */
int32_t plugin_program_files(const struct plugin_program *program,
                             const struct plugin_file **out);

/* A number that the plugin counts with tm.metric. */
struct plugin_metric {
    struct str name;
    struct str labels; /* {region="eu"}, or "" */
    const char *kind;  /* "counter", "gauge", "summary" */
    double value;      /* of a summary: the sum */
    uint64_t count;    /* how often it was set */
};

/* All of them, in the arena, in the order in which they came; gives how many.
 * Any thread. */
size_t plugin_program_metrics(const struct plugin_program *program,
                              struct arena *arena,
                              const struct plugin_metric **out);

struct plugin;

/* On the thread that will use it.
 * Errors: ERR_INVALID, ERR_LIMIT (time or memory). */
MUST_USE enum err plugin_open(struct plugin_program *program,
                              struct plugin **out, struct why *why);
/* plugin: NULL is accepted. */
void plugin_close(struct plugin *plugin);

/* Who sent a batch. Texts may be null. */
struct plugin_context {
    struct str topic;
    struct str client_id;
    struct str principal;
    const struct str *roles; /* without "Role:" */
    int32_t roles_count;
    struct str host;
    struct str listener;
    bool is_idempotent;
    struct decoder decoder;
};

/* Every correct plugin can handle a record of this size within its limits. */
enum { PLUGIN_SMALL_INPUT_BYTES = 16 << 10 };

/* A serializer or a trial gives a batch up after so many overruns. */
enum { PLUGIN_OVERRUNS_MAX = 50 };

/* How often a plugin ran out of time or memory. */
struct plugin_overruns {
    int32_t count;
    /* Those that one small input caused by itself. Only they show a fault of
     * the plugin: a client can exhaust any plugin with a large record or with
     * very many records. */
    int32_t runaways;
};

/* A partitioner's results, apart from partitions. */
enum {
    PLUGIN_KEEP = -1,        /* the record stays where its client sent it */
    PLUGIN_FAILED = -2,      /* the script failed for this record */
    PLUGIN_REJECTED = -3,    /* it returned tm.reject() */
    PLUGIN_DEAD_LETTER = -4, /* it returned tm.dead_letter() */
};

/* How far a partitioner has come in a batch. Zero is the start. */
struct plugin_progress {
    struct record_iter iter;
    struct record record; /* the last one that iter gave */
    int32_t count;        /* of the records that iter gave */
    int32_t zero_count;   /* that count when the script last read index 0 */
    uint64_t random;      /* the state of tm.random */
    bool has_begun;
    bool is_pending;    /* the script has not answered for `record` yet */
    bool is_second_try; /* `record` has exceeded a limit once */
    bool has_overrun;   /* any record has */
};

/* The records of one batch, for partition(). */
struct plugin_batch {
    const struct batch_header *header;
    struct str payload; /* the records, not compressed */
    /* Each record's value before the topic's codec encoded it, which
     * record:json() reads. NULL: the topic has no codec. */
    const struct str *plain_values;
    const struct plugin_context *context;
    int32_t lane;       /* the partition that the client addressed */
    int32_t partitions; /* the topic's active ones */
    bool has_inactive;  /* it has more, and the lane may be one of those */
    /* Gives record.partition in place of the lane; may be NULL. */
    const struct narrow_choice *choice;
    /* For each partition, whether it takes writes now. NULL: all do. */
    const bool *available;
    bool skips_keyed;   /* the script is not asked about records with a key */
    bool skips_unkeyed; /* nor about those without: they get KEEP */
    /* Reading all[0] or available[0] fails the record. Otherwise it gives nil.
     */
    bool is_strict;
    bool has_read_lane;   /* out: the script read record.partition */
    bool has_read_record; /* out: it has learned more than the keys */
    int32_t zero_indexes; /* out: records for which the script read them */
    struct message_store store; /* for the reasons; set its arena */
    int32_t *homes; /* out: for each record a partition or a PLUGIN_ result */
    /* Out: for each record the reason of its failure or verdict. NULL: no
     * record has one. */
    struct str *reasons;
    int32_t failures;                /* out */
    int32_t rejections;              /* out */
    struct plugin_overruns overruns; /* out */
    int32_t failed_record;           /* out: the first failure ... */
    struct why why;                  /* ... and its reason */
    struct plugin_progress progress; /* private */
};

/* Sets a record's home to a failure or a verdict. reason: copied. */
void plugin_batch_note(struct plugin_batch *batch, int32_t index, int32_t home,
                       struct str reason);

enum plugin_turn {
    PLUGIN_TURN_DONE,  /* each record has a result */
    PLUGIN_TURN_MORE,  /* other work may run before the next turn */
    PLUGIN_TURN_STUCK, /* the state reaches no record; why says why */
};

/* Asks the script about the next records, for 50 to 100 ms of CPU time or until
 * one exceeds a limit. Such a record gets a second try, and then fails alone.
 * Each turn may use another state of the program, and has a new ctx. */
enum plugin_turn plugin_partition_turn(struct plugin *plugin,
                                       struct plugin_batch *batch,
                                       struct why *why);
/* Whether the script still owes an answer for some record. */
bool plugin_partition_has_rest(struct plugin_batch *batch);
/* Fails those records. */
void plugin_partition_fail_rest(struct plugin_batch *batch, struct str reason);
/* All turns in a row, for trials. After PLUGIN_OVERRUNS_MAX records that exceed
 * a limit, the rest fails. */
void plugin_partition(struct plugin *plugin, struct plugin_batch *batch);

/* Whether it ran out of memory since the last check, and data that it kept from
 * its calls takes over half of the room that init() left. */
bool plugin_is_clogged(struct plugin *plugin);
/* What its state takes now. */
size_t plugin_memory_bytes(const struct plugin *plugin);

#endif
