/* settings_private.h - what the parts of settings_*.c share.
 *
 * Values are taken from the file and from --set first (settings_take.c): each
 * lands in the slot of its setting, whatever name it came under. Then every
 * slot is checked and stored (settings_check.c): a setting is checked once, by
 * one line of the table. */
#ifndef SETTINGS_SETTINGS_PRIVATE_H
#define SETTINGS_SETTINGS_PRIVATE_H

#include "config/settings/settings_table.h"
#include "plugin/lua/complaint.h"
#include "base/map.h"

/* Another name of Kafka's for a setting or "defaults.config.*", whose numbers
 * are so many of ours. */
struct setting_alias {
    const char *kafka;
    const char *path;
    int64_t factor;
};

struct setting_hint {
    const char *kafka;
    const char *instead;
    const char *set; /* for --set; NULL: the same */
};

enum setting_source { SETTING_NOT_GIVEN, SETTING_FROM_FILE, SETTING_FROM_SET };

/* A value that somebody gave, under the name that he used. */
struct setting_given {
    const struct value *value;
    const char *path;
    enum setting_source source;
};

/* A topic config that somebody gave. */
struct setting_config_given {
    const char *name;
    struct setting_given given;
    struct setting_config_given *next;
};

enum {
    SETTINGS_SCALARS_MAX = 100,
    SETTINGS_LISTENERS_MAX = 16,
    LISTENER_NAME = 0, /* the places of their fields in the table */
    LISTENER_BIND,
    LISTENER_ADVERTISE,
    LISTENER_ALLOW_INSECURE,
    LISTENER_HTTP,
    LISTENER_REGISTRY,
    LISTENER_CONSOLE,
    LISTENER_SASL,
    LISTENER_TLS,
    LISTENER_TLS_CERT,
    LISTENER_TLS_KEY,
    LISTENER_TLS_CLIENT_CA,
    LISTENER_TLS_PRINCIPAL,
    LISTENER_TLS_NAMES,
    LISTENER_FIELDS,
    TOPIC_PARTITIONS = 0,
    TOPIC_REPLICATION_FACTOR,
    TOPIC_STATE,
    TOPIC_PARTITIONER,
    TOPIC_SHADOW_PARTITIONER,
    TOPIC_KEEP_ORDER,
    TOPIC_ACTIVE_PARTITIONS,
    TOPIC_SERIALIZERS,
    TOPIC_DEAD_LETTER,
    TOPIC_OWNER, /* these three: in the order of label_names */
    TOPIC_DESCRIPTION,
    TOPIC_PROTECT,
    TOPIC_FIELDS,
    VIEW_FIELDS = 7,
    PARTITIONER_MODE = 0,
    PARTITIONER_ON_ERROR,
    PARTITIONER_APPLY_TO,
    PARTITIONER_FIELDS,
    SERIALIZER_MODE = 0,
    SERIALIZER_ON_ERROR,
    SERIALIZER_ON_FETCH_ERROR,
    SERIALIZER_ALLOW_KEY_CHANGE,
    SERIALIZER_FIELDS,
    ASSIGNOR_ALLOW_UNASSIGNED = 0,
    ASSIGNOR_FIELDS,
    GROUP_FIELD_ASSIGNOR = 0,
    GROUP_FIELD_QUEUE,
    GROUP_FIELDS,
    QUEUE_FIELD_START = 0,
    QUEUE_FIELD_BACKOFF,
    QUEUE_FIELD_ROUTER = 8,
    QUEUE_FIELDS,
};

enum {
    PIPELINE_FIELD_FROM,
    PIPELINE_FIELD_TO,
    PIPELINE_FIELD_PROCESSOR,
    PIPELINE_FIELD_LOOKUP,
    PIPELINE_FIELD_OPEN,
    PIPELINE_FIELD_START, /* from here on they are in struct pipeline_given */
    PIPELINE_FIELD_PAUSED,
    PIPELINE_FIELD_MEMORY,
    PIPELINE_FIELD_STATE,
    PIPELINE_FIELDS,
};

