/* exchange.c - one request over a connection, and its answer.
 *
 * 1. exchange_connect() dials, starts TLS, asks for the versions and logs in,
 *    unless that was done.
 * 2. exchange_begin() chooses the version and writes both headers.
 * 3. The caller writes the body.
 * 4. exchange_run() closes the frame, sends it, reads the frame of the answer
 *    and its header; the caller reads the body.
 * 5. exchange_finish(): all of it was read, and nothing failed.
 *
 * Failure modes: each closes the connection, and says what a person can do: no
 * Kafka there, another answer than the one to this request, a damaged one.
 *
 * One request at a time: an answer belongs to the last request, or to nobody.
 */
#include "base/must.h"
#include "base/version.h"
#include "tools/client/exchange.h"
#include "tools/client/login.h"
#include "tools/client/mismatch.h"
#include "wire/api_versions.h"
#include "wire/envelope.h"
#include "wire/own_clients.h"
#include <inttypes.h>
#include <poll.h>

void exchange_throttle(struct exchange *x, int32_t throttle_ms)
{
    x->connection->throttled_ms = connection_now_ms() + throttle_ms;
}

static void exchange_await_throttle(const struct connection *connection)
{
    enum { LOOK_MS = 100 }; /* between two looks at stop */

    while ((connection->stop == NULL || !*connection->stop) &&
           connection_now_ms() < connection->throttled_ms) {
        int64_t left_ms = connection->throttled_ms - connection_now_ms();

        poll(NULL, 0, (int)MIN(MAX(left_ms, 0), LOOK_MS));
    }
}

enum { EXCHANGE_TLS_ALERT = 21 }; /* the first byte of that record */

/* Each splice of the writer points to its bytes in memory. */
static enum err exchange_write(struct exchange *x, int64_t deadline_ms,
                               struct why *why)
{
    struct str block = writer_output(&x->writer);
    enum err err = ERR_NONE;
    size_t sent = 0;

    for (const struct writer_splice *at = x->writer.splices; !err && at != NULL;
         at = at->next) {
        err = connection_write(x->connection,
                               str_sub(block.ptr + sent, at->position - sent),
                               deadline_ms, why);
        err = err ? err
                  : connection_write(x->connection,
                                     str_sub(at->what, (size_t)at->bytes),
                                     deadline_ms, why);
        sent = at->position;
    }
    return err ? err
               : connection_write(x->connection,
                                  str_sub(block.ptr + sent, block.len - sent),
                                  deadline_ms, why);
}

enum err exchange_send(struct exchange *x, struct why *why)
{
    enum err err = writer_frame_close(&x->writer);

    if (err) {
        return why_set(why, err,
                       "a %s request of more than 2 GiB cannot be sent",
                       x->api->name);
    }
    exchange_await_throttle(x->connection);
    return exchange_write(x, connection_now_ms() + x->timeout_ms, why);
}

enum err exchange_receive(struct exchange *x, struct why *why)
{
    int64_t deadline_ms = connection_now_ms() + x->timeout_ms;
    uint8_t size[4];
    int32_t correlation_id;
    uint8_t *frame;
    int32_t bytes;
    enum err err =
        connection_read(x->connection, size, sizeof(size), deadline_ms, why);

    if (err) {
        return err;
    }
    bytes = bytes_get_i32(size);
    if (x->connection->tls == NULL && size[0] == EXCHANGE_TLS_ALERT &&
        size[1] == 3 && x->connection->may_probe) {
        return why_set(why, ERR_CLOSED, "%s uses TLS", x->connection->address);
    }
    if (bytes < 4 || bytes > EXCHANGE_FRAME_BYTES_MAX) {
        return why_set(why, ERR_MALFORMED,
                       "%s does not speak Kafka's protocol without TLS (a "
                       "frame of %" PRId32 " bytes); is the port right?",
                       x->connection->address, bytes);
    }
    frame = arena_raw(x->arena, (size_t)bytes);
    err =
        connection_read(x->connection, frame, (size_t)bytes, deadline_ms, why);
    if (err) {
        return err;
    }
    reader_init(&x->reader, frame, (size_t)bytes);
    if (envelope_read_response(&x->reader, x->api, x->version,
                               &correlation_id) ||
        correlation_id != x->correlation_id) {
        return why_set(why, ERR_MALFORMED,
                       "%s answered something else than %s; is it a Kafka "
                       "broker?",
                       x->connection->address, x->api->name);
    }
    return ERR_NONE;
}

