/* faults.c - the kinds of faults, and the rounds in which they come.
 *
 * Crashes, cuts and failing disks hit any broker. In each round, only one
 * broker gets wrong files, a wrong clock or a wrong config: the suspect. Two
 * brokers have each acknowledged record, so one good copy always remains. */
#include "sim/cluster/world.h"

#include "storage/files/checked.h"
#include <signal.h>
#include <stdlib.h>

enum {
    ROUND_FAULTS = 25,
    PAUSE_MS = 2500,
    DOWN_MS = 8000,
    KINDS_PERCENT = 30,
    FORCE_TRIES = 20
};

static struct node *suspect;
static struct partition *target; /* of most harm to files */
static struct disk *snapshot;    /* of the suspect's log/ */
static struct arena scratch;     /* of one fault */

static int any_time_ms(void)
{
    return random_below(chance(50) ? DOWN_MS : DOWN_MS / 10);
}

static struct partition *any_partition(void)
{
    return &world.partitions[random_below(world.partition_count)];
}

/* ---- processes ---- */

static void stop_node(struct node *node)
{
    say("FAULT: broker %d is stopped", node->id);
    node_stop(node, SIGTERM, any_time_ms());
}

static void kill_node(struct node *node)
{
    say("FAULT: broker %d is killed", node->id);
    node_stop(node, SIGKILL, any_time_ms());
}

static void cut_power(struct node *node)
{
    say("FAULT: broker %d loses its power", node->id);
    machine_cut_power(node->program.machine);
    node->down_until_ms = now_ms() + any_time_ms();
}

static void take_down(struct node *node)
{
    static void (*const ways[])(struct node *) = {stop_node, kill_node,
                                                  cut_power};

    ANY_OF(ways)(node);
}

static void take_all_down(struct node *first)
{
    take_down(first);
    each_node(node)
    {
        take_down(node);
    }
}

static void cut_all_power(struct node *any)
{
    each_node(node)
    {
        cut_power(node);
    }
}

static void pause_node(struct node *node)
{
    int ms = any_time_ms();

    say("FAULT: broker %d stands still for %d ms", node->id, ms);
    node->program.machine->paused_until_ms = now_ms() + ms;
}

/* ---- the network, and disks that keep their data ---- */

static void mend_links(void)
{
    for (int id = 0; id < MACHINES_MAX; id++) {
        memset(sys.machines[id].is_cut, 0, sizeof(sys.machines[id].is_cut));
    }
}

static void cut_links(struct node *node)
{
    bool is_total = chance(50);

    say("FAULT: all links work again");
    mend_links();
    for (int id = chance(70) ? 1 : MACHINES_MAX; id <= world.node_count; id++) {
        if (id != node->id && (is_total || chance(50))) {
            bool is_one_way = !is_total && chance(30);

            say("FAULT: the link %d %s %d is cut", node->id,
                is_one_way ? "->" : "<->", id);
            sys.machines[node->id].is_cut[id] = true;
            sys.machines[id].is_cut[node->id] = !is_one_way;
        }
    }
}

static void slow_disk(struct node *node)
{
    static const int times_ms[] = {1, 1, 5, 30, 200};
    int ms = ANY_OF(times_ms);

    say("FAULT: the syncs of broker %d take up to %d ms", node->id, ms);
    node->program.machine->sync_us = ms * 1000;
}

static void fail_sync(struct node *node)
{
    static const char *const suffixes[] = {".log", ".log", ".wal", "-wal", ""};

    node->program.machine->failing_sync = ANY_OF(suffixes);
    say("FAULT: broker %d will fail to sync *%s", node->id,
        node->program.machine->failing_sync);
}

static void free_disks(void)
{
    each_node(node)
    {
        simdisk_limit(node->program.machine->disk, UINT64_MAX);
    }
}

