/* volume.h - the free space that copying may use, and a lack of inodes.
 *
 * Producers may write down to the reserve of min(256 MiB, 5 %). Moves, mirrors
 * and backups stop well above it. Any thread; each call asks the volume. */
#ifndef LOOP_VOLUME_H
#define LOOP_VOLUME_H

#include "io/loop/file.h"

#define VOLUME_INODES_REMEDY                                                   \
    "its volume has no free inodes (see `df -i`): delete files or topics"

/* The free space that copying leaves to producers: min(4 GiB, 15 %). 0 if the
 * volume's size is unknown. */
int64_t volume_headroom(struct disk *disk, const char *path);
/* The bytes that copying may still write. INT64_MAX if that is unknown. */
int64_t volume_copy_room(struct disk *disk, const char *path);
/* Whether the real volume cannot create another file. path: a folder, or a name
 * in one. */
bool volume_lacks_inodes(const char *path);

#endif
