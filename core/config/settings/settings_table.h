/* settings_table.h - the table of broker settings, for code that lists them. */
#ifndef SETTINGS_TABLE_H
#define SETTINGS_TABLE_H

#include "config/settings/settings.h"

enum setting_type {
    SETTING_INT,
    SETTING_SIZE,     /* "256MiB", or a number of bytes */
    SETTING_MEMORY,   /* the same, or "25%" of the machine's memory */
    SETTING_DURATION, /* "3s"; a bare number only under a name that ends in
                         .ms */
    SETTING_TEXT,     /* min and max are bytes */
    SETTING_FLAG,     /* true or false */
    SETTING_WORD,     /* one of words: stored is its place in the list */
    /* What follows is no field that settings_store() could fill: */
    SETTING_CONFIG,  /* stands for the topic config named in config */
    SETTING_FOLDERS, /* one or more */
    SETTING_PLUGIN,  /* with its options */
    SETTING_PLUGINS, /* a list of them */
    SETTING_TABLE,
    SETTING_MECHANISMS,
    SETTING_PEERS,
    SETTING_SECRET,
    SETTING_TEXTS, /* a text, or a list of them */
};

/* A line of the table. */
struct setting {
    const char *path; /* "limits.memory"; in a listener or topic: "bind" */
    enum setting_type type;
    const char *initial; /* as in config.lua; NULL: must be given */
    int64_t min;
    int64_t max;
    size_t offset;            /* of the field in its struct ... */
    size_t bytes;             /* ... and its size */
    const char *const *words; /* of SETTING_WORD; ends with NULL */
    const char *kafka;        /* Kafka's name for it; NULL: none */
    const char *config;       /* of SETTING_CONFIG */
    const char *example;      /* another value than the default */
    const char *about;        /* what it means */
};

/* The settings outside listeners, topics, views and other lists. */
extern const struct setting settings_scalars[];
extern const size_t settings_scalar_count;

/* Whether the setting is stored in the metadata, and not kept by a broker. */
bool settings_is_metadata(const struct setting *setting);

/* The value as text: a constant, or in the arena. The setting must not stand
 * for a topic config. */
const char *settings_show_value(const struct settings *settings,
                                const struct setting *setting,
                                struct arena *arena);
/* The listeners for Kafka's clients, as text in the same way. */
const char *settings_show_listeners(const struct settings *settings,
                                    bool is_advertised, struct arena *arena);

#endif
