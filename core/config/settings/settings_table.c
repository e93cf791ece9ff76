/* settings_table.c - the table of all settings.
 *
 * A setting is one entry here and one field in struct settings: its path in
 * config.lua and for --set, its field, its default (as one would write it), its
 * limits, Kafka's name where Kafka has one, an example and its meaning.
 * `tidemark config list` and core/docs/reference/settings.md are made of this
 * table. Topic configs have a table of their own: topic_config_core.c. */
#include "config/settings/settings_private.h"

#include "metadata/model/alerts_core.h"
#include "metadata/model/queue_settings_core.h"

#define ENTRY(PATH, TYPE, STRUCT, MEMBER, INITIAL, MIN, MAX, KAFKA, EXAMPLE,   \
              ABOUT)                                                           \
    {                                                                          \
        .path = PATH, .type = SETTING_##TYPE, .initial = INITIAL, .min = MIN,  \
        .max = MAX, .offset = offsetof(STRUCT, MEMBER),                        \
        .bytes = sizeof(((STRUCT *)0)->MEMBER), .kafka = KAFKA,                \
        .example = EXAMPLE, .about = ABOUT                                     \
    }
#define SETTING(PATH, TYPE, MEMBER, INITIAL, MIN, MAX, KAFKA, EXAMPLE, ABOUT)  \
    ENTRY(PATH, TYPE, struct settings, MEMBER, INITIAL, MIN, MAX, KAFKA,       \
          EXAMPLE, ABOUT)
#define WORD(PATH, STRUCT, MEMBER, INITIAL, WORDS, KAFKA, EXAMPLE, ABOUT)      \
    {                                                                          \
        .path = PATH, .type = SETTING_WORD, .initial = INITIAL,                \
        .offset = offsetof(STRUCT, MEMBER),                                    \
        .bytes = sizeof(((STRUCT *)0)->MEMBER), .words = WORDS,                \
        .kafka = KAFKA, .example = EXAMPLE, .about = ABOUT                     \
    }
#define TOPIC_CONFIG(PATH, NAME, EXAMPLE, ABOUT)                               \
    {                                                                          \
        .path = PATH, .type = SETTING_CONFIG, .initial = "", .config = NAME,   \
        .example = EXAMPLE, .about = ABOUT                                     \
    }

enum {
    KIB = 1 << 10,
    MIB = 1 << 20,
    SECOND = 1000,
    MINUTE = 60 * SECOND,
    HOUR = 60 * MINUTE,
    DAY = 24 * HOUR,
    MILLION = 1000000,
};

static const char *const settings_auto_create_words[] = {"loopback", "true",
                                                         "false", NULL};
static const char *const settings_log_level_words[] = {"info", "debug", NULL};
static const char *const settings_security_mode_words[] = {"off", "audit",
                                                           "enforce", NULL};
static const char *const settings_console_words[] = {"false", "true",
                                                     "read-only", NULL};
static const char *const settings_role_words[] = {
    "false", "web-identity", "container", "instance", NULL};
static const char *const settings_tls_words[] = {"false", "auto", NULL};
static const char *const settings_principal_words[] = {"cn", "dn", "uri", NULL};
static const char *const settings_state_words[] = {"present", "absent", NULL};
static const char *const settings_start_words[] = {"first", "end", NULL};
static const char *const settings_processor_words[] = {"stop", "skip",
                                                       "dead_letter", NULL};
static const char *const settings_mode_words[] = {"live", "shadow", "guard",
                                                  NULL};
static const char *const settings_on_error_words[] = {
    "keep", "murmur2", "reject", "dead_letter", NULL};
static const char *const settings_apply_to_words[] = {"all", "keyed", "unkeyed",
                                                      NULL};
static const char *const settings_shadow_words[] = {"live", "shadow", NULL};
static const char *const settings_on_produce_words[] = {
    "reject", "dead_letter", "mark", "drop", "pass", NULL};
static const char *const settings_on_fetch_words[] = {"stop", "mark", "pass",
                                                      "null", NULL};

