/* backup.c - a run from its beginning to its commit.
 *
 * 1. Lock the backup, check that it is of this cluster, and remove the states
 *    that have expired.
 * 2. Hold compaction back.
 * 3. Fix the moment: copy meta.db, then ask where the partitions end. So the
 *    committed offsets are older than these ends.
 * 4. Check the files that earlier runs have copied.
 * 5. Copy the new batches (backup_copy.c) and schemas (backup_registry.c).
 * 6. Commit; or, after a failure, store the progress for the next run. */
#include "tools/backup/backup_private.h"

#include "tools/client/ask.h"
#include "tools/client/ask_files.h"
#include "metadata/model/seal_key.h"
#include "tools/backup/reread.h"
#include "tools/backup/tiered.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "tools/client/client_topic.h"
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <time.h>

/* The real path of the nearest folder that exists; the caller frees it. */
static char *backup_resolve(const char *path)
{
    char real[PATH_MAX];
    char *at = str_dup(str_of(path));

    while (realpath(at, real) == NULL) {
        char *parent = disk_parent(at);
        bool is_top = strcmp(parent, at) == 0;

        mem_free(at);
        at = parent;
        if (is_top) {
            return at;
        }
    }
    mem_free(at);
    return str_dup(str_of(real));
}

static bool backup_is_inside(const char *path, const char *folder)
{
    char real[PATH_MAX];
    char *inner = backup_resolve(path);
    size_t length = realpath(folder, real) == NULL ? 0 : strlen(real);
    bool is_inside = length > 0 && strncmp(inner, real, length) == 0 &&
                     (inner[length] == '/' || inner[length] == '\0');

    mem_free(inner);
    return is_inside;
}

/* log/ may be a link to another volume. */
static enum err backup_check_place(const struct backup_options *options,
                                   struct why *why)
{
    char log[NAMES_PATH_BYTES];

    names_join(log, options->data_folder, "log");
    if (backup_is_inside(options->folder, options->data_folder) ||
        backup_is_inside(options->folder, log)) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" is inside the broker's data folder \"%s\": "
                       "name a folder outside it, on another volume",
                       options->folder, options->data_folder);
    }
    return ERR_NONE;
}

static bool backup_shares_volume(const struct backup_options *options)
{
    uint64_t volume = disk_volume(disk_real(), options->folder);
    char log[NAMES_PATH_BYTES];

    names_join(log, options->data_folder, "log");
    return volume != 0 &&
           (volume == disk_volume(disk_real(), options->data_folder) ||
            volume == disk_volume(disk_real(), log));
}

static enum err backup_open(struct backup *b, struct why *why)
{
    const struct report *report = &b->options->report;
    const struct state *state = &b->origin.state;
    const struct backup_store *store = &b->store;
    struct timespec now;
    enum err err;

    clock_gettime(CLOCK_REALTIME, &now);
    b->run.began_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    err = backup_check_place(b->options, why);
    err = err ? err : origin_refresh(&b->origin, why);
    if (!err && (state->cluster_id[0] == '\0' || state->brokers == NULL)) {
        err = why_set(why, ERR_NOT_FOUND, "the cluster has not formed yet");
    }
    err = err ? err
              : store_open_writer(&b->store, b->options->folder,
                                  state->cluster_id, why);
    if (err) {
        return err;
    }
    b->shares_volume = backup_shares_volume(b->options);
    if (state->index < (uint64_t)store->finished.meta_index) {
        return why_set(why, ERR_EXISTS,
                       "the backup \"%s\" is newer than this broker's data, "
                       "and was not changed. If the broker was rolled back, "
                       "use `tidemark restore`, or name a new folder",
                       store->folder);
    }
    if (store->damage.text[0] != '\0') {
        report->note(report->arg, false, STORE_MANIFEST,
                     "the file is damaged or missing, so everything is copied "
                     "again");
    }
    (void)str_copy(str_of(state->cluster_id), b->run.cluster_id,
                   sizeof(b->run.cluster_id));
    b->run.run = store_next_run(store);
    return ERR_NONE;
}

