/* scrub_metadata.c - checks that the next start will find its metadata.
 *
 * 1. A job reads quorum/term, quorum/checkpoint and meta.db by name, as a start
 *    does. The broker may write them meanwhile, so they must only be as new as
 *    they were before.
 * 2. Slices verify the quorum's log. Its indexes and small files are rebuilt as
 *    those of a partition are, but damage is only reported.
 *
 * A start does not read old entries, so it may succeed despite the damage. An
 * empty file makes that run check again. */
#include "cluster/repair/scrub_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "cluster/controller/metadata_files.h"
#include "cluster/quorum/stable.h"

#define METADATA_NOTE_PATH "%s/metadata-damaged"

enum { METADATA_RECHECK_MS = 1000 };

static const char *const metadata_names[SCRUB_METADATA_FILES] = {"meta.db",
                                                                 "meta.db-wal"};

/* 0: there is no such file. */
static uint64_t metadata_inode(const struct scrub *scrub, size_t file)
{
    char *path =
        mem_printf("%s/%s", scrub->options.data_folder, metadata_names[file]);
    uint64_t inode = disk_real_inode(path);

    mem_free(path);
    return inode;
}

static void metadata_rechecked(struct scrub_slice *slice)
{
    struct scrub *scrub = slice->scrub;

    if (slice->verify.err && slice->verify.err != ERR_DAMAGED &&
        !scrub->is_closing) {
        env_timer_set(scrub->env, &scrub->metadata.recheck,
                      METADATA_RECHECK_MS);
    }
}

static void metadata_recheck(struct env_timer *timer)
{
    struct scrub *scrub = container_of(timer, struct scrub, metadata.recheck);

    scrub->metadata.slice = (struct scrub_slice){.done = metadata_rechecked};
    scrub_submit(scrub, &scrub->metadata.slice);
}

void scrub_metadata_open(struct scrub *scrub)
{
    char *note = mem_printf(METADATA_NOTE_PATH, scrub->options.data_folder);

    scrub->metadata.recheck.fire = metadata_recheck;
    scrub->metadata.is_noted = disk_exists(scrub->env->disk, note);
    if (scrub->metadata.is_noted) {
        env_timer_set(scrub->env, &scrub->metadata.recheck, 0);
    }
    mem_free(note);
    for (size_t i = 0; i < SCRUB_METADATA_FILES; i++) {
        scrub->metadata.inodes[i] = metadata_inode(scrub, i);
    }
}

/* ---- on a disk thread ---- */

static enum err metadata_check_term(const struct quorum_files *files,
                                    struct disk *disk, struct why *why)
{
    struct stable_slots slots = {0};
    struct stable_term term = {0};
    enum err err = stable_load_term(disk, files->folder, &slots, &term, why);

    if (!err &&
        (slots.number < files->term_number || term.starts != files->starts ||
         (slots.file != NULL && files->term_inode != 0 &&
          file_inode(slots.file) != files->term_inode))) {
        err = why_set(why, ERR_DAMAGED, "\"%s/term\" was replaced",
                      files->folder);
    }
    stable_close_term(&slots);
    return err;
}

static enum err metadata_check_checkpoint(const struct quorum_files *files,
                                          struct disk *disk, struct why *why)
{
    struct arena arena = {0};
    struct stable_checkpoint checkpoint = {0};
    enum err err =
        stable_load_checkpoint(disk, files->folder, &arena, &checkpoint, why);

    arena_reset(&arena);
    if (!err && checkpoint.index < files->checkpoint_index) {
        return why_set(why, ERR_DAMAGED, "\"%s/checkpoint\" is an older one",
                       files->folder);
    }
    return err == ERR_NOT_FOUND && files->checkpoint_index == 0 ? ERR_NONE
                                                                : err;
}

static enum err metadata_check_db(struct scrub *scrub, struct why *why)
{
    const char *folder = scrub->options.data_folder;
    char *path;
    enum err err;

    for (size_t i = 0; i < SCRUB_METADATA_FILES; i++) {
        uint64_t inode = metadata_inode(scrub, i);

        if (scrub->metadata.inodes[i] != 0 &&
            inode != scrub->metadata.inodes[i]) {
            return why_set(why, ERR_DAMAGED, "\"%s/%s\" %s", folder,
                           metadata_names[i],
                           inode == 0 ? "is missing" : "was replaced");
        }
    }
    path = mem_printf("%s/meta.db", folder);
    err = db_check_file(path, scrub->metadata.index_min, why);
    mem_free(path);
    return err;
}

/* Whether the error says nothing about the files. */
static bool metadata_err_passes(enum err err)
{
    return file_err_passes(err) || err == ERR_BUSY || err == ERR_CLOSED;
}

