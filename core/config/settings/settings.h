/* settings.h - what config.lua and --set say, checked, as plain data.
 *
 * The order is: default, file, --set. The table of all settings (path, type,
 * unit, default, limits, Kafka's name, a sentence) is settings_table.c; nothing
 * else knows a default. Read once at start, before any port or folder is
 * opened, and constant from then on: any thread may read it. All memory belongs
 * to the struct settings and ends with settings_free(). */
#ifndef SETTINGS_SETTINGS_H
#define SETTINGS_SETTINGS_H

#include "base/jsonscan.h"
#include "base/arena.h"
#include "base/err.h"
#include "base/mechanism.h"
#include "metadata/model/attachment_spec_core.h"
#include "metadata/model/resource.h"
#include "metadata/model/topic_config_core.h"
#include "io/net/tls_config.h"
#include "io/store/store.h"
#include "plugin/host/plugin_files.h"
#include "plugin/host/traits_core.h"
#include "cluster/rpc/mesh_config.h"
#include <stdio.h>

struct auth_wanted;
struct pipeline;
struct pipeline_graph;
struct topic_view;
struct topics;

enum settings_auto_create {
    AUTO_CREATE_LOOPBACK, /* for clients on this machine only */
    AUTO_CREATE_ON,
    AUTO_CREATE_OFF,
};

