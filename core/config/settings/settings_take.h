/* settings_take.h - what settings_take.c, settings_take_set.c and their helpers
 * share: values on their way into the slots of settings. */
#ifndef SETTINGS_SETTINGS_TAKE_H
#define SETTINGS_SETTINGS_TAKE_H

#include "config/settings/settings_private.h"

/* A value on its way, with the name it came under. */
struct taken {
    const struct value *value;
    const char *path; /* for messages: node.config["num.partitions"] */
    enum setting_source source;
};

/* Whether value is a map (or an empty table); a complaint when it is not. */
bool take_is_map(struct settings_work *work, const struct value *value,
                 const char *path, const char *example);
/* Without blanks around it. */
struct str take_trim(struct str text);
/* Fills a slot; the same setting twice in one file is an error, a --set after a
 * file or another --set replaces. */
void take_give(struct settings_work *work, struct setting_given *slot,
               const struct taken *taken);
/* The slot of "limits.memory"; NULL: there is no such setting. */
struct setting_given *take_scalar_slot(struct settings_work *work,
                                       struct str path);
/* The slot of a field of a listener or topic; NULL when it has none. */
struct setting_given *take_field(const struct setting *fields, size_t count,
                                 struct setting_given *slots, struct str key);
/* Puts a topic config into a list of them. */
void take_config(struct settings_work *work, struct setting_config_given **list,
                 struct str name, const struct taken *taken);
/* Puts a topic config into the defaults of all topics. */
void take_default_config(struct settings_work *work, struct str name,
                         const struct taken *taken);
/* Fills the slot of a setting under Kafka's name. False: the name means nothing
 * here. */
bool take_kafka(struct settings_work *work, struct str name,
                const struct taken *taken);
/* The topic of this name, which is added when it is new. */
struct topic_given *take_topic_slot(struct settings_work *work, struct str name,
                                    struct value_place place);
/* Complains about a name in the table parent ("": at the top of the file). */
void take_unknown(struct settings_work *work, const struct taken *taken,
                  const char *parent, struct str key);
/* Whether the setting is planned, but not supported yet; then it complains. */
bool take_is_later(struct settings_work *work, const struct taken *taken,
                   const char *path);
/* Complains about a name in a listener or topic; more: another name that is
 * valid there, or NULL. */
void take_unknown_field(struct settings_work *work, const struct taken *taken,
                        const char *parent, struct str key,
                        const struct setting *fields, size_t count,
                        const char *more);
/* Complains about the path of a --set that is not a setting. */
void take_set_unknown(struct settings_work *work, struct str path,
                      const struct taken *taken);

#endif
