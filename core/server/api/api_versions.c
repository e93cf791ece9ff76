/* api_versions.c - the ApiVersions request (api key 18).
 *
 * The first thing that a client asks, in whatever version it likes. A version
 * above ours is answered in version 0 with UNSUPPORTED_VERSION and the range of
 * ApiVersions alone, its body unread; the client then asks again. What is
 * listed is what dispatch.c serves, nothing else; Produce is listed from 0,
 * because librdkafka turns compression off without it, and 0-2 are closed.
 *
 * Source: KIP-35, KIP-511, KIP-584, KIP-890. */
#include "server/api/dispatch.h"
#include "server/api/api_features.h"
#include "server/api/handover.h"
#include "wire/api_versions.h"

#include <ctype.h>

/* Letters and digits, with dots and dashes between them. */
static bool api_versions_is_name(struct str name)
{
    if (name.len == 0 || !isalnum((unsigned char)name.ptr[0]) ||
        !isalnum((unsigned char)name.ptr[name.len - 1])) {
        return false;
    }
    for (size_t i = 0; i < name.len; i++) {
        unsigned char c = (unsigned char)name.ptr[i];

        if (!isalnum(c) && c != '-' && c != '.') {
            return false;
        }
    }
    return true;
}

/* Consumer groups need feature level 8. Below it, franz-go must fall back to
 * the classic protocol, and it decides that by these keys. */
static bool api_versions_hides(const struct api_request *r, int16_t key)
{
    int32_t level = controller_image(r->api->options.controller)->feature_level;

    return key == API_CONSUMER_GROUP_HEARTBEAT ||
                   key == API_CONSUMER_GROUP_DESCRIBE
               ? level < STATE_SCHEMA_OF_FEATURES
               : api_features_lack_share(level, key);
}

static void api_versions_list(struct api_request *r, int16_t only_key,
                              struct api_versions_response *response)
{
    size_t count;
    const struct dispatch_entry *entries = dispatch_entries(&count);
    struct api_versions_response_api_version *keys =
        arena_array(r->arena, count, sizeof(*keys));

    response->api_keys = keys;
    for (size_t i = 0; i < count; i++) {
        const struct api_info *info = api_find(entries[i].key);

        if (only_key < 0 ? !api_versions_hides(r, info->key)
                         : only_key == info->key) {
            keys[response->api_keys_count++] =
                (struct api_versions_response_api_version){
                    .api_key = info->key,
                    .min_version = info->advertised_min,
                    .max_version = info->version_max};
        }
    }
}

static void api_versions_add_feature(const struct api_request *r,
                                     struct api_versions_response *response,
                                     const struct api_feature *feature)
{
    /* Java clients that know only version 3 throw at a range from 0. */
    if (feature->min > 0 || r->version >= 4) {
        response->supported_features[response->supported_features_count++] =
            (struct api_versions_response_supported_feature){
                .name = feature->name,
                .min_version = feature->min,
                .max_version = feature->max};
    }
    response->finalized_features[response->finalized_features_count++] =
        (struct api_versions_response_finalized_feature){
            .name = feature->name,
            .min_version_level = feature->level,
            .max_version_level = feature->level};
}

/* Clients act only on features whose names they know. The level never falls,
 * so it serves as the epoch too. */
static void api_versions_add_features(struct api_request *r,
                                      struct api_versions_response *response)
{
    int32_t level = controller_image(r->api->options.controller)->feature_level;
    struct api_feature features[API_FEATURES_MAX];
    size_t count = api_features_list(level, features);

    response->supported_features =
        arena_array(r->arena, count, sizeof(*response->supported_features));
    response->finalized_features =
        arena_array(r->arena, count, sizeof(*response->finalized_features));
    response->finalized_features_epoch = level;
    for (size_t i = 0; i < count; i++) {
        api_versions_add_feature(r, response, &features[i]);
    }
}

/* "librdkafka", "confluent-kafka-python", "node-rdkafka" and others. Old
 * versions of the request have no name. */
static bool api_versions_is_librdkafka(struct str name)
{
    return !str_is_null(name) &&
           (memmem(name.ptr, name.len, "rdkafka", 7) != NULL ||
            memmem(name.ptr, name.len, "confluent-kafka", 15) != NULL);
}

/* Only the versions of tests/it/plugins/test_python_rejections.py. A later
 * version may retry a sequence error, as Java does, and would never report the
 * rejection. */
static bool api_versions_is_tested_python(struct str name, struct str version)
{
    return str_eq(name, str_of("kafka-python")) &&
           (str_eq(version, str_of("3.0.12")) ||
            str_eq(version, str_of("3.0.13")));
}

static enum api_client api_versions_client(struct str name, struct str version)
{
    static const char *const keeping[] = {"kafka-python", "kgo"};

    if (str_eq(name, str_of("apache-kafka-java"))) {
        return API_CLIENT_JAVA;
    }
    if (api_versions_is_tested_python(name, version)) {
        return API_CLIENT_KAFKA_PYTHON_3;
    }
    if (str_eq(name, str_of("platformatic-kafka")) &&
        !str_eq(str_sub(version.ptr, MIN(version.len, 2U)), str_of("1."))) {
        return API_CLIENT_PLATFORMATIC;
    }
    for (size_t i = 0; i < ARRAY_COUNT(keeping); i++) {
        if (str_eq(name, str_of(keeping[i]))) {
            return API_CLIENT_KEEPS_NO_OFFSET;
        }
    }
    return api_versions_is_librdkafka(name) ? API_CLIENT_LIBRDKAFKA
                                            : API_CLIENT_UNKNOWN;
}

void handle_api_versions(struct api_request *r)
{
    const struct api_info *info = api_find(r->key);
    struct api_versions_request body;
    struct api_versions_response response;

    api_versions_response_init(&response);
    if (r->version < info->version_min || r->version > info->version_max) {
        r->version = 0;
        response.error_code = err_wire(ERR_UNSUPPORTED_VERSION);
        api_versions_list(r, API_API_VERSIONS, &response);
    } else {
        if (!API_DECODE(r, api_versions, &body)) {
            return;
        }
        if (r->version >= 3 &&
            (!api_versions_is_name(body.client_software_name) ||
             !api_versions_is_name(body.client_software_version))) {
            response.error_code = err_wire(ERR_INVALID_REQUEST);
        } else {
            conn_set_mark(r->request->conn,
                          api_versions_client(body.client_software_name,
                                              body.client_software_version));
            if (r->version >= 3) {
                conn_set_software(r->request->conn, body.client_software_name,
                                  body.client_software_version);
                handover_note_connection(r);
            }
            api_versions_list(r, -1, &response);
            api_versions_add_features(r, &response);
        }
    }
    API_ANSWER(r, api_versions, &response, 256);
}
