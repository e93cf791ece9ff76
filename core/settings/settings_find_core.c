/* settings_find_core.c - finds a declared topic by its name. */
#include "settings/settings.h"

#include <stdlib.h>

static int settings_order_name(const void *name, const void *topic)
{
    return str_cmp(*(const struct str *)name,
                   str_of(((const struct settings_topic *)topic)->name));
}

const struct settings_topic *
settings_find_topic(const struct settings *settings, struct str name)
{
    return settings->topic_count == 0
               ? NULL
               : bsearch(&name, settings->topics, settings->topic_count,
                         sizeof(settings->topics[0]), settings_order_name);
}
