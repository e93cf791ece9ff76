/* repair.c - finds the damaged replicas, and gives each one its rounds.
 *
 * A scan looks at all replicas when the damage of a log has changed, and while
 * there is damage also when the metadata has. A damaged partition rests until
 * its pause is over, then works through a round, one job at a time. */
#include "cluster/repair/repair.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "cluster/repair/repair_job.h"
#include "cluster/repair/repair_marks.h"
#include "cluster/repair/repair_serve.h"
#include "cluster/tier/tier.h"
#include "metadata/model/feature_core.h"

enum {
    REPAIR_WORKING_MAX = 4, /* partitions in a round at one time */
    REPAIR_SCAN_MS = 10,    /* changes within this time share a scan */
};

struct repair {
    struct repair_options options;
    struct env *env;
    struct repair_server server;
    struct controller_task *marks;
    struct controller_watch watch;
    struct map by_key;   /* struct repair_partition */
    struct list resting; /* partitions between two rounds */
    struct list working; /* partitions in a round */
    int32_t working_count;
    struct env_timer scan;
    struct env_timer drive;
    bool is_scan_set;
    bool have_brokers_changed; /* since the last scan */
    struct repair_counts counts;
    int32_t closing_count; /* parts that the close waits for */
    void (*closed)(void *arg);
    void *closed_arg;
};

struct repair_key {
    struct uuid topic_id;
    int32_t index;
};

/* A replica of this broker that is damaged, or was a moment ago. */
struct repair_partition {
    struct repair *repair;
    struct repair_key key;
    struct list node;
    struct repair_core core;
    struct repair_job job;
    bool is_busy;            /* with the job */
    int64_t due_at_ms;       /* of the next round */
    int32_t partition_epoch; /* at the last scan */
    struct repair_acceptance *acceptance;
    bool has_consent; /* the core knows of the acceptance */
};

/* A partition as it is in this turn. */
struct repair_place {
    const struct topic *topic; /* NULL: this broker has no open replica */
    struct replica *replica;
    struct damage_list damage; /* the caller of repair_look() frees it */
};

static const struct state *repair_state(const struct repair *repair)
{
    return controller_state(repair->options.controller);
}

static bool repair_is_old_level(const struct repair *repair)
{
    return repair_state(repair)->schema_version < STATE_SCHEMA_OF_FEATURES;
}

static bool repair_can_ask(const struct repair *repair, int32_t broker)
{
    return !repair_is_old_level(repair) &&
           brokers_is_live(repair_state(repair)->brokers, broker);
}

static void repair_look(const struct repair *repair, struct repair_key key,
                        struct repair_place *out)
{
    out->topic = topics_find_id(&repair_state(repair)->topics, key.topic_id);
    out->replica =
        replicas_find(repair->options.replicas, key.topic_id, key.index);
    out->damage = (struct damage_list){0};
    if (out->topic == NULL || out->replica == NULL) {
        out->topic = NULL;
    } else {
        replica_damage(out->replica, &out->damage);
    }
}

static struct repair_finding repair_finding(const struct repair_partition *part,
                                            const struct topic *topic,
                                            const struct log_damage *damage)
{
    struct repair_verdict verdict = repair_core_verdict(&part->core, damage);

    /* A broker that has come back is asked in the next round. */
    if (verdict.state == REPAIR_WAITING && !verdict.err &&
        repair_can_ask(part->repair, verdict.broker)) {
        verdict.state = REPAIR_UNDER_WAY;
    }
    return (struct repair_finding){
        .topic = topic,
        .partition = part->key.index,
        .broker = controller_node_id(part->repair->options.controller),
        .damage = *damage,
        .verdict = verdict,
        .is_old_level = repair_is_old_level(part->repair)};
}

/* A range that the store has only in part gives two findings. */
static void repair_each_finding(
    const struct repair_partition *part, const struct repair_place *place,
    void (*each)(void *arg, const struct repair_finding *finding), void *arg)
{
    for (uint32_t i = 0; i < place->damage.count; i++) {
        struct repair_finding finding =
            repair_finding(part, place->topic, &place->damage.ranges[i]);
        const struct tier_partition *objects =
            place->topic->partitions[part->key.index].tier;

        if (tier_has_objects(objects) &&
            finding.damage.from < objects->tiered_end) {
            struct repair_finding stored = finding;

            stored.is_stored = true;
            stored.damage.to = MIN(stored.damage.to, objects->tiered_end);
            each(arg, &stored);
            if (stored.damage.to == finding.damage.to) {
                continue;
            }
            finding.damage.from = stored.damage.to;
        }
        each(arg, &finding);
    }
}