static void fill_disk(struct node *node)
{
    struct simdisk *disk = node->program.machine->disk;
    int left = random_below(chance(50) ? 1 << 20 : 4096);

    say("FAULT: only the disk of broker %d is full, with %d bytes left",
        node->id, left);
    free_disks();
    simdisk_allot_sectors(disk);
    simdisk_limit(disk, simdisk_used_bytes(disk) + (uint64_t)left);
}

/* ---- operators ---- */

static void trim(struct node *any)
{
    struct partition *p = chance(50) ? target : any_partition();
    int offset = random_below(p->acknowledged_end + 1);

    if (!p->topic->is_compacted) {
        say("FAULT: %s is trimmed to offset %d", p->name, offset);
        client_trim(p, offset);
    }
}

static void move(struct node *first)
{
    struct partition *p = chance(50) ? target : any_partition();
    int32_t replicas[MACHINES_MAX] = {0};

    for (int i = 0; i < p->topic->replicas; i++) {
        replicas[i] = (first->id - 1 + i) % world.node_count + 1;
    }
    say("FAULT: %s moves to the brokers from %d on", p->name, first->id);
    client_move(p, replicas);
}

static void elect(struct node *any)
{
    struct partition *p = chance(50) ? target : any_partition();

    say("FAULT: the preferred leader of %s is elected", p->name);
    client_elect(p);
}

static void exchange_volumes(struct node *one, struct node *other)
{
    struct simdisk *spare = simdisk_open();

    say("FAULT: brokers %d and %d exchange log/", one->id, other->id);
    node_stop(one, SIGTERM, DAY_MS);
    node_stop(other, SIGTERM, 0);
    one->down_until_ms = 0;
    free_disks();
    folder_copy(node_disk(one), simdisk_disk(spare), "/data/log");
    folder_copy(node_disk(other), node_disk(one), "/data/log");
    folder_copy(simdisk_disk(spare), node_disk(other), "/data/log");
    simdisk_close(spare);
}

static void swap_volumes(struct node *one)
{
    struct node *other = &world.nodes[one->id % world.node_count + 1];

    if (disk_exists(node_disk(one), "/data/log/.disk") &&
        disk_exists(node_disk(other), "/data/log/.disk")) {
        exchange_volumes(one, other);
        sleep_ms(random_below(PAUSE_MS));
        exchange_volumes(one, other);
    }
}

/* ---- tiered storage ---- */

static void set_stores(enum store_fault fault)
{
    each_node(node)
    {
        store_set_fault(node, fault);
    }
}

static void harm_store(struct node *node)
{
    enum store_fault fault = (enum store_fault)random_below(STORE_SLOW + 1);

    set_stores(chance(50) ? fault : STORE_WELL);
    store_set_fault(node, fault);
}

static void claim_store(struct node *any)
{
    store_set_claimed(store_claimed_ms() == INT64_MAX);
}

static void switch_tiering(struct node *node)
{
    const struct partition *p = chance(50) ? target : any_partition();

    if (partition_is_tiered(p) && !p->topic->is_forced) {
        node_command(
            node,
            "topic alter %s --config remote.storage.enable=%s --config "
            "remote.log.delete.on.disable=true --yes --server 127.0.0.%d:%d",
            p->topic->name, p->is_switched_off ? "true" : "false", node->id,
            KAFKA_PORT);
    }
}

/* The leader writes alone for so long. Then the other replica is elected. */
static bool force_other(struct partition *p, struct node *leader,
                        struct node *other, int alone_ms)
{
    say("FAULT: broker %d will be forced to lead %s", other->id, p->name);
    node_stop(other, SIGTERM, DAY_MS);
    sleep_ms(alone_ms);
    node_stop(leader, SIGKILL, DAY_MS);
    other->down_until_ms = 0;
    store_set_claimed(true); /* so that its own records stay on its disk */
    for (int i = 0; i < FORCE_TRIES && p->leader != other->id; i++) {
        sleep_ms(1000);
        if (p->leader < 0 && other->program.process != NULL) {
            node_command(
                other,
                "cluster elect %s --partition 0 --broker %d --yes --data /data",
                p->topic->name, other->id);
        }
    }
    (void)client_read_all(p, now_ms() + SEGMENT_MS);
    store_set_claimed(false);
    return p->leader == other->id;
}

