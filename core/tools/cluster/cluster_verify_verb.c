/* cluster_verify_verb.c - cluster verify: reads and compares all copies now.
 *
 * 1. Lists the copies, and fixes the committed range of each partition.
 * 2. All brokers scan their copies, and list the damage that they find.
 * 3. Waits for its repair.
 * 4. Compares the copies where their sums differ, and lists outvoted ranges as
 *    damage. Then it goes back to step 3, until the copies agree.
 * 5. Checks the objects of tiered partitions. */
#include "tools/cluster/verify_job.h"

#include "base/units.h"
#include "tools/client/client_topic.h"
#include "tools/cluster/ops_commands.h"
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    VERIFY_BUCKET_BYTES = 16 << 20,
    VERIFY_BUCKETS_MAX = 65536,
    VERIFY_CATCH_UP_MS = 5000, /* for followers to learn the high watermark */
    VERIFY_LOOK_MS = 100,
    VERIFY_ROUNDS_MAX = 3,
};

/* ---- the copies ---- */

static int verify_compare_topics(const void *a, const void *b)
{
    return str_cmp((*(const struct topic *const *)a)->name,
                   (*(const struct topic *const *)b)->name);
}

/* A journal is selected with its topic. */
static bool verify_is_selected(const struct verify_run *run,
                               const struct topic *topic)
{
    const struct args *args = run->job.cli.args;
    const struct topic *owner =
        topic->is_lanes ? topics_find_owner(&run->job.view.state.topics, topic)
                        : topic;

    for (size_t i = 0; i < args->operand_count; i++) {
        struct str name = str_of(args->operands[i]);

        if (str_eq(name, topic->name) ||
            (owner != NULL && str_eq(name, owner->name))) {
            return true;
        }
    }
    return args->operand_count == 0;
}

static struct verify_broker *verify_find_broker(struct verify_run *run,
                                                int32_t id)
{
    for (size_t i = 0; i < run->brokers_count; i++) {
        if (run->brokers[i].id == id) {
            return &run->brokers[i];
        }
    }
    return NULL;
}

static void verify_list_brokers(struct verify_run *run, size_t partitions)
{
    struct cluster_view *view = &run->job.view;
    const struct brokers *brokers = view->state.brokers;

    run->brokers = arena_array(&view->arena, (size_t)brokers->count + 1,
                               sizeof(*run->brokers));
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *it = &brokers->items[i];
        struct verify_broker *broker = &run->brokers[run->brokers_count];

        *broker = (struct verify_broker){
            .run = run,
            .id = it->id,
            .copies = (struct verify_copy **)arena_array(
                &view->arena, partitions + 1, sizeof(broker->copies[0])),
            .count = 1,
            .metadata_copy = {.partition = &broker->metadata,
                              .broker = broker}};
        broker->copies[0] = &broker->metadata_copy;
        if (it->state != BROKER_LIVE && it->id != view->self) {
            broker->failure = STR_LIT("it is down");
        }
        run->brokers_count++;
    }
}

static void verify_list_partition(struct verify_run *run,
                                  const struct topic *topic, int32_t index)
{
    const struct topic_partition *is = &topic->partitions[index];
    struct verify_partition *p = &run->partitions[run->count++];

    *p = (struct verify_partition){
        .topic = topic,
        .index = index,
        .needs_comparing = true,
        .copies =
            arena_array(&run->job.view.arena, (size_t)is->replicas_count + 1,
                        sizeof(*p->copies))};
    for (int32_t i = 0; i < MIN(is->replicas_count, COMPARE_COPIES_MAX); i++) {
        struct verify_broker *broker = verify_find_broker(run, is->replicas[i]);

        if (broker != NULL) {
            p->copies[p->count] =
                (struct verify_copy){.partition = p, .broker = broker};
            broker->copies[broker->count++] = &p->copies[p->count++];
        }
    }
}

static void verify_list(struct verify_run *run)
{
    struct cluster_view *view = &run->job.view;
    const struct topics *topics = &view->state.topics;
    const struct topic **selected;
    struct topic *topic;
    size_t partitions = 0;
    size_t count = 0;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        count++;
    }
    selected = (const struct topic **)arena_array(&view->arena, count + 1,
                                                  sizeof(selected[0]));
    count = 0;
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (verify_is_selected(run, topic)) {
            selected[count++] = topic;
            partitions += (size_t)topic->partitions_count;
        }
    }
    qsort((void *)selected, count, sizeof(selected[0]), verify_compare_topics);
    verify_list_brokers(run, partitions);
    run->partitions =
        arena_array(&view->arena, partitions + 1, sizeof(*run->partitions));
    for (size_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < selected[i]->partitions_count; k++) {
            verify_list_partition(run, selected[i], k);
        }
    }
}