static bool backup_is_compacted(const struct topic *topic)
{
    return (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
}

/* A run without a hold goes on, and notices if compaction overtakes it. */
static enum err backup_hold(struct backup *b, struct why *why)
{
    const struct report *report = &b->options->report;
    const struct state *state = &b->origin.state;
    struct why cause = {"the cluster's upgrade is not finished"};
    bool is_needed = false;
    struct topic *topic;

    b->is_upgrading = state->schema_version < STATE_SCHEMA_OF_HOLDS;
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        is_needed |= backup_is_compacted(topic);
    }
    if (!is_needed) {
        return ERR_NONE;
    }
    if (b->is_upgrading || hold_take(&b->hold, state->brokers, &cause)) {
        why_wrap(&cause, ERR_UNSUPPORTED,
                 "%s, because the run cannot hold compaction back",
                 b->is_upgrading
                     ? "they may lose keys in the backup"
                     : "the backup fails if they are compacted meanwhile");
        report->note(report->arg, false, "compacted topics", cause.text);
    }
    return ask_sync(b->options->data_folder, why);
}

/* Copies meta.db into the backup, and loads the copy. */
static enum err backup_copy_meta(struct backup *b, struct state *state,
                                 struct why *why)
{
    char to[NAMES_PATH_BYTES];
    enum err err;

    b->run.meta_place = MANIFEST_STAGED;
    names_join(to, b->store.folder, "new/" STORE_META "-journal");
    (void)!disk_remove(disk_real(), to, NULL); /* of a killed run */
    store_meta_path(&b->store, b->run.meta_place, to);
    (void)!disk_remove(disk_real(), to, NULL);
    err = ask_copy_meta(b->options->data_folder, to, why);
    err = err ? err : reread_sum(to, &b->run.meta_bytes, &b->run.meta_crc, why);
    err = err ? err : db_read_state(to, state, why);
    if (err) {
        (void)why_wrap(why, err, "could not copy the metadata");
    }
    return err;
}

/* The records matter more than the logins, so a lost key fails no backup. */
static enum err backup_copy_key(const struct backup *b, int64_t id,
                                struct why *why)
{
    const struct report *report = &b->options->report;
    struct seal_key key;
    struct why cause;

    if (id == 0 || seal_key_read(disk_real(), b->store.folder, id, &key,
                                 NULL) == ERR_NONE) {
        return ERR_NONE;
    }
    if (ask_read_seal_key(b->options->data_folder, id, &key, &cause) !=
        ERR_NONE) {
        why_wrap(&cause, ERR_NOT_FOUND,
                 "no password will work after a restore");
        report->note(report->arg, false, SEAL_KEY_FILE, cause.text);
        return ERR_NONE;
    }
    return seal_key_write(disk_real(), b->store.folder, &key, why);
}

/* Adds a partition to the run, with the files that earlier runs have of it. */
static enum err backup_add(struct backup *b, const struct topic *topic,
                           int32_t index, struct why *why)
{
    struct backup_job *job = &b->jobs[b->run.count];
    char *name = mem_printf("%s-%d", topic->name.ptr, index);
    const struct manifest_partition *old =
        manifest_find(&b->store.progress, str_of(name));
    enum err err = ERR_NONE;

    if (old == NULL) {
        old = manifest_find(&b->store.finished, str_of(name));
    }
    job->origin = (struct origin_partition){
        .topic_id = topic->id,
        .index = index,
        .known_epoch = topic->partitions[index].leader_epoch};
    job->is_compacted = backup_is_compacted(topic);
    job->stored_end = backup_stored_end(topic, index);
    if (old != NULL && uuid_eq(old->topic_id, topic->id)) {
        job->files = manifest_add_copy(&b->run, old);
    } else {
        job->files = manifest_add(&b->run, str_of(name));
        job->files->topic_id = topic->id;
        err = store_restart(&b->store, job->files, false, why);
    }
    mem_free(name);
    return err;
}

