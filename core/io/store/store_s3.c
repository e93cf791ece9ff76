/* store_s3.c - a store in a bucket of S3.
 *
 * It uses only what all compatible stores have: no multipart upload, query,
 * condition, chunked encoding or x-amz-checksum. */
#include "io/store/store_private.h"

#include "base/base64.h"
#include "base/digest.h"
#include "io/store/store_secret.h"

#include <inttypes.h>
#include <time.h>

/* TLS and Content-MD5 protect the body, so it needs no second hash. */
#define S3_CONTENT_HASH "UNSIGNED-PAYLOAD"

enum {
    S3_HASH_STEP_BYTES = 4 << 20
}; /* between two looks for a cancellation */

struct s3_call {
    struct store_client *client;
    const char *name;
    struct store_failure *failure;
    const char *md5;   /* NULL: there is no body */
    const char *range; /* NULL: the whole object */
    struct store_exchange exchange;
    struct arena arena;
};

static enum err s3_get_keys(struct s3_call *call, struct store_keys *out)
{
    const struct store *store = call->client->store;
    struct why why;

    *out = (struct store_keys){0};
    if (store->lease != NULL) {
        return store_role_get_keys(call->client, &call->arena, out,
                                   call->failure);
    }
    if (store_secret_read(store->options.access_key, NULL, &call->arena,
                          &out->access_key, &why)) {
        return store_fail(call->failure, ERR_DISK, "NoKeys",
                          "tier.access_key: %s", why.text);
    }
    if (store_secret_read(store->options.secret_key, NULL, &call->arena,
                          &out->secret_key, &why)) {
        return store_fail(call->failure, ERR_DISK, "NoKeys",
                          "tier.secret_key: %s", why.text);
    }
    return ERR_NONE;
}

static const char *s3_format_now(struct arena *arena)
{
    char text[sizeof("20130524T000000Z")] = "00000000T000000Z";
    time_t now = time(NULL);
    struct tm parts;

    if (gmtime_r(&now, &parts) != NULL) {
        (void)strftime(text, sizeof(text), "%Y%m%dT%H%M%SZ", &parts);
    }
    return arena_str(arena, str_sub(text, sizeof(text) - 1)).ptr;
}

/* Sets the URL and all headers. */
static void s3_address(struct s3_call *call, const struct store_keys *keys)
{
    const struct store *store = call->client->store;
    struct store_exchange *exchange = &call->exchange;
    struct arena *arena = &call->arena;
    struct store_signed request = {
        .method = exchange->method,
        .path = arena_printf(arena, "%s/%s", store->url.path,
                             store_url_encode(str_of(call->name), "/", arena))
                    .ptr,
        .headers = exchange->headers,
        .content_hash = S3_CONTENT_HASH,
        .time = s3_format_now(arena),
        .region = store->options.region};
    const struct store_header sorted[] = {
        {"content-md5", call->md5},   {"host", store->url.host},
        {"range", call->range},       {"x-amz-content-sha256", S3_CONTENT_HASH},
        {"x-amz-date", request.time}, {"x-amz-security-token", keys->token},
    };

    for (size_t i = 0; i < ARRAY_COUNT(sorted); i++) {
        if (sorted[i].value != NULL) {
            store_add_header(exchange, sorted[i].name, sorted[i].value);
        }
    }
    request.header_count = exchange->header_count;
    store_add_header(exchange, "authorization",
                     store_sign(&request, keys, arena));
    exchange->url =
        arena_printf(arena, "%s%s", store->url.origin, request.path).ptr;
}

static enum err s3_send(struct s3_call *call, const char *method)
{
    struct store_lease *lease = call->client->store->lease;
    struct store_keys keys;
    enum err err = s3_get_keys(call, &keys);

    if (err) {
        return err;
    }
    call->exchange.arena = &call->arena;
    call->exchange.setting = "tier.url";
    call->exchange.method = method;
    s3_address(call, &keys);
    err = store_curl_send(call->client, &call->exchange, call->failure);
    if (lease != NULL && store_answer_rejects_keys(&call->exchange.answer)) {
        store_role_reject_keys(lease, &keys);
    }
    return err;
}

