/* queue_verbs.c - queue.reopen, with which `dlq replay` gives dead jobs back to
 * their queue. */
#include "server/admin/admin.h"

#include "base/array.h"
#include "metadata/state/image.h"

enum { QUEUE_VERBS_OFFSETS_MAX = 1000 };

/* In the arena of the call. */
struct queue_verbs_change {
    struct admin_call *call;
    struct controller_change change;
};

static void queue_verbs_changed(struct controller_change *change)
{
    struct admin_call *call =
        container_of(change, struct queue_verbs_change, change)->call;
    bool is_busy = change->err == ERR_INVALID_RECORD_STATE;

    controller_change_end(change);
    if (change->err && !is_busy) {
        admin_fail(call, "%s", change->why.text);
        return;
    }
    ADMIN_ROW(call, JSON_BOOL("exists", true), JSON_BOOL("busy", is_busy));
    admin_done(call);
}

static bool queue_verbs_take_offsets(struct admin_call *call,
                                     struct command_reopen_jobs *c)
{
    for (const struct jsontree *at =
             jsontree_member(call->request, "offsets")->first;
         at != NULL; at = at->next) {
        if (at->kind != JSONTREE_WHOLE || at->whole < 0 ||
            c->offsets_count == QUEUE_VERBS_OFFSETS_MAX) {
            admin_fail(call, "\"offsets\" must list at most %d offsets",
                       QUEUE_VERBS_OFFSETS_MAX);
            return false;
        }
        *ARRAY_PUSH_LEAN(&call->arena, c->offsets, c->offsets_count) =
            at->whole;
    }
    return true;
}

/* Completes the command. False: the group has no such queue. */
static bool queue_verbs_find(const struct controller *controller,
                             struct str name, struct command_reopen_jobs *c)
{
    const struct state *state = controller_state(controller);
    const struct topic *topic = topics_find(&state->topics, name);
    const struct offset *offset =
        topic == NULL ? NULL
                      : offsets_find(&state->offsets, c->group_id, topic->id,
                                     c->partition);

    if (offset == NULL || offset->queue == NULL) {
        return false;
    }
    c->topic_id = topic->id;
    c->deliveries =
        image_queue_settings(controller_image(controller), c->group_id)
            .deliveries;
    return true;
}

static void queue_verbs_reopen(struct admin_call *call)
{
    struct queue_verbs_change *own =
        ARENA_NEW(&call->arena, struct queue_verbs_change);
    struct controller_change *change = &own->change;
    struct command_reopen_jobs *c = &change->command.reopen_jobs;
    struct members members = admin_members(call, &change->why);
    struct str topic = members_text(&members, "topic");
    bool exists;

    c->group_id = members_text(&members, "group");
    c->partition = (int32_t)members_number(&members, "partition", 0, INT32_MAX);
    if (members.err) {
        admin_fail(call, "%s", change->why.text);
        return;
    }
    if (!admin_require(call,
                       (struct access){ACL_READ, ACL_GROUP, c->group_id}) ||
        !admin_require(call, (struct access){ACL_READ, ACL_TOPIC, topic}) ||
        !queue_verbs_take_offsets(call, c)) {
        return;
    }
    exists = queue_verbs_find(call->options->controller, topic, c);
    if (!exists || c->offsets_count == 0) {
        ADMIN_ROW(call, JSON_BOOL("exists", exists));
        admin_done(call);
        return;
    }
    own->call = call;
    change->controller = call->options->controller;
    change->done = queue_verbs_changed;
    change->command.type = COMMAND_REOPEN_JOBS;
    change->by = admin_author(call);
    controller_change(change);
}

const struct admin_verb admin_queue_verbs[] = {
    {"queue.reopen",
     "Opens finished \"offsets\" again in the queue of a \"group\", \"topic\" "
     "and \"partition\". Its row says whether that queue exists, and whether "
     "it was busy with one of these jobs, so that nothing was opened.",
     queue_verbs_reopen, ADMIN_UNRELAYED, ADMIN_PER_ITEM},
    {0},
};
