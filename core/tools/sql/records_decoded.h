/* records_decoded.h - keys and values as consumers get them: the columns
 * `decoded_key` and `decoded` of records.
 *
 * If a topic has a codec or an on_fetch, a broker renders its batches (the verb
 * log.render), and the latest ones are kept here. Other topics cost one
 * question. */
#ifndef SQL_RECORDS_DECODED_H
#define SQL_RECORDS_DECODED_H

#include "tools/sql/source.h"
#include "tools/client/schema_lookup.h"

/* Of one cursor. Zero is valid. */
struct records_decoded {
    struct schema_lookup schemas; /* has the marks of the last value */
    char *topic; /* private from here on; NULL: none was asked about */
    bool is_as_stored;
    bool is_only_local; /* other brokers cannot be asked */
    int64_t partition;
    int64_t first; /* the kept batches cover the offsets from here */
    int64_t end;   /* to below here */
    size_t asked_bytes;
    char *batches;
    size_t bytes;
    size_t next_batch;                    /* behind the one that is unpacked */
    struct arena arena;                   /* of that batch */
    struct records_decoded_value *values; /* its records, by offset */
    size_t values_count;
};

/* The key or the value of a record. */
struct records_decoded_place {
    const struct sql_source *source;
    int64_t broker_id; /* that has it; -1: the asked broker */
    const char *topic;
    int64_t partition;
    int64_t offset;
    const struct record *record;
    bool is_key;      /* serializers do not change keys */
    bool wants_times; /* as in struct json_marks */
    bool is_fetched;  /* the serializers have run already */
};

/* Gives the consumers' key or value, which is valid until the next call. One
 * with a known schema becomes JSON, and JSON loses its prefix.
 * Errors: ERR_NOT_FOUND (the record was deleted meanwhile), ERR_CORRUPT, and
 *         those of the source. */
MUST_USE enum err
records_decoded_find(struct records_decoded *decoded,
                     const struct records_decoded_place *place,
                     struct str *value, struct why *why);
void records_decoded_fini(struct records_decoded *decoded);

#endif
