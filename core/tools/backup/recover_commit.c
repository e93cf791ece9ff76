/* recover_commit.c - replaces the metadata of a data folder.
 *
 * 1. The new meta.db and quorum/ are written to recover.tmp/new/.
 * 2. recover.tmp is renamed to recover.unfinished. This step decides: from here
 *    on no broker starts in the folder, and the next recovery continues at 3.
 * 3. Each old file moves into recover.unfinished, then its successor moves out.
 * 4. recover.unfinished is renamed to before-recover.N. */
#include "tools/backup/recover_private.h"

#include "tools/backup/tree.h"
#include "base/mem.h"
#include "metadata/db/db.h"
#include "cluster/quorum/offline.h"
#include "storage/offline/redo.h"

#define RECOVER_DRAFT "recover.tmp"

enum { RECOVER_BLOCK_BYTES = 1 << 20 };

static const char *commit_join(struct recovery *r, const char *folder,
                               const char *name)
{
    return arena_printf(&r->arena, "%s/%s", folder, name).ptr;
}

static enum err commit_copy_bytes(struct file *from, struct file *to,
                                  struct why *why)
{
    struct iovec part = {.iov_base = mem_alloc(RECOVER_BLOCK_BYTES)};
    uint64_t at = 0;
    enum err err;

    do {
        err = file_read(from, at, part.iov_base, RECOVER_BLOCK_BYTES,
                        &part.iov_len, why);
        if (!err && part.iov_len > 0) {
            err = file_write(to, at, &part, 1, why);
        }
        at += part.iov_len;
    } while (!err && part.iov_len > 0);
    mem_free(part.iov_base);
    return err ? err : file_sync(to, why);
}

/* The copy is empty if the old file is missing or unusable. */
static enum err commit_copy(struct recovery *r, const char *name,
                            const char *folder, struct why *why)
{
    struct disk *disk = disk_real();
    const char *source = recover_path(r, name);
    struct file *from = NULL;
    struct file *to = NULL;
    enum err err =
        file_open(disk, commit_join(r, folder, name), FILE_CREATE, &to, why);

    if (!err && r->source == RECOVER_FROM_DB && disk_exists(disk, source)) {
        err = file_open(disk, source, FILE_READ, &from, why);
        err = err ? err : commit_copy_bytes(from, to, why);
    }
    file_close(from);
    file_close(to);
    return err;
}

static enum err commit_write_draft(struct recovery *r, struct why *why)
{
    struct disk *disk = disk_real();
    const char *draft = recover_path(r, RECOVER_DRAFT);
    const char *fresh = commit_join(r, draft, "new");
    enum err err = tree_remove(draft, why);

    err = err ? err : disk_make_folder(disk, fresh, why);
    err = err ? err : commit_copy(r, "meta.db", fresh, why);
    err = err ? err : commit_copy(r, "meta.db-wal", fresh, why);
    if (!err) {
        err = db_write_file(commit_join(r, fresh, "meta.db"), &r->rows,
                            &r->state, why);
    }
    if (!err) {
        err = offline_create(disk, commit_join(r, fresh, "quorum"), r->voter_id,
                             r->state.index, r->state.term, why);
    }
    err = err ? err : disk_sync_folder(disk, fresh, why);
    err = err ? err : disk_sync_folder(disk, draft, why);
    if (err) {
        enum err ignored = tree_remove(draft, NULL);

        (void)ignored; /* the next run removes it */
        return why_wrap(why, err, "nothing was changed");
    }
    return ERR_NONE;
}

/* Durable on return. Does nothing if `from` does not exist. */
static enum err commit_move(const char *from, const char *to, struct why *why)
{
    struct disk *disk = disk_real();
    enum err err;

    if (!disk_exists(disk, from)) {
        return ERR_NONE;
    }
    err = disk_rename(disk, from, to, why);
    err = err ? err : disk_sync_parent(disk, to, why);
    return err ? err : disk_sync_parent(disk, from, why);
}

/* names: the file that is replaced, then those that go with it, then NULL. */
static enum err commit_replace(struct recovery *r, const char *const *names,
                               struct why *why)
{
    const char *kept = recover_path(r, RECOVER_UNFINISHED);
    const char *fresh = commit_join(r, commit_join(r, kept, "new"), names[0]);
    enum err err = ERR_NONE;

    if (!disk_exists(disk_real(), fresh)) {
        return ERR_NONE;
    }
    for (const char *const *at = names; !err && *at != NULL; at++) {
        err = commit_move(recover_path(r, *at), commit_join(r, kept, *at), why);
    }
    return err ? err : commit_move(fresh, recover_path(r, names[0]), why);
}

static enum err commit_swap(struct recovery *r, struct why *why)
{
    static const char *const db[] = {"meta.db", "meta.db-wal", "meta.db-shm",
                                     NULL};
    /* The last one would make a start set the new metadata aside. */
    static const char *const quorum[] = {"quorum", ".clean", "old-metadata.tmp",
                                         NULL};
    const char *unfinished = recover_path(r, RECOVER_UNFINISHED);
    enum err err = commit_replace(r, db, why);
    int number = 0;

    err = err ? err : commit_replace(r, quorum, why);
    if (err) {
        return err;
    }
    if (r->options.is_restore) {
        err = tree_remove(unfinished, why);
        return err ? err : disk_sync_parent(disk_real(), unfinished, why);
    }
    do {
        r->kept = recover_path(
            r, arena_printf(&r->arena, "before-recover.%d", ++number).ptr);
    } while (disk_exists(disk_real(), r->kept));
    err = tree_remove(commit_join(r, unfinished, "new"), why);
    return err ? err : commit_move(unfinished, r->kept, why);
}

enum err recover_commit(struct recovery *r, struct why *why)
{
    enum err err = ERR_NONE;

    if (r->source != RECOVER_FROM_EARLIER) {
        struct gaps gaps;
        int64_t appends;

        /* recover_list_copies() has judged the gaps. */
        err = redo_logs(disk_real(), recover_path(r, "log"),
                        (struct redo_options){.skips_gaps = true}, &appends,
                        &gaps, why);
        gaps_fini(&gaps);
        if (!err && r->key.id != 0 && r->key.id == r->state.auth->seal_id) {
            err = seal_key_write(disk_real(), r->options.folder, &r->key, why);
        }
        err = err ? err : commit_write_draft(r, why);
        err = err ? err
                  : commit_move(recover_path(r, RECOVER_DRAFT),
                                recover_path(r, RECOVER_UNFINISHED), why);
    }
    return err ? err : commit_swap(r, why);
}