struct pipeline_given {
    int32_t start; /* 0 first, 1 end */
    bool paused;
    int64_t memory;
    int32_t state; /* 0 present, 1 absent */
};

enum {
    ALERT_FIELD_SQL,
    ALERT_FIELD_EVERY, /* from here on they are in struct alert_given */
    ALERT_FIELD_AFTER,
    ALERT_FIELD_STATE,
    ALERT_FIELDS,
};

struct alert_given {
    int64_t every_ms;
    int64_t after_ms;
    int32_t state; /* 0 present, 1 absent */
};

enum {
    SUBJECT_SCHEMA,
    SUBJECT_REFERENCES,
    SUBJECT_TYPE, /* from here on they are in struct subject_given */
    SUBJECT_LEVEL,
    SUBJECT_MODE,
    SUBJECT_STATE,
    SUBJECT_FIELDS,
};

enum {
    MIRROR_FIELD_SERVERS,
    MIRROR_FIELD_TOPICS,
    MIRROR_FIELD_EXCEPT,
    MIRROR_FIELD_GROUPS,
    MIRROR_FIELD_TLS,
    MIRROR_FIELD_ALLOW_INSECURE,
    MIRROR_FIELD_USER,
    MIRROR_FIELD_PASSWORD,
    MIRROR_FIELD_MECHANISM,
    MIRROR_FIELD_TOKEN_FILE, /* from here on they are paths */
    MIRROR_FIELD_CA,         /* from here on they are keys of `tls` */
    MIRROR_FIELD_CERT,
    MIRROR_FIELD_KEY,
    MIRROR_FIELDS,
};

/* Places in the lists of words. */
struct subject_given {
    int32_t type;
    int32_t compatibility;
    int32_t mode;
    int32_t state;
};

/* The places of the fields in the tables of `security`. */
enum { USER_PASSWORD, USER_ROLES, USER_STATE, USER_FIELDS };
enum {
    QUOTA_USER,
    QUOTA_CLIENT_ID,
    QUOTA_PRODUCE,
    QUOTA_CONSUME,
    QUOTA_FIELDS
};
enum {
    ACL_FIELD_PRINCIPAL,
    ACL_FIELD_TOPIC,
    ACL_FIELD_GROUP,
    ACL_FIELD_TRANSACTIONAL_ID,
    ACL_FIELD_CLUSTER,
    ACL_FIELD_ALLOW,
    ACL_FIELD_DENY,
    ACL_FIELD_HOST,
    ACL_FIELDS,
};

struct user_given {
    int32_t state; /* 0 present, 1 absent */
};

struct quota_given {
    const char *user;
    const char *client_id;
    int64_t produce;
    int64_t consume;
};

/* The fields of a listener as they are written. */
struct listener_given {
    struct value_place place;
    struct setting_given fields[LISTENER_FIELDS];
    /* Parsed from them: */
    const char *name;
    const char *bind;
    const char *advertise;
    bool allow_insecure;
    bool is_http;
    int32_t console;
    bool is_registry;
    bool is_auto;
    int32_t principal;
};

/* The host's settings of a plugin, parsed: their places in the words. */
struct plugin_words {
    int32_t mode;
    int32_t on_error;
    int32_t apply_to;
    int32_t on_fetch_error;
    bool allow_key_change;
    bool allow_unassigned;
};

struct topic_given {
    const char *name;
    struct value_place place;
    struct setting_given fields[TOPIC_FIELDS];
    struct setting_config_given *configs; /* newest first */
    int32_t state;                        /* parsed: 0 present, 1 absent */
    bool protect;
    bool keep_order;
    int32_t active_partitions;
    struct topic_given *next;
};

