/* live_audit.c - the verb live.audit: this broker's rows of one kind of event,
 * a page at a time. One kind always fits into the answer to another broker. */
#include "server/admin/live.h"

#include "security/audit/audit.h"

struct live_audit {
    struct admin_call *call;
    struct audit_read read;
};

static void live_audit_row(struct admin_call *call,
                           const struct audit_event *event)
{
    struct json row =
        JSON_BEGIN(call->out, JSON_NUMBER_OR_NULL("at", event->at_ms),
                   JSON_WORD("event", audit_kind_name(event->kind)));

    for (enum audit_field i = 0; i < AUDIT_FIELDS; i++) {
        JSON_ADD(&row, JSON_TEXT(audit_field_name(i), event->fields[i]));
    }
    JSON_ADD(&row, JSON_NUMBER("count", event->count), live_name_broker(call));
    admin_end_row(call, &row);
}

static void live_audit_next(struct admin_call *call)
{
    struct live_audit *own = call->own;

    if (call->is_gone) {
        admin_done(call);
    } else {
        audit_read(controller_audit(call->options->controller), &own->read);
    }
}

static void live_audit_read(struct audit_read *read)
{
    struct admin_call *call = container_of(read, struct live_audit, read)->call;

    for (int32_t i = 0; i < read->page.count; i++) {
        live_audit_row(call, &read->page.events[i]);
    }
    arena_reset(&read->page.arena);
    if (read->err != ERR_NONE) {
        admin_fail(call, "%s", read->why.text);
    } else if (read->page.count == 0) {
        admin_done(call);
    } else {
        admin_continue(call, live_audit_next);
    }
}

void live_audit(struct admin_call *call)
{
    struct live_audit *own = ARENA_NEW(&call->arena, struct live_audit);
    const struct jsontree *since = admin_member(call, "since");

    own->call = call;
    own->read.done = live_audit_read;
    own->read.page = (struct audit_page){
        .kind = audit_kind_of(admin_text(call, "event")),
        .principal = admin_text(call, "principal"),
        .merges = jsontree_member(call->request, "merge")->whole != 0,
        .since_ms =
            since != NULL && since->kind == JSONTREE_WHOLE ? since->whole : 0};
    call->own = own;
    if (own->read.page.kind == AUDIT_KINDS) {
        admin_fail(call, "\"event\" must be login, login_failed, denied, "
                         "would_deny, change or query");
    } else {
        live_audit_next(call);
    }
}
