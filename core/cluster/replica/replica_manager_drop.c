/* replica_manager_drop.c - closes partitions, and removes those that will not
 * be back.
 *
 * A partition whose folder somebody has deleted is closed too. It gets a folder
 * with its offsets and no records, and is then opened and repaired.
 *
 * They are unpublished first. After a fence no loop can find them any more, and
 * they are closed on their loops, a bounded number at a time: a log opens files
 * while it closes. Topics take turns. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/log_hurry.h"

enum {
    /* Of a topic's name in a removed folder's name, which has 255 bytes. */
    GONE_NAME_BYTES = 200,
    /* So many partitions close at a time, or two for each disk thread. With
     * more, a sync of the metadata would wait in a long queue, and a stop that
     * runs out of time would have sealed few logs. */
    DROPPING_MIN = 16,
    /* For each loop at a stop, if the logs can share syncs of the volume. */
    DROPPING_SHARED = 1024,
};

struct drop {
    struct call call;
    struct list node; /* in local->drops */
    struct local_topic *local;
    struct replica *replica; /* NULL: it could not be opened */
    int32_t partition;
    bool removes;
    char *lost_folder; /* to be made again from the outline; NULL: none */
    struct log_outline outline;
};

/* The folder of a partition that has no open log to remove it. */
struct drop_folder {
    struct work work;
    struct drop *drop;
    struct disk *disk;
    char *from;
    char *to;
};

static void drop_more(struct replica_manager *manager);

static void drop_done(struct call *call)
{
    struct drop *drop = container_of(call, struct drop, call);
    struct local_topic *local = drop->local;

    local->manager->dropping_count--;
    local->manager->open_count -= drop->replica != NULL ? 1 : 0;
    if (drop->removes && drop->lost_folder == NULL) {
        replica_manager_forget_partition(local, drop->partition);
    }
    mem_free(drop->lost_folder);
    mem_free(drop->outline.epochs);
    mem_free(drop);
    if (--local->pending == 0) {
        replica_manager_touch(local);
    }
    drop_more(local->manager);
}

/* Without the outline the log would open empty, and might lead. So a failure
 * ends the node, whose next start reports the partition as missing. */
static void drop_restore_folder(const struct drop *drop)
{
    const struct replica_manager *manager = drop->local->manager;
    struct why why = {""};

    trace(TRACE_ERROR, "the folder \"%s\" was deleted; creating it again",
          drop->lost_folder);
    if (log_write_outline(manager->env->disk, drop->lost_folder, &drop->outline,
                          &why)) {
        manager->options.failed(manager->options.arg, &why);
    }
}

static void drop_closed(void *arg)
{
    struct drop *drop = arg;

    if (drop->lost_folder != NULL && drop->removes) {
        drop_restore_folder(drop);
    }
    call_return(&drop->call);
}

/* On the owner's loop. */
static void drop_run(struct call *call)
{
    struct drop *drop = container_of(call, struct drop, call);

    if (drop->lost_folder != NULL) { /* somebody may have put it back */
        drop->removes = log_has_lost_folder(replica_log(drop->replica));
        drop->outline = log_outline(replica_log(drop->replica));
    }
    replica_close(drop->replica, drop->removes, drop_closed, drop);
}

static void drop_file(void *arg, const char *name, bool is_folder)
{
    const struct drop_folder *gone = arg;
    struct disk *disk = gone->disk;

    if (!is_folder) {
        char *path = mem_printf("%s/%s", gone->to, name);
        enum err err = disk_remove(disk, path, NULL);

        (void)err; /* the next start removes the rest */
        mem_free(path);
    }
}

/* On a disk thread: renames the folder first, so that a crash does not leave
 * half a partition behind. */
static void drop_remove_folder(struct work *work)
{
    struct drop_folder *gone = container_of(work, struct drop_folder, work);
    struct disk *disk = gone->disk;
    struct why why = {""};
    enum err err = disk_rename(disk, gone->from, gone->to, &why);

    if (err == ERR_NOT_FOUND) {
        return; /* it was not even made */
    }
    if (err == ERR_NONE) {
        err = disk_sync_parent(disk, gone->to, &why);
    }
    if (err == ERR_NONE) {
        err = disk_list(disk, gone->to, drop_file, gone, &why);
    }
    if (err == ERR_NONE) {
        err = disk_remove_folder(disk, gone->to, &why);
    }
    if (err != ERR_NONE) {
        trace(TRACE_WARN, "could not remove the folder of a partition: %s",
              why.text);
    }
}

static void drop_folder_done(struct work *work)
{
    struct drop_folder *gone = container_of(work, struct drop_folder, work);

    drop_done(&gone->drop->call);
    mem_free(gone->from);
    mem_free(gone->to);
    mem_free(gone);
}

