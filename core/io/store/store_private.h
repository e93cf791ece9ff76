/* store_private.h - what the files of this folder share. */
#ifndef IO_STORE_STORE_PRIVATE_H
#define IO_STORE_STORE_PRIVATE_H

#include "base/must.h"
#include "io/store/store.h"
#include "io/store/store_answer_core.h"
#include "io/store/store_url_core.h"

#include <stdatomic.h>

struct store {
    struct store_options options; /* its texts are in the arena */
    struct arena arena;
    atomic_bool is_cancelled;
    struct store_url url;      /* only with options.url */
    struct store_lease *lease; /* only with a role */
};

struct store_client {
    struct store *store;
    struct store_connection *connection; /* NULL before the first request */
};

/* Sets the code and the text, and returns err. */
enum err store_fail(struct store_failure *failure, enum err err,
                    const char *code, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* Errors: ERR_CANCELLED. */
MUST_USE enum err store_check_cancel(struct store *store,
                                     struct store_failure *failure);
/* Calls body->read(), and gives no bytes beyond the body's end. */
MUST_USE enum err store_read_body(struct store_body *body, uint64_t position,
                                  struct str *out,
                                  struct store_failure *failure);

/* A body that is in memory. */
struct store_memory {
    struct store_body body;
    const char *bytes;
};

/* Borrows the bytes. */
struct store_memory store_memory_of(struct str bytes);

/* Calls sink->write(). */
MUST_USE enum err store_write_sink(struct store_sink *sink, struct str bytes,
                                   struct store_failure *failure);

/* store_folder.c: the operations of store.h. */
MUST_USE enum err store_folder_put(struct store *store, const char *name,
                                   struct store_body *body,
                                   struct store_failure *failure);
MUST_USE enum err store_folder_get_range(struct store *store, const char *name,
                                         struct store_range range, void *into,
                                         struct store_failure *failure);
MUST_USE enum err store_folder_get(struct store *store, const char *name,
                                   struct store_sink *sink,
                                   struct store_failure *failure);
MUST_USE enum err store_folder_delete(struct store *store, const char *name,
                                      struct store_failure *failure);

/* store_s3.c: the same. */
MUST_USE enum err store_s3_put(struct store_client *client, const char *name,
                               struct store_body *body,
                               struct store_failure *failure);
MUST_USE enum err store_s3_get_range(struct store_client *client,
                                     const char *name, struct store_range range,
                                     void *into, struct store_failure *failure);
MUST_USE enum err store_s3_get(struct store_client *client, const char *name,
                               struct store_sink *sink,
                               struct store_failure *failure);
MUST_USE enum err store_s3_delete(struct store_client *client, const char *name,
                                  struct store_failure *failure);

enum { STORE_HEADERS_MAX = 8 };

/* One HTTP request, and its answer. */
struct store_exchange {
    struct arena *arena;
    const char *setting; /* that has the address: "tier.url" */
    const char *method;
    const char *url;
    struct store_header headers[STORE_HEADERS_MAX];
    size_t header_count;
    struct store_body *body; /* NULL: none */
    /* Gets the content of an answer with sink_status. Any other content goes to
     * answer.text. */
    struct store_sink *sink;
    int sink_status;
    struct store_answer answer;
};

/* Borrows both texts. */
static inline void store_add_header(struct store_exchange *exchange,
                                    const char *name, const char *value)
{
    must(exchange->header_count < STORE_HEADERS_MAX);
    exchange->headers[exchange->header_count++] =
        (struct store_header){name, value};
}

/* store_curl.c. An answer with any status is a success.
 * Errors: those of the body and the sink, ERR_CANCELLED, ERR_DISK. */
MUST_USE enum err store_curl_send(struct store_client *client,
                                  struct store_exchange *exchange,
                                  struct store_failure *failure);
/* connection: NULL is accepted. */
void store_curl_close(struct store_connection *connection);

/* store_role.c: the temporary keys of a role. */
struct store_lease *store_role_open(void);
/* lease: NULL is accepted. */
void store_role_close(struct store_lease *lease);
/* Copies the keys into the arena, after a renewal if one is due.
 * Errors: ERR_CANCELLED, ERR_DISK. */
MUST_USE enum err store_role_get_keys(struct store_client *client,
                                      struct arena *arena,
                                      struct store_keys *out,
                                      struct store_failure *failure);
/* Makes a renewal due, unless these keys were replaced already. */
void store_role_reject_keys(struct store_lease *lease,
                            const struct store_keys *keys);

#endif
