/* replica_manager_load.c - opens the partitions that are assigned to this node.
 *
 * Each turn opens a few partitions, on the loops that will own them. Topics
 * take turns, so a small topic does not wait for a large one. A local topic is
 * published when all its partitions have been tried.
 *
 * After a crash, recovery leaves its syncs until no partition is left to open.
 * Then all logs sync together, and only then take their roles.
 *
 * A partition that lacks space or descriptors stays unpublished, so clients get
 * a retriable error, and it is tried again. Any other error ends the node. */
#include "cluster/replica/replica_manager_private.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/trace.h"
#include "cluster/replica/replica_private.h"
#include "io/loop/read_errors.h"
#include "storage/files/names.h"
#include "storage/log/log_change.h"

#include <string.h>

enum {
    /* Opening a partition creates a folder and files, a millisecond of work.
     * Other requests are served in between. */
    OPENING_PER_LOOP = 2,
    RETRY_MS = 2000,
};

/* One partition, on its way to its loop and back. */
struct opening {
    struct call call;
    struct list node; /* in manager->unsynced */
    bool needs_sync;
    struct local_topic *local;
    struct replica_manager *manager;
    struct topic *topic;
    int32_t partition;
    bool takes_role;
    bool is_output;
    bool is_new;
    bool has_copies;
    bool saw_all_in_sync;
    struct local_gates gates;
    uint64_t txn_commands; /* of the manager, when the gates were listed */
    char *folder;
    struct replica *replica;
    enum err err;
    struct log_recovery report;
    struct why why;
};

static void load_more(struct replica_manager *manager);

/* The first partition from `from` on that is due to be opened; -1: none. */
static int32_t load_find(const struct local_topic *local, int32_t from)
{
    for (int32_t i = from; i < local->topic->partitions_count; i++) {
        if ((local->states[i] == LOCAL_PARTITION_ABSENT ||
             local->states[i] == LOCAL_PARTITION_RETRY) &&
            replica_manager_is_assigned(local->manager, local->topic, i)) {
            return i;
        }
    }
    return -1;
}

bool replica_manager_must_load(const struct local_topic *local)
{
    return load_find(local, 0) >= 0;
}

/* Logs the damage that recovery found, if any. */
static void load_report(struct replica_manager *manager,
                        const struct opening *part)
{
    const struct log_recovery *report = &part->report;
    const struct topic *topic = part->topic;

    if (report->cut_from_offset >= 0) {
        manager->report.cuts++;
        trace(TRACE_WARN,
              "%s-%d: %llu bytes from offset %lld on were not acknowledged and "
              "not whole: moved to a .cut file in %s",
              topic->name.ptr, part->partition,
              (unsigned long long)report->cut_bytes,
              (long long)report->cut_from_offset, part->folder);
    }
    if (report->damaged_offset >= 0) {
        manager->report.damaged++;
        trace(
            TRACE_ERROR,
            "%s-%d: damage at offset %lld: file %s/%s, position %llu; nothing "
            "was cut, the rest is served; tidemark log check %s tells more",
            topic->name.ptr, part->partition, (long long)report->damaged_offset,
            part->folder, report->damaged_file,
            (unsigned long long)report->damaged_position, part->folder);
    }
}

/* The folder of a journal's partition, or of a partition's journal, which may
 * be created later. A replica with only one of the two loses its right to lead,
 * even if the other never had records. NULL: the topic cannot have lanes. */
static char *load_sibling(const struct opening *part)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct str own = part->topic->name;
    struct str name = part->topic->is_lanes ? topic_name_of_owner(own)
                                            : topic_name_of_lanes(own, into);

    return str_is_null(name)
               ? NULL
               : mem_printf("%s/%.*s-%d", part->manager->log_folder,
                            (int)name.len, name.ptr, (int)part->partition);
}

/* On the owner's loop. The next three functions run there too. */
static void load_assign(struct opening *part)
{
    if (part->err == ERR_NONE) {
        replica_assign(part->replica, part->takes_role ? part->topic : NULL);
    }
    replica_manager_load_gates(part->err == ERR_NONE ? part->replica : NULL,
                               &part->gates);
    call_return(&part->call);
}

static void load_synced(void *arg, enum err err)
{
    (void)err; /* the log has reported its failure */
    load_assign(arg);
}

static void load_sync(struct call *call)
{
    struct opening *part = container_of(call, struct opening, call);

    log_change_start(part->replica->log,
                     &(struct log_change_order){.kind = LOG_CHANGE_SYNC,
                                                .done = load_synced,
                                                .arg = part});
    barrier_expect(wal_barrier(wals_here(part->manager->wals)), -1);
}

