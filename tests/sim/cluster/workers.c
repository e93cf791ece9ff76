/* workers.c - members of share groups. Each topic has a group of its name, and
 * each worker takes one partition. */
#include "sim/cluster/client.h"
#include "wire/incremental_alter_configs.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

enum { WORKERS = 2, JOBS_MAX = 40, WAIT_MS = 1000, GROUP_RESOURCE = 32 };
enum { GAP, ACCEPT, RELEASE };

struct job {
    int64_t offset;
    int id; /* -1: compaction has removed the record */
    int8_t verdict;
};

struct worker {
    struct partition *partition;
    struct client client;
    struct str group_id;
    char member_id[24];
    struct uuid topic_id;
    int32_t epoch;    /* of its session */
    int64_t asked_ms; /* for these jobs */
    struct job jobs[JOBS_MAX];
    int job_count;
};

static bool worker_configure(struct worker *w)
{
    struct incremental_alter_configs_request_alterable_config configs[] = {
        {STR_LIT("share.auto.offset.reset"), 0, STR_LIT("earliest")},
        {STR_LIT("share.record.lock.duration.ms"), 0, STR_LIT("2000")},
        {STR_LIT("share.delivery.count.limit"), 0, STR_LIT("32767")}};
    struct incremental_alter_configs_request_alter_configs_resource group = {
        GROUP_RESOURCE, w->group_id, configs, ARRAY_COUNT(configs)};
    struct incremental_alter_configs_request request = {&group, 1, false};
    struct incremental_alter_configs_response response;

    return ASK(&w->client, incremental_alter_configs,
               API_INCREMENTAL_ALTER_CONFIGS, 1, &request, &response) &&
           response.responses[0].error_code == ERR_NONE;
}

/* Leaders check no membership, so one heartbeat is enough. */
static bool worker_join(struct worker *w)
{
    struct share_group_heartbeat_request request = {
        .group_id = w->group_id,
        .member_id = str_of(w->member_id),
        .subscribed_topic_names = &w->group_id,
        .subscribed_topic_names_count = 1};
    struct share_group_heartbeat_response response;

    if (!ASK(&w->client, share_group_heartbeat, API_SHARE_GROUP_HEARTBEAT, 1,
             &request, &response) ||
        response.error_code != ERR_NONE) {
        return false;
    }
    must(response.assignment->topic_partitions_count == 1);
    w->topic_id = response.assignment->topic_partitions[0].topic_id;
    return true;
}

/* A replaced leader may still deliver a record that its successor has finished.
 * But it cannot confirm an acknowledgement. */
static void worker_check(const struct worker *w, const struct job *job,
                         bool is_confirmed)
{
    struct sent *record = &w->partition->records[job->id];
    bool finishes = is_confirmed && job->verdict == ACCEPT;

    if (record->finished_by != 0 && record->finished_ms < w->asked_ms &&
        (is_confirmed || record->finished_by == w->client.broker)) {
        wrong("%s: broker %d delivers offset %lld, which broker %d has "
              "finished at %lld ms",
              w->partition->name, w->client.broker, (long long)job->offset,
              record->finished_by, (long long)record->finished_ms);
    }
    if (finishes) {
        record->finished_by = w->client.broker;
        record->finished_ms = now_ms();
    }
}

/* Some jobs are forgotten, and wait for the end of their locks. */
static void worker_take(struct worker *w, int64_t offset,
                        const struct found_list *list)
{
    struct job job = {offset, -1, GAP};

    for (int i = 0; i < list->count; i++) {
        if (list->items[i].offset == offset) {
            job.id = list->items[i].id;
            job.verdict = chance(85) ? ACCEPT : RELEASE;
            check_committed(w->partition, list->items[i]);
            worker_check(w, &job, false);
        }
    }
    must(w->job_count < JOBS_MAX);
    if (!chance(3)) {
        w->jobs[w->job_count++] = job;
    }
}

