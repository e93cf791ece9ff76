/* login.c - see login.h.
 *
 * 1. SaslHandshake names a mechanism; its answer lists the offered ones.
 * 2. SaslAuthenticate carries each message of that mechanism.
 * 3. The last answer says how long the login lasts.
 *
 * PLAIN and OAUTHBEARER send the secret itself, so they need TLS or
 * allow_insecure. */
#include "tools/client/login.h"

#include "base/mechanism.h"
#include "base/must.h"
#include "base/scram.h"
#include "tools/client/exchange.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#include <sys/random.h>

struct login {
    struct connection *connection;
    const struct credentials *credentials;
    enum mechanism mechanism;
    int64_t lifetime_ms; /* 0: it never ends */
    struct arena arena;
    struct why *why;
};

/* The best mechanism of the set that the credentials allow; MECHANISM_COUNT:
 * there is none. */
static enum mechanism login_choose(const struct credentials *credentials,
                                   uint32_t offered)
{
    static const enum mechanism order[] = {
        MECHANISM_SCRAM_SHA_512, MECHANISM_SCRAM_SHA_256, MECHANISM_PLAIN,
        MECHANISM_OAUTHBEARER};
    uint32_t scram = MECHANISM_BIT(MECHANISM_SCRAM_SHA_256) |
                     MECHANISM_BIT(MECHANISM_SCRAM_SHA_512);

    offered &= credentials->token_file != NULL
                   ? MECHANISM_BIT(MECHANISM_OAUTHBEARER)
                   : scram | MECHANISM_BIT(MECHANISM_PLAIN);
    if (!credentials->uses_tls && !credentials->allow_insecure) {
        offered &= scram;
    }
    if (credentials->mechanism != NULL) {
        offered &=
            MECHANISM_BIT(mechanism_find(str_of(credentials->mechanism)));
    }
    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        if ((offered & MECHANISM_BIT(order[i])) != 0) {
            return order[i];
        }
    }
    return MECHANISM_COUNT;
}

static enum err login_handshake(struct login *login, int timeout_ms,
                                struct sasl_handshake_response *response)
{
    struct sasl_handshake_request request = {
        .mechanism = str_of(mechanism_name(login->mechanism))};
    struct exchange x = {.arena = &login->arena};
    enum err err = exchange_begin(&x, login->connection, API_SASL_HANDSHAKE, 1,
                                  login->why);

    x.timeout_ms = timeout_ms;
    return err ? err
               : EXCHANGE_ASK(sasl_handshake, &x, &request, response,
                              login->why);
}

/* The end of a refusal: names allow_insecure if that would permit one of the
 * offered mechanisms. */
static const char *login_insecure_advice(const struct credentials *credentials,
                                         uint32_t offered)
{
    struct credentials allowed = *credentials;

    allowed.allow_insecure = true;
    if (login_choose(credentials, offered) != MECHANISM_COUNT ||
        login_choose(&allowed, offered) == MECHANISM_COUNT) {
        return "";
    }
    return CREDENTIALS_SAY(credentials,
                           "; PLAIN and OAUTHBEARER are only used with TLS, "
                           "unless you add allow_insecure = true",
                           "; PLAIN and OAUTHBEARER are only used with TLS, "
                           "unless you add the profile with --allow-insecure");
}

