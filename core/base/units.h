/* units.h - sizes and durations as people write them: "256MiB", "7d".
 *
 * A whole number and a unit, blanks between them allowed, either case. Sizes:
 * B, KiB, MiB, GiB, TiB (1024), KB, MB, GB, TB (1000). Durations: ms, s, m, h,
 * d, w, and their names: "7 days". */
#ifndef BASE_UNITS_H
#define BASE_UNITS_H

#include "base/arena.h"
#include "base/err.h"

/* A bare number is bytes. */
MUST_USE bool units_size(struct str text, int64_t *bytes);
/* A bare number is refused, but for 0. */
MUST_USE bool units_duration(struct str text, int64_t *ms);
/* Refuses "6M": units_duration() reads minutes, but people mean months.
 * Errors: ERR_INVALID. */
MUST_USE enum err units_check_months(struct str text, struct why *why);
/* A value for a name of Kafka's, such as "retention.ms" or "segment.bytes":
 * what the end of the name says it is, with a unit; false for all others. */
MUST_USE bool units_named(struct str name, struct str text, int64_t *out);
/* The units that such a name takes, in brackets behind a blank; or "". */
const char *units_named_hint(struct str name);

/* In the largest unit that leaves a whole number: "256MiB", "90s". */
const char *units_size_text(struct arena *arena, int64_t bytes);
const char *units_duration_text(struct arena *arena, int64_t ms);
/* Exact if that is short, as "10GB"; otherwise "about 10.1m". */
const char *units_size_readable(struct arena *arena, int64_t bytes);
const char *units_duration_readable(struct arena *arena, int64_t ms);
/* Rounded down to its largest unit: "90s" is "1m". */
const char *units_duration_about(struct arena *arena, int64_t ms);
/* Rounded: "1.2 GiB". */
const char *units_size_about(struct arena *arena, int64_t bytes);

#endif