/* ---- the ranges ---- */

static bool verify_is_any(const struct verify_copy *copy)
{
    (void)copy;
    return true;
}

static bool verify_is_behind(const struct verify_copy *copy)
{
    return copy->is_closed || copy->committed < copy->partition->to;
}

static int64_t verify_count(const struct verify_run *run,
                            bool (*is_wanted)(const struct verify_copy *copy))
{
    int64_t count = 0;

    for (size_t i = 0; i < run->count; i++) {
        for (int32_t k = 0; k < run->partitions[i].count; k++) {
            const struct verify_copy *copy = &run->partitions[i].copies[k];

            count += verify_is_readable(copy) && is_wanted(copy);
        }
    }
    return count;
}

static void verify_cut_buckets(struct verify_run *run,
                               struct verify_partition *p)
{
    int64_t bytes = 0;
    int64_t wanted;

    for (int32_t i = 0; i < p->count; i++) {
        p->from = MAX(p->from, p->copies[i].start);
        bytes = MAX(bytes, p->copies[i].bytes);
    }
    p->to = MAX(p->to, p->from);
    wanted = MIN(bytes / VERIFY_BUCKET_BYTES + 1, VERIFY_BUCKETS_MAX);
    p->width = (p->to - p->from) / wanted + 1;
    p->buckets = (size_t)((p->to - p->from + p->width - 1) / p->width);
    for (int32_t i = 0; i < p->count; i++) {
        struct verify_copy *copy = &p->copies[i];

        if (copy->is_closed) {
            copy->failure =
                STR_LIT("the copy is not open: see the broker's log");
        }
        copy->next = copy->start;
        copy->scan_to = copy->end;
        copy->sum_to = MIN(copy->committed, p->to);
        copy->sums = arena_array(&run->job.view.arena, p->buckets + 1,
                                 sizeof(*copy->sums));
        run->total_bytes += copy->bytes;
    }
}

/* Copies are compared up to the highest offset that any knows as committed. */
static void verify_fix_ranges(struct verify_run *run)
{
    int64_t until_ms;

    verify_ask_copies(run, verify_is_any);
    for (size_t i = 0; i < run->count; i++) {
        struct verify_partition *p = &run->partitions[i];

        for (int32_t k = 0; k < p->count; k++) {
            p->to = MAX(p->to, p->copies[k].committed);
        }
    }
    until_ms = client_now_ms() + VERIFY_CATCH_UP_MS;
    while (verify_count(run, verify_is_behind) > 0 && !client_stop &&
           client_now_ms() < until_ms) {
        (void)poll(NULL, 0, VERIFY_LOOK_MS);
        verify_ask_copies(run, verify_is_behind);
    }
    for (size_t i = 0; i < run->count; i++) {
        verify_cut_buckets(run, &run->partitions[i]);
    }
}

/* ---- repairs ---- */

static bool verify_is_damaged(const struct verify_copy *copy)
{
    return copy->damage != NULL && copy->damage->left.count > 0;
}

static int64_t verify_count_offsets(const struct damage_list *list)
{
    int64_t count = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        count += list->ranges[i].to - list->ranges[i].from;
    }
    return count;
}

/* The damaged offsets whose repair can end without an operator. */
static int64_t verify_count_repairable(const struct verify_run *run)
{
    int64_t count = 0;

    for (size_t i = 0; i < run->count; i++) {
        for (int32_t k = 0; k < run->partitions[i].count; k++) {
            const struct verify_copy *copy = &run->partitions[i].copies[k];

            if (verify_is_readable(copy) && copy->damage != NULL &&
                !copy->damage->is_stuck) {
                count += verify_count_offsets(&copy->damage->left) -
                         verify_count_offsets(&copy->damage->lost);
            }
        }
    }
    return count;
}

