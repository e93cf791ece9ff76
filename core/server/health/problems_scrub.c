/* problems_scrub.c - reports damaged metadata, and copies that differ. */
#include "server/health/problems.h"

#include "cluster/repair/scrub.h"
#include <inttypes.h>

void problems_find_damaged_metadata(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct scrub_fault fault = scrub_metadata_fault(options->scrub);

    if (fault.text == NULL) {
        return;
    }
    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_METADATA,
            .text = arena_printf(
                problems->arena, "the metadata of broker %d is damaged: %s",
                controller_node_id(options->controller), fault.text),
            .remedy = arena_str(problems->arena, str_of(fault.remedy))});
}

void problems_find_conflicts(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    const struct state *state = controller_state(options->controller);

    for (const struct scrub_conflict *c = scrub_conflicts(options->scrub);
         c != NULL; c = c->next) {
        const struct topic *topic = topics_find_id(&state->topics, c->topic_id);

        if (topic == NULL || replicas_find(options->replicas, c->topic_id,
                                           c->partition) == NULL) {
            continue;
        }
        problems_add(
            problems,
            &(struct problem){
                .kind = PROBLEM_CONFLICT,
                .topic = topic->name,
                .partition = c->partition,
                .from = c->from,
                .to = c->to,
                .text = arena_printf(
                    problems->arena,
                    "the copies of %s-%d differ at offsets %" PRId64
                    " to %" PRId64 ", and no majority agrees",
                    topic->name.ptr, c->partition, c->from, c->to - 1),
                .remedy = STR_LIT(
                    "start all brokers and run `tidemark cluster verify`; if "
                    "they still differ, see \"Replicas that differ\" in the "
                    "page Problems")});
    }
}
