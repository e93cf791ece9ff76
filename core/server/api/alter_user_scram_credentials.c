/* alter_user_scram_credentials.c - the AlterUserScramCredentials request (api
 * key 51).
 *
 * Users fail one by one; the changes of all others are one command. Unlike
 * Kafka, a request may set, or delete, both mechanisms of one user.
 *
 * Unlike Kafka, the request is refused while the mode is "off". Otherwise
 * anybody could set a password now, and use it once the cluster is secured.
 *
 * Source: KIP-554. */
#include "server/api/authorize.h"
#include "server/api/dispatch.h"
#include "metadata/model/names_core.h"
#include "base/map.h"
#include "base/scram.h"
#include "security/acl/security_change.h"
#include "wire/alter_user_scram_credentials.h"

enum { CREDENTIALS_MAX = 10000 }; /* of one request; bounds its memory */

struct credentials_user {
    struct str name;
    enum err err;
    struct str text;
    struct auth_change changes[AUTH_MECHANISMS];
    int32_t changes_count;
};

struct alter_credentials {
    struct api_request *r;
    struct credentials_user **users; /* in the order of the request */
    int32_t users_count;
    struct map by_name; /* only while the request is read */
    struct security_change change;
};

static void alter_credentials_refuse(struct credentials_user *user,
                                     enum err err, struct str text)
{
    if (user->err == ERR_NONE) {
        user->err = err;
        user->text = text;
    }
}

static struct credentials_user *
alter_credentials_user(struct alter_credentials *a, struct str name)
{
    struct credentials_user *user = map_find(&a->by_name, name);

    if (user == NULL) {
        user = ARENA_NEW(a->r->arena, struct credentials_user);
        user->name = name;
        a->users[a->users_count++] = user;
        map_put(&a->by_name, name, user);
    }
    return user;
}

/* Adds a change to the user's. NULL: the user has an error. */
static struct auth_change *alter_credentials_add(struct alter_credentials *a,
                                                 struct credentials_user *user,
                                                 enum auth_change_kind kind,
                                                 int8_t mechanism)
{
    const struct auth_change *first = &user->changes[0];
    struct why why;

    if (names_check_user(user->name, &why) != ERR_NONE) {
        alter_credentials_refuse(user, ERR_UNACCEPTABLE_CREDENTIAL,
                                 arena_str(a->r->arena, str_of(why.text)));
    } else if (mechanism != SCRAM_SHA_256 && mechanism != SCRAM_SHA_512) {
        alter_credentials_refuse(
            user, ERR_UNSUPPORTED_SASL_MECHANISM,
            STR_LIT("the mechanism is not SCRAM-SHA-256 or SCRAM-SHA-512"));
    } else if (user->changes_count == AUTH_MECHANISMS ||
               (user->changes_count > 0 &&
                (first->kind != kind ||
                 (int8_t)first->password.mechanism == mechanism))) {
        alter_credentials_refuse(
            user, ERR_DUPLICATE_RESOURCE,
            STR_LIT("the request changes this user's password twice"));
    }
    if (user->err != ERR_NONE) {
        return NULL;
    }
    user->changes[user->changes_count] = (struct auth_change){
        .kind = kind,
        .origin = {.by = api_author(a->r)},
        .name = user->name,
        .password = {.mechanism = (enum auth_mechanism)mechanism}};
    return &user->changes[user->changes_count++];
}

static enum err alter_credentials_check(
    const struct alter_user_scram_credentials_request_scram_credential_upsertion
        *in,
    struct why *why)
{
    size_t bytes = scram_key_bytes((enum scram_mechanism)in->mechanism);

    if (in->iterations < SCRAM_ITERATIONS_MIN ||
        in->iterations > SCRAM_ITERATIONS_MAX) {
        return why_set(why, ERR_INVALID, "iterations must be %d to %d",
                       SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
    }
    if (in->salt.len == 0 || in->salt.len > SCRAM_SALT_BYTES_MAX) {
        return why_set(why, ERR_INVALID, "the salt must have 1 to %d bytes",
                       SCRAM_SALT_BYTES_MAX);
    }
    if (in->salted_password.len != bytes) {
        return why_set(why, ERR_INVALID,
                       "the salted password must have %zu bytes", bytes);
    }
    return ERR_NONE;
}

static void alter_credentials_upsert(
    struct alter_credentials *a,
    const struct alter_user_scram_credentials_request_scram_credential_upsertion
        *in)
{
    struct credentials_user *user = alter_credentials_user(a, in->name);
    struct auth_change *change =
        alter_credentials_add(a, user, AUTH_SET_PASSWORD, in->mechanism);
    struct scram_keys keys;
    struct why why;

    if (change == NULL) {
        return;
    }
    if (alter_credentials_check(in, &why) == ERR_NONE) {
        scram_keys_of_salted((enum scram_mechanism)in->mechanism,
                             in->salted_password, in->salt, in->iterations,
                             &keys);
        change->password.iterations = in->iterations;
        change->password.salt = in->salt;
        change->secret = scram_secret(&keys, a->r->arena);
        if (auth_change_check(change, &why) == ERR_NONE) {
            return;
        }
    }
    alter_credentials_refuse(user, ERR_UNACCEPTABLE_CREDENTIAL,
                             arena_str(a->r->arena, str_of(why.text)));
}

/* Control loop; the request's loop does not touch the users meanwhile. */
static enum err alter_credentials_prepare(struct security_change *change,
                                          const struct auth *auth,
                                          struct why *why)
{
    struct alter_credentials *a =
        container_of(change, struct alter_credentials, change);
    struct auth_change *all = arena_array(
        &change->arena, (size_t)a->users_count * AUTH_MECHANISMS, sizeof(*all));