enum settings_log_level { LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

enum settings_console { CONSOLE_OFF, CONSOLE_ON, CONSOLE_READ_ONLY };

struct settings_listener {
    const char *name;      /* "PLAINTEXT" unless named */
    const char *bind_host; /* an IPv4 or IPv6 address, without brackets */
    uint16_t bind_port;    /* 0: any that is free */
    /* What Metadata tells clients; NULL and 0: the address and port that the
     * client has connected to. */
    const char *advertise_host;
    uint16_t advertise_port; /* 0: the one that was bound */
    bool advertises_https;   /* a proxy adds TLS to this HTTP listener */
    bool is_http; /* for monitoring: not told to clients of Kafka, who would
                     call it by advertise_host */
    enum settings_console console; /* only with is_http */
    bool is_registry;    /* only with is_http, and without a console */
    bool loopback;       /* bind_host is 127.0.0.0/8 or ::1 */
    bool optional;       /* the default [::1]: skipped where there is no IPv6 */
    bool allow_insecure; /* written in the listener, or for all */
    const struct tls_config *tls; /* NULL: connections are not encrypted */
    const struct str *tls_names;  /* tls.names; a NUL follows each */
    size_t tls_name_count;
    uint32_t mechanisms; /* MECHANISM_BIT() of those offered; 0: no SASL */
};

/* Whether its clients prove who they are, by SASL or with a certificate. */
static inline bool
settings_listener_has_login(const struct settings_listener *listener)
{
    return listener->mechanisms != 0 ||
           (listener->tls != NULL && listener->tls->client_ca != NULL);
}

/* Kafka's security.protocol: "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL".
 */
static inline const char *
settings_listener_protocol(const struct settings_listener *listener)
{
    if (listener->tls == NULL) {
        return listener->mechanisms == 0 ? "PLAINTEXT" : "SASL_PLAINTEXT";
    }
    return listener->mechanisms == 0 ? "SSL" : "SASL_SSL";
}

/* A topic config, checked, the value as Kafka would write it: "604800000". */
struct settings_config {
    const char *name;
    const char *value;
};

struct settings_configs {
    struct settings_config *items;
    size_t count;
};

/* A plugin as it was found when the settings were read. */
struct settings_plugin {
    struct attachment_spec spec;     /* a NUL follows each name and word */
    const struct plugin_file *files; /* spec.files, as the loader takes them */
    const struct str *secrets; /* names of options that are not to be shown */
    int32_t secrets_count;
    const struct str *tables; /* names of options that decode a JSON text */
    int32_t tables_count;
    /* The options that have a role; they have name, type, initial and roles. */
    const struct plugin_option *with_roles;
    int32_t with_roles_count;
    bool is_shipped; /* its code comes with the program */
    /* The values that 0.11 gave to settings which the file leaves out; null if
     * the default is the same. See settings_plugin_former(). */
    struct {
        struct str on_error;
        struct str on_fetch_error;
        struct str queue;
    } former;
};

/* The plugin with the defaults of 0.11. An upgrade must not stop a client, so a
 * start or SIGHUP takes a stored plugin with these defaults as unchanged. Only
 * an apply, or an edit of the declaration, brings the new ones. */
static inline struct settings_plugin
settings_plugin_former(const struct settings_plugin *plugin)
{
    struct settings_plugin out = *plugin;

    if (!str_is_null(plugin->former.on_error)) {
        out.spec.words.on_error = plugin->former.on_error;
    }
    if (!str_is_null(plugin->former.on_fetch_error)) {
        out.spec.words.on_fetch_error = plugin->former.on_fetch_error;
    }
    if (!str_is_null(plugin->former.queue)) {
        out.spec.queue = plugin->former.queue;
    }
    return out;
}

/* An option's value in the JSON object, or else its default. The text is null
 * if it has neither. */
static inline struct jsonscan_value
settings_option_value(const struct plugin_option *option, struct str options)
{
    struct jsonscan_value value = jsonscan_get(options, option->name);
    bool failed;

    if (str_is_null(value.text) && option->initial.len > 0) {
        (void)jsonscan_find(option->initial, STR_LIT(""), &value, &failed);
    }
    return value;
}

static inline bool
settings_option_is_secret(const struct settings_plugin *plugin, struct str name)
{
    for (int32_t i = 0; i < plugin->secrets_count; i++) {
        if (str_eq(plugin->secrets[i], name)) {
            return true;
        }
    }
    return false;
}

static inline struct traits
settings_traits(const struct settings_plugin *plugin)
{
    return traits_of(plugin->spec.plugin, plugin->spec.files,
                     plugin->spec.files_count);
}

/* The serializers of a topic, or the assignors and queues of all groups. */
struct settings_lineup {
    const struct settings_plugin *items;
    int32_t count;
    bool has_dead_letters;
    int64_t dead_letter_retention_ms; /* 0: not set; -1: for ever */
    bool keeps_retention; /* it is written as "6M", so the stored one stays */
    const char *file;
    int line;
};

/* A plugin that is not applied, because it or its lineup failed to load. */
struct settings_skipped {
    const char *topic;  /* "": it is an assignor */
    const char *plugin; /* NULL: a whole view, which has a nil */
    bool is_shadow;     /* its topic can run without it */
    const struct settings_skipped *next;
};

/* This struct and the next two begin with the name, for settings_sort(). */
struct settings_topic {
    const char *name;
    const char *file;                /* that declares it; NULL: a --set does */
    int line;                        /* of the file; 0: unknown */
    int32_t partitions;              /* -1: defaults.partitions */
    int16_t replication_factor;      /* -1: defaults.replication_factor */
    struct settings_configs configs; /* then its labels: see label_core.h */
    struct settings_configs resets;  /* "default" configs, and false labels */
    const struct settings_plugin *partitioner; /* NULL: it stays as it is */
    /* shadow_partitioner; NULL: likewise. Beside a declared partitioner it is
     * never NULL, but may lack a plugin. */
    const struct settings_plugin *shadow;
    const struct settings_lineup *serializers; /* NULL: likewise */
    bool absent;     /* state = "absent": not created at start */
    bool has_months; /* a config is written as "6M": likewise */
};

struct settings_view {
    const char *name;
    const char *file;
    int line;
    bool absent;
    int32_t source_partitions; /* -1: they are not declared */
    const struct topic_view *view;
    struct str definition; /* the view as text: see view/view_write.h */
    /* The same with the defaults of 0.11, as in settings_plugin_former(); null
     * if it does not differ. */
    struct str former_definition;
    /* NULL: the view is absent, or was skipped because of an error. */
    const struct settings_lineup *serializers;
};

struct settings_pipeline {
    const char *name;
    const char *file;
    int line;
    bool absent;
    int32_t source_partitions; /* -1: they are not declared */
    const struct pipeline *pipeline;
    struct str definition; /* the pipeline as text: see pipeline_read() */
    /* Has no item if records are only copied. NULL: the pipeline is absent, or
     * its processor failed to load. */
    const struct settings_lineup *processor;
};

/* The defaults of the cluster that the settings give. */
struct settings_defaults {
    const char *file;
    int line;
    struct settings_configs configs;
    struct settings_configs resets; /* configs that are set to "default" */
};

/* The resource that a plugin is attached to, as far as loading needs it. */
struct settings_owner {
    enum resource resource;
    struct str topic;   /* whose records the plugin gets; null for groups */
    int32_t partitions; /* of that topic; -1: defaults.partitions */
    const struct pipeline *pipeline; /* NULL for other resources */
};

/* Whether it declares a partitioner or a shadow, also as false. */
static inline bool settings_has_partitioners(const struct settings_topic *topic)
{
    return topic->partitioner != NULL || topic->shadow != NULL;
}

/* Whether its declared plugins need the topic NAME.dlq. */
static inline bool settings_has_dead_letters(const struct settings_topic *topic)
{
    return (topic->serializers != NULL &&
            topic->serializers->has_dead_letters) ||
           (topic->partitioner != NULL &&
            str_eq(topic->partitioner->spec.words.on_error,
                   STR_LIT("dead_letter")));
}

/* Where a setting was given. */
struct settings_origin {
    const char
        *name; /* "limits.frame", "listeners"; of a topic config its own */
    const char *text; /* "config.lua:12 limits.frame", "--set limits.frame" */
    const char *file; /* NULL: a --set gave it */
    int line;         /* 0: unknown */
    bool is_percent;  /* the value depends on the machine */
};

struct settings_folders {
    const struct plugin_folder *items;
    size_t count;
};

/* OAUTHBEARER. Each text is "" unless given. */
struct settings_oauth {
    const char *issuer;   /* "": there is no `oauth` */
    const char *audience; /* as it is shown: "a,b", or "false" */
    const char *jwks;     /* a URL, or a path that the process can open */
    bool jwks_is_url;
    bool allows_any_audience; /* audience = false */
    const struct str *audiences;
    size_t audience_count;
    const char *audience_claim; /* "aud" unless given */
    const char *user_claim;     /* "sub" unless given */
    const char *roles_claim;    /* "": tokens give no roles */
    const char *ca; /* a path that the process can open; "": the system's CAs */
};

struct settings_security {
    int64_t reauth_ms; /* 0: a login lasts as long as its connection */
    int64_t audit_retention_ms;
    struct settings_oauth oauth;
    /* The mode, superusers, users, ACLs and quotas that the file declares. The
     * metadata has those that are in force. Never NULL. */
    struct auth_wanted *wanted;
    int32_t mode_word; /* private */
};

/* Tiered storage. */
struct settings_tier {
    bool is_set; /* it has a folder or a URL */
    struct store_options store;
    int64_t cache_bytes;
    int64_t keep_deleted_ms;
    int64_t metadata_every_ms;
};

/* A secret() in the options of a plugin. */
struct settings_secret {
    struct str written; /* "file:pepper.key" */
    struct str where;   /* the same with the full path */
    const struct settings_secret *next;
};

enum { SETTINGS_MIRRORS_MAX = 16 };

struct settings_mirror {
    struct str name;
    struct str input; /* of its worker: JSON that contains the password */
};

struct settings {
    bool is_temporary;       /* as in the input */
    const char *config_path; /* NULL: no file was read */
    bool is_received;        /* from another machine, where all its paths are */
    bool has_queues; /* among the assignors, even if these are skipped */

