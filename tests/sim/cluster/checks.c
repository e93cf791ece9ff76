/* checks.c - the invariants. They go by the true time and the intended configs,
 * and never trust a broker's start offset. */
#include "cluster/replica/wall_core.h"
#include "sim/cluster/world.h"
#include "storage/files/names.h"

enum {
    HEAL_MS = 120000,
    PATIENCE_MS = 20000,
    LOOK_MS = 1000,
    CLEANUP_MS = 30000
};

static bool is_expired(const struct partition *p, const struct sent *record)
{
    const struct topic_intent *topic = p->topic;
    int64_t age_ms = true_wall_ms() - record->time_ms;

    return (topic->retention_ms > 0 && age_ms >= topic->retention_ms) ||
           (topic->retention_bytes > 0 &&
            p->sent_bytes - record->bytes_before > topic->retention_bytes);
}

/* Whether the record is committed, and nothing allows its deletion. */
static bool is_needed(const struct partition *p, int id)
{
    const struct sent *record = &p->records[id];

    if (p->topic->is_compacted &&
        (record->is_replaced ||
         (record->is_tombstone &&
          true_wall_ms() - record->time_ms >= TOMBSTONE_MS))) {
        return false;
    }
    return record->offset >= p->trim_asked && !is_expired(p, record);
}

/* Crashes and power cuts must not make a healthy disk look damaged. */
void check_log_line(const char *line)
{
    if (!world.has_damage && (strstr(line, "damaged") != NULL ||
                              strstr(line, "rebuilt \"") != NULL)) {
        wrong("a false alarm: %s", line);
    }
}

/* ---- what clients see ---- */

void check_committed(struct partition *p, struct found found)
{
    struct sent *record = &p->records[found.id];

    must(found.id >= 0 && found.id < p->record_count);
    /* After a forced election, only the store counts. A batch that is sent
     * again may then be stored twice. */
    if (record->offset == found.offset ||
        (p->topic->is_forced && found.offset >= p->tiered_end)) {
        return;
    }
    if (record->offset >= 0 && !p->topic->is_forced) {
        wrong("%s: record %d is at the offsets %lld and %lld", p->name,
              found.id, (long long)record->offset, (long long)found.offset);
    }
    for (int id = 0; id < p->record_count; id++) {
        if (p->records[id].offset == found.offset) {
            wrong("%s: offset %lld has the records %d and %d", p->name,
                  (long long)found.offset, id, found.id);
        }
    }
    record->offset = record->offset < 0 ? found.offset : record->offset;
}

void check_complete(const struct partition *p, int64_t from,
                    const struct found_list *list, int broker)
{
    for (int id = 0; id < p->record_count; id++) {
        int64_t offset = p->records[id].offset;

        if (offset >= from && offset < list->end && is_needed(p, id) &&
            !records_have(list, p, id)) {
            wrong("%s: broker %d lacks offset %lld", p->name, broker,
                  (long long)offset);
        }
    }
}

/* ---- each cut and removal of a segment ---- */

static struct removal {
    const struct partition *partition; /* NULL: it concerns no records */
    struct found_list records;
    struct arena arena;
} removal;

static void removal_begin(struct machine *machine, const char *path)
{
    const struct node *node = &world.nodes[machine->id];

    objects_check_removal(machine, path);
    each_partition(p)
    {
        size_t length = strlen(p->folder);

        if (strncmp(path, p->folder, length) != 0) {
            continue;
        }
        if (path[length] == '\0') {
            removal.partition = p;
            removal.records = records_on_disk(node, p, &removal.arena);
        } else if (path[length] == '/' && (names_ends_with(path, ".log") ||
                                           names_ends_with(path, ".swap"))) {
            removal.partition = p;
            records_parse(folder_read(node_disk(node), path, &removal.arena),
                          &removal.records, &removal.arena);
        }
    }
}

static void removal_add_files(const struct node *node, const char *folder,
                              const char *suffix, struct found_list *list)
{
    struct arena *arena = &removal.arena;
    struct paths files = folder_files(node_disk(node), folder, suffix, arena);

    for (int i = 0; i < files.count; i++) {
        records_parse(folder_read(node_disk(node), files.items[i], arena), list,
                      arena);
    }
}

