/* tree.c - see tree.h. */
#include "tools/backup/tree.h"

#include "base/mem.h"
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

struct tree_listing {
    const char *folder;
    struct arena *arena;
    struct tree_entry *first;
};

static void tree_add(void *arg, const char *name, bool is_folder)
{
    struct tree_listing *listing = arg;
    struct tree_entry *entry = ARENA_NEW(listing->arena, struct tree_entry);

    entry->path =
        arena_printf(listing->arena, "%s/%s", listing->folder, name).ptr;
    entry->name = entry->path + strlen(listing->folder) + 1;
    entry->is_folder = is_folder;
    entry->next = listing->first;
    listing->first = entry;
}

enum err tree_list(const char *folder, struct arena *arena,
                   struct tree_entry **out, struct why *why)
{
    struct tree_listing listing = {.folder = folder, .arena = arena};
    enum err err = disk_list(disk_real(), folder, tree_add, &listing, why);

    *out = listing.first;
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err tree_is_empty(const char *folder, const char *spare, bool *is_empty,
                       struct why *why)
{
    struct arena arena = {0};
    struct tree_entry *entry;
    enum err err = tree_list(folder, &arena, &entry, why);

    while (entry != NULL && (strcmp(entry->name, "lost+found") == 0 ||
                             strcmp(entry->name, spare) == 0)) {
        entry = entry->next;
    }
    *is_empty = entry == NULL;
    arena_reset(&arena);
    return err;
}

enum err tree_make(const char *folder, struct why *why)
{
    char *parent;
    enum err err;

    if (disk_exists(disk_real(), folder)) {
        return ERR_NONE;
    }
    parent = disk_parent(folder);
    err = strcmp(parent, folder) == 0 ? ERR_NONE : tree_make(parent, why);
    err = err ? err : disk_make_folder(disk_real(), folder, why);
    err = err ? err : disk_sync_folder(disk_real(), parent, why);
    mem_free(parent);
    return err;
}

enum err tree_remove_entry(const struct tree_entry *entry, struct why *why)
{
    return entry->is_folder ? tree_remove(entry->path, why)
                            : disk_remove(disk_real(), entry->path, why);
}

enum err tree_remove(const char *folder, struct why *why)
{
    struct arena arena = {0};
    struct tree_entry *entry;
    enum err err = tree_list(folder, &arena, &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        err = tree_remove_entry(entry, why);
    }
    arena_reset(&arena);
    err = err ? err : disk_remove_folder(disk_real(), folder, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err tree_lock(const char *path, bool is_exclusive, int *fd,
                   struct why *why)
{
    int mode = is_exclusive ? O_RDWR | O_CREAT : O_RDONLY;
    int error;

    *fd = open(path, mode | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (*fd >= 0 &&
        flock(*fd, (is_exclusive ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0) {
        return ERR_NONE;
    }
    error = errno;
    if (*fd >= 0) {
        close(*fd);
        *fd = -1;
    }
    return why_set(why,
                   error == EWOULDBLOCK ? ERR_IN_USE
                   : error == ENOENT    ? ERR_NOT_FOUND
                                        : ERR_DISK,
                   "could not lock \"%s\": %s", path, strerror(error));
}