static bool worker_fetch(struct worker *w)
{
    struct share_fetch_request_fetch_partition part = {.partition_index =
                                                           w->partition->index};
    struct share_fetch_request_fetch_topic topic = {w->topic_id, &part, 1};
    struct share_fetch_request request = {.group_id = w->group_id,
                                          .member_id = str_of(w->member_id),
                                          .share_session_epoch = w->epoch++,
                                          .max_wait_ms = WAIT_MS,
                                          .min_bytes = 1,
                                          .max_bytes = 1 << 20,
                                          .max_records =
                                              1 + random_below(JOBS_MAX),
                                          .share_acquire_mode = 1,
                                          .topics = &topic,
                                          .topics_count = 1};
    struct share_fetch_response response;
    const struct share_fetch_response_partition *answer;
    struct found_list list = {0};

    w->asked_ms = now_ms();
    w->job_count = 0;
    if (!ASK(&w->client, share_fetch, API_SHARE_FETCH, 2, &request,
             &response) ||
        response.error_code != ERR_NONE ||
        w->asked_ms < w->partition->unverified_until_ms) {
        return false;
    }
    if (response.responses_count == 0) {
        return true;
    }
    answer = response.responses[0].partitions;
    records_parse(
        str_sub(answer->records.ptr, (size_t)MAX(answer->records.bytes, 0)),
        &list, &w->client.arena);
    for (int i = 0; i < answer->acquired_records_count; i++) {
        int64_t first = answer->acquired_records[i].first_offset;
        int64_t last = answer->acquired_records[i].last_offset;

        say("%s: broker %d delivers %lld to %lld", w->partition->name,
            w->client.broker, (long long)first, (long long)last);
        while (first <= last) {
            worker_take(w, first++, &list);
        }
    }
    return answer->error_code == ERR_NONE;
}

static bool worker_acknowledge(struct worker *w)
{
    struct share_acknowledge_request_acknowledgement_batch batches[JOBS_MAX];
    struct share_acknowledge_request_acknowledge_partition part = {
        w->partition->index, batches, w->job_count};
    struct share_acknowledge_request_acknowledge_topic topic = {w->topic_id,
                                                                &part, 1};
    struct share_acknowledge_request request = {
        .group_id = w->group_id,
        .member_id = str_of(w->member_id),
        .share_session_epoch = w->epoch++,
        .topics = &topic,
        .topics_count = 1};
    struct share_acknowledge_response response;

    for (int i = 0; i < w->job_count; i++) {
        struct job *job = &w->jobs[i];

        batches[i] = (struct share_acknowledge_request_acknowledgement_batch){
            job->offset, job->offset, &job->verdict, 1};
        if (job->verdict == ACCEPT) {
            w->partition->records[job->id].is_accepted = true;
        }
    }
    if (!ASK(&w->client, share_acknowledge, API_SHARE_ACKNOWLEDGE, 2, &request,
             &response) ||
        response.error_code != ERR_NONE ||
        response.responses[0].partitions[0].error_code != ERR_NONE) {
        return false;
    }
    for (int i = 0; i < w->job_count; i++) {
        if (w->jobs[i].verdict != GAP) {
            worker_check(w, &w->jobs[i], true);
        }
    }
    return true;
}

/* Works until a request fails, or vanishes with its jobs. */
static void worker_run_session(struct worker *w)
{
    w->epoch = 0;
    while (worker_fetch(w) && !chance(3)) {
        sleep_ms(random_below(chance(3) ? 3 * WAIT_MS : WAIT_MS));
        if (w->job_count > 0 && !worker_acknowledge(w)) {
            return;
        }
    }
}

static void *worker_run(void *arg)
{
    static int count;
    struct worker w = {.partition = arg};

    w.group_id = str_of(w.partition->topic->name);
    snprintf(w.member_id, sizeof(w.member_id), "worker-%d", ++count);
    do {
        sleep_ms(RETRY_MS);
        client_connect(&w.client, any_node()->id);
    } while (!worker_configure(&w) || !worker_join(&w));
    for (;;) {
        client_disconnect(&w.client);
        sleep_ms(RETRY_MS);
        if (client_find_leader(&w.client, w.partition)) {
            worker_run_session(&w);
        }
    }
    return NULL;
}

void workers_start(struct partition *p)
{
    for (int i = 0; i < WORKERS; i++) {
        world_thread_start(worker_run, p);
    }
}
