/* problems_clock.c - a wall clock that differs from those of other brokers. */
#include "server/health/problems.h"

void problems_find_wrong_clock(struct problems *problems)
{
    struct str text = controller_clock_problem(problems->options->controller,
                                               problems->arena);

    if (!str_is_null(text)) {
        problems_add(problems, &(struct problem){
                                   .kind = PROBLEM_CLOCK,
                                   .text = text,
                                   .remedy = STR_LIT(CONTROLLER_CLOCK_REMEDY)});
    }
}