static void drop_unopened(struct drop *drop)
{
    struct replica_manager *manager = drop->local->manager;
    const struct topic *topic = drop->local->topic;
    struct drop_folder *gone = MEM_NEW(struct drop_folder);
    char id[UUID_TEXT_BYTES];

    uuid_text(topic->id, id);
    gone->drop = drop;
    gone->disk = manager->env->disk;
    gone->from = replica_manager_folder(drop->local, drop->partition);
    gone->to =
        mem_printf("%s/%.*s-%d.%s-delete", manager->log_folder,
                   (int)GONE_NAME_BYTES, topic->name.ptr, drop->partition, id);
    gone->work.run = drop_remove_folder;
    gone->work.done = drop_folder_done;
    gone->work.key = (uint64_t)(uintptr_t)gone;
    env_work(manager->env, &gone->work);
}

/* How many partitions may close at a time. */
static uint32_t drop_width(const struct replica_manager *manager)
{
    unsigned loops = loops_count(manager->options.loops);

    /* Only a closing log skips its queued syncs, which hold up the others. */
    if (manager->is_closing && log_hurries()) {
        return UINT32_MAX;
    }
    if (manager->is_closing &&
        barrier_serves(wal_barrier(wals_here(manager->wals)),
                       (size_t)manager->open_count)) {
        return DROPPING_SHARED * loops;
    }
    return MAX(DROPPING_MIN, 2 * manager->options.disk_threads);
}

static void drop_more(struct replica_manager *manager)
{
    uint32_t most = drop_width(manager);

    while (manager->dropping_count < most &&
           !list_is_empty(&manager->droppings)) {
        struct local_topic *local = container_of(list_pop(&manager->droppings),
                                                 struct local_topic, queued);
        struct drop *drop =
            container_of(list_pop(&local->drops), struct drop, node);

        if (!list_is_empty(&local->drops)) {
            list_push(&manager->droppings, &local->queued);
        }
        manager->dropping_count++;
        if (drop->replica != NULL) {
            call_start(&drop->call, replica_loop(drop->replica));
        } else {
            drop_unopened(drop);
        }
    }
}

void replica_manager_hurry(struct replica_manager *manager)
{
    log_hurry(true);
    drop_more(manager);
}

static void drop_fenced(struct env_fence *fence)
{
    struct local_topic *local = container_of(fence, struct local_topic, fence);

    list_push(&local->manager->droppings, &local->queued);
    drop_more(local->manager);
}

/* Moves a partition from the local topic's tables to its list of drops. */
static struct drop *drop_add(struct local_topic *local, int32_t partition,
                             bool removes)
{
    struct drop *drop = MEM_NEW(struct drop);

    drop->call.run = drop_run;
    drop->call.done = drop_done;
    drop->local = local;
    drop->replica = local->replicas[partition];
    drop->partition = partition;
    drop->removes = removes;
    list_init(&drop->node);
    list_push(&local->drops, &drop->node);
    local->replicas[partition] = NULL;
    local->states[partition] = LOCAL_PARTITION_ABSENT;
    local->pending++;
    return drop;
}

static bool drop_is_due(const struct local_topic *local, int32_t partition,
                        enum replica_manager_drop kind)
{
    if (kind == REPLICA_DROP_STOP) {
        return local->states[partition] == LOCAL_PARTITION_OPEN;
    }
    return local->states[partition] != LOCAL_PARTITION_ABSENT &&
           (kind == REPLICA_DROP_DELETED ||
            !replica_manager_is_assigned(local->manager, local->topic,
                                         partition));
}

bool replica_manager_drop(struct local_topic *local,
                          enum replica_manager_drop kind)
{
    struct replica_manager *manager = local->manager;

    for (int32_t i = 0; i < local->topic->partitions_count; i++) {
        if (drop_is_due(local, i, kind)) {
            (void)drop_add(local, i, kind != REPLICA_DROP_STOP);
        } else if (local->replicas[i] != NULL &&
                   replica_has_lost_folder(local->replicas[i])) {
            drop_add(local, i, true)->lost_folder =
                replica_manager_folder(local, i);
        }
    }
    if (kind != REPLICA_DROP_MOVED) {
        struct replica **all;

        (void)replicas_withdraw(manager->options.replicas, local->topic->id,
                                &all);
        mem_free(all);
        local->is_published = false;
    } else if (local->pending > 0) {
        replica_manager_publish(local);
    }
    if (local->pending == 0) {
        return false;
    }
    local->fence.done = drop_fenced;
    env_fence(manager->env, &local->fence);
    return true;
}
