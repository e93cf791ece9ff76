/* metrics_broker.c - the process, its disk, its connections and requests. */
#include "server/metrics/metrics_private.h"

#include "server/health/problems.h"
#include "base/must.h"
#include "base/version.h"
#include "cluster/replica/replica_manager.h"
#include "cluster/repair/scrub.h"
#include "coordinator/txn/txn.h"
#include "storage/log/compact_turn.h"
#include "storage/producer/producer_memory.h"
#include "storage/wal/wal.h"
#include "io/loop/stall.h"
#include "io/net/net.h"
#include "io/net/tls_server.h"
#include "config/settings/settings.h"
#include "cluster/repair/repair.h"
#include "wire/request_counts.h"

#include <dirent.h>
#include <math.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* Open descriptors of this process; there may be many thousands. */
static double metrics_count_files(void)
{
    DIR *folder = opendir("/proc/self/fd");
    double count = -3; /* ".", ".." and the folder itself */

    if (folder == NULL) {
        return NAN;
    }
    while (readdir(folder) != NULL) {
        count++;
    }
    closedir(folder);
    return count;
}

static double metrics_memory(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    long pages = -1;

    if (file != NULL) {
        if (fscanf(file, "%*d %ld", &pages) != 1) {
            pages = -1;
        }
        fclose(file);
    }
    return pages < 0 ? NAN : (double)pages * (double)sysconf(_SC_PAGESIZE);
}

/* Seconds since 1970. The system tells the start in ticks since it booted. */
static double metrics_start(void)
{
    FILE *file = fopen("/proc/self/stat", "re");
    unsigned long long ticks = 0;
    struct timespec booted;
    struct timespec now;

    if (file == NULL) {
        return NAN;
    }
    /* The second field is a name in brackets, which has no blank here. */
    if (fscanf(file,
               "%*d %*s %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u "
               "%*d %*d %*d %*d %*d %*d %llu",
               &ticks) != 1) {
        ticks = 0;
    }
    fclose(file);
    clock_gettime(CLOCK_BOOTTIME, &booted);
    clock_gettime(CLOCK_REALTIME, &now);
    return ticks == 0 ? NAN
                      : (double)(now.tv_sec - booted.tv_sec) +
                            (double)(now.tv_nsec - booted.tv_nsec) / 1e9 +
                            (double)ticks / (double)sysconf(_SC_CLK_TCK);
}

static double metrics_seconds(struct timeval time)
{
    return (double)time.tv_sec + (double)time.tv_usec / 1e6;
}

void metrics_gather_process(struct metrics *m)
{
    struct env *env = loop_env(controller_loop(m->options->controller));
    const char *folder = m->options->data_folder;
    uint64_t free_bytes = disk_free_bytes(env->disk, folder);
    uint64_t size_bytes = disk_total_bytes(env->disk, folder);
    struct rusage usage;
    struct rlimit files;

    must(getrusage(RUSAGE_SELF, &usage) == 0);
    must(getrlimit(RLIMIT_NOFILE, &files) == 0);
    m->broker[BROKER_CPU_SECONDS] =
        metrics_seconds(usage.ru_utime) + metrics_seconds(usage.ru_stime);
    m->broker[BROKER_MEMORY] = metrics_memory();
    m->broker[BROKER_FILES] = metrics_count_files();
    m->broker[BROKER_FILES_MAX] = (double)files.rlim_cur;
    m->broker[BROKER_START] = metrics_start();
    m->broker[BROKER_DISK_FREE] =
        free_bytes == UINT64_MAX ? NAN : (double)free_bytes;
    m->broker[BROKER_DISK_SIZE] =
        size_bytes == UINT64_MAX ? NAN : (double)size_bytes;
}

static void metrics_gather_logs(struct metrics *m)
{
    struct wal_counts counts = {0};

    if (m->options->replica_manager != NULL) {
        replica_manager_count_wals(m->options->replica_manager, &counts);
    }
    m->broker[BROKER_LOG_WAL_SYNCS] = (double)counter_get(&counts.syncs);
    m->broker[BROKER_LOG_WAL_BATCHES] = (double)counter_get(&counts.appends);
    m->broker[BROKER_LOG_WAL_BYTES] = (double)counter_get(&counts.bytes);
    m->broker[BROKER_LOG_WAL_CHECKPOINTS] =
        (double)counter_get(&counts.checkpoints);
    m->broker[BROKER_COMPACTIONS_WAITING] = (double)compact_turn_waiting();
}

static void metrics_gather_producers(struct metrics *m)
{
    struct producer_memory *memory;

    if (m->options->replica_manager == NULL) {
        return;
    }
    memory = replica_manager_producer_memory(m->options->replica_manager);
    m->broker[BROKER_PRODUCER_MEMORY] = (double)producer_memory_used(memory);
    m->broker[BROKER_PRODUCER_MEMORY_LIMIT] =
        (double)memory->budget.limit_bytes;
    m->broker[BROKER_PRODUCERS_FORGOTTEN] =
        (double)atomic_load(&memory->forgotten_early);
}

