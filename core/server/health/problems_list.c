/* problems_list.c - the list that the sources of problems fill. */
#include "server/health/problems.h"

void problems_add(struct problems *problems, const struct problem *problem)
{
    struct problem *copy;

    if (problems->counts[problem->kind]++ >= PROBLEMS_LISTED_MAX) {
        return;
    }
    copy = ARENA_NEW(problems->arena, struct problem);
    *copy = *problem;
    copy->next = NULL;
    if (!str_is_null(problem->topic)) { /* the topic may be deleted meanwhile */
        copy->topic = arena_str(problems->arena, problem->topic);
    }
    *problems->end = copy;
    problems->end = &copy->next;
}
