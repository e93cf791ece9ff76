/* replica_manager_lost.c - finds partitions that begin again at offset 0,
 * because their folders were deleted while the brokers were stopped.
 *
 * Such a partition opens empty, like a new one. To tell the two apart, each
 * replica creates an empty marker file in has-records/, outside log/, once it
 * has acknowledged records. The marker needs no sync: without it there is only
 * no report. The report is a file in the new folder, so it ends when somebody
 * puts the former folder back.
 *
 * If there are other replicas, the report is pending at first, under another
 * name. It is dropped when this copy gets records or follows in the ISR, and
 * published when this copy leads while it is still empty. */
#include "cluster/replica/replica_manager_private.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/trace.h"
#include "storage/offline/peek.h"
#include "storage/files/names.h"

#include <time.h>

#define LOST_MARKERS "has-records"

/* The report: int64 found_at_ms, int64 end_offset. */
enum { LOST_REPORT_BYTES = 16 };

struct lost_key {
    struct uuid topic_id;
    int32_t index;
};

struct lost_folder {
    struct lost_key key;
    int64_t found_at_ms;
    int64_t end_offset; /* the log reached at least so far; 0: unknown */
    bool is_pending;    /* other replicas may have the records */
};

char *replica_manager_marker(const struct replica_manager *manager,
                             const struct topic *topic, int32_t partition)
{
    char id[UUID_TEXT_BYTES];

    uuid_text(topic->id, id);
    return mem_printf("%s/" LOST_MARKERS "/%s.%d", manager->options.data_folder,
                      id, (int)partition);
}

/* Only group offsets outlive the folder. */
static int64_t lost_known_end(const struct replica_manager *manager,
                              struct lost_key key)
{
    const struct offsets *offsets =
        &controller_state(manager->controller)->offsets;
    const struct offsets_group *group;
    int64_t end = 0;

    for (size_t at = 0; offsets_next(offsets, &at, &group);) {
        const struct offset *found = offsets_find(
            offsets, str_sub(group->group_id, group->group_id_bytes),
            key.topic_id, key.index);

        if (found != NULL) {
            end = MAX(end, found->offset);
        }
    }
    return end;
}

static struct replica_loss lost_describe(const struct lost_folder *lost,
                                         const struct topic *topic,
                                         struct arena *arena)
{
    const char *name =
        topic->name.ptr + (topic->is_lanes ? TOPIC_LANES_PREFIX_BYTES : 0);
    bool is_stored = tier_has_objects(topic->partitions[lost->key.index].tier);
    bool is_alone = topic->partitions[lost->key.index].replicas_count == 1;
    time_t seconds = (time_t)(lost->found_at_ms / 1000);
    char when[32] = "this start";
    struct tm utc;

    if (gmtime_r(&seconds, &utc) != NULL) {
        (void)strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &utc);
    }
    return (struct replica_loss){
        .topic = topic,
        .partition = lost->key.index,
        .end_offset = lost->end_offset,
        .text = arena_printf(
            arena,
            "all records of %s%s-%d before %s are lost%s: %s, and it began "
            "again %s",
            topic->is_lanes ? "the journal of " : "", name, lost->key.index,
            when,
            is_stored ? ", except those in the store"
            : lost->end_offset > 0
                ? arena_printf(arena, " (at least offsets 0 to %lld)",
                               (long long)lost->end_offset - 1)
                      .ptr
                : "",
            is_alone ? "the folder of its only replica was missing"
                     : "its folder was missing, no replica supplied them",
            is_stored || topic->partitions[lost->key.index].start.offset > 0
                ? "without them"
                : "at offset 0"),
        .remedy = arena_printf(
            arena,
            "if you have the former log/%s-%d, %s; otherwise run "
            "`tidemark cluster accept-loss %s --partition %d`",
            topic->name.ptr, lost->key.index,
            is_alone ? "stop its broker, move the new folder out of log/ and "
                       "put the former one back"
                     : "stop all its brokers, and on each move the new folder "
                       "out of log/ and put a copy of the former one there",
            name, lost->key.index)};
}

static bool lost_is_replicated(const struct topic_partition *p)
{
    return p->replicas_count - p->adding_count > 1;
}

/* An only replica that is not eligible is offline, and reported as that. So is
 * a replicated partition that has lost nothing but its journals. */
static bool lost_is_new(const struct local_topic *local, int32_t partition,
                        const char *folder)
{
    const struct topic_partition *p = &local->topic->partitions[partition];
    struct disk *disk = local->manager->env->disk;
    char path[NAMES_PATH_BYTES];
    char *marker;
    bool is_lost;

    names_join(path, folder, NAMES_POINT);
    if ((lost_is_replicated(p) ? local->topic->is_lanes
                               : p->leader < 0 && p->elr_count == 0) ||
        broker_ids_have(p->adding, p->adding_count, local->manager->node_id) ||
        disk_exists(disk, path)) {
        return false;
    }
    marker = replica_manager_marker(local->manager, local->topic, partition);
    is_lost = disk_exists(disk, marker) && peek_is_lost(disk, folder);
    mem_free(marker);
    return is_lost;
}