/* Long names are cut, so that the remedy fits. */
static enum err s3_end(struct s3_call *call, const char *verb, enum err err)
{
    arena_reset(&call->arena);
    return err ? why_wrap(&call->failure->why, err,
                          "could not %s \"%.120s\" at %.120s", verb, call->name,
                          store_address(call->client->store))
               : ERR_NONE;
}

static enum err s3_hash_body(struct s3_call *call, struct store_body *body)
{
    struct digest_stream *stream = digest_begin(DIGEST_MD5);
    uint8_t hash[DIGEST_SHA256_BYTES];
    struct str rest = STR_NULL;
    enum err err = ERR_NONE;

    for (uint64_t position = 0; !err && position < body->bytes;) {
        err = store_check_cancel(call->client->store, call->failure);
        if (!err && rest.len == 0) {
            err = store_read_body(body, position, &rest, call->failure);
        }
        if (!err) {
            size_t bytes = MIN(rest.len, (size_t)S3_HASH_STEP_BYTES);

            digest_add(stream, str_sub(rest.ptr, bytes));
            rest = str_sub(rest.ptr + bytes, rest.len - bytes);
            position += bytes;
        }
    }
    digest_end(stream, hash);
    call->md5 =
        base64_text(str_sub(hash, digest_bytes(DIGEST_MD5)), &call->arena).ptr;
    return err;
}

enum err store_s3_put(struct store_client *client, const char *name,
                      struct store_body *body, struct store_failure *failure)
{
    struct s3_call call = {.client = client,
                           .name = name,
                           .failure = failure,
                           .exchange.body = body};
    enum err err = s3_hash_body(&call, body);

    err = err ? err : s3_send(&call, "PUT");
    err = err ? err : store_answer_check_put(&call.exchange.answer, failure);
    return s3_end(&call, "write", err);
}

struct s3_buffer {
    struct store_sink sink;
    char *at;
    size_t room;
};

static enum err s3_fill_buffer(struct store_sink *sink, struct str bytes,
                               struct why *why)
{
    struct s3_buffer *buffer = container_of(sink, struct s3_buffer, sink);

    if (bytes.len > buffer->room) {
        return why_set(why, ERR_DISK, "the answer is too long");
    }
    memcpy(buffer->at, bytes.ptr, bytes.len);
    buffer->at += bytes.len;
    buffer->room -= bytes.len;
    return ERR_NONE;
}

enum err store_s3_get_range(struct store_client *client, const char *name,
                            struct store_range range, void *into,
                            struct store_failure *failure)
{
    struct s3_buffer buffer = {{s3_fill_buffer}, into, range.bytes};
    struct s3_call call = {
        .client = client,
        .name = name,
        .failure = failure,
        .exchange = {.sink = &buffer.sink, .sink_status = STORE_HTTP_PARTIAL}};
    const struct store_answer *answer = &call.exchange.answer;
    enum err err;

    call.range = arena_printf(&call.arena, "bytes=%" PRIu64 "-%" PRIu64,
                              range.position, range.position + range.bytes - 1)
                     .ptr;
    err = s3_send(&call, "GET");
    if (!err || answer->sunk_bytes > range.bytes) {
        err = store_answer_check_range(answer, range, failure);
    }
    return s3_end(&call, "read", err);
}

enum err store_s3_get(struct store_client *client, const char *name,
                      struct store_sink *sink, struct store_failure *failure)
{
    struct s3_call call = {
        .client = client,
        .name = name,
        .failure = failure,
        .exchange = {.sink = sink, .sink_status = STORE_HTTP_OK}};
    enum err err = s3_send(&call, "GET");

    err = err ? err : store_answer_check_get(&call.exchange.answer, failure);
    return s3_end(&call, "read", err);
}

enum err store_s3_delete(struct store_client *client, const char *name,
                         struct store_failure *failure)
{
    struct s3_call call = {.client = client, .name = name, .failure = failure};
    enum err err = s3_send(&call, "DELETE");

    err = err ? err : store_answer_check_delete(&call.exchange.answer, failure);
    return s3_end(&call, "delete", err);
}