void repair_list_partition(
    const struct repair *repair, struct uuid topic_id, int32_t partition,
    void (*each)(void *arg, const struct repair_finding *finding), void *arg)
{
    struct repair_key key = {topic_id, partition};
    const struct repair_partition *part =
        map_find(&repair->by_key, str_sub(&key, sizeof(key)));
    struct repair_place place;

    if (part == NULL) {
        return;
    }
    repair_look(repair, key, &place);
    repair_each_finding(part, &place, each, arg);
    damage_fini(&place.damage);
}

void repair_list(const struct repair *repair,
                 void (*each)(void *arg, const struct repair_finding *finding),
                 void *arg)
{
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&repair->by_key, &at, &key, &found);) {
        const struct repair_partition *part = found;

        repair_list_partition(repair, part->key.topic_id, part->key.index, each,
                              arg);
    }
}

struct repair_counts repair_counts(const struct repair *repair)
{
    return repair->counts;
}

/* ---- Rounds ---- */

static void repair_count_down(struct repair *repair)
{
    if (--repair->closing_count == 0) {
        env_timer_set(repair->env, &repair->drive, 0);
    }
}

static void repair_log_job(const struct repair_partition *part)
{
    const struct repair_job *job = &part->job;
    const struct topic *topic =
        topics_find_id(&repair_state(part->repair)->topics, job->topic_id);
    struct arena arena = {0};
    const char *name =
        topic == NULL ? "a deleted topic"
                      : repair_text_name(topic, job->partition, &arena).ptr;

    if (job->step.kind != REPAIR_FETCH) {
        trace(TRACE_WARN,
              "an operator accepted the loss of offsets %lld to %lld of %s",
              (long long)job->step.from, (long long)job->step.to - 1, name);
    } else {
        trace(TRACE_INFO,
              "repaired %lld of the offsets %lld to %lld of %s with %llu bytes "
              "from broker %d",
              (long long)job->repaired_offsets, (long long)job->step.from,
              (long long)job->step.to - 1, name,
              (unsigned long long)job->repaired_bytes, job->step.source);
    }
    if (job->hidden.unknown_outcomes > 0) {
        trace(TRACE_WARN,
              "transactions that were open at offset %lld of %s count as "
              "aborted there, because their outcome is lost too: %u",
              (long long)job->step.from, name, job->hidden.unknown_outcomes);
    }
    if (job->hidden.commits > 0) {
        trace(TRACE_WARN,
              "because of an accepted loss, later commits in %s count as "
              "aborts now: %u, the last one at offset %lld",
              name, job->hidden.commits, (long long)job->hidden.last_commit);
    }
    arena_reset(&arena);
}

static void repair_add_hidden(struct log_repair_hidden *sum,
                              const struct log_repair_hidden *more)
{
    sum->unknown_outcomes += more->unknown_outcomes;
    sum->commits += more->commits;
    sum->last_commit = MAX(sum->last_commit, more->last_commit);
}

static void repair_job_done(struct repair_job *job)
{
    struct repair_partition *part =
        container_of(job, struct repair_partition, job);
    struct repair *repair = part->repair;

    part->is_busy = false;
    repair_core_end_step(&part->core, job->err, job->is_of_source);
    if (part->acceptance != NULL) {
        repair_add_hidden(&part->acceptance->hidden, &job->hidden);
    }
    if (job->step.kind != REPAIR_FETCH && !job->err) {
        repair_log_job(part);
    } else if (job->repaired_offsets > 0) {
        repair->counts.repaired_ranges++;
        repair->counts.repaired_bytes += job->repaired_bytes;
        repair_log_job(part);
    }
    if (repair->closed != NULL) {
        repair_count_down(repair);
    } else {
        env_timer_set(repair->env, &repair->drive, 0);
    }
}

