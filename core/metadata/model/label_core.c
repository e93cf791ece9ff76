/* label_core.c - see label_core.h. */
#include "metadata/model/label_core.h"

#include "metadata/model/feature_core.h"

const char *const label_names[LABEL_COUNT] = {LABEL_OWNER, LABEL_DESCRIPTION,
                                              LABEL_PROTECT};

bool label_is(struct str config)
{
    for (size_t i = 0; i < LABEL_COUNT; i++) {
        if (str_eq(config, str_of(label_names[i]))) {
            return true;
        }
    }
    return false;
}

struct str label_key(struct str config)
{
    size_t prefix = label_is(config) ? sizeof(LABEL_PREFIX) - 1 : 0;

    return str_sub(config.ptr + prefix, config.len - prefix);
}

enum err label_require(int32_t level, struct str config, struct why *why)
{
    return label_is(config)
               ? feature_require(level, LABEL_LEVEL, why, "%.*s needs",
                                 STR_ARG(label_key(config)))
               : ERR_NONE;
}
