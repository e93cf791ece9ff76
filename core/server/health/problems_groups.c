/* problems_groups.c - stuck queues, and the limit of groups. Offsets do not
 * expire, so a program with random group ids reaches it in the end. */
#include "server/health/problems.h"

#include "base/escape.h"
#include "config/settings/settings.h"
#include "server/queue/queue_survey.h"

enum { GROUPS_WARN_PERCENT = 80 };

void problems_find_many_groups(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    size_t limit = problems->options->settings->limits.groups;
    size_t percent =
        offsets_group_count(&controller_state(controller)->offsets) * 100 /
        limit;
    struct problem problem = {
        .kind = PROBLEM_GROUPS,
        .remedy = STR_LIT(
            "offsets do not expire: remove unused groups with "
            "`tidemark group delete --unused 30d`, or raise the limit")};

    /* Only the coordinator's setting counts. */
    if (controller_term(controller) == 0 || percent < GROUPS_WARN_PERCENT) {
        return;
    }
    problem.text =
        arena_printf(problems->arena,
                     "groups with offsets fill %zu%% of limits.groups (%zu), "
                     "and at 100%% a new group cannot start",
                     percent, limit);
    problems_add(problems, &problem);
}

/* The texts name no partition, so the queues of a topic share a line. */
void problems_find_queues(struct problems *problems)
{
    if (image_queue_settings(controller_image(problems->options->controller),
                             STR_LIT(""))
            .is_pending) {
        problems_add(
            problems,
            &(struct problem){
                .kind = PROBLEM_QUEUE,
                .text = STR_LIT("share groups get no records, because `groups` "
                                "of config.lua is not applied"),
                .remedy = STR_LIT(
                    "`tidemark plan` shows why; then run `tidemark apply`")});
    }
    for (const struct queue_report *at = problems->options->queues; at != NULL;
         at = at->next) {
        struct problem problem = {.kind = PROBLEM_QUEUE,
                                  .topic = at->topic,
                                  .partition = at->partition,
                                  .remedy = str_of(at->remedy)};

        if (at->problem != NULL) {
            problem.text =
                arena_printf(problems->arena, "group \"%s\", topic \"%s\": %s",
                             escape_text(problems->arena, at->group_id).ptr,
                             at->topic.ptr, at->problem);
            problems_add(problems, &problem);
        }
    }
}