/* The new leader is short. Or the store is away, and the first leader is
 * elected again later, with a longer log that differs from the store. */
static void force_election(struct node *any)
{
    struct partition *p = &world.partitions[world.partition_count - 1];
    struct node *first = &world.nodes[MAX(p->leader, 0)];
    unsigned others = client_replicas(p) & ~(1u << first->id);
    struct node *second = &world.nodes[__builtin_ffs((int)others >> 1)];
    bool forks = chance(50);

    if (!p->topic->is_forced || first->id == 0 ||
        __builtin_popcount(others) != 1 || chance(60)) {
        return;
    }
    set_stores(forks ? STORE_AWAY : STORE_WELL);
    if (force_other(p, first, second, (1 + forks) * DOWN_MS) && forks) {
        set_stores(STORE_WELL);
        (void)force_other(p, second, first, DOWN_MS);
    }
    first->down_until_ms = second->down_until_ms = 0;
}

/* ---- the suspect ---- */

static void set_clock(struct node *any)
{
    static const int minutes[] = {0, 2, 5, 30, 120, 40 * 1440};
    int skew = ANY_OF(minutes);

    skew = chance(60) ? skew : -skew;
    world.had_slow_clock |= skew < -60;
    world.had_fast_clock |= skew > 0;
    say("FAULT: the clock of broker %d is off by %d min", suspect->id, skew);
    suspect->program.machine->skew_ms = skew * INT64_C(60000);
}

static void set_defaults(struct node *any)
{
    static const char *const settings[] = {
        "defaults.config['retention.ms'] = 1000",
        "defaults.config['retention.bytes'] = 1",
        "defaults.config['cleanup.policy'] = 'compact'",
        "defaults.config['min.insync.replicas'] = 1",
        "storage.flush = 'async'"};

    suspect->wrong_setting = ANY_OF(settings);
    say("FAULT: broker %d gets %s", suspect->id, suspect->wrong_setting);
    take_down(suspect);
}

/* Gives the suspect's disk, while the broker is down. */
static struct disk *begin_harm(void)
{
    if (suspect->program.process != NULL) {
        take_down(suspect);
    }
    suspect->is_harmed = true;
    return node_disk(suspect);
}

static void flip_bit(const char *path, int position)
{
    say("FAULT: broker %d has a flipped bit in %s at %d", suspect->id, path,
        position);
    suspect->is_harmed = true;
    simdisk_rot(suspect->program.machine->disk, path, (uint64_t)position,
                (uint8_t)(1 << random_below(8)));
}

/* Write-ahead files end with many zeros, where harm would change nothing. */
static int any_position(const char *path)
{
    struct str content = folder_read(node_disk(suspect), path, &scratch);

    while (content.len > 0 && content.ptr[content.len - 1] == 0) {
        content.len--;
    }
    return random_below((int64_t)content.len + 1);
}

static void remove_file(const char *path)
{
    say("FAULT: broker %d loses %s", suspect->id, path);
    must(!disk_remove(node_disk(suspect), path, NULL));
}

static void shorten_file(const char *path, int bytes)
{
    struct file *file;

    say("FAULT: broker %d keeps %d bytes of %s", suspect->id, bytes, path);
    must(!file_open(node_disk(suspect), path, FILE_WRITE, &file, NULL));
    must(!file_truncate(file, (uint64_t)bytes, NULL));
    file_close(file);
}

static void harm_any_file(const char *folder, const char *suffix)
{
    struct paths files = folder_files(begin_harm(), folder, suffix, &scratch);
    const char *path =
        files.count == 0 ? NULL : files.items[random_below(files.count)];

    if (path != NULL && chance(33)) {
        remove_file(path);
    } else if (path != NULL) {
        int position = any_position(path);

        (chance(50) ? flip_bit : shorten_file)(path, position);
    }
    folder_sync_all(node_disk(suspect));
}