enum err exchange_run(struct exchange *x, struct why *why)
{
    bool is_first = x->api->key == API_API_VERSIONS;
    enum err err = exchange_send(x, why);

    if (!err) {
        err = exchange_receive(x, why);
    }
    if (err) {
        connection_close(x->connection);
    }
    if (err == ERR_CLOSED) {
        return mismatch_explain(x->connection,
                                is_first ? MISMATCH_VERSIONS : MISMATCH_REQUEST,
                                why);
    }
    if (!err && !is_first) {
        x->connection->may_probe = false;
    }
    return err;
}

enum err exchange_finish(struct exchange *x, struct why *why)
{
    if (reader_finish(&x->reader)) {
        connection_close(x->connection);
        return why_set(why, ERR_MALFORMED, "%s sent a damaged %s answer",
                       x->connection->address, x->api->name);
    }
    return ERR_NONE;
}

static const char *exchange_default_id = OWN_CLIENT_CLI;

void exchange_set_default_id(const char *id)
{
    exchange_default_id = id;
}

/* Writes the frame's and the request's header, for x->api and x->version. */
static void exchange_write_header(struct exchange *x)
{
    static _Thread_local int32_t last_id;
    struct request_header header = {
        .request_api_key = x->api->key,
        .request_api_version = x->version,
        .correlation_id = last_id = (last_id + 1) & INT32_MAX,
        .client_id = str_is_null(x->connection->client_id)
                         ? str_of(exchange_default_id)
                         : x->connection->client_id,
    };

    x->correlation_id = header.correlation_id;
    x->timeout_ms = EXCHANGE_TIMEOUT_MS;
    writer_init(&x->writer, x->arena, 512);
    writer_frame_open(&x->writer);
    envelope_write_request(&x->writer, &header);
}

enum err exchange_begin(struct exchange *x, struct connection *connection,
                        enum api_key key, int16_t version_max, struct why *why)
{
    struct connection_range range = connection->apis[key];

    must(x->arena != NULL && (int)key < CONNECTION_APIS_MAX);
    x->connection = connection;
    x->api = api_find((int16_t)key);
    must(x->api != NULL);
    x->version = (int16_t)MIN(version_max, range.max);
    if (range.min > range.max || x->version < range.min) {
        return why_set(why, ERR_UNSUPPORTED,
                       "%s does not offer %s in a version that this tool knows",
                       connection->address, x->api->name);
    }
    exchange_write_header(x);
    return ERR_NONE;
}

void exchange_begin_own(struct exchange *x, struct connection *connection,
                        const struct api_info *api)
{
    x->connection = connection;
    x->api = api;
    x->version = 0;
    exchange_write_header(x);
}

/* One ApiVersions in the version of x. *again: the broker does not know that
 * version. */
static enum err exchange_ask_versions(struct exchange *x,
                                      struct api_versions_response *response,
                                      bool *again, struct why *why)
{
    struct api_versions_request request;
    enum err err;

    exchange_write_header(x);
    api_versions_request_init(&request);
    request.client_software_name = STR_LIT("tidemark-cli");
    request.client_software_version = STR_LIT(TIDEMARK_VERSION);
    api_versions_request_encode(&x->writer, x->version, &request);
    err = exchange_run(x, why);
    if (err) {
        return err;
    }
    *again = reader_left(&x->reader) >= 2 &&
             bytes_get_i16(x->reader.at) == ERR_UNSUPPORTED_VERSION;
    if (*again) {
        return ERR_NONE;
    }
    api_versions_response_init(response);
    api_versions_response_decode(&x->reader, x->arena, x->version, response);
    return exchange_finish(x, why);
}

