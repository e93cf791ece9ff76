/* round.c - compares the source with this cluster, on the controller.
 *
 * A round follows the topics, finds the ends of both sides, copies the offsets
 * of groups and prints a row. It retries nothing: the next round does. */
#include "tools/mirror/round_private.h"

#include "base/mem.h"
#include "base/memtext.h"
#include "tools/client/group_state.h"
#include "tools/client/place.h"
#include <inttypes.h>

enum { ROUND_MS = 2000, ROUND_CONFIGS_MS = 30000, ROUND_POLL_MS = 100 };

/* The source's ends at a promotion, which reveal later writes: those of its
 * check, or after --force the first that a round sees. They are not stored. */
struct round_mark {
    int64_t ends;        /* their sum */
    int64_t valid_until; /* the number of a round */
};

/* Fills at[place] of each topic that both sides have. */
static void round_find(struct round *round, enum round_place place)
{
    static const int64_t times[] = {PLACE_END, PLACE_END, PLACE_STABLE_END,
                                    PLACE_FIRST};
    struct arena *arena = &round->arena;
    struct place_topic *asked =
        arena_array(arena, round->topics_count, sizeof(*asked));
    size_t count = 0;

    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic *it = &round->topics[i];

        if (it->source != NULL && it->local != NULL) {
            size_t size = (size_t)MAX(it->source->partitions_count,
                                      it->local->partitions_count);

            it->at[place] = arena_array(arena, size + 1, sizeof(int64_t));
            memset(it->at[place], -1, size * sizeof(int64_t));
            asked[count].topic = place == ROUND_OURS ? it->local : it->source;
            asked[count++].offsets = it->at[place];
        }
    }
    (void)place_find_once(place == ROUND_OURS ? round->local : round->source,
                          asked, count, times[place], arena, NULL);
}

/* -1: an offset is unknown, or absurdly large. */
static int64_t round_sum(const struct round_topic *it, enum round_place place)
{
    int64_t sum = it->at[place] == NULL ? -1 : 0;

    for (int32_t p = 0; sum >= 0 && p < it->source->partitions_count; p++) {
        if (it->at[place][p] < 0 ||
            __builtin_add_overflow(sum, it->at[place][p], &sum)) {
            return -1;
        }
    }
    return sum;
}

/* Sets the lag, or returns why it is unknown. */
static struct str round_measure(struct round *round, struct round_topic *it)
{
    int64_t lag = 0;

    for (int32_t p = 0; p < it->source->partitions_count; p++) {
        int64_t ours = it->at[ROUND_OURS][p];
        int64_t end = it->at[ROUND_END][p];
        int64_t first = it->at[ROUND_FIRST][p];

        if (ours < 0) {
            return arena_printf(&round->arena,
                                "the leader of partition %d does not report "
                                "its end; see `tidemark cluster status`",
                                p);
        }
        if (end < 0 || first < 0 || end > INT64_MAX - lag ||
            (round->is_check && it->at[ROUND_STABLE][p] < 0)) {
            return arena_printf(
                &round->arena,
                "the source does not report the end of partition %d; check "
                "that its leader runs and can be reached",
                p);
        }
        if (end < ours) {
            return arena_printf(&round->arena,
                                "partition %d ends at %" PRId64
                                " at the source, but at %" PRId64
                                " here; if the source has lost records, delete "
                                "the copy or promote it with --force",
                                p, end, ours);
        }
        lag += MAX(end - MAX(ours, first), (int64_t)(end > ours));
    }
    it->lag = lag;
    return STR_NULL;
}

static void round_judge(struct round *round, struct round_topic *it)
{
    struct str key = str_sub(&it->copy->id, sizeof(it->copy->id));
    struct round_mark *mark = map_find(&round->marks, key);
    int64_t ends = round_sum(it, ROUND_END);

    if (mark == NULL) {
        mark = MEM_NEW(struct round_mark);
        (void)map_put(&round->marks, key, mark);
    }
    if (it->copy->config.state == MIRROR_PROMOTED) {
        if (ends >= 0) {
            mark->ends = mark->valid_until < round->number ? ends : mark->ends;
            mark->valid_until = INT64_MAX;
        }
        it->problem = ends <= mark->ends
                          ? STR_NULL
                          : STR_LIT("the source got writes after the "
                                    "promotion, which are not copied; move its "
                                    "producers, and then remove the mirror");
    } else if (it->at[ROUND_END] != NULL) {
        struct str problem = round_measure(round, it);

        problem = str_is_null(problem) ? round->groups_problem : problem;
        it->problem = str_is_null(it->problem) ? problem : it->problem;
        if (it->lag == 0 &&
            (round->is_check ||
             (mark->valid_until == round->number && mark->ends == ends))) {
            *mark = (struct round_mark){ends, round->number + 1};
        }
    }
}

/* Gives the problem to the copies that depend on this leader, and keeps the
 * round from waiting for it again. Returns whether there are any. */
static bool round_drop_leader(struct round *round, int32_t node,
                              struct str problem)
{
    bool is_reported = false;

    for (size_t i = 0; i < round->topics_count; i++) {
        struct round_topic *it = &round->topics[i];

        for (int32_t p = 0;
             it->copy && it->source && p < it->source->partitions_count; p++) {
            if (it->source->partitions[p].leader_id == node) {
                it->source->partitions[p].leader_id = -1;
                it->problem = problem;
                is_reported |= it->copy->config.state == MIRROR_COPYING;
            }
        }
    }
    return is_reported;
}

