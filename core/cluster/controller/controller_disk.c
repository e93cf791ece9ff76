/* controller_disk.c - keeps log/.disk, and tells the cluster whether this
 * broker's data folder is the registered one; see disk_record_core.h.
 *
 * Only a broker with peers writes the file, from feature level 8 on. */
#include "cluster/controller/controller_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "cluster/controller/metadata_files.h"

enum {
    DISK_RECORD_BYTES_MAX = 4096,
    DISK_DOUBT_MS = 1000, /* a single heartbeat may be late */
};

static const struct broker *disk_registered(const struct controller *controller)
{
    return brokers_find(meta_state(controller->meta)->brokers,
                        controller->options.node_id);
}

static bool disk_is_recorded(const struct controller *controller)
{
    return meta_state(controller->meta)->schema_version >=
           STATE_SCHEMA_OF_FEATURES;
}

static char *disk_record_path(const struct controller *controller)
{
    return mem_printf("%s/.disk", controller->log_folder);
}

/* A full disk has no room for a second file, but the record fits into the block
 * of the first. A torn record counts as none. */
static enum err disk_write_record(struct disk *disk, const char *path,
                                  struct str bytes, struct why *why)
{
    enum err err = disk_replace(disk, path, bytes.ptr, bytes.len, why);

    return err == ERR_FULL && disk_exists(disk, path)
               ? disk_write_synced(disk, path, bytes.ptr, bytes.len, why)
               : err;
}

/* An outdated file would make the folder look old, so no file is better than
 * one that could not be replaced. record: NULL removes it. */
static void disk_store(struct controller *controller,
                       const struct disk_record *record)
{
    struct disk *disk = controller->env->disk;
    char *path = disk_record_path(controller);
    struct arena arena = {0};
    struct why why;
    bool is_stored = false;

    if (record != NULL) {
        struct str bytes = disk_record_encode(record, &arena);

        controller->disk.facts.record = *record;
        controller->disk.facts.has_record = true;
        controller->disk.is_stored = true;
        is_stored = !disk_write_record(disk, path, bytes, &why);
        if (!is_stored) {
            trace(TRACE_WARN, "%s; the next start tries again", why.text);
        }
    }
    if (!is_stored && disk_remove(disk, path, NULL) == ERR_NONE &&
        disk_sync_parent(disk, path, &why) != ERR_NONE) {
        trace(TRACE_WARN, "%s", why.text);
    }
    controller->disk.is_durable = is_stored;
    arena_reset(&arena);
    mem_free(path);
}

static bool disk_has_stored(const struct controller_disk *disk,
                            const struct disk_record *record)
{
    struct arena arena = {0};
    bool has_stored = disk->is_durable &&
                      str_eq(disk_record_encode(record, &arena),
                             disk_record_encode(&disk->facts.record, &arena));

    arena_reset(&arena);
    return has_stored;
}

enum err controller_disk_load(struct controller *controller, struct why *why)
{
    struct disk_facts *facts = &controller->disk.facts;
    const struct broker *registered = disk_registered(controller);
    char *path = disk_record_path(controller);
    char *bytes = NULL;
    size_t count = 0;
    int32_t owner;

    facts->has_record =
        disk_read_all(controller->env->disk, path, DISK_RECORD_BYTES_MAX,
                      &bytes, &count, NULL) == ERR_NONE &&
        disk_record_decode(str_sub(bytes, count), &facts->record);
    mem_free(bytes);
    mem_free(path);
    facts->has_partitions = metadata_files_see_partitions(
        controller->env, controller->options.data_folder);
    facts->known_disk_id = registered != NULL ? registered->disk_id : -1;
    owner = quorum_node_id(facts->record.member);
    if (!facts->has_record || owner == controller->options.node_id) {
        return ERR_NONE;
    }
    return why_set(
        why, ERR_INVALID,
        "\"%s\" belongs to the node with node.id=%d, this one has node.id=%d: "
        "set it back, mount this broker's own volume there, or choose another "
        "data folder with --set node.data_dir=PATH",
        controller->log_folder, owner, controller->options.node_id);
}

void controller_disk_note_quorum(struct controller *controller)
{
    struct disk_facts *facts = &controller->disk.facts;
    struct quorum_member members[QUORUM_MEMBERS_MAX];

    facts->member = quorum_self(controller->quorum);
    facts->last_index = quorum_last(controller->quorum);
    facts->is_only_voter = quorum_members(controller->quorum, members) == 1 &&
                           members[0].id == facts->member;
}

int64_t controller_disk_id(const struct controller *controller)
{
    const struct broker *registered = disk_registered(controller);

    return registered != NULL && disk_is_recorded(controller)
               ? registered->disk_id
               : (int64_t)(quorum_self(controller->quorum) >> 32);
}

