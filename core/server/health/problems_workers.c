/* problems_workers.c - the problems of pipelines and mirrors. */
#include "server/health/problems.h"

#include "metadata/model/pipeline_host_core.h"
#include "plugin/tm/lookup_table.h"
#include "server/workers/mirror_problems.h"
#include "server/workers/workers.h"

static void problems_add_warnings(struct problems *problems, struct str name,
                                  const struct worker_status *worker)
{
    int64_t wall_ms =
        env_wall_ms(loop_env(controller_loop(problems->options->controller)));
    const struct {
        const char *cause;
        const char *text;
        const char *remedy;
    } all[] = {
        {"half_deleted", worker->half_deleted.text, LOOKUP_HALF_DELETED_REMEDY},
        {"held_up", worker->wait_remedy == NULL ? "" : worker->wait.text,
         worker->wait_remedy},
        {"late",
         wall_ms - worker->late_at_ms > WORKER_LATE_MS
             ? ""
             : "in the last hour, " WORKER_LATE_TEXT,
         WORKER_LATE_REMEDY},
    };

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        if (all[i].text[0] != '\0') {
            struct problem problem = {
                .kind = PROBLEM_PIPELINE,
                .cause = all[i].cause,
                .text = arena_printf(problems->arena, "pipeline \"%.*s\": %s",
                                     STR_ARG(name), all[i].text),
                .remedy = str_of(all[i].remedy)};

            problems_add(problems, &problem);
        }
    }
}

/* During an upgrade, or with several brokers down, this broker can run more
 * than its computed peak. */
static void problems_check_memory(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    const struct image *image = controller_image(options->controller);
    const struct pipelines *all = image->pipelines;
    int32_t id = controller_node_id(options->controller);
    int64_t room_bytes = workers_room_bytes(options->workers);
    int64_t bytes = 0;
    int64_t peak_bytes;

    if (room_bytes < 0 || all == NULL) {
        return;
    }
    for (int32_t i = 0; i < all->count; i++) {
        if (workers_find(options->workers, all->items[i]->name) != NULL) {
            bytes += pipeline_host_bytes(all->items[i]);
        }
    }
    peak_bytes =
        pipeline_host_peak_bytes((const struct pipeline *const *)all->items,
                                 all->count, image->brokers, id);
    bytes = MAX(bytes, peak_bytes);
    if (bytes > room_bytes) {
        struct problem problem = {
            .kind = PROBLEM_PIPELINE,
            .cause = "memory",
            .text = pipeline_host_shortage(id, bytes, room_bytes,
                                           image->brokers, problems->arena),
            .remedy = STR_LIT(PIPELINE_HOST_REMEDY)};

        problems_add(problems, &problem);
    }
}

void problems_find_pipelines(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    const struct pipelines *all = controller_image(controller)->pipelines;

    for (int32_t i = 0; i < pipelines_count(all); i++) {
        struct str name = all->items[i]->name;
        const struct worker_status *worker =
            workers_find(problems->options->workers, name);
        struct problem problem = {.kind = PROBLEM_PIPELINE};

        if (worker != NULL) {
            problems_add_warnings(problems, name, worker);
        }
        if (worker == NULL || worker->state != WORKER_FAILING) {
            continue;
        }
        problem.text = arena_printf(
            problems->arena, "pipeline \"%.*s\" is failing on broker %d: %s",
            STR_ARG(name), controller_node_id(controller), worker->error.text);
        problem.remedy = STR_LIT(
            "remove the cause, and run `tidemark apply` if you change the "
            "script or the config; the pipeline retries automatically from "
            "its last commit");
        if (worker->mismatch != MISMATCH_NONE) {
            problem.cause = mismatch_name(worker->mismatch);
            problem.remedy = mismatch_remedy(worker->mismatch, all->items[i],
                                             problems->arena);
        }
        problems_add(problems, &problem);
    }
    problems_check_memory(problems);
}

void problems_find_mirrors(struct problems *problems)
{
    const struct mirror_problem *p =
        mirror_problems_first(problems->options->workers);

    for (; p != NULL; p = p->next) {
        struct problem problem = {.kind = PROBLEM_MIRROR,
                                  .text = arena_str(problems->arena, p->text),
                                  .remedy =
                                      arena_str(problems->arena, p->remedy)};

        problems_add(problems, &problem);
    }
}