static void load_run(struct call *call)
{
    struct opening *part = container_of(call, struct opening, call);
    const struct replica_manager_options *options = &part->manager->options;
    char *sibling = load_sibling(part);
    char *marker =
        part->topic->is_lanes ? mem_printf("%s/" NAMES_JOURNAL, sibling) : NULL;
    char *records_marker =
        replica_manager_marker(part->manager, part->topic, part->partition);
    struct replica_options replica = {
        .sibling = sibling,
        .marker = marker,
        .records_marker = records_marker,
        .replication = part->manager->replication,
        .joiner = &part->manager->joiner,
        .checker = part->topic->is_lanes ? NULL : &part->manager->checker,
        .node_id = part->manager->node_id,
        .loops = options->loops,
        .loop = loop_current(),
        .folder = part->folder,
        .topic = part->topic->name,
        .topic_id = part->topic->id,
        .partition = part->partition,
        .leader_epoch = -1,
        .config = replica_manager_log_config(
            part->manager, &part->topic->settings, part->is_output),
        .retention_check_ms = options->retention_check_ms,
        .wall = part->manager->wall,
        .traffic = replicas_traffic_wakeup(options->replicas),
        .wal = wals_here(part->manager->wals),
        .parent = &part->manager->log_names,
        .producers_max = options->producers_max,
        .producer_memory = options->producer_memory,
        .has_plugins = topic_has_plugins(part->topic),
        .clean = controller_was_clean(part->manager->controller),
        .is_new = part->is_new,
        .start = part->topic->partitions[part->partition].start,
        .tier = options->tier,
        .objects = part->topic->partitions[part->partition].tier,
        .has_copies = part->has_copies,
        .trusts_list = part->manager->trusts_lists,
        .controller = part->manager->controller,
        .saw_all_in_sync = part->saw_all_in_sync,
        .failed = options->failed,
        .failed_arg = options->arg,
        .damage_changed = replica_manager_note_damage,
        .damage_arg = part->manager};

    if (part->err == ERR_NONE) {
        part->err =
            replica_open(&replica, &part->replica, &part->report, &part->why);
    }
    mem_free(sibling);
    mem_free(marker);
    mem_free(records_marker);
    part->needs_sync = !part->err && log_needs_sync(part->replica->log);
    if (part->needs_sync) {
        barrier_expect(wal_barrier(replica.wal), +1);
        call_return(call);
    } else {
        load_assign(part);
    }
}

static void load_retry(struct env_timer *timer)
{
    struct replica_manager *manager =
        container_of(timer, struct replica_manager, retry);
    struct str name;
    void *found;

    manager->is_retry_set = false;
    for (size_t at = 0; map_next(&manager->topics, &at, &name, &found);) {
        struct local_topic *local = found;

        for (int32_t i = 0; i < local->topic->partitions_count; i++) {
            if (local->states[i] == LOCAL_PARTITION_FAILED) {
                local->states[i] = LOCAL_PARTITION_RETRY;
                replica_manager_touch(local);
            }
        }
    }
}

/* A start cannot tell whether an unreadable tail was acknowledged, and the
 * error may pass. So the operator decides to give that file up. */
static void load_add_remedy(struct opening *part)
{
    struct why cause = part->why;

    if (read_errors_are_cause(&cause)) {
        (void)why_set(&part->why, part->err, "%s. If the error stays%s",
                      cause.text,
                      part->has_copies
                          ? " and another replica is in sync, move that file "
                            "out of the data folder and start again: the "
                            "broker fetches its records"
                          : ", replace that file by a copy from `ddrescue`, "
                            "which saves the readable records");
    }
}

static void load_failed(struct opening *part)
{
    struct replica_manager *manager = part->local->manager;
    const struct replica_manager_options *options = &part->manager->options;
    uint8_t *state = &part->local->states[part->partition];
    bool is_first = *state == LOCAL_PARTITION_ABSENT;

    *state = LOCAL_PARTITION_FAILED;
    if (strstr(part->why.text, "could not open partition") == NULL) {
        why_wrap(&part->why, part->err, "could not open partition \"%s-%d\"",
                 part->topic->name.ptr, part->partition);
    }
    if (!file_err_passes(part->err)) {
        load_add_remedy(part);
        options->failed(options->arg, &part->why);
        return;
    }
    if (is_first) {
        trace(TRACE_WARN, "%s; it is not served, and is tried again",
              part->why.text);
    }
    if (!manager->is_retry_set && !manager->is_closing) {
        manager->is_retry_set = true;
        manager->retry.fire = load_retry;
        env_timer_set(part->manager->env, &manager->retry, RETRY_MS);
    }
}

static void load_count_down(struct local_topic *local)
{
    if (--local->pending == 0) {
        replica_manager_publish(local);
        replica_manager_touch(local);
    }
}

