/* hints.h - tells a client that asked the wrong broker where the leader is,
 * which saves it a Metadata request and a back-off.
 *
 * Source: KIP-951. */
#ifndef API_HINTS_H
#define API_HINTS_H

#include "server/api/api.h"
#include "wire/fetch.h"
#include "wire/produce.h"
#include "wire/share_fetch.h"

/* These add leaders and their addresses to a response that is otherwise
 * complete, if its version has these fields. Encode it in the same turn. */
void hints_add_to_produce(struct api_request *r,
                          struct produce_response *response);
void hints_add_to_fetch(struct api_request *r, struct fetch_response *response);
void hints_add_to_share_fetch(struct api_request *r,
                              struct share_fetch_response *response);

#endif
