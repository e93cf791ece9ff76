/* mirror_store.c - the verb mirror.store, with which a mirror's worker stores
 * the facts of its copies and the schemas of its source. */
#include "server/admin/live.h"

struct storing {
    struct admin_call *call;
    struct controller_change change;
};

/* A refusal is a row, so that the worker can tell the errors apart. */
static void mirror_stored(struct controller_change *change)
{
    struct admin_call *call =
        container_of(change, struct storing, change)->call;

    ADMIN_ROW(call, JSON_NUMBER("err", (int)change->err),
              JSON_WORD("why", change->why.text));
    controller_change_end(change);
    admin_done(call);
}

void mirror_store(struct admin_call *call)
{
    struct storing *job = ARENA_NEW(&call->arena, struct storing);
    struct command *command = &job->change.command;
    struct str bytes = jsontree_bytes(call->request, "command", &call->arena);
    struct why why;

    if (str_is_null(principal_mirror(call->principal)) || bytes.len == 0 ||
        command_decode(bytes, &call->arena, command, &why) ||
        (command->type != COMMAND_NOTE_COPIES &&
         command->type != COMMAND_CHANGE_REGISTRY) ||
        controller_state(call->options->controller)->schema_version <
            STATE_SCHEMA_OF_STANDBYS) {
        admin_fail(call, "only a mirror's worker can store its facts and "
                         "schemas, from feature level 10 on");
        return;
    }
    job->call = call;
    job->change.controller = call->options->controller;
    job->change.by = admin_author(call);
    job->change.done = mirror_stored;
    controller_change(&job->change);
}
