/* topic_decoder.h - decides how far the schema ids in a topic can be trusted.
 *
 * An id from another registry may name an unrelated schema here. A mask would
 * then use the wrong names, and show the secret. Any thread. */
#ifndef RENDER_TOPIC_DECODER_H
#define RENDER_TOPIC_DECODER_H

#include "plugin/format/decoder.h"

struct image;
struct topics;

/* One of the two is set. */
struct topic_catalog {
    const struct image *image;
    const struct topics *topics;
};

/* name: of a topic or a view. The result borrows from the catalog. */
struct decoder topic_decoder_of(struct topic_catalog catalog, struct str name,
                                const struct registry *registry);

#endif
