/* rows_core.h - changes of SQLite's tables, as a list of plain bytes.
 *
 * Applying a command changes the state in memory at once and notes here what
 * the tables will have to say; db.c carries it out later, many commands in one
 * transaction. Each row is a kind (one prepared statement each) and its cells,
 * in the order of that statement's parameters. Zero is a valid empty list.
 * Pure; belongs to one thread, moves as a whole. */
#ifndef META_ROWS_CORE_H
#define META_ROWS_CORE_H

#include "base/map.h"
#include "base/str.h"
#include "base/uuid.h"

/* Kind, its name in traces and tests, and how many cells it has. What each
 * cell holds is in core/docs/reference/sql.md, in the order of the columns. */
#define ROW_KINDS(KIND)                                                        \
    KIND(MIGRATE, "migrate", 2)                                                \
    KIND(CLUSTER_PUT, "cluster put", 2)                                        \
    KIND(BROKER_PUT, "brokers put", 5)                                         \
    KIND(LISTENERS_DELETE, "broker_listeners delete", 1)                       \
    KIND(LISTENER_PUT, "broker_listeners put", 5)                              \
    KIND(TOPIC_PUT, "topics put", 5)                                           \
    KIND(TOPIC_DELETE, "topics delete", 1)                                     \
    KIND(TOPIC_GROW, "topics grow", 2)                                         \
    KIND(TOPIC_VIEW, "topics view", 3)                                         \
    KIND(CONFIG_PUT, "topic_configs put", 3)                                   \
    KIND(CONFIG_DELETE, "topic_configs delete", 2)                             \
    KIND(PARTITION_PUT, "partitions put", 7)                                   \
    KIND(PARTITIONS_DELETE, "partitions delete", 1)                            \
    KIND(PRODUCER_IDS_PUT, "producer_ids put", 4)                              \
    KIND(COORDINATOR_PUT, "coordinators put", 3)                               \
    KIND(GROUP_PUT, "groups put", 6)                                           \
    KIND(GROUP_DELETE, "groups delete", 1)                                     \
    KIND(MEMBER_PUT, "group_members put", 10)                                  \
    KIND(MEMBERS_DELETE, "group_members delete", 1)                            \
    KIND(GROUP_CHANGE, "groups change", 9)                                     \
    KIND(MEMBER_CHANGE, "group_members change", 12)                            \
    KIND(MEMBER_REMOVE, "group_members remove", 2)                             \
    KIND(OFFSET_PUT, "offsets put", 8)                                         \
    KIND(OFFSET_DELETE, "offsets delete", 3)                                   \
    KIND(QUEUE_PUT, "queue_positions put", 9)                                  \
    KIND(QUEUE_DELETE, "queue_positions delete", 3)                            \
    KIND(QUEUE_RANGE_PUT, "queue_ranges put", 9)                               \
    KIND(QUEUE_RANGE_DELETE, "queue_ranges delete", 4)                         \
    KIND(QUEUE_RANGES_DELETE, "queue_ranges clear", 3)                         \
    KIND(QUEUE_FENCE_PUT, "queue_fence put", 1)                                \
    KIND(HISTORY_PUT, "config_history put", 8)                                 \
    KIND(HISTORY_DELETE, "config_history delete", 1)                           \
    KIND(TOPIC_AUTHOR, "topics author", 6)                                     \
    KIND(HISTORY_AUTHOR, "config_history author", 6)                           \
    KIND(CREATED_TOPIC_PUT, "created_topics put", 11)                          \
    KIND(CREATED_TOPICS_TRIM, "created_topics trim", 1)                        \
    KIND(DELETED_TOPIC_PUT, "deleted_topics put", 10)                          \
    KIND(DELETED_TOPICS_TRIM, "deleted_topics trim", 1)                        \
    KIND(DELETED_GROUP_PUT, "deleted_groups put", 6)                           \
    KIND(DELETED_GROUPS_TRIM, "deleted_groups trim", 1)                        \
    KIND(DELETED_GROUPS_AUTHOR, "deleted_groups author", 6)                    \
    KIND(CORRECTION_PUT, "offsets_history put", 12)                            \
    KIND(CORRECTIONS_TRIM, "offsets_history trim", 1)                          \
    KIND(CORRECTION_AUTHOR, "offsets_history author", 6)                       \
    KIND(PLUGIN_PUT, "plugins put", 11)                                        \
    KIND(PLUGIN_AGE, "plugins age", 1)                                         \
    KIND(PLUGIN_DELETE, "plugins delete", 2)                                   \
    KIND(PLUGIN_FILE_PUT, "plugin_files put", 5)                               \
    KIND(PLUGIN_FILES_DELETE, "plugin_files delete", 2)                        \
    KIND(ATTACHMENT_PUT, "plugin_attachments put", 16)                         \
    KIND(ATTACHMENTS_DELETE, "plugin_attachments delete", 1)                   \
    KIND(PLACE_PUT, "plugin_attachments place", 21)                            \
    KIND(PLACE_QUEUE, "plugin_attachments queue", 2)                           \
    KIND(PLACES_DELETE, "plugin_attachments clear", 2)                         \
    KIND(PLUGIN_RUNNING, "plugins running", 1)                                 \
    KIND(PLUGIN_CHANGE_PUT, "plugin_history put", 28)                          \
    KIND(PLUGIN_CHANGES_TRIM, "plugin_history trim", 4)                        \
    KIND(PLUGIN_CHANGES_DELETE, "plugin_history delete", 1)                    \
    KIND(INCARNATION_PUT, "topic_incarnations put", 2)                         \
    KIND(INCARNATION_DELETE, "topic_incarnations delete", 1)                   \
    KIND(LINEUP_PUT, "plugin_lineups put", 4)                                  \
    KIND(LINEUP_PIPELINE, "plugin_lineups pipeline", 2)                        \
    KIND(LINEUP_DELETE, "plugin_lineups delete", 1)                            \
    KIND(PLUGIN_ERROR_PUT, "plugin_errors put", 12)                            \
    KIND(PLUGIN_ERROR_RECORD, "plugin_errors record", 2)                       \
    KIND(PLUGIN_ERRORS_TRIM, "plugin_errors trim", 1)                          \
    KIND(BROKER_STATE, "brokers state", 6)                                     \
    KIND(BROKER_DELETE, "brokers delete", 1)                                   \
    KIND(THROTTLE_PUT, "broker_configs put", 3)                                \
    KIND(THROTTLES_DELETE, "broker_configs delete", 1)                         \
    KIND(TOPIC_FACTOR, "topics factor", 2)                                     \
    KIND(PARTITION_CHANGE, "partitions change", 12)                            \
    KIND(PARTITION_DAMAGE, "partitions damage", 3)                             \
    KIND(PARTITION_CONFLICT, "partitions conflict", 6)                         \
    KIND(PARTITION_AWAIT, "partitions await", 5)                               \
    KIND(PARTITION_START, "partitions start", 3)                               \
    KIND(CLUSTER_CONFIG_PUT, "cluster_configs put", 4)                         \
    KIND(CLUSTER_CONFIG_DELETE, "cluster_configs delete", 3)                   \
    KIND(GROUP_CONFIG_PUT, "group_configs put", 3)                             \
    KIND(GROUP_CONFIG_DELETE, "group_configs delete", 2)                       \
    KIND(SECURITY_PUT, "security put", 13)                                     \
    KIND(SUPERUSER_PUT, "superusers put", 8)                                   \
    KIND(SUPERUSER_DELETE, "superusers delete", 1)                             \
    KIND(USER_PUT, "users put", 8)                                             \
    KIND(USER_DELETE, "users delete", 1)                                       \
    KIND(ROLE_PUT, "user_roles put", 9)                                        \
    KIND(ROLES_DELETE, "user_roles delete", 1)                                 \
    KIND(PASSWORD_PUT, "user_passwords put", 16)                               \
    KIND(PASSWORDS_DELETE, "user_passwords delete", 1)                         \
    KIND(ACL_PUT, "acls put", 14)                                              \
    KIND(ACL_DELETE, "acls delete", 7)                                         \
    KIND(QUOTA_PUT, "quotas put", 11)                                          \
    KIND(QUOTA_PERCENTAGE, "quotas percentage", 3)                             \
    KIND(QUOTA_DELETE, "quotas delete", 2)                                     \
    KIND(TXN_PUT, "transactions put", 13)                                      \
    KIND(TXN_DELETE, "transactions delete", 1)                                 \
    KIND(TXN_PARTITION_PUT, "transaction_partitions put", 4)                   \
    KIND(TXN_PARTITIONS_DELETE, "transaction_partitions delete", 1)            \
    KIND(TXN_OFFSET_PUT, "transaction_offsets put", 11)                        \
    KIND(TXN_OFFSETS_DELETE, "transaction_offsets delete", 1)                  \
    KIND(TXN_OFFSETS_SUPERSEDE, "transaction_offsets supersede", 1)            \
    KIND(REGISTRY_PUT, "schema_registry put", 2)                               \
    KIND(SCHEMA_ID_PUT, "schema_ids put", 5)                                   \
    KIND(SCHEMA_PUT, "schemas put", 3)                                         \
    KIND(SCHEMA_DELETE, "schemas delete", 1)                                   \
    KIND(VERSION_PUT, "schema_versions put", 4)                                \
    KIND(VERSION_DELETE, "schema_versions delete", 2)                          \
    KIND(SUBJECT_PUT, "subjects put", 3)                                       \
    KIND(SUBJECT_DELETE, "subjects delete", 1)                                 \
    KIND(DIGEST_PUT, "digest put", 2)

