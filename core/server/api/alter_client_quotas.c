/* alter_client_quotas.c - the AlterClientQuotas request (api key 49).
 *
 * It works in every mode. Invalid entries fail one by one; all valid ones are
 * stored by one change. request_percentage is stored but not enforced, because
 * tools set it together with the rates. Other keys that are not enforced are
 * refused, so nobody relies on a limit that does not exist.
 *
 * Source: KIP-546. */
#include "server/api/client_quotas.h"
#include "metadata/model/feature_core.h"
#include "server/api/dispatch.h"
#include "base/map.h"
#include "security/acl/security_change.h"
#include "wire/alter_client_quotas.h"

#include <math.h>

/* 2^63: Java's Long.MAX_VALUE as a double, which tools send for "no limit". */
#define RATE_LIMIT 9223372036854775808.0

struct alter_quotas {
    struct api_request *r;
    struct alter_client_quotas_response response;
    struct security_change change;
};

static enum err alter_quotas_read_entity(
    const struct alter_client_quotas_request_entity_data *in,
    struct auth_quota *quota, struct why *why)
{
    struct str *name = str_eq(in->entity_type, STR_LIT(QUOTA_TYPE_USER))
                           ? &quota->user
                       : str_eq(in->entity_type, STR_LIT(QUOTA_TYPE_CLIENT_ID))
                           ? &quota->client_id
                           : NULL;

    if (name == NULL) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "quotas for the entity type \"%.*s\" are not supported: "
                       "use user or client-id",
                       STR_ARG(in->entity_type));
    }
    if (!str_is_null(*name)) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the entity names the type %.*s twice",
                       STR_ARG(in->entity_type));
    }
    if (str_eq(in->entity_name, STR_LIT("*"))) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "\"*\" is not a name: use the default entity "
                       "(--entity-default)");
    }
    *name = str_is_null(in->entity_name) ? STR_LIT("*") : in->entity_name;
    return ERR_NONE;
}

/* -1: the value is not a rate. */
static int64_t alter_quotas_rate(double value)
{
    if (!(value >= 1 && value <= RATE_LIMIT)) { /* also NaN */
        return -1;
    }
    if (value >= RATE_LIMIT) {
        return INT64_MAX;
    }
    return (double)(int64_t)value < value ? -1 : (int64_t)value;
}

static enum err
alter_quotas_read_op(const struct alter_client_quotas_request_op_data *in,
                     struct auth_quota *quota, struct why *why)
{
    int64_t *rate =
        str_eq(in->key, STR_LIT(QUOTA_KEY_PRODUCE))   ? &quota->produce
        : str_eq(in->key, STR_LIT(QUOTA_KEY_CONSUME)) ? &quota->consume
                                                      : NULL;

    if (rate == NULL && in->remove) { /* it is absent already */
        return ERR_NONE;
    }
    if (rate == NULL) {
        return why_set(
            why, ERR_INVALID_REQUEST,
            "the quota \"%.*s\" is not enforced here: use " QUOTA_KEY_PRODUCE
            " or " QUOTA_KEY_CONSUME,
            STR_ARG(in->key));
    }
    if (*rate != AUTH_RATE_KEEP) {
        return why_set(why, ERR_INVALID_REQUEST, "%.*s is named twice",
                       STR_ARG(in->key));
    }
    *rate = in->remove ? 0 : alter_quotas_rate(in->value);
    if (*rate < 0) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "%.*s must be a whole number of bytes a second, at "
                       "least 1",
                       STR_ARG(in->key));
    }
    return ERR_NONE;
}

static enum err alter_quotas_read_percentage(
    const struct api_request *r,
    const struct alter_client_quotas_request_op_data *in,
    struct auth_change *out, struct why *why)
{
    if (out->sets_percentage) {
        return why_set(why, ERR_INVALID_REQUEST,
                       QUOTA_KEY_PERCENTAGE " is named twice");
    }
    out->sets_percentage = true;
    if (in->remove) {
        return ERR_NONE;
    }
    if (!isfinite(in->value) || in->value <= 0) {
        return why_set(why, ERR_INVALID_REQUEST,
                       QUOTA_KEY_PERCENTAGE " must be a number above 0");
    }
    if (feature_require(
            controller_image(r->api->options.controller)->feature_level,
            STATE_SCHEMA_OF_AGREEMENTS, why, "%s needs",
            QUOTA_KEY_PERCENTAGE)) {
        return feature_suggest(why, ERR_INVALID_REQUEST, "leave it out");
    }
    out->quota.request_percentage = in->value;
    return ERR_NONE;
}

/* seen: the entities of the earlier entries. */
static enum err
alter_quotas_read(struct api_request *r,
                  const struct alter_client_quotas_request_entry_data *in,
                  struct map *seen, struct auth_change *out, struct why *why)
{
    struct auth_quota *quota = &out->quota;
    enum err err = ERR_NONE;

