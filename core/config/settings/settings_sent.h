/* settings_sent.h - a config on its way to a broker on another machine.
 *
 * The caller evaluates and checks the file. It sends the resulting values and
 * the sources of their plugins, and what it has learned by loading these. A job
 * of the broker makes the same settings from them. It runs no config, and opens
 * no file and no variable that they name. */
#ifndef SETTINGS_SETTINGS_SENT_H
#define SETTINGS_SETTINGS_SENT_H

#include "base/map.h"
#include "plugin/lua/value.h"
#include "config/settings/settings.h"
#include "wire/writer.h"

enum { SETTINGS_SENT_VERSION = 1 };

/* The first byte of each entry behind the root value. */
enum { SETTINGS_SENT_END, SETTINGS_SENT_SOURCE, SETTINGS_SENT_DESCRIPTION };

/* Zero is valid. Set it as the sender of a struct settings_input. */
struct settings_sender {
    struct arena arena; /* private, all */
    struct writer w;
    struct map files; /* name -> its number, an int32_t in the arena */
};

/* The bytes to send, after settings_load() has succeeded with a file. They are
 * valid until settings_sender_fini(). */
struct str settings_sender_finish(struct settings_sender *sender,
                                  const struct settings *settings);
void settings_sender_fini(struct settings_sender *sender);

struct settings_received {
    /* For disk_use_full_paths(): the caller's path of each config file. */
    struct map full_paths;
    struct arena arena; /* private from here on */
    const struct settings_secret *allowed;
    struct value root;
    struct map plugins;      /* key -> struct plugin_files */
    struct map descriptions; /* path -> struct settings_plugin */
    const char **files;
    int32_t files_count;
    size_t values_count;
};

/* settings_load() for the bytes of a sender. allowed: the only secrets that
 * plugins may name; borrowed. *out borrows from received, which ends with
 * settings_received_fini(), also after an error. */
MUST_USE enum err settings_receive(struct str bytes,
                                   const struct settings_secret *allowed,
                                   struct settings_received *received,
                                   struct settings **out, char **report);
void settings_received_fini(struct settings_received *received);

/* --- for settings_load() --- */

void settings_send_root(const struct settings_input *input,
                        const struct value *root);
/* key: the plugin's name in the config, or the place of an inline source. */
void settings_send_plugin(struct settings_sender *sender, struct str key,
                          const struct plugin_files *files);
/* Errors: ERR_INVALID. */
MUST_USE enum err
settings_received_plugin(const struct settings_received *received,
                         struct str key, struct plugin_files *out,
                         struct why *why);
/* Sends what settings_describe_plugin() has set. path: the plugin's place in
 * the config. */
void settings_send_description(struct settings_sender *sender, const char *path,
                               const struct settings_plugin *plugin);
/* Sets the same in plugin. False: the caller has not sent it. */
bool settings_received_description(const struct settings_received *received,
                                   const char *path,
                                   struct settings_plugin *plugin);

#endif
