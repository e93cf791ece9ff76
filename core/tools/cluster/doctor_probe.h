/* doctor_probe.h - what answers at an open port. */
#ifndef CLI_OPS_DOCTOR_PROBE_H
#define CLI_OPS_DOCTOR_PROBE_H

#include "tools/client/connection.h"

enum doctor_kind {
    DOCTOR_KAFKA,
    DOCTOR_HTTP,
    DOCTOR_TLS, /* whatever is behind it */
    DOCTOR_SSH,
    DOCTOR_STRANGER, /* it says something else */
    DOCTOR_SILENT,
    DOCTOR_CLOSING, /* it closes every connection without a word */
};

/* Greets as a Kafka client, then as others, until the server is known by its
 * answer. answer_ms: how long to wait for each one.
 * connection: open; closed afterwards. */
enum doctor_kind doctor_probe(struct connection *connection, int answer_ms);

#endif