enum row_kind {
#define ROW_KIND_ENUM(kind, name, cells) ROW_##kind,
    ROW_KINDS(ROW_KIND_ENUM)
#undef ROW_KIND_ENUM
        ROW_KIND_COUNT
};

enum { ROW_CELLS_MAX = 28 };

struct rows {
    uint8_t *bytes; /* private from here on */
    size_t used_bytes;
    size_t capacity_bytes;
    size_t row_count;
};

/* Begins a row; its cells follow, as many as its kind has. */
void rows_add(struct rows *rows, enum row_kind kind);
void rows_i64(struct rows *rows, int64_t value);
void rows_real(struct rows *rows, double value);
/* A null text becomes NULL. */
void rows_text(struct rows *rows, struct str text);
void rows_blob(struct rows *rows, struct str bytes);
void rows_null(struct rows *rows);
/* Its 22 characters. */
void rows_uuid(struct rows *rows, struct uuid uuid);
/* A JSON array of numbers: "[1,2]". */
void rows_numbers(struct rows *rows, const int32_t *numbers, int32_t count);

/* How many rows. */
size_t rows_count(const struct rows *rows);
/* What the list takes in memory: for whoever bounds it. */
size_t rows_bytes(const struct rows *rows);
/* Empties the list, keeps up to keep_bytes of its memory. */
void rows_clear(struct rows *rows, size_t keep_bytes);
void rows_fini(struct rows *rows);

enum row_cell_type {
    ROW_CELL_NULL,
    ROW_CELL_I64,
    ROW_CELL_TEXT,
    ROW_CELL_BLOB,
    ROW_CELL_REAL,
};

struct row_cell {
    enum row_cell_type type;
    int64_t i64;
    double real;
    struct str text; /* borrowed from the list */
};

struct row {
    enum row_kind kind;
    int cell_count;
    struct row_cell cells[ROW_CELLS_MAX];
};

/* Walks: start with *at = 0; false at the end. */
MUST_USE bool rows_next(const struct rows *rows, size_t *at, struct row *out);
/* Notes where the newest row of each offset is, so that rows_next_newest() can
 * leave out the older ones: groups commit the same offsets over and over.
 * newest: an empty map; map_fini() in the end. */
void rows_find_newest(const struct rows *rows, struct map *newest);
/* Walks as rows_next() does. */
MUST_USE bool rows_next_newest(const struct rows *rows,
                               const struct map *newest, size_t *at,
                               struct row *out);
/* "offsets put"; for traces and tests. */
const char *row_kind_name(enum row_kind kind);
int row_kind_cells(enum row_kind kind);

#endif
