/* narrow.h - the clients that a topic's `narrow` names, in requests.
 *
 * Metadata lists only the first partitions for them. A consumer among them
 * would miss the others without an error, so they may not read the topic, or
 * assign its partitions to others. All on the connection's loop. */
#ifndef API_NARROW_H
#define API_NARROW_H

#include "base/regex.h"
#include "metadata/model/topic_core.h"
#include "server/api/api.h"

/* How many partitions the client sees; 0: all. topic: may be NULL. */
int32_t narrow_count_for(const struct api_request *r,
                         const struct topic *topic);
/* Whether the client sees fewer partitions of any topic. */
bool narrow_names_client(const struct api_request *r);

/* Reports each refusal to the log and to `doctor`.
 * topic: may be NULL. text: may be NULL; is set only on a refusal.
 * Errors: ERR_TOPIC_AUTHORIZATION_FAILED. */
MUST_USE enum err narrow_check_reader(const struct api_request *r,
                                      const struct topic *topic,
                                      struct str *text);
/* The same for a topic's name, and for all topics that match. */
MUST_USE enum err narrow_check_name(const struct api_request *r,
                                    struct str topic, struct str *text);
MUST_USE enum err narrow_check_regex(const struct api_request *r,
                                     struct regex *regex, struct str *text);

#endif