    struct {
        int32_t id;           /* 0 or above */
        const char *rack;     /* "" : none */
        const char *data_dir; /* absolute, or relative to the current folder */
    } node;

    struct settings_listener *listeners; /* at least one for Kafka's clients */
    size_t listener_count;

    struct {
        const char *id;   /* the only cluster that the file is for; "": any */
        const char *name; /* for the console; may be "" */
        /* The peers are sorted by id. None: this is a single node. */
        struct mesh_config mesh;
        int64_t replica_lag_ms; /* a follower that lags longer leaves the ISR */
        int32_t max_feature_level; /* 0: no limit */
    } cluster;

    struct {
        int64_t retention_check_ms;
        int64_t scan_bytes_per_second; /* 0: no background scan */
        int64_t scan_pause_ms;
    } storage;

    struct {
        int64_t every_ms;
        int64_t keep_ms; /* 0: it is off */
        int64_t bytes;
    } history;

    struct {
        int32_t partitions;
        int16_t replication_factor; /* -1: min(3, brokers) */
        /* What topics get that do not say otherwise; what storage.segment,
         * storage.segment_age and storage.flush say stands here, as
         * "segment.bytes", "segment.ms" and "tidemark.flush". */
        struct settings_configs configs;
        /* These two also have auto_create, and the names of defaults_core.h. */
        struct settings_defaults declared; /* for a plan */
        struct topic_override *report;     /* for the controller */
        int32_t report_count;
    } defaults;