static int backup_compare_topics(const void *a, const void *b)
{
    return str_cmp((*(const struct topic *const *)a)->name,
                   (*(const struct topic *const *)b)->name);
}

static enum err backup_list(struct backup *b, struct why *why)
{
    struct topic **topics;
    struct state *state = &b->state;
    size_t count = 0;
    enum err err = backup_copy_meta(b, state, why);

    if (err) {
        return err;
    }
    b->has_state = true;
    err = backup_copy_key(b, state->auth->seal_id, why);
    b->run.meta_index = (int64_t)state->index;
    b->registry_revision = registry_revision(state->registry);
    b->jobs = mem_zalloc((size_t)topics_partitions_count(&state->topics) *
                         sizeof(*b->jobs));
    topics = (struct topic **)mem_alloc((topics_count(&state->topics) + 1) *
                                        sizeof(void *));
    for (size_t at = 0; topics_next(&state->topics, &at, &topics[count]);) {
        count++;
    }
    qsort((void *)topics, count, sizeof(void *), backup_compare_topics);
    for (size_t t = 0; t < count; t++) {
        for (int32_t i = 0; !err && i < topics[t]->partitions_count; i++) {
            err = backup_add(b, topics[t], i, why);
        }
    }
    mem_free((void *)topics);
    return err;
}

/* Staged files may have changed after the last checkpoint of an interrupted
 * run, so they are read even with --quick. */
static enum err backup_check(struct backup *b)
{
    struct reread reread = {.store = &b->store,
                            .report = &b->options->report,
                            .hold = &b->hold,
                            .total_bytes = manifest_bytes(&b->run)};

    for (size_t i = 0; i < b->run.count; i++) {
        struct backup_job *job = &b->jobs[i];
        enum err err;

        reread.is_quick =
            b->options->is_quick && job->files->place == MANIFEST_IN_PLACE;
        err = reread_partition(&reread, job->files);
        if (err == ERR_CANCELLED) {
            return err;
        }
        if (err) {
            job->is_damaged = true;
            reread.report->note(reread.report->arg, false, job->files->name,
                                "the partition is copied again");
        }
    }
    return ERR_NONE;
}

/* A failed partition keeps the earlier backup's files, unless the run has only
 * added to them. */
static const struct manifest_partition *
backup_choose_files(const struct backup *b, const struct backup_job *job)
{
    const struct manifest_partition *old =
        manifest_find(&b->store.finished, str_of(job->files->name));

    return job->state == BACKUP_PENDING && old != NULL &&
                   job->files->place != MANIFEST_IN_PLACE &&
                   uuid_eq(old->topic_id, job->files->topic_id)
               ? old
               : job->files;
}

static enum err backup_commit(struct backup *b, struct str lacks,
                              struct report_summary *summary, struct why *why)
{
    struct manifest final = b->run;
    enum err err;

    final.partitions = NULL;
    final.count = 0;
    final.by_name = (struct map){0};
    for (size_t i = 0; i < b->run.count; i++) {
        const struct backup_job *job = &b->jobs[i];

        if (job->state != BACKUP_DELETED) {
            manifest_add_copy(&final, backup_choose_files(b, job))
                ->is_incomplete =
                job->state == BACKUP_PENDING || backup_has_lost_tail(job);
        }
    }
    err = store_save_lacks(&b->store, &final, lacks, why);
    err = err ? err : store_commit(&b->store, &final, why);
    if (!err) {
        store_summarize(&final, summary);
        summary->copied_bytes = b->copied_bytes;
        tiered_note_backup(&b->state, &b->options->report);
    }
    manifest_fini(&final);
    return err;
}

