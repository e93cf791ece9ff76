/* plan_formats.h - finds the output of a pipeline that does not have the
 * registered format of its target. */
#ifndef TRIAL_PLAN_FORMATS_H
#define TRIAL_PLAN_FORMATS_H

#include "config/trial/plan_look.h"

struct target_format {
    const struct registry *registry;
    struct str topic;
    struct str subject;
    const struct registry_schema *newest; /* of the subject; may be NULL */
    bool needs_id;                        /* of any schema */
    bool needs_version;                   /* of the subject */
    int32_t values;                       /* of the trial */
    int32_t misfits;
};

/* The demands of a topic after the plan. In the arena. */
struct target_format plan_formats_of(const struct plan_look *look,
                                     struct str topic, struct arena *arena);
/* Counts a value that the trial would write. */
void plan_formats_count(struct target_format *format,
                        const struct record *record);
/* Warns of misfits. Without any value, it judges by the script's text. */
void plan_formats_warn(const struct target_format *format,
                       struct plan_item *item, struct arena *arena);

#endif
