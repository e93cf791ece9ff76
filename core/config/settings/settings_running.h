/* settings_running.h - compares a config with the settings of a running broker,
 * which a command knows only as the rows of live.settings. */
#ifndef SETTINGS_SETTINGS_RUNNING_H
#define SETTINGS_SETTINGS_RUNNING_H

#include "config/settings/settings.h"

/* One setting, as the config has it and as a broker runs with it. */
struct settings_difference {
    const char *wanted;                   /* for people: "90d" */
    const char *running;                  /* likewise */
    const struct settings_origin *origin; /* NULL: wanted is the default */
    bool is_of_node;                      /* each broker has its own value */
    bool is_of_topics;                    /* it is the default of a config */
};

/* Whether the settings have another value for the row. False too where values
 * cannot be compared: paths, secrets, and parts of a machine's memory. The
 * texts of out are in the arena. */
bool settings_running_differs(const struct settings *settings, struct str name,
                              struct str value, struct arena *arena,
                              struct settings_difference *out);

/* Takes the broker's value if a plan depends on it and the config gives none.
 */
void settings_running_inherit(struct settings *settings, struct str name,
                              struct str value);

/* The row's name in defaults_core.h; null: it is not such a default. */
struct str settings_running_default(struct str name);

/* Sets the default of a topic config, if the row is one. */
void settings_running_take_default(struct topic_settings *defaults,
                                   struct str name, struct str value);

#endif
