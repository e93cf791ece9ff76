/* log_space.h - the disk space that a deletion frees, and how soon.
 *
 * Only whole segments free space. When an operator deletes records, the log
 * closes its active segment so that it can go too, and removes the files
 * without file_delete_delay_ms. */
#ifndef LOG_LOG_SPACE_H
#define LOG_LOG_SPACE_H

#include "storage/log/log.h"

struct log_space {
    int64_t bytes;       /* of all segments */
    int64_t freed_bytes; /* of those that have only deleted records */
    int64_t held_bytes;  /* of the one that has deleted and remaining records */
    int64_t held_end;    /* a trim to this offset frees it; 0: there is none */
    int64_t end;         /* of the log, with its uncommitted records */
};

/* Any loop, within one turn. The effect of a trim to this offset. */
struct log_space log_space_after(struct log *log, int64_t offset);
/* Any loop. volume_copy_room() of the log's volume. */
int64_t log_space_of_volume(const struct log *log);
/* Owner loop. The same, but without a limit if the log keeps no reserve. */
int64_t log_space_for_copies(const struct log *log);

/* Owner loop. Whether the log should make room, because the volume will soon
 * refuse records. Those of a mirror are refused earlier. */
bool log_space_is_short(struct log *log, bool is_mirrored);

/* Owner loop. Asks for space, so that dropped segments go at once. */
void log_space_hurry(struct log *log);
/* Owner loop, before log_raise_start(). */
void log_space_note_trim(struct log *log, int64_t offset);
/* Owner loop, before log_configure(). Returns whether the config lowers the
 * retention or switches it on, which should then run at once. For a tiered log,
 * any config does. */
bool log_space_note_config(struct log *log, const struct log_config *config);
/* Owner loop. Whether one of these has asked for space a moment ago. */
bool log_space_is_wanted(const struct log *log);
/* Owner loop. How long the files of a segment stay, if it is dropped now. */
int64_t log_space_delay_ms(const struct log *log);

#endif
