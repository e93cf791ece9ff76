/* replica_folder.c - notices that somebody has deleted a replica's folder.
 *
 * Writes to open files succeed even then, so only a look at the name tells. The
 * manager closes such a replica and opens it again, with all its offsets as
 * damage. A journal also leaves a marker in its partition's folder, by which a
 * start tells a deleted journal from one that was never opened. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"

enum { FOLDER_CHECK_MS = 2000 };

static void replica_write_marker(struct replica *replica)
{
    struct file *file;

    if (replica->marker != NULL && log_flushed_end(replica->log) > 0 &&
        !file_open(replica->env->disk, replica->marker, FILE_WRITE, &file,
                   NULL)) {
        file_close(file);
        mem_free(replica->marker);
        replica->marker = NULL;
    }
}

/* After a failure, the next advance of the log tries again. */
void replica_mark_records(struct replica *replica)
{
    struct disk *disk = replica->env->disk;
    char *path = replica->records_marker;
    struct file *file = NULL;
    enum err err = file_open(disk, path, FILE_WRITE, &file, NULL);

    if (err == ERR_NOT_FOUND) {
        char *folder = disk_parent(path);

        err = disk_make_folder(disk, folder, NULL);
        err = err ? err : file_open(disk, path, FILE_WRITE, &file, NULL);
        mem_free(folder);
    }
    if (!err) {
        file_close(file);
        mem_free(path);
        replica->records_marker = NULL;
    }
}

void replica_check_folder(struct replica *replica)
{
    replica->folder_check_at_ms = env_now_ms(replica->env) + FOLDER_CHECK_MS;
    if (replica->damage_changed != NULL && log_has_lost_folder(replica->log)) {
        atomic_store(&replica->has_lost_folder, true);
        replica->damage_changed(replica->damage_arg);
    }
}

void replica_check_folder_maybe(struct replica *replica)
{
    replica_write_marker(replica);
    if (env_now_ms(replica->env) >= replica->folder_check_at_ms) {
        replica_check_folder(replica);
    }
}

void replica_log_failed(void *arg, const struct why *why)
{
    struct replica *replica = arg;

    if (atomic_load(&replica->open)) {
        replica_check_folder(replica);
    }
    if (!replica_has_lost_folder(replica) && replica->failed != NULL) {
        replica->failed(replica->failed_arg, why);
    }
}

bool replica_has_lost_folder(const struct replica *replica)
{
    return atomic_load(&replica->has_lost_folder);
}
