/* disk.c - names and folders of any disk.
 *
 * What is more than one call (disk_replace, disk_make_folder, ...) uses the
 * table of functions only, so that simulated disks share it.
 *
 * disk_replace(), and what a crash leaves after each step:
 * 1. the new bytes are written beside, path + ".tmp"    the old file
 * 2. they are synced                                    the old file
 * 3. they are renamed over path                         the old or the new one
 * 4. the folder is synced                               the new one
 * A failure before 4 removes what lies beside; one in 4 leaves open which of
 * both a crash would give, as every failed sync does. */
#include "io/loop/file.h"
#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"

#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum err disk_rename(struct disk *disk, const char *from, const char *to,
                     struct why *why)
{
    return disk->ops->rename(disk, from, to, why);
}

enum err disk_set_aside(struct disk *disk, const char *path, struct why *why)
{
    char *aside = mem_printf("%s.damaged", path);
    enum err err = disk_rename(disk, path, aside, why);

    if (err == ERR_NONE) {
        err = why_set(
            why, ERR_DAMAGED,
            "\"%s\" was damaged, and is now \"%s\"; a new file takes its place",
            path, aside);
    }
    mem_free(aside);
    return err;
}

enum err disk_remove(struct disk *disk, const char *path, struct why *why)
{
    return disk->ops->remove(disk, path, why);
}

static void disk_list_nothing(void *arg, const char *name, bool is_folder)
{
    (void)arg;
    (void)name;
    (void)is_folder;
}

/* ERR_EXISTS is no error where a folder is what exists. */
static enum err disk_make_one(struct disk *disk, const char *path,
                              struct why *why)
{
    enum err err = disk->ops->make_folder(disk, path, why);

    if (err == ERR_EXISTS && disk->ops->list(disk, path, disk_list_nothing,
                                             NULL, NULL) == ERR_NONE) {
        return ERR_NONE;
    }
    return err;
}

enum err disk_make_folder(struct disk *disk, const char *path, struct why *why)
{
    enum err err = disk_make_one(disk, path, why);
    char *parent;

    if (err != ERR_NOT_FOUND) {
        return err;
    }
    parent = mem_dupz(path);
    err = ERR_NONE;
    for (char *at = parent + 1; *at != '\0' && err == ERR_NONE; at++) {
        if (*at == '/') {
            *at = '\0';
            err = disk_make_one(disk, parent, why);
            *at = '/';
        }
    }
    mem_free(parent);
    return err == ERR_NONE ? disk_make_one(disk, path, why) : err;
}

enum err disk_remove_folder(struct disk *disk, const char *path,
                            struct why *why)
{
    return disk->ops->remove_folder(disk, path, why);
}

enum err disk_sync_folder(struct disk *disk, const char *path, struct why *why)
{
    return disk->ops->sync_folder(disk, path, why);
}

uint64_t disk_volume(struct disk *disk, const char *path)
{
    return disk->ops->volume == NULL ? 0 : disk->ops->volume(disk, path);
}

enum err disk_open_volume(struct disk *disk, const char *folder,
                          struct file **out, struct why *why)
{
    return disk->ops->open_volume(disk, folder, out, why);
}

enum err disk_list(struct disk *disk, const char *path, disk_list_cb each,
                   void *arg, struct why *why)
{
    return disk->ops->list(disk, path, each, arg, why);
}

enum err disk_modified_ms(struct disk *disk, const char *path, int64_t *wall_ms,
                          struct why *why)
{
    return disk->ops->modified_ms(disk, path, wall_ms, why);
}

uint64_t disk_free_bytes(struct disk *disk, const char *path)
{
    return disk->ops->free_bytes(disk, path);
}

uint64_t disk_total_bytes(struct disk *disk, const char *path)
{
    return disk->ops->total_bytes(disk, path);
}

bool disk_exists(struct disk *disk, const char *path)
{
    int64_t wall_ms;

    return disk->ops->modified_ms(disk, path, &wall_ms, NULL) == ERR_NONE;
}

static const struct map *disk_full_paths;

void disk_use_full_paths(const struct map *paths)
{
    disk_full_paths = paths;
}

struct str disk_full_path(const char *path, struct arena *arena)
{
    char real[PATH_MAX];
    const char *slash;
    char *folder;
    bool is_found;

