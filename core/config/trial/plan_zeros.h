/* plan_zeros.h - tells what a mask does to Avro and Protobuf beyond its
 * options: the fields that become a zero, and the other names that a path
 * covers. */
#ifndef TRIAL_PLAN_ZEROS_H
#define TRIAL_PLAN_ZEROS_H

#include "config/trial/plan_look.h"
#include "plugin/format/masker.h"

struct zeros_rules {
    struct zeros_rule {
        struct str plugin;
        struct mask_rule rule;
    } * items;
    size_t count;
};

/* Adds the paths of a mask that is built on tm.json.rewrite. */
void plan_zeros_add_rules(struct zeros_rules *rules,
                          const struct settings_plugin *plugin,
                          struct arena *arena);
/* The rules of the item's new and changed masks. */
struct zeros_rules plan_zeros_rules_of(const struct plan_item *item,
                                       struct arena *arena);
/* The fields of a rule in the latest version of the subject: for Protobuf, in
 * the first message that has them. Zero: that version is not Avro or Protobuf,
 * or is too large to search. */
struct mask_names plan_zeros_find(const struct registry *registry,
                                  struct str subject,
                                  const struct mask_rule *rule,
                                  struct arena *arena);
/* Adds to the text those remarks about the fields that it lacks. */
void plan_zeros_tell(const struct zeros_rule *rule, struct mask_names names,
                     struct str *text, struct arena *arena);
/* Sets item->masking by the subject TOPIC-value, which needs no records. */
void plan_zeros_look(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena);

#endif
