/* state_result_core.c - the result of a command. A part of state_core.c. */
#include "base/array.h"
#include "base/mem.h"
#include "metadata/state/state_private.h"

void state_result_fini(struct state_result *result)
{
    topic_unref(result->topic_before);
    topic_unref(result->topic_after);
    topic_unref(result->lanes_before);
    topic_unref(result->lanes_after);
    for (uint32_t i = 0; i < result->changes_count; i++) {
        topic_unref(result->changes[i].before);
        topic_unref(result->changes[i].after);
    }
    mem_free(result->changes);
    arena_reset(&result->arena);
    *result = (struct state_result){0};
}

void state_note_change(struct state_result *result, struct topic *before,
                       struct topic *after)
{
    if (before == NULL && after == NULL) {
        return;
    }
    *ARRAY_PUSH_LEAN(NULL, result->changes, result->changes_count) =
        (struct state_change){.before =
                                  before == NULL ? NULL : topic_ref(before),
                              .after = after == NULL ? NULL : topic_ref(after)};
}

/* The list of refusals doubles in the result's arena. */
void state_refuse(struct state_result *result, uint32_t entry, enum err err)
{
    const struct state_refusal *added = ARRAY_PUSH_LEAN(
        &result->arena, result->refusals, result->refusals_count);

    *(struct state_refusal *)(uintptr_t)added =
        (struct state_refusal){.entry = entry, .err = err};
}

struct str state_changed_topic(const struct topics *topics,
                               const struct command *c)
{
    const struct topic *topic = NULL;

    if (c->type == COMMAND_CREATE_TOPIC) {
        return topics_find(topics, c->create_topic.name) == NULL
                   ? c->create_topic.name
                   : STR_NULL;
    }
    if (c->type == COMMAND_SET_LINEUP && c->set_lineup.pipeline.len == 0) {
        return c->set_lineup.topic;
    }
    if (c->type == COMMAND_DELETE_TOPIC) {
        topic = topics_find_id(topics, c->delete_topic.topic_id);
    } else if (c->type == COMMAND_ALTER_TOPIC) {
        topic = topics_find_id(topics, c->alter_topic.topic_id);
    } else if (c->type == COMMAND_ADD_PARTITIONS) {
        topic = topics_find_id(topics, c->add_partitions.topic_id);
    } else if (c->type == COMMAND_ATTACH_PLUGIN) {
        topic = topics_find_id(topics, c->attach_plugin.topic_id);
    }
    return topic == NULL ? STR_NULL : topic->name;
}
