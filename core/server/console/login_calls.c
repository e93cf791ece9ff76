/* login_calls.c - /api/login, /api/session and /api/logout, and when a login
 * ends. */
#include "server/console/console_private.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/version.h"

/* Without a path, the cookie goes to /api/ alone, also below a proxy's prefix.
 */
#define LOGIN_COOKIE                                                           \
    "Set-Cookie: %s=%s; Max-Age=%d; HttpOnly; SameSite=Strict%s\r\n"

enum { LOGIN_CONTENT_BYTES_MAX = 16 << 10, LOGIN_COOKIE_BYTES = 192 };

/* A request for a login that is being answered. */
struct login_request {
    struct site *site;
    struct http_conn *conn;
    char peer[PEERS_TEXT_BYTES];
    char cookie_name[BROWSER_COOKIE_NAME_BYTES];
    bool is_https;
};

static void login_make_secret(struct env *env,
                              char secret[LOGIN_SECRET_DIGITS + 1])
{
    uint8_t random[LOGIN_SECRET_DIGITS / 2];

    env_random(env, random, sizeof(random));
    for (size_t i = 0; i < sizeof(random); i++) {
        snprintf(secret + 2 * i, 3, "%02x", random[i]);
    }
}

struct login *login_add(const struct console *console, struct logins *logins,
                        struct login model)
{
    login_make_secret(console->env, model.cookie);
    login_make_secret(console->env, model.csrf);
    return logins_add(logins, &model, env_now_ms(console->env));
}

/* Its name without "User:". */
static struct str login_user(const struct login *login)
{
    size_t prefix = strlen("User:");

    return str_sub(login->name.ptr + prefix, login->name.len - prefix);
}

/* As for a Kafka connection, a login ends with its password. */
struct login *login_find(const struct site *site, struct str csrf)
{
    struct console *console = site->console;
    struct login *login =
        logins_find(&console->logins, site, csrf, env_now_ms(console->env));

    if (login != NULL && !login->is_link &&
        passwords_end_ms(controller_image(console->verbs->controller),
                         login_user(login),
                         login->password) <= env_wall_ms(console->env)) {
        logins_remove(login);
        return NULL;
    }
    return login;
}

struct principal login_principal(const struct login *login, const char *peer)
{
    return (struct principal){.name = login->name,
                              .address = principal_parse_address(str_of(peer)),
                              .has_logged_in = true,
                              .is_admin_socket = login->is_link};
}

/* Tells the page who is logged in. fields: as in struct http_answer. */
static void login_send(const struct site *site, const struct login *login,
                       struct http_conn *conn, const char *fields)
{
    struct controller *controller = site->console->verbs->controller;
    const struct auth *auth = controller_state(controller)->auth;
    struct principal principal = login_principal(login, "");
    const char *name = site->console->verbs->settings->cluster.name;
    struct memtext text;

    JSON_ROW(
        memtext_open(&text), JSON_WORD("csrf", login->csrf),
        JSON_TEXT("user", login_user(login)),
        JSON_BOOL("superuser", authorizer_is_superuser(auth, &principal)),
        JSON_BOOL("read_only", site->listener->console == CONSOLE_READ_ONLY),
        JSON_BOOL("security", auth_count(auth, AUTH_USERS) > 0),
        JSON_WORD("cluster", name[0] != '\0'
                                 ? name
                                 : controller_state(controller)->cluster_id),
        JSON_NUMBER("broker", controller_node_id(controller)),
        JSON_WORD("version", TIDEMARK_VERSION));
    http_conn_send(conn, &(struct http_answer){.status = 200,
                                               .type = "application/json",
                                               .fields = fields,
                                               .body = memtext_get(&text)});
    memtext_free(&text);
}

static void login_grant(struct login_request *r, struct login model)
{
    struct console *console = r->site->console;
    char cookie[LOGIN_COOKIE_BYTES];
    const struct login *login;

    model.site = r->site;
    model.ends_ms = env_now_ms(console->env) + LOGIN_MS;
    login = login_add(console, &console->logins, model);
    login_audit(console, "console", r->peer, login->name,
                login->is_link ? MECHANISM_COUNT : MECHANISM_PLAIN, NULL);
    snprintf(cookie, sizeof(cookie), LOGIN_COOKIE, r->cookie_name,
             login->cookie, LOGIN_MS / 1000, r->is_https ? "; Secure" : "");
    login_send(r->site, login, r->conn, cookie);
    mem_free(r);
}

static void login_refuse(struct login_request *r, int status,
                         const char *reason)
{
    console_refuse(r->conn, status, reason);
    mem_free(r);
}

static void login_by_token(struct login_request *r, struct str token)
{
    struct console *console = r->site->console;
    struct login *link =
        logins_find(&console->links, r->site, token, env_now_ms(console->env));

    if (link == NULL) {
        login_audit(console, "console", r->peer, STR_NULL, MECHANISM_COUNT,
                    "the link is unknown, used or expired");
        login_refuse(r, 401,
                     "this link was used already or has expired: run `tidemark "
                     "console` again");
        return;
    }
    login_grant(r, *link);
    logins_remove(link);
}

static void login_checked(void *arg, const struct password_result *result)
{
    if (result->status == 200) {
        login_grant(arg, (struct login){.name = result->name,
                                        .password = result->password});
    } else {
        login_refuse(arg, result->status, result->refusal);
    }
}

static void login_read(void *arg, struct str content)
{
    struct login_request *r = arg;
    struct arena arena = {0};
    struct str token = STR_NULL;
    struct str user = STR_NULL;
    struct str password = STR_NULL;
    struct jsontree *tree;
    struct why why;

    if (content.len > 0 &&
        jsontree_parse(content, &arena, &tree, &why) == ERR_NONE &&
        tree->kind == JSONTREE_OBJECT) {
        token = jsontree_bytes(tree, "token", &arena);
        user = jsontree_bytes(tree, "user", &arena);
        password = jsontree_bytes(tree, "password", &arena);
    }
    if (token.len > 0) {
        login_by_token(r, token);
    } else if (user.len > 0 && password.len > 0) {
        password_check(r->site->console, "console", r->conn, user, password,
                       login_checked, r);
    } else {
        login_refuse(r, 400,
                     "a login needs a JSON object with \"token\", or with "
                     "\"user\" and \"password\"");
    }
    arena_reset(&arena);
}

void login_answer(struct site *site, struct http_conn *conn,
                  const struct http_request *request)
{
    struct login_request *r = MEM_NEW(struct login_request);
    struct browser_site address = console_address(site);

    r->site = site;
    r->conn = conn;
    r->is_https = browser_is_https(&address, request);
    http_conn_print_peer(conn, r->peer);
    browser_cookie_name(request, r->cookie_name);
    if (!console_read_content(conn, request, LOGIN_CONTENT_BYTES_MAX,
                              login_read, r)) {
        mem_free(r);
    }
}

void login_answer_session(const struct site *site, const struct login *login,
                          struct http_conn *conn)
{
    login_send(site, login, conn, NULL);
}

void login_answer_logout(struct login *login, struct http_conn *conn,
                         const struct http_request *request)
{
    char name[BROWSER_COOKIE_NAME_BYTES];
    char cookie[LOGIN_COOKIE_BYTES];

    logins_remove(login);
    browser_cookie_name(request, name);
    snprintf(cookie, sizeof(cookie), LOGIN_COOKIE, name, "", 0, "");
    http_conn_send(conn,
                   &(struct http_answer){.status = 200,
                                         .type = "application/json",
                                         .fields = cookie,
                                         .body = STR_LIT("{\"done\":true}\n")});
}
