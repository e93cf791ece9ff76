/* exchange_scram.c - SCRAM-SHA-256 and SCRAM-SHA-512. The client does the
 * costly part, so both steps run on the loop. */
#include "sasl/exchange_private.h"

struct scram_login {
    struct scram_server server;
    struct passwords passwords;
};

static void scram_login_challenge(struct exchange *exchange, struct str message)
{
    struct scram_login *login = ARENA_NEW(&exchange->arena, struct scram_login);
    uint8_t random[SCRAM_RANDOM_BYTES];

    exchange->own = login;
    if (!scram_server_read_first(&login->server, message, &exchange->arena)) {
        exchange_refuse(exchange, "the first SCRAM message is malformed, or "
                                  "names two different users");
        return;
    }
    exchange->user = login->server.user;
    passwords_find(controller_image(exchange->controller), exchange->user,
                   exchange->mechanism == MECHANISM_SCRAM_SHA_256
                       ? SCRAM_SHA_256
                       : SCRAM_SHA_512,
                   &login->passwords, &exchange->reason);
    env_random(loop_env(loop_current()), random, sizeof(random));
    exchange->reply = scram_server_first(
        &login->server, &login->passwords.keys[0], random, &exchange->arena);
    exchange_finish(exchange, EXCHANGE_CONTINUES);
}

static void scram_login_verify(struct exchange *exchange, struct str message)
{
    struct scram_login *login = exchange->own;

    if (!scram_server_read_final(&login->server, message, &exchange->arena)) {
        exchange_refuse(exchange, "the final SCRAM message is malformed, or "
                                  "has a wrong nonce");
        return;
    }
    for (int i = 0; i < PASSWORDS_MAX && exchange->password.number == 0; i++) {
        const struct scram_keys *keys = &login->passwords.keys[i];

        if (scram_server_verify(&login->server, keys)) {
            exchange->password = (struct password_id){
                keys->mechanism, login->passwords.numbers[i]};
            exchange->reply =
                scram_server_final(&login->server, keys, &exchange->arena);
        }
    }
    explicit_bzero(&login->passwords, sizeof(login->passwords));
    exchange_judge_password(exchange);
}

void exchange_step_scram(struct exchange *exchange, struct str message)
{
    if (exchange->own == NULL) {
        scram_login_challenge(exchange, message);
    } else {
        scram_login_verify(exchange, message);
    }
}
