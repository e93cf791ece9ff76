/* split_advice.c - one advice for each topic and remedy. */
#include "tools/cli/split_advice.h"

#include <inttypes.h>

void split_advice_add(struct split_advices *all, const struct jsontree *row,
                      struct arena *arena)
{
    const struct jsontree *problem = jsontree_member(row, "advice");
    struct str topic = jsontree_member(row, "topic")->text;
    struct str remedy = jsontree_member(row, "remedy")->text;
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
