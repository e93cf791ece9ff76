/* streams_apps_core.h - finds the applications of Kafka Streams that look for a
 * topic's keys where Java's clients put them.
 *
 * The broker does not know their topologies. An application counts if it has a
 * changelog, or reads several topics and so may join them. Pure; any thread
 * that may read the state. */
#ifndef TRIAL_STREAMS_APPS_CORE_H
#define TRIAL_STREAMS_APPS_CORE_H

#include "metadata/state/state_core.h"

struct streams_app {
    struct str group_id;
    bool is_running;
    bool repartitions; /* it reads a topic NAME-repartition */
    struct streams_app *next;
};

/* Fills the map with a list of struct streams_app for each topic that some
 * application reads, also through a view; by the topic's name. The lists are in
 * the arena, and borrow from the state. */
void streams_apps_find(const struct state *state, struct arena *arena,
                       struct map *out);
/* Whether the topic is one that Kafka Streams creates for itself. */
bool streams_apps_own_topic(struct str name);

#endif
