/* admin_verb.h - request 10000 (wire/verb_request.h). */
#ifndef API_ADMIN_VERB_H
#define API_ADMIN_VERB_H

#include "server/api/api.h"

/* The verb whose answer a connection is reading. */
struct verb_answer;

/* Handles a request with that key. False: it is not a request of our command
 * line, so the key counts as unknown. */
MUST_USE bool admin_verb_take(struct api_request *r);
/* For the end of the connection. answer: NULL is accepted. */
void verb_answer_free(struct verb_answer *answer);

#endif