static void round_list_groups(struct round *round, int32_t node,
                              struct list_groups_response *out)
{
    struct why why;
    enum err err =
        group_state_list(round->source, node, &round->arena, out, &why);

    if (err) {
        struct str problem = arena_printf(
            &round->arena, "the source's broker %d: %s", node, why.text);
        bool is_reported = (err == ERR_TIMEOUT || err == ERR_CLOSED) &&
                           round_drop_leader(round, node, problem);

        out->groups_count = 0;
        if (round->is_check || !is_reported) {
            round->groups_problem = problem;
        }
    }
}

static void round_compare(struct round *round)
{
    struct metadata_response source = round->metadata;
    struct list_groups_response *lists = arena_array(
        &round->arena, (size_t)source.brokers_count, sizeof(*lists));

    for (int32_t i = 0; round->is_check && i < source.topics_count; i++) {
        const struct metadata_response_topic *topic = &source.topics[i];

        for (int32_t p = 0; p < topic->partitions_count; p++) {
            if (topic->partitions[p].leader_id < 0 &&
                str_eq(topic->name, STR_LIT("__consumer_offsets"))) {
                round->groups_problem =
                    STR_LIT("some groups have no coordinator at the source; "
                            "start its brokers");
            }
        }
    }
    for (int32_t i = 0; i < source.brokers_count; i++) {
        round_list_groups(round, source.brokers[i].node_id, &lists[i]);
    }
    /* In this order, a write between two questions never looks like a loss or
     * like an open transaction. */
    for (enum round_place place = 0; place < ROUND_PLACES; place++) {
        if (place != ROUND_STABLE || round->is_check) {
            round_find(round, place);
        }
    }
    for (int32_t i = 0; i < source.brokers_count; i++) {
        round_copy_groups(round, source.brokers[i].node_id, &lists[i]);
    }
}

static void round_add_topic(struct round *round, struct round_topic *it,
                            struct json *rows)
{
    int64_t ends = round_sum(it, ROUND_END);
    int64_t offsets = -1;
    int32_t open = -1;

    it->lag = -1;
    if (it->copy != NULL) {
        round_judge(round, it);
    }
    if (it->lag >= 0) {
        offsets = MAX(ends - MAX(round_sum(it, ROUND_FIRST), 0), it->lag);
        for (int32_t p = 0; round->is_check && p < it->source->partitions_count;
             p++) {
            open = it->at[ROUND_STABLE][p] < it->at[ROUND_END][p] ? p : open;
        }
    }
    JSON_ADD(
        rows,
        JSON_OBJECT(NULL, JSON_TEXT("topic", it->name),
                    JSON_NUMBER_OR_NULL("lag", it->lag),
                    JSON_NUMBER_OR_NULL("offsets", offsets),
                    JSON_TEXT("problem", it->problem),
                    JSON_IF(round->is_check, JSON_NUMBER_OR_NULL("ends", ends),
                            JSON_NUMBER_OR_NULL("open_transaction", open))));
}

static void round_run(struct round *round, int64_t asked)
{
    struct memtext topics;
    struct memtext groups;
    struct json rows = jsonwrite_bare(memtext_open(&topics));
    struct why why;
    enum err err;

    round->groups = jsonwrite_bare(memtext_open(&groups));
    round->groups_problem = STR_NULL;
    round->number++;
    err = round_follow_topics(round, &why);
    if (!err) {
        round_compare(round);
    }
    for (size_t i = 0; !err && i < round->topics_count; i++) {
        round_add_topic(round, &round->topics[i], &rows);
    }
    for (int check = 0; check < (round->is_check ? 2 : 1); check++) {
        mirror_print(JSON_PRINT(
            &round->arena, JSON_NUMBER(check ? "check" : "round", asked),
            JSON_WORD("problem", err ? why.text : NULL),
            JSON_ARRAY("topics", JSON_SPLICE(memtext_get(&topics))),
            JSON_IF(check,
                    JSON_ARRAY("groups", JSON_SPLICE(memtext_get(&groups))))));
    }
    memtext_free(&topics);
    memtext_free(&groups);
    map_fini(&round->by_name);
    arena_reset(&round->arena);
    round->topics = NULL;
    round->topics_count = 0;
}

void *round_main(void *arg)
{
    struct round round = {.mirror = arg,
                          .source = mirror_open_source(arg),
                          .local = mirror_open_local(arg)};
    int64_t checked = 0;
    int64_t due_ms = 0;
    int64_t configs_ms = 0;
    struct why why;

    for (size_t i = 0; i < ROUND_COMMITTERS; i++) {
        round.committers[i] = mirror_open_local(arg);
    }
    for (;; client_sleep(round.local, ROUND_POLL_MS)) {
        int64_t now_ms = client_now_ms();

        if (mirror_list(&round.listing, &why) || !round.listing.is_controller) {
            due_ms = 0;
            round.number++; /* outdates the marks of checks */
        } else if (round.listing.asked_round != checked || now_ms >= due_ms) {
            round.is_check = round.listing.asked_round != checked;
            round.copies_configs = round.is_check || now_ms >= configs_ms;
            configs_ms =
                round.copies_configs ? now_ms + ROUND_CONFIGS_MS : configs_ms;
            due_ms = now_ms + ROUND_MS;
            checked = round.listing.asked_round;
            round_run(&round, checked);
        }
    }
}