struct settings_work {
    struct settings *out;
    const struct settings_input *input;
    const char *(*env)(const char *name); /* never NULL */
    struct complaints complaints;
    struct complaints of_plugins; /* that are skipped */
    struct complaints slips;      /* errors with which a broker would start */
    struct complaints warnings;   /* that are never errors */
    struct complaints doubts;     /* warnings, or errors with strict = true */
    struct setting_given scalars[SETTINGS_SCALARS_MAX];
    struct setting_config_given *configs; /* defaults.config */
    struct listener_given listeners[SETTINGS_LISTENERS_MAX];
    size_t listener_count;
    bool keeps_registry; /* --temporary has dropped the registry's listener */
    struct topic_given *topics;
    size_t topic_count;
    bool has_security;               /* the file has that table */
    bool is_all_plaintext;           /* see container_take_listeners() */
    bool is_incomplete;              /* it includes a missing folder */
    const struct value *views;       /* NULL: not given */
    struct map widened_views;        /* the names of those with a nil */
    const struct value *pipelines;   /* NULL: not given */
    const struct value *schemas;     /* NULL: not given */
    const struct value *alerts;      /* NULL: not given */
    const struct value *groups;      /* NULL: not given */
    struct settings_source *sources; /* of the plugins that were read */
};

/* settings_table.c */
extern const struct setting settings_of_listener[LISTENER_FIELDS];
extern const struct setting settings_of_topic[TOPIC_FIELDS];
extern const struct setting settings_of_view[VIEW_FIELDS];
extern const struct setting settings_of_pipeline[PIPELINE_FIELDS];
extern const struct setting settings_of_subject[SUBJECT_FIELDS];
extern const struct setting settings_of_alert[ALERT_FIELDS];
extern const struct setting settings_of_mirror[MIRROR_FIELDS];
extern const struct setting settings_processor_on_error;
extern const struct setting settings_of_partitioner[PARTITIONER_FIELDS];
extern const struct setting settings_of_serializer[SERIALIZER_FIELDS];
extern const struct setting settings_of_assignor[ASSIGNOR_FIELDS];
extern const struct setting settings_of_user[USER_FIELDS];
extern const struct setting settings_of_acl[ACL_FIELDS];
extern const struct setting settings_of_quota[QUOTA_FIELDS];
extern const struct setting settings_dead_letter_retention;
extern const struct setting settings_of_group[GROUP_FIELDS];
extern const struct setting settings_of_queue[QUEUE_FIELDS];
/* The names of the globals of config.lua that have a meaning. */
extern const char *const settings_roots[];
extern const size_t settings_root_count;
/* Whether path is planned, but not supported yet. */
bool settings_is_later(const char *path);

/* settings_kafka.c */
const struct setting_alias *settings_alias_find(struct str name);
/* What to write instead of the name, in a file or for --set; NULL: none. */
const char *settings_kafka_hint(struct str name, enum setting_source source);
/* The nearest name of Kafka's that means something here; NULL: none is near. */
const char *settings_kafka_nearest(struct str name);

/* settings_take.c */
void settings_take_file(struct settings_work *work, const struct value *root);
/* set: "PATH=VALUE". */
void settings_take_set(struct settings_work *work, const char *set);

/* settings_temporary.c, container.c: between the file and --set. */
void settings_take_temporary(struct settings_work *work);
void settings_take_container(struct settings_work *work);
/* After the listeners are checked, and before the cluster is. */
void settings_check_container(struct settings_work *work);

/* settings_text.c: false when the text is none. */
MUST_USE bool settings_percent(struct str text, int64_t *percent);
/* "127.0.0.1:9092", "[::1]:9092", "name" (port 0). host: in the arena. */
MUST_USE bool settings_address(struct arena *arena, struct str text,
                               const char **host, uint16_t *port);

/* settings_check.c */
/* Parses what was given, or the default, into the field of base. False, and a
 * complaint, when it is wrong; the field then holds the default. */
bool settings_store(struct settings_work *work, const struct setting *setting,
                    const struct setting_given *given, void *base);

/* The slot of a setting that is in the table. */
const struct setting_given *settings_given(const struct settings_work *work,
                                           const char *path);
/* The values that a number may have: "from 1s to 365d", ">= 0". */
const char *settings_range(struct arena *arena, const struct setting *setting);

/* settings_configs.c: defaults.config, and the settings that stand for one of
 * it. */
void settings_check_configs(struct settings_work *work);
/* Checks topic configs into out, sorted; path for messages. */
void settings_store_configs(struct settings_work *work,
                            struct setting_config_given *given,
                            struct settings_configs *out);

