/* plan_leaks.h - finds the values of masked fields in a processor's output.
 *
 * A warning names the place, and never the value. One thread. */
#ifndef TRIAL_PLAN_LEAKS_H
#define TRIAL_PLAN_LEAKS_H

#include "config/plan/exposure_core.h"
#include "config/trial/plan_look_private.h"
#include "plugin/format/masker.h"

/* Ends with leaks_fini(). */
struct leaks {
    const struct exposure_side *after; /* the plan */
    const struct look_feed *feed;
    const struct dataflow_node *input; /* private from here on */
    int64_t room;        /* in bytes, for this input and its output */
    struct map secrets;  /* struct leaks_secret, by value */
    struct map lengths;  /* of these values as bits, by their first bytes */
    struct map unmasked; /* the set of the inputs' other texts */
    struct leaks_output *outputs; /* that no mask covers */
    size_t outputs_count;
    struct str value; /* of the current record */
    struct map names; /* struct mask_names in that value, by masked field */
    struct masker masker;
    struct arena scratch; /* of that record */
    struct arena arena;
};

/* name: the topic or view of the next input records. */
void leaks_begin_input(struct leaks *leaks, struct str name);
void leaks_take_input(struct leaks *leaks, const struct record *record);
void leaks_take_output(struct leaks *leaks, struct str target,
                       const struct record *record);
void leaks_warn(struct leaks *leaks, const struct look_plugin *plugin,
                struct plan_item *item, struct arena *arena);
void leaks_fini(struct leaks *leaks);

#endif