static void harm_file(struct node *any)
{
    harm_any_file(target->folder, chance(50) ? ".log" : "");
}

static void harm_wal(struct node *any)
{
    (chance(50) ? cut_all_power : cut_power)(suspect);
    harm_any_file("/data/log", ".wal");
}

static void rot(struct node *any)
{
    struct paths files = folder_files(node_disk(suspect), target->folder,
                                      chance(50) ? ".log" : "", &scratch);

    if (files.count > 0) {
        const char *path = files.items[random_below(files.count)];

        flip_bit(path, any_position(path));
        target->unverified_until_ms = now_ms() + 2 * CHECKED_MS;
    }
}

/* As `rm BASE.*` or `rm *.SUFFIX`, most often for the oldest segment. The list
 * of leader epochs may go too. */
static void remove_by_pattern(struct node *any)
{
    struct paths files =
        folder_files(begin_harm(), target->folder, "", &scratch);
    int percent = random_below(100);
    bool is_prefix = percent < 70;
    bool takes_epochs = percent < 30;
    const char *model;
    size_t stem;

    if (files.count == 0) {
        return;
    }
    model = files.items[chance(40) ? 0 : random_below(files.count)];
    stem = strcspn(model, ".");
    for (int i = 0; i < files.count; i++) {
        const char *path = files.items[i];
        bool matches =
            is_prefix ? strncmp(path, model, stem) == 0
                      : strcmp(path + strcspn(path, "."), model + stem) == 0;

        if (matches || (takes_epochs && strstr(path, "leader-epoch") != NULL)) {
            remove_file(path);
        }
    }
    folder_sync_all(node_disk(suspect));
}

static void roll_back(struct node *any)
{
    if (!disk_exists(snapshot, target->folder) || chance(30)) {
        say("FAULT: %s of broker %d is saved", target->name, suspect->id);
        folder_copy(node_disk(suspect), snapshot, target->folder);
    } else if (disk_exists(node_disk(suspect), "/data/meta.db")) {
        struct disk *disk = begin_harm();

        say("FAULT: %s of broker %d is rolled back", target->name, suspect->id);
        free_disks();
        folder_copy(snapshot, disk, target->folder);
    }
}

static void remove_folder(const char *folder)
{
    folder_remove(begin_harm(), folder);
    say("FAULT: broker %d loses %s", suspect->id, folder);
    folder_sync_all(node_disk(suspect));
}

static void lose_folder(struct node *any)
{
    remove_folder(target->folder);
}

static void lose_disk(struct node *any)
{
    remove_folder(chance(50) ? "/data" : "/data/log");
}

/* ---- the rounds ---- */

enum harm {
    HARM_NONE,
    HARM_WRITES,  /* some fail */
    HARM_SUSPECT, /* its clock, its config or one partition */
    HARM_DISK,    /* any partition of the suspect */
};

static const struct kind {
    const char *name;
    void (*inject)(struct node *any);
    enum harm harm;
} kinds[] = {
    {"stop", stop_node, HARM_NONE},
    {"kill", kill_node, HARM_NONE},
    {"power", cut_power, HARM_NONE},
    {"restart-all", take_all_down, HARM_NONE},
    {"blackout", cut_all_power, HARM_NONE},
    {"pause", pause_node, HARM_NONE},
    {"links", cut_links, HARM_NONE},
    {"slow", slow_disk, HARM_NONE},
    {"sync", fail_sync, HARM_WRITES},
    {"full", fill_disk, HARM_WRITES},
    {"trim", trim, HARM_NONE},
    {"move", move, HARM_NONE},
    {"elect", elect, HARM_NONE},
    {"swap", swap_volumes, HARM_NONE},
    {"clock", set_clock, HARM_SUSPECT},
    {"defaults", set_defaults, HARM_SUSPECT},
    {"file", harm_file, HARM_SUSPECT},
    {"rot", rot, HARM_SUSPECT},
    {"pattern", remove_by_pattern, HARM_SUSPECT},
    {"rollback", roll_back, HARM_SUSPECT},
    {"folder", lose_folder, HARM_SUSPECT},
    {"wal", harm_wal, HARM_DISK},
    {"disk", lose_disk, HARM_DISK},
};

