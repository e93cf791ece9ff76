/* message.h - keeps the messages of a plugin and takes them apart:
 * "plugins/x.lua:12: the text", or "plugins/x.lua: the text". */
#ifndef PLUGIN_MESSAGE_H
#define PLUGIN_MESSAGE_H

#include "base/arena.h"
#include "base/str.h"

enum { MESSAGE_BYTES_MAX = 400 };

/* Slices of the message. */
struct message {
    struct str file; /* null: the message names no place */
    int32_t line;    /* 0: unknown */
    struct str text; /* without the place */
};

/* A message that names no place is all text. */
struct message message_split(struct str whole);

/* The messages about the records of one batch. */
struct message_store {
    struct arena *arena;
    struct str last; /* private: consecutive equal texts share their memory */
    size_t bytes;    /* private */
};

/* Copies a text as one short line of UTF-8 that ends in a NUL. It may quote any
 * bytes of a record, and clients fail on messages that they cannot decode. */
struct str message_keep(struct message_store *store, struct str text);

enum { MESSAGE_GROUPS_MAX = 5 };

/* The records of a batch that failed for one reason. */
struct message_group {
    struct str reason;
    int32_t record; /* the first one; -1: not a single one */
    struct str key; /* of that record; may be null */
    int64_t offset; /* of that record; -1: it is not stored */
    int32_t count;
    bool is_mixed; /* it also counts records with other reasons */
    struct message_group *next;
};

/* Counts one failed record in the list. Beyond MESSAGE_GROUPS_MAX reasons, one
 * more group takes all others. failure: its key is copied, and its reason is
 * borrowed. */
void message_count(struct message_group **list, struct arena *arena,
                   struct message_group failure);

#endif
