/* letters_core.h - how long dead letters are kept: at least as long as the
 * records of their topic, unless somebody has chosen a retention for them.
 * Pure; any thread. */
#ifndef META_LETTERS_CORE_H
#define META_LETTERS_CORE_H

#include "metadata/model/topic_config_core.h"

enum { LETTERS_RETENTION_LEVEL = 12 }; /* the feature level of this rule */

/* How long a topic keeps a record; INT64_MAX: for ever. */
static inline int64_t letters_kept_ms(const struct topic_settings *settings)
{
    return settings->retention_ms < 0 ||
                   (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) == 0
               ? INT64_MAX
               : settings->retention_ms;
}

/* The retention.ms of letters whose records are kept so long. */
static inline int64_t
letters_retention_ms(int64_t kept_ms, const struct topic_settings *defaults)
{
    return kept_ms == INT64_MAX || defaults->retention_ms < 0
               ? -1
               : MAX(kept_ms, defaults->retention_ms);
}

/* Whether the broker may have set the retention of these letters, for a topic
 * that keeps its records longer than by default, or once did. */
static inline bool letters_are_prolonged(const struct topic_settings *letters,
                                         const struct topic_settings *defaults)
{
    return letters_retention_ms(letters_kept_ms(letters), defaults) !=
           defaults->retention_ms;
}

#endif