/* The broker has refused the mechanism, and listed its own. */
static enum err login_switch(struct login *login,
                             const struct sasl_handshake_response *response)
{
    struct connection *connection = login->connection;
    struct str list = STR_LIT("");
    uint32_t offered = 0;
    bool has_other;

    for (int32_t i = 0; i < MIN(response->mechanisms_count, 16); i++) {
        offered |= MECHANISM_BIT(mechanism_find(response->mechanisms[i]));
        list =
            arena_printf(&login->arena, "%s%s%.*s", list.ptr,
                         i == 0 ? "" : ", ", STR_ARG(response->mechanisms[i]));
    }
    offered &= ~MECHANISM_BIT(login->mechanism);
    has_other = login_choose(login->credentials, offered) != MECHANISM_COUNT;
    connection->mechanisms = has_other ? offered : 0;
    return why_set(
        login->why,
        has_other ? ERR_UNSUPPORTED_SASL_MECHANISM
                  : ERR_SASL_AUTHENTICATION_FAILED,
        CREDENTIALS_SAY(login->credentials,
                        "%s does not offer %s, only %s; change mirrors.%s%s",
                        "%s does not offer %s, only %s: change the login of "
                        "profile \"%s\"%s"),
        connection->address, mechanism_name(login->mechanism), list.ptr,
        login->credentials->profile,
        login_insecure_advice(login->credentials, offered));
}

static enum err login_begin(struct login *login)
{
    struct sasl_handshake_response response = {0};
    enum err err = login_handshake(login, EXCHANGE_TIMEOUT_MS, &response);

    if (!err && response.error_code == ERR_UNSUPPORTED_SASL_MECHANISM &&
        response.mechanisms_count > 0) {
        return login_switch(login, &response);
    }
    if (err == ERR_UNSUPPORTED || (!err && response.error_code != 0)) {
        return why_set(
            login->why, ERR_SASL_AUTHENTICATION_FAILED,
            CREDENTIALS_SAY(
                login->credentials,
                "%s has no login; check the port, or remove the login from "
                "mirrors.%s",
                "the listener at %s has no login: is the port right? "
                "Otherwise add profile \"%s\" again without --user and "
                "--token-file"),
            login->connection->address, login->credentials->profile);
    }
    return err;
}

/* reason: the broker's words; may be null. */
static enum err login_refused(const struct login *login, struct str reason)
{
    const struct credentials *credentials = login->credentials;

    reason = reason.len == 0 ? STR_LIT("authentication failed")
                             : str_sub(reason.ptr, MIN(reason.len, 200));
    if (credentials->token_file != NULL) {
        return why_set(
            login->why, ERR_SASL_AUTHENTICATION_FAILED,
            CREDENTIALS_SAY(
                credentials,
                "%s refused the token of mirrors.%s (%.*s); renew \"%s\", or "
                "log in with `user` and `password`",
                "%s refused the token of profile \"%s\" (%.*s): put a "
                "valid token into \"%s\""),
            login->connection->address, credentials->profile, STR_ARG(reason),
            credentials->token_file);
    }
    return why_set(
        login->why, ERR_SASL_AUTHENTICATION_FAILED,
        CREDENTIALS_SAY(
            credentials,
            "%s refused the login of user \"%s\" (%.*s); correct the user, "
            "password or mechanism (%s) of mirrors.%s, and reload",
            "%s refused the login of user \"%s\" (%.*s): check the user, "
            "the password and the mechanism (%s), and save them with "
            "`tidemark profile add %s`"),
        login->connection->address, credentials->user, STR_ARG(reason),
        mechanism_name(login->mechanism), credentials->profile);
}

/* Sends one message of the mechanism. answer: in the arena. */
static enum err login_send(struct login *login, struct str message,
                           struct str *answer)
{
    struct sasl_authenticate_request request = {.auth_bytes = message};
    struct sasl_authenticate_response response;
    struct exchange x = {.arena = &login->arena};
    enum err err = exchange_begin(&x, login->connection, API_SASL_AUTHENTICATE,
                                  2, login->why);

    if (!err) {
        err = EXCHANGE_ASK(sasl_authenticate, &x, &request, &response,
                           login->why);
    }
    if (err) {
        return err;
    }
    if (response.error_code != 0) {
        return login_refused(login, response.error_message);
    }
    login->lifetime_ms = response.session_lifetime_ms;
    *answer = response.auth_bytes;
    return ERR_NONE;
}

static enum err login_scram(struct login *login, enum scram_mechanism mechanism)
{
    const struct credentials *credentials = login->credentials;
    uint8_t random[SCRAM_RANDOM_BYTES];
    struct scram_client scram;
    struct str answer = STR_NULL;
    struct str message;
    enum err err;

