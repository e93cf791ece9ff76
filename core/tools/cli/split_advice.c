/* split_advice.c - one advice for each topic and remedy. */
#include "tools/cli/split_advice.h"

#include "base/array.h"
#include <inttypes.h>

void split_advice_add(struct split_advices *all, const struct jsontree *row,
                      struct arena *arena)
{
    const struct jsontree *problem = jsontree_member(row, "advice");
    struct str topic = jsontree_member(row, "topic")->text;
    struct str remedy = jsontree_member(row, "remedy")->text;
    bool is_spread = jsontree_member(row, "spread")->whole != 0;
    struct split_advice **list = &all->first;

    if (jsontree_member(row, "uses_client_choice")->whole != 0) {
        *ARRAY_PUSH_LEAN(arena, all->bound_topics, all->bound_count) =
            arena_str(arena, topic);
    }
    if (problem->kind != JSONTREE_TEXT) {
        return;
    }
    for (; *list != NULL; list = &(*list)->next) {
        if (str_eq((*list)->topic, topic) && str_eq((*list)->remedy, remedy)) {
            (*list)->others++;
            (*list)->is_spread |= is_spread;
            return;
        }
    }
    *list = ARENA_NEW(arena, struct split_advice);
    **list = (struct split_advice){.topic = arena_str(arena, topic),
                                   .problem = arena_str(arena, problem->text),
                                   .remedy = arena_str(arena, remedy),
                                   .is_spread = is_spread,
                                   .broker = jsontree_number(row, "broker")};
}

struct str split_advice_remedy(const struct split_advices *all,
                               const struct split_advice *advice,
                               struct arena *arena)
{
    bool helps = advice->is_spread;

    for (int32_t i = 0; helps && i < all->bound_count; i++) {
        helps = !str_eq(all->bound_topics[i], advice->topic);
    }
    if (!helps) {
        return advice->remedy;
    }
    return arena_printf(arena,
                        "the plugin has placed every record so far; if it "
                        "never returns nil or keeps a record after an error, "
                        "let each producer name one fixed partition (see "
                        "\"Name one partition\" in the page Partitioners); or "
                        "%s",
                        advice->remedy.ptr);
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