    *out = (struct auth_change){
        .kind = AUTH_SET_QUOTA,
        .origin.by = api_author(r),
        .quota = {.produce = AUTH_RATE_KEEP, .consume = AUTH_RATE_KEEP}};
    for (int32_t i = 0; !err && i < in->entity_count; i++) {
        err = alter_quotas_read_entity(&in->entity[i], quota, why);
    }
    for (int32_t i = 0; !err && i < in->ops_count; i++) {
        err = str_eq(in->ops[i].key, STR_LIT(QUOTA_KEY_PERCENTAGE))
                  ? alter_quotas_read_percentage(r, &in->ops[i], out, why)
                  : alter_quotas_read_op(&in->ops[i], quota, why);
    }
    err = err ? err : auth_change_check(out, why);
    if (!err &&
        map_put(seen,
                arena_printf(r->arena, "%.*s\n%.*s", STR_ARG(quota->user),
                             STR_ARG(quota->client_id)),
                out) != NULL) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the request names this entity twice");
    }
    return err;
}

/* Makes a change of each valid entry, and gives the others their errors. */
static void alter_quotas_gather(struct alter_quotas *a,
                                const struct alter_client_quotas_request *body)
{
    struct auth_change *changes =
        arena_array(a->r->arena, (size_t)body->entries_count, sizeof(*changes));
    struct map seen = {0};

    a->change.changes = changes;
    for (int32_t i = 0; i < body->entries_count; i++) {
        struct alter_client_quotas_response_entry_data *out =
            &a->response.entries[i];
        struct why why;

        out->error_code = err_wire(
            alter_quotas_read(a->r, &body->entries[i], &seen,
                              &changes[a->change.changes_count], &why));
        if (out->error_code == 0) {
            a->change.changes_count++;
        } else {
            out->error_message = arena_str(a->r->arena, str_of(why.text));
        }
    }
    map_fini(&seen);
}

/* Each entry of the answer repeats its entity, in Kafka's order: the client id
 * before the user. */
static void alter_quotas_echo(struct alter_quotas *a,
                              const struct alter_client_quotas_request *body)
{
    struct alter_client_quotas_response_entry_data *entries =
        arena_array(a->r->arena, (size_t)body->entries_count, sizeof(*entries));

    a->response.entries = entries;
    a->response.entries_count = body->entries_count;
    for (int32_t i = 0; i < body->entries_count; i++) {
        const struct alter_client_quotas_request_entry_data *in =
            &body->entries[i];
        bool swaps =
            in->entity_count == 2 &&
            str_eq(in->entity[1].entity_type, STR_LIT(QUOTA_TYPE_CLIENT_ID));

        entries[i].entity_count = in->entity_count;
        entries[i].entity = arena_array(a->r->arena, (size_t)in->entity_count,
                                        sizeof(*entries[i].entity));
        for (int32_t j = 0; j < in->entity_count; j++) {
            int32_t to = swaps ? 1 - j : j;

            entries[i].entity[to].entity_type = in->entity[j].entity_type;
            entries[i].entity[to].entity_name = in->entity[j].entity_name;
        }
    }
}

/* err: for all entries that have no error of their own. */
static void alter_quotas_answer(struct alter_quotas *a, enum err err,
                                struct str text)
{
    for (int32_t i = 0; i < a->response.entries_count; i++) {
        struct alter_client_quotas_response_entry_data *out =
            &a->response.entries[i];

        if (out->error_code == 0) {
            out->error_code = err_wire(err);
            out->error_message = err == ERR_NONE ? STR_NULL : text;
        }
    }
    API_ANSWER(a->r, alter_client_quotas, &a->response, 256);
}

static void alter_quotas_changed(struct security_change *change)
{
    struct alter_quotas *a = container_of(change, struct alter_quotas, change);
    struct str text = arena_str(a->r->arena, str_of(change->why.text));
    enum err err = api_change_err(change->err);

    security_change_end(change);
    alter_quotas_answer(a, err, text);
}

void handle_alter_client_quotas(struct api_request *r)
{
    enum { ENTRIES_MAX = 10000 }; /* as in Kafka */
    struct alter_quotas *a = ARENA_NEW(r->arena, struct alter_quotas);
    struct alter_client_quotas_request body;
    struct str text = STR_NULL;
    enum err err;

    if (!API_DECODE(r, alter_client_quotas, &body)) {
        return;
    }
    a->r = r;
    alter_quotas_echo(a, &body);
    err = authorize_cluster(r, &text);
    if (err == ERR_NONE && body.entries_count > ENTRIES_MAX) {
        err = ERR_POLICY_VIOLATION;
        text = STR_LIT("a request may alter 10000 quotas");
    }
    if (err == ERR_NONE) {
        alter_quotas_gather(a, &body);
    }
    if (a->change.changes_count == 0) {
        alter_quotas_answer(a, err, text);
        return;
    }
    a->change.controller = r->api->options.controller;
    a->change.check_only = body.validate_only;
    a->change.done = alter_quotas_changed;
    security_change_start(&a->change);
}