static struct repair_step repair_next_step(struct repair_partition *part,
                                           const struct repair_place *place)
{
    struct repair *repair = part->repair;
    const struct topic_partition *p =
        &place->topic->partitions[part->key.index];
    struct repair_source *sources =
        mem_alloc((size_t)p->replicas_count * sizeof(*sources));
    struct repair_view view = {
        .damage = &place->damage,
        .sources = sources,
        /* No range is the oldest one while the store has older records. */
        .start = tier_has_objects(p->tier)
                     ? -1
                     : log_local_start(replica_log(place->replica))};
    int64_t found_count = part->core.found_count;
    struct repair_step step;

    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];

        if (id != controller_node_id(repair->options.controller)) {
            sources[view.sources_count++] = (struct repair_source){
                .broker = id, .can_answer = repair_can_ask(repair, id)};
        }
    }
    if (part->acceptance != NULL && !part->has_consent) {
        part->has_consent = true;
        repair_core_accept(&part->core, part->acceptance->consent);
    }
    step = repair_core_next(&part->core, &view);
    repair->counts.found_ranges +=
        (uint64_t)(part->core.found_count - found_count);
    mem_free(sources);
    return step;
}

static void repair_log_finding(void *arg, const struct repair_finding *finding)
{
    struct arena arena = {0};

    (void)arg;
    trace(repair_is_loss(finding) ? TRACE_ERROR : TRACE_WARN, "%s; %s",
          repair_text_state(finding, &arena).ptr,
          repair_text_remedy(finding, &arena).ptr);
    arena_reset(&arena);
}

static void repair_answer(struct repair_partition *part,
                          const struct repair_place *place)
{
    struct repair_acceptance *acceptance = part->acceptance;
    struct log_damage left;

    if (place->topic == NULL) {
        acceptance->err = why_set(&acceptance->why, ERR_NOT_LEADER_OR_FOLLOWER,
                                  "the partition was moved or deleted");
    } else if (damage_find(&place->damage, acceptance->consent.from,
                           acceptance->consent.to, &left)) {
        struct repair_finding finding =
            repair_finding(part, place->topic, &left);
        const struct repair_job *job = &part->job;
        bool job_knows = job->step.kind == REPAIR_SKIP &&
                         job->err == ERR_BUSY && job->log.why.text[0] != '\0';
        struct arena arena = {0};

        acceptance->err =
            why_set(&acceptance->why, ERR_BUSY, "the loss was not accepted: %s",
                    job_knows ? job->log.why.text
                              : repair_text_state(&finding, &arena).ptr);
        arena_reset(&arena);
    }
    part->acceptance = NULL;
    part->has_consent = false;
    acceptance->done(acceptance);
}

static void repair_forget(struct repair_partition *part)
{
    map_remove(&part->repair->by_key, str_sub(&part->key, sizeof(part->key)));
    list_remove(&part->node);
    repair_core_fini(&part->core);
    mem_free(part);
}

/* Replicas come first. The store replaces the offsets that none of them has. */
static void repair_pass_lost(const struct repair_partition *part,
                             const struct repair_place *place)
{
    const struct tier_partition *objects =
        place->topic == NULL ? NULL
                             : place->topic->partitions[part->key.index].tier;
    int64_t end = 0;

    for (uint32_t i = 0; tier_has_objects(objects) && i < place->damage.count;
         i++) {
        const struct log_damage *range = &place->damage.ranges[i];

        if (range->from < objects->tiered_end &&
            repair_core_verdict(&part->core, range).state == REPAIR_LOST) {
            end = MIN(range->to, objects->tiered_end);
        }
    }
    if (end > 0) {
        tier_pass_damage(part->repair->options.tier, part->key.topic_id,
                         part->key.index, end);
    }
}

/* Starts the partition's next job, or ends its round. */
static void repair_advance(struct repair_partition *part)
{
    struct repair *repair = part->repair;
    struct repair_step step = {.kind = REPAIR_PAUSE};
    struct repair_place place;

    repair_look(repair, part->key, &place);
    if (place.damage.count > 0) {
        step = repair_next_step(part, &place);
    }
    if (step.kind != REPAIR_PAUSE) {
        part->is_busy = true;
        part->job = (struct repair_job){.mesh = repair->server.mesh,
                                        .replica = place.replica,
                                        .topic_id = part->key.topic_id,
                                        .partition = part->key.index,
                                        .step = step,
                                        .done = repair_job_done};
        damage_fini(&place.damage);
        repair_job_start(&part->job);
        return;
    }
    if (step.must_log) {
        repair_each_finding(part, &place, repair_log_finding, NULL);
    }
    repair_pass_lost(part, &place);
    repair->working_count--;
    list_remove(&part->node);
    list_push(&repair->resting, &part->node);
    part->due_at_ms =
        step.pause_ms < 0 ? INT64_MAX : env_now_ms(repair->env) + step.pause_ms;
    if (part->acceptance != NULL) {
        repair_answer(part, &place);
    }
    if (place.damage.count == 0 && part->acceptance == NULL) {
        repair_forget(part);
    }
    damage_fini(&place.damage);
}

