/* lookup_table.h - the latest values of a lookup topic, by the bytes of their
 * keys and by their decoded keys. One thread. */
#ifndef TM_LOOKUP_TABLE_H
#define TM_LOOKUP_TABLE_H

#include "plugin/tm/key_name.h"
#include "plugin/tm/row_index_core.h"

enum { LOOKUP_ONLY_FIELDS_MAX = 8 };

/* The warning about `half_deleted`, with the topic's name, and its remedy. */
#define LOOKUP_HALF_DELETED                                                    \
    "the lookup \"%.*s\" has deleted keys that will return after compaction, " \
    "because they still have a value under another schema id"
#define LOOKUP_HALF_DELETED_REMEDY                                             \
    "write their tombstones with each version of the key's schema"

struct lookup_table {
    struct decoder decoder; /* of its topic; set it before the first row */
    bool has_legacy_fields; /* likewise; it ignores headers */
    int64_t half_deleted;  /* out: deleted keys with a value under another id */
    bool has_wide_keys;    /* out: a registered key has several fields */
    bool has_other_keys;   /* out: a key is not such a record */
    struct row_index rows; /* private from here on */
    struct row_index tombstones;
    /* Of keys that are records with one field. */
    char *only_fields[LOOKUP_ONLY_FIELDS_MAX];
    int32_t only_fields_count;
    int32_t only_id;     /* of all keys so far; 0: none, -1: several */
    bool has_moved_keys; /* a key was seen in two partitions */
};

struct lookup_row {
    struct str key;   /* null: the row is ignored */
    struct str value; /* null: a tombstone */
    int32_t partition;
    int64_t timestamp_ms;
    struct str headers; /* as encoded */
};

struct lookup_table *lookup_table_new(struct decoder decoder);
/* table: NULL is accepted. */
void lookup_table_free(struct lookup_table *table);

/* Copies the next record of a partition, unless another partition has a newer
 * record of its key. */
void lookup_table_load(struct lookup_table *table,
                       const struct lookup_row *row);
/* Frees the tombstones. Call it when all partitions are read to their ends. */
void lookup_table_settle(struct lookup_table *table);
size_t lookup_table_bytes(const struct lookup_table *table);

/* These give the value, which is valid until the next row; or null. */
struct str lookup_table_get(const struct lookup_table *table, struct str key);
struct str lookup_table_find(const struct lookup_table *table,
                             struct key_name name, struct arena *arena);

#endif
