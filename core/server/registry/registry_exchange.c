/* registry_exchange.c - one HTTP request of the schema registry:
 *
 *   guards -> login -> content -> registry_call_start() -> answer */
#include "server/registry/registry_private.h"

#include "base/mem.h"

#define EXCHANGE_TYPE "application/vnd.schemaregistry.v1+json"
#define EXCHANGE_BUSY "the schema registry is busy: try again later"
#define EXCHANGE_LARGE                                                         \
    "the request exceeds 4 MiB; a schema with its references may have 1 MiB"

enum {
    /* For waiting requests, and again for unread answers. Large requests may
     * fill only half of it, so that they cannot lock out small ones. */
    HELD_BYTES_MAX = 64 << 20,
    OVERHEAD_BYTES = 8 << 10, /* of a waiting request */
};

struct registry_exchange {
    struct registry_call call;
    struct registry_site *site;
    struct program_login login;
    struct principal principal;
    const char *type; /* of the answer */
    size_t held_bytes;
    struct arena arena;
};

static void exchange_send_error(struct http_conn *conn, int code,
                                const char *fields, const char *message)
{
    struct arena arena = {0};
    struct registry_answer error = registry_script_error(&arena, code, message);

    http_conn_send(conn, &(struct http_answer){.status = error.status,
                                               .type = EXCHANGE_TYPE,
                                               .fields = fields,
                                               .body = error.body});
    arena_reset(&arena);
}

void registry_exchange_refuse(struct http_conn *conn, int status,
                              const char *fields, const char *sentence)
{
    exchange_send_error(conn, status * 100 + 1, fields, sentence);
}

/* Call it before the answer, which may free the site during a stop. Returns the
 * connection. */
static struct http_conn *exchange_free(struct registry_exchange *exchange)
{
    struct http_conn *conn = exchange->login.conn;

    exchange->site->http->held_bytes -= exchange->held_bytes;
    arena_reset(&exchange->arena);
    mem_free(exchange);
    return conn;
}

static void exchange_fail(struct registry_exchange *exchange, int status,
                          const char *message)
{
    registry_exchange_refuse(exchange_free(exchange), status,
                             status == 401 ? LOGIN_CHALLENGE : NULL, message);
}

static void exchange_done(struct registry_call *call,
                          const struct registry_answer *answer)
{
    struct registry_exchange *exchange =
        container_of(call, struct registry_exchange, call);
    const char *type = exchange->type;

    if (answer->body.len > HTTP_SERVER_SMALL_CONTENT_BYTES &&
        http_server_unsent_bytes(exchange->site->server) > HELD_BYTES_MAX) {
        exchange_fail(exchange, 503, EXCHANGE_BUSY);
    } else {
        http_conn_answer(exchange_free(exchange), answer->status, type,
                         answer->body);
    }
}

static bool exchange_allows(struct registry_call *call,
                            enum registry_right right, struct str subject,
                            struct why *why)
{
    const struct registry_exchange *exchange =
        container_of(call, struct registry_exchange, call);
    struct registry_caller caller = {
        exchange->site->http->parts->controller, &exchange->principal,
        str_of(exchange->login.peer), registry_login_mode(exchange->site)};

    return registry_rights_allow(&caller, right, subject, why);
}

static void exchange_call(void *arg, struct str content)
{
    struct registry_exchange *exchange = arg;
    struct registry_http *http = exchange->site->http;
    struct registry_call *call = &exchange->call;
    bool is_large = content.len > HTTP_SERVER_SMALL_CONTENT_BYTES;
    int refusal = http_conn_content_refusal(exchange->login.conn);

    if (refusal == 413) {
        exchange_send_error(exchange_free(exchange), 42209, NULL,
                            EXCHANGE_LARGE);
        return;
    }
    if (refusal == 400) {
        exchange_fail(exchange, 400,
                      "the chunks of the body are malformed: check the client "
                      "and its proxy, or send Content-Length");
        return;
    }
    exchange->held_bytes =
        OVERHEAD_BYTES + call->request.target.len + content.len;
    http->held_bytes += exchange->held_bytes;
    if (str_is_null(content) ||
        http->held_bytes > (is_large ? HELD_BYTES_MAX / 2 : HELD_BYTES_MAX)) {
        exchange_fail(exchange, 503, EXCHANGE_BUSY);
        return;
    }
    if (content.len > 0) {
        call->request.body = arena_str(&exchange->arena, content);
    }
    call->by = (struct author){.principal = exchange->principal.name,
                               .client_id = STR_LIT("registry"),
                               .address = str_of(exchange->login.peer)};
    call->allows = exchange_allows;
    call->done = exchange_done;
    registry_call_start(http->parts->registry, call);
}