static const struct kind store_kinds[] = {
    {"store", harm_store, HARM_NONE},
    {"claim", claim_store, HARM_NONE},
    {"switch", switch_tiering, HARM_NONE},
    {"force", force_election, HARM_NONE},
};

static const struct kind *chosen[ARRAY_COUNT(kinds) + ARRAY_COUNT(store_kinds)];
static int chosen_count;

static void faults_offer(const struct kind *kind, int percent,
                         const char *left_out)
{
    if (chance(percent) && !strstr(left_out, kind->name)) {
        say("this seed has the fault %s", kind->name);
        chosen[chosen_count++] = kind;
    }
}

bool faults_choose(const char *left_out)
{
    bool spares_disks = true;

    while (chosen_count == 0) {
        for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
            faults_offer(&kinds[i], KINDS_PERCENT, left_out);
        }
    }
    for (size_t i = 0; world.has_store && i < ARRAY_COUNT(store_kinds); i++) {
        faults_offer(&store_kinds[i], 2 * KINDS_PERCENT, left_out);
    }
    for (int i = 0; i < chosen_count; i++) {
        spares_disks &= chosen[i]->harm != HARM_DISK;
    }
    return spares_disks;
}

static void faults_end(void)
{
    say("FAULT: all faults end");
    mend_links();
    free_disks();
    set_stores(STORE_WELL);
    store_set_claimed(false);
    each_node(node)
    {
        struct machine *machine = node->program.machine;

        machine->skew_ms = 0;
        machine->paused_until_ms = 0;
        machine->sync_us = 1000;
        machine->failing_sync = NULL;
        node->down_until_ms = 0;
    }
    if (suspect->wrong_setting != NULL) {
        suspect->wrong_setting = NULL;
        node_stop(suspect, SIGTERM, 0);
    }
}

static void faults_aim(void)
{
    do {
        suspect = any_node();
        target = any_partition();
    } while (target->topic->replicas < 3 ||
             !disk_exists(node_disk(suspect), target->folder));
}

static void faults_inject(int count, enum harm worst)
{
    for (int i = 0; i < count; i++) {
        const struct kind *kind = chosen[random_below(chosen_count)];

        sleep_ms(random_below(chance(70) ? PAUSE_MS : PAUSE_MS / 50));
        if (kind->harm <= worst) {
            world.has_damage |= kind->harm != HARM_NONE;
            kind->inject(any_node());
            arena_reset(&scratch);
            world.fault_count++;
        }
    }
}

void faults_run_round(void)
{
    struct simdisk *spare = simdisk_open();

    snapshot = simdisk_disk(spare);
    faults_aim();
    faults_inject(ROUND_FAULTS, HARM_DISK);
    sleep_ms(any_time_ms());
    faults_end();
    simdisk_close(spare);
}

/* The previous level does not survive a suspect. */
void faults_run_upgrade(void)
{
    faults_aim();
    faults_inject(ROUND_FAULTS / 2, HARM_WRITES);
    world.holds_level = false;
    each_node(node)
    {
        free_disks();
        node_stop(node, SIGTERM, 0);
        sleep_ms(PAUSE_MS);
        faults_inject(ROUND_FAULTS / 8, HARM_WRITES);
    }
    /* At that level, a trim reaches only the in-sync replicas. */
    each_partition(p)
    {
        p->trim_done = 0;
    }
    faults_end();
}

void faults_cut_all_power(void)
{
    cut_all_power(NULL);
    faults_end();
}
