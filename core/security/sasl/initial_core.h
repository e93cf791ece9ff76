/* initial_core.h - the initial response, which is the client's only message in
 * PLAIN and OAUTHBEARER. Pure; the results point into the message. */
#ifndef SASL_INITIAL_CORE_H
#define SASL_INITIAL_CORE_H

#include "base/str.h"

/* RFC 4616. False: the message is malformed, has an empty user or password, or
 * asks to act as another user. */
MUST_USE bool initial_read_plain(struct str message, struct str *user,
                                 struct str *password);
/* RFC 7628, 3.1. Extensions are ignored. identity: the user that the client
 * wants to act as; most often empty. False: the message is malformed. */
MUST_USE bool initial_read_bearer(struct str message, struct str *identity,
                                  struct str *token);

#endif