/* Begins the rounds that are due and have room. Gives when to look again. */
static int64_t repair_begin_rounds(struct repair *repair, int64_t now_ms)
{
    int64_t at_ms = INT64_MAX;

    list_each_safe(node, &repair->resting)
    {
        struct repair_partition *part =
            container_of(node, struct repair_partition, node);

        if (repair->working_count == REPAIR_WORKING_MAX) {
            break; /* the end of a job drives on */
        }
        at_ms = MIN(at_ms, part->due_at_ms);
        if (part->due_at_ms <= now_ms) {
            list_remove(node);
            list_push(&repair->working, node);
            repair->working_count++;
        }
    }
    return at_ms;
}

static void repair_free(struct repair *repair)
{
    void (*closed)(void *arg) = repair->closed;
    void *arg = repair->closed_arg;
    struct str key;
    void *part;

    for (size_t at = 0; map_next(&repair->by_key, &at, &key, &part);) {
        repair_core_fini(&((struct repair_partition *)part)->core);
        mem_free(part);
    }
    map_fini(&repair->by_key);
    mem_free(repair);
    closed(arg);
}

static void repair_drive(struct env_timer *timer)
{
    struct repair *repair = container_of(timer, struct repair, drive);
    int64_t now_ms = env_now_ms(repair->env);
    bool has_ended_job = false;
    int64_t at_ms;

    if (repair->closed != NULL) {
        repair_free(repair);
        return;
    }
    list_each_safe(node, &repair->working)
    {
        struct repair_partition *part =
            container_of(node, struct repair_partition, node);

        if (!part->is_busy) {
            repair_advance(part);
        }
    }
    list_each(node, &repair->working)
    {
        has_ended_job |=
            !container_of(node, struct repair_partition, node)->is_busy;
    }
    at_ms = repair_begin_rounds(repair, now_ms);
    if (has_ended_job || at_ms != INT64_MAX) {
        env_timer_set(repair->env, timer,
                      has_ended_job ? 0 : MAX(at_ms - now_ms, (int64_t)0));
    }
}

/* ---- Finding damage ---- */

static struct repair_partition *repair_find_or_create(struct repair *repair,
                                                      struct repair_key key)
{
    struct repair_partition *part =
        map_find(&repair->by_key, str_sub(&key, sizeof(key)));

    if (part == NULL) {
        part = MEM_NEW(struct repair_partition);
        part->repair = repair;
        part->key = key;
        map_put(&repair->by_key, str_sub(&key, sizeof(key)), part);
        list_push(&repair->resting, &part->node);
    }
    return part;
}

/* Ends the pause if the next round may end otherwise than the last one. */
static void repair_review(struct repair_partition *part)
{
    bool is_changed = part->repair->have_brokers_changed;
    struct repair_place place;

    repair_look(part->repair, part->key, &place);
    for (uint32_t i = 0; i < place.damage.count; i++) {
        is_changed |=
            repair_core_verdict(&part->core, &place.damage.ranges[i]).state ==
            REPAIR_UNDER_WAY;
    }
    if (place.damage.count > 0) {
        int32_t epoch =
            place.topic->partitions[part->key.index].partition_epoch;

        is_changed |= epoch != part->partition_epoch;
        part->partition_epoch = epoch;
    }
    if (is_changed || place.damage.count == 0) {
        repair_core_wake(&part->core);
        part->due_at_ms = 0;
    }
    damage_fini(&place.damage);
}

static void repair_scan(struct env_timer *timer)
{
    struct repair *repair = container_of(timer, struct repair, scan);
    const struct topics *topics = &repair_state(repair)->topics;
    struct topic *topic;
    struct str key;
    void *part;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct replica *replica =
                replicas_find(repair->options.replicas, topic->id, i);

            if (replica != NULL && replica_is_damaged(replica)) {
                (void)repair_find_or_create(repair,
                                            (struct repair_key){topic->id, i});
            }
        }
    }
    for (size_t at = 0; map_next(&repair->by_key, &at, &key, &part);) {
        repair_review(part);
    }
    repair->is_scan_set = false;
    repair->have_brokers_changed = false;
    env_timer_set(repair->env, &repair->drive, 0);
}

