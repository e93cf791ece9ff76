/* describe_user_scram_credentials.c - the DescribeUserScramCredentials request
 * (api key 50).
 *
 * A request that names no user asks for all. As in Kafka, it is also answered
 * while the mode is "off".
 *
 * Source: KIP-554. */
#include "server/api/authorize.h"
#include "server/api/dispatch.h"
#include "base/map.h"
#include "wire/describe_user_scram_credentials.h"

/* False: the user has no password. */
static bool describe_credentials_fill(
    struct api_request *r, const struct auth_user *user,
    struct describe_user_scram_credentials_response_result *out)
{
    out->credential_infos =
        arena_array(r->arena, AUTH_MECHANISMS, sizeof(*out->credential_infos));
    for (int at = AUTH_SCRAM_SHA_256; at <= AUTH_SCRAM_SHA_512; at++) {
        const struct auth_password *password =
            auth_find_password(user, (enum auth_mechanism)at);

        if (password != NULL) {
            out->credential_infos[out->credential_infos_count].mechanism =
                (int8_t)at;
            out->credential_infos[out->credential_infos_count++].iterations =
                password->iterations;
        }
    }
    return out->credential_infos_count > 0;
}

static void describe_credentials_all(
    struct api_request *r, const struct auth *auth,
    struct describe_user_scram_credentials_response *response)
{
    int32_t count = auth_count(auth, AUTH_USERS);

    response->results =
        arena_array(r->arena, (size_t)count, sizeof(*response->results));
    for (int32_t i = 0; i < count; i++) {
        const struct auth_user *user = auth_user_at(auth, i);

        if (describe_credentials_fill(
                r, user, &response->results[response->results_count])) {
            response->results[response->results_count++].user = user->name;
        }
    }
}

/* denial: of the whole request, which each named user repeats. */
static void describe_credentials_named(
    struct api_request *r, const struct auth *auth, enum err denial,
    const struct describe_user_scram_credentials_request *body,
    struct describe_user_scram_credentials_response *response)
{
    struct map seen = {0};

    response->results = arena_array(r->arena, (size_t)body->users_count,
                                    sizeof(*response->results));
    for (int32_t i = 0; i < body->users_count; i++) {
        struct str name = body->users[i].name;
        struct describe_user_scram_credentials_response_result *out =
            map_find(&seen, name);

        if (out != NULL) {
            if (denial == ERR_NONE) {
                out->error_code = err_wire(ERR_DUPLICATE_RESOURCE);
                out->error_message = STR_LIT("the user is named twice");
                out->credential_infos_count = 0;
            }
            continue;
        }
        out = &response->results[response->results_count++];
        map_put(&seen, name, out);
        out->user = name;
        if (denial != ERR_NONE) {
            out->error_code = err_wire(denial);
        } else if (!describe_credentials_fill(r, auth_find_user(auth, name),
                                              out)) {
            out->error_code = err_wire(ERR_RESOURCE_NOT_FOUND);
            out->error_message = STR_LIT("the user has no password");
        }
    }
    map_fini(&seen);
}

void handle_describe_user_scram_credentials(struct api_request *r)
{
    struct describe_user_scram_credentials_request body;
    struct describe_user_scram_credentials_response response = {0};
    enum err err;

    if (!API_DECODE(r, describe_user_scram_credentials, &body)) {
        return;
    }
    err = authorize_cluster(r, &response.error_message);
    response.error_code = err_wire(err);
    if (body.users_count > 0) {
        describe_credentials_named(r, authorize_auth(r), err, &body, &response);
    } else if (err == ERR_NONE) {
        describe_credentials_all(r, authorize_auth(r), &response);
    }
    API_ANSWER(r, describe_user_scram_credentials, &response, 256);
}