/* Version 3, which every broker of this decade answers, in version 0's form
 * where it does not know it; then version 0. */
static enum err exchange_versions(struct connection *connection,
                                  struct why *why)
{
    struct arena arena = {0};
    struct exchange x = {.arena = &arena,
                         .version = 3,
                         .connection = connection,
                         .api = api_find(API_API_VERSIONS)};
    struct api_versions_response response = {.api_keys_count = 0};
    bool again = false;
    enum err err = exchange_ask_versions(&x, &response, &again, why);

    if (!err && again) {
        x.version = 0;
        err = exchange_ask_versions(&x, &response, &again, why);
    }
    for (int i = 0; i < CONNECTION_APIS_MAX; i++) {
        connection->apis[i] = (struct connection_range){1, 0};
    }
    for (int32_t i = 0; !err && i < response.api_keys_count; i++) {
        const struct api_versions_response_api_version *api =
            &response.api_keys[i];

        if (api->api_key >= 0 && api->api_key < CONNECTION_APIS_MAX) {
            connection->apis[api->api_key] =
                (struct connection_range){api->min_version, api->max_version};
        }
    }
    connection->is_tidemark = false;
    for (int32_t i = 0; !err && i < response.finalized_features_count; i++) {
        connection->is_tidemark |= str_eq(response.finalized_features[i].name,
                                          STR_LIT("tidemark.level"));
    }
    connection->known_level = 0;
    for (int32_t i = 0; !err && i < response.supported_features_count; i++) {
        if (str_eq(response.supported_features[i].name,
                   STR_LIT("tidemark.level"))) {
            connection->known_level =
                response.supported_features[i].max_version;
        }
    }
    arena_reset(&arena);
    return err;
}

/* TLS and ApiVersions, on a connection that is new. */
static enum err exchange_greet(struct connection *connection, struct why *why)
{
    const struct credentials *credentials = connection->credentials;
    enum err err = ERR_NONE;

    if (credentials_use_tls(credentials)) {
        err = connection_start_tls(connection, why);
    }
    if (err == ERR_CLOSED) {
        err = mismatch_explain(connection, MISMATCH_HANDSHAKE, why);
    }
    err = err ? err : exchange_versions(connection, why);
    /* The source of a mirror may be another product. */
    if (err == ERR_CLOSED && (credentials == NULL || !credentials->is_mirror)) {
        return why_set(
            why, err, "%s closed the connection at once: " EXCHANGE_TURNED_AWAY,
            connection->address);
    }
    return err;
}

static enum err exchange_open(struct connection *connection, struct why *why)
{
    enum err err;

    connection_close(connection);
    connection->dials++;
    err = connection_dial(connection, why);
    err = err ? err : exchange_greet(connection, why);
    if (!err && credentials_use_sasl(connection->credentials)) {
        err = login_run(connection, why);
    }
    return err;
}

enum err exchange_connect(struct connection *connection, struct why *why)
{
    enum err err = ERR_CLOSED;

    /* The login may end during a throttle. */
    exchange_await_throttle(connection);
    if (connection_is_open(connection)) {
        err = connection->login_due_ms == 0 ||
                      connection_now_ms() < connection->login_due_ms
                  ? ERR_NONE
                  : login_run(connection, why);
    }
    /* Kafka refuses a second login that follows the last one within 1 s. */
    if (err == ERR_CLOSED || err == ERR_SASL_AUTHENTICATION_FAILED) {
        err = exchange_open(connection, why);
    }
    if (err == ERR_UNSUPPORTED_SASL_MECHANISM) {
        err = exchange_open(connection, why);
    }
    if (err) {
        connection_close(connection);
    }
    return err;
}
