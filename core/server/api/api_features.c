/* api_features.c - see api_features.h. */
#include "server/api/api_features.h"

#include "cluster/controller/features_core.h"
#include "metadata/state/state_core.h"
#include "wire/envelope.h"

size_t api_features_list(int32_t level,
                         struct api_feature out[API_FEATURES_MAX])
{
    enum { GROUP_VERSION = 1, TRANSACTION_VERSION = 2, SHARE_VERSION = 1 };
    size_t count = 0;

    out[count++] =
        (struct api_feature){STR_LIT("tidemark.level"), FEATURES_FIRST_LEVEL,
                             STATE_SCHEMA_VERSION, (int16_t)level};
    if (level >= STATE_SCHEMA_OF_FEATURES) {
        out[count++] =
            (struct api_feature){STR_LIT("transaction.version"), 0,
                                 TRANSACTION_VERSION, TRANSACTION_VERSION};
        out[count++] = (struct api_feature){STR_LIT("group.version"), 0,
                                            GROUP_VERSION, GROUP_VERSION};
    }
    if (level >= STATE_SCHEMA_OF_QUEUES) {
        out[count++] = (struct api_feature){STR_LIT("share.version"), 0,
                                            SHARE_VERSION, SHARE_VERSION};
    }
    return count;
}

bool api_features_lack_share(int32_t level, int16_t key)
{
    return level < STATE_SCHEMA_OF_QUEUES &&
           ((key >= API_SHARE_GROUP_HEARTBEAT &&
             key <= API_SHARE_ACKNOWLEDGE) ||
            (key >= API_DESCRIBE_SHARE_GROUP_OFFSETS &&
             key <= API_DELETE_SHARE_GROUP_OFFSETS));
}
