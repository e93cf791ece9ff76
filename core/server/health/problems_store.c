/* problems_store.c - a store of tiered storage that this broker cannot use,
 * uploads that wait, and damaged objects. */
#include "server/health/problems_store.h"

#include "base/units.h"
#include "cluster/repair/repair.h"
#include "server/health/problems.h"
#include "storage/log/log_tier.h"
#include "storage/log/log_txn.h"

enum {
    STORE_STRANGER_MS = 10000, /* the time for a new broker to read `owner` */
    STORE_OBJECTS_WARNED = TIER_OBJECTS_MAX / 5 * 4,
};

#define STORE_LOST_REMEDY                                                      \
    "Only if the store is lost for good, give up its records: switch tiering " \
    "off for all topics, and run `tidemark tier claim`"

static bool store_awaits_transaction(const struct log *log)
{
    int64_t stable_end = log_stable_end(log);

    return stable_end <= log_tiered_end(log) &&
           stable_end < log_visible_end(log);
}

struct store_backlog problems_store_backlog(const struct controller *controller,
                                            const struct replicas *replicas)
{
    const struct topics *topics = &controller_state(controller)->topics;
    struct store_backlog backlog = {0};
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (!topic->settings.is_tiered || topic->is_lanes ||
            topic_is_view(topic)) {
            continue;
        }
        backlog.has_topics = true;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct replica *replica = replicas_find(replicas, topic->id, i);
            int64_t bytes =
                replica == NULL ? 0 : log_waiting_bytes(replica_log(replica));

            backlog.bytes += bytes;
            backlog.led_bytes +=
                bytes > 0 && replica_leads(replica) ? bytes : 0;
            if (bytes > 0 && store_awaits_transaction(replica_log(replica))) {
                backlog.held_bytes += bytes;
                backlog.held_topic = topic;
            }
        }
    }
    return backlog;
}

struct store_overlap {
    const struct tier_object *object;
    bool is_lost;
};

static void store_note_overlap(void *arg, const struct repair_finding *finding)
{
    struct store_overlap *overlap = arg;

    overlap->is_lost |= finding->verdict.state == REPAIR_LOST &&
                        finding->damage.from < overlap->object->end_offset &&
                        finding->damage.to > overlap->object->first_offset;
}

bool problems_is_only_copy(const struct state *state,
                           const struct replicas *replicas,
                           const struct repair *repair,
                           const struct tier_object *object)
{
    const struct topic *topic =
        topics_find_id(&state->topics, object->topic_id);
    const struct topic_partition *p =
        topic == NULL ? NULL : &topic->partitions[object->partition];
    struct replica *replica =
        replicas_find(replicas, object->topic_id, object->partition);
    struct store_overlap overlap = {.object = object};
    int64_t local_start;

    if (p == NULL || p->tier == NULL) {
        return false;
    }
    local_start =
        replica != NULL && replica_leads(replica)
            ? MAX(log_local_start(replica_log(replica)), p->start.offset)
            : p->start.offset;
    if (repair != NULL) {
        repair_list_partition(repair, object->topic_id, object->partition,
                              store_note_overlap, &overlap);
    }
    return overlap.is_lost ||
           MAX(object->first_offset, p->tier->log_start) < local_start;
}

static void store_add(struct problems *problems, const char *cause,
                      struct str text, const char *remedy)
{
    problems_add(problems, &(struct problem){.kind = PROBLEM_STORE,
                                             .cause = cause,
                                             .text = text,
                                             .remedy = str_of(remedy)});
}

/* ---- the store ---- */

static const char *store_remedy(const struct tier_status *status,
                                struct arena *arena)
{
    bool is_folder = status->address[0] == '/';

