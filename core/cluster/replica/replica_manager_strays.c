/* replica_manager_strays.c - folders that the state does not assign to this
 * node.
 *
 * A folder is removed only if its topic id proves that the partition was
 * deleted or moved away while this node was down. Other folders may be from
 * another cluster, or meta.db was restored from a backup: they are renamed, so
 * that somebody can look at them. Runs once, before any log is opened. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/offline/extent.h"
#include "storage/files/names.h"
#include "storage/files/small_files.h"

/* What is left of a stray's name: a folder's name has 255 bytes. */
enum { STRAY_NAME_BYTES = 210 };

/* The folder's topic id, as its partition.metadata says; false: none. */
static bool strays_read_id(const struct replica_manager *manager,
                           const char *folder, struct uuid *id)
{
    char *path =
        mem_printf("%s/%s/%s", manager->log_folder, folder, NAMES_METADATA);
    char *text = NULL;
    size_t bytes;
    bool found = false;

    if (disk_read_all(manager->env->disk, path, 4096, &text, &bytes, NULL) ==
        ERR_NONE) {
        const char *at = strstr(text, "topic_id: ");

        found = at != NULL && strlen(at) >= 10 + UUID_TEXT_BYTES - 1 &&
                uuid_parse(str_sub(at + 10, UUID_TEXT_BYTES - 1), id);
    }
    mem_free(text);
    mem_free(path);
    return found;
}

struct strays {
    struct replica_manager *manager;
    int32_t renamed_count;
    enum err err;
    struct why *why;
};

enum stray_fate {
    STRAY_KEEP,
    STRAY_REMOVE,
    STRAY_SET_ASIDE,
    STRAY_UNIQUE, /* set aside too: no replica may have its records */
};

/* Whether an operator has accepted a loss since the folder's last record. */
static bool strays_is_overruled(const struct replica_manager *manager,
                                const char *folder,
                                const struct topic_partition *partition)
{
    char *path = mem_printf("%s/%s", manager->log_folder, folder);
    struct extent extent;
    bool is_overruled = partition->forced_epoch > 0 &&
                        (extent_read(manager->env->disk, path, &extent, NULL) ||
                         extent.last_epoch < partition->forced_epoch);

    mem_free(path);
    return is_overruled;
}

static bool strays_has_whole_leader(const struct topic_partition *p)
{
    return p->leader >= 0 &&
           !broker_ids_have(p->damaged, p->damaged_count, p->leader);
}

/* A single node never removes a partition of a topic that exists. Nor does a
 * node that came without metadata, as it may be from before a recovery; or with
 * an unknown volume, which may be another broker's. */
static enum stray_fate strays_judge_known(const struct replica_manager *manager,
                                          const struct topic *topic,
                                          const char *folder)
{
    int64_t index;

    if (!controller_is_clustered(manager->controller) ||
        !str_to_i64(str_of(strrchr(folder, '-') + 1), &index) || index < 0 ||
        index >= topic->partitions_count ||
        replica_manager_is_assigned(manager, topic, (int32_t)index)) {
        return STRAY_KEEP;
    }
    return manager->began_empty ||
                   !controller_had_own_logs(manager->controller) ||
                   !strays_has_whole_leader(&topic->partitions[index]) ||
                   strays_is_overruled(manager, folder,
                                       &topic->partitions[index])
               ? STRAY_UNIQUE
               : STRAY_REMOVE;
}

static enum stray_fate strays_judge(struct replica_manager *manager,
                                    const char *folder)
{
    const struct topics *topics =
        &controller_state(manager->controller)->topics;
    const char *dash = strrchr(folder, '-');
    const struct topic *topic;
    struct uuid id;

    if (dash == NULL || names_ends_with(folder, "-delete") ||
        names_ends_with(folder, "-stray")) {
        return STRAY_KEEP;
    }
    topic = topics_find(topics, str_sub(folder, (size_t)(dash - folder)));
    if (!strays_read_id(manager, folder, &id)) {
        return topic != NULL && !topic_is_view(topic) ? STRAY_KEEP
                                                      : STRAY_SET_ASIDE;
    }
    if (topic != NULL &&
        (uuid_eq(topic->id, id) || small_files_is_flipped_id(id, topic->id))) {
        return strays_judge_known(manager, topic, folder);
    }
    return topics_find_id(topics, id) == NULL &&
                   map_find(&manager->known_ids, str_sub(&id, sizeof(id))) !=
                       NULL
               ? STRAY_REMOVE
               : STRAY_SET_ASIDE;
}

/* Renames "orders-3" to "orders-3.1700000000000.0-stray", or to "...-delete",
 * which log_sweep() removes. */
static void strays_look_at(void *arg, const char *name, bool is_folder)
{
    struct strays *strays = arg;
    struct replica_manager *manager = strays->manager;
    enum stray_fate fate = is_folder && strays->err == ERR_NONE
                               ? strays_judge(manager, name)
                               : STRAY_KEEP;
    char *from;
    char *to;

    if (fate == STRAY_KEEP) {
        return;
    }
    from = mem_printf("%s/%s", manager->log_folder, name);
    to = mem_printf(
        "%s/%.*s.%lld.%d-%s", manager->log_folder, (int)STRAY_NAME_BYTES, name,
        (long long)env_wall_ms(manager->env), strays->renamed_count++,
        fate == STRAY_REMOVE ? "delete" : "stray");
    strays->err = disk_rename(manager->env->disk, from, to, strays->why);
    if (strays->err == ERR_NONE && fate == STRAY_SET_ASIDE) {
        trace(TRACE_WARN,
              "%s belongs to no topic of this cluster: set aside as %s; it "
              "may have the only copy of its records",
              from, to);
        manager->report.strays++;
    } else if (strays->err == ERR_NONE && fate == STRAY_UNIQUE) {
        trace(TRACE_WARN,
              "%s is no longer a replica, and may hold records that the "
              "cluster lacks: set aside as %s",
              from, to);
        manager->report.strays++;
    } else if (strays->err == ERR_NONE) {
        trace(TRACE_INFO, "removed %s: the partition was deleted or moved away",
              from);
    }
    mem_free(from);
    mem_free(to);
}

enum err replica_manager_clear_strays(struct replica_manager *manager,
                                      struct why *why)
{
    struct strays strays = {.manager = manager, .why = why};
    struct disk *disk = manager->env->disk;
    const char *folder = manager->log_folder;
    enum err err = log_sweep(disk, folder, why);

    if (err == ERR_NONE) {
        err = disk_list(disk, folder, strays_look_at, &strays, why);
    }
    if (err == ERR_NONE) {
        err = strays.err;
    }
    if (err != ERR_NONE || strays.renamed_count == 0) {
        return err;
    }
    err = disk_sync_folder(disk, folder, why);
    return err != ERR_NONE ? err : log_sweep(disk, folder, why);
}
