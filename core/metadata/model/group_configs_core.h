/* group_configs_core.h - the table group_configs in memory: a list that is
 * sorted by group and name. queue_settings_core.h reads the values. Pure. */
#ifndef META_GROUP_CONFIGS_CORE_H
#define META_GROUP_CONFIGS_CORE_H

#include "base/str.h"
#include "metadata/model/sorted_list_core.h"

enum {
    GROUP_CONFIGS_MAX = 100000,   /* of all groups together */
    GROUP_CONFIG_BYTES_MAX = 255, /* of a group's id, and of a value */
};

struct group_config {
    struct str group_id, name, value;
};

/* The place where this config is, or would be. */
int32_t group_configs_seek(const struct sorted_list *list, struct str group_id,
                           struct str name);
/* Its value; null: it is not set. */
struct str group_configs_find(const struct sorted_list *list,
                              struct str group_id, struct str name);
/* Stores a copy. A null value removes the config. */
void group_configs_put(struct sorted_list *list, struct group_config config);

#endif
