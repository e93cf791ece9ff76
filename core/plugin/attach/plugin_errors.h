/* plugin_errors.h - what goes wrong in plugins, for the table plugin_errors,
 * and for people who ask the broker.
 *
 * Errors gather in memory and go into the metadata together, at most once a
 * second. Some may be lost: when very many come at once, at a stop, and on a
 * full disk. Whoever counts looks at the plugin's own numbers. */
#ifndef ATTACH_PLUGIN_ERRORS_H
#define ATTACH_PLUGIN_ERRORS_H

#include "cluster/controller/controller.h"

enum { PLUGIN_ERRORS_MAX = 100 }; /* the table holds as many */

struct plugin_errors;

struct plugin_error {
    struct str topic;
    int32_t partition; /* that the client addressed */
    int32_t record;    /* its place in the batch; -1: not a single one */
    struct str key;    /* of that record; may be null */
    int64_t offset;    /* of that record; -1: it is not stored yet */
    struct str plugin;
    int32_t generation;
    struct str client_id; /* may be null */
    struct str principal; /* may be null */
    struct str message;   /* "plugins/p.lua:12: ...", or without a place */
    int32_t count;        /* errors that this one stands for */
};

/* Control loop. */
struct plugin_errors *plugin_errors_open(struct controller *controller);
/* Any thread. error: copied; long texts are cut. */
void plugin_errors_note(struct plugin_errors *errors,
                        const struct plugin_error *error);
/* Control loop: calls each for the last errors since the start, the oldest
 * first: PLUGIN_ERRORS_MAX, and those that are not stored yet. error: valid
 * until it returns. */
void plugin_errors_each(
    const struct plugin_errors *errors,
    void (*each)(void *arg,
                 const struct command_note_plugin_errors_error *error),
    void *arg);
/* Control loop, before the controller is closed: what comes now is lost. */
void plugin_errors_stop(struct plugin_errors *errors);
/* Control loop, once the controller is closed and nobody notes any more. */
void plugin_errors_free(struct plugin_errors *errors);

#endif
