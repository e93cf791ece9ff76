/* export.h - the topics, views, plugins and security of a cluster, as a
 * config declares them.
 *
 * Start with a zeroed struct export, fill it from one source, and write it.
 * Blocks; for the command line. */
#ifndef EXPORT_EXPORT_H
#define EXPORT_EXPORT_H

#include "config/settings/settings.h"
#include "tools/client/client.h"
#include "metadata/state/state_core.h"

#include <stdio.h>

struct export_config {
    struct str name;
    struct str value; /* as Kafka writes it */
    struct str why;   /* why a config file cannot set it; null: it can */
};

struct export_configs {
    struct export_config *items; /* sorted by name */
    size_t count;
};

struct export_topic {
    struct str name;
    int32_t partitions;   /* 0: the broker decides */
    int32_t replicas;     /* 0: likewise, or they differ between partitions */
    bool follows_cluster; /* nobody has chosen the number of replicas */
    struct export_configs configs;
    struct str owner;       /* null: none */
    struct str description; /* likewise */
    bool is_protected;
    const struct attachment *partitioner; /* NULL: none */
    const struct attachment *shadow;      /* NULL: none */
    const struct lineup *serializers;     /* or a pipeline; NULL: none */
    struct str view;   /* the definition of a view or a pipeline; else null */
    struct str unread; /* names of plugins that Kafka's protocol cannot read */
};

/* A secret option that is stored as plain text. */
struct export_secret {
    struct str topic; /* empty: the plugin is an assignor */
    struct str plugin;
    struct str option; /* null: unknown, because the plugin does not load */
    struct export_secret *next;
};

struct export_note {
    struct str text;
    struct export_note *next;
};

struct export
{
    /* In: names of topics, with * and ?; borrowed. None: the whole cluster. */
    const char *const *patterns;
    size_t patterns_count;
    /* In: its `unmanaged` topics are left out; borrowed. May be NULL. */
    const struct settings *file;
    struct str cluster_id;       /* may be null */
    struct export_topic *topics; /* sorted by name */
    size_t count;
    /* Kafka's topics that are left out because Tidemark reserves their names.
     */
    size_t reserved_count;
    struct str reserved; /* one of them */
    size_t unread_views; /* left out: Kafka's protocol lacks their plugins */
    /* From the state: the cluster's defaults. Else those that its topics show.
     */
    struct export_configs defaults;
    int64_t plugin_memory_bytes; /* the broker's limit, if it was set; else 0 */
    struct export_secret *secrets; /* set by export_find_secrets() */
    const struct auth *auth;       /* NULL: patterns select topics */
    struct export_note *left_out;  /* Kafka's ACLs and quotas that it lacks */
    size_t left_out_count;
    const struct state *state; /* borrowed; NULL: read by Kafka's protocol */
    struct arena arena;        /* holds the above; the caller resets it */
};

/* Takes everything from the metadata, which must outlive the export. */
void export_read_state(struct export *export, const struct state *state);
/* After export_read_state(): loads plugins to fill export->secrets. */
void export_find_secrets(struct export *export);
/* Asks any Kafka broker for its topics, configs, ACLs and quotas. Errors: those
 * of the client; ERR_INVALID (the broker does not describe a topic). */
MUST_USE enum err export_read_server(struct export *export,
                                     struct client *client, struct why *why);

/* After reading: a pattern that selected no topic, or NULL. */
const char *export_find_unmatched(const struct export *export);
/* The assignors to write. NULL: none, also if patterns select topics. */
const struct lineup *export_assignors(const struct export *export);

/* The ACLs and quotas that the Lua output has only as comments. */
size_t export_count_left_out(const struct export *export);

/* Writes a config file whose plan against this cluster is empty. */
void export_write_lua(const struct export *export, FILE *out);
/* Writes an object for each topic, assignor and item of security, without
 * sources. */
void export_write_json(const struct export *export, FILE *out);

/* Parts of the functions above. */
MUST_USE enum err export_read_server_security(struct export *export,
                                              struct client *client,
                                              struct why *why);
void export_write_security_lua(const struct export *export, FILE *out);
void export_write_security_json(const struct export *export, FILE *out);
void export_write_subjects(const struct export *export, bool is_json,
                           FILE *out);
void export_write_alerts(const struct export *export, bool is_json, FILE *out);

/* For the readers: the config in its usual spelling, or why it cannot be set.
 */
struct export_config export_config_of(struct str name, struct str value,
                                      struct arena *arena);
/* For the readers: keeps a copy of the config if it is a label, and says so. */
bool export_take_label(struct export_topic *topic, struct str name,
                       struct str value, struct arena *arena);
/* For the readers: whether the patterns select the topic. */
bool export_selects(const struct export *export, struct str topic);
/* For the readers: sorts topics and configs. */
void export_sort(struct export *export);

#endif