    if (status->standing == TIER_READ_ONLY) {
        return "if this cluster replaces that one, run `tidemark tier claim`; "
               "in a restore drill, leave it so";
    }
    if (status->standing == TIER_FOREIGN) {
        return arena_printf(arena,
                            "give this cluster another %s, and restart the "
                            "brokers; or get that cluster's records back with "
                            "`tidemark restore --from-tier`",
                            is_folder ? "tier.folder" : "prefix in tier.url")
            .ptr;
    }
    if (status->standing == TIER_MISSING) {
        return is_folder ? "mount the store's volume there: all brokers must "
                           "share one folder. " STORE_LOST_REMEDY
                         : "give all brokers the same bucket and prefix in "
                           "tier.url. " STORE_LOST_REMEDY;
    }
    return arena_printf(
               arena, "%s%s; the broker retries automatically%s",
               is_folder ? "check that the folder is mounted and writable, and "
                           "under systemd that the service has ReadWritePaths="
                         : "check the store, the network, and the keys or the "
                           "role in `tier`",
               is_folder ? status->address : "",
               status->standing == TIER_AWAY ? ". " STORE_LOST_REMEDY : "")
        .ptr;
}

static const char *store_inability(const struct tier_status *status)
{
    static const char *const verbs[] = {[TIER_GET] = "cannot read from",
                                        [TIER_PUT] = "cannot upload to",
                                        [TIER_DELETE] = "cannot delete from"};

    return status->standing == TIER_OWNED ? verbs[status->failed_operation]
           : status->standing == TIER_READ_ONLY ? "only reads from"
           : status->standing == TIER_FOREIGN   ? "does not use"
                                                : "cannot reach";
}

static void store_check_standing(struct problems *problems,
                                 const struct tier_status *status,
                                 struct store_backlog backlog)
{
    int32_t self = controller_node_id(problems->options->controller);
    struct arena *arena = problems->arena;
    const char *waiting =
        arena_printf(arena, "%s on its disk wait for their upload",
                     units_size_about(arena, backlog.bytes))
            .ptr;

    if (status->standing == TIER_UNSET && backlog.has_topics) {
        store_add(problems, "unset",
                  arena_printf(arena,
                               "topics are tiered, but the config of broker %d "
                               "has no `tier`, so it cannot serve their old "
                               "records; %s",
                               self, waiting),
                  "add the cluster's `tier` to its config.lua, and restart it");
    } else if (status->failure != NULL) {
        store_add(problems,
                  status->standing == TIER_OWNED
                      ? "failing"
                      : tier_standing_name(status->standing),
                  arena_printf(arena, "broker %d %s the store %s (%s): %s; %s",
                               self, store_inability(status), status->address,
                               status->failure->code, status->failure->why.text,
                               waiting),
                  store_remedy(status, arena));
    }
}

/* All brokers give these the same text. */
static void store_check_uploads(struct problems *problems,
                                const struct tier_status *status,
                                struct store_backlog backlog)
{
    const struct state *state = controller_state(problems->options->controller);
    const struct broker *stranger =
        status->standing == TIER_OWNED && backlog.has_topics
            ? brokers_find(state->brokers, state_find_store_stranger(state))
            : NULL;
    int64_t now_ms = env_wall_ms(loop_env(loop_current()));

    if (stranger != NULL &&
        now_ms - MAX(stranger->registered_at_ms, status->since_ms) >
            STORE_STRANGER_MS) {
        store_add(problems, "stranger",
                  arena_printf(problems->arena,
                               "all uploads wait for broker %d, because it has "
                               "never found the store, and could not serve its "
                               "records",
                               stranger->id),
                  "give that broker the same store as the others, or stop it");
    }
    if (state->tier.objects_count >= STORE_OBJECTS_WARNED) {
        store_add(
            problems, "objects",
            arena_printf(problems->arena,
                         "the store has %s objects, and uploads stop at %d",
                         state->tier.objects_count >= TIER_OBJECTS_MAX
                             ? "too many"
                             : "four fifths of the possible",
                         TIER_OBJECTS_MAX),
            "shorten the retention of tiered topics, or tier.keep_deleted. For "
            "larger objects, raise segment.bytes, segment.ms and "
            "local.retention.ms; the SQL table `tier_objects` lists them");
    }
}

/* ---- its objects ---- */