/* The report is durable before the log has a segment, which hides the loss. */
static enum err lost_store(const struct local_topic *local, struct lost_key key,
                           const char *folder, struct why *why)
{
    const struct replica_manager *manager = local->manager;
    char path[NAMES_PATH_BYTES];
    uint8_t bytes[LOST_REPORT_BYTES];
    enum err err = disk_make_folder(manager->env->disk, folder, why);

    names_join(path, folder,
               lost_is_replicated(&local->topic->partitions[key.index])
                   ? NAMES_EMPTIED
                   : NAMES_LOST);
    bytes_put_i64(bytes, env_wall_ms(manager->env));
    bytes_put_i64(bytes + sizeof(int64_t),
                  tier_has_objects(local->topic->partitions[key.index].tier)
                      ? 0
                      : lost_known_end(manager, key));
    return err ? err
               : disk_replace(manager->env->disk, path, bytes, sizeof(bytes),
                              why);
}

static void lost_warn(const struct lost_folder *lost, const struct topic *topic)
{
    struct arena arena = {0};
    struct replica_loss loss = lost_describe(lost, topic, &arena);

    trace(TRACE_WARN, "%s; %s", loss.text.ptr, loss.remedy.ptr);
    arena_reset(&arena);
}

/* A report that cannot be read still counts. */
static void lost_load(struct local_topic *local, struct lost_key key,
                      const char *path, bool is_pending)
{
    struct replica_manager *manager = local->manager;
    struct lost_folder *lost = MEM_NEW(struct lost_folder);
    char *bytes = NULL;
    size_t count = 0;

    lost->key = key;
    lost->is_pending = is_pending;
    lost->found_at_ms = env_wall_ms(manager->env);
    if (!disk_read_all(manager->env->disk, path, LOST_REPORT_BYTES, &bytes,
                       &count, NULL) &&
        count == LOST_REPORT_BYTES) {
        lost->found_at_ms = bytes_get_i64(bytes);
        lost->end_offset =
            MAX(bytes_get_i64(bytes + sizeof(int64_t)), (int64_t)0);
    }
    map_put(&manager->losses, str_sub(&key, sizeof(key)), lost);
    if (!is_pending) {
        lost_warn(lost, local->topic);
    }
    mem_free(bytes);
}

static struct lost_folder *lost_find(const struct replica_manager *manager,
                                     struct lost_key key)
{
    return map_find(&manager->losses, str_sub(&key, sizeof(key)));
}

static void lost_forget(struct replica_manager *manager, struct lost_key key)
{
    mem_free(lost_find(manager, key));
    (void)map_remove(&manager->losses, str_sub(&key, sizeof(key)));
}

enum err replica_manager_check_lost(struct local_topic *local,
                                    int32_t partition, const char *folder,
                                    struct why *why)
{
    struct lost_key key = {local->topic->id, partition};
    char path[NAMES_PATH_BYTES];
    enum err err = ERR_NONE;

    if (lost_is_new(local, partition, folder)) {
        err = lost_store(local, key, folder, why);
    }
    for (int is_pending = 0; !err && is_pending <= 1; is_pending++) {
        names_join(path, folder, is_pending ? NAMES_EMPTIED : NAMES_LOST);
        if (lost_find(local->manager, key) == NULL &&
            disk_exists(local->manager->env->disk, path)) {
            lost_load(local, key, path, is_pending);
        }
    }
    return err;
}

bool replica_manager_was_emptied(const struct replica_manager *manager,
                                 struct uuid topic_id, int32_t partition)
{
    return lost_find(manager, (struct lost_key){topic_id, partition}) != NULL;
}

/* Publishes or drops a pending report. After a disk error, the outcome holds
 * only for this run. */
static void lost_decide(struct local_topic *local, struct lost_folder *lost,
                        bool is_lost)
{
    struct disk *disk = local->manager->env->disk;
    char *folder = replica_manager_folder(local, lost->key.index);
    char pending[NAMES_PATH_BYTES];
    char report[NAMES_PATH_BYTES];
    struct why why;
    enum err err;

    names_join(pending, folder, NAMES_EMPTIED);
    names_join(report, folder, NAMES_LOST);
    err = is_lost ? disk_rename(disk, pending, report, &why)
                  : disk_remove(disk, pending, &why);
    if (!err && is_lost) {
        err = disk_sync_folder(disk, folder, &why);
    }
    if (err) {
        trace(TRACE_WARN, "%s", why.text);
    }
    if (is_lost) {
        lost->is_pending = false;
        lost_warn(lost, local->topic);
    } else {
        lost_forget(local->manager, lost->key);
    }
    mem_free(folder);
}

