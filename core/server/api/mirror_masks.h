/* mirror_masks.h - tells a mirror what a topic's plugins hide on fetch, so that
 * it can compare its copy's. Any loop. */
#ifndef API_MIRROR_MASKS_H
#define API_MIRROR_MASKS_H

#include "base/str.h"

struct api_request;
struct lineup;

/* The value of the config TOPIC_MASKS. It is empty if no serializer has
 * on_fetch(), and otherwise a JSON object:
 *
 *   plugins    their names, such as "redact,blur"
 *   digest     a hash of those names and of all their fields
 *   lists      arrays of the fields, but only of the plugins that exempt the
 *              caller; all for a mirror's worker in this cluster
 *   lists_all  `lists` has each field that they hide
 *   is_exempt  one of them has the caller in its option `except` */
struct str mirror_masks_describe(const struct api_request *r,
                                 const struct lineup *serializers);

#endif
