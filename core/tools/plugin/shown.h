/* shown.h - shows records and decisions as JSON, or as cells of a table. */
#ifndef CLI_PLUGIN_SHOWN_H
#define CLI_PLUGIN_SHOWN_H

#include "tools/cli/record_json.h"
#include "tools/plugin/decide.h"

enum {
    SHOWN_FOR_PAGES_BYTES = 4096,
    SHOWN_TEXT_BYTES = 30,
    SHOWN_RESULT_BYTES = 200,
};

/* A text as a cell: short, on one line. */
struct str shown_cell(struct arena *arena, struct str text, size_t bytes_max);
/* The same for a key or value. A registered one is shown as `AVRO {"a":1}`. */
struct str shown_decoded_cell(struct arena *arena,
                              const struct decoder *decoder,
                              const struct batch_record *record,
                              enum schema_part part, size_t bytes_max);
/* Encoded headers as a cell: "a=1, b=2". */
struct str shown_headers(struct arena *arena,
                         const struct batch_record *record);

/* Adds "key", "value" and "headers". Each bytes_max is that of
 * record_json_write_fields(). */
void shown_record(struct json *row, const struct batch_record *record,
                  size_t bytes_max);
/* Adds "decoded_key" and "decoded" for registered Avro and Protobuf. */
void shown_decoded(struct json *row, const struct decoder *decoder,
                   const struct batch_record *record, size_t bytes_max);

/* Without the config, on_error is unknown, so a failure is "error". */
const char *shown_verdict(const struct decide *decide,
                          const struct decision *decision);
bool shown_needs_key_change(const struct decide *decide,
                            const struct decision *decision);
/* Adds a partitioner's decision. */
void shown_placement(struct json *row, const struct decision *decision,
                     size_t bytes_max);
/* Adds a router's decision. */
void shown_route(struct json *row, const struct decide *decide,
                 const struct decision *decision, size_t bytes_max);
/* Adds the decision of serializers, with the record that consumers get. */
void shown_result(struct json *row, const struct decide *decide,
                  const struct decision *decision, size_t bytes_max);

#endif
