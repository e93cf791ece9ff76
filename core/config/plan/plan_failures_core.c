/* plan_failures_core.c - see plan_failures_core.h. */
#include "config/plan/plan_failures_core.h"

enum { FAILURES_SHOWN_MAX = 3 }; /* in one item; the others are counted */

static struct str failures_key(struct str topic, enum attachment_stage stage,
                               struct arena *arena)
{
    return arena_printf(arena, "%d %.*s", (int)stage, STR_ARG(topic));
}

static void failures_add(struct plan_failures *failures, struct str topic,
                         enum attachment_stage stage, int64_t failed)
{
    struct str key = failures_key(topic, stage, &failures->arena);
    int64_t *count = map_find(&failures->counts, key);

    if (count == NULL) {
        count = ARENA_NEW(&failures->arena, int64_t);
        (void)map_put(&failures->counts, key, count);
    }
    *count += failed;
}

int64_t plan_failures_count(const struct plan_failures *failures,
                            struct str topic, enum attachment_stage stage,
                            struct arena *arena)
{
    const int64_t *count =
        failures == NULL
            ? NULL
            : map_find(&failures->counts, failures_key(topic, stage, arena));

    return count == NULL ? 0 : *count;
}

void plan_failures_take(void *arg, const struct jsontree *row, struct str text)
{
    struct plan_failures *failures = arg;
    struct arena *arena = &failures->arena;
    struct str state = jsontree_member(row, "state")->text;
    struct str topic = jsontree_member(row, "topic")->text;
    struct str plugin = jsontree_member(row, "plugin")->text;
    struct str problem = jsontree_member(row, "problem")->text;
    int64_t broker = jsontree_number(row, "broker");
    int64_t failed = jsontree_number(row, "failed");
    bool is_disabled = str_eq(state, STR_LIT("left alone"));
    struct plan_failure *failure;
    enum attachment_stage stage;

    (void)text;
    if (!attachment_stage_find(jsontree_member(row, "stage")->text, &stage)) {
        return;
    }
    if (failed > 0) {
        failures_add(failures, topic, stage, failed);
    }
    if (!is_disabled && !str_eq(state, STR_LIT("cannot load"))) {
        return;
    }
    if (is_disabled) {
        problem = STR_LIT("it keeps running out of time or memory");
    }
    failure = ARENA_NEW(arena, struct plan_failure);
    *failure = (struct plan_failure){
        .topic = topic.len == 0 ? STR_LIT("") : arena_str(arena, topic),
        .stage = stage,
        .text = arena_printf(
            arena, "%.*s is %s on %s: %.*s", STR_ARG(plugin),
            is_disabled ? "disabled" : "not loaded",
            broker < 0 ? "the broker"
                       : arena_printf(arena, "broker %d", (int)broker).ptr,
            STR_ARG(problem)),
        .is_disabled = is_disabled,
        .next = failures->first};
    failure->next_of_topic =
        map_put(&failures->by_topic, failure->topic, failure);
    failures->first = failure;
}

struct str plan_failures_claim(struct plan_failures *failures, struct str topic,
                               enum attachment_stage stage, struct arena *arena)
{
    struct str text = STR_NULL;
    int count = 0;

    for (struct plan_failure *at =
             failures == NULL ? NULL : map_find(&failures->by_topic, topic);
         at != NULL; at = at->next_of_topic) {
        if ((topic.len > 0 && at->stage != stage) || at->is_disabled) {
            continue;
        }
        at->is_planned = true;
        if (count++ < FAILURES_SHOWN_MAX) {
            text = arena_printf(arena, "%s%s%s", count == 1 ? "" : text.ptr,
                                count == 1 ? "" : "; ", at->text.ptr);
        }
    }
    return count <= FAILURES_SHOWN_MAX
               ? text
               : arena_printf(arena, "%s; %d more failures", text.ptr,
                              count - FAILURES_SHOWN_MAX);
}

void plan_failures_fini(struct plan_failures *failures)
{
    map_fini(&failures->by_topic);
    map_fini(&failures->counts);
    arena_reset(&failures->arena);
}