static enum err backup_report_failed(struct backup *b, struct why *why)
{
    const struct report *report = &b->options->report;
    size_t count = 0;

    for (size_t i = 0; i < b->run.count; i++) {
        const struct backup_job *job = &b->jobs[i];

        if (job->state == BACKUP_PENDING) {
            count++;
            report->note(report->arg, true, job->files->name,
                         job->origin.problem == NULL ? "its leader is unknown"
                                                     : job->origin.problem);
        }
    }
    if (count == 0) {
        return why_set(why, ERR_TIMEOUT,
                       "could not ask for the newest schemas: see `tidemark "
                       "cluster status`");
    }
    return why_set(why, ERR_TIMEOUT, "could not copy %zu partition%s%s", count,
                   count == 1 ? "" : "s",
                   b->options->is_partial
                       ? "; the backup lacks their newest records"
                       : " (--partial finishes the backup without them)");
}

/* Keeps the progress of a run that has failed with err. */
static enum err backup_suspend(struct backup *b, enum err err, struct why *why)
{
    struct why cause;

    if (err == ERR_TIMEOUT) {
        (void)backup_report_failed(b, why);
    } else if (err == ERR_CANCELLED) {
        (void)why_set(why, err, "interrupted");
    }
    /* After a failed sync, a second one may succeed without the bytes. */
    if (err != ERR_DISK && err != ERR_FULL) {
        (void)!store_checkpoint(&b->store, &b->run, NULL);
    }
    cause = *why;
    return why_set(why, err, "%s; %s", cause.text,
                   b->store.finished.run > 0
                       ? "the earlier backup is unchanged, and the next run "
                         "continues this one"
                       : "the backup is not finished, and the next run "
                         "continues it");
}

/* has_failed: some partitions are still pending. */
static enum err backup_finish(struct backup *b, bool has_failed,
                              struct report_summary *summary, struct why *why)
{
    struct memtext lacks;
    struct why cause;
    enum err missed =
        backup_report_lacks(b, memtext_open(&lacks), &summary->lacking, &cause);
    enum err err = ERR_NONE;

    if (!missed || b->options->is_partial) {
        err = backup_update_registry(b, why);
        err = err ? err : backup_commit(b, memtext_get(&lacks), summary, why);
    }
    memtext_free(&lacks);
    if (!err && has_failed) {
        return backup_report_failed(b, why);
    }
    if (!err && missed) {
        *why = cause;
        return b->options->is_partial ? missed : backup_suspend(b, missed, why);
    }
    return err;
}

enum err backup_run(const struct backup_options *options,
                    struct report_summary *summary, struct why *why)
{
    struct backup b = {.options = options,
                       .origin.data_folder = options->data_folder,
                       .hold = {.place = options->data_folder,
                                .timeout_ms = options->timeout_ms},
                       .store.lock_fd = -1};
    enum err err = backup_open(&b, why);

    if (!err && b.store.finished.run > 0) {
        err = tiered_check_store(&b.origin.state, options->data_folder, why);
    }
    err = err ? err : earlier_expire(&b.store.earlier, b.run.began_ms, why);
    err = err ? err : backup_hold(&b, why);
    err = err ? err : backup_list(&b, why);
    if (!err) {
        err = backup_look(&b, why);
        err = err ? err : backup_check(&b);
        err = err ? err : backup_copy(&b, why);
        err = !err || (err == ERR_TIMEOUT && options->is_partial)
                  ? backup_finish(&b, err != ERR_NONE, summary, why)
                  : backup_suspend(&b, err, why);
    }
    hold_release(&b.hold);
    if (b.has_state) {
        state_fini(&b.state);
    }
    for (size_t i = 0; i < b.run.count; i++) {
        mem_free(b.jobs[i].origin.problem);
    }
    mem_free(b.jobs);
    manifest_fini(&b.run);
    store_release(&b.store);
    origin_close(&b.origin);
    return err;
}
