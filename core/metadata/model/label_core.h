/* label_core.h - a topic's labels: its owner, description and protection.
 *
 * They are stored, planned and recorded as configs of the topic. They are not
 * in the table of topic configs, so they have no default, clients cannot set
 * them, and mirrors do not copy them. Pure; any thread. */
#ifndef MODEL_LABEL_CORE_H
#define MODEL_LABEL_CORE_H

#include "base/err.h"
#include "base/str.h"

#define LABEL_PREFIX      "tidemark."
#define LABEL_OWNER       LABEL_PREFIX "owner"
#define LABEL_DESCRIPTION LABEL_PREFIX "description"
#define LABEL_PROTECT     LABEL_PREFIX "protect" /* "true", or not stored */

#define LABEL_PROTECTED                                                        \
    "the topic is protected: first set protect = false for it in config.lua, " \
    "and run `tidemark apply`"

enum { LABEL_COUNT = 3, LABEL_LEVEL = 11 };

/* In the order in which they are shown. */
extern const char *const label_names[LABEL_COUNT];

/* Whether this config is a label. */
bool label_is(struct str config);
/* A label's key in config.lua, such as "owner". Other configs keep their name.
 */
struct str label_key(struct str config);
/* Errors: ERR_UNSUPPORTED_VERSION (the feature level is too low for labels). */
MUST_USE enum err label_require(int32_t level, struct str config,
                                struct why *why);

#endif