    if (path == NULL) {
        return STR_NULL;
    }
    if (disk_full_paths != NULL) {
        const char *full = map_find(disk_full_paths, str_of(path));

        return arena_str(arena, str_of(full == NULL ? path : full));
    }
    folder = disk_parent(path);
    is_found = realpath(folder, real) != NULL;
    mem_free(folder);
    if (!is_found) {
        return arena_str(arena, str_of(path));
    }
    slash = strrchr(path, '/');
    return arena_printf(arena, "%s/%s", real[1] == '\0' ? "" : real,
                        slash == NULL ? path : slash + 1);
}

char *disk_parent(const char *path)
{
    const char *slash = strrchr(path, '/');

    if (slash == NULL) {
        return mem_dupz(".");
    }
    return mem_dup(path, slash == path ? 1 : (size_t)(slash - path));
}

char *disk_find_nearest(const char *path, struct stat *info)
{
    char *at = mem_dupz(path);

    while (stat(at, info) != 0 && strcmp(at, "/") != 0 &&
           strcmp(at, ".") != 0) {
        char *parent = disk_parent(at);

        mem_free(at);
        at = parent;
    }
    return at;
}

enum err disk_sync_parent(struct disk *disk, const char *path, struct why *why)
{
    char *parent = disk_parent(path);
    enum err err = disk_sync_folder(disk, parent, why);

    mem_free(parent);
    return err;
}

uint64_t disk_names_add(struct disk_names *names)
{
    return names == NULL ? 0 : atomic_fetch_add(&names->added, 1) + 1;
}

enum err disk_names_sync(struct disk *disk, struct disk_names *names,
                         uint64_t number, const char *path, struct why *why)
{
    uint64_t added;
    enum err err;

    if (names == NULL) {
        return disk_sync_parent(disk, path, why);
    }
    if (atomic_load(&names->synced) >= number) {
        return ERR_NONE;
    }
    added = atomic_load(&names->added);
    err = disk_sync_parent(disk, path, why);
    if (err == ERR_NONE) {
        /* A race can only lower it, which costs another sync. */
        atomic_store(&names->synced, added);
    }
    return err;
}

enum err disk_write_synced(struct disk *disk, const char *path,
                           const void *bytes, size_t count, struct why *why)
{
    struct iovec part = {(void *)(uintptr_t)bytes, count};
    struct file *file;
    enum err err = file_open(disk, path, FILE_WRITE, &file, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (count > 0) {
        err = file_write(file, 0, &part, 1, why);
    }
    if (err == ERR_NONE) {
        err = file_truncate(file, count, why);
    }
    if (err == ERR_NONE) {
        err = file_sync(file, why);
    }
    file_close(file);
    return err;
}

enum err disk_replace(struct disk *disk, const char *path, const void *bytes,
                      size_t count, struct why *why)
{
    char *beside = mem_printf("%s.tmp", path);
    enum err err = disk_write_synced(disk, beside, bytes, count, why);

    if (err == ERR_NONE) {
        err = disk_rename(disk, beside, path, why);
    }
    if (err != ERR_NONE) {
        enum err ignored = disk_remove(disk, beside, NULL);

        (void)ignored;
    } else {
        err = disk_sync_parent(disk, path, why);
    }
    mem_free(beside);
    return err;
}

enum err disk_read_all(struct disk *disk, const char *path, size_t limit,
                       char **bytes, size_t *count, struct why *why)
{
    struct file *file;
    uint64_t size;
    char *all = NULL;
    enum err err = file_open(disk, path, FILE_READ, &file, why);

    if (err != ERR_NONE) {
        return err;
    }
    err = file_size(file, &size, why);
    if (err == ERR_NONE && size > limit) {
        err =
            why_set(why, ERR_TOO_LARGE, "\"%s\" has %llu bytes, more than %zu",
                    path, (unsigned long long)size, limit);
    }
    if (err == ERR_NONE) {
        all = mem_zalloc((size_t)size + 1);
        err = file_read(file, 0, all, (size_t)size, count, why);
    }
    file_close(file);
    if (err != ERR_NONE) {
        mem_free(all);
        return err;
    }
    *bytes = all;
    return ERR_NONE;
}
