/* shown.h - prints records, and the decisions about them, as members of a JSON
 * object on stdout. */
#ifndef CLI_PLUGIN_SHOWN_H
#define CLI_PLUGIN_SHOWN_H

#include "cli/record_json.h"
#include "cli_plugin/decide.h"

enum { SHOWN_FOR_PAGES_BYTES = 4096 };

/* Prints "key", "value" and "headers". Each bytes_max is that of
 * record_json_write_fields(). */
void shown_record(const struct batch_record *record, size_t bytes_max);

/* Without the config, on_error is unknown, so a failure is "error". */
const char *shown_verdict(const struct decide *decide,
                          const struct decision *decision);
bool shown_needs_key_change(const struct decide *decide,
                            const struct decision *decision);
/* Prints a partitioner's decision. */
void shown_placement(const struct decision *decision, size_t bytes_max);
/* Prints the decision of serializers, with the record that consumers get. */
void shown_result(const struct decide *decide, const struct decision *decision,
                  size_t bytes_max);

#endif
