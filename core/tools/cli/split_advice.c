/* split_advice.c - one advice for each topic and remedy. */
#include "tools/cli/split_advice.h"

#include <inttypes.h>

/* finding: has "advice" and "remedy". */
static void split_advice_put(struct split_advices *all,
                             const struct jsontree *row,
                             const struct jsontree *finding,
                             struct arena *arena)
{
    const struct jsontree *problem = jsontree_member(finding, "advice");
    struct str topic = jsontree_member(row, "topic")->text;
    struct str remedy = jsontree_member(finding, "remedy")->text;
    struct split_advice **list = &all->first;

    if (problem->kind != JSONTREE_TEXT) {
        return;
    }
    for (; *list != NULL; list = &(*list)->next) {
        if (str_eq((*list)->topic, topic) && str_eq((*list)->remedy, remedy)) {
            (*list)->others++;
            return;
        }
    }
    *list = ARENA_NEW(arena, struct split_advice);
    **list = (struct split_advice){.topic = arena_str(arena, topic),
                                   .problem = arena_str(arena, problem->text),
                                   .remedy = arena_str(arena, remedy),
                                   .broker = jsontree_number(row, "broker")};
}

/* Notes a producer's lane. Returns whether an earlier row gave it another. */
static bool split_advice_note_lane(struct split_advices *all, struct str topic,
                                   const struct jsontree *pair,
                                   struct arena *arena)
{
    struct split_lane *lane;

    if (pair->first == NULL || pair->first->next == NULL) {
        return false;
    }
    for (lane = all->lanes; lane != NULL; lane = lane->next) {
        if (lane->producer_id == pair->first->whole &&
            str_eq(lane->topic, topic)) {
            return lane->index != pair->first->next->whole;
        }
    }
    lane = ARENA_NEW(arena, struct split_lane);
    *lane = (struct split_lane){.next = all->lanes,
                                .topic = arena_str(arena, topic),
                                .producer_id = pair->first->whole,
                                .index = pair->first->next->whole};
    all->lanes = lane;
    return false;
}

void split_advice_add(struct split_advices *all, const struct jsontree *row,
                      struct arena *arena)
{
    const struct jsontree *suspect = jsontree_member(row, "if_spread");
    bool is_spread = false;

    for (const struct jsontree *at = jsontree_member(suspect, "lanes")->first;
         at != NULL; at = at->next) {
        is_spread |= split_advice_note_lane(
            all, jsontree_member(row, "topic")->text, at, arena);
    }
    if (is_spread) {
        split_advice_put(all, row, suspect, arena);
    }
    split_advice_put(all, row, row, arena);
}

struct str split_advice_text(const struct split_advice *advice,
                             struct arena *arena)
{
    struct str where = STR_LIT("");

    if (advice->broker >= 0) {
        where = arena_printf(arena, " on broker %" PRId64, advice->broker);
    }
    if (advice->others > 0) {
        where = arena_printf(arena, "%s (and on %" PRId32 " more)", where.ptr,
                             advice->others);
    }
    return arena_printf(arena, "topic \"%.*s\"%s: %.*s", STR_ARG(advice->topic),
                        where.ptr, STR_ARG(advice->problem));
}