/* After a power cut, some records are only in the write-ahead log. */
static struct found_list removal_list_all(const struct node *node)
{
    struct found_list list =
        records_on_disk(node, removal.partition, &removal.arena);

    removal_add_files(node, "/data/log", ".wal", &list);
    return list;
}

static bool removal_has_saved(const struct node *node, int id)
{
    struct found_list list = {0};

    removal_add_files(node, removal.partition->folder, ".cut", &list);
    return records_have(&list, removal.partition, id);
}

/* A replica may drop a record if it has moved away, or is out of sync. Enough
 * others must then have it, unless a fault has taken it from one of them. */
static void removal_check_others(const struct node *remover, int id,
                                 struct found_list *lists)
{
    const struct partition *p = removal.partition;
    int holders = 0;
    int excused = remover->is_harmed;

    each_node(node)
    {
        if (node == remover) {
            continue;
        }
        if (lists[node->id].count == 0) {
            lists[node->id] = removal_list_all(node);
        }
        if (records_have(&lists[node->id], p, id)) {
            holders++;
            /* No CRC covers a batch's epoch. If a fault has changed it on the
             * leader, a follower saves the batch and fetches it again. */
            excused += node->is_harmed && removal_has_saved(remover, id);
        } else {
            excused += node->is_harmed;
        }
    }
    if (holders == 0 || holders + excused <= p->topic->replicas / 2) {
        wrong("%s: broker %d gives up offset %lld, and %d others have it",
              p->name, remover->id, (long long)p->records[id].offset, holders);
    }
}

static void removal_end(struct machine *machine)
{
    const struct partition *p = removal.partition;
    const struct node *node = &world.nodes[machine->id];
    struct found_list lists[MACHINES_MAX] = {0};
    struct found_list *left = &lists[node->id];

    for (int i = 0; i < removal.records.count; i++) {
        struct found found = removal.records.items[i];

        if (!is_needed(p, found.id) || found.offset < p->tiered_end ||
            p->records[found.id].offset != found.offset) {
            continue;
        }
        if (left->count == 0) {
            *left = records_on_disk(node, p, &removal.arena);
        }
        if (!records_have(left, p, found.id)) {
            removal_check_others(node, found.id, lists);
        }
    }
    arena_reset(&removal.arena);
    removal = (struct removal){0};
    objects_end_removal();
}

void checks_open(void)
{
    sys.before_removal = removal_begin;
    sys.after_removal = removal_end;
}

/* ---- after the faults ---- */

/* A replica that has a deleted value must also have a later record of its key.
 */
static void check_deleted_keys(const struct partition *p,
                               const struct found_list *list, int broker,
                               struct arena *arena)
{
    int64_t *ends =
        arena_array(arena, (size_t)p->record_count + 16, sizeof(*ends));

    for (int i = 0; i < list->count; i++) {
        const struct sent *record = &p->records[list->items[i].id];

        ends[record->key] =
            record->is_tombstone ? 0 : list->items[i].offset + 1;
    }
    for (int id = 0; id < p->record_count; id++) {
        const struct sent *record = &p->records[id];
        int64_t end = ends[record->key];

        if (record->is_tombstone && end > 0 && end <= record->offset) {
            wrong(
                "%s: broker %d keeps offset %lld without its tombstone at %lld",
                p->name, broker, (long long)end - 1, (long long)record->offset);
        }
    }
}

/* Whether more than two segments hold only records that should be gone. */
static bool wastes_space(const struct node *node, const struct partition *p,
                         struct arena *arena)
{
    struct paths files =
        folder_files(node_disk(node), p->folder, ".log", arena);
    struct found_list third = {0};
    struct found last;

    if (files.count <= 3) {
        return false;
    }
    records_parse(folder_read(node_disk(node), files.items[2], arena), &third,
                  arena);
    if (third.count == 0) {
        return false;
    }
    last = third.items[third.count - 1];
    return last.offset < MAX(p->trim_done, p->local_start) ||
           is_expired(p, &p->records[last.id]);
}

