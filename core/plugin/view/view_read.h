/* view_read.h - reads the canonical form of a view (view_write.h). Any thread.
 */
#ifndef VIEW_VIEW_READ_H
#define VIEW_VIEW_READ_H

#include "metadata/model/topic_core.h"
#include "plugin/view/topic_view_core.h"

/* It checks the text as it would check a config. So it refuses a key or test of
 * a later version, without which the view would show too much. out: in the
 * arena. Errors: ERR_INVALID. */
MUST_USE enum err view_read(struct str text, struct arena *arena,
                            struct topic_view *out, struct why *why);

/* The definition of a stored view. The first call parses it; the result lives
 * as long as the topic. NULL: this version cannot read it, so show nothing. */
const struct topic_view *view_read_topic(const struct topic *topic);

/* The work of this broker for one version of a view. Any thread adds to it. */
struct view_counts {
    _Atomic uint64_t scanned; /* records */
    _Atomic uint64_t shown;
    /* Failures of `select` since their last row in plugin_errors, and its time.
     */
    _Atomic uint64_t unnoted;
    _Atomic int64_t noted_second;
    /* When a failure of `select` last held a reader back, on the monotonic
     * clock, and where. 0: never. */
    _Atomic int64_t stopped_ms;
    _Atomic int32_t stopped_partition;
    _Atomic int64_t stopped_offset;
};

/* They live as long as the topic. NULL: as for view_read_topic(). */
struct view_counts *view_read_counts(const struct topic *topic);

#endif
