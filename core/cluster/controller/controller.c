/* controller.c - opens and closes the parts of the controller, and passes the
 * events of the quorum on to them. controller_change.c has the way of a change.
 */
#include "cluster/controller/controller_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "cluster/controller/metadata_files.h"
#include "cluster/rpc/mesh.h"
#include "cluster/controller/intake.h"
#include "io/loop/read_errors.h"

enum {
    TRAILING_BYTES_MAX = 64 << 20, /* of entries kept below a checkpoint */
    ENVELOPE_BYTES_MAX = 256,      /* around a command */
    ELECTION_MS = 600,             /* up to twice as long */
};

/* From now on the mesh refuses the nodes of other clusters, and programs that
 * are too old for this cluster. */
static void controller_name_cluster(struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);

    if (state->cluster_id[0] != '\0') {
        mesh_set_cluster_id(controller->mesh, state->cluster_id);
    }
    mesh_set_levels(controller->mesh,
                    (struct mesh_levels){.cluster = state->schema_version,
                                         .supported = STATE_SCHEMA_VERSION});
}

static void controller_on_command(void *arg, const struct state_result *result)
{
    struct controller *controller = arg;

    if (result->type == COMMAND_INIT_CLUSTER ||
        result->type == COMMAND_MIGRATE) {
        controller_name_cluster(controller);
    }
    if (result->brokers_changed && controller->liveness != NULL) {
        liveness_review(controller->liveness);
        controller_peers_review(controller);
    }
    controller_disk_note_command(controller, result);
    controller_missing_note_command(controller, result);
    controller_watch_standing(controller);
    controller->replicas->follow(controller->replicas, result);
    if (result->type == COMMAND_RAISE_START ||
        result->type == COMMAND_RAISE_LOCAL) {
        intake_give_reserve(controller);
    }
    controller_watch_applied(controller, result);
    forward_applied(controller->forward, result);
}

/* The next command that the quorum has agreed on. */
static void controller_apply(struct quorum_machine *machine, uint64_t index,
                             int32_t term, struct str command)
{
    meta_apply(container_of(machine, struct controller, machine)->meta, index,
               term, command);
}

static uint64_t controller_applied(struct quorum_machine *machine)
{
    return meta_applied(
        container_of(machine, struct controller, machine)->meta);
}

static uint64_t controller_unwritten_bytes(struct quorum_machine *machine)
{
    return meta_unwritten_bytes(
        container_of(machine, struct controller, machine)->meta);
}

static void controller_checkpointed(struct db_checkpoint *checkpoint,
                                    enum err err)
{
    struct controller *controller =
        container_of(checkpoint, struct controller, db_checkpoint);
    struct quorum_checkpoint *wanted = controller->quorum_checkpoint;

    if (err == ERR_BUSY) {
        trace(TRACE_INFO,
              "another program uses \"%s\" (an open transaction of a sqlite3 "
              "shell?): the log of changes is cut when it is done",
              controller->meta_path);
    }
    controller->quorum_checkpoint = NULL;
    wanted->done(wanted, err);
}

static void controller_checkpoint(struct quorum_machine *machine,
                                  struct quorum_checkpoint *checkpoint)
{
    struct controller *controller =
        container_of(machine, struct controller, machine);

    must(controller->quorum_checkpoint == NULL);
    controller->quorum_checkpoint = checkpoint;
    controller->db_checkpoint.done = controller_checkpointed;
    meta_checkpoint(controller->meta, &controller->db_checkpoint);
}

/* This node or another one has become the controller, or nobody is. */
static void controller_on_follow(void *arg, uint64_t leader)
{
    struct controller *controller = arg;

    (void)leader;
    controller->members_count = 0;
    meta_set_controller(controller->meta, controller_leader_id(controller));
    controller_watch_role(controller);
    controller_peers_review(controller);
    controller_boot_next(controller);
}

static void controller_on_lead(void *arg, int32_t term)
{
    struct controller *controller = arg;

    (void)term;
    intake_lead(controller->intake);
    controller_on_follow(controller, quorum_self(controller->quorum));
}

static void controller_on_applied(void *arg)
{
    struct controller *controller = arg;
    int32_t term = quorum_applied_term(controller->quorum);

    if (term != controller->applied_term) {
        controller->applied_term = term;
        forward_review(controller->forward);
    }
    catch_up_applied(controller->catch_up);
    if (controller->is_clustered && controller->ready != NULL) {
        controller_boot_next(controller);
    }
}

static void controller_on_installed(void *arg)
{
    struct controller *controller = arg;

    controller_missing_forget(controller);
    controller_name_cluster(controller);
    controller_watch_standing(controller);
    controller->replicas->follow_all(controller->replicas);
    controller_watch_installed(controller);
    forward_installed(controller->forward);
    controller_on_applied(controller);
}