/* The damaged objects of a partition that have no other copy, or that have. */
struct store_damage {
    struct problem problem;
    int64_t count;
    struct str example;
    struct store_damage *next;
};

struct store_damages {
    struct problems *problems;
    struct map found;
    struct store_damage *first;
};

static void store_note_damage(void *arg, const struct tier_damage *damage)
{
    struct store_damages *all = arg;
    const struct problems_options *options = all->problems->options;
    const struct tier_object *object = damage->object;
    struct arena *arena = all->problems->arena;
    bool is_lost =
        problems_is_only_copy(controller_state(options->controller),
                              options->replicas, options->repair, object);
    struct str key = arena_printf(arena, "%d %d %s", is_lost,
                                  (int)object->partition, object->topic);
    struct store_damage *sum = map_find(&all->found, key);

    if (sum == NULL) {
        sum = ARENA_NEW(arena, struct store_damage);
        sum->problem = (struct problem){.kind = PROBLEM_STORE,
                                        .cause = is_lost ? "lost" : "damaged",
                                        .topic = str_of(object->topic),
                                        .partition = object->partition,
                                        .from = INT64_MAX,
                                        .is_fatal = is_lost};
        sum->next = all->first;
        all->first = sum;
        (void)map_put(&all->found, key, sum);
    }
    if (object->first_offset < sum->problem.from) {
        sum->problem.from = object->first_offset;
        sum->example = arena_str(arena, str_of(damage->failure.why.text));
    }
    sum->problem.to = MAX(sum->problem.to, object->end_offset);
    sum->count++;
}

/* Whether replicas outside the in-sync set may have some of the offsets. */
static bool store_has_other_copies(const struct state *state,
                                   const struct problem *problem)
{
    const struct topic *topic = topics_find(&state->topics, problem->topic);
    const struct topic_partition *p =
        topic == NULL || problem->partition >= topic->partitions_count
            ? NULL
            : &topic->partitions[problem->partition];

    return p != NULL && p->isr_count < p->replicas_count &&
           problem->to > p->start.offset;
}

static void store_check_objects(struct problems *problems)
{
    const struct state *state = controller_state(problems->options->controller);
    struct store_damages all = {.problems = problems};
    struct arena *arena = problems->arena;

    tier_list_damage(problems->options->tier, store_note_damage, &all);
    for (struct store_damage *at = all.first; at != NULL; at = at->next) {
        struct problem *p = &at->problem;

        p->text = arena_printf(
            arena,
            "%lld object%s of %s-%d between offsets %lld and %lld %s damaged "
            "or missing in the store, %s: %s%s",
            (long long)at->count, at->count == 1 ? "" : "s", p->topic.ptr,
            p->partition, (long long)p->from, (long long)p->to - 1,
            at->count == 1 ? "is" : "are",
            p->is_fatal ? "so consumers stop there"
                        : "but the disks still have the records",
            at->count == 1 ? "" : "for example, ", at->example.ptr);
        p->remedy =
            p->is_fatal
                ? arena_printf(
                      arena,
                      "if you have copies or older versions of the "
                      "objects, put them back and run `tidemark "
                      "cluster verify %s`; otherwise run `tidemark "
                      "cluster accept-loss %s`%s",
                      p->topic.ptr, p->topic.ptr,
                      store_has_other_copies(state, p)
                          ? ". Replicas that are out of sync may still have "
                            "them, so copy their folders first"
                          : "")
                : STR_LIT("find out what changes the store, such as a "
                          "lifecycle rule; the leader uploads a missing object "
                          "again before it frees the disks");
        problems_add(problems, p);
    }
    map_fini(&all.found);
}

void problems_find_store(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct store_backlog backlog;
    struct tier_status status;

    if (options->tier == NULL) {
        return;
    }
    status = tier_status(options->tier);
    backlog = problems_store_backlog(options->controller, options->replicas);
    store_check_standing(problems, &status, backlog);
    store_check_uploads(problems, &status, backlog);
    if (tier_is_readable(status.standing)) {
        store_check_objects(problems);
    }
}
