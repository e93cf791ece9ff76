/* produce_limit.h - the largest batch that a Produce may have for a topic. */
#ifndef API_PRODUCE_LIMIT_H
#define API_PRODUCE_LIMIT_H

#include "server/api/produce_private.h"

/* Usually max.message.bytes. Dead letters and a pipeline's state add to a
 * record that another topic has accepted, so one compressed record may be
 * larger there. */
int64_t produce_limit_bytes(const struct api_request *r,
                            const struct topic *topic,
                            const struct wire_records *batch);

#endif