static void metrics_gather_transactions(struct metrics *m)
{
    struct controller *controller = m->options->controller;
    const struct transactions *all =
        &controller_state(controller)->transactions;
    int64_t now_ms = env_stamp_now(loop_env(controller_loop(controller)));
    int64_t oldest_ms = now_ms;
    const struct transaction *it = NULL;
    struct txn_counts counts = {0};

    if (m->options->txn != NULL) {
        counts = txn_counts(m->options->txn);
    }
    while ((it = transactions_next_active(all, it)) != NULL) {
        oldest_ms = MIN(oldest_ms, it->head.started_at_ms);
    }
    m->broker[BROKER_TRANSACTIONAL_IDS] = (double)transactions_count(all);
    m->broker[BROKER_TRANSACTIONS_OPEN] = (double)all->active_count;
    m->broker[BROKER_TRANSACTION_AGE] = (double)(now_ms - oldest_ms) / 1000;
    m->broker[BROKER_TRANSACTION_COMMITS] = (double)counts.commits;
    m->broker[BROKER_TRANSACTION_ABORTS] = (double)counts.aborts;
    m->broker[BROKER_TRANSACTION_TIMEOUTS] = (double)counts.timeouts;
}

bool metrics_gather_broker(struct metrics *m)
{
    const struct controller *controller = m->options->controller;
    struct controller_quorum quorum = controller_quorum(controller);
    struct scrub_stats scan = scrub_stats(m->options->scrub);
    uint64_t accepted;
    uint64_t refused;

    net_count_connections(m->options->net, &accepted, &refused);
    m->broker[BROKER_CONNECTIONS] = net_connections(m->options->net);
    m->broker[BROKER_CONNECTIONS_ACCEPTED] = (double)accepted;
    m->broker[BROKER_CONNECTIONS_REFUSED] = (double)refused;
    m->broker[BROKER_QUORUM_LEADER] =
        quorum.leader_id == controller_node_id(controller);
    m->broker[BROKER_CONTROLLER] = quorum.leader_id;
    m->broker[BROKER_BROKERS] = m->image->brokers->count;
    for (int32_t i = 0; i < m->image->brokers->count; i++) {
        m->broker[BROKER_BROKERS_LIVE] +=
            m->image->brokers->items[i].state == BROKER_LIVE;
    }
    m->broker[BROKER_STEPPED_BACK] = brokers_has_stepped_back(
        m->image->brokers, controller_node_id(controller));
    m->broker[BROKER_SCAN_BYTES] = (double)scan.scanned_bytes;
    m->broker[BROKER_SCAN_REBUILT] = (double)scan.rebuilt_files;
    m->broker[BROKER_SCAN_ENDED] = (double)scan.round_ended_ms / 1000;
    metrics_gather_logs(m);
    metrics_gather_producers(m);
    metrics_gather_transactions(m);
    m->broker[BROKER_WAL_BYTES] = (double)controller_db_wal(controller).bytes;
    m->broker[BROKER_QUORUM_TERM] = quorum.term;
    m->broker[BROKER_QUORUM_COMMITTED] = (double)quorum.committed_end - 1;
    m->broker[BROKER_QUORUM_END] = (double)quorum.end - 1;
    memcpy(metrics_add(m, METRICS_BROKER, ""), m->broker, sizeof(m->broker));
    *metrics_add(
        m, METRICS_VERSION,
        METRICS_LABELS(m, NULL, {"version", STR_LIT(TIDEMARK_VERSION)})) = 1;
    return false;
}

static void metrics_gather_disk(struct metrics *m,
                                const struct problems *problems)
{
    const struct disk_reading *disk = &problems->disk;

    m->broker[BROKER_DISK_FULL] = problems->is_disk_full;
    m->broker[BROKER_DISK_SLOW] = problems->is_disk_slow;
    m->broker[BROKER_DISK_SATURATED] = disk_limit_is_saturated(disk->queue);
    m->broker[BROKER_DISK_WAITING] = (double)disk->queue.waiting;
    m->broker[BROKER_DISK_SYNCS] = (double)disk->syncs;
    m->broker[BROKER_DISK_SYNC_SECONDS] = (double)disk->sync_us / 1e6;
    m->broker[BROKER_STALLED_SECONDS] = (double)stall_total_ms() / 1000;
}

