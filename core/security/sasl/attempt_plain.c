/* attempt_plain.c - PLAIN: a login thread salts the password, and compares it
 * with the user's SCRAM keys.
 *
 * Kafka's tools set the password of one SCRAM mechanism alone, so both are
 * tried. A failure always costs both, whether or not the user exists. */
#include "security/sasl/attempt_private.h"

#include "security/sasl/initial_core.h"

struct plain_login {
    struct str password; /* in the client's message */
    struct passwords passwords[2];
};

static void plain_login_compare(struct attempt *attempt, struct str password,
                                const struct passwords *stored)
{
    const struct scram_keys *first = &stored->keys[0];
    struct scram_keys keys;

    scram_keys_of_password(first->mechanism, password, scram_salt(first),
                           first->iterations, &keys);
    for (int i = 0; i < PASSWORDS_MAX && attempt->password.number == 0; i++) {
        if (scram_keys_eq(&keys, &stored->keys[i])) {
            attempt->password =
                (struct password_id){keys.mechanism, stored->numbers[i]};
        }
    }
    explicit_bzero(&keys, sizeof(keys));
}

static void plain_login_run(struct check *check)
{
    struct attempt *attempt = attempt_of(check);
    const struct plain_login *login = attempt->own;

    for (size_t i = 0;
         i < ARRAY_COUNT(login->passwords) && attempt->password.number == 0;
         i++) {
        plain_login_compare(attempt, login->password, &login->passwords[i]);
    }
}

static void plain_login_done(struct check *check)
{
    struct attempt *attempt = attempt_of(check);

    explicit_bzero(attempt->own, sizeof(struct plain_login));
    if (check->is_abandoned && attempt->password.number == 0) {
        why_set(&attempt->reason, ERR_SASL_AUTHENTICATION_FAILED,
                "the client left before the password was accepted");
    }
    attempt_judge_password(attempt);
}

/* Leaves a reason in the attempt if neither mechanism has usable keys. */
static void plain_login_find(struct attempt *attempt, struct plain_login *login)
{
    const struct image *image = controller_image(attempt->controller);
    struct why first_why;
    struct why second_why;
    enum err first = passwords_find(image, attempt->user, SCRAM_SHA_256,
                                    &login->passwords[0], &first_why);
    enum err second = passwords_find(image, attempt->user, SCRAM_SHA_512,
                                     &login->passwords[1], &second_why);

    if (first != ERR_NONE && second != ERR_NONE) {
        attempt->reason =
            first == ERR_RESOURCE_NOT_FOUND ? second_why : first_why;
    }
}

void attempt_step_plain(struct attempt *attempt, struct str message)
{
    struct plain_login *login = ARENA_NEW(&attempt->arena, struct plain_login);
    struct str user;

    if (!initial_read_plain(message, &user, &login->password)) {
        attempt_refuse(attempt, "the PLAIN message lacks the user name or "
                                "the password, or names two different users");
        return;
    }
    attempt->own = login;
    attempt->user = arena_str(&attempt->arena, user);
    plain_login_find(attempt, login);
    attempt_check(attempt, plain_login_run, plain_login_done);
}
