/* attempt_scram.c - SCRAM-SHA-256 and SCRAM-SHA-512. The client does the
 * costly part, so both steps run on the loop. */
#include "security/sasl/attempt_private.h"

struct scram_login {
    struct scram_server server;
    struct passwords passwords;
};

static void scram_login_challenge(struct attempt *attempt, struct str message)
{
    struct scram_login *login = ARENA_NEW(&attempt->arena, struct scram_login);
    uint8_t random[SCRAM_RANDOM_BYTES];

    attempt->own = login;
    if (!scram_server_read_first(&login->server, message, &attempt->arena)) {
        attempt_refuse(attempt, "the first SCRAM message is malformed, or "
                                "names two different users");
        return;
    }
    attempt->user = login->server.user;
    passwords_find(controller_image(attempt->controller), attempt->user,
                   attempt->mechanism == MECHANISM_SCRAM_SHA_256
                       ? SCRAM_SHA_256
                       : SCRAM_SHA_512,
                   &login->passwords, &attempt->reason);
    env_random(loop_env(loop_current()), random, sizeof(random));
    attempt->reply = scram_server_first(
        &login->server, &login->passwords.keys[0], random, &attempt->arena);
    attempt_finish(attempt, ATTEMPT_CONTINUES);
}

static void scram_login_verify(struct attempt *attempt, struct str message)
{
    struct scram_login *login = attempt->own;

    if (!scram_server_read_final(&login->server, message, &attempt->arena)) {
        attempt_refuse(attempt, "the final SCRAM message is malformed, or "
                                "has a wrong nonce");
        return;
    }
    for (int i = 0; i < PASSWORDS_MAX && attempt->password.number == 0; i++) {
        const struct scram_keys *keys = &login->passwords.keys[i];

        if (scram_server_verify(&login->server, keys)) {
            attempt->password = (struct password_id){
                keys->mechanism, login->passwords.numbers[i]};
            attempt->reply =
                scram_server_final(&login->server, keys, &attempt->arena);
        }
    }
    explicit_bzero(&login->passwords, sizeof(login->passwords));
    attempt_judge_password(attempt);
}

void attempt_step_scram(struct attempt *attempt, struct str message)
{
    if (attempt->own == NULL) {
        scram_login_challenge(attempt, message);
    } else {
        scram_login_verify(attempt, message);
    }
}