static void verify_wait_for_repairs(struct verify_run *run)
{
    int64_t moved_ms = client_now_ms();
    int64_t least = INT64_MAX;
    int64_t most = 0;

    while (!client_stop && client_now_ms() - moved_ms < run->job.timeout_ms) {
        int64_t left;

        verify_ask_copies(run, verify_is_damaged);
        left = verify_count_repairable(run);
        if (left == 0) {
            return;
        }
        if (left < least) {
            least = left;
            moved_ms = client_now_ms();
        }
        most = MAX(most, left);
        verify_show_progress(run, "repairing", most - left, most);
        (void)poll(NULL, 0, VERIFY_LOOK_MS);
    }
}

/* Tells the brokers, so that `cluster status` shows a conflict until a later
 * run has compared all copies and found none. */
static void verify_publish_conflict(struct verify_partition *p)
{
    bool is_complete = true;

    for (int32_t i = 0; i < p->count; i++) {
        is_complete = is_complete && (p->copies[i].is_gone ||
                                      (verify_is_readable(&p->copies[i]) &&
                                       p->copies[i].sum_to == p->to));
    }
    for (int32_t i = 0; i < p->count; i++) {
        if (p->conflict_copies != 0) {
            verify_ask_mark(&p->copies[i], p->conflict_from, p->conflict_to,
                            true);
        } else if (is_complete && p->copies[i].has_conflict) {
            verify_ask_mark(&p->copies[i], 0, 0, true);
        }
    }
}

static void verify_compare_all(struct verify_run *run)
{
    bool has_marked = true;

    verify_wait_for_repairs(run);
    for (int round = 0; round < VERIFY_ROUNDS_MAX && has_marked; round++) {
        has_marked = false;
        for (size_t i = 0; i < run->count && !client_stop; i++) {
            struct verify_partition *p = &run->partitions[i];

            p->needs_comparing = p->needs_comparing && verify_compare(run, p);
            has_marked = has_marked || p->needs_comparing;
        }
        if (has_marked) {
            verify_wait_for_repairs(run);
        }
    }
    for (size_t i = 0; i < run->count && !client_stop; i++) {
        struct verify_partition *p = &run->partitions[i];

        if (p->needs_comparing) {
            p->copies[0].failure = STR_LIT("its copies keep changing");
        }
        verify_publish_conflict(p);
    }
}

static void verify_check_objects(struct verify_run *run)
{
    struct cluster_view *view = &run->job.view;

    for (size_t i = 0; i < run->count && !client_stop; i++) {
        struct verify_partition *p = &run->partitions[i];
        struct cluster_partition it = {.topic = p->topic,
                                       .index = p->index,
                                       .is = &p->topic->partitions[p->index]};

        if (tier_has_objects(it.is->tier)) {
            verify_show_progress(run, "objects", (int64_t)i,
                                 (int64_t)run->count);
            p->objects = cluster_store_check(view, &it);
        }
    }
}

/* Without a majority, the brokers that answer are verified all the same. */
static enum err verify_run(struct verify_run *run)
{
    struct cluster_verb *job = &run->job;
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    if (err && (!job->view.is_loaded || !job->view.is_running)) {
        return err;
    }
    for (size_t i = 0; i < job->cli.args->operand_count; i++) {
        const char *name = job->cli.args->operands[i];
        const struct topic *topic =
            topics_find(&job->view.state.topics, str_of(name));

        if (topic == NULL) {
            return why_set(
                &job->cli.why, ERR_INVALID,
                "there is no topic \"%s\": see `tidemark topic list`", name);
        }
        if (topic_is_view(topic)) {
            return cluster_view_tell_missing(&job->view, name, 0,
                                             &job->cli.why);
        }
    }
    cli_catch_signals();
    run->is_bar = !job->is_json && isatty(STDERR_FILENO);
    run->shown_ms = client_now_ms();
    verify_list(run);
    verify_fix_ranges(run);
    verify_scan(run);
    verify_compare_all(run);
    verify_check_objects(run);
    cli_take_code(&job->cli, verify_report(run, client_stop));
    for (size_t i = 0; i < run->brokers_count; i++) {
        arena_reset(&run->brokers[i].arena);
    }
    return ERR_NONE;
}

int cluster_verb_verify(const struct args *args)
{
    struct verify_run run = {.job.cli.args = args};
    const char *rate = args_value(args, "rate");

    if (rate != NULL && !units_size(str_of(rate), &run.rate)) {
        cli_misuse(&run.job.cli, "--rate: \"%s\" is not a size, such as 100MiB",
                   rate);
    }
    cluster_read_timeout(&run.job);
    return cluster_begin(&run.job) ? cluster_end(&run.job, verify_run(&run))
                                   : cli_end(&run.job.cli);
}
