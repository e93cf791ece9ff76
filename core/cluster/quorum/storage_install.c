/* storage_install.c - replaces the whole log by the checkpoint of an image.
 *
 * 1. The image's label is stored as the file `install`.
 * 2. The owner replaces the machine's state, atomically. This step decides.
 * 3. The mark is lowered and the log is emptied.
 * 4. `install` is renamed to `checkpoint`.
 *
 * A start that finds `install` asks the machine whether step 2 happened. If so
 * it repeats steps 3 and 4, otherwise it removes the file. */
#include "base/mem.h"
#include "cluster/quorum/storage_private.h"

static char *storage_install_path(const struct storage *storage)
{
    return mem_printf("%s/install", storage->folder);
}

enum err storage_install_begin(struct storage *storage, struct str label,
                               struct why *why)
{
    char *path = storage_install_path(storage);
    enum err err =
        disk_replace(storage->env->disk, path, label.ptr, label.len, why);

    mem_free(path);
    return err;
}

enum err storage_install_drop(struct storage *storage, struct why *why)
{
    struct disk *disk = storage->env->disk;
    char *path = storage_install_path(storage);
    enum err err = disk_remove(disk, path, why);

    mem_free(path);
    if (err == ERR_NONE) {
        return disk_sync_folder(disk, storage->folder, why);
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static enum err storage_install_load(struct storage *storage,
                                     struct stable_checkpoint *out,
                                     struct why *why)
{
    char *path = storage_install_path(storage);
    enum err err = stable_read_checkpoint(storage->env->disk, path,
                                          &storage->checkpoint_arena, out, why);

    mem_free(path);
    return err;
}

static enum err storage_install_rename(struct storage *storage, struct why *why)
{
    struct disk *disk = storage->env->disk;
    char *from = storage_install_path(storage);
    char *to = mem_printf("%s/checkpoint", storage->folder);
    enum err err = disk_rename(disk, from, to, why);

    mem_free(from);
    mem_free(to);
    return err != ERR_NONE ? err : disk_sync_folder(disk, storage->folder, why);
}

static enum err storage_install_adopt(struct storage *storage,
                                      const struct stable_checkpoint *c,
                                      struct why *why)
{
    const struct stable_term *kept = &storage->kept;
    enum err err;

    storage->durable = 0; /* and so is the mark */
    err = storage_keep_term(storage, MAX(kept->term, c->term),
                            c->term > kept->term ? 0 : kept->vote, why);
    if (err == ERR_NONE) {
        err = log_restart_at(storage->log, (int64_t)c->index + 1, why);
    }
    if (err == ERR_NONE) {
        err = storage_install_rename(storage, why);
    }
    if (err != ERR_NONE) {
        return why_wrap(why, err, "cannot install the image of entry %llu",
                        (unsigned long long)c->index);
    }
    tail_fini(&storage->tail);
    tail_init(&storage->tail, c->index + 1);
    storage->checkpoint = *c;
    storage->durable = c->index;
    return ERR_NONE;
}

enum err storage_install_finish(struct storage *storage, struct why *why)
{
    struct stable_checkpoint c;
    enum err err = storage_install_load(storage, &c, why);

    return err != ERR_NONE ? err : storage_install_adopt(storage, &c, why);
}

enum err storage_install_recover(struct storage *storage, bool *is_emptied,
                                 struct why *why)
{
    struct stable_checkpoint c;
    enum err err = storage_install_load(storage, &c, why);

    if (err != ERR_NONE) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    *is_emptied = storage->options.machine_applied == c.command_index;
    return *is_emptied ? storage_install_adopt(storage, &c, why)
                       : storage_install_drop(storage, why);
}