const struct setting settings_scalars[] = {
    SETTING("node.id", INT, node.id, "1", 0, INT32_MAX, "node.id", "2",
            "Number of this node in its cluster. Do not change it once the "
            "data folder holds data."),
    SETTING("node.rack", TEXT, node.rack, "", 0, 255, "broker.rack", "eu-1a",
            "Rack or availability zone of this node. Replicas are spread over "
            "the racks, and consumers with client.rack read from a replica in "
            "theirs."),
    SETTING("node.data_dir", TEXT, node.data_dir, "./data", 1, 4000, NULL,
            "/srv/tidemark",
            "Folder for all data. A relative path starts at the folder of the "
            "config file, and with --set at the current folder."),

    WORD("auto_create", struct settings, auto_create, "loopback",
         settings_auto_create_words, "auto.create.topics.enable", "false",
         "Whether the broker creates a topic when a client asks for one that "
         "does not exist; \"loopback\": only for clients on this machine."),
    WORD("log_level", struct settings, log_level, "info",
         settings_log_level_words, NULL, "debug",
         "With \"debug\", the broker's log also has the lines of tm.log.debug. "
         "SIGHUP applies a change."),
    SETTING("allow_insecure", FLAG, allow_insecure, "false", 0, 1, NULL, "true",
            "Allows listeners without authentication on addresses that other "
            "machines can reach."),

    SETTING("strict", FLAG, strict, "false", 0, 1, NULL, "true",
            "Says that the file describes the whole cluster. `tidemark apply` "
            "then removes a config or a plugin whose line you removed, "
            "`tidemark plan` counts unmanaged items as differences, and some "
            "warnings become errors."),
    {.path = "unmanaged",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ \"shop-*\" }",
     .about = "Patterns with `*` and `?` for the topics that programs create. "
              "`tidemark plan` and `tidemark export` leave these topics out, "
              "unless the file declares them."},

    SETTING("cluster.id", TEXT, cluster.id, "", 0, 64, NULL,
            "q1Sh-9_ISia_zwGINzRvyQ",
            "Ties the file to the cluster with this id, which the first line "
            "of `tidemark plan` shows. With another cluster, plan, apply, a "
            "start and SIGHUP refuse the file."),
    SETTING("cluster.name", TEXT, cluster.name, "", 0, 64, NULL, "production",
            "Name that this broker's console shows on every page. By default "
            "it shows the cluster's id."),
    {.path = "cluster.peers",
     .type = SETTING_PEERS,
     .initial = "",
     .kafka = "controller.quorum.voters",
     .example = "{ \"1@b1:9093\", \"2@b2:9093\", \"3@b3:9093\" }",
     .about = "All nodes of the cluster, this one included, as ID@HOST:PORT; "
              "with --set, with commas between them. The port is for brokers "
              "only. Without peers the broker is a single node."},
    {.path = "cluster.secret",
     .type = SETTING_SECRET,
     .initial = "",
     .example = "secret(\"file:cluster.secret\")",
     .about = "At least 16 bytes that all nodes share, from \"file:PATH\" or "
              "\"env:NAME\". Nodes prove it to each other, and between "
              "machines it is the key for TLS 1.3."},
    {.path = "cluster.old_secret",
     .type = SETTING_SECRET,
     .initial = "",
     .example = "secret(\"file:cluster.secret\")",
     .about = "The previous secret, which this node accepts too while the "
              "cluster changes to a new one. SIGHUP reads both secrets again."},
    SETTING("cluster.bind", TEXT, cluster.mesh.bind, "", 0, 64, NULL,
            "0.0.0.0:9093",
            "IP address and port at which this node listens for its peers. By "
            "default it is the node's entry in cluster.peers, where a name "
            "other than localhost stands for all addresses."),
    SETTING("cluster.always_tls", FLAG, cluster.mesh.always_tls, "false", 0, 1,
            NULL, "true",
            "Uses TLS between nodes also on loopback addresses, for a proxy or "
            "a port mapping between them."),
    SETTING("cluster.replica_lag", DURATION, cluster.replica_lag_ms, "2500ms",
            100, HOUR, "replica.lag.time.max.ms", "30s",
            "A replica that has not caught up with its leader for this time is "
            "no longer in sync."),
    SETTING("cluster.max_feature_level", INT, cluster.max_feature_level, "0", 0,
            255, NULL, "7",
            "The feature level does not rise above this number while this "
            "broker is a member, so that brokers can go back to the previous "
            "version; 0: no limit. It never lowers the level."),

    TOPIC_CONFIG("storage.segment", "segment.bytes", "256MiB",
                 "Size at which a log file ends and the next one begins."),
    TOPIC_CONFIG("storage.segment_age", "segment.ms", "1d",
                 "Age at which a log file ends and the next one begins."),
    TOPIC_CONFIG("storage.flush", "tidemark.flush", "async",
                 "When the broker acknowledges records: \"commit\" when they "
                 "are on disk, \"async\" before that."),
    SETTING("storage.retention_check", DURATION, storage.retention_check_ms,
            "5m", 10, DAY, "log.retention.check.interval.ms", "1m",
            "How often the broker looks for log files that it may delete."),
    SETTING("storage.scan_rate", SIZE, storage.scan_bytes_per_second, "8MiB", 0,
            INT64_MAX, NULL, "50MiB",
            "Bytes a second that the background scan reads to find damaged "
            "files; 0 turns the scan off."),
    SETTING("storage.scan_pause", DURATION, storage.scan_pause_ms, "6h", 10,
            365 * (int64_t)DAY, NULL, "7d",
            "Pause between two rounds of the background scan."),

    SETTING("history.every", DURATION, history.every_ms, "1m", SECOND, HOUR,
            NULL, "10s", "Time between two samples of the table lag_history."),
    SETTING("history.keep", DURATION, history.keep_ms, "7d", 0,
            3650 * (int64_t)DAY, NULL, "30d",
            "How long a broker keeps these samples, and the rebalances; 0: it "
            "takes none."),
    SETTING(
        "history.size", SIZE, history.bytes, "256MiB", MIB, (int64_t)MIB << 20,
        NULL, "1GiB",
        "Most bytes of data/history.db. The oldest samples go first, and "
        "`tidemark doctor` reports it if they are younger than history.keep."),

    SETTING("tier.folder", TEXT, tier.store.folder, "", 1, 3000, NULL,
            "/mnt/tier",
            "Folder that all brokers share, for the old records of topics "
            "with remote.storage.enable. Brokers never create it."),
    SETTING("tier.url", TEXT, tier.store.url, "", 1, 1000, NULL,
            "https://s3.example/bucket/prefix",
            "Bucket of S3 or a compatible store, in place of the folder. The "
            "bucket's name is in the host or in the path."),
    SETTING("tier.region", TEXT, tier.store.region, "", 1, 64, NULL,
            "eu-west-1",
            "Region of the bucket. Most stores without regions accept "
            "\"us-east-1\"."),
    SETTING("tier.access_key", SECRET, tier.store.access_key, "", 0, 0, NULL,
            "secret(\"env:S3_ID\")", "Id of the key for the bucket."),
    SETTING("tier.secret_key", SECRET, tier.store.secret_key, "", 0, 0, NULL,
            "secret(\"file:s3.key\")",
            "Secret of that key. Brokers read both for each request, so "
            "their files can change without a restart."),
    WORD("tier.role", struct settings, tier.store.role, "false",
         settings_role_words, NULL, "instance",
         "Gets temporary keys from role_url, in place of access_key and "
         "secret_key."),
    SETTING("tier.role_url", TEXT, tier.store.role_url, "", 1, 1000, NULL,
            "https://sts.example",
            "Address of the service that gives the role's keys. It has no "
            "default."),
    SETTING("tier.ca", TEXT, tier.store.ca, "", 1, 3000, NULL, "s3-ca.crt",
            "File with the CAs of url and role_url. By default the broker "
            "trusts the CAs of the system."),
    SETTING("tier.allow_insecure", FLAG, tier.store.allow_insecure, "false", 0,
            1, NULL, "true",
            "Allows a url with http:// on another machine. Records then "
            "travel unencrypted."),
    SETTING("tier.cache", SIZE, tier.cache_bytes, "128MiB", MIB,
            (int64_t)MIB << 20, NULL, "1GiB",
            "Memory for records that were read from the store."),
    SETTING("tier.keep_deleted", DURATION, tier.keep_deleted_ms, "3d", SECOND,
            3650 * (int64_t)DAY, NULL, "14d",
            "How long deleted records stay in the store. A backup is complete "
            "for this time."),
    SETTING("tier.metadata_every", DURATION, tier.metadata_every_ms, "10m",
            SECOND, DAY, NULL, "1m",
            "Time between two copies of the metadata in the store, for "
            "`tidemark restore --from-tier`."),

    SETTING("defaults.partitions", INT, defaults.partitions, "1", 1, 100000,
            "num.partitions", "3",
            "Number of partitions of a topic that is created without one."),
    SETTING("defaults.replication_factor", INT, defaults.replication_factor,
            "-1", -1, INT16_MAX, "default.replication.factor", "1",
            "Number of replicas of a topic that is created without one; -1: "
            "three, or one for each broker if there are fewer."),

    SETTING("limits.memory", MEMORY, limits.memory_bytes, "25%", 16 * MIB,
            INT64_MAX, NULL, "1GiB",
            "Memory for requests and responses in progress. A part such as "
            "\"25%\" is of the memory that the machine, the container or the "
            "service allows. Compaction may take a quarter as much besides, "
            "from 48 MiB to 1.5 GiB."),
    SETTING("limits.connections", INT, limits.connections, "10000", 1, MILLION,
            "max.connections", "500",
            "Largest number of connections at a time."),
    SETTING("limits.connections_per_ip", INT, limits.connections_per_ip, "1000",
            1, MILLION, "max.connections.per.ip", "100",
            "Largest number of connections from one IP address at a time. "
            "Connections from this machine do not count."),
    SETTING("limits.frame", SIZE, limits.frame_bytes, "100MiB", 16 * KIB,
            INT32_MAX, "socket.request.max.bytes", "20MiB",
            "Largest request that the broker accepts."),
    SETTING("limits.idle", DURATION, limits.idle_ms, "10m", SECOND,
            365 * (int64_t)DAY, "connections.max.idle.ms", "1h",
            "The broker closes a connection that sends no request for this "
            "time."),
    SETTING("limits.frame_wait", DURATION, limits.frame_ms, "30s", SECOND, DAY,
            NULL, "10s",
            "The broker closes a connection that pauses for this time in the "
            "middle of a request, or that sends less than 1 KiB of it a "
            "second."),
    SETTING("limits.loops", INT, limits.loops, "0", 0, 16,
            "num.network.threads", "4",
            "Number of network threads; 0: chosen by the number of "
            "processors."),
    SETTING("limits.disk_threads", INT, limits.disk_threads, "16", 1, 64,
            "num.io.threads", "32", "Number of threads that wait for disks."),
    SETTING("limits.fetch_sessions", INT, limits.fetch_sessions, "1000", 0,
            MILLION, "max.incremental.fetch.session.cache.slots", "5000",
            "Largest number of consumers that may fetch incrementally "
            "(KIP-227). Others send all their partitions with each request."),
    SETTING("limits.partitions_per_topic", INT, limits.partitions_per_topic,
            "10000", 1, 100000, NULL, "100",
            "Largest number of partitions of a topic."),
    SETTING("limits.partitions", INT, limits.partitions, "200000", 1, MILLION,
            NULL, "5000",
            "Largest number of partitions of all topics together."),
    SETTING("limits.producers", INT, limits.producers, "10000", 1, MILLION,
            NULL, "1000",
            "Largest number of idempotent producers that a partition remembers "
            "to detect duplicates. It forgets the one that was silent "
            "longest. Topics with plugins remember more, within "
            "`limits.producer_memory`."),
    SETTING("limits.producer_memory", MEMORY, limits.producer_memory_bytes,
            "25%", MIB, INT64_MAX, NULL, "2GiB",
            "Memory for the idempotent producers of topics with plugins, which "
            "are remembered for at least 15 minutes. When 75 % are in use, "
            "new producers of these topics wait. In a partition with few "
            "producers, they wait only at 150 %."),
    SETTING("limits.groups", INT, limits.groups, "50000", 1, MILLION, NULL,
            "1000", "Largest number of consumer groups and share groups."),
    SETTING("limits.transactional_ids", INT, limits.transactional_ids,
            "1000000", 1, 100 * MILLION, NULL, "5000000",
            "Largest number of transactional ids. A million take about 400 MB "
            "on each broker. Long ids reach the limit sooner: on average, an "
            "id may have 256 bytes. A full table forgets the id that has been "
            "idle longest."),
    SETTING("limits.transactional_id_length", SIZE,
            limits.transactional_id_bytes, "2KiB", 1, INT16_MAX, NULL, "8KiB",
            "Longest transactional id."),
    SETTING("limits.transaction_partitions", INT, limits.transaction_partitions,
            "20000", 1, 200000, NULL, "100000",
            "Largest number of partitions that one transaction writes to."),
    SETTING("limits.transaction_offsets", INT, limits.transaction_offsets,
            "20000", 1, 200000, NULL, "100000",
            "Largest number of offsets that one transaction commits."),
    SETTING("limits.transaction_requests", INT, limits.transaction_requests,
            "256", 1, 4096, NULL, "1000",
            "Largest number of requests that wait for one transactional id. "
            "Further ones get an error that clients retry."),
    SETTING("limits.slow_request", DURATION, limits.slow_request_ms, "0", 0,
            DAY, NULL, "500ms",
            "The broker logs each request that takes this time, with the time "
            "of each step; 0: none."),
    SETTING("limits.slow_transaction", DURATION, limits.slow_transaction_ms,
            "30s", 1, DAY, NULL, "5m",
            "`doctor` and `cluster status` name each transaction that is this "
            "old and holds consumers back."),
    SETTING("limits.plugin_threads", INT, limits.plugin_threads, "0", 0, 64,
            NULL, "2",
            "Number of threads that run plugins, and of those that scan for "
            "views; 0: as many as network "
            "threads."),
    SETTING(
        "limits.plugin_memory", SIZE, limits.plugin_memory_bytes, "4MiB",
        256 * KIB, 1 << 30, NULL, "16MiB",
        "Memory that a partitioner may use for a topic, on each thread that "
        "runs plugins. Other kinds of plugins may use 8 times as much."),
    SETTING("limits.plugin_time_factor", INT, limits.plugin_time_factor, "1", 1,
            100, NULL, "4",
            "Multiplies all time limits of plugins, for slow machines and "
            "expensive scripts. Give all brokers the same value."),

    {.path = "plugins.path",
     .type = SETTING_FOLDERS,
     .initial = "plugins",
     .example = "my-plugins",
     .about = "Folder for plugins, or a list of folders. A relative path "
              "starts at the folder of the config file, and with --set at the "
              "current folder. The plugins that come with Tidemark are "
              "always found."},
    {.path = "plugins.sources",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ one = \"return function(key, all) return all[1] end\" }",
     .about = "Plugins whose source is in the config, as `tidemark export` "
              "prints them. They take precedence over files of the same name."},

    SETTING("coordinator.initial_rebalance_delay", DURATION,
            coordinator.initial_rebalance_delay_ms, "3s", 0, HOUR,
            "group.initial.rebalance.delay.ms", "0",
            "How long a new consumer group waits for more members before it "
            "assigns partitions."),
    SETTING("coordinator.session_min", DURATION, coordinator.session_ms_min,
            "6s", 1, INT32_MAX, "group.min.session.timeout.ms", "1s",
            "Shortest session timeout that a group member may ask for."),
    SETTING("coordinator.session_max", DURATION, coordinator.session_ms_max,
            "30m", 1, INT32_MAX, "group.max.session.timeout.ms", "1h",
            "Longest session timeout that a group member may ask for."),
    SETTING("coordinator.consumer_session", DURATION,
            coordinator.consumer_session_ms, "45s", 1, INT32_MAX,
            "group.consumer.session.timeout.ms", "20s",
            "A member of a share group, or with group.protocol=consumer, is "
            "removed after this time without a heartbeat."),
    SETTING(
        "coordinator.consumer_heartbeat", DURATION,
        coordinator.consumer_heartbeat_ms, "1s", 1, INT32_MAX,
        "group.consumer.heartbeat.interval.ms", "3s",
        "Time between the heartbeats of a member of a share group, or with "
        "group.protocol=consumer. A partition takes about as long to move."),
    SETTING("coordinator.group_members", INT, coordinator.group_members, "5000",
            1, MILLION, "group.max.size", "100",
            "Largest number of members of a consumer group. Together they may "
            "have 8 MiB of subscriptions and assignments."),
    SETTING("coordinator.offset_metadata", SIZE,
            coordinator.offset_metadata_bytes, "4KiB", 0, MIB,
            "offset.metadata.max.bytes", "16KiB",
            "Largest text that a client may store with a committed offset."),
    SETTING("coordinator.transaction_timeout_max", DURATION,
            coordinator.transaction_timeout_ms_max, "15m", 1, INT32_MAX,
            "transaction.max.timeout.ms", "1h",
            "Longest transaction timeout that a producer may ask for."),
    SETTING("coordinator.transactional_id_expiration", DURATION,
            coordinator.transactional_id_expiry_ms, "7d", 1, INT32_MAX,
            "transactional.id.expiration.ms", "1d",
            "A transactional id is forgotten when it has had no transaction "
            "for this time."),

    WORD("security.mode", struct settings, security.mode_word, "off",
         settings_security_mode_words, NULL, "audit",
         "\"enforce\": a client may do only what an ACL allows; \"audit\": the "
         "broker allows and records what it would deny. The default is "
         "\"enforce\" if a listener has a login. Only a written mode lowers "
         "the stored one."),
    {.path = "security.superusers",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ \"User:boss\" }",
     .about = "Principals that may do everything; with --set, with commas "
              "between them."},
    {.path = "security.users",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ shop = { password = secret(\"file:shop.pw\") } }",
     .about = "Users by name, with the [keys below](#users)."},
    {.path = "security.acls",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ { principal = \"User:shop\", topic = \"orders*\", allow = { "
                "\"write\" } } }",
     .about = "List of rights, with the [keys below](#acls)."},
    {.path = "security.quotas",
     .type = SETTING_TABLE,
     .initial = "",
     .example = "{ { user = \"*\", produce = \"10MiB\" } }",
     .about = "List of limits for clients, with the [keys below](#quotas)."},
    SETTING("security.reauth", DURATION, security.reauth_ms, "0", 0,
            365 * (int64_t)DAY, "connections.max.reauth.ms", "1h",
            "A client must log in again after this time (KIP-368); 0: never."),
    SETTING("security.audit_retention", DURATION, security.audit_retention_ms,
            "30d", SECOND, 36500 * (int64_t)DAY, NULL, "90d",
            "How long a broker keeps its rows of the table audit."),
    SETTING("security.oauth.issuer", TEXT, security.oauth.issuer, "", 1, 2000,
            NULL, "https://id.example",
            "The claim iss that a token must have. With it, listeners with TLS "
            "and sasl = true also offer OAUTHBEARER."),
    SETTING("security.oauth.audience", TEXTS, security.oauth.audience, "", 1,
            2000, NULL, "\"tidemark\"",
            "A token must have one of these audiences; with --set, with commas "
            "between them. false accepts the issuer's tokens for all "
            "applications."),
    SETTING("security.oauth.audience_claim", TEXT,
            security.oauth.audience_claim, "aud", 1, 255, NULL, "client_id",
            "The claim that has the audience."),
    SETTING("security.oauth.jwks", TEXT, security.oauth.jwks, "", 1, 4000, NULL,
            "https://id.example/keys",
            "URL or file of the keys that sign tokens."),
    SETTING(
        "security.oauth.user_claim", TEXT, security.oauth.user_claim, "sub", 1,
        255, NULL, "oid",
        "The claim that names the user. Users who can edit it, as often with "
        "email or preferred_username, can take another user's rights."),
    SETTING("security.oauth.roles_claim", TEXT, security.oauth.roles_claim, "",
            1, 255, NULL, "groups", "The claim that lists the user's roles."),
    SETTING("security.oauth.ca", TEXT, security.oauth.ca, "", 1, 4000, NULL,
            "id-ca.crt",
            "File with the CA of the server of the keys. By default the broker "
            "trusts the CAs of the system."),
    SETTING("mirrors", TABLE, mirrors_summary, "", 0, 0, NULL,
            "{ old = { servers = \"kafka1:9092\", topics = { \"*\" } } }",
            "Up to 16 clusters to copy topics from. SIGHUP applies a change."),
};
const size_t settings_scalar_count = ARRAY_COUNT(settings_scalars);
static_assert(ARRAY_COUNT(settings_scalars) <= SETTINGS_SCALARS_MAX,
              "every setting has a slot");

const struct setting settings_of_listener[LISTENER_FIELDS] = {
    [LISTENER_NAME] =
        ENTRY("name", TEXT, struct listener_given, name, "PLAINTEXT", 1, 64,
              NULL, "OFFICE",
              "Name of the listener. With tls or sasl, the default is its "
              "security protocol, such as SASL_SSL."),
    [LISTENER_BIND] =
        ENTRY("bind", TEXT, struct listener_given, bind, NULL, 1, 64, NULL,
              "127.0.0.1:9092",
              "IP address and port to listen on; port 0: any free one."),
    [LISTENER_ADVERTISE] = ENTRY(
        "advertise", TEXT, struct listener_given, advertise, "", 0, 300, NULL,
        "broker1.example:9092",
        "Address that clients are told to connect to. By default it is the one "
        "that they have used."),
    [LISTENER_ALLOW_INSECURE] = ENTRY(
        "allow_insecure", FLAG, struct listener_given, allow_insecure, "false",
        0, 1, NULL, "true",
        "Allows this listener on an address that other machines can reach, "
        "without TLS or without a login."),
    [LISTENER_HTTP] = ENTRY(
        "http", FLAG, struct listener_given, is_http, "false", 0, 1, NULL,
        "true",
        "Makes this a listener for monitoring: it answers GET /metrics and GET "
        "/health by HTTP, and no Kafka clients. With advertise, it answers to "
        "that name besides localhost and IP addresses."),
    [LISTENER_REGISTRY] =
        ENTRY("registry", FLAG, struct listener_given, is_registry, "false", 0,
              1, NULL, "true",
              "With http = true, serves the [schema registry](../schemas.md) "
              "instead of /metrics and /health."),
    [LISTENER_CONSOLE] =
        WORD("console", struct listener_given, console, "false",
             settings_console_words, NULL, "true",
             "With http = true, also serves the [web console](../console.md), "
             "where users log in with their passwords. \"read-only\" refuses "
             "all changes."),
    [LISTENER_SASL] = {.path = "sasl",
                       .type = SETTING_MECHANISMS,
                       .initial = "false",
                       .example = "true",
                       .about =
                           "Clients must log in. true offers SCRAM-SHA-256 and "
                           "SCRAM-SHA-512, and with TLS also PLAIN and, given "
                           "security.oauth, OAUTHBEARER. A list such as { "
                           "\"SCRAM-SHA-512\" } offers only those."},
    [LISTENER_TLS] = WORD("tls", struct listener_given, is_auto, "false",
                          settings_tls_words, NULL, "auto",
                          "\"auto\": TLS with a certificate from the cluster's "
                          "own CA, which clients find in ca.crt of the data "
                          "folder. Or a table of the keys below."),
    [LISTENER_TLS_CERT] =
        {.path = "tls.cert",
         .type = SETTING_TEXT,
         .initial = "",
         .example = "broker.crt",
         .about = "PEM file with the broker's certificate and its chain. The "
                  "broker notices when it changes. Without it, the cluster's "
                  "own CA issues the certificate."},
    [LISTENER_TLS_KEY] = {.path = "tls.key",
                          .type = SETTING_SECRET,
                          .initial = "",
                          .example = "secret(\"file:broker.key\")",
                          .about = "The private key of that certificate, as "
                                   "PEM without a passphrase."},
    [LISTENER_TLS_CLIENT_CA] = {.path = "tls.client_ca",
                                .type = SETTING_TEXT,
                                .initial = "",
                                .example = "clients-ca.crt",
                                .about =
                                    "PEM file of CAs. Each client needs a "
                                    "certificate that one of them has signed."},
    [LISTENER_TLS_PRINCIPAL] =
        WORD("tls.principal", struct listener_given, principal, "cn",
             settings_principal_words, NULL, "dn",
             "The part of a client's certificate that names its user: the CN, "
             "the whole subject as in Kafka, or the URI (SPIFFE)."),
    [LISTENER_TLS_NAMES] =
        {.path = "tls.names",
         .type = SETTING_TEXTS,
         .initial = "",
         .example = "{ \"kafka.example\", \"10.0.0.5\" }",
         .about = "Further host names and IP addresses for an automatic "
                  "certificate, such as those of a load balancer; with --set, "
                  "with commas between them."},
};

const struct setting settings_of_topic[TOPIC_FIELDS] = {
    [TOPIC_PARTITIONS] =
        ENTRY("partitions", INT, struct settings_topic, partitions, "-1", 1,
              100000, NULL, "6",
              "Number of partitions. By default it is defaults.partitions."),
    [TOPIC_REPLICATION_FACTOR] =
        ENTRY("replication_factor", INT, struct settings_topic,
              replication_factor, "-1", 1, INT16_MAX, NULL, "1",
              "Number of replicas. By default it is "
              "defaults.replication_factor."),
    [TOPIC_STATE] = WORD("state", struct topic_given, state, "present",
                         settings_state_words, NULL, "absent",
                         "\"present\": the broker creates the topic; "
                         "\"absent\": it does not, and `tidemark apply "
                         "--allow-delete` deletes an existing one."),
    [TOPIC_PARTITIONER] =
        {.path = "partitioner",
         .type = SETTING_PLUGIN,
         .example = "by-country",
         .about = "Plugin that decides to which partition each record goes: "
                  "its name, or a table of its name, its options and the "
                  "settings below. false: none; without this line the topic "
                  "keeps the one that it has, even if a client deletes it and "
                  "creates it again."},
    [TOPIC_SHADOW_PARTITIONER] =
        {.path = "shadow_partitioner",
         .type = SETTING_PLUGIN,
         .example = "murmur2",
         .about = "A second partitioner, written like the first. It sees the "
                  "same records and moves none; `tidemark plugin stats` shows "
                  "how often it disagrees. Without this line, a topic that "
                  "declares a partitioner has no shadow."},
    [TOPIC_KEEP_ORDER] = ENTRY(
        "keep_order", FLAG, struct topic_given, keep_order, NULL, 0, 1, NULL,
        "true",
        "true: when `tidemark apply` changes where records go, readers still "
        "get each key's records in order. Needs a declared live partitioner. "
        "If the topic declares one, the default is false."),
    [TOPIC_ACTIVE_PARTITIONS] = ENTRY(
        "active_partitions", INT, struct topic_given, active_partitions, NULL,
        1, 100000, NULL, "6",
        "New records go only to this many partitions, counted from 0. Needs a "
        "declared live partitioner. If the topic declares one, the default is "
        "all partitions."),
    [TOPIC_SERIALIZERS] =
        {.path = "serializers",
         .type = SETTING_PLUGINS,
         .example = "{ \"msgpack\" }",
         .about = "Up to 8 plugins that validate or change records, in this "
                  "order. Each is a name, or a table of a name, options and "
                  "the settings below. false or {}: none. Without this line "
                  "the topic keeps those that it has, even if a client deletes "
                  "it and creates it again."},
    [TOPIC_DEAD_LETTER] =
        {.path = "dead_letter",
         .type = SETTING_TABLE,
         .example = "{ retention = \"30d\" }",
         .about = "Settings of the topic NAME.dlq; needs serializers. The "
                  "broker creates and grows that topic if this is set, or if a "
                  "serializer has on_error = \"dead_letter\" or calls "
                  "tm.dead_letter. It never deletes it."},
    [TOPIC_OWNER] =
        {.path = "owner",
         .type = SETTING_TEXT,
         .max = 255,
         .example = "checkout",
         .about = "The team that is responsible for the topic, in up to 255 "
                  "bytes. It grants no rights. false: none."},
    [TOPIC_DESCRIPTION] =
        {.path = "description",
         .type = SETTING_TEXT,
         .max = 4096,
         .example = "One record for each order",
         .about = "What the topic holds, in up to 4096 bytes. false: none."},
    [TOPIC_PROTECT] = ENTRY(
        "protect", FLAG, struct topic_given, protect, NULL, 0, 1, NULL, "true",
        "true: nobody can delete or trim the topic, or shorten its retention, "
        "until an apply has set false. Without this line, the topic stays as "
        "it is."),
};

/* Only for the list of settings: view/view_take.c checks them. */
const struct setting settings_of_view[VIEW_FIELDS] = {
    {.path = "from",
     .type = SETTING_TEXT,
     .example = "orders",
     .about = "The source: a declared or existing topic, not a view."},
    {.path = "where",
     .type = SETTING_TABLE,
     .example = "{ [\"value.country\"] = { \"DE\", \"FR\" } }",
     .about = "Conditions on key, header.NAME or value.PATH, which must all "
              "hold. Without it, all records match."},
    {.path = "serializers",
     .type = SETTING_PLUGINS,
     .example = "{ \"large\" }",
     .about = "Up to 8 plugins with on_fetch, which change or drop the "
              "matching records. Each is a name, or a table of a name and "
              "options."},
    {.path = "select",
     .type = SETTING_TEXTS,
     .example = "{ \"id\", \"country\" }",
     .about = "The JSON paths that readers get. Without it, they get the whole "
              "value."},
    {.path = "on_error",
     .type = SETTING_WORD,
     .initial = "stop",
     .words = (const char *const[]){"skip", "stop", NULL},
     .example = "skip",
     .about = "What happens to a record for which a plugin or select fails. "
              "\"stop\": readers wait there; \"skip\": it is left out and "
              "counted."},
    {.path = "tombstones",
     .type = SETTING_FLAG,
     .initial = "true",
     .example = "false",
     .about = "Shows records without a value if they meet the conditions on "
              "key and headers. A view that tests values shows none by "
              "default, and must set this if its source is compacted."},
    {.path = "state",
     .type = SETTING_WORD,
     .initial = "present",
     .words = settings_state_words,
     .example = "absent",
     .about = "As for a topic. Deleting a view deletes no records."},
};

const struct setting settings_of_partitioner[PARTITIONER_FIELDS] = {
    [PARTITIONER_MODE] =
        WORD("mode", struct plugin_words, mode, "live", settings_mode_words,
             NULL, "shadow",
             "\"live\": records go where the plugin says; \"shadow\": it only "
             "counts how many would move; \"guard\": it does not run, and the "
             "broker warns of clients that hash keys differently from Java's."),
    [PARTITIONER_ON_ERROR] =
        WORD("on_error", struct plugin_words, on_error, "reject",
             settings_on_error_words, NULL, "dead_letter",
             "What happens to a record for which the plugin fails. \"reject\": "
             "the client gets an error for its batch; \"keep\": the record "
             "goes to the partition that its client chose; \"murmur2\": to "
             "the one that Kafka's Java client would choose; \"dead_letter\": "
             "to the topic NAME.dlq. With the first two, producers wait while "
             "the plugin is not loaded."),
    [PARTITIONER_APPLY_TO] =
        WORD("apply_to", struct plugin_words, apply_to, "all",
             settings_apply_to_words, NULL, "keyed",
             "Which records the plugin is asked about: all, those with a key, "
             "or those without."),
};

const struct setting settings_of_serializer[SERIALIZER_FIELDS] = {
    [SERIALIZER_MODE] = WORD(
        "mode", struct plugin_words, mode, "live", settings_shadow_words, NULL,
        "shadow",
        "\"shadow\": the plugin runs and is counted, but changes nothing."),
    [SERIALIZER_ON_ERROR] = WORD(
        "on_error", struct plugin_words, on_error, "reject",
        settings_on_produce_words, NULL, "dead_letter",
        "What happens to a produced record that the plugin refuses or fails "
        "for. \"reject\": the client gets an error for its batch; "
        "\"dead_letter\": it goes to NAME.dlq; \"mark\": it is stored with the "
        "header tidemark.mark; \"drop\": it is discarded; \"pass\": it is "
        "stored if the plugin failed, and rejected if the plugin refused it."),
    [SERIALIZER_ON_FETCH_ERROR] =
        WORD("on_fetch_error", struct plugin_words, on_fetch_error, "stop",
             settings_on_fetch_words, NULL, "mark",
             "What happens if on_fetch or decode fails. \"stop\": readers wait "
             "at the record; \"mark\": they get the unmasked value and the "
             "header tidemark.mark; \"pass\": they get the unmasked value. "
             "\"null\" is the former name of \"stop\"."),
    [SERIALIZER_ALLOW_KEY_CHANGE] =
        ENTRY("allow_key_change", FLAG, struct plugin_words, allow_key_change,
              "false", 0, 1, NULL, "true",
              "Lets on_produce replace the key of a record."),
};

const struct setting settings_dead_letter_retention = ENTRY(
    "retention", DURATION, struct settings_lineup, dead_letter_retention_ms,
    NULL, SECOND, (int64_t)36500 * DAY, NULL, "30d",
    "How long dead letters are kept; -1: for ever. By default, at least as "
    "long "
    "as the records of their topic.");

const struct setting settings_of_assignor[ASSIGNOR_FIELDS] = {
    [ASSIGNOR_ALLOW_UNASSIGNED] =
        ENTRY("allow_unassigned", FLAG, struct plugin_words, allow_unassigned,
              "false", 0, 1, NULL, "true",
              "Lets the plugin leave partitions without a reader. Otherwise "
              "the broker assigns them."),
};

#define TEXTS(PATH, EXAMPLE, ABOUT)                                            \
    {                                                                          \
        .path = PATH, .type = SETTING_TEXTS, .example = EXAMPLE,               \
        .about = ABOUT                                                         \
    }

#define TEXT(PATH, TYPE, EXAMPLE, ABOUT)                                       \
    {                                                                          \
        PATH, SETTING_##TYPE, .min = 1, .max = 4000, .example = EXAMPLE,       \
                              .about = ABOUT                                   \
    }

const struct setting settings_of_group[GROUP_FIELDS] = {
    TEXT("assignor", PLUGIN, "lag-aware",
         "Plugin that decides which member reads which partitions: its name, "
         "or a table of its name, its options and the setting below. false: "
         "these groups have none, even if a shorter pattern matches."),
    TEXT("queue", TABLE, "{ lock = \"5m\" }", "The settings of share groups."),
};

/* settings_store() puts each of these into an int64_t. */
#define QUEUE(PATH, TYPE, INITIAL, MIN, MAX, EXAMPLE, ...)                     \
    {                                                                          \
        PATH, SETTING_##TYPE, INITIAL, MIN, MAX,                               \
            .bytes = 8, .example = EXAMPLE, .about = __VA_ARGS__               \
    }

static const char *const settings_isolation_words[] = {"read_uncommitted",
                                                       "read_committed", NULL};

const struct setting settings_of_queue[QUEUE_FIELDS] = {
    QUEUE("start", TEXT, NULL, 0, (int64_t)36500 * DAY, "earliest",
          "Where a new group starts: \"latest\", \"earliest\", or a duration "
          "before its first fetch. By default, at the time of its "
          "declaration."),
    QUEUE("backoff", TEXTS, NULL, 0, INT32_MAX, "{ \"1s\", \"5m\" }",
          "The pauses after each release or timeout: up to 32 durations of at "
          "most 24 days. The last one repeats."),
    QUEUE("lock", DURATION, "30s", QUEUE_LOCK_MS_MIN, QUEUE_LOCK_MS_MAX, "5m",
          "How long a member may hold a record."),
    QUEUE("deliveries", INT, "5", 1, INT16_MAX, "10",
          "A record is dead after so many failed deliveries."),
    QUEUE("window", INT, "100000", 1, QUEUE_WINDOW_MAX, "1000",
          "The most open records of a partition."),
    QUEUE("isolation", WORD, "read_committed", 0, 0, "read_uncommitted",
          "Whether members get only committed records.",
          .words = settings_isolation_words),
    QUEUE("per_member", INT, NULL, 1, QUEUE_WINDOW_MAX, "1",
          "The most records that a member holds on one broker."),
    QUEUE("dead_letter", FLAG, "true", 0, 1, "false",
          "Sends dead records to TOPIC.dlq. Otherwise they are dropped."),
    TEXT("router", PLUGIN, "by-key",
         "Plugin that orders, delays or directs records: its name, or a table "
         "of its name and options."),
};

const struct setting settings_of_mirror[MIRROR_FIELDS] = {
    TEXT("servers", TEXT, "kafka1:9092,kafka2:9092", "Brokers of the source."),
    TEXTS("topics", "{ \"orders\", \"shop.*\" }",
          "The topics to copy. A final * stands for any text."),
    TEXTS("except", "{ \"shop.secret\" }", "The topics to leave out."),
    TEXTS("groups", "{ \"shop-*\" }",
          "The groups whose offsets are copied. By default, all."),
    TEXT("tls", TABLE, "{ ca = \"kafka-ca.crt\" }",
         "{} trusts the system's CAs; false turns TLS off. By default, PLAIN, "
         "tokens and logins on other machines use TLS."),
    {"allow_insecure", SETTING_FLAG, "false", 0, 1, .bytes = sizeof(bool),
     .example = "true",
     .about = "Allows PLAIN and tokens without TLS, where others can read "
              "them. A login then does not turn TLS on."},
    TEXT("user", TEXT, "mirror", "The login at the source."),
    TEXT("password", SECRET, "secret(\"file:kafka.pw\")", "Its password."),
    TEXT(
        "mechanism", TEXT, "PLAIN",
        "SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN. By default, the best offered."),
    TEXT("token_file", TEXT, "kafka.jwt", "OAuth token; read for each login."),
    TEXT("ca", TEXT, "kafka-ca.crt", "In tls: PEM file with the source's CA."),
    TEXT("cert", TEXT, "mirror.crt", "In tls: a client certificate."),
    TEXT("key", TEXT, "mirror.key", "In tls: its key, unless cert has it."),
};

/* In the order of enum registry_type. */
static const char *const settings_type_words[] = {"avro", "protobuf", "json",
                                                  NULL};
static const char *const settings_level_words[] = {
    "backward", "backward_transitive", "forward", "forward_transitive",
    "full",     "full_transitive",     "none",    NULL};
static const char *const settings_access_words[] = {"readwrite", "readonly",
                                                    NULL};

const struct setting settings_of_subject[SUBJECT_FIELDS] = {
    [SUBJECT_SCHEMA] =
        {.path = "schema",
         .type = SETTING_TEXT,
         .example = "include \"order.proto\"",
         .about =
             "The schema's text. It is added unless it is a live version."},
    [SUBJECT_REFERENCES] = {.path = "references",
                            .type = SETTING_TABLE,
                            .example = "{ [\"money.proto\"] = \"money\" }",
                            .about =
                                "The subject of each imported file or type."},
    [SUBJECT_TYPE] =
        WORD("type", struct subject_given, type, "avro", settings_type_words,
             NULL, "protobuf",
             "The format. An included file needs it, unless it ends in .avsc "
             "or .proto."),
    [SUBJECT_LEVEL] =
        WORD("compatibility", struct subject_given, compatibility, NULL,
             settings_level_words, NULL, "full",
             "The rule for new versions. Without it, the stored level stays."),
    [SUBJECT_MODE] = WORD("mode", struct subject_given, mode, NULL,
                          settings_access_words, NULL, "readonly",
                          "With \"readonly\", only a config file changes the "
                          "subject. Without this key, the stored mode stays."),
    [SUBJECT_STATE] = WORD("state", struct subject_given, state, "present",
                           settings_state_words, NULL, "absent",
                           "As for a topic. The schemas stay readable by id."),
};

const struct setting settings_of_alert[ALERT_FIELDS] = {
    [ALERT_FIELD_SQL] = {.path = "sql",
                         .type = SETTING_TEXT,
                         .example = "select group_id from lag where lost > 0",
                         .about = "The query. Each distinct row is one alert."},
    [ALERT_FIELD_EVERY] =
        ENTRY("every", DURATION, struct alert_given, every_ms, "1m",
              ALERT_EVERY_MS_MIN, ALERT_EVERY_MS_MAX, NULL, "30s",
              "Time between two runs of the query."),
    [ALERT_FIELD_AFTER] =
        ENTRY("after", DURATION, struct alert_given, after_ms, "0", 0,
              ALERT_AFTER_MS_MAX, NULL, "5m",
              "How long the query must find a row before its alert fires."),
    [ALERT_FIELD_STATE] =
        WORD("state", struct alert_given, state, "present",
             settings_state_words, NULL, "absent", "As for a topic."),
};

const struct setting settings_of_pipeline[PIPELINE_FIELDS] = {
    [PIPELINE_FIELD_FROM] = TEXTS("from", "{ \"orders\" }",
                                  "The sources: up to 8 topics or views."),
    [PIPELINE_FIELD_TO] = TEXTS("to", "{ \"items\", \"large\" }",
                                "The targets: up to 64 topics."),
    [PIPELINE_FIELD_PROCESSOR] =
        {.path = "processor",
         .type = SETTING_PLUGIN,
         .example = "split",
         .about = "Plugin that gets each record: its name, or a table of its "
                  "name, its options and the setting below. Without it, "
                  "records are copied to each target."},
    [PIPELINE_FIELD_LOOKUP] =
        TEXTS("lookup", "{ \"customers\" }",
              "Up to 8 compacted topics that the processor reads with "
              "tm.lookup. They are held in memory."),
    [PIPELINE_FIELD_OPEN] =
        TEXTS("open", "{ \"large\" }",
              "Targets whose readers may see all that the pipeline writes. If "
              "a mask exempts the pipeline, each other target needs a mask."),
    [PIPELINE_FIELD_START] = WORD(
        "start", struct pipeline_given, start, "first", settings_start_words,
        NULL, "end", "Where a new pipeline begins to read its sources."),
    [PIPELINE_FIELD_PAUSED] = ENTRY(
        "paused", FLAG, struct pipeline_given, paused, "false", 0, 1, NULL,
        "true", "Stops the pipeline. It keeps its offsets and its state."),
    [PIPELINE_FIELD_MEMORY] =
        ENTRY("memory", SIZE, struct pipeline_given, memory, "256MiB", KIB,
              (int64_t)1 << 40, NULL, "1GiB",
              "Limit for the state and the lookups. The pipeline stops if they "
              "need more."),
    [PIPELINE_FIELD_STATE] =
        WORD("state", struct pipeline_given, state, "present",
             settings_state_words, NULL, "absent",
             "As for a topic. Its state and dead letters are deleted with it; "
             "its sources and targets stay."),
};

const struct setting settings_processor_on_error =
    WORD("on_error", struct plugin_words, on_error, "stop",
         settings_processor_words, NULL, "dead_letter",
         "What happens to a record for which the processor fails. \"stop\": "
         "the pipeline waits at it; \"skip\": it has no output; "
         "\"dead_letter\": it goes to NAME.dlq.");

const struct setting settings_of_user[USER_FIELDS] = {
    [USER_PASSWORD] = {.path = "password",
                       .type = SETTING_SECRET,
                       .example = "secret(\"file:shop.pw\")",
                       .about =
                           "From \"file:PATH\" or \"env:NAME\"; blanks and "
                           "line ends around it do not count. Without "
                           "this key the user keeps its password."},
    [USER_ROLES] = TEXTS("roles", "{ \"eu\" }",
                         "The user also has the rights of Role:NAME."),
    [USER_STATE] =
        WORD("state", struct user_given, state, "present", settings_state_words,
             NULL, "absent",
             "\"absent\": `tidemark apply --allow-delete` deletes "
             "the user. A user that you remove from the file stays."),
};

const struct setting settings_of_acl[ACL_FIELDS] = {
    [ACL_FIELD_PRINCIPAL] =
        TEXTS("principal", "\"User:shop\"",
              "\"User:NAME\", \"Role:NAME\", or \"User:*\" for everybody."),
    [ACL_FIELD_TOPIC] =
        TEXTS("topic", "\"orders*\"",
              "Name of a topic; a * at the end stands for any text."),
    [ACL_FIELD_GROUP] =
        TEXTS("group", "\"shop*\"", "The same for consumer groups."),
    [ACL_FIELD_TRANSACTIONAL_ID] = TEXTS("transactional_id", "\"shop*\"",
                                         "The same for transactional ids."),
    [ACL_FIELD_CLUSTER] = {.path = "cluster",
                           .type = SETTING_FLAG,
                           .example = "true",
                           .about = "The entry is about the cluster itself."},
    [ACL_FIELD_ALLOW] = TEXTS(
        "allow", "{ \"read\", \"write\" }",
        "Operations: read, write, create, delete, alter, describe, "
        "describe_configs, alter_configs, idempotent_write, cluster_action or "
        "all."),
    [ACL_FIELD_DENY] =
        TEXTS("deny", "{ \"all\" }", "Operations that no other ACL can allow."),
    [ACL_FIELD_HOST] = TEXTS("host", "\"10.0.0.0/8\"",
                             "Only for clients from this IP address or "
                             "network. By default for all."),
};

const struct setting settings_of_quota[QUOTA_FIELDS] = {
    [QUOTA_USER] = ENTRY(
        "user", TEXT, struct quota_given, user, NULL, 1, KIB, NULL, "shop",
        "Name of a user; \"*\": each user without a quota of its own."),
    [QUOTA_CLIENT_ID] =
        ENTRY("client_id", TEXT, struct quota_given, client_id, NULL, 1, KIB,
              NULL, "etl", "The same for client ids."),
    [QUOTA_PRODUCE] =
        ENTRY("produce", SIZE, struct quota_given, produce, NULL, 1, INT64_MAX,
              "producer_byte_rate", "10MiB",
              "Bytes a second that these clients may send to each broker."),
    [QUOTA_CONSUME] =
        ENTRY("consume", SIZE, struct quota_given, consume, NULL, 1, INT64_MAX,
              "consumer_byte_rate", "50MiB",
              "Bytes a second that they may read from each broker."),
};

const char *const settings_roots[] = {
    "node",        "listeners", "storage",     "defaults",       "limits",
    "coordinator", "topics",    "auto_create", "allow_insecure", "plugins",
    "cluster",     "groups",    "strict",      "security",       "views",
    "pipelines",   "schemas",   "mirrors",     "history",        "unmanaged",
    "alerts",      "tier",
};
const size_t settings_root_count = ARRAY_COUNT(settings_roots);

/* What plugins, clusters and plan/apply will bring. A '*' is one
 * name; what lies below a path is meant too. */
static const char *const settings_later[] = {
    "apply_on_start",
    "cluster.inter_broker",
    "config_mode",
    "drift",
    "groups.*.assignor.limits",
    "groups.*.assignor.rebalance",
    "plugins.on_bad_plugin",
    "storage.sqlite",
    "topics.*.config_mode",
    "topics.*.drift",
    "topics.*.partitioner.granularity",
    "topics.*.partitioner.keep.header",
    "topics.*.partitioner.keep.principals",
    "topics.*.partitioner.limits",
    "topics.*.partitioner.recompress",
    "topics.*.partitioner.transactions",
    "topics.*.routes",
    "topics.*.serializers.*.limits",
};

static bool settings_is_below(const char *path, const char *pattern)
{
    while (*pattern != '\0') {
        if (*pattern == '*') {
            /* A topic's name may hold dots: the rest decides. */
            for (const char *at = path; *at != '\0'; at++) {
                if (*at == '.' && settings_is_below(at, pattern + 1)) {
                    return true;
                }
            }
            return false;
        }
        if (*path++ != *pattern++) {
            return false;
        }
    }
    return *path == '\0' || *path == '.';
}

bool settings_is_later(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(settings_later); i++) {
        if (settings_is_below(path, settings_later[i])) {
            return true;
        }
    }
    return false;
}
