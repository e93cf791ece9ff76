/* cluster_world.c - three to five whole brokers under combined faults.
 *
 * README.md describes it. This file has the topics, the course of a seed and
 * its trace. */
#include "sim/seeds.h"

#include "base/crc32c.h"
#include "sim/cluster/world.h"

#include <stdarg.h>
#include <sys/mman.h>
#include <sys/resource.h>

enum { ROUNDS = 2, WARM_UP_MS = 4000, BUG_SEEDS = 1200 };

static const char *const bug_names[] = {
    "none",        "mark",       "clock",        "defaults",      "swap",
    "wal",         "sync",       "tombstone",    "place",         "standby",
    "block",       "ack",        "open",         "no_answer",     "no_fence",
    "lack_votes",  "straddle",   "short_leader", "forked_leader", "row_first",
    "no_delay",    "no_owner",   "unstable",     "pending",       "any_state",
    "offset_name", "self_clean", "owner_first"};

static const struct topic_intent topics[] = {
    {.name = "kept", .partitions = 2, .replicas = 3, .rolls_rarely = true},
    {.name = "aged", .partitions = 1, .replicas = 3, .retention_ms = 20000},
    {.name = "sized", .partitions = 1, .replicas = 3, .retention_bytes = 16384},
    {.name = "table", .partitions = 1, .replicas = 3, .is_compacted = true},
    {.name = "stamped",
     .partitions = 1,
     .replicas = 3,
     .retention_ms = 3600000,
     .has_append_time = true},
    {.name = "solo", .partitions = 2, .replicas = 1},
};

static const struct topic_intent tiered_topics[] = {
    {.name = "cold",
     .partitions = 1,
     .replicas = 3,
     .local_retention_ms = 4000},
    {.name = "cooled",
     .partitions = 1,
     .replicas = 3,
     .retention_ms = 15000,
     .local_retention_ms = 1000},
    {.name = "bulky",
     .partitions = 1,
     .replicas = 3,
     .retention_bytes = 32768,
     .local_retention_ms = 1},
    {.name = "single",
     .partitions = 1,
     .replicas = 1,
     .local_retention_ms = 1000},
    {.name = "forced",
     .partitions = 1,
     .replicas = 2,
     .local_retention_ms = 10000,
     .is_forced = true},
};

struct world world;

static struct {
    unsigned long long seed;
    const char *bug;
    const char *left_out; /* kinds of faults */
    FILE *out;
    bool is_loud;
    uint32_t trace_crc;
    bool has_ended;
} run;

/* Shared with the processes of the seeds. */
static struct {
    long fault_count;
    uint32_t last_trace_crc;
} * totals;

void say(const char *format, ...)
{
    char line[1024];
    int used = snprintf(line, sizeof(line), "%7lld ", (long long)now_ms());
    va_list args;

    va_start(args, format);
    vsnprintf(line + used, sizeof(line) - (size_t)used, format, args);
    va_end(args);
    run.trace_crc = crc32c(run.trace_crc, line, strlen(line));
    if (run.is_loud) {
        fprintf(run.out, "%s\n", line);
        fflush(run.out);
    }
}

/* Lists the partition's files on all machines. */
static void say_files(const struct partition *p)
{
    struct arena arena = {0};

    each_node(node)
    {
        struct paths files =
            folder_files(node_disk(node), p->folder, "", &arena);

        for (int i = 0; i < files.count; i++) {
            struct str bytes =
                folder_read(node_disk(node), files.items[i], &arena);
            struct found_list list = {0};

            records_parse(bytes, &list, &arena);
            say("machine %d has %s: %zu bytes, %d records below offset %lld",
                node->id, files.items[i], bytes.len, list.count,
                (long long)list.end);
        }
    }
    arena_reset(&arena);
}

void wrong(const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    each_partition(p)
    {
        if (strstr(text, p->name) != NULL) {
            say_files(p);
        }
    }
    fprintf(run.out, "seed %llu: %lld ms: %s\n", run.seed, (long long)now_ms(),
            text);
    fflush(run.out);
    _exit(SEEDS_WRONG);
}

bool world_has_bug(const char *names)
{
    const char *found = strstr(names, run.bug);

    return found != NULL && (found == names || found[-1] == ' ') &&
           strcspn(found, " ") == strlen(run.bug);
}