    struct {
        uint64_t memory_bytes;       /* of requests in flight, all loops */
        uint32_t connections;        /* at one time */
        uint32_t connections_per_ip; /* never counted on loopback */
        uint32_t frame_bytes;        /* of one request */
        int64_t idle_ms;             /* a connection without a request */
        int64_t frame_ms;            /* for the next bytes of a begun frame */
        uint32_t loops;              /* 0: by the number of processors */
        uint32_t disk_threads;
        uint32_t fetch_sessions;
        uint32_t partitions_per_topic;
        uint32_t partitions; /* of the whole broker */
        uint32_t producers;  /* idempotent ones, of one partition */
        uint64_t producer_memory_bytes;
        uint32_t groups;
        uint32_t transactional_ids;
        uint32_t transactional_id_bytes;
        uint32_t transaction_partitions;
        uint32_t transaction_offsets;
        uint32_t transaction_requests; /* that wait for one id */
        int64_t slow_request_ms;       /* told of on stderr; 0: none */
        int64_t slow_transaction_ms;
        uint32_t plugin_threads;      /* 0: as many as loops */
        uint32_t plugin_memory_bytes; /* of each plugin, on each thread */
        int32_t plugin_time_factor;
    } limits;

    struct {
        int64_t initial_rebalance_delay_ms;
        int64_t session_ms_min;
        int64_t session_ms_max;
        int64_t consumer_session_ms;
        int64_t consumer_heartbeat_ms;
        uint32_t group_members; /* of one group */
        uint32_t offset_metadata_bytes;
        int64_t transaction_timeout_ms_max;
        int64_t transactional_id_expiry_ms;
    } coordinator;

    struct settings_security security;
    struct settings_tier tier;

    enum settings_auto_create auto_create;
    enum settings_log_level log_level;
    bool strict; /* the file is complete, and some warnings are errors */

    struct settings_folders plugins; /* where plugins are, first one first */

    struct settings_topic *topics; /* sorted by name */
    size_t topic_count;
    struct str *unmanaged; /* patterns: see settings_ignores_topic() */
    size_t unmanaged_count;
    struct settings_view *views; /* likewise */
    size_t view_count;
    struct settings_pipeline *pipelines; /* likewise */
    size_t pipeline_count;
    struct settings_subject *subjects; /* see settings_schemas.h */
    size_t subject_count;
    struct settings_alert *alerts; /* see settings_alerts.h */
    size_t alert_count;
    struct settings_mirror mirrors[SETTINGS_MIRRORS_MAX];
    size_t mirror_count;
    const char *mirrors_summary;             /* for live.settings and plans */
    const struct settings_lineup *assignors; /* NULL: they stay as they are */
    const struct settings_secret *plugin_secrets;
    const struct settings_skipped *skipped;
    const char *skipped_report; /* why plugins were skipped; "": none was */