static void load_done(struct call *call)
{
    struct opening *part = container_of(call, struct opening, call);
    struct local_topic *local = part->local;

    if (part->err != ERR_NONE) {
        load_failed(part);
    } else {
        local->replicas[part->partition] = part->replica;
        local->states[part->partition] = LOCAL_PARTITION_OPEN;
        local->manager->open_count++;
        load_report(part->manager, part);
        replica_manager_review_lost(local, part->partition);
    }
    if (part->topic != local->topic || part->is_output != local->is_output ||
        part->takes_role !=
            replica_manager_takes_role(local, part->partition)) {
        replica_manager_assign(local, part->topic, part->is_output,
                               part->partition, 1);
    } else if (part->txn_commands != local->manager->txn_commands) {
        replica_manager_resend_gates(local, part->partition);
    }
    topic_unref(part->topic);
    mem_free(part->folder);
    mem_free(part);
    load_count_down(local);
}

static void load_opened(struct call *call)
{
    struct opening *part = container_of(call, struct opening, call);
    struct replica_manager *manager = part->manager;

    if (part->needs_sync) {
        list_push(&manager->unsynced, &part->node);
    } else {
        load_done(call);
    }
    manager->opening_count--;
    load_more(manager);
}

static void load_sync_all(struct replica_manager *manager)
{
    struct list *node;

    while ((node = list_pop(&manager->unsynced)) != NULL) {
        struct opening *part = container_of(node, struct opening, node);

        part->call = (struct call){.run = load_sync, .done = load_done};
        call_start(&part->call, replica_loop(part->replica));
    }
}

static void load_start(struct local_topic *local, int32_t partition)
{
    struct opening *part = MEM_NEW(struct opening);
    const struct controller *controller = local->manager->controller;
    struct loops *loops = local->manager->options.loops;
    uint32_t first = bytes_get_u32(local->topic->id.bytes);

    part->call.run = load_run;
    part->call.done = load_opened;
    part->local = local;
    part->manager = local->manager;
    part->topic = topic_ref(local->topic);
    part->partition = partition;
    part->takes_role = replica_manager_takes_role(local, partition);
    part->is_output = local->is_output;
    part->is_new = !local->is_from_start;
    part->has_copies = local->topic->partitions[partition].replicas_count > 1 &&
                       controller_state(controller)->schema_version >=
                           STATE_SCHEMA_OF_FEATURES;
    part->saw_all_in_sync =
        controller_saw_all_in_sync(controller, local->topic, partition);
    part->gates = replica_manager_list_gates(local, partition);
    part->txn_commands = local->manager->txn_commands;
    part->folder = replica_manager_folder(local, partition);
    part->err =
        replica_manager_check_lost(local, partition, part->folder, &part->why);
    local->pending++;
    local->manager->opening_count++;
    call_start(&part->call, loops_at(loops, (first + (uint32_t)partition) %
                                                loops_count(loops)));
}

static uint32_t load_max(const struct replica_manager *manager)
{
    return OPENING_PER_LOOP * loops_count(manager->options.loops);
}

/* Opens the share of this turn. Partitions of the control loop are open as soon
 * as they are started, so opening_count alone would not bound them. */
static void load_some(struct mail *mail)
{
    struct replica_manager *manager =
        container_of(mail, struct replica_manager, opening_mail);
    uint32_t most = load_max(manager);
    uint32_t started = 0;

    while (started < most && manager->opening_count < most &&
           !list_is_empty(&manager->openings)) {
        struct local_topic *local = container_of(list_pop(&manager->openings),
                                                 struct local_topic, queued);
        int32_t partition = load_find(local, local->next);

        if (partition < 0 || manager->is_closing) {
            load_count_down(local);
            continue;
        }
        local->next = partition + 1;
        list_push(&manager->openings, &local->queued);
        load_start(local, partition);
        started++;
    }
    manager->is_mailed = false;
    load_more(manager);
}

/* Mail to this loop arrives after the loop has looked at its sockets. */
static void load_more(struct replica_manager *manager)
{
    if (list_is_empty(&manager->openings) && manager->opening_count == 0) {
        load_sync_all(manager);
    }
    if (manager->is_mailed || list_is_empty(&manager->openings) ||
        manager->opening_count >= load_max(manager)) {
        return;
    }
    manager->is_mailed = true;
    manager->opening_mail.deliver = load_some;
    mail_send(controller_loop(manager->controller), &manager->opening_mail);
}

void replica_manager_load(struct local_topic *local)
{
    local->pending = 1;
    local->next = 0;
    list_push(&local->manager->openings, &local->queued);
    load_more(local->manager);
}
