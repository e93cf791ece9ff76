/* verb_request.h - request 10000, our own, which carries the verbs of
 * admin.sock. ApiVersions does not list it.
 *
 * It has version 0 and no tagged fields. Both bodies are one BYTES field.
 *
 *   request   a line with its "\n" starts a verb, and drops the rest of the
 *             last answer; no bytes ask for the next piece of the answer
 *   response  a piece of the answer, as admin.sock would send it; no bytes: the
 *             answer was cut off, or none is under way
 *
 * The client asks for pieces until it has the line "done" or "error". */
#ifndef WIRE_VERB_REQUEST_H
#define WIRE_VERB_REQUEST_H

#include "wire/apis.h"
#include "wire/reader.h"

enum { VERB_REQUEST_KEY = 10000, MIRROR_APPEND_KEY = 10001 };

/* api_find() does not know it, because tables are indexed by Kafka's keys. */
extern const struct api_info verb_request_info;
/* Our other request: see schema/commands/mirror_append.wire. */
extern const struct api_info mirror_append_info;

/* Reads the body of a request. line: a slice of the input.
 * Errors: ERR_MALFORMED (also for bytes that are not exactly one line
 * with a "verb"). */
MUST_USE enum err verb_request_decode(struct reader *r, struct str *line);

#endif