static void controller_on_joined(void *arg)
{
    controller_peers_review(arg);
}

static void controller_on_left(void *arg, const struct why *why)
{
    struct controller *controller = arg;

    controller->has_left = true;
    controller->options.left(controller->options.arg, why);
}

static void controller_on_replaced(void *arg, const struct why *why)
{
    struct controller *controller = arg;
    const struct controller_options *options = &controller->options;
    struct why failure;

    trace(TRACE_WARN, "restarting: %s", why->text);
    if (!controller->disk.facts.has_record) { /* meta.db has the disk's id */
        controller_disk_mark_old(controller);
    }
    if (metadata_files_discard(controller->env, options->data_folder,
                               &failure) != ERR_NONE) {
        options->failed(options->arg, &failure);
    } else if (!controller->is_stopping) {
        options->restart(options->arg);
    }
}

static void controller_lacks_room(void *arg)
{
    const struct controller_options *options =
        &((struct controller *)arg)->options;

    if (options->make_room != NULL) {
        options->make_room(options->arg);
    }
}

static struct str controller_opening(void *arg)
{
    return controller_boot_opening(arg);
}

static bool controller_has_others(const struct controller *controller)
{
    const struct mesh_config *peers = controller->options.peers;

    return peers != NULL && peers->peer_count > 1;
}

static void controller_note_damage(struct controller *controller,
                                   enum metadata_damage damage)
{
    controller->remedy = metadata_files_remedy(
        controller->env, controller->options.data_folder,
        controller->is_clustered || controller_has_others(controller), damage,
        &controller->remedy_arena);
}

const char *controller_remedy(const struct controller *controller)
{
    return controller->remedy.ptr;
}

static void controller_failed(void *arg, const struct why *why)
{
    struct controller *controller = arg;
    enum meta_fault fault = meta_fault(controller->meta);
    enum err read_err = controller->quorum == NULL
                            ? ERR_NONE
                            : quorum_read_err(controller->quorum);

    if (fault == META_DAMAGED) {
        controller_note_damage(controller, METADATA_TABLES);
    } else if (read_err == ERR_DISK) {
        controller_note_damage(controller, METADATA_UNREADABLE);
    } else if (fault == META_DIFFERS || read_err != ERR_NONE) {
        controller_note_damage(controller, METADATA_ALL);
    }
    controller->options.failed(controller->options.arg, why);
}

static enum err controller_open_meta(struct controller *controller,
                                     struct why *why)
{
    /* On a small volume, a WAL of the usual length would use up the reserve. */
    struct meta_options options = {
        .path = controller->meta_path,
        .defaults = &controller->options.topic_defaults,
        .wal_bytes = controller->options.reserve_bytes / 8,
        .on_apply = controller_on_command,
        .lacks_room = controller_lacks_room,
        .failed = controller_failed,
        .arg = controller};
    const char *folder = controller->options.data_folder;
    enum err err = metadata_files_prepare(controller->env, folder, why);

    if (err == ERR_NONE && !controller_has_others(controller) &&
        metadata_files_are_lost(controller->env, folder)) {
        controller_note_damage(controller, METADATA_ALL);
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" has partitions, but neither meta.db nor "
                       "quorum/; if it belongs to a cluster, set cluster.peers",
                       folder);
    }
    if (err == ERR_NONE) {
        err = meta_open(controller->env, &options, &controller->meta, why);
    }
    if (err == ERR_DAMAGED) {
        controller_note_damage(controller, METADATA_TABLES);
    }
    return err;
}

static struct quorum_options
controller_quorum_options(struct controller *controller)
{
    uint64_t reserve_bytes = controller->options.reserve_bytes;
    /* Commits of offsets go on below the reserve: the entries that are kept
     * have to fit into it. */
    struct quorum_limits limits = {
        .command_bytes = CONTROLLER_COMMAND_BYTES + ENVELOPE_BYTES_MAX,
        .trailing_bytes = MIN(reserve_bytes / 4, TRAILING_BYTES_MAX),
        .disk_reserve_bytes = MAX(reserve_bytes, 1),
        .election_ms = ELECTION_MS};

    controller->machine =
        (struct quorum_machine){.apply = controller_apply,
                                .applied = controller_applied,
                                .checkpoint = controller_checkpoint,
                                .unwritten_bytes = controller_unwritten_bytes};
    return (struct quorum_options){.folder = controller->quorum_folder,
                                   .clean_start =
                                       controller->options.clean_start,
                                   .limits = limits,
                                   .machine = &controller->machine,
                                   .on_lead = controller_on_lead,
                                   .on_follow = controller_on_follow,
                                   .on_applied = controller_on_applied,
                                   .opening = controller_opening,
                                   .lacks_room = controller_lacks_room,
                                   .failed = controller_failed,
                                   .arg = controller};
}

