/* rollback_core.h - chooses the attachment that a rollback goes back to.
 * Pure; any thread. */
#ifndef CLI_PLUGIN_ROLLBACK_CORE_H
#define CLI_PLUGIN_ROLLBACK_CORE_H

#include "metadata/db/db.h"

/* With neither number, a rollback undoes the last change. */
struct rollback_wish {
    int64_t generation; /* 0: not given */
    int64_t change;     /* of plugin_history; 0: not given */
};

struct rollback_target {
    struct attachment attachment; /* borrows its texts */
    /* The generation is not in the history of this topic. It gets the present
     * options and settings. */
    bool is_untried;
};

/* now: an attachment of the topic ("" for groups). changes: those of its
 * plugin, newest first. False: the wish names nothing for this attachment. */
MUST_USE bool rollback_choose(const struct rollback_wish *wish,
                              struct str topic, const struct attachment *now,
                              const struct db_plugin_change *changes,
                              struct rollback_target *out);

#endif