/* Collects the names of the configs that are set to "default". */
void settings_store_resets(struct settings_work *work,
                           const struct setting_config_given *given,
                           struct settings_configs *out);

/* settings_hints.c: what an unknown key of a topic probably means. The key of
 * the topic, such as "replication_factor"; NULL: none. */
const char *settings_hint_field(struct str key);
/* The topic config, such as "retention.ms"; NULL: none. */
const char *settings_hint_config(struct str key);

/* settings_cluster.c; after the listeners. */
void settings_check_cluster(struct settings_work *work);
/* Complains about a replication factor above the number of peers. Commands that
 * work with a running cluster leave that check to the plan. */
void settings_check_copies(struct settings_work *work,
                           const struct setting_given *given, int16_t copies);

/* settings_secret.c: the path of a file that a setting names. A relative path
 * starts at the folder of the config file. In the arena of the complaints. */
const char *settings_path_of(struct settings_work *work,
                             const struct setting_given *given,
                             const char *name);
/* The secret without blanks around it; null after a
 * complaint. */
struct str settings_secret_read(struct settings_work *work,
                                const struct setting_given *given);

/* settings_security.c: the table `security`; after the listeners. */
void settings_check_security(struct settings_work *work);
/* evaluate_input's is_final: replacing these tables would silently drop a
 * denial, a quota, a view or the deletion of a user. */
bool settings_is_final(const char *path, size_t depth);

/* settings_policy.c: the parts of `security` that go into the metadata. */
void settings_check_policy(struct settings_work *work);

/* settings_slips.c: whether the file is read to start or to find a broker. */
bool settings_slips_only_warn(const struct settings_work *work);
/* evaluate_input's take_nil; arg: the work. */
struct evaluate_nil;
bool settings_take_nil(void *arg, const struct evaluate_nil *lost);
/* Whether the value is a duration such as "6M". */
bool settings_has_months(const struct setting_given *given);
/* Reports such a value. deletes: it decides when records go. Returns whether it
 * must not be used. */
bool settings_check_months(struct settings_work *work,
                           const struct setting_given *given, bool deletes);
/* The first config of the list that deletes records by such a value, or NULL.
 */
const struct setting_config_given *
settings_find_months(const struct setting_config_given *configs);
/* Gives these configs values that delete nothing. They count if a client
 * creates the topic, or if no default is stored. */
void settings_replace_months(const struct setting_config_given *given,
                             struct settings_configs *configs);
/* Replaces such defaults by those with which this broker last ran. */
void settings_keep_stored_defaults(struct settings_work *work);

/* settings_guard.c: checks the form of cluster.id. */
void settings_check_guard(struct settings_work *work);

/* Makes the relative "file:" of a secret absolute. */
void settings_secret_anchor(struct settings_work *work, struct value *value);
/* The same for all secrets in the options of a plugin, which it also lists. A
 * received config gets the paths of the broker's own config. */
void settings_secret_take_options(struct settings_work *work,
                                  struct value *value);

/* settings_compare.c: whether the setting is about the file, so that no running
 * broker keeps it. */
bool settings_is_of_file(const struct setting *setting);

/* settings_origins.c: remembers where settings were given. */
void settings_keep_origins(struct settings_work *work);

/* settings_folders.c: the folders for plugins */
void settings_check_folders(struct settings_work *work);

/* settings_sources.c: checks plugins.sources; after the folders. */
void settings_check_sources(struct settings_work *work);
/* The entry of plugins.sources with this key; NULL: there is none. */
const struct value *settings_find_source(const struct settings_work *work,
                                         struct str key);
/* The plugin's name in a key: "mine" of "mine@3". */
struct str settings_source_name(struct str key);
/* The files of an entry, in the settings' arena.
 * Errors: those of plugin_files_of_text(). */
MUST_USE enum err settings_read_source(struct settings_work *work,
                                       struct str key,
                                       const struct value *entry,
                                       struct plugin_files *out,
                                       struct why *why);