static void repair_scan_soon(struct repair *repair)
{
    if (!repair->is_scan_set) {
        repair->is_scan_set = true;
        env_timer_set(repair->env, &repair->scan, REPAIR_SCAN_MS);
    }
}

static void repair_damage_changed(void *arg)
{
    struct repair *repair = arg;

    controller_task_schedule(repair->marks, 0);
    repair_scan_soon(repair);
}

static void repair_applied(struct controller_watch *watch,
                           const struct state_result *result)
{
    struct repair *repair = container_of(watch, struct repair, watch);
    bool is_general =
        result->brokers_changed || result->type == COMMAND_MIGRATE;

    if (map_count(&repair->by_key) > 0 &&
        (is_general || result->changes_count > 0)) {
        repair->have_brokers_changed |= is_general;
        repair_scan_soon(repair);
    }
}

/* ---- Requests, start and stop ---- */

static enum err repair_check_acceptance(struct repair *repair,
                                        struct repair_key key, struct why *why)
{
    const struct repair_partition *part =
        map_find(&repair->by_key, str_sub(&key, sizeof(key)));
    struct repair_place place;

    repair_look(repair, key, &place);
    damage_fini(&place.damage);
    /* Only one replica knows of skipped offsets, and it need not lead. */
    if (place.topic == NULL || (!replica_leads(place.replica) &&
                                (!replica_is_damaged(place.replica) ||
                                 replica_needs_repair(place.replica)))) {
        return why_set(why, ERR_NOT_LEADER_OR_FOLLOWER,
                       "the partition has another leader now: try again");
    }
    if (feature_require(repair_state(repair)->schema_version,
                        STATE_SCHEMA_OF_FEATURES, why,
                        "accepting a loss needs")) {
        return ERR_UNSUPPORTED_VERSION;
    }
    if (part != NULL && part->acceptance != NULL) {
        return why_set(why, ERR_BUSY,
                       "another request for this partition is still running");
    }
    return ERR_NONE;
}

void repair_accept(struct repair *repair, struct repair_acceptance *acceptance)
{
    struct repair_key key = {acceptance->topic_id, acceptance->partition};
    struct repair_partition *part;

    acceptance->err = repair_check_acceptance(repair, key, &acceptance->why);
    if (acceptance->err) {
        acceptance->done(acceptance);
        return;
    }
    part = repair_find_or_create(repair, key);
    part->acceptance = acceptance;
    part->due_at_ms = 0;
    env_timer_set(repair->env, &repair->drive, 0);
}

static void repair_server_closed(struct repair_server *server)
{
    repair_count_down(container_of(server, struct repair, server));
}

struct repair *repair_open(const struct repair_options *options)
{
    struct repair *repair = MEM_NEW(struct repair);

    repair->options = *options;
    repair->env = loop_env(controller_loop(options->controller));
    repair->server =
        (struct repair_server){.mesh = controller_mesh(options->controller),
                               .replicas = options->replicas,
                               .closed = repair_server_closed};
    repair->marks = repair_marks_open(options->controller, options->replicas);
    repair->watch.applied = repair_applied;
    repair->scan.fire = repair_scan;
    repair->drive.fire = repair_drive;
    list_init(&repair->resting);
    list_init(&repair->working);
    repair_serve(&repair->server);
    controller_watch(options->controller, &repair->watch);
    replica_manager_watch_damage(options->manager, repair_damage_changed,
                                 repair);
    controller_task_schedule(repair->marks, 0);
    repair_scan(&repair->scan); /* the first status must show the damage */
    return repair;
}

void repair_close(struct repair *repair, void (*done)(void *arg), void *arg)
{
    repair->closed = done;
    repair->closed_arg = arg;
    repair->closing_count = 1; /* the server */
    replica_manager_watch_damage(repair->options.manager, NULL, NULL);
    controller_unwatch(&repair->watch);
    controller_task_close(repair->marks);
    env_timer_stop(repair->env, &repair->scan);
    env_timer_stop(repair->env, &repair->drive);
    list_each(node, &repair->working)
    {
        struct repair_partition *part =
            container_of(node, struct repair_partition, node);

        must(part->acceptance == NULL);
        if (part->is_busy) {
            repair->closing_count++;
            repair_job_cancel(&part->job);
        }
    }
    repair_serve_close(&repair->server);
}
