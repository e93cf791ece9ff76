/* store.h - the object store of tiered storage: a folder, or a bucket of S3.
 *
 * It has three operations: put, get and delete. A name is a relative path, such
 * as "log/orders-0/17". Each call makes one attempt, and blocks; the caller
 * retries. A call gives up after 30 s without progress, except on a hanging
 * file system.
 *
 * Threads: any thread may use a store, and one at a time may use a client. */
#ifndef IO_STORE_STORE_H
#define IO_STORE_STORE_H

#include "base/err.h"
#include "base/str.h"

struct store;
struct store_client;

enum store_role {
    STORE_ROLE_NONE,
    STORE_ROLE_WEB_IDENTITY,
    STORE_ROLE_CONTAINER,
    STORE_ROLE_INSTANCE,
};

/* The keys of `tier` in config.lua. NULL: not set. */
struct store_options {
    const char *folder; /* absolute; either this or url is set */
    const char *url;
    const char *region;
    /* Each is "env:NAME", "file:PATH" or the key itself, so never show it. */
    const char *access_key;
    const char *secret_key;
    const char *ca;
    bool allow_insecure;
    enum store_role role; /* replaces the keys */
    const char *role_url;
    /* Not a key: the broker's logs. Writes to their volume are paced. */
    const char *log_folder;
};

/* Why a call has failed. Neither text has a secret. */
struct store_failure {
    char code[48];  /* the store's own, such as "NoSuchKey" or "ENOSPC" */
    struct why why; /* the cause and its remedy */
};

/* The bytes of an object that is being stored. */
struct store_body {
    uint64_t bytes;
    /* Gives at least one byte from position on, valid until the next call. The
     * store may read the body several times. An error ends the put. */
    enum err (*read)(struct store_body *body, uint64_t position,
                     struct str *out, struct why *why);
};

/* Takes the bytes of an object, in order. An error ends the get. */
struct store_sink {
    enum err (*write)(struct store_sink *sink, struct str bytes,
                      struct why *why);
};

/* Loads libcurl, which only a store with a URL needs. The first request does so
 * too. Errors: ERR_UNSUPPORTED (why names the package). */
MUST_USE enum err store_load_library(struct why *why);

/* Copies the options, which the settings have checked. Touches no file, library
 * or network. */
struct store *store_open(const struct store_options *options);
/* Running and later calls fail soon, with ERR_CANCELLED. */
void store_cancel(struct store *store);
/* All its clients are closed. store: NULL is accepted. */
void store_close(struct store *store);
/* The folder or the URL, for messages. */
const char *store_address(const struct store *store);

/* A client keeps its connection between calls. */
struct store_client *store_client_open(struct store *store);
/* client: NULL is accepted. */
void store_client_close(struct store_client *client);

/* Stores or replaces an object, atomically. It is durable on return.
 * Errors: those of body->read(), ERR_CANCELLED, ERR_DISK (all others). */
MUST_USE enum err store_put(struct store_client *client, const char *name,
                            struct store_body *body,
                            struct store_failure *failure);
/* The same for bytes in memory. */
MUST_USE enum err store_put_bytes(struct store_client *client, const char *name,
                                  struct str bytes,
                                  struct store_failure *failure);

struct store_range {
    uint64_t position;
    size_t bytes; /* at least one */
};

/* Reads exactly this range.
 * Errors: ERR_NOT_FOUND (the store says that there is no such object),
 *         ERR_TORN (it is shorter), ERR_CANCELLED, ERR_DISK (all others). */
MUST_USE enum err store_get_range(struct store_client *client, const char *name,
                                  struct store_range range, void *into,
                                  struct store_failure *failure);
/* Reads a whole object. Errors: those of sink->write(), ERR_NOT_FOUND,
 * ERR_CANCELLED, ERR_DISK. */
MUST_USE enum err store_get(struct store_client *client, const char *name,
                            struct store_sink *sink,
                            struct store_failure *failure);
/* A missing object counts as deleted. Errors: ERR_CANCELLED, ERR_DISK. */
MUST_USE enum err store_delete(struct store_client *client, const char *name,
                               struct store_failure *failure);

#endif