static struct membership_peer *
controller_list_peers(const struct mesh_config *config, struct arena *arena)
{
    struct membership_peer *peers =
        arena_array(arena, config->peer_count, sizeof(*peers));

    for (size_t i = 0; i < config->peer_count; i++) {
        peers[i].node_id = config->peers[i].id;
        peers[i].address = config->peers[i].address;
    }
    return peers;
}

static void controller_on_doubted(void *arg)
{
    ((struct controller *)arg)->boot.may_lack_schemas = true;
}

static enum err controller_open_quorum(struct controller *controller,
                                       struct why *why)
{
    const struct mesh_config *peers = controller->options.peers;
    struct membership_options options = {
        .node_id = controller->options.node_id,
        .data_folder = controller->options.data_folder,
        .mesh = controller->mesh,
        .meta = controller->meta,
        .disk = &controller->disk.facts,
        .replaced = controller_on_replaced,
        .quorum = controller_quorum_options(controller),
        .installed = controller_on_installed,
        .doubted = controller_on_doubted,
        .joined = controller_on_joined,
        .left = controller_on_left};
    struct arena arena = {0};
    enum err err = ERR_NONE;

    controller_name_cluster(controller);
    if (peers != NULL && peers->peer_count > 0) {
        options.peers = controller_list_peers(peers, &arena);
        options.peers_count = (uint32_t)peers->peer_count;
        err = controller_disk_load(controller, why);
        err = err ? err : mesh_configure(controller->mesh, peers, why);
    }
    if (err == ERR_NONE) {
        err = membership_open(controller->env, &options,
                              &controller->membership, why);
    }
    arena_reset(&arena);
    if (err == ERR_DAMAGED) {
        controller_note_damage(controller, METADATA_ALL);
    } else if (err == ERR_DISK && read_errors_are_cause(why)) {
        controller_note_damage(controller, METADATA_UNREADABLE);
    }
    if (err != ERR_NONE) {
        return err;
    }
    controller->quorum = membership_quorum(controller->membership);
    controller_disk_note_quorum(controller);
    controller->boot.may_lack_schemas = quorum_may_lack_entries(
        controller->quorum, controller->disk.facts.is_only_voter);
    controller_news_start(controller);
    if (options.peers_count > 0) {
        controller_missing_begin(controller);
        controller_peers_start(controller);
    }
    return ERR_NONE;
}

enum err controller_set_peers(struct controller *controller,
                              const struct mesh_config *peers, struct why *why)
{
    struct arena arena = {0};
    enum err err = mesh_configure(controller->mesh, peers, why);

    if (err != ERR_NONE) {
        return err;
    }
    membership_set_peers(controller->membership,
                         controller_list_peers(peers, &arena),
                         (uint32_t)peers->peer_count);
    arena_reset(&arena);
    if (!controller->is_clustered) {
        controller_peers_start(controller);
        controller_watch_role(controller);
    }
    return ERR_NONE;
}

/* A new quorum syncs the data folder. If only log/ is new, its name needs a
 * sync too, or a power cut would take it with all records. */
static enum err controller_make_log_folder(struct controller *controller,
                                           struct why *why)
{
    struct disk *disk = controller->env->disk;
    const char *data_folder = controller->options.data_folder;
    enum err err = disk_make_folder(disk, controller->log_folder, why);

    if (err || !disk_exists(disk, controller->quorum_folder) ||
        metadata_files_see_partitions(controller->env, data_folder)) {
        return err;
    }
    return disk_sync_folder(disk, data_folder, why);
}

enum err controller_open(const struct controller_options *options,
                         struct controller **out, struct why *why)
{
    struct controller *controller = MEM_NEW(struct controller);
    enum err err;

    must((options->audit == NULL) == (options->audit_change == NULL));
    controller->options = *options;
    controller->env = loop_env(loops_at(options->loops, 0));
    controller->broker_epoch = -1;
    list_init(&controller->watches);
    controller->meta_path = mem_printf("%s/meta.db", options->data_folder);
    controller->quorum_folder = mem_printf("%s/quorum", options->data_folder);
    controller->log_folder = mem_printf("%s/log", options->data_folder);
    controller->incarnation = env_uuid(controller->env);
    controller->members =
        mem_zalloc(QUORUM_MEMBERS_MAX * sizeof(*controller->members));
    controller->intake = intake_new(controller);
    controller->forward = forward_new(controller);
    controller->catch_up = catch_up_new(controller);
    *out = controller;
    err = controller_make_log_folder(controller, why);
    if (err == ERR_NONE) {
        err = controller_open_meta(controller, why);
    }
    if (err == ERR_NONE) {
        controller->mesh = mesh_new(options->loops, options->node_id);
    }
    return err; /* a start that fails ends the process: nothing is freed */
}

