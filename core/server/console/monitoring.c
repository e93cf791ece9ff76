/* monitoring.c - /metrics and /health on a listener with a console.
 *
 * The metrics name all topics and groups. So beyond loopback they need HTTP
 * Basic and describe on the cluster, unless the listener has allow_insecure. */
#include "server/console/console_private.h"

#include "security/audit/audit.h"
#include "base/mem.h"

struct monitoring_request {
    struct console *console;
    struct http_conn *conn;
    char peer[PEERS_TEXT_BYTES];
};

static void monitoring_refuse(struct http_conn *conn, int status,
                              const char *reason)
{
    char *line = mem_printf("%s\n", reason);

    http_conn_send(conn, &(struct http_answer){
                             .status = status,
                             .type = "text/plain; charset=utf-8",
                             .fields = status == 401 ? LOGIN_CHALLENGE : NULL,
                             .body = str_of(line)});
    mem_free(line);
}

static void monitoring_authorize(const struct monitoring_request *r,
                                 struct str name)
{
    const struct console *console = r->console;
    struct controller *controller = console->verbs->controller;
    struct principal principal =
        login_principal(&(struct login){.name = name}, r->peer);
    struct access access = access_to_cluster(ACL_DESCRIBE);
    struct verdict verdict = authorizer_decide(
        controller_state(controller)->auth, &principal, &access);
    struct arena arena = {0};

    if (verdict.is_allowed) {
        console->options.monitor(console->options.arg, r->conn,
                                 STR_LIT("/metrics"));
        return;
    }
    audit_record(
        controller_audit(controller),
        &(struct audit_event){
            .kind = AUDIT_DENIED,
            .principal = name,
            .address = str_of(r->peer),
            .request = STR_LIT("/metrics"),
            .operation = str_of(acl_operation_name(access.operation)),
            .resource_type = str_of(acl_resource_name(access.resource)),
            .resource = access.name,
            .reason = verdict_text(&verdict, &access, &arena)});
    monitoring_refuse(r->conn, 403,
                      access_denied_text(&principal, &access, &arena).ptr);
    arena_reset(&arena);
}

static void monitoring_checked(void *arg, const struct password_result *result)
{
    struct monitoring_request *r = arg;

    if (result->status == 200) {
        monitoring_authorize(r, result->name);
    } else {
        monitoring_refuse(r->conn, result->status, result->refusal);
    }
    mem_free(r);
}

void monitoring_answer(struct site *site, struct http_conn *conn,
                       const struct http_request *request)
{
    struct console *console = site->console;
    struct arena arena = {0};
    struct str user;
    struct str password;

    if (site->listener->loopback || site->listener->allow_insecure ||
        str_eq(request->path, STR_LIT("/health"))) {
        console->options.monitor(console->options.arg, conn, request->path);
    } else if (!browser_read_basic(request, &arena, &user, &password)) {
        monitoring_refuse(conn, 401,
                          "/metrics needs HTTP Basic with a user that may "
                          "describe the cluster");
    } else if (console->verbs == NULL) {
        monitoring_refuse(conn, 503, "the broker is starting");
    } else {
        struct monitoring_request *r = MEM_NEW(struct monitoring_request);

        r->console = console;
        r->conn = conn;
        http_conn_print_peer(conn, r->peer);
        password_check(console, "console", conn, user, password,
                       monitoring_checked, r);
    }
    arena_reset(&arena);
}
