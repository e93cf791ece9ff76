/* problems_damage.c - damaged and lost offsets. */
#include "server/health/problems.h"

#include "cluster/repair/repair.h"
#include "cluster/replica/replica_manager.h"

static void problems_add_damage(void *arg, const struct repair_finding *finding)
{
    struct problems *problems = arg;
    struct problem problem = {.kind = repair_is_loss(finding) ? PROBLEM_LOST
                                                              : PROBLEM_DAMAGED,
                              .cause = finding->is_stored ? "stored" : NULL,
                              .topic = finding->topic->name,
                              .partition = finding->partition,
                              .from = finding->damage.from,
                              .to = finding->damage.to};

    if (problems->counts[problem.kind] < PROBLEMS_LISTED_MAX) {
        problem.text = repair_text_state(finding, problems->arena);
        problem.remedy = repair_text_remedy(finding, problems->arena);
    }
    problems_add(problems, &problem);
}

static void problems_add_lost_folder(void *arg, const struct replica_loss *loss)
{
    problems_add(arg, &(struct problem){.kind = PROBLEM_LOST,
                                        .topic = loss->topic->name,
                                        .partition = loss->partition,
                                        .to = loss->end_offset,
                                        .text = loss->text,
                                        .remedy = loss->remedy});
}

void problems_find_damage(struct problems *problems)
{
    if (problems->options->replica_manager != NULL) {
        replica_manager_list_losses(problems->options->replica_manager,
                                    problems->arena, problems_add_lost_folder,
                                    problems);
    }
    if (problems->options->repair != NULL) {
        repair_list(problems->options->repair, problems_add_damage, problems);
    }
}
