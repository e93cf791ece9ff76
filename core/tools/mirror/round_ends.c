/* round_ends.c - compares the ends of both sides, for the lag of each topic. */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "tools/client/place.h"
#include <inttypes.h>

/* A backlog with many partitions makes each of them wait for its turn. */
enum { ROUND_STALL_MS = 20000 };

struct round_progress {
    int64_t end;      /* of the copy */
    int64_t since_ms; /* it has had that end and a lag; 0: it has no lag */
};

/* The facts of a copy that last from one round to the next. */
struct round_watch {
    /* The source's ends at a promotion, which reveal later writes: those of its
     * check, or after --force the first that a round sees. */
    int64_t final_sum;
    int64_t final_until; /* the number of a round */
    struct round_progress *partitions;
    int32_t count;
};

static struct round_watch *round_watch_of(struct round *round,
                                          const struct round_topic *topic)
{
    struct str key = str_sub(&topic->copy->id, sizeof(topic->copy->id));
    struct round_watch *watch = map_find(&round->watched, key);
    int32_t count = topic->source->partitions_count;

    if (watch == NULL) {
        watch = MEM_NEW(struct round_watch);
        (void)map_put(&round->watched, key, watch);
    }
    if (watch->count != count) {
        mem_free(watch->partitions);
        watch->partitions =
            mem_zalloc((size_t)count * sizeof(*watch->partitions));
        watch->count = count;
    }
    return watch;
}

static void round_find(struct round *round, enum round_place place)
{
    static const int64_t times[] = {PLACE_END, PLACE_END, PLACE_STABLE_END,
                                    PLACE_FIRST, PLACE_FIRST};
    bool is_ours = place == ROUND_OURS || place == ROUND_OUR_FIRST;
    struct arena *arena = &round->arena;
    struct place_topic *asked =
        arena_array(arena, round->topics_count, sizeof(*asked));
    size_t count = 0;

    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic *topic = &round->topics[i];

        if (topic->source != NULL && topic->local != NULL) {
            size_t size = (size_t)MAX(topic->source->partitions_count,
                                      topic->local->partitions_count);

            topic->at[place] = arena_array(arena, size, sizeof(int64_t));
            memset(topic->at[place], -1, size * sizeof(int64_t));
            asked[count].topic = is_ours ? topic->local : topic->source;
            asked[count++].offsets = topic->at[place];
        }
    }
    (void)place_find_once(is_ours ? round->local : round->source, asked, count,
                          times[place], arena, NULL);
}

/* In this order, a write between two questions never looks like a loss or like
 * an open transaction. */
void round_find_ends(struct round *round)
{
    if (round->is_tidemark) {
        round_find(round, ROUND_OUR_FIRST);
    }
    round_find(round, ROUND_OURS);
    round_find(round, ROUND_END);
    if (round->is_check) {
        round_find(round, ROUND_STABLE);
    }
    round_find(round, ROUND_FIRST);
}

/* -1: an offset is unknown, or absurdly large. */
static int64_t round_sum(const struct round_topic *topic,
                         enum round_place place)
{
    int64_t sum = topic->at[place] == NULL ? -1 : 0;

    for (int32_t p = 0; sum >= 0 && p < topic->source->partitions_count; p++) {
        if (topic->at[place][p] < 0 ||
            __builtin_add_overflow(sum, topic->at[place][p], &sum)) {
            return -1;
        }
    }
    return sum;
}

/* Sets the lag, or returns why it is unknown. */
static const struct mirror_fault *round_measure(struct round *round,
                                                struct round_topic *topic)
{
    int64_t lag = 0;

    for (int32_t p = 0; p < topic->source->partitions_count; p++) {
        int64_t ours = topic->at[ROUND_OURS][p];
        int64_t end = topic->at[ROUND_END][p];
        int64_t first = topic->at[ROUND_FIRST][p];

        if (ours < 0) {
            return mirror_fault_new(
                &round->arena, "no_local_end", NULL,
                arena_printf(
                    &round->arena,
                    "the leader of partition %d does not report its end", p)
                    .ptr,
                "see `tidemark cluster status`");
        }
        if (end < 0 || first < 0 || end > INT64_MAX - lag ||
            (round->is_check && topic->at[ROUND_STABLE][p] < 0)) {
            return mirror_fault_new(
                &round->arena, "no_source_end", NULL,
                arena_printf(
                    &round->arena,
                    "the source does not report the end of partition %d", p)
                    .ptr,
                "check that its leader runs and can be reached");
        }
        if (end < ours) {
            return mirror_fault_new(
                &round->arena, "source_behind", NULL,
                arena_printf(&round->arena,
                             "partition %d ends at %" PRId64
                             " at the source, but at %" PRId64 " here",
                             p, end, ours)
                    .ptr,
                "if the source has lost records, delete the copy or promote it "
                "with --force");
        }
        lag += MAX(end - MAX(ours, first), (int64_t)(end > ours));
    }
    topic->lag = lag;
    return NULL;
}

/* Needs the lag. Returns a problem if a partition has lag and no progress. */
static const struct mirror_fault *round_find_stall(struct round *round,
                                                   struct round_topic *topic)
{
    struct round_watch *watch = round_watch_of(round, topic);
    struct mirror_fault *problem = NULL;
    int64_t now_ms = client_now_ms();