static void metadata_run(struct work *work)
{
    struct scrub *scrub = container_of(work, struct scrub, metadata.work);
    struct scrub_metadata *m = &scrub->metadata;
    struct why *why = &m->verify.why;
    enum err err = metadata_check_term(&m->files, scrub->env->disk, why);

    err =
        err ? err : metadata_check_checkpoint(&m->files, scrub->env->disk, why);
    m->is_of_tables = !err;
    m->verify.err = err ? err : metadata_check_db(scrub, why);
}

/* ---- on the control loop ---- */

static const char *metadata_remedy(struct scrub *scrub)
{
    struct scrub_metadata *m = &scrub->metadata;
    struct controller *controller = scrub->options.controller;
    struct str remedy = metadata_files_remedy(
        scrub->env, scrub->options.data_folder,
        controller_is_clustered(controller),
        m->is_of_tables ? METADATA_TABLES : METADATA_ALL, &m->arena);

    return arena_printf(&m->arena, "stop broker %d. %s",
                        controller_node_id(controller), remedy.ptr)
        .ptr;
}

/* Creates or removes the file. After a failure, the next check tries again. */
static void metadata_note(struct scrub *scrub, bool is_damaged)
{
    struct disk *disk = scrub->env->disk;
    char *path;
    enum err err;

    if (is_damaged == scrub->metadata.is_noted) {
        return;
    }
    path = mem_printf(METADATA_NOTE_PATH, scrub->options.data_folder);
    err = is_damaged ? disk_replace(disk, path, "", 0, NULL)
                     : disk_remove(disk, path, NULL);
    if (!err || err == ERR_NOT_FOUND) {
        scrub->metadata.is_noted = is_damaged;
    }
    mem_free(path);
}

static void metadata_end(struct scrub *scrub)
{
    struct scrub_metadata *m = &scrub->metadata;
    struct verify *result = &scrub->running->verify;
    enum err err = m->verify.err;

    if (err && !metadata_err_passes(err) && m->fault.text == NULL) {
        trace(TRACE_ERROR,
              "the metadata of this broker is damaged: %s; `tidemark cluster "
              "status` has the remedy",
              m->verify.why.text);
    }
    if (!metadata_err_passes(err)) {
        arena_reset(&m->arena);
        m->fault = (struct scrub_fault){0};
        metadata_note(scrub, err != ERR_NONE);
    }
    if (err && !metadata_err_passes(err)) {
        m->fault.text = arena_str(&m->arena, str_of(m->verify.why.text)).ptr;
        m->fault.remedy = metadata_remedy(scrub);
        err = ERR_DAMAGED;
    }
    if (err) {
        result->why = m->verify.why;
    }
    result->err = err;
    scrub_finish(scrub->running);
}

static void metadata_verified(struct verify *verify)
{
    struct scrub *scrub = container_of(verify, struct scrub, metadata.verify);
    struct verify *result = &scrub->running->verify;

    result->read_bytes += verify->read_bytes;
    if (verify->rebuilt > 0) {
        result->rebuilt += verify->rebuilt;
        (void)why_set(&result->why, ERR_NONE, "%s in quorum/log",
                      verify->why.text);
    }
    if (!verify->err && verify->damaged < verify->next) {
        verify->err =
            why_set(&verify->why, ERR_DAMAGED,
                    "entry %lld in \"%s/log\" cannot be read",
                    (long long)verify->damaged, scrub->metadata.files.folder);
    }
    if (!verify->err && scrub->is_closing) {
        verify->err = ERR_BUSY;
    }
    if (verify->err || verify->next >= verify->to) {
        metadata_end(scrub);
        return;
    }
    verify->checks_files = false;
    verify->from = verify->next;
    verify_slice(verify);
}

static void metadata_read(struct work *work)
{
    struct scrub *scrub = container_of(work, struct scrub, metadata.work);
    struct scrub_metadata *m = &scrub->metadata;

    if (m->verify.err) {
        metadata_end(scrub);
        return;
    }
    m->is_of_tables = false;
    m->verify = (struct verify){.log = m->files.log,
                                .checks_files = true,
                                .to = log_flushed_end(m->files.log),
                                .max_bytes = SCRUB_SLICE_BYTES,
                                .only_reports = true,
                                .done = metadata_verified};
    verify_slice(&m->verify);
}

void scrub_metadata_check(struct scrub *scrub)
{
    struct scrub_metadata *m = &scrub->metadata;

    m->files = controller_quorum_files(scrub->options.controller);
    m->index_min = MIN(m->files.command_index,
                       (uint64_t)log_local_start(m->files.log) - 1);
    m->work = (struct work){.run = metadata_run,
                            .done = metadata_read,
                            .key = (uint64_t)(uintptr_t)m};
    env_work(scrub->env, &m->work);
}

struct scrub_fault scrub_metadata_fault(const struct scrub *scrub)
{
    return scrub->metadata.fault;
}