/* A plugin on its way. The caller sets the first five fields, and out->stage.
 */
struct plugin_taken {
    struct settings_work *work;
    const struct setting_given *given;
    struct settings_owner owner;
    const struct settings_topic *topic; /* set only for a partitioner */
    const char *inline_name; /* its name if its source is in the config */
    struct settings_plugin *out;
    struct value options; /* a map */
    const struct value *plugin;
    bool is_wrong; /* and it has been said */
};

/* settings_plugin.c: reads what was given, then finds and loads the plugin. */
void settings_take_plugin(struct plugin_taken *p);
void settings_refuse_plugin(struct plugin_taken *p, const char *text);
/* Turns p->options into JSON. */
void settings_take_options(struct plugin_taken *p);

enum { SETTINGS_PATTERNS_MAX = 100 }; /* in one list of clients */

/* settings_narrow.c: takes a partitioner's `narrow` out of p->options, unless
 * the plugin has such an option. Its files must have been read. */
void settings_take_narrow(struct plugin_taken *p);
/* Whether it says false. */
bool settings_is_off(const struct setting_given *given);
/* Notes that the stored version must keep running. plugin: may lack a name. */
void settings_skip_plugin(struct settings_work *work, const char *topic,
                          const struct attachment_spec *plugin);
/* The other settings of the topic are in out. */
void settings_check_partitioners(struct settings_work *work,
                                 const struct topic_given *given,
                                 struct settings_topic *out);

/* settings_placing.c: the topic's active_partitions; 0: not given, or wrong. */
int32_t settings_take_active(struct settings_work *work,
                             const struct topic_given *topic,
                             const struct settings_topic *out);
/* Stores it and keep_order in the declared partitioner. spec: NULL if there is
 * none. */
void settings_check_placing(struct settings_work *work,
                            const struct topic_given *topic, int32_t active,
                            struct attachment_spec *spec);

/* settings_plugin_load.c: reads its files, and loads it as a broker would. */
void settings_load_plugin(struct plugin_taken *p);

/* settings_lineups.c */
void settings_check_serializers(struct settings_work *work,
                                const struct topic_given *given,
                                struct settings_topic *out);
/* The same for a view, which has none unless they are given. */
void settings_check_view_serializers(struct settings_work *work,
                                     const struct setting_given *list,
                                     struct settings_view *out);
/* The same for the processor of a pipeline. */
void settings_check_processor(struct settings_work *work,
                              const struct setting_given *given,
                              struct settings_pipeline *out);
/* Checks declared topics that are the dead letters of others; after sorting. */
void settings_check_dead_letters(struct settings_work *work);
void settings_check_groups(struct settings_work *work);

/* settings_tls.c: `tls` and `sasl` of a listener; out->is_http is set. */
void settings_check_tls(struct settings_work *work,
                        struct listener_given *given,
                        struct settings_listener *out);
/* Those of sasl = true. */
uint32_t settings_default_mechanisms(const struct settings *settings,
                                     bool has_tls);

/* settings_listeners.c, settings_topics.c */
void settings_check_listeners(struct settings_work *work);
void settings_check_topics(struct settings_work *work);

/* settings_labels.c; after the topic's configs and resets. */
void settings_check_labels(struct settings_work *work,
                           const struct topic_given *topic,
                           struct settings_topic *out);

/* settings_views.c; after the topics. */
void settings_check_views(struct settings_work *work);

/* settings_pipelines.c; after the views. */
void settings_check_pipelines(struct settings_work *work);

/* settings_alerts.c, settings_schemas.c, settings_mirrors.c */
void settings_check_alerts(struct settings_work *work);
void settings_check_schemas(struct settings_work *work);
void settings_check_mirrors(struct settings_work *work);

/* settings_tier.c; after the data folder is checked. */
void settings_check_tier(struct settings_work *work);
/* After the topics: if a temporary broker has tiered ones and no store, it gets
 * one in its data folder. */
void settings_add_temporary_store(struct settings_work *work);

/* settings_defaults.c: after settings_keep_origins(). */
void settings_gather_defaults(struct settings_work *work);

#endif
