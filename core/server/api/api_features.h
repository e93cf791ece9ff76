/* api_features.h - the features that ApiVersions lists and UpdateFeatures
 * knows.
 *
 * Kafka's metadata.version is not among them: it stands for formats that
 * Tidemark does not have, and tools would offer to upgrade it. */
#ifndef API_API_FEATURES_H
#define API_API_FEATURES_H

#include "base/str.h"

enum { API_FEATURES_MAX = 4 };

struct api_feature {
    struct str name;
    int16_t min;
    int16_t max;
    int16_t level; /* the finalized one */
};

/* Returns how many features a cluster has at this feature level. */
size_t api_features_list(int32_t level,
                         struct api_feature out[API_FEATURES_MAX]);
/* Whether the request is about share groups, and the level has none yet. */
bool api_features_lack_share(int32_t level, int16_t key);

#endif