static void check_replica(const struct node *node, const struct partition *p)
{
    struct arena arena = {0};
    int64_t end_ms = now_ms() + CLEANUP_MS;
    struct found_list list;

    while (folder_files(node_disk(node), p->folder, ".swap", &arena).count >
               0 &&
           now_ms() < end_ms) {
        sleep_ms(1);
    }
    list = records_on_disk(node, p, &arena);
    list.end = INT64_MAX;
    check_complete(p, p->local_start, &list, node->id);
    check_deleted_keys(p, &list, node->id, &arena);
    while (wastes_space(node, p, &arena)) {
        /* Retention distrusts a clock that was corrected forwards. */
        if (now_ms() >
            end_ms + (world.had_slow_clock ? WALL_SECOND_LOOK_MS : 0)) {
            wrong("%s: broker %d keeps expired segments", p->name, node->id);
        }
        sleep_ms(LOOK_MS);
    }
    arena_reset(&arena);
}

/* A fault may destroy the only copy of a record that was never acknowledged.
 * The other checks notice if the status advises a loss of any other record. */
static void follow_advice(void)
{
    const char *advice =
        strstr(command_output, "`tidemark cluster accept-loss");

    if (advice != NULL) {
        advice = strchr(advice, ' ') + 1;
        node_command(any_node(), "%.*s --yes --data /data",
                     (int)strcspn(advice, "`"), advice);
    }
}

static bool is_healthy(void)
{
    return node_command(any_node(), "cluster status --data /data") == 0 &&
           strstr(command_output, "All copies are in sync") != NULL;
}

/* Only a verification finds the damage in a file that nobody reads. */
static void await_health(int64_t end_ms)
{
    int64_t patient_until_ms = now_ms() + PATIENCE_MS;

    sleep_ms(LOOK_MS);
    while (!is_healthy() ||
           node_command(any_node(), "cluster verify --data /data") != 0 ||
           !is_healthy()) {
        if (now_ms() > end_ms) {
            wrong("the cluster does not become healthy");
        }
        if (now_ms() > patient_until_ms) {
            follow_advice();
        }
        sleep_ms(LOOK_MS);
    }
}

static void await_writes(int64_t end_ms)
{
    int64_t ends[PARTITIONS_MAX] = {0};

    each_partition(p)
    {
        ends[p - world.partitions] = p->acknowledged_end;
    }
    each_partition(p)
    {
        while (p->acknowledged_end == ends[p - world.partitions]) {
            if (now_ms() > end_ms) {
                wrong("%s takes no writes", p->name);
            }
            sleep_ms(LOOK_MS / 10);
        }
    }
}

/* Only retention, a trim or compaction may take a record from the workers. */
static void await_workers(const struct partition *p, int count)
{
    int64_t end_ms = now_ms() + HEAL_MS;

    for (int id = 0; id < count; id++) {
        while (is_needed(p, id) && !p->records[id].is_accepted) {
            if (now_ms() > end_ms) {
                wrong("%s: no worker gets offset %lld", p->name,
                      (long long)p->records[id].offset);
            }
            sleep_ms(LOOK_MS / 10);
        }
    }
}

void check_cluster(void)
{
    int64_t end_ms = now_ms() + HEAL_MS;
    int counts[PARTITIONS_MAX] = {0};

    each_partition(p)
    {
        counts[p - world.partitions] =
            partition_has_workers(p) ? p->record_count : 0;
    }
    await_health(end_ms);
    await_writes(end_ms);
    objects_await_work(now_ms() + HEAL_MS);
    each_partition(p)
    {
        int64_t start = client_start_offset(p);
        unsigned replicas;

        if (start >= 0 && start < p->trim_done) {
            wrong("%s: the trimmed offset %lld is back", p->name,
                  (long long)start);
        }
        while (__builtin_popcount(replicas = client_replicas(p)) !=
               p->topic->replicas) {
            if (now_ms() > end_ms + HEAL_MS) {
                wrong("%s: the move does not end", p->name);
            }
            sleep_ms(LOOK_MS);
        }
        each_node(node)
        {
            if (replicas >> node->id & 1) {
                check_replica(node, p);
            }
        }
    }
    each_partition(p)
    {
        await_workers(p, counts[p - world.partitions]);
        if (partition_is_tiered(p) && !client_read_all(p, now_ms() + HEAL_MS)) {
            wrong("%s: a reader does not reach the end", p->name);
        }
    }
    each_node(node)
    {
        node->is_harmed = false;
    }
}