    (void)why;
    change->changes = all;
    for (int32_t i = 0; i < a->users_count; i++) {
        struct credentials_user *user = a->users[i];

        for (int32_t j = 0; j < user->changes_count; j++) {
            if (user->changes[j].kind == AUTH_REMOVE_PASSWORD &&
                auth_find_password(auth_find_user(auth, user->name),
                                   user->changes[j].password.mechanism) ==
                    NULL) {
                alter_credentials_refuse(
                    user, ERR_RESOURCE_NOT_FOUND,
                    STR_LIT("the user has no password for this mechanism"));
            }
        }
        for (int32_t j = 0; user->err == ERR_NONE && j < user->changes_count;
             j++) {
            all[change->changes_count++] = user->changes[j];
        }
    }
    return ERR_NONE;
}

static void alter_credentials_done(struct security_change *change)
{
    struct alter_credentials *a =
        container_of(change, struct alter_credentials, change);
    struct api_request *r = a->r;
    struct alter_user_scram_credentials_response response = {
        .results_count = a->users_count};

    response.results = arena_array(r->arena, (size_t)a->users_count,
                                   sizeof(*response.results));
    for (int32_t i = 0; i < a->users_count; i++) {
        struct credentials_user *user = a->users[i];

        if (change->err != ERR_NONE) {
            alter_credentials_refuse(user, api_change_err(change->err),
                                     str_of(change->why.text));
        }
        response.results[i].user = user->name;
        response.results[i].error_code = err_wire(user->err);
        response.results[i].error_message = user->text;
    }
    alter_user_scram_credentials_response_encode(api_answer_begin(r, 256),
                                                 r->version, &response);
    security_change_end(change);
    api_answer_end(r);
}

/* True: at least one user has no error. */
static bool
alter_credentials_read(struct alter_credentials *a,
                       const struct alter_user_scram_credentials_request *body)
{
    struct str text = STR_NULL;
    enum err denial = authorize_security(a->r, &text);
    bool has_change = false;

    for (int32_t i = 0; i < body->deletions_count; i++) {
        struct credentials_user *user =
            alter_credentials_user(a, body->deletions[i].name);

        alter_credentials_refuse(user, denial, text);
        alter_credentials_add(a, user, AUTH_REMOVE_PASSWORD,
                              body->deletions[i].mechanism);
    }
    for (int32_t i = 0; i < body->upsertions_count; i++) {
        alter_credentials_refuse(
            alter_credentials_user(a, body->upsertions[i].name), denial, text);
        alter_credentials_upsert(a, &body->upsertions[i]);
    }
    map_fini(&a->by_name);
    for (int32_t i = 0; i < a->users_count; i++) {
        has_change |= a->users[i]->err == ERR_NONE;
    }
    return has_change;
}

void handle_alter_user_scram_credentials(struct api_request *r)
{
    struct alter_credentials *a = ARENA_NEW(r->arena, struct alter_credentials);
    struct alter_user_scram_credentials_request body;
    size_t count;

    if (!API_DECODE(r, alter_user_scram_credentials, &body)) {
        return;
    }
    count = (size_t)MAX(body.deletions_count, 0) +
            (size_t)MAX(body.upsertions_count, 0);
    if (count > CREDENTIALS_MAX) {
        api_tell_closed(r, "changes more than 10,000 passwords");
        api_close(r);
        return;
    }
    a->r = r;
    a->users = arena_array(r->arena, count, sizeof(struct credentials_user *));
    a->change.controller = r->api->options.controller;
    a->change.prepare = alter_credentials_prepare;
    a->change.done = alter_credentials_done;
    if (alter_credentials_read(a, &body)) {
        security_change_start(&a->change);
    } else {
        alter_credentials_done(&a->change);
    }
}
