/* store_private.h - what the files of this folder share. */
#ifndef IO_STORE_STORE_PRIVATE_H
#define IO_STORE_STORE_PRIVATE_H

#include "base/arena.h"
#include "io/store/store.h"

#include <stdatomic.h>

struct store {
    struct store_options options; /* its texts are in the arena */
    struct arena arena;
    atomic_bool is_cancelled;
};

struct store_client {
    struct store *store;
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

#endif
