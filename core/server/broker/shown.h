/* shown.h - the settings of the broker, for DescribeConfigs.
 *
 * Settings that Kafka has as well get Kafka's name, so that people and tools
 * find them. The others are named "tidemark." and their path in config.lua. */
#ifndef BROKER_SHOWN_H
#define BROKER_SHOWN_H

#include "server/admin/admin.h"
#include "server/api/configs.h"
#include "config/settings/settings.h"

/* All of them, sorted by name, in the arena; gives how many.
 *
 * settings, initial (the defaults): borrowed as long as the list is used. */
size_t shown_settings(const struct settings *settings,
                      const struct settings *initial, struct arena *arena,
                      struct api_setting **out);
/* The same list for admin.sock, by the names of config.lua. */
const struct admin_setting *shown_for_admin(const struct settings *settings,
                                            const struct api_setting *shown,
                                            size_t count, struct arena *arena);

/* The values that the broker chose at its start. All borrowed. */
struct shown_running {
    const char *log_folder; /* absolute */
    const uint16_t *ports;  /* of each listener; 0: not bound */
    uint32_t loops;
};

/* The list for DescribeConfigs: as shown_settings(), but with Kafka's types,
 * the values in use, and further configs that Kafka's tools read. */
size_t shown_for_clients(const struct settings *settings,
                         const struct settings *initial,
                         const struct shown_running *running,
                         struct arena *arena, struct api_setting **out);
/* Sorts by name, as configs_find_setting() needs it. */
void shown_sort(struct api_setting *items, size_t count);

#endif
