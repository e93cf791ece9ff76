/* reset_core.c - see reset_core.h. */
#include "coordinator/group/reset_core.h"

static bool reset_is_admin(struct str client_id)
{
    static const char name[] = "adminclient";
    size_t bytes = sizeof(name) - 1;

    return client_id.len >= bytes && memcmp(client_id.ptr, name, bytes) == 0;
}

bool reset_is_one(const struct state *state, struct str client_id,
                  const struct command_commit_offsets_commit *commit)
{
    const struct stored_group *joined =
        groups_find(&state->groups, commit->group_id);
    bool is_first = joined != NULL; /* saved when the last member left */

    for (int32_t i = 0; i < commit->topics_count; i++) {
        const struct command_commit_offsets_topic *topic = &commit->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct offset *now =
                offsets_find(&state->offsets, commit->group_id, topic->topic_id,
                             topic->partitions[j].index);

            if (now != NULL && topic->partitions[j].offset < now->offset) {
                return true;
            }
            is_first = is_first && (now == NULL || now->committed_at_ms <=
                                                       joined->saved_at_ms);
        }
    }
    return is_first || reset_is_admin(client_id);
}