    must(getrandom(random, sizeof(random), 0) == (ssize_t)sizeof(random));
    message = scram_client_first(&scram, mechanism, str_of(credentials->user),
                                 random, &login->arena);
    err = login_send(login, message, &answer);
    if (err) {
        return err;
    }
    if (scram_client_final(&scram, str_of(credentials->password), answer,
                           &login->arena, &message)) {
        err = login_send(login, message, &answer);
        if (err || scram_client_verify(&scram, answer)) {
            return err;
        }
    }
    return why_set(login->why, ERR_SASL_AUTHENTICATION_FAILED,
                   "%s could not prove that it knows the password of user "
                   "\"%s\", so it may not be your broker: check the address",
                   login->connection->address, credentials->user);
}

static enum err login_plain(struct login *login)
{
    struct str answer;

    return login_send(login,
                      arena_printf(&login->arena, "%c%s%c%s", '\0',
                                   login->credentials->user, '\0',
                                   login->credentials->password),
                      &answer);
}

/* RFC 7628: a server refuses with a challenge, and fails after the client has
 * acknowledged it. */
static enum err login_token(struct login *login)
{
    struct str challenge = STR_NULL;
    struct str ignored;
    const char *token;
    enum err err = credentials_read_secret(login->credentials->token_file,
                                           &login->arena, &token, login->why);

    if (err) {
        return why_wrap(login->why, ERR_SASL_AUTHENTICATION_FAILED,
                        CREDENTIALS_SAY(login->credentials,
                                        "check mirrors.%s.token_file",
                                        "the token of profile \"%s\""),
                        login->credentials->profile);
    }
    err = login_send(
        login, arena_printf(&login->arena, "n,,\1auth=Bearer %s\1\1", token),
        &challenge);
    if (err || challenge.len == 0) {
        return err;
    }
    err = login_send(login, STR_LIT("\1"), &ignored);
    return err == ERR_SASL_AUTHENTICATION_FAILED
               ? err
               : login_refused(login, challenge);
}

static enum err login_prove(struct login *login)
{
    if (login->mechanism == MECHANISM_OAUTHBEARER) {
        return login_token(login);
    }
    if (login->mechanism == MECHANISM_PLAIN) {
        return login_plain(login);
    }
    return login_scram(login, login->mechanism == MECHANISM_SCRAM_SHA_256
                                  ? SCRAM_SHA_256
                                  : SCRAM_SHA_512);
}

enum err login_run(struct connection *connection, struct why *why)
{
    struct login login = {
        .connection = connection,
        .credentials = connection->credentials,
        .mechanism = login_choose(
            connection->credentials,
            connection->mechanisms == 0 ? UINT32_MAX : connection->mechanisms),
        .why = why};
    int64_t start_ms = connection_now_ms();
    enum err err;

    if (login.mechanism == MECHANISM_COUNT) {
        return why_set(why, ERR_SASL_AUTHENTICATION_FAILED,
                       "profile \"%s\" has no usable mechanism: add it again%s",
                       login.credentials->profile,
                       login_insecure_advice(login.credentials, UINT32_MAX));
    }
    err = login_begin(&login);
    err = err ? err : login_prove(&login);
    /* Early enough that no request arrives after the end. */
    connection->login_due_ms =
        login.lifetime_ms > 0 ? start_ms + login.lifetime_ms / 4 * 3 : 0;
    arena_reset(&login.arena);
    return err;
}

bool login_is_required(struct connection *connection, int timeout_ms)
{
    struct login login = {.connection = connection,
                          .mechanism = MECHANISM_SCRAM_SHA_512};
    struct sasl_handshake_response response = {0};
    bool is_required =
        login_handshake(&login, timeout_ms, &response) == ERR_NONE &&
        response.error_code != ERR_ILLEGAL_SASL_STATE &&
        response.mechanisms_count > 0;

    arena_reset(&login.arena);
    return is_required;
}
