/* update_features.c - the UpdateFeatures request (api key 57).
 *
 * Levels rise automatically and never fall, so only an update to the current
 * level succeeds. As in Kafka, one refused update fails the whole request.
 *
 * Source: KIP-584, KIP-778, KIP-1022. */
#include "server/api/api_features.h"
#include "server/api/dispatch.h"
#include "wire/update_features.h"

enum { TYPE_UPGRADE = 1, TYPE_UNSAFE_DOWNGRADE = 3 };

static enum err update_features_check(
    const struct api_request *r,
    const struct update_features_request_feature_update_key *update,
    struct why *why)
{
    struct api_feature features[API_FEATURES_MAX];
    size_t count = api_features_list(
        controller_image(r->api->options.controller)->feature_level, features);
    size_t at = 0;

    while (at < count && !str_eq(features[at].name, update->feature)) {
        at++;
    }
    if (at == count) {
        return why_set(
            why, ERR_INVALID_UPDATE_VERSION,
            "this Tidemark cluster has no feature \"%.*s\"; its levels rise "
            "automatically when all brokers are upgraded",
            STR_ARG(update->feature));
    }
    if (update->upgrade_type < TYPE_UPGRADE ||
        update->upgrade_type > TYPE_UNSAFE_DOWNGRADE) {
        return why_set(why, ERR_INVALID_UPDATE_VERSION,
                       "the update of %.*s has an unknown upgrade type",
                       STR_ARG(update->feature));
    }
    if (update->max_version_level != features[at].level) {
        return why_set(
            why, ERR_INVALID_UPDATE_VERSION,
            "%.*s stays at level %d: Tidemark's levels rise automatically when "
            "all brokers are upgraded, and never fall",
            STR_ARG(update->feature), features[at].level);
    }
    return ERR_NONE;
}

void handle_update_features(struct api_request *r)
{
    struct update_features_response response = {.error_message = STR_NULL};
    struct update_features_request body;
    struct why why;
    enum err err;

    if (!API_DECODE(r, update_features, &body)) {
        return;
    }
    response.results = arena_array(r->arena, (size_t)body.feature_updates_count,
                                   sizeof(*response.results));
    err = authorize_cluster(r, &response.error_message);
    for (int32_t i = 0; !err && i < body.feature_updates_count; i++) {
        response.results[i].feature = body.feature_updates[i].feature;
        err = update_features_check(r, &body.feature_updates[i], &why);
        if (err) {
            response.error_message = str_of(why.text);
        }
    }
    response.error_code = err_wire(err);
    response.results_count = err ? 0 : body.feature_updates_count;
    API_ANSWER(r, update_features, &response, 256);
}
