/* metadata_files.c - see metadata_files.h. */
#include "cluster/controller/metadata_files.h"

#include "base/trace.h"
#include "storage/files/names.h"

#include <limits.h>
#include <stdlib.h>

/* While this folder exists, the files are on their way into it. */
static const char METADATA_DISCARDED[] = "old-metadata.tmp";

/* quorum/ comes last: METADATA_TABLES leaves it out. */
static const char *const METADATA_NAMES[] = {"meta.db-shm", "meta.db-wal",
                                             "meta.db", "quorum"};
enum { METADATA_DB_AT = 2 };

static const char *metadata_path(struct arena *arena, const char *folder,
                                 const char *name)
{
    return arena_printf(arena, "%s/%s", folder, name).ptr;
}

static const char *metadata_aside(struct env *env, const char *folder,
                                  struct arena *arena)
{
    return arena_printf(arena, "%s/old-metadata-%lld", folder,
                        (long long)env_wall_ms(env))
        .ptr;
}

/* The path as one word of a shell. */
static const char *metadata_quote(struct arena *arena, const char *path)
{
    char *word = arena_alloc(arena, 4 * strlen(path) + 3);
    char *at = word;

    *at++ = '\'';
    for (; *path != '\0'; path++) {
        if (*path == '\'') {
            at = stpcpy(at, "'\\'");
        }
        *at++ = *path;
    }
    (void)stpcpy(at, "'");
    return word;
}

/* The commands that set the first `count` names aside. A pattern stands for
 * the WAL's files, because a broker that still runs removes them at its stop.
 */
static const char *metadata_commands(struct env *env, const char *folder,
                                     size_t count, struct arena *arena)
{
    const char *aside =
        metadata_quote(arena, metadata_aside(env, folder, arena));
    struct str text = arena_printf(arena, "    mkdir %s\n    mv", aside);
    size_t first =
        disk_exists(env->disk, metadata_path(arena, folder, "meta.db"))
            ? METADATA_DB_AT
            : 0;

    for (size_t i = first; i < count; i++) {
        const char *path = metadata_path(arena, folder, METADATA_NAMES[i]);

        if (disk_exists(env->disk, path)) {
            text = arena_printf(arena, "%s %s%s", text.ptr,
                                metadata_quote(arena, path),
                                i == METADATA_DB_AT ? "*" : "");
        }
    }
    return arena_printf(arena, "%s %s", text.ptr, aside).ptr;
}

/* A log whose start was raised may still have its first segment. */
static bool metadata_log_is_whole(struct env *env, const char *folder,
                                  struct arena *arena)
{
    const char *log = metadata_path(arena, folder, "quorum/log");
    char first[NAMES_PATH_BYTES];

    names_path(first, log, 1, NAMES_LOG);
    return disk_exists(env->disk, first) &&
           !disk_exists(env->disk, metadata_path(arena, log, NAMES_START));
}

struct str metadata_files_remedy(struct env *env, const char *data_folder,
                                 bool has_peers, enum metadata_damage damage,
                                 struct arena *arena)
{
    char *real = arena_alloc(arena, PATH_MAX);
    const char *folder = realpath(data_folder, real) ? real : data_folder;
    size_t count = ARRAY_COUNT(METADATA_NAMES);

    if (damage == METADATA_TABLES &&
        metadata_log_is_whole(env, folder, arena)) {
        return arena_printf(
            arena,
            "Keep log/: it has the records. Set meta.db aside with these "
            "commands, and start the broker again. It rebuilds meta.db from "
            "the quorum's log.\n%s",
            metadata_commands(env, folder, count - 1, arena));
    }
    if (has_peers) {
        return arena_printf(
            arena,
            "%sKeep log/: it has the records. Set the metadata aside with "
            "these commands, and start the broker again. It gets the metadata "
            "from the other brokers.\n%s\nThat needs a majority of brokers "
            "with their metadata. If there is none, see `tidemark help cluster "
            "recover` instead.",
            damage == METADATA_UNREADABLE
                ? "Start the broker again. If the error stays, do this:\n"
                : "",
            metadata_commands(env, folder, count, arena));
    }
    if (damage == METADATA_UNREADABLE) {
        return STR_LIT("If the error stays, replace that file by a copy from "
                       "`ddrescue`, and start the broker again.");
    }
    return arena_printf(
        arena,
        "Keep log/: it has the records. This command says what may be lost, "
        "and rebuilds the metadata from the remaining files:\n"
        "    tidemark cluster recover --data %s\n"
        "Or make a new data folder from a backup, with `tidemark restore`.",
        metadata_quote(arena, folder));
}

/* Only the folder of a partition ends with a dash and digits. */
static void metadata_note_partition(void *arg, const char *name, bool is_folder)
{
    const char *dash = strrchr(name, '-');
    int64_t index;

    if (is_folder && dash != NULL && str_to_i64(str_of(dash + 1), &index)) {
        *(bool *)arg = true;
    }
}

bool metadata_files_see_partitions(struct env *env, const char *data_folder)
{
    struct arena arena = {0};
    bool is_found = false;
    enum err err =
        disk_list(env->disk, metadata_path(&arena, data_folder, "log"),
                  metadata_note_partition, &is_found, NULL);

    arena_reset(&arena);
    return err == ERR_NONE && is_found;
}

bool metadata_files_are_lost(struct env *env, const char *data_folder)
{
    struct arena arena = {0};
    bool has_any =
        disk_exists(env->disk, metadata_path(&arena, data_folder, "meta.db")) ||
        disk_exists(env->disk,
                    metadata_path(&arena, data_folder, "quorum/term"));

    arena_reset(&arena);
    return !has_any && metadata_files_see_partitions(env, data_folder);
}

enum err metadata_files_discard(struct env *env, const char *data_folder,
                                struct why *why)
{
    struct arena arena = {0};
    enum err err = disk_make_folder(
        env->disk, metadata_path(&arena, data_folder, METADATA_DISCARDED), why);

    arena_reset(&arena);
    return err != ERR_NONE ? err
                           : disk_sync_folder(env->disk, data_folder, why);
}

static enum err metadata_move(struct env *env, const char *folder,
                              const char *into, struct arena *arena,
                              struct why *why)
{
    const char *aside = metadata_aside(env, folder, arena);
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < ARRAY_COUNT(METADATA_NAMES); i++) {
        const char *from = metadata_path(arena, folder, METADATA_NAMES[i]);

        if (disk_exists(env->disk, from)) {
            err =
                disk_rename(env->disk, from,
                            metadata_path(arena, into, METADATA_NAMES[i]), why);
        }
    }
    err = err ? err : disk_sync_folder(env->disk, into, why);
    err = err ? err : disk_sync_folder(env->disk, folder, why);
    err = err ? err : disk_rename(env->disk, into, aside, why);
    err = err ? err : disk_sync_folder(env->disk, folder, why);
    if (!err) {
        trace(TRACE_INFO, "the outdated metadata is kept in \"%s\"", aside);
    }
    return err;
}

enum err metadata_files_prepare(struct env *env, const char *data_folder,
                                struct why *why)
{
    struct arena arena = {0};
    const char *into = metadata_path(&arena, data_folder, METADATA_DISCARDED);
    enum err err = disk_exists(env->disk, into)
                       ? metadata_move(env, data_folder, into, &arena, why)
                       : ERR_NONE;

    arena_reset(&arena);
    return err;
}
