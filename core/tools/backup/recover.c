/* recover.c - plans a recovery: loads the newest metadata that the folder has,
 * and changes it in memory. recover_commit.c writes the result. */
#include "tools/backup/recover_private.h"

#include "tools/backup/restore.h"
#include "tools/backup/tree.h"
#include "base/escape.h"
#include "base/must.h"
#include "base/units.h"
#include "metadata/db/db.h"
#include "cluster/quorum/offline.h"
#include "cluster/quorum/quorum.h"

#include <sys/random.h>
#include <time.h>
#include <unistd.h>

static bool recover_has(struct recovery *r, const char *name)
{
    return disk_exists(disk_real(), recover_path(r, name));
}

/* The same lock that a broker takes. */
static enum err recover_lock(struct recovery *r, struct why *why)
{
    enum err err = tree_lock(recover_path(r, ".lock"), true, &r->lock_fd, why);

    if (err == ERR_IN_USE) {
        return why_set(why, err,
                       "a broker is running in the data folder \"%s\": stop it "
                       "first",
                       r->options.folder);
    }
    return err;
}

static void recover_init_state(struct recovery *r)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    state_init(&r->state, &defaults);
}

static void recover_clear_state(struct recovery *r)
{
    state_fini(&r->state);
    recover_init_state(r);
}

/* A missing or damaged meta.db leaves the state empty. */
static enum err recover_load_db(struct recovery *r, struct why *why)
{
    const char *path = recover_path(r, "meta.db");
    struct db *db = NULL;
    enum err err = recover_has(r, "meta.db")
                       ? db_open_reader(path, &db, why)
                       : why_set(why, ERR_DAMAGED, "\"%s\" is missing", path);

    if (!err) {
        err = db_check(db, why);
        err = err ? err : db_load(db, &r->state, why);
        db_abandon(db);
    }
    if (!err && r->state.index == 0) {
        err = why_set(why, ERR_DAMAGED, "\"%s\" is empty", path);
    }
    if ((err != ERR_DAMAGED && err != ERR_INVALID) || r->options.is_restore) {
        return err;
    }
    r->db_fault = *why;
    r->source = RECOVER_FROM_ENTRIES;
    recover_clear_state(r);
    return ERR_NONE;
}

static enum err recover_replay(void *arg, uint64_t index, int32_t term,
                               struct str command, struct why *why)
{
    struct recovery *r = arg;
    struct state_entry entry = {index, term, command};
    struct state_result result = {0};
    enum err err = state_apply(&r->state, &entry, &r->rows, &result, why);

    if (!str_is_null(result.seal_key)) {
        r->key = seal_key_of(result.seal_key);
    }
    state_result_fini(&result);
    r->replayed += err == ERR_NONE;
    return err;
}

static void recover_list_peers(struct recovery *r)
{
    const struct brokers *brokers = r->state.brokers;
    int32_t count = brokers == NULL ? 0 : brokers->count;

    r->peers = arena_array(&r->arena, (size_t)count, sizeof(*r->peers));
    for (int32_t i = 0; i < count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->id != r->node_id && broker->listeners_count > 0) {
            r->peers[r->peers_count++] = (struct recover_peer){
                .node_id = broker->id,
                .host = arena_str(&r->arena, broker->listeners->host),
                .port = (uint16_t)broker->listeners->port};
        }
    }
}

/* The quorum's folder names its owner. Without it, meta.db names the owner only
 * if the cluster had a single broker. */
static enum err recover_choose_node(struct recovery *r, struct why *why)
{
    const struct brokers *brokers = r->state.brokers;
    int32_t count = brokers == NULL ? 0 : brokers->count;
    int32_t given = r->options.node_id;
    int32_t found =
        quorum_node_id(offline_read_id(disk_real(), recover_path(r, "quorum")));

    if (found < 0 && count == 1 && !r->options.is_restore) {
        found = brokers->items[0].id;
    }
    if (given >= 0 && found >= 0 && given != found) {
        return why_set(why, ERR_INVALID,
                       "the data folder \"%s\" belongs to broker %d, not to "
                       "broker %d",
                       r->options.folder, found, given);
    }
    r->node_id = MAX(given, found);
    if (r->node_id < 0 && count > 1) {
        return why_set(why, ERR_INVALID,
                       "the data folder \"%s\" no longer says which broker it "
                       "belongs to: pass its node.id with --node-id",
                       r->options.folder);
    }
    r->node_id = r->node_id < 0 ? r->options.default_id : r->node_id;
    return ERR_NONE;
}

/* Entries that end early could bring back an old, short retention. So they
 * replace a lost meta.db only if all of them can be read. */
static enum err recover_load_entries(struct recovery *r, struct why *why)
{
    struct offline_reader reader = {.after = r->state.index,
                                    .term = r->state.term,
                                    .apply = recover_replay,
                                    .arg = r};
    enum err err =
        offline_read(disk_real(), recover_path(r, "quorum"), &reader, why);

    if (err == ERR_UNSUPPORTED) {
        return why_wrap(why, err, "a newer version wrote the data folder");
    }
    if (err) {
        r->quorum_fault = *why;
    }
    r->last_index = reader.last;
    if (r->source == RECOVER_FROM_ENTRIES && (err || r->replayed == 0)) {
        r->source = RECOVER_FROM_FOLDERS;
        r->replayed = 0;
        rows_clear(&r->rows, 0);
    }
    err = recover_choose_node(r, why);
    recover_list_peers(r);
    if (r->source == RECOVER_FROM_FOLDERS) {
        recover_clear_state(r);
    }
    return err;
}

