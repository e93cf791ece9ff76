/* store.c - see store.h. Passes each call to the folder or to S3. */
#include "io/store/store_private.h"

#include "base/mem.h"

#include <stdarg.h>
#include <stdio.h>

struct store *store_open(const struct store_options *options)
{
    struct store *store = MEM_NEW(struct store);
    struct store_options *copy = &store->options;
    const char **texts[] = {&copy->folder,     &copy->url,        &copy->region,
                            &copy->access_key, &copy->secret_key, &copy->ca,
                            &copy->role_url,   &copy->log_folder};

    must((options->folder == NULL) != (options->url == NULL));
    *copy = *options;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (*texts[i] != NULL) {
            *texts[i] = arena_str(&store->arena, str_of(*texts[i])).ptr;
        }
    }
    if (copy->url != NULL) {
        must(store_url_parse(copy->url, &store->arena, &store->url) == NULL);
    }
    if (copy->role != STORE_ROLE_NONE) {
        store->lease = store_role_open();
    }
    return store;
}

void store_cancel(struct store *store)
{
    store->is_cancelled = true;
}

void store_close(struct store *store)
{
    if (store != NULL) {
        store_role_close(store->lease);
        arena_reset(&store->arena);
        mem_free(store);
    }
}

const char *store_address(const struct store *store)
{
    return store->options.folder != NULL ? store->options.folder
                                         : store->options.url;
}

struct store_client *store_client_open(struct store *store)
{
    struct store_client *client = MEM_NEW(struct store_client);

    client->store = store;
    return client;
}

void store_client_close(struct store_client *client)
{
    if (client != NULL) {
        store_curl_close(client->connection);
        mem_free(client);
    }
}

enum err store_fail(struct store_failure *failure, enum err err,
                    const char *code, const char *format, ...)
{
    va_list args;

    (void)str_copy(str_of(code), failure->code, sizeof(failure->code));
    va_start(args, format);
    (void)vsnprintf(failure->why.text, sizeof(failure->why.text), format, args);
    va_end(args);
    return err;
}

enum err store_check_cancel(struct store *store, struct store_failure *failure)
{
    return store->is_cancelled ? store_fail(failure, ERR_CANCELLED, "Cancelled",
                                            "the request was cancelled")
                               : ERR_NONE;
}

/* For an error of the caller's own function, which has set the text. */
static enum err store_name_error(enum err err, struct store_failure *failure)
{
    if (err) {
        (void)str_copy(str_of(err_name(err)), failure->code,
                       sizeof(failure->code));
    }
    return err;
}

enum err store_read_body(struct store_body *body, uint64_t position,
                         struct str *out, struct store_failure *failure)
{
    enum err err = body->read(body, position, out, &failure->why);

    if (!err) {
        must(out->len > 0);
        out->len = (size_t)MIN(out->len, body->bytes - position);
    }
    return store_name_error(err, failure);
}

enum err store_write_sink(struct store_sink *sink, struct str bytes,
                          struct store_failure *failure)
{
    return store_name_error(sink->write(sink, bytes, &failure->why), failure);
}

/* Names come from the metadata, which a restore takes from the store itself. No
 * name may lead out of the folder or the prefix. */
static enum err store_begin(struct store_client *client, const char *name,
                            struct store_failure *failure)
{
    const char *part = name;

    *failure = (struct store_failure){0};
    do {
        size_t len = strcspn(part, "/");

        if (len <= 2 && strspn(part, ".") == len) {
            return store_fail(failure, ERR_DISK, "InvalidName",
                              "\"%s\" is not the name of an object", name);
        }
        part += len;
    } while (*part++ != '\0');
    return store_check_cancel(client->store, failure);
}

/* A call can succeed after a step that has failed. */
static enum err store_end(enum err err, struct store_failure *failure)
{
    if (!err) {
        *failure = (struct store_failure){0};
    }
    return err;
}

enum err store_put(struct store_client *client, const char *name,
                   struct store_body *body, struct store_failure *failure)
{
    enum err err = store_begin(client, name, failure);

    if (err) {
        return err;
    }
    err = client->store->options.url != NULL
              ? store_s3_put(client, name, body, failure)
              : store_folder_put(client->store, name, body, failure);
    return store_end(err, failure);
}

static enum err store_read_memory(struct store_body *body, uint64_t position,
                                  struct str *out, struct why *why)
{
    struct store_memory *memory = container_of(body, struct store_memory, body);

    (void)why;
    *out = str_sub(memory->bytes + position, (size_t)(body->bytes - position));
    return ERR_NONE;
}

struct store_memory store_memory_of(struct str bytes)
{
    return (struct store_memory){{bytes.len, store_read_memory}, bytes.ptr};
}

enum err store_put_bytes(struct store_client *client, const char *name,
                         struct str bytes, struct store_failure *failure)
{
    struct store_memory memory = store_memory_of(bytes);

    return store_put(client, name, &memory.body, failure);
}

enum err store_get_range(struct store_client *client, const char *name,
                         struct store_range range, void *into,
                         struct store_failure *failure)
{
    enum err err = store_begin(client, name, failure);

    must(range.bytes > 0);
    if (err) {
        return err;
    }
    err =
        client->store->options.url != NULL
            ? store_s3_get_range(client, name, range, into, failure)
            : store_folder_get_range(client->store, name, range, into, failure);
    return store_end(err, failure);
}

enum err store_get(struct store_client *client, const char *name,
                   struct store_sink *sink, struct store_failure *failure)
{
    enum err err = store_begin(client, name, failure);

    if (err) {
        return err;
    }
    err = client->store->options.url != NULL
              ? store_s3_get(client, name, sink, failure)
              : store_folder_get(client->store, name, sink, failure);
    return store_end(err, failure);
}

enum err store_delete(struct store_client *client, const char *name,
                      struct store_failure *failure)
{
    enum err err = store_begin(client, name, failure);

    if (err) {
        return err;
    }
    err = client->store->options.url != NULL
              ? store_s3_delete(client, name, failure)
              : store_folder_delete(client->store, name, failure);
    return store_end(err, failure);
}
