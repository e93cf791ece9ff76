/* verify_scan.c - makes all brokers read their copies, at the same time.
 *
 * ask() blocks, so each broker has a thread. The main thread shows progress. */
#include "tools/cluster/verify_job.h"

#include "base/must.h"
#include "tools/client/client_topic.h"
#include <poll.h>
#include <pthread.h>

enum {
    SCAN_THREADS_MAX = 8, /* admin.sock takes 16 connections */
    SCAN_RANGES_MAX = 256,
    SCAN_LOOK_MS = 10,
};

struct scan_pool {
    struct verify_run *run;
    _Atomic size_t next_broker;
    _Atomic size_t done_brokers;
};

static void scan_take(struct verify_read *read, struct verify_copy *copy,
                      const struct jsontree *row)
{
    (void)read;
    copy->next = jsontree_number(row, "next");
    for (const struct jsontree *at = jsontree_member(row, "batches")->first;
         at != NULL; at = at->next) {
        struct compare_batch sum = verify_parse_batch(at);

        if ((size_t)sum.from < copy->partition->buckets) {
            copy->sums[sum.from] = compare_add(copy->sums[sum.from], sum.hash);
        }
    }
}

static bool scan_is_due(const struct verify_copy *copy)
{
    return verify_is_readable(copy) &&
           (!copy->has_files_checked || copy->next < copy->scan_to);
}

static void scan_broker(struct verify_broker *broker)
{
    struct verify_copy *copies[SCAN_RANGES_MAX];
    struct scrub_range ranges[SCAN_RANGES_MAX];
    struct verify_read read = {.broker = broker,
                               .copies = copies,
                               .ranges = ranges,
                               .take = scan_take};
    size_t first = 0;

    while (first < broker->count && !client_stop) {
        if (!scan_is_due(broker->copies[first])) {
            first++;
            continue;
        }
        read.count = 0;
        for (size_t i = first;
             i < broker->count && read.count < SCAN_RANGES_MAX; i++) {
            struct verify_copy *copy = broker->copies[i];

            if (scan_is_due(copy)) {
                copies[read.count] = copy;
                ranges[read.count++] = (struct scrub_range){
                    .checks_files = !copy->has_files_checked,
                    .from = copy->next,
                    .to = copy->scan_to,
                    .sum_from = copy->partition->from,
                    .sum_to = copy->sum_to,
                    .sum_width = MAX(copy->partition->width, 1)};
            }
        }
        verify_ask_read(&read);
    }
}

static void *scan_thread(void *arg)
{
    struct scan_pool *pool = arg;
    size_t at;

    while ((at = atomic_fetch_add(&pool->next_broker, 1)) <
           pool->run->brokers_count) {
        scan_broker(&pool->run->brokers[at]);
        (void)atomic_fetch_add(&pool->done_brokers, 1);
    }
    return NULL;
}

void verify_scan(struct verify_run *run)
{
    struct scan_pool pool = {.run = run};
    pthread_t threads[SCAN_THREADS_MAX];
    size_t count = 0;

    while (count < MIN(run->brokers_count, (size_t)SCAN_THREADS_MAX) &&
           pthread_create(&threads[count], NULL, scan_thread, &pool) == 0) {
        count++;
    }
    if (count == 0) {
        (void)scan_thread(&pool);
    }
    while (atomic_load(&pool.done_brokers) < run->brokers_count) {
        verify_show_progress(run, "scanning", atomic_load(&run->read_bytes),
                             run->total_bytes);
        (void)poll(NULL, 0, SCAN_LOOK_MS);
    }
    for (size_t i = 0; i < count; i++) {
        must(pthread_join(threads[i], NULL) == 0);
    }
}