static struct recover_input recover_draw(const struct recovery *r)
{
    struct recover_input input = {.node_id = r->node_id,
                                  .is_restore = r->options.is_restore,
                                  .ages = r->options.ages,
                                  .adopts = !r->options.is_restore &&
                                            (r->quorum_fault.text[0] != '\0' ||
                                             r->db_fault.text[0] != '\0')};
    struct {
        uint8_t uuid[16];
        uint32_t disk;
    } random;
    struct timespec now;

    do {
        must(getentropy(&random, sizeof(random)) == 0);
        input.random = uuid_v4(random.uuid);
    } while (!uuid_is_usable(input.random));
    input.disk_id = 1 + random.disk % INT32_MAX;
    clock_gettime(CLOCK_REALTIME, &now);
    input.now_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    return input;
}

static enum err recover_nothing_there(const struct recovery *r, struct why *why)
{
    return why_set(why, ERR_NOT_FOUND,
                   "\"%s\" has no metadata and no partitions: name the data "
                   "folder of a broker that still has its data",
                   r->options.folder);
}

static enum err recover_rewrite(struct recovery *r, struct why *why)
{
    struct recover_input input = recover_draw(r);
    enum err err = recover_list_copies(r, &input, why);

    if (!err && r->source == RECOVER_FROM_FOLDERS && input.copies_count == 0) {
        return recover_nothing_there(r, why);
    }
    r->voter_id = (uint64_t)input.disk_id << 32 | quorum_id(r->node_id);
    return err ? err
               : recover_core_apply(&r->state, &input, &r->rows, &r->arena,
                                    &r->report, why);
}

enum err recover_prepare(const struct recover_options *options,
                         struct recovery *out, struct why *why)
{
    struct recovery *r = out;
    enum err err;

    *r = (struct recovery){.options = *options, .node_id = -1, .lock_fd = -1};
    recover_init_state(r);
    if (!recover_has(r, "log") && !recover_has(r, "meta.db") &&
        !recover_has(r, RECOVER_UNFINISHED)) {
        return recover_nothing_there(r, why);
    }
    if (recover_has(r, RESTORE_BACKUP_LOCK)) {
        return why_set(why, ERR_INVALID,
                       "\"%s\" is a backup: use `tidemark restore`",
                       options->folder);
    }
    err = options->is_restore ? ERR_NONE : recover_lock(r, why);
    if (!err && recover_has(r, RECOVER_UNFINISHED)) {
        r->source = RECOVER_FROM_EARLIER;
        return ERR_NONE;
    }
    err = err ? err : recover_load_db(r, why);
    err = err ? err : recover_load_entries(r, why);
    return err ? err : recover_rewrite(r, why);
}

void recover_free(struct recovery *r)
{
    if (r->lock_fd >= 0) {
        close(r->lock_fd);
    }
    state_fini(&r->state);
    rows_fini(&r->rows);
    arena_reset(&r->arena);
}

static void recover_note_readers(struct recovery *r, const struct report *to)
{
    struct arena *arena = &r->arena;

    for (size_t i = 0; i < r->report.lowered.count; i++) {
        const struct cut_position *it = &r->report.lowered.items[i];

        to->note(to->arg, false, escape_text(arena, it->place.group_id).ptr,
                 arena_printf(
                     arena,
                     "it has passed %lld records of %s-%d that were not "
                     "restored, and goes back to offset %lld",
                     (long long)(it->from - it->to), it->place.topic_name.ptr,
                     it->place.partition, (long long)it->to)
                     .ptr);
    }
    for (size_t i = 0; i < r->report.backlogs_count; i++) {
        const struct recover_backlog *it = &r->report.backlogs[i];

        to->note(to->arg, false, escape_text(arena, it->group_id).ptr,
                 arena_printf(arena,
                              "it continues at its offsets in the backup, and "
                              "may read up to %lld records again",
                              (long long)it->records)
                     .ptr);
    }
}

static void recover_note_raised(struct recovery *r, const struct report *to)
{
    struct arena *arena = &r->arena;

    for (size_t i = 0; i < r->report.raised_count; i++) {
        const struct recover_raise *it = &r->report.raised[i];
        struct str text =
            it->to_ms < 0
                ? STR_LIT(
                      "retention.ms is now -1, so that the restored records "
                      "stay; the backup does not have the old default")
                : arena_printf(arena,
                               "retention.ms is raised from %s to %s, so that "
                               "the restored records stay",
                               units_duration_readable(arena, it->from_ms),
                               units_duration_readable(arena, it->to_ms));

        to->note(to->arg, false, it->topic.ptr, text.ptr);
    }
}

enum err recover_restored(const char *folder, int32_t node_id,
                          struct recover_ages ages, const struct report *report,
                          struct why *why)
{
    struct recover_options options = {
        .folder = folder, .node_id = node_id, .is_restore = true, .ages = ages};
    struct recovery recovery;
    enum err err = recover_prepare(&options, &recovery, why);

    err = err ? err : recover_commit(&recovery, why);
    if (!err) {
        recover_note_raised(&recovery, report);
        recover_note_readers(&recovery, report);
    }
    recover_free(&recovery);
    return err;
}