    const char *warnings; /* lines about mistakes that are not errors */

    const struct settings_origin *origins; /* of what was given */
    size_t origin_count;

    bool allow_insecure; /* private from here on */
    struct arena arena;  /* holds all of the above */
};

/* Whether the listener is only for programs on this machine, such as probes,
 * while clients of the cluster have another one. */
bool settings_listener_is_private(const struct settings *settings,
                                  const struct settings_listener *listener);

/* Where the values come from. All borrowed until settings_load() returns. */
struct settings_input {
    const char *config_path; /* NULL: no file */
    const char *const *sets; /* "path=value", in the order given */
    size_t set_count;
    uint64_t machine_bytes;               /* what "25%" is a part of */
    const char *(*env)(const char *name); /* NULL: getenv() */
    /* A plugin that fails to load is not an error: see skipped. */
    bool skips_broken_plugins;
    /* Reads the files of plugins without running them. Such settings can be
     * compared, but their plugins must not be attached. */
    bool skips_plugin_checks;
    /* For commands that only look for the broker: ignores topics, views,
     * groups, plugins, security, and missing variables that neither `node` nor
     * the peers need. */
    bool only_finds_broker;
    /* Only a broker and `config check` read secrets, so other commands work
     * without access to them. */
    bool reads_secrets;
    /* A broker starts with the settings. For it, no peers mean one node. Other
     * readers may have a file of topics that is meant for any cluster. */
    bool is_for_broker;
    /* See settings_sent.h. Each may be NULL. */
    struct settings_sender *sender;
    const struct settings_received *received; /* in place of the file */
    bool is_secure; /* --secure: Kafka listeners get TLS and SASL by default */
    bool is_temporary; /* --temporary: see settings_temporary.c */
};

/* Evaluates and checks. On success *out is the caller's, with settings_free().
 *
 * report: takes one line each, all of them at once, "FILE:LINE: path: text"
 *         (a --set is "--set: path: text"); allocated with mem_, never NULL,
 *         empty on success.
 * Errors: ERR_INVALID (see report; also where there is no such file),
 *         ERR_INVALID_CONFIG (the same, but a broker would skip these items).
 */
MUST_USE enum err settings_load(const struct settings_input *input,
                                struct settings **out, char **report);

/* The file that settings_open() reads if none is named; NULL: there is none. */
const char *settings_default_path(void);
/* settings_load() for a command: reads the file that input names, else
 * ./config.lua where there is one, else that of the installed service.
 * Completes input. Prints to stderr what is wrong, with the outcome: "nothing
 * was started". NULL says what a broker would do. Errors: those of
 * settings_load(). */
MUST_USE enum err settings_open(struct settings_input *input,
                                const char *outcome, struct settings **out);

/* Writes the report to stderr, with the number of errors and their outcome. */
void settings_tell(const char *report, const char *outcome);

struct settings_owner settings_topic_owner(const struct settings_topic *topic);
struct settings_owner settings_view_owner(const struct settings_view *view);
struct settings_owner
settings_pipeline_owner(const struct settings_pipeline *pipeline);

/* Loads plugins as if their topic had so many partitions. Any thread.
 * Errors: those of plugin_program_new(). */
MUST_USE enum err settings_try_plugins(const struct settings *settings,
                                       const struct settings_owner *owner,
                                       const struct settings_plugin *plugins,
                                       int32_t count, int32_t partitions,
                                       struct why *why);

/* Whether cluster.id allows the settings to be used with this cluster.
 * Errors: ERR_INVALID. */
MUST_USE enum err settings_allow_cluster(const struct settings *settings,
                                         const char *cluster_id,
                                         struct why *why);

/* Whether a plugin from another machine may have these options: each of their
 * secrets must be in the list. Errors: ERR_DENIED. */
MUST_USE enum err settings_allow_secrets(const struct settings_secret *allowed,
                                         struct str options, struct why *why);

/* Whether a serializer can make dead letters: by on_error, or by a verdict. */
bool settings_may_divert(const struct settings_plugin *plugin);
/* Completes a plugin with what it says about itself: its version, its functions
 * and its secret options. */
void settings_describe_plugin(struct settings_plugin *plugin,
                              const struct plugin_manifest *manifest,
                              struct arena *arena);

/* For the init() of its processor. pipeline: may be NULL. */
struct plugin_topics settings_topics_of(const struct pipeline *pipeline);
/* All that a broker gives a plugin when it loads it. topic: may be null. */
struct plugin_spec settings_plugin_spec(const struct settings *settings,
                                        struct str topic,
                                        const struct settings_plugin *plugin,
                                        int32_t partitions);

/* By the name of struct settings_origin. NULL: the setting has its default. */
const struct settings_origin *
settings_find_origin(const struct settings *settings, struct str name);

/* Sorts topics, views or pipelines by name, as the functions below need it. */
void settings_sort(void *items, size_t count, size_t item_bytes);
/* NULL: the settings do not mention the topic. */
const struct settings_topic *
settings_find_topic(const struct settings *settings, struct str name);
/* Whether they declare the topic, or the plugins or pipeline that own it. */
bool settings_provides_topic(const struct settings *settings, struct str name);
/* NULL: the settings do not mention the view. */
const struct settings_view *settings_find_view(const struct settings *settings,
                                               struct str name);

/* NULL: the settings do not mention the pipeline. */
const struct settings_pipeline *
settings_find_pipeline(const struct settings *settings, struct str name);
/* The topics and pipelines as an apply of the settings would leave them.
 * stored: may be NULL. */
struct pipeline_graph settings_graph(const struct settings *settings,
                                     const struct topics *stored,
                                     struct arena *arena);

/* NULL: the list lacks the config. */
const struct settings_config *
settings_find_config(const struct settings_configs *configs, struct str name);
/* Whether the topic declares a value for the config, or "default". */
bool settings_mentions_config(const struct settings_topic *topic,
                              struct str name);
/* Whether the name matches `unmanaged`, and is not that of a declared topic. */
bool settings_ignores_topic(const struct settings *settings, struct str name);
/* Errors: ERR_UNSUPPORTED_VERSION (it has labels, and the level is too low). */
MUST_USE enum err settings_require_labels(const struct settings_topic *topic,
                                          int32_t level, struct why *why);

/* What topics get that do not say otherwise. */
struct topic_settings settings_topic_defaults(const struct settings *settings);
/* The defaults, with the topic's declared configs. */
struct topic_settings settings_topic_values(const struct settings *settings,
                                            const struct settings_topic *topic);

/* Calls each for every setting that a broker with the settings before would
 * have to be started again for: "limits.memory"; "topics.orders" where the
 * topic is new. path: borrowed for the call. */
void settings_compare(const struct settings *before,
                      const struct settings *after,
                      void (*each)(void *arg, const char *path), void *arg);

/* Whether a listener for Kafka's clients has a login. */
bool settings_has_login(const struct settings *settings);

/* Makes trace() follow log_level. */
void settings_set_log_level(const struct settings *settings);

/* settings: NULL is accepted. */
void settings_free(struct settings *settings);

/* Writes every setting and topic config with its default, values, meaning and
 * an example: as a table for a terminal of so many columns (0: no limit), or as
 * the page core/docs/reference/settings.md. */
void settings_list(FILE *out, bool is_markdown, int columns);

#endif