/* The id for a folder without records. A broker that had no replica keeps the
 * id of its generation. */
static int64_t disk_new_id(const struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);
    struct topic *topic;
    uint32_t random;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        if (topic_has_replica_on(topic, controller->options.node_id)) {
            env_random(controller->env, &random, sizeof(random));
            return 1 + random % INT32_MAX;
        }
    }
    return (int64_t)(quorum_self(controller->quorum) >> 32);
}

static void disk_tell(const struct controller *controller,
                      const struct broker *registered,
                      struct disk_verdict verdict)
{
    if (verdict.is_old) {
        trace(TRACE_WARN,
              "\"%s\" is older than this broker's last run, as after a "
              "restored snapshot: it keeps its records, and copies the newer "
              "ones from other brokers",
              controller->options.data_folder);
    } else if (registered != NULL && registered->disk_id != verdict.disk_id &&
               !controller->disk.facts.has_partitions) {
        trace(TRACE_WARN,
              "\"%s\" is empty, but this broker has run before: it copies its "
              "partitions from other brokers. If a volume is not mounted, "
              "stop the broker, mount it and start again",
              controller->log_folder);
    }
}

void controller_disk_register(struct controller *controller,
                              struct command_register_broker *command)
{
    const struct broker *registered = disk_registered(controller);
    const struct disk_facts *facts = &controller->disk.facts;
    struct disk_verdict verdict;
    struct disk_record record;

    if (!disk_is_recorded(controller)) {
        command->disk_id = controller_disk_id(controller);
        disk_store(controller, NULL); /* an older program may run next */
        return;
    }
    verdict = disk_judge(facts, registered, disk_new_id(controller));
    if (!controller->disk.is_judged) {
        controller->disk.is_judged = true;
        controller->disk.was_registered =
            facts->has_record && registered != NULL &&
            registered->disk_id == verdict.disk_id && !verdict.is_old;
        disk_tell(controller, registered, verdict);
    }
    record =
        disk_record_next(facts, registered, verdict, controller->incarnation);
    /* Peers drop their links during a slow write, so the registration is
     * repeated. Another write would make them drop the links again. */
    if (!disk_has_stored(&controller->disk, &record)) {
        disk_store(controller, &record);
    }
    command->disk_id = verdict.disk_id;
    command->is_checked = true;
    command->is_old = verdict.is_old;
    controller->disk.was_old |= verdict.is_old;
}

void controller_disk_review(struct controller *controller)
{
    const struct broker *registered = disk_registered(controller);

    if (controller->is_clustered && !controller->disk.is_stored &&
        registered != NULL && disk_is_recorded(controller)) {
        disk_store(controller, &(struct disk_record){
                                   .member = controller->disk.facts.member,
                                   .disk_id = registered->disk_id,
                                   .epoch = registered->epoch,
                                   .runs = {controller->incarnation},
                                   .runs_count = 1});
    }
}

void controller_disk_mark_old(struct controller *controller)
{
    const struct disk_facts *facts = &controller->disk.facts;
    int64_t disk_id =
        facts->has_record ? facts->record.disk_id : facts->known_disk_id;

    if (disk_id >= 0 && (facts->has_record || facts->has_partitions)) {
        disk_store(controller, &(struct disk_record){.member = facts->member,
                                                     .disk_id = disk_id});
    }
}

void controller_disk_note_command(struct controller *controller,
                                  const struct state_result *result)
{
    const struct disk_facts *facts = &controller->disk.facts;
    const struct broker *registered;

    if (!controller->is_clustered || controller->disk.is_stored ||
        controller->opened || result->origin_index <= facts->last_index ||
        (facts->has_record && facts->record.member != facts->member)) {
        return;
    }
    registered = disk_registered(controller);
    if (registered != NULL && registered->epoch <= (int64_t)facts->last_index &&
        uuid_eq(registered->incarnation, result->origin)) {
        controller_disk_mark_old(controller);
    }
}

void controller_disk_note_end(struct controller *controller, int64_t end)
{
    struct controller_disk *disk = &controller->disk;
    int64_t now_ms = env_now_ms(controller->env);

    if (end <= (int64_t)quorum_last(controller->quorum) + 1 ||
        !membership_is_voter(controller->membership)) {
        disk->is_in_doubt = false;
    } else if (!disk->is_in_doubt) {
        disk->is_in_doubt = true;
        disk->doubt_ms = now_ms;
    } else if (now_ms - disk->doubt_ms >= DISK_DOUBT_MS) {
        disk->is_in_doubt = false;
        controller_disk_mark_old(controller);
        membership_abstain(controller->membership);
    }
}

bool controller_had_old_folder(const struct controller *controller)
{
    return controller->disk.was_old;
}

bool controller_had_own_logs(const struct controller *controller)
{
    return controller->disk.was_registered;
}
