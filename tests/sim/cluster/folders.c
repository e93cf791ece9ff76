/* folders.c - the world's own access to whole folders of a disk. */
#include "sim/cluster/world.h"
#include "storage/files/names.h"

#include <stdlib.h>

struct walk {
    struct disk *disk;
    struct arena *arena;
    const char *suffix;
    const char *folder; /* that is being listed */
    struct paths files;
    struct paths folders; /* each one before its sub-folders */
};

static void walk_add(void *arg, const char *name, bool is_folder)
{
    struct walk *walk = arg;
    struct paths *into = is_folder ? &walk->folders : &walk->files;

    if (is_folder || names_ends_with(name, walk->suffix)) {
        *ARRAY_PUSH_LEAN(walk->arena, into->items, into->count) =
            (char *)arena_printf(walk->arena, "%s/%s", walk->folder, name).ptr;
    }
}

static struct walk folder_walk(struct disk *disk, const char *folder,
                               const char *suffix, struct arena *arena)
{
    struct walk walk = {.disk = disk, .arena = arena, .suffix = suffix};

    if (disk_exists(disk, folder)) {
        *ARRAY_PUSH_LEAN(arena, walk.folders.items, walk.folders.count) =
            (char *)folder;
    }
    for (int i = 0; i < walk.folders.count; i++) {
        walk.folder = walk.folders.items[i];
        must(!disk_list(disk, walk.folder, walk_add, &walk, NULL));
    }
    return walk;
}

static int path_compare(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

struct paths folder_files(struct disk *disk, const char *folder,
                          const char *suffix, struct arena *arena)
{
    struct paths files = folder_walk(disk, folder, suffix, arena).files;

    if (files.count > 1) {
        qsort(files.items, (size_t)files.count, sizeof(char *), path_compare);
    }
    return files;
}

struct str folder_read(struct disk *disk, const char *path, struct arena *arena)
{
    struct file *file;
    uint64_t bytes;
    char *content;

    if (file_open(disk, path, FILE_READ, &file, NULL)) {
        return STR_NULL;
    }
    must(!file_size(file, &bytes, NULL));
    content = arena_raw(arena, bytes + 1);
    must(!file_read_whole(file, 0, content, bytes, NULL));
    file_close(file);
    return str_sub(content, bytes);
}

void folder_remove(struct disk *disk, const char *folder)
{
    struct arena arena = {0};
    struct walk walk = folder_walk(disk, folder, "", &arena);

    for (int i = 0; i < walk.files.count; i++) {
        must(!disk_remove(disk, walk.files.items[i], NULL));
    }
    for (int i = walk.folders.count - 1; i >= 0; i--) {
        must(!disk_remove_folder(disk, walk.folders.items[i], NULL));
    }
    arena_reset(&arena);
}

void folder_copy(struct disk *from, struct disk *to, const char *folder)
{
    struct arena arena = {0};
    struct walk walk = folder_walk(from, folder, "", &arena);

    folder_remove(to, folder);
    for (int i = 0; i < walk.folders.count; i++) {
        must(!disk_make_folder(to, walk.folders.items[i], NULL));
    }
    for (int i = 0; i < walk.files.count; i++) {
        struct str content = folder_read(from, walk.files.items[i], &arena);
        struct iovec part = {(void *)content.ptr, content.len};
        struct file *file;

        must(!file_open(to, walk.files.items[i], FILE_CREATE, &file, NULL));
        must(!file_write(file, 0, &part, 1, NULL));
        file_close(file);
    }
    folder_sync_all(to);
    arena_reset(&arena);
}

void folder_sync_all(struct disk *disk)
{
    struct file *volume;

    must(!disk_open_volume(disk, "/", &volume, NULL));
    must(!file_sync_volume(volume, NULL));
    file_close(volume);
}