bool metrics_gather_problems(struct metrics *m)
{
    struct problems problems;

    if (m->options->repair != NULL) {
        struct repair_counts counts = repair_counts(m->options->repair);

        m->broker[BROKER_DAMAGED_RANGES] = (double)counts.found_ranges;
        m->broker[BROKER_REPAIRED_RANGES] = (double)counts.repaired_ranges;
        m->broker[BROKER_REPAIRED_BYTES] = (double)counts.repaired_bytes;
    }
    live_gather_problems(&problems, m->options, &m->queues);
    metrics_gather_disk(m, &problems);
    for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
        struct str name = str_of(problem_kind_name(kind));

        *metrics_add(m, METRICS_PROBLEMS,
                     METRICS_LABELS(m, NULL, {"kind", name})) =
            (double)problems.counts[kind];
    }
    return false;
}

bool metrics_gather_queues(struct metrics *m)
{
    if (!m->queues.is_complete) {
        return false;
    }
    for (int i = 0; i < QUEUE_STATE_COUNT; i++) {
        *metrics_add(
            m, METRICS_QUEUES,
            METRICS_LABELS(m, NULL, {"state", str_of(queue_states[i])})) =
            (double)m->queues.states[i];
    }
    for (int i = 0; i < QUEUE_EVENT_COUNT; i++) {
        *metrics_add(
            m, METRICS_QUEUE_EVENTS,
            METRICS_LABELS(m, NULL, {"event", str_of(queue_events[i])})) =
            (double)m->queues.events[i];
    }
    return false;
}

/* Listeners may share a name, so their number is a label too. */
bool metrics_gather_certificates(struct metrics *m)
{
    const struct settings *settings = m->options->settings;
    struct tls_server_state state;

    for (size_t i = 0; m->options->tls != NULL && i < settings->listener_count;
         i++) {
        if (live_certificate(m->options, i, &state)) {
            *metrics_add(
                m, METRICS_CERTIFICATES,
                METRICS_LABELS(
                    m, NULL, {"listener", str_of(settings->listeners[i].name)},
                    {"number", arena_printf(&m->arena, "%zu", i + 1)})) =
                (double)state.expiry.end_ms / 1000;
        }
    }
    return false;
}

/* The sum of all loops. place: of the counter in the struct. */
static double metrics_sum(const struct metrics *m, size_t place)
{
    uint64_t count = 0;

    for (unsigned i = 0; i < m->options->loops_count; i++) {
        const char *counts = (const char *)&m->options->counts[i];

        count += counter_get((const struct counter *)(counts + place));
    }
    return (double)count;
}

static void metrics_gather_errors(struct metrics *m, int key, struct str name)
{
    for (int i = 0; i < REQUEST_COUNTS_CODES; i++) {
        double count =
            metrics_sum(m, offsetof(struct request_counts, errors[key][i]));

        if (count > 0) {
            *metrics_add(m, METRICS_ERRORS,
                         METRICS_LABELS(m, NULL, {"request", name},
                                        {"error", str_of(err_name(i - 1))})) =
                count;
        }
    }
}

static void metrics_gather_logins(struct metrics *m)
{
    for (enum mechanism at = 0; at <= MECHANISM_COUNT; at++) {
        struct str name = str_of(mechanism_login_name(at));
        double counts[] = {
            metrics_sum(m, offsetof(struct request_counts, logins[at])),
            metrics_sum(m, offsetof(struct request_counts, failed_logins[at]))};

        if (counts[0] + counts[1] > 0) {
            memcpy(metrics_add(m, METRICS_LOGINS,
                               METRICS_LABELS(m, NULL, {"mechanism", name})),
                   counts, sizeof(counts));
        }
    }
}

static void metrics_gather_throttled(struct metrics *m, int16_t key)
{
    double *values = metrics_add(
        m, METRICS_THROTTLED,
        METRICS_LABELS(m, NULL, {"request", str_of(api_find(key)->name)}));

    values[0] = metrics_sum(m, offsetof(struct request_counts, throttled[key]));
    values[1] =
        metrics_sum(m, offsetof(struct request_counts, throttled_ms[key])) /
        1000;
}

bool metrics_gather_requests(struct metrics *m)
{
    metrics_gather_throttled(m, API_PRODUCE);
    metrics_gather_throttled(m, API_FETCH);
    m->broker[BROKER_DENIED] =
        metrics_sum(m, offsetof(struct request_counts, denied));
    m->broker[BROKER_WOULD_DENY] =
        metrics_sum(m, offsetof(struct request_counts, would_deny));
    metrics_gather_logins(m);
    for (int key = 0; key <= API_KEY_MAX; key++) {
        double count =
            metrics_sum(m, offsetof(struct request_counts, requests[key]));
        struct str name;

        if (count > 0) { /* most kinds never come */
            name = str_of(api_find((int16_t)key)->name);
            *metrics_add(m, METRICS_REQUESTS,
                         METRICS_LABELS(m, NULL, {"request", name})) = count;
            metrics_gather_errors(m, key, name);
        }
    }
    return false;
}
