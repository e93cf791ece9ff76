/* store_core.h - keys and values in memory: the state of a pipeline. Pure; one
 * thread. */
#ifndef TM_STORE_CORE_H
#define TM_STORE_CORE_H

#include "base/str.h"

#define STORE_NEVER   INT64_MAX
#define STORE_NO_TIME INT64_C(0)

struct state_store;

struct store_entry {
    struct str key;
    struct str value; /* null: the key is deleted */
    bool is_json;     /* otherwise the value is a Lua string */
    int64_t due_ms;   /* or STORE_NEVER */
};

struct state_store *store_new(void);
/* store: NULL is accepted. */
void store_free(struct state_store *store);

/* Copies an entry that is in a topic already. */
void store_load(struct state_store *store, const struct store_entry *entry);
/* Copies an entry, and notes its key as changed. */
void store_set(struct state_store *store, const struct store_entry *entry);
/* Deletes each entry as store_set() does, and forgets the time. */
void store_clear(struct state_store *store);
/* Gives the last value of one changed key, and forgets that it has changed.
 * out: valid until the next call. False: no key has changed. */
MUST_USE bool store_take_change(struct state_store *store,
                                struct store_entry *out);
/* The size of the changed keys and their values; 0: no key has changed. */
size_t store_changed_bytes(const struct state_store *store);

/* out: valid until the next change. False: the key has no value. */
MUST_USE bool store_lookup(const struct state_store *store, struct str key,
                           struct store_entry *out);

/* A rollback undoes each store_set() since store_begin(), and entries that were
 * read before are valid again. In between, do not load or take changes. */
void store_begin(struct state_store *store);
void store_keep(struct state_store *store);
void store_rollback(struct state_store *store);

/* The entry that is due first; of equal times, the lowest key. out: valid until
 * the next change. False: no entry has a time. */
MUST_USE bool store_first_due(const struct state_store *store,
                              struct store_entry *out);

/* Notes that an entry with this time has been due. */
void store_advance(struct state_store *store, int64_t due_ms);
/* The highest such time since store_clear(), or STORE_NO_TIME. */
int64_t store_time_ms(const struct state_store *store);

/* A time plus a duration, and at most STORE_NEVER. */
static inline int64_t store_add_ms(int64_t time_ms, int64_t duration_ms)
{
    return time_ms > STORE_NEVER - duration_ms ? STORE_NEVER
                                               : time_ms + duration_ms;
}

size_t store_count(const struct state_store *store);
/* The memory of the entries with their overhead. It depends only on the present
 * entries, so a restored state has the size that it had before. */
size_t store_bytes(const struct state_store *store);
/* Of the present entries, whatever their order and history. */
uint64_t store_checksum(const struct state_store *store);

#endif
