/* alert_verbs.c - alert.set, the step of an apply that changes an alert. */
#include "server/admin/admin.h"

#include "base/trace.h"

/* In the arena of the call. */
struct alert_setting {
    struct admin_call *call;
    struct controller_change change;
};

static void alert_was_set(struct controller_change *change)
{
    struct admin_call *call =
        container_of(change, struct alert_setting, change)->call;
    const struct command_set_alert *c = &change->command.set_alert;

    if (change->err) {
        controller_change_end(change);
        admin_fail(call, "%s", change->why.text);
        return;
    }
    trace(TRACE_INFO, "%.*s has %s alert \"%.*s\"",
          STR_ARG(change->by.principal),
          str_is_null(c->sql) ? "deleted" : "set", STR_ARG(c->name));
    controller_change_end(change);
    admin_done(call);
}

static void alert_set(struct admin_call *call)
{
    struct alert_setting *own = ARENA_NEW(&call->arena, struct alert_setting);
    struct controller_change *change = &own->change;
    struct command_set_alert *c = &change->command.set_alert;
    struct members members = admin_members(call, &change->why);

    own->call = call;
    change->controller = call->options->controller;
    change->done = alert_was_set;
    change->command.type = COMMAND_SET_ALERT;
    change->by = admin_author(call);
    change->by.file = admin_text(call, "file");
    change->by.line = (int32_t)MAX(jsontree_number(call->request, "line"), 0);
    c->name = members_text(&members, "name");
    c->index = members_number(&members, "index", 0, INT64_MAX);
    c->sql = members_text_or_null(&members, "sql");
    c->every_ms = members_number(&members, "every_ms", 0, INT64_MAX);
    c->after_ms = members_number(&members, "after_ms", 0, INT64_MAX);
    if (members.err == ERR_NONE) {
        controller_change(change);
    } else {
        admin_fail(call, "%s", change->why.text);
    }
}

const struct admin_verb admin_alert_verbs[] = {
    {"alert.set",
     "Gives the alert with this \"name\" its \"sql\", \"every_ms\" and "
     "\"after_ms\", if its last change has this \"index\". A null \"sql\" "
     "deletes it.",
     alert_set, ADMIN_UNRELAYED, ADMIN_ALTER_CLUSTER},
    {0},
};
