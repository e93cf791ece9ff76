/* record_json.h - reads and writes a record as `consume --json` prints it. */
#ifndef CLI_RECORD_JSON_H
#define CLI_RECORD_JSON_H

#include "base/jsonwrite.h"
#include "base/why.h"
#include "tools/client/receiver.h"
#include "wire/batch.h"

#include <stdio.h>

#define RECORD_JSON_WHOLE SIZE_MAX /* as bytes_max: nothing is cut */

struct record_json {
    struct batch_record record; /* timestamp: -1 where none is given */
    struct str decoded;         /* null: none is given, as for decoded_key */
    struct str decoded_key;
    struct str topic; /* null: none is given */
    bool has_timestamp;
    int32_t partition; /* -1: none is given */
    bool complete;     /* it has all members that `consume --json` prints; also
                          set when one of them is wrong */
};

/* An object with "value" or "value_base64", and perhaps "key", "headers",
 * "timestamp", "partition", "topic" and "offset"; the last one is not used.
 * The record is in the arena.
 * Errors: ERR_INVALID, why says what is wrong. */
MUST_USE enum err record_json_read(struct str line, struct arena *arena,
                                   struct record_json *out, struct why *why);

/* Writes the record as a line. bytes_max: see record_json_write_fields(). */
void record_json_write(FILE *out, struct str topic,
                       const struct receiver_record *record,
                       const struct record *decoded, size_t bytes_max);
/* Adds "decoded_key" and "decoded", where schema_lookup_decode() has replaced
 * the key and the value. */
void record_json_write_decoded(struct json *row, const struct record *record,
                               const struct record *decoded, size_t bytes_max);
/* Adds the members "key", "value" and "headers".
 *
 * A key or value beyond bytes_max is cut, and so is a header's name or value
 * beyond an eighth of that. A member such as "value_bytes" then has the full
 * size. "headers_count" says that there are more than the first 32. */
void record_json_write_fields(struct json *row, const struct record *record,
                              size_t bytes_max);

#endif
