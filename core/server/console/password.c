/* password.c - checks a password or a token with the code of SASL.
 *
 * A check keeps its place until its failure is answered, also if the client has
 * left. So an address cannot avoid the delays by hanging up. */
#include "server/console/console_private.h"

#include "base/mem.h"
#include "security/sasl/attempt.h"

#define BEARER_MESSAGE "n,,\001auth=Bearer %.*s\001\001"

enum { PASSWORD_CHECKS_MAX = 256, PASSWORD_CHECKS_OF_ADDRESS_MAX = 16 };

struct password_check {
    struct list node;
    struct console *console;
    const char *service;
    struct attempt attempt;
    struct env_timer delay;
    char peer[PEERS_TEXT_BYTES];
    struct principal_address address;
    char *message; /* of SASL, in the attempt's arena */
    size_t message_bytes;
    struct password_result result;
    void (*done)(void *arg, const struct password_result *result);
    void *arg;
};

static void password_end(struct password_check *check)
{
    list_remove(&check->node);
    check->done(check->arg, &check->result);
    attempt_end(&check->attempt);
    mem_free(check);
}

static void password_delayed(struct env_timer *timer)
{
    password_end(container_of(timer, struct password_check, delay));
}

static void password_judged(struct attempt *attempt)
{
    struct password_check *check =
        container_of(attempt, struct password_check, attempt);
    struct console *console = check->console;
    struct password_result *result = &check->result;

    explicit_bzero(check->message, check->message_bytes);
    if (attempt->user.len > 0) {
        result->name =
            arena_printf(&attempt->arena, "User:%.*s", STR_ARG(attempt->user));
    }
    if (console->is_stopping || attempt->verdict == ATTEMPT_UNAVAILABLE) {
        result->status = 503;
        result->refusal =
            "the broker cannot check a login now: try again later";
        password_end(check);
    } else if (attempt->verdict == ATTEMPT_SUCCEEDED) {
        result->status = 200;
        result->password = attempt->password;
        result->attempt = attempt;
        password_end(check);
    } else {
        result->status = 401;
        result->refusal = attempt->told;
        login_audit(console, check->service, check->peer, result->name,
                    attempt->mechanism, attempt->reason.text);
        check->delay.fire = password_delayed;
        env_timer_set(console->env, &check->delay,
                      delays_fail(&console->delays, attempt->user,
                                  attempt->address, env_now_ms(console->env)));
    }
}

bool password_has_place(const struct console *console,
                        const struct principal_address *address)
{
    int all = 0;
    int own = 0;

    list_each(node, &console->password_checks)
    {
        const struct password_check *other =
            container_of(node, struct password_check, node);

        all++;
        own += str_eq(other->attempt.address,
                      str_sub(address->bytes, sizeof(address->bytes)));
    }
    return all < PASSWORD_CHECKS_MAX && own < PASSWORD_CHECKS_OF_ADDRESS_MAX;
}

static void password_make_message(struct password_check *check, struct str user,
                                  struct str password)
{
    struct arena *arena = &check->attempt.arena;

    if (str_is_null(user)) { /* RFC 7628 */
        size_t room = password.len + sizeof(BEARER_MESSAGE);

        check->message = arena_alloc(arena, room);
        check->message_bytes = (size_t)snprintf(
            check->message, room, BEARER_MESSAGE, STR_ARG(password));
        return;
    }
    /* RFC 4616: a NUL, the user, a NUL, the password. */
    check->message_bytes = user.len + password.len + 2;
    check->message = arena_alloc(arena, check->message_bytes);
    memcpy(check->message + 1, user.ptr, user.len);
    memcpy(check->message + user.len + 2, password.ptr, password.len);
}

void password_check(
    struct console *console, const char *service, const struct http_conn *conn,
    struct str user, struct str password,
    void (*done)(void *arg, const struct password_result *result), void *arg)
{
    struct password_check *check = MEM_NEW(struct password_check);
    struct attempt *attempt = &check->attempt;

    check->console = console;
    check->service = service;
    check->done = done;
    check->arg = arg;
    list_init(&check->node);
    http_conn_print_peer(conn, check->peer);
    check->address = principal_parse_address(str_of(check->peer));
    attempt->mechanism =
        str_is_null(user) ? MECHANISM_OAUTHBEARER : MECHANISM_PLAIN;
    attempt->issuer = console->verbs->issuer;
    attempt->controller = console->verbs->controller;
    attempt->checks = &console->checks;
    attempt->address =
        str_sub(check->address.bytes, sizeof(check->address.bytes));
    attempt->done = password_judged;
    if (!password_has_place(console, &check->address)) {
        check->result = (struct password_result){.status = 429,
                                                 .refusal = PASSWORD_NO_PLACE};
        password_end(check);
        return;
    }
    list_push(&console->password_checks, &check->node);
    password_make_message(check, user, password);
    attempt_step(attempt, str_sub(check->message, check->message_bytes));
}

void password_hurry(struct console *console)
{
    list_each(node, &console->password_checks)
    {
        struct password_check *check =
            container_of(node, struct password_check, node);

        if (check->delay.fire == NULL) {
            attempt_abandon(&check->attempt);
        } else {
            env_timer_set(console->env, &check->delay, 0);
        }
    }
}
