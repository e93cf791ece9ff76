/* replica_manager_assign.c - hands a new version of a topic to its open
 * replicas.
 *
 * Each loop gets one call for all its replicas of the topic. Calls to a loop
 * run in order, so a replica gets every version before it is closed. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"
#include "storage/log/compact_map_core.h"
#include "metadata/model/mirror_core.h"

/* A segment ends at local.retention.bytes, because only closed ones can leave
 * the disk. Below this size, there would be too many objects. */
enum { TIER_ROLL_BYTES_MIN = 16 << 20 };

struct role_update_item {
    struct replica *replica;
    bool takes_role;
    struct local_gates gates;
};

struct role_update {
    struct call call;
    struct local_topic *local;
    const struct replica_manager *manager;
    struct topic *topic;
    bool has_new_settings;
    bool is_output;
    int32_t count;
    struct role_update_item items[];
};

struct log_config
replica_manager_log_config(const struct replica_manager *manager,
                           const struct topic_settings *settings,
                           bool is_output)
{
    bool compact = (settings->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
    int64_t local_bytes = settings->local_retention_bytes == -2
                              ? settings->retention_bytes
                              : settings->local_retention_bytes;

    return (struct log_config){
        .segment_bytes = settings->segment_bytes,
        /* The active segment is not compacted: it ends in time. */
        .segment_ms =
            compact ? MIN(settings->segment_ms, settings->compaction_lag_ms_max)
                    : settings->segment_ms,
        .segment_index_bytes = settings->segment_index_bytes,
        .index_interval_bytes = settings->index_interval_bytes,
        .retention_ms = settings->retention_ms,
        .retention_bytes = settings->retention_bytes,
        .local_retention_ms = settings->local_retention_ms == -2
                                  ? settings->retention_ms
                                  : settings->local_retention_ms,
        .local_retention_bytes = local_bytes,
        .roll_bytes =
            settings->is_tiered && settings->local_retention_bytes >= 0
                ? MAX(local_bytes, (int64_t)TIER_ROLL_BYTES_MIN)
                : 0,
        .roll_pause_ms = manager->options.retention_check_ms,
        .file_delete_delay_ms = settings->file_delete_delay_ms,
        .flush_messages = settings->flush_messages,
        .flush_ms = settings->flush_ms,
        .reserve_bytes = (int64_t)manager->options.reserve_bytes,
        .flush_commit = settings->flush == TOPIC_FLUSH_COMMIT || is_output,
        /* A mirrored topic follows the start of its source instead. */
        .retain = (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) != 0 &&
                  !mirror_is_read_only(settings->mirror),
        .compact = compact,
        .compact_keys_max =
            (int64_t)compact_map_keys_for(manager->options.memory_bytes),
        .delete_retention_ms = settings->delete_retention_ms,
        .compaction_lag_ms_min = settings->compaction_lag_ms_min,
        .compaction_lag_ms_max = settings->compaction_lag_ms_max,
        .dirty_millionths_min = settings->cleanable_millionths};
}

/* On the replicas' loop. */
static void assign_run(struct call *call)
{
    struct role_update *update = container_of(call, struct role_update, call);
    struct log_config config = replica_manager_log_config(
        update->manager, &update->topic->settings, update->is_output);

    for (int32_t i = 0; i < update->count; i++) {
        struct role_update_item *item = &update->items[i];

        if (update->has_new_settings) {
            replica_configure(item->replica, &config);
        }
        replica_assign(item->replica, item->takes_role ? update->topic : NULL);
        replica_manager_load_gates(item->replica, &item->gates);
    }
    call_return(call);
}

static void assign_done(struct call *call)
{
    struct role_update *update = container_of(call, struct role_update, call);

    if (--update->local->assigning_count == 0) {
        replica_manager_touch(update->local);
    }
    topic_unref(update->topic);
    mem_free(update);
}

bool replica_manager_takes_role(const struct local_topic *local,
                                int32_t partition)
{
    return local->may_lead || local->topic->partitions[partition].leader !=
                                  local->manager->node_id;
}

/* The loop's replicas among these partitions; NULL: there are none. */
static struct role_update *assign_gather(const struct local_topic *local,
                                         int32_t first, int32_t count,
                                         const struct loop *loop)
{
    struct role_update *update = NULL;

    for (int32_t i = first; i < first + count; i++) {
        struct replica *replica = local->replicas[i];

        if (replica == NULL || replica_loop(replica) != loop) {
            continue;
        }
        if (update == NULL) {
            update =
                mem_zalloc(sizeof(*update) +
                           (size_t)count * sizeof(struct role_update_item));
        }
        update->items[update->count++] = (struct role_update_item){
            replica, replica_manager_takes_role(local, i),
            replica_manager_list_gates(local, i)};
    }
    return update;
}

void replica_manager_assign(struct local_topic *local,
                            const struct topic *before, bool was_output,
                            int32_t first, int32_t count)
{
    const struct replica_manager *manager = local->manager;
    struct loops *loops = manager->options.loops;
    bool has_new_settings = was_output != local->is_output ||
                            memcmp(&before->settings, &local->topic->settings,
                                   sizeof(before->settings)) != 0;

    for (unsigned i = 0; i < loops_count(loops); i++) {
        struct role_update *update =
            assign_gather(local, first, count, loops_at(loops, i));

        if (update == NULL) {
            continue;
        }
        update->call.run = assign_run;
        update->call.done = assign_done;
        update->local = local;
        update->manager = manager;
        update->topic = topic_ref(local->topic);
        update->has_new_settings = has_new_settings;
        update->is_output = local->is_output;
        local->assigning_count++;
        call_start(&update->call, loops_at(loops, i));
    }
}
