/* history_sample_core.h - the rates and the lag of a cluster at one moment.
 *
 * A sampler adds up the reports of all brokers. It remembers each broker's last
 * counters, to turn them into rates. A number is unknown (NAN) if a part of it
 * is missing, so a broker that does not answer never looks like a drop. */
#ifndef HISTORY_HISTORY_SAMPLE_CORE_H
#define HISTORY_HISTORY_SAMPLE_CORE_H

#include "base/arena.h"

#include <math.h>

enum { HISTORY_STEP_MS = 10000 }; /* between two samples */

enum history_kind {
    HISTORY_TOPIC,
    HISTORY_GROUP, /* a group and one of its topics */
    HISTORY_KINDS,
};

/* The places in history_values. Each kind has four metrics. */
enum {
    HISTORY_RECORDS_IN = 0,
    HISTORY_BYTES_IN = 1,
    HISTORY_RECORDS_OUT = 2,
    HISTORY_BYTES_OUT = 3,

    HISTORY_LAG = 0,
    HISTORY_BEHIND_MS = 1,
    HISTORY_PRODUCED = 2,
    HISTORY_CONSUMED = 3,

    HISTORY_METRICS = 4,
};

/* Rates are per second. */
struct history_values {
    float of[HISTORY_METRICS];
};

#define HISTORY_UNKNOWN ((struct history_values){{NAN, NAN, NAN, NAN}})

struct history_key {
    enum history_kind kind;
    struct str topic;
    struct str group_id; /* null for HISTORY_TOPIC */
};

struct history_item {
    struct history_key key;
    struct history_values values;
    /* For how long its group has been unused; 0: it is in use. The sampler
     * leaves this to its caller. */
    float unused_seconds;
};

struct history_sample {
    struct history_item *items; /* only those that are not all zero */
    size_t count;
    /* False: nothing of this kind is known, and there are no such items. */
    bool is_known[HISTORY_KINDS];
    /* A report had no room for all groups. The keys without an item are then
     * unknown, and there are also items that are all zero. */
    bool lacks_groups;
    /* All rates are zero, so only traffic or a command can change the lag. */
    bool is_idle;
};

/* The answer of a live broker. */
struct history_answer {
    int32_t broker;
    struct str report; /* history_report_core.h; null: it did not answer */
};

struct history_baseline;

/* Zero is valid. */
struct history_sampler {
    /* The caller sets it if it has skipped samples because no counter changed.
     * The next sample then counts all growth for one step, and clears it. */
    bool has_skipped;
    struct history_baseline *baselines; /* private */
};

/* answers: of all live brokers. The sample is in the arena, and borrows names
 * from the reports. */
struct history_sample history_sampler_add(struct history_sampler *sampler,
                                          const struct history_answer *answers,
                                          size_t count, struct arena *arena);
void history_sampler_fini(struct history_sampler *sampler);

/* Bytes that differ for different keys. In the arena, or the key's own. */
struct str history_key_bytes(const struct history_key *key,
                             struct arena *arena);
/* Adds `more` to the sum. Of HISTORY_BEHIND_MS it keeps the larger one. */
void history_values_add(struct history_values *sum, enum history_kind kind,
                        const struct history_values *more);
/* "bytes_in_per_second" */
const char *history_metric_name(enum history_kind kind, int metric);

#endif