static void exchange_logged_in(struct program_login *login,
                               const struct principal *principal, int status,
                               const char *refusal)
{
    struct registry_exchange *exchange =
        container_of(login, struct registry_exchange, login);

    if (status != 200) {
        exchange_fail(exchange, status, refusal);
        return;
    }
    exchange->principal = principal_copy(principal, &exchange->arena);
    if (!http_conn_read_content(login->conn, exchange_call, exchange)) {
        exchange_fail(exchange, 503, EXCHANGE_BUSY);
    }
}

/* The JSON type that a media type with parameters names, or NULL. */
static const char *exchange_json_type(struct str field)
{
    static const char *const types[] = {EXCHANGE_TYPE,
                                        "application/vnd.schemaregistry+json",
                                        "application/json"};
    struct str type = http_list_next(&field, ';');

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (http_text_is(type, types[i])) {
            return types[i];
        }
    }
    return NULL;
}

/* The first JSON type that the client accepts. */
static const char *exchange_answer_type(struct str accepted)
{
    const char *type = NULL;

    while (type == NULL && accepted.len > 0) {
        type = exchange_json_type(http_list_next(&accepted, ','));
    }
    return type != NULL ? type : EXCHANGE_TYPE;
}

/* A web page can send none of these types without the server's consent. */
static bool exchange_is_json(struct str field)
{
    return exchange_json_type(field) != NULL ||
           http_text_is(http_list_next(&field, ';'),
                        "application/octet-stream");
}

/* Gives 0, or the error code of the refusal and its *message. */
static int exchange_check(const struct registry_site *site,
                          const struct http_request *request,
                          const char **message)
{
    if (!str_is_null(request->fields[HTTP_FIELD_ORIGIN])) {
        *message = "the request has an Origin field: the schema registry does "
                   "not serve web pages";
        return 40301;
    }
    if (request->content_bytes > REGISTRY_BODY_BYTES_MAX) {
        *message = EXCHANGE_LARGE;
        return 42209;
    }
    /* Proxies also send the empty body of a DELETE in chunks. */
    if ((request->content_bytes > 0 ||
         (request->is_chunked && strcmp(request->method, "DELETE") != 0)) &&
        !exchange_is_json(request->fields[HTTP_FIELD_CONTENT_TYPE])) {
        *message = "the request needs Content-Type: application/json "
                   "or " EXCHANGE_TYPE;
        return 41501;
    }
    *message = "the broker is starting";
    return site->http->parts == NULL ? 50301 : 0;
}

void registry_exchange_start(void *site, struct http_conn *conn,
                             const struct http_request *request)
{
    const char *message;
    int code = exchange_check(site, request, &message);
    struct registry_exchange *exchange;

    if (code != 0) {
        exchange_send_error(conn, code, NULL, message);
        return;
    }
    exchange = MEM_NEW(struct registry_exchange);
    exchange->site = site;
    exchange->type = exchange_answer_type(request->fields[HTTP_FIELD_ACCEPT]);
    exchange->login = (struct program_login){
        .service = "registry", .conn = conn, .done = exchange_logged_in};
    exchange->call.request = (struct registry_request){
        .method = str_of(request->is_head ? "GET" : request->method),
        .target = arena_str(&exchange->arena, request->target)};
    registry_login_start(site, &exchange->login, request);
}