enum err controller_start(
    struct controller *controller, struct controller_replicas *replicas,
    void (*ready)(void *arg, const struct controller_report *), struct why *why)
{
    controller->replicas = replicas;
    controller->ready = ready;
    return controller_open_quorum(controller, why);
}

static void controller_close_done(void *arg)
{
    struct controller *controller = arg;
    void (*closed)(void *) = controller->closed;
    void *closed_arg = controller->closed_arg;

    controller->replicas->free(controller->replicas);
    intake_free(controller->intake);
    forward_free(controller->forward);
    catch_up_free(controller->catch_up);
    liveness_free(controller->liveness);
    controller_missing_forget(controller);
    map_fini(&controller->claims);
    arena_reset(&controller->claims_arena);
    brokers_unref(controller->news.brokers);
    cluster_configs_unref(controller->news.configs);
    mem_free(controller->members);
    mem_free(controller->clocks.peers);
    arena_reset(&controller->boot.opening);
    arena_reset(&controller->remedy_arena);
    mem_free(controller->meta_path);
    mem_free(controller->quorum_folder);
    mem_free(controller->log_folder);
    mesh_free(controller->mesh);
    mem_free(controller);
    closed(closed_arg);
}

static void controller_mesh_stopped(void *arg)
{
    struct controller *controller = arg;

    meta_close(controller->meta, controller_close_done, controller);
}

static void controller_quorum_closed(void *arg)
{
    struct controller *controller = arg;

    mesh_stop(controller->mesh, controller_mesh_stopped, controller);
}

/* A checkpoint that did not succeed makes the next start longer, no more. */
static void controller_last_checkpoint(void *arg, enum err err)
{
    struct controller *controller = arg;

    (void)err;
    controller_peers_stop(controller);
    membership_close(controller->membership, controller_quorum_closed,
                     controller);
}

static void controller_logs_closed(struct controller *controller)
{
    quorum_checkpoint(controller->quorum, controller_last_checkpoint,
                      controller);
}

void controller_close_logs(struct controller *controller)
{
    if (controller->closed != NULL && !controller->closing_logs &&
        controller->changes_count == 0) {
        controller->closing_logs = true;
        controller->replicas->close(controller->replicas,
                                    controller_logs_closed);
    }
}

void controller_close(struct controller *controller, void (*done)(void *arg),
                      void *arg)
{
    controller->closing = true;
    controller->closed = done;
    controller->closed_arg = arg;
    catch_up_review(controller->catch_up);
    controller_close_logs(controller);
}

void controller_await_queues(struct controller *controller, uint64_t index)
{
    meta_await_queues(controller->meta, index);
}

const struct image *controller_image(const struct controller *controller)
{
    return meta_image(controller->meta);
}

const struct state *controller_state(const struct controller *controller)
{
    must(loop_is_current(controller_loop(controller)));
    return meta_state(controller->meta);
}

void controller_wait_db(struct controller *controller, struct db_wait *wait)
{
    must(loop_is_current(controller_loop(controller)));
    meta_wait_db(controller->meta, wait);
}

struct db_wal controller_db_wal(const struct controller *controller)
{
    return meta_db_wal(controller->meta);
}

struct quorum_files controller_quorum_files(const struct controller *controller)
{
    return quorum_files(controller->quorum);
}

struct loop *controller_loop(const struct controller *controller)
{
    return loops_at(controller->options.loops, 0);
}

bool controller_was_clean(const struct controller *controller)
{
    return quorum_was_clean(controller->quorum);
}

const char *controller_log_folder(const struct controller *controller)
{
    return controller->log_folder;
}

uint64_t controller_starts(const struct controller *controller)
{
    return quorum_starts(controller->quorum);
}

bool controller_has_store(const struct controller *controller)
{
    return controller->options.has_store;
}

int32_t controller_node_id(const struct controller *controller)
{
    return controller->options.node_id;
}

struct membership *controller_membership(const struct controller *controller)
{
    return controller->membership;
}

bool controller_is_clustered(const struct controller *controller)
{
    return controller->is_clustered;
}

struct audit *controller_audit(const struct controller *controller)
{
    return controller->options.audit;
}

struct mesh *controller_mesh(const struct controller *controller)
{
    return controller->mesh;
}
