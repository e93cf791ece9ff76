/* consumer_changes_core.c - notes what the next store must have, and holds the
 * answers that depend on it. */
#include "coordinator/consumer/consumer_private.h"

#include "base/array.h"
#include "base/must.h"

void consumer_changes_add(struct consumer_group *group,
                          struct consumer_member *member)
{
    struct consumer_storing *storing = &group->storing;

    if (list_is_empty(&member->changed)) {
        list_push(&storing->changed, &member->changed);
    }
    member->store = storing->begun + 1;
    storing->is_due = true;
}

/* If many members come and go between two stores, it takes less room to store
 * the whole group than their ids. */
void consumer_changes_add_left(struct consumer_group *group, struct str id)
{
    struct consumer_storing *storing = &group->storing;

    storing->is_due = true;
    if (!storing->is_whole && map_put(&storing->left, id, group) == NULL) {
        storing->left_bytes += sizeof(id) + id.len;
        storing->is_whole =
            storing->left_bytes > group->context->limits.bytes / 8;
    }
}

/* A member that does not fit into the list keeps its locks until they end. */
void consumer_changes_add_expired(struct consumer_group *group, struct str id)
{
    struct consumer_storing *storing = &group->storing;

    if (storing->left_bytes <= group->context->limits.bytes / 8 &&
        map_put(&storing->expired, id, group) == NULL) {
        storing->left_bytes += sizeof(id) + id.len;
    }
}

void consumer_changes_clear(struct consumer_group *group)
{
    struct consumer_storing *storing = &group->storing;

    while (list_pop(&storing->changed) != NULL) {
    }
    map_fini(&storing->left);
    map_fini(&storing->expired);
    storing->left = storing->expired = (struct map){0};
    storing->left_bytes = 0;
}

static void consumer_changes_push(struct consumer_tokens *tokens, void *token)
{
    *ARRAY_PUSH(NULL, tokens->items, tokens->count, tokens->capacity) = token;
}

void consumer_changes_hold(struct consumer_group *group, uint64_t store,
                           struct consumer_call *call)
{
    struct consumer_storing *storing = &group->storing;
    bool is_running = storing->is_running && store <= storing->begun;

    call->is_held = store > storing->durable;
    if (call->is_held) {
        must(call->token != NULL && (is_running || storing->is_due));
        consumer_changes_push(is_running ? &storing->running : &storing->next,
                              call->token);
    }
}

void consumer_changes_release(struct consumer_tokens *tokens, enum err err,
                              struct consumer_effects *out)
{
    for (uint32_t i = 0; i < tokens->count; i++) {
        consumer_changes_push(&out->released, tokens->items[i]);
    }
    tokens->count = 0;
    out->released_err = err;
}
