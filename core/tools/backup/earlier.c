/* earlier.c - see earlier.h. */
#include "tools/backup/earlier.h"

#include "base/array.h"
#include "base/mem.h"
#include "tools/backup/store.h"
#include "tools/backup/tree.h"
#include <inttypes.h>
#include <stdlib.h>

static int earlier_compare(const void *a, const void *b)
{
    const struct earlier_folder *left = a;
    const struct earlier_folder *right = b;

    return (left->run > right->run) - (left->run < right->run);
}

static bool earlier_parse(const char *name, struct earlier_folder *out)
{
    const char *dot = strchr(name, '.');

    return dot != NULL &&
           str_to_i64(str_sub(name, (size_t)(dot - name)), &out->run) &&
           str_to_i64(str_of(dot + 1), &out->began_ms) && out->run > 0 &&
           out->run < INT32_MAX;
}

enum err earlier_list(struct earlier *earlier, struct why *why)
{
    struct arena *arena = &earlier->arena;
    struct tree_entry *entry;
    enum err err =
        tree_list(arena_printf(arena, "%s/earlier", earlier->backup).ptr, arena,
                  &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        struct earlier_folder folder = {.path = entry->path};

        if (entry->is_folder && earlier_parse(entry->name, &folder)) {
            *ARRAY_PUSH_LEAN(arena, earlier->folders, earlier->count) = folder;
        }
    }
    if (earlier->count > 1) {
        qsort(earlier->folders, earlier->count, sizeof(*earlier->folders),
              earlier_compare);
    }
    return err;
}

void earlier_fini(struct earlier *earlier)
{
    map_fini(&earlier->moved);
    arena_reset(&earlier->arena);
}

/* --- writing --- */

char *earlier_path(const struct earlier *earlier, const struct manifest *run)
{
    return mem_printf("%s/earlier/%" PRId64 ".%" PRId64, earlier->backup,
                      run->run, run->began_ms);
}

enum err earlier_keep(const char *file, const char *folder, struct why *why)
{
    char *to = mem_printf("%s%s", folder, strrchr(file, '/'));
    enum err err = tree_make(folder, why);

    if (!err) {
        err = disk_exists(disk_real(), to)
                  ? disk_remove(disk_real(), file, why)
                  : disk_rename(disk_real(), file, to, why);
    }
    mem_free(to);
    return err;
}

/* The manifest goes first, so that no state is listed without its files. */
static enum err earlier_remove(const char *folder, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_join(path, folder, STORE_MANIFEST);
    err = disk_remove(disk_real(), path, why);
    err = err ? err : disk_sync_folder(disk_real(), folder, why);
    return err && err != ERR_NOT_FOUND ? err : tree_remove(folder, why);
}

enum err earlier_expire(const struct earlier *earlier, int64_t now_ms,
                        struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < earlier->count &&
                       earlier->folders[i].began_ms < now_ms - EARLIER_KEEP_MS;
         i++) {
        err = earlier_remove(earlier->folders[i].path, why);
    }
    return err;
}

/* --- reading --- */

/* Notes the files below `folder`, unless an older folder has them too.
 * origin: the folder that they came from. */
static enum err earlier_note(struct earlier *earlier, const char *folder,
                             const char *origin, struct why *why)
{
    struct arena arena = {0};
    struct tree_entry *entry;
    enum err err = tree_list(folder, &arena, &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        struct str path = arena_printf(&arena, "%s/%s", origin, entry->name);

        if (entry->is_folder) {
            err = earlier_note(earlier, entry->path, path.ptr, why);
        } else if (map_find(&earlier->moved, path) == NULL) {
            struct str to = arena_str(&earlier->arena, str_of(entry->path));

            (void)map_put(&earlier->moved, path, (void *)(uintptr_t)to.ptr);
        }
    }
    arena_reset(&arena);
    return err;
}

enum err earlier_choose(struct earlier *earlier, size_t index, struct why *why)
{
    struct arena *arena = &earlier->arena;
    const char *log = arena_printf(arena, "%s/log", earlier->backup).ptr;
    enum err err = ERR_NONE;

    for (size_t i = index; !err && i < earlier->count; i++) {
        const struct earlier_folder *folder = &earlier->folders[i];
        struct str cut =
            arena_printf(arena, STORE_CUT, earlier->backup, folder->run);

        err = earlier_note(earlier, folder->path, earlier->backup, why);
        err = err ? err : earlier_note(earlier, cut.ptr, log, why);
    }
    return err;
}

const char *earlier_find(const struct earlier *earlier, const char *path)
{
    const char *moved = map_find(&earlier->moved, str_of(path));

    return moved != NULL ? moved : path;
}