static void create_topic(const struct topic_intent *topic)
{
    char configs[256] = "";
    FILE *out = fmemopen(configs, sizeof(configs), "w");

    fprintf(
        out, "--config segment.ms=%d --config min.cleanable.dirty.ratio=0.1",
        topic->rolls_rarely && run.seed % 4 == 0 ? (int)DAY_MS : SEGMENT_MS);
    if (topic->retention_ms > 0) {
        fprintf(out, " --config retention.ms=%lld",
                (long long)topic->retention_ms);
    }
    if (topic->retention_bytes > 0) {
        fprintf(out, " --config retention.bytes=%lld",
                (long long)topic->retention_bytes);
    }
    if (topic->local_retention_ms > 0) {
        fprintf(out,
                " --config remote.storage.enable=true --config "
                "local.retention.ms=%lld",
                (long long)topic->local_retention_ms);
    }
    if (topic->is_forced) {
        fputs(" --config min.insync.replicas=1", out);
    }
    if (topic->is_compacted) {
        fprintf(
            out,
            " --config cleanup.policy=compact --config delete.retention.ms=%d",
            TOMBSTONE_MS);
    }
    if (topic->has_append_time) {
        fputs(" --config message.timestamp.type=LogAppendTime", out);
    }
    fclose(out);
    if (node_command(
            &world.nodes[1],
            "topic create %s --partitions %d --replication-factor %d %s",
            topic->name, topic->partitions, topic->replicas, configs)) {
        wrong("the topic %s is not created", topic->name);
    }
    for (int index = 0; index < topic->partitions; index++) {
        struct partition *p = &world.partitions[world.partition_count++];

        *p = (struct partition){.topic = topic, .index = index};
        snprintf(p->name, sizeof(p->name), "%s-%d", topic->name, index);
        snprintf(p->folder, sizeof(p->folder), "/data/log/%s-%d", topic->name,
                 index);
        clients_start(p);
        if (partition_has_workers(p)) {
            workers_start(p);
        }
    }
}

static void create_topics(const struct topic_intent *list, size_t count,
                          bool spares_disks)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i].replicas == 3 || spares_disks) {
            create_topic(&list[i]);
        }
    }
    sleep_ms(WARM_UP_MS);
}

static void *world_main(void *arg)
{
    static const int node_counts[] = {3, 3, 3, 4, 5};
    static const int write_pauses_ms[] = {100, 100, 300, 1500};
    bool spares_disks;

    world.has_store = run.seed % 2 == 1;
    spares_disks = faults_choose(run.left_out);
    world.node_count = ANY_OF(node_counts);
    world.write_pause_ms = ANY_OF(write_pauses_ms);
    world.holds_level = chance(20);
    world.has_workers = run.seed % 3 == 0;
    checks_open();
    store_mount();
    nodes_start();
    sleep_ms(WARM_UP_MS);
    create_topics(topics, world.has_store ? 1 : ARRAY_COUNT(topics),
                  spares_disks);
    if (world.holds_level) {
        faults_run_upgrade();
        check_cluster();
    }
    if (world.has_store) {
        create_topics(tiered_topics, ARRAY_COUNT(tiered_topics), spares_disks);
    }
    for (int round = 0; round < ROUNDS; round++) {
        faults_run_round();
        check_cluster();
    }
    faults_cut_all_power();
    check_cluster();
    run.has_ended = true;
    return NULL;
}

static void world_run(uint64_t seed, bool is_loud, int bug)
{
    const char *left_out = getenv("WITHOUT");

    run.seed = seed;
    run.bug = bug_names[bug];
    run.left_out = left_out == NULL ? "" : left_out;
    run.out = stdout;
    run.is_loud = is_loud;
    system_open(seed);
    world_thread_start(world_main, NULL);
    must(simclock_run_until_set(&sys.clock, &run.has_ended, DAY_MS));
    say("%d faults, %llu steps; the trace's checksum is %08x",
        world.fault_count, (unsigned long long)sys.clock.steps, run.trace_crc);
    totals->fault_count += world.fault_count;
    totals->last_trace_crc = run.trace_crc;
    _exit(0);
}

static uint32_t trace_crc_of(const struct seeds_world *seeds, uint64_t seed)
{
    (void)seeds_run(seeds, seed, 0, SEEDS_NOTHING);
    return totals->last_trace_crc;
}

static void print_speed(void)
{
    struct rusage used;

    must(getrusage(RUSAGE_CHILDREN, &used) == 0);
    printf("%ld faults, %ld for each minute of CPU time\n", totals->fault_count,
           totals->fault_count * 60 /
               (used.ru_utime.tv_sec + used.ru_stime.tv_sec + 1));
}

int main(int argc, char **argv)
{
    const char *gate = getenv("GATE"); /* has no time to look for the bugs */
    struct seeds_world seeds = {
        "cluster_world", bug_names,
        gate != NULL && *gate != '\0' ? 1 : ARRAY_COUNT(bug_names), BUG_SEEDS,
        world_run};
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint32_t trace_crc;
    int status;

    totals = mmap(NULL, sizeof(*totals), PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    must(totals != MAP_FAILED);
    if (argc < 3 || strcmp(argv[1], argv[2]) == 0) {
        return seeds_main(&seeds, argc, argv);
    }
    trace_crc = trace_crc_of(&seeds, first);
    if (trace_crc != trace_crc_of(&seeds, first)) {
        printf("seed %s gives two different traces\n", argv[1]);
        return 1;
    }
    status = seeds_main(&seeds, argc, argv);
    print_speed();
    return status;
}
