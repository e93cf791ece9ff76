/* volume.c - see volume.h. */
#include "io/loop/volume.h"

#include "base/mem.h"
#include "io/loop/disk_meter.h"

#include <sys/statvfs.h>
#include <unistd.h>

#define VOLUME_HEADROOM_BYTES_MAX (UINT64_C(4) << 30)

enum { VOLUME_HEADROOM_PERCENT = 15 };

int64_t volume_headroom(struct disk *disk, const char *path)
{
    uint64_t size = disk_total_bytes(disk, path);

    return size == UINT64_MAX
               ? 0
               : (int64_t)MIN(size / 100 * VOLUME_HEADROOM_PERCENT,
                              VOLUME_HEADROOM_BYTES_MAX);
}

int64_t volume_copy_room(struct disk *disk, const char *path)
{
    uint64_t left = disk_free_bytes(disk, path);

    return left > INT64_MAX
               ? INT64_MAX
               : MAX((int64_t)left - volume_headroom(disk, path), (int64_t)0);
}

/* Some file systems, such as Btrfs, have no limit and report zeros. */
bool volume_lacks_inodes(const char *path)
{
    char *parent = disk_parent(path);
    struct statvfs info;
    bool is_known = DISK_METER(DISK_CALL_PLAIN, statvfs(path, &info)) == 0 ||
                    DISK_METER(DISK_CALL_PLAIN, statvfs(parent, &info)) == 0;

    mem_free(parent);
    return is_known && info.f_files > 0 && info.f_favail == 0;
}
