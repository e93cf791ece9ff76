/* shown.h - prints records, and the decisions about them, as members of a JSON
 * object on stdout. */
#ifndef CLI_PLUGIN_SHOWN_H
#define CLI_PLUGIN_SHOWN_H

#include "cli_plugin/decide.h"

/* For bytes_max. */
#define SHOWN_WHOLE SIZE_MAX
enum { SHOWN_FOR_PAGES_BYTES = 4096 };

/* Prints "key", "value" and "headers". bytes_max: of the key, of the value, and
 * of all headers together. A part that was cut is followed by its full size:
 * "key_bytes", "value_bytes" or "headers_count". */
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