    for (int32_t p = 0; p < watch->count; p++) {
        struct round_progress *progress = &watch->partitions[p];
        int64_t ours = topic->at[ROUND_OURS][p];

        if (ours == topic->at[ROUND_END][p]) {
            progress->since_ms = 0;
        } else if (ours != progress->end || progress->since_ms == 0) {
            *progress = (struct round_progress){ours, now_ms};
        } else if (now_ms - progress->since_ms > ROUND_STALL_MS && !problem) {
            problem = mirror_fault_new(
                &round->arena, MIRROR_NO_PROGRESS, NULL,
                "the copy is behind, and has got no record for 20 s",
                "check the source's load and quotas, and that a consumer can "
                "read the partition there");
            problem->partition = p;
        }
    }
    return problem;
}

/* The source has got lost oldest segments back, which the copy has skipped or
 * deleted. Kafka's log start may go back by itself, so it proves nothing. */
static bool round_lacks_oldest(const struct round_topic *topic)
{
    for (int32_t p = 0; topic->at[ROUND_OUR_FIRST] != NULL &&
                        p < MIN(topic->copy->partitions_count,
                                topic->source->partitions_count);
         p++) {
        if (topic->at[ROUND_FIRST][p] <
            MAX(topic->at[ROUND_OUR_FIRST][p], topic->copy->facts[p].gap_end)) {
            return true;
        }
    }
    return false;
}

/* Needs the lag. */
static void round_add_warnings(struct round *round, struct round_topic *topic)
{
    mirror_warnings_add(&round->arena, &topic->warnings, round->warnings);
    if (round_lacks_oldest(topic)) {
        round_warn(round, &topic->warnings,
                   (struct mirror_fault){
                       .severity = MIRROR_UNSAFE,
                       .cause = "lacks_oldest",
                       .text = "the source has old records that the copy lacks",
                       .remedy =
                           "delete the topic here to copy it anew, or accept "
                           "that by promoting it with --force"});
    }
    round_warn_of_masks(round, topic);
    if (round->lacks_configs) {
        round_warn(
            round, &topic->warnings,
            (struct mirror_fault){
                .severity = MIRROR_NOTE,
                .cause = "no_configs",
                .text = "the source reports no configs, so the copy has no "
                        "limit of retention",
                .remedy = "declare the configs, and apply them after the "
                          "promotion"});
    }
}

/* Notes the ends at which the topic may be promoted. Returns whether it was
 * promoted, and the source has grown since. */
static bool round_has_late_writes(struct round *round,
                                  const struct round_topic *topic, int64_t sum)
{
    struct round_watch *watch = round_watch_of(round, topic);
    bool is_valid = watch->final_until >= round->number;

    if (topic->copy->config.state == MIRROR_PROMOTED) {
        struct command_note_copies_partition facts = topic->copy->facts[0];

        watch->final_sum = facts.promoted_end >= 0 ? facts.promoted_end
                           : is_valid              ? watch->final_sum
                                                   : sum;
        watch->final_until = INT64_MAX;
        if (facts.promoted_end < 0 && round->listing.stores_facts) {
            facts.promoted_end = watch->final_sum;
            *ARRAY_PUSH_LEAN(&round->arena, round->news.partitions,
                             round->news.partitions_count) = facts;
        }
        return sum > watch->final_sum;
    }
    if (topic->lag == 0 &&
        (round->is_check || (is_valid && watch->final_sum == sum))) {
        watch->final_sum = sum;
        watch->final_until = round->number + 1;
    }
    return false;
}

void round_report_topic(struct round *round, struct round_topic *topic,
                        struct json *rows)
{
    int64_t ends = round_sum(topic, ROUND_END);
    int64_t offsets = -1;
    int32_t open = -1;
    struct json row;

    topic->lag = -1;
    if (topic->copy != NULL && topic->copy->config.state == MIRROR_PROMOTED) {
        topic->problem = NULL; /* it needs no source */
    } else if (topic->at[ROUND_END] != NULL) {
        const struct mirror_fault *problem = round_measure(round, topic);
        const struct mirror_fault *stall =
            problem == NULL ? round_find_stall(round, topic) : NULL;

        problem = problem == NULL ? round->groups_problem : problem;
        problem = problem == NULL ? stall : problem;
        topic->problem = topic->problem == NULL ? problem : topic->problem;
    }
    if (topic->copy != NULL && ends >= 0 &&
        round_has_late_writes(round, topic, ends)) {
        topic->problem = mirror_fault_new(
            &round->arena, MIRROR_LATE_WRITES, NULL,
            "the source got writes after the promotion, which are not copied",
            "move its producers, and then remove the mirror");
    }
    if (topic->lag >= 0) {
        round_add_warnings(round, topic);
        offsets = MAX(ends - MAX(round_sum(topic, ROUND_FIRST), 0), topic->lag);
        for (int32_t p = 0;
             round->is_check && p < topic->source->partitions_count; p++) {
            open =
                topic->at[ROUND_STABLE][p] < topic->at[ROUND_END][p] ? p : open;
        }
    }
    row = jsonwrite_object(rows, NULL);
    JSON_ADD(&row, JSON_TEXT("topic", topic->name),
             JSON_NUMBER_OR_NULL("lag", topic->lag),
             JSON_NUMBER_OR_NULL("offsets", offsets),

             JSON_IF(round->is_check, JSON_NUMBER_OR_NULL("ends", ends),
                     JSON_NUMBER_OR_NULL("open_transaction", open)));
    mirror_fault_write(&row, topic->problem);
    mirror_warnings_write(&row, topic->warnings);
    jsonwrite_end(&row);
}