void replica_manager_review_lost(struct local_topic *local, int32_t partition)
{
    const struct topic_partition *p = &local->topic->partitions[partition];
    struct replica *replica = local->replicas[partition];
    struct lost_folder *lost = lost_find(
        local->manager, (struct lost_key){local->topic->id, partition});
    int32_t self = local->manager->node_id;
    bool is_empty;

    if (lost == NULL || !lost->is_pending || replica == NULL) {
        return;
    }
    /* An empty leader begins behind the objects, with their markers. */
    is_empty = log_end_offset(replica_log(replica)) <=
               (p->leader == self && tier_has_objects(p->tier)
                    ? p->tier->tiered_end + p->tier->spans_count
                    : MAX(p->start.offset, (int64_t)0));
    if (!is_empty || broker_ids_have(p->isr, p->isr_count, self)) {
        lost_decide(local, lost, is_empty && p->leader == self);
    }
}

void replica_manager_forget_partition(struct local_topic *local,
                                      int32_t partition)
{
    char *marker =
        replica_manager_marker(local->manager, local->topic, partition);
    enum err err = disk_remove(local->manager->env->disk, marker, NULL);

    (void)err; /* the next start removes it */
    lost_forget(local->manager, (struct lost_key){local->topic->id, partition});
    mem_free(marker);
}

/* NULL: this node has no such replica. */
static const struct topic *lost_topic(const struct replica_manager *manager,
                                      struct uuid topic_id, int64_t index)
{
    const struct topic *topic = topics_find_id(
        &controller_state(manager->controller)->topics, topic_id);

    return topic != NULL && index >= 0 && index < topic->partitions_count &&
                   replica_manager_is_assigned(manager, topic, (int32_t)index)
               ? topic
               : NULL;
}

static void lost_sweep_marker(void *arg, const char *name, bool is_folder)
{
    const struct replica_manager *manager = arg;
    struct uuid id;
    int64_t index;

    if (!is_folder && strlen(name) > UUID_TEXT_BYTES &&
        uuid_parse(str_sub(name, UUID_TEXT_BYTES - 1), &id) &&
        str_to_i64(str_of(name + UUID_TEXT_BYTES), &index) &&
        lost_topic(manager, id, index) == NULL) {
        char *path = mem_printf("%s/" LOST_MARKERS "/%s",
                                manager->options.data_folder, name);
        enum err err = disk_remove(manager->env->disk, path, NULL);

        (void)err; /* the next start tries again */
        mem_free(path);
    }
}

void replica_manager_sweep_markers(struct replica_manager *manager)
{
    char *folder = mem_printf("%s/" LOST_MARKERS, manager->options.data_folder);
    enum err err =
        disk_list(manager->env->disk, folder, lost_sweep_marker, manager, NULL);

    (void)err; /* the first marker creates the folder */
    mem_free(folder);
}

void replica_manager_free_losses(struct replica_manager *manager)
{
    struct str key;
    void *lost;

    for (size_t at = 0; map_next(&manager->losses, &at, &key, &lost);) {
        mem_free(lost);
    }
    map_fini(&manager->losses);
}

void replica_manager_list_losses(
    const struct replica_manager *manager, struct arena *arena,
    void (*each)(void *arg, const struct replica_loss *loss), void *arg)
{
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&manager->losses, &at, &key, &found);) {
        const struct lost_folder *lost = found;
        const struct topic *topic =
            lost_topic(manager, lost->key.topic_id, lost->key.index);

        if (topic != NULL && !lost->is_pending) {
            struct replica_loss loss = lost_describe(lost, topic, arena);

            each(arg, &loss);
        }
    }
}

bool replica_manager_has_loss(const struct replica_manager *manager,
                              struct uuid topic_id, int32_t partition,
                              int64_t end_offset)
{
    const struct lost_folder *lost =
        lost_find(manager, (struct lost_key){topic_id, partition});

    return lost != NULL && !lost->is_pending && lost->end_offset == end_offset;
}

enum err replica_manager_accept_loss(struct replica_manager *manager,
                                     const struct topic *topic,
                                     int32_t partition, struct why *why)
{
    char *path = mem_printf("%s/%s-%d/" NAMES_LOST, manager->log_folder,
                            topic->name.ptr, (int)partition);
    enum err err = disk_remove(manager->env->disk, path, why);

    if (!err || err == ERR_NOT_FOUND) {
        err = disk_sync_parent(manager->env->disk, path, why);
    }
    if (!err) {
        lost_forget(manager, (struct lost_key){topic->id, partition});
        trace(TRACE_WARN, "an operator accepted the loss of the folder %s-%d",
              topic->name.ptr, (int)partition);
    }
    mem_free(path);
    return err;
}
